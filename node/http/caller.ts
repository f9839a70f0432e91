// Makes the calls that a scenario describes, for one participant: renders the request, sends it, counts what came of
// each request, asks the checks and takes the captures, which later calls may use. Failures of the target are told to
// the participant's context and answered as an outcome; nothing here throws for them.

import type { ReportError } from '../base/error-fields.ts';
import type { Rng } from '../base/rng.ts';
import { isStatusIn } from '../plan/option-shapes.ts';
import type { Values } from '../plan/template.ts';
import { secretsAmong } from '../report/secrets.ts';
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

/** On whose behalf calls are made: an endpoint's context is one. */
export interface CallerContext {
  /** What templates know besides captures. */
  readonly values: Values;
  /** The target did something wrong. */
  readonly fail: ReportError;
  /** The generator did. */
  readonly broken: (cause: string, example: string) => void;
  /** Aborts when the participant is to leave: nothing is waited for any more. */
  readonly signal: AbortSignal;
  readonly rng: Pick<Rng, 'float'>;
}

/** `no-answer`: nothing usable came back; `left`: the participant is leaving. */
export type Outcome = 'ok' | 'failed' | 'no-answer' | 'left';

/** When a target that is busy does not say how long; doubled each time. */
const RETRY_MS_FIRST = 1000;
const BUSY: ReadonlySet<number> = new Set([429, 503]);
/** Before the end, a request has time: this long it may take whatever others took. */
const OVERDUE_MS_MIN = 5000;
const BEFORE_HINT_LENGTH_MAX = 150;

export class Caller implements RequestObserver {
  /** When the last call was over, whatever its outcome. */
  overMs = 0;
  readonly #transport: Transport;
  readonly #context: CallerContext;
  readonly #cookies: CookieJar | null;
  readonly #client: HttpClient;
  /** The call that is being made. */
  #call: Call | null = null;
  /** Since when an answer is waited for; NaN while none is. */
  #sinceMs = Number.NaN;
  #isExpected = false;
  /** When the call is due once more; null when it is over. */
  #againMs: number | null = null;
  #retries = 0;
  #isChallenged = false;
  /** Null until a server asks. */
  #digests: Digests | null = null;
  /** How long the target asked to be left alone in its last answer to this call; 0 when it did not. */
  retryAfterMs = 0;
  #captured: Record<string, string> = {};
  /** What forget() leaves; null while it leaves nothing. */
  #lasting: Values | null = null;

  constructor(transport: Transport, context: CallerContext, cookies: CookieJar | null) {
    this.#transport = transport;
    this.#context = context;
    this.#cookies = cookies;
    this.#client = new HttpClient({ transport, cookies, observer: this });
  }

  /** What calls have captured, by the names that templates use: captured.NAME. */
  get captured(): Values {
    return this.#captured;
  }

  /** What was captured by now lasts, and so does the participant's identity: all cookies, those to come included. */
  settle(): void {
    this.#lasting = { ...this.#captured };
  }

  /**
   * Without settle() a new visitor, without captures and cookies; with it the same one, without what came after. What was
   * captured anew under a name that lasts, such as a token that had expired, lasts in its place.
   */
  forget(): void {
    const lasting = this.#lasting;
    const latest = this.#captured;
    this.#captured = {};
    if (lasting === null) return this.#cookies?.clear();
    for (const name of Object.keys(lasting)) this.#captured[name] = latest[name] ?? (lasting[name] as string);
  }

  /** Whether the target owes an answer for longer than it ever took for one. */
  isOverdue(nowMs: number): boolean {
    return nowMs - this.#sinceMs > (this.#call?.longest.patienceMs(OVERDUE_MS_MIN) ?? OVERDUE_MS_MIN);
  }

  /** The participant leaves: see HttpClient. */
  leaveBy(atMs: number): void {
    this.#client.leaveBy(atMs);
  }

  cut(): void {
    this.#client.cut();
  }

  release(): void {
    this.#client.release();
  }

  /** One call, with the redirects that follow it, and made again where the target asks for that. */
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
    // Behind a schedule, it goes out when the one before is over.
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
    // What it waited for its turn is no fault of this answer.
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

  /** When the request is to be made once more, with credentials or because the target was busy; null: it is not. */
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
    const waitMs = RETRY_MS_FIRST * 2 ** this.#retries++;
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

  /** The commonest reason of those who log in by a form. */
  #hint({ status, request }: HttpAnswer): string {
    const isUnknown = (status === 401 || status === 403) && this.#cookies === null && !request.headers.includes('authorization');
    return isUnknown ? ' (cookies are not kept: `cookies: true`)' : '';
  }

  #complainOfPlace({ name }: Call, { request, redirects }: HttpAnswer): void {
    const example = `${name}: ${request.origin} is not among the run's targets`;
    if (redirects > 0) this.#context.fail('redirect-refused', example);
    else this.#context.broken('target-refused', example);
  }

  /** The answer through checks and captures; false when a capture found nothing, because later calls would miss it. */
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
    // What is not in the text may well have been in the answer.
    if (problem !== null) this.#context.fail('body-unreadable', `${name}: the response body cannot be checked: ${problem}`);
    let foundAll = true;
    for (const capture of captures) {
      const value = capture.take(seen);
      this.#transport.trace?.({ kind: 'capture', name: capture.name, source: capture.says, found: value ?? null });
      if (value === undefined) {
        delete this.#captured[capture.key];
        if (capture.isOptional && problem === null) continue;
        foundAll = false;
        // After another status than expected that is no wonder, and no fault of its own.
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
