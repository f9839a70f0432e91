// Executes the requests of a scenario for one endpoint. It renders and sends each request, records its metrics, runs
// the checks, and stores the captures for later requests. Target failures are reported to the endpoint's context and
// returned as an outcome, never thrown.

import type { ReportError } from '../base/error-fields.ts';
import { exponentialBackoffMs } from '../base/retry.ts';
import type { Rng } from '../base/rng.ts';
import { secretsAmong } from '../base/secrets.ts';
import { isStatusIn } from '../plan/option-shapes.ts';
import type { Values } from '../plan/template.ts';
import type { Call } from './call.ts';
import { type Answer, lazyJson } from './checks.ts';
import { HttpClient } from './client.ts';
import { complaintOf } from './complaint.ts';
import type { CookieJar } from './cookies.ts';
import { cookieSecrets } from './excerpt.ts';
import { Digests } from './login.ts';
import { renderCall } from './render.ts';
import { retryAfterMs } from './retry-after.ts';
import type { Transport } from './transport.ts';
import type { HttpAnswer, HttpRequest, Redirection, RequestObserver } from './types.ts';

/** The part of an endpoint's context that is needed to make requests. */
export interface CallerContext {
  /** Template values other than captures. */
  readonly values: Values;
  /** Reports an error of the target. */
  readonly fail: ReportError;
  /** Reports an error of the generator. */
  readonly broken: (cause: string, example: string) => void;
  /** Aborts when the endpoint is asked to leave, which cancels any wait for a retry. */
  readonly signal: AbortSignal;
  readonly rng: Pick<Rng, 'float'>;
}

/** `no-answer`: no usable response. `left`: the endpoint is leaving. */
export type Outcome = 'ok' | 'failed' | 'no-answer' | 'left';

/** Initial backoff after a 429 or 503 without Retry-After. It doubles with each retry. */
const RETRY_MS_FIRST = 1000;
const BUSY: ReadonlySet<number> = new Set([429, 503]);
/** Minimum time before a pending request counts as overdue, however fast the others were. */
const OVERDUE_MS_MIN = 5000;
const BEFORE_HINT_LENGTH_MAX = 150;

export class Caller implements RequestObserver {
  /** Time at which the last request ended, whatever its outcome. */
  overMs = 0;
  readonly #transport: Transport;
  readonly #context: CallerContext;
  readonly #cookies: CookieJar | null;
  readonly #client: HttpClient;
  /** The request in progress. */
  #call: Call | null = null;
  /** Start of the wait for the pending response, or NaN if none is pending. */
  #sinceMs = Number.NaN;
  #isExpected = false;
  /** Time at which the request must be retried, or null if it is finished. */
  #againMs: number | null = null;
  #retries = 0;
  #isChallenged = false;
  /** Null until a server sends a Digest challenge. */
  #digests: Digests | null = null;
  /** Retry-After of the last 429 or 503 response to this request, or 0 if there was none. */
  retryAfterMs = 0;
  #captured: Record<string, string> = {};
  /** The captures that resetIteration() keeps, or null if it keeps nothing. */
  #lasting: Values | null = null;

  constructor(transport: Transport, context: CallerContext, cookies: CookieJar | null) {
    this.#transport = transport;
    this.#context = context;
    this.#cookies = cookies;
    this.#client = new HttpClient({ transport, cookies, observer: this });
  }

  /** The captured values, keyed by their template names (captured.NAME). */
  get captured(): Values {
    return this.#captured;
  }

  /** Makes the current captures and all cookies, including future ones, persist across iterations. */
  settle(): void {
    this.#lasting = { ...this.#captured };
  }

  /**
   * Starts a new iteration. Without persistState(), all captures and cookies are cleared. With it, only later captures
   * are dropped, and a persistent name that was captured again, such as a refreshed token, keeps its new value.
   */
  forget(): void {
    const lasting = this.#lasting;
    const latest = this.#captured;
    this.#captured = {};
    if (lasting === null) return this.#cookies?.clear();
    for (const name of Object.keys(lasting)) this.#captured[name] = latest[name] ?? (lasting[name] as string);
  }

  /** Returns true if the pending request has waited much longer than any recent response took. */
  isOverdue(nowMs: number): boolean {
    return nowMs - this.#sinceMs > (this.#call?.longest.patienceMs(OVERDUE_MS_MIN) ?? OVERDUE_MS_MIN);
  }

  /** Sets the deadline for leaving. See HttpClient.leaveBy. */
  leaveBy(atMs: number): void {
    this.#client.leaveBy(atMs);
  }

  cut(): void {
    this.#client.cut();
  }

  release(): void {
    this.#client.release();
  }

  /** Performs one request, including its redirects and retries. */
  async perform(call: Call, dueMs: number): Promise<Outcome> {
    const request = renderCall(call, this.#context.values, this.#captured);
    if (typeof request === 'string') {
      this.overMs = this.#transport.clock.nowMs();
      this.#context.broken('cannot-render', request);
      return 'no-answer';
    }
    this.#call = call;
    this.retryAfterMs = 0;
    this.#retries = 0;
    this.#isChallenged = false;
    let answer = await this.#send(request, dueMs, call);
    for (let againMs = this.#againMs; againMs !== null; againMs = this.#againMs) {
      const { clock } = this.#transport;
      if (againMs > answer.endMs && (await clock.until(againMs, this.#context.signal)) === 'aborted') {
        call.figures?.giveUp();
        this.#complain(call, answer);
        return 'left';
      }
      answer = await this.#send(answer.request, againMs, call);
    }
    this.overMs = answer.endMs;
    this.#sinceMs = Number.NaN;
    switch (answer.ended) {
      case 'answered':
        return this.#judge(call, answer);
      case 'interrupted':
        return 'left';
      case 'refused':
        this.#complainOfPlace(call, answer);
        return 'no-answer';
      default:
        return 'no-answer';
    }
  }

  #send(request: HttpRequest, dueMs: number, { digest, terms }: Call): Promise<HttpAnswer> {
    this.#againMs = null;
    // A request that is behind schedule is sent when the previous one ends.
    this.#sinceMs = Math.max(dueMs, this.overMs);
    return this.#client.send(digest === null ? request : (this.#digests?.signed(request) ?? request), dueMs, terms);
  }

  #judge(call: Call, answer: HttpAnswer): Outcome {
    const isWhole = this.#examine(call, answer);
    if (call.terms.body !== 'count' || !this.#isExpected) this.#client.forgetBody();
    return isWhole && this.#isExpected ? 'ok' : 'failed';
  }

  requestOver(answer: HttpAnswer, redirection: Redirection): void {
    const call = this.#call;
    if (call === null) return;
    const { ended, status } = answer;
    this.#sinceMs = redirection === 'followed' ? answer.endMs : Number.NaN;
    this.#againMs = ended === 'answered' && redirection === 'none' && status >= 400 ? this.#anotherTryMs(call, answer) : null;
    // Time spent waiting to be dispatched is not part of the server's response time.
    const waitedMs = answer.endMs - answer.dispatchedMs;
    if (ended === 'answered') call.longest.note(waitedMs, answer.endMs);
    this.#isExpected =
      ended === 'interrupted'
        ? waitedMs <= call.longest.patienceMs()
        : this.#againMs !== null || (ended === 'answered' && redirection !== 'too-many' && isStatusIn(status, call.expect));
    call.figures?.add(answer, this.#againMs === null ? this.#isExpected : null);
    if (redirection === 'too-many') {
      const example = `${call.name}: still redirected after ${answer.redirects} redirects, at ${answer.request.path}`;
      this.#context.fail('redirect-limit', example);
    } else if (!this.#isExpected) this.#complain(call, answer);
  }

  /** Returns when to retry the request, either with Digest credentials or after a 429 or 503. Returns null if it is not retried. */
  #anotherTryMs({ digest, retries }: Call, answer: HttpAnswer): number | null {
    const { status, endMs } = answer;
    const isBusy = BUSY.has(status);
    if (isBusy) this.retryAfterMs = retryAfterMs(answer.headers);
    const { signal, values, rng } = this.#context;
    if (signal.aborted) return null;
    if (status === 401 && digest !== null) {
      this.#digests ??= new Digests();
      const cnonce = Math.floor(rng.float() * 2 ** 48).toString(16);
      const isSecond = this.#isChallenged;
      this.#isChallenged = true;
      return this.#digests.learn(digest, answer, isSecond, values, this.#captured, cnonce) ? endMs : null;
    }
    if (!isBusy || this.#retries >= retries) return null;
    const waitMs = exponentialBackoffMs(RETRY_MS_FIRST, this.#retries++);
    return endMs + (this.retryAfterMs || waitMs);
  }

  #complain(call: Call, answer: HttpAnswer): void {
    const { side, cause, example, fields } = complaintOf(call.name, answer, () => this.#describe(call, answer));
    const { fail, broken } = this.#context;
    const hint = answer.ended === 'answered' ? this.#hint(answer) : '';
    // A long body must not push the hint beyond the length that a report keeps.
    if (side === 'target') fail(cause, hint === '' ? example : example.slice(0, BEFORE_HINT_LENGTH_MAX) + hint, fields);
    else broken(cause, example);
  }

  /** The status and the start of the body, without this endpoint's cookies and secret variables. */
  #describe({ descriptions, digest }: Call, answer: HttpAnswer): string {
    return descriptions.of(answer, () => {
      const { values } = this.#context;
      const password = digest?.password.render(values, this.#captured) ?? '';
      return [...cookieSecrets(this.#cookies, answer), ...secretsAmong({ ...values, ...this.#captured, password })];
    });
  }

  /** Hints at the most common cause of a 401 or 403 after a form login. */
  #hint({ status, request }: HttpAnswer): string {
    const isUnknown = (status === 401 || status === 403) && this.#cookies === null && !request.headers.includes('authorization');
    return isUnknown ? ' (cookies are not kept: `cookies: true`)' : '';
  }

  #complainOfPlace({ name }: Call, { request, redirects }: HttpAnswer): void {
    const example = `${name}: ${request.origin} is not among the run's targets`;
    if (redirects > 0) this.#context.fail('redirect-refused', example);
    else this.#context.broken('target-refused', example);
  }

  /**
   * Runs the checks and captures on a response. Returns false if a required capture found nothing, because later
   * requests would lack its value.
   */
  #examine(call: Call, answer: HttpAnswer): boolean {
    const { name, checks, captures, terms } = call;
    if (checks.length === 0 && captures.length === 0) return true;
    const { status, endMs, dueMs } = answer;
    const isRead = terms.body === 'text';
    const text = isRead ? answer.text() : '';
    const problem = isRead ? answer.bodyProblem : null;
    const seen: Answer = {
      status,
      headers: () => answer.headers,
      text,
      json: lazyJson(text),
      durationMs: endMs - dueMs,
      random: this.#context.rng.float,
      fill: (template) => template.constant ?? template.render(this.#context.values, this.#captured),
    };
    for (const check of checks) {
      const holds = check.holds(seen);
      check.series?.add(holds);
      this.#transport.trace?.({ kind: 'check', name: check.name, passed: holds, source: check.source, found: check.find(seen) ?? null });
      if (!holds && !(check.needsBody && problem !== null))
        this.#context.fail(`check-failed:${check.name}`, `${name} ${this.#describe(call, answer)}`, { request: name });
    }
    // The body could not be decoded, so failed body checks would be misleading.
    if (problem !== null) this.#context.fail('body-unreadable', `${name}: the response body cannot be checked: ${problem}`);
    let foundAll = true;
    for (const capture of captures) {
      const value = capture.take(seen);
      this.#transport.trace?.({ kind: 'capture', name: capture.name, source: capture.says, found: value ?? null });
      if (value === undefined) {
        delete this.#captured[capture.key];
        if (capture.isOptional && problem === null) continue;
        foundAll = false;
        // After an unexpected status or an unreadable body, a missing value is not a separate error.
        if (problem !== null || !this.#isExpected) continue;
        const example = `${name}: no value at ${capture.says} for '${capture.name}'; the request ${this.#describe(call, answer)}`;
        this.#context.fail(`capture-failed:${capture.name}`, example, { request: name });
      } else {
        this.#captured[capture.key] = value;
      }
    }
    return foundAll;
  }
}
