// Executes the requests of a scenario for one endpoint. It renders and sends each request, records its metrics, runs
// the checks, and stores the captures for later requests. Target failures are reported to the endpoint's context and
// returned as an outcome, never thrown.

import type { LeaveReason, UserNetwork } from '../../api/endpoint.ts';
import { exponentialBackoffMs } from '../../base/backoff.ts';
import { type ErrorFields, type ReportError, withOwnText } from '../../base/error-fields.ts';
import type { SecretKeeper } from '../../base/redactor.ts';
import type { Rng } from '../../base/rng.ts';
import type { SessionHistory } from '../../base/trace/session-history.ts';
import { isStatusIn } from '../../plan/option-schemas.ts';
import { COOKIE_PREFIX, COOKIE_SOURCE, type CookieSource, type TemplateValues } from '../../plan/template.ts';
import type { AttemptReporter } from '../../stats/attempt-rows.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import { DigestAuthenticator } from './auth.ts';
import { noteCandidates } from './capture-candidates.ts';
import { type CheckedResponse, checkedResponseOf, type ResponseCheck, URL_SOURCE } from './checks.ts';
import { HttpClient } from './client.ts';
import { type CompiledRequest, hasChecksOrCaptures, isAwaitingFirst } from './compile-request.ts';
import { type CookieJar, createCookieJar } from './cookies.ts';
import { departureOf } from './destination.ts';
import { cookieSecrets, EXCERPT_SOURCE_BYTES, excerpt, secretsSent } from './excerpt.ts';
import { IN_FLIGHT_MS, OVERDUE_MS_MIN } from './recent-max-latency.ts';
import { redirectedRequest } from './redirect.ts';
import { emptyListOf, isFromCapturedItem, missingCookieText, missingNamesOf, renderRequest } from './render.ts';
import { describeResponse, requestErrorOf, traceFields } from './request-error.ts';
import { BODY_TOO_LARGE } from './response-body.ts';
import { retryAfterMs } from './retry-after.ts';
import { CheckedStream } from './stream/checked-stream.ts';
import { isStreaming } from './stream/is-streaming.ts';
import type { HttpTransport } from './transport/transport.ts';
import type { HttpRequest, HttpResponse, Redirection, RequestObserver, SplitUrl } from './types.ts';

/** The part of an endpoint's context that is needed to make requests. */
export interface HttpSessionContext extends UserNetwork, SecretKeeper, AttemptReporter, SessionHistory {
  /** The session whose history has the requests, if this context only stands in for it. */
  readonly historyOwner?: SessionHistory;
  /** Template values other than captures. */
  readonly values: TemplateValues;
  /** Reports an error of the target. */
  readonly fail: ReportError;
  /** Reports an error of the generator. */
  readonly reportGeneratorError: (cause: string, example: string) => void;
  /** Aborts when the endpoint is asked to leave, which cancels any wait for a retry. */
  readonly signal: AbortSignal;
  readonly leaving?: LeaveReason | null;
  readonly rng: Pick<Rng, 'float'>;
  /** Receives each capture of a response with an expected status. An error's body may name something that the request did not create. */
  onCapture?(name: string, value: string): void;
}

/** An expectation that also learns which request an outcome belongs to. */
export interface RequestExpectation extends Pick<Expectation, 'set' | 'suspend'> {
  /** A request begins, whose response is overdue after `withinMs`. */
  begin(withinMs: number): void;
  attempt(isOk: boolean, request: string | undefined, unexpectedStatus: number): void;
  /** A request without any response so far is taking long. The wait is delivered if it succeeds within `withinMs`. */
  awaitFirst(request: string, withinMs: number): void;
}

/** `no-answer`: no usable response. `left`: the endpoint is leaving. */
export type RequestOutcome = 'ok' | 'failed' | 'no-answer' | 'left';

/** Initial backoff after a 429 or 503 without Retry-After. It doubles with each retry. */
const RETRY_MS_FIRST = 1000;
/** Without a jar, only this many responses with cookies are examined, because parsing them costs CPU time. */
const COOKIE_CHECKS_MAX = 12;
const RETRYABLE_STATUSES: ReadonlySet<number> = new Set([429, 503]);
const BEFORE_HINT_LENGTH_MAX = 150;

export class HttpSession implements RequestObserver, CookieSource {
  /** Time at which the last request ended, whatever its outcome. */
  lastEndMs = 0;
  /** The sums of these values over the session's requests. The owner may reset them. */
  generatorDelayMs = 0;
  uncertaintyMs = 0;
  /** If set, it receives the key of each value that is captured from a response with an expected status. */
  newCaptures: Set<string> | null = null;
  readonly #transport: HttpTransport;
  readonly #context: HttpSessionContext;
  readonly #cookies: CookieJar | null;
  #hasDroppedLoginCookie = false;
  /** The cookies of this iteration that a browser would have kept. */
  #droppedCookies: CookieJar | null = null;
  #cookieChecksLeft = COOKIE_CHECKS_MAX;
  /** Receives the outcome of each request, if the endpoint type accounts for them. */
  readonly #expectation: RequestExpectation | null;
  hasLastFailed = false; // Unlike a request's outcome, this includes its failed checks.
  readonly #client: HttpClient;
  /** The request in progress. */
  #current: CompiledRequest | null = null;
  /** Null unless that request has `stream`. */
  #stream: CheckedStream | null = null;
  /** Start of the wait for the pending response, or NaN if none is pending. */
  #waitingSinceMs = Number.NaN;
  /** Time that the redirects of the pending request have taken. */
  #redirectsMs = 0;
  #isExpected = false;
  #hasFailedCheck = false;
  /** Time at which the request must be retried, or null if it is finished. */
  #retryAtMs: number | null = null;
  #retries = 0;
  #isChallenged = false;
  /** Null until a server sends a Digest challenge. */
  #digestAuthenticator: DigestAuthenticator | null = null;
  /** Retry-After of the last 429 or 503 response to this request, or 0 if there was none. */
  retryAfterMs = 0;
  /** Whether this request has followed a redirect, in any of its attempts. */
  hasFollowedRedirect = false;
  #captured: Record<string, string>;
  /** The captures that resetIteration() keeps, or null if it keeps nothing. */
  #persistentCaptures: TemplateValues | null = null;
  #forks: HttpSession[] | null = null;

  constructor(
    transport: HttpTransport,
    context: HttpSessionContext,
    cookies: CookieJar | null,
    expectation: RequestExpectation | null = null,
    sibling?: HttpClient,
  ) {
    this.#expectation = expectation;
    this.#transport = transport;
    this.#context = context;
    this.#cookies = cookies;
    this.#captured = this.#initialValues();
    this.#client = new HttpClient(
      { transport, cookies, observer: this, network: context, user: context, session: context.historyOwner ?? context },
      sibling,
    );
  }

  /** The cookies travel with the captures, so every template that can use a capture can use a cookie. */
  #initialValues(): TemplateValues {
    return this.#cookies === null ? {} : { [COOKIE_SOURCE]: this };
  }

  cookieValue(name: string, url: SplitUrl | undefined): string | undefined {
    const value = this.#cookies?.get(name, url, this.#transport.clock.nowMs());
    if (value !== undefined) this.#context.noteValue?.(COOKIE_PREFIX + name, value);
    return value;
  }

  /** The captured values, keyed by their template names (captured.NAME). */
  get captured(): TemplateValues {
    return this.#captured;
  }

  set captured(values: TemplateValues) {
    this.#captured = { ...values };
  }

  /** Returns a session for parallel requests, with the same cookies, connections and expectation. It leaves when this one does. */
  fork(): HttpSession {
    const fork = new HttpSession(this.#transport, this.#context, this.#cookies, this.#expectation, this.#client);
    this.#forks ??= [];
    this.#forks.push(fork);
    return fork;
  }

  /** Reports a list that `forEach` collected, as a capture is reported. */
  noteCollected(key: string, list: string): void {
    this.#context.noteValue?.(key, list);
    this.#noteCapture(key, list);
  }

  #noteCapture(key: string, value: string): void {
    this.newCaptures?.add(key);
    this.#context.onCapture?.(key.replace('captured.', ''), value);
  }

  /** Makes the current captures and all cookies, including future ones, persist across iterations. */
  persistState(): void {
    this.#persistentCaptures = { ...this.#captured };
  }

  /**
   * Starts a new iteration. Without persistState(), all captures and cookies are cleared. With it, only later captures
   * are dropped, and a persistent name that was captured again, such as a refreshed token, keeps its new value.
   */
  resetIteration(): void {
    const persistent = this.#persistentCaptures;
    const latest = this.#captured;
    this.#captured = this.#initialValues();
    this.#droppedCookies = null;
    if (persistent === null) return this.#cookies?.clear();
    for (const name of Object.keys(persistent)) this.#captured[name] = latest[name] ?? (persistent[name] as string);
  }

  /**
   * Judges the pending request and reports the result to the expectation. `overdue`: it has waited much longer than any
   * recent response took.
   */
  reviewPending(nowMs: number): 'streaming' | 'overdue' | null {
    let state = this.#reviewOwn(nowMs);
    // A request that is streaming must not hide an overdue one.
    for (const fork of this.#forks ?? []) if (state !== 'overdue') state = fork.reviewPending(nowMs) ?? state;
    return state;
  }

  #reviewOwn(nowMs: number): 'streaming' | 'overdue' | null {
    const compiled = this.#current;
    if (compiled === null || Number.isNaN(this.#waitingSinceMs)) return null;
    const reader = this.#stream?.reader.isOpen === true ? this.#stream.reader : null;
    if (reader?.isFlowing(nowMs) ?? isStreaming(compiled, this.#client.progress, nowMs, OVERDUE_MS_MIN)) {
      // After a failure, only a complete response shows that the target has recovered.
      if (!this.hasLastFailed) this.#expectation?.set(true);
      return 'streaming';
    }
    if (!(reader?.isOverdue(nowMs) ?? nowMs - this.#waitingSinceMs > compiled.recentMaxLatency.overdueAfterMs(OVERDUE_MS_MIN))) return null;
    if (isAwaitingFirst(compiled)) this.#expectation?.awaitFirst(compiled.name, compiled.sendOptions.timeoutMs);
    else this.#expectation?.set(false);
    return 'overdue';
  }

  /** Sets the deadline for leaving. See HttpClient.leaveBy. */
  leaveBy(atMs: number): void {
    this.#client.leaveBy(atMs);
    for (const fork of this.#forks ?? []) fork.leaveBy(atMs);
  }

  cut(): void {
    for (const fork of this.#forks ?? []) fork.cut();
    this.#client.cut();
  }

  release(): void {
    this.#client.release();
  }

  /** Performs one request, including its redirects and retries. `TimingOptions` describes the times. */
  async perform(compiled: CompiledRequest, dueMs: number, backlogMs = 0, uncertainBacklogMs = 0): Promise<RequestOutcome> {
    const { clock } = this.#transport;
    const request = renderRequest(compiled, this.#context.values, this.#captured);
    if (typeof request === 'string') {
      this.lastEndMs = clock.nowMs();
      this.generatorDelayMs += this.lastEndMs - dueMs - backlogMs;
      this.#reportUnrendered(compiled, request);
      return 'no-answer';
    }
    this.#expectation?.begin(
      isAwaitingFirst(compiled) ? compiled.sendOptions.timeoutMs : compiled.recentMaxLatency.overdueAfterMs(OVERDUE_MS_MIN),
    );
    this.#current = compiled;
    this.retryAfterMs = 0;
    this.#retries = 0;
    this.hasFollowedRedirect = false;
    this.#isChallenged = false;
    this.#hasFailedCheck = false;
    let response = await this.#send(request, dueMs, compiled, backlogMs, uncertainBacklogMs);
    for (let retryAtMs = this.#retryAtMs; retryAtMs !== null; retryAtMs = this.#retryAtMs) {
      if (RETRYABLE_STATUSES.has(response.status)) this.#account(false, response.status);
      if (retryAtMs > response.endMs && (await clock.until(retryAtMs, this.#context.signal, 'load')) === 'aborted') {
        compiled.metrics?.giveUp(clock.nowMs() - response.latencyStartMs);
        this.#client.selectInHistory();
        this.#reportFailure(compiled, response);
        return 'left';
      }
      response = await this.#send(response.request, retryAtMs, compiled);
    }
    // A stream ends at its final event, and the wait for the end of its body must not delay the next request's schedule.
    this.lastEndMs = this.#stream === null ? response.endMs : clock.nowMs();
    this.generatorDelayMs += this.lastEndMs - response.endMs;
    this.#waitingSinceMs = Number.NaN;
    this.#client.selectInHistory();
    if (response.ended !== 'answered') this.#checkUnfinishedStream(compiled, response);
    switch (response.ended) {
      case 'answered':
        return this.#evaluate(compiled, response);
      case 'interrupted':
        return 'left';
      case 'refused':
        this.#reportDisallowedTarget(compiled, response);
        return 'no-answer';
      default:
        return 'no-answer';
    }
  }

  #reportUnrendered(compiled: CompiledRequest, problem: string): void {
    const missing = missingNamesOf(compiled, this.#context.values, this.#captured);
    const list = emptyListOf(missing, this.#captured);
    if (list !== undefined) return this.failUnsent(compiled, 'not-a-list', `${compiled.name}: random.pick found no item in ${list}`);
    const field = missing.find((name) => isFromCapturedItem(name, this.#captured));
    if (field === undefined) {
      const noCookie = missingCookieText(missing);
      if (noCookie === undefined) return this.#reportGeneratorError('cannot-render', problem);
      return this.failUnsent(compiled, 'missing-cookie', `${compiled.name}: ${noCookie}`);
    }
    const hint = `if it is optional, put the request under the loop's \`requests\` with \`if: '\${${field}}'\``;
    this.failUnsent(compiled, 'missing-field', `${compiled.name}: the target sent no ${field}; ${hint}`);
  }

  /** Counts a request as failed that cannot be sent, because an earlier response lacks what it needs. */
  failUnsent(compiled: CompiledRequest, cause: string, example: string): void {
    this.#expectation?.begin(OVERDUE_MS_MIN);
    this.#current = compiled;
    compiled.metrics?.giveUp();
    this.#account(false);
    this.#context.fail(cause, example, { request: compiled.name });
  }

  #send(
    request: HttpRequest,
    dueMs: number,
    { digest, sendOptions, stream }: CompiledRequest,
    backlogMs = 0,
    uncertainBacklogMs = 0,
  ): Promise<HttpResponse> {
    this.#retryAtMs = null;
    this.#redirectsMs = 0;
    // A request that is behind schedule is sent when the previous one ends.
    this.#waitingSinceMs = Math.max(dueMs, this.lastEndMs);
    const { values, rng } = this.#context;
    this.#stream =
      stream === undefined
        ? null
        : new CheckedStream(stream, {
            values,
            captured: this.#captured,
            random: rng.float,
            trace: this.#transport.trace,
            secrets: this.#context,
            onOpen: (response) => this.#noteCandidates(response),
            excerpt: (data) => this.#excerpt(data, this.#client.progress),
          });
    const authorized = digest === null ? request : (this.#digestAuthenticator?.authorize(request) ?? request);
    return this.#client.send(authorized, dueMs, sendOptions, this.#stream?.reader, backlogMs, uncertainBacklogMs);
  }

  #evaluate(compiled: CompiledRequest, response: HttpResponse): RequestOutcome {
    if (compiled.sendOptions.body === 'text' && response.bodyProblem === BODY_TOO_LARGE && this.#isExpected)
      return this.#skipChecks(compiled);
    const content = this.#runChecksAndCaptures(compiled, response);
    if (this.#isExpected && hasChecksOrCaptures(compiled)) compiled.metrics?.addContent?.(content === 'right', response.latencyMs);
    this.#account(this.#isExpected && content === 'right', this.#isExpected ? 0 : response.status);
    this.#context.countAttempt?.('request', this.hasLastFailed, response.route, response, compiled.name);
    // This follows the captures, so that an example masks the secret ones.
    if (this.#stream === null) this.#client.reportDuration(this.#context, compiled.name, response.latencyMs);
    if (compiled.sendOptions.body !== 'count' || !this.#isExpected) this.#client.releaseBody();
    return content !== 'incomplete' && this.#isExpected ? 'ok' : 'failed';
  }

  /** The target has responded, but the generator cannot hold the body, so its content does not count as right. */
  #skipChecks({ name, captures, metrics }: CompiledRequest): RequestOutcome {
    metrics?.addContent?.(false);
    this.#account(false);
    this.#reportGeneratorError('too-large', `${name}: the response body cannot be checked: ${BODY_TOO_LARGE}`);
    this.#client.releaseBody();
    for (const { key } of captures) delete this.#captured[key];
    return captures.length === 0 ? 'ok' : 'failed';
  }

  #account(isOk: boolean, unexpectedStatus = 0): void {
    this.hasLastFailed = !isOk;
    this.#expectation?.attempt(isOk, this.#current?.name, unexpectedStatus);
  }

  /** The target owes no response to a request that the generator could not make, unless its own failure led to that. */
  #reportGeneratorError(cause: string, example: string): void {
    if (!this.hasLastFailed) this.#expectation?.suspend();
    this.#context.reportGeneratorError(cause, example);
  }

  onRequestEnd(response: HttpResponse, redirection: Redirection): void {
    const compiled = this.#current;
    if (compiled === null) return;
    const { ended, status, endMs } = response;
    const { metrics, recentMaxLatency } = compiled;
    if (status >= 300 || (status !== 0 && ended !== 'answered')) this.#noteCandidates(response);
    if (this.#cookies === null && ended === 'answered') this.#noteDroppedCookie(compiled, response);
    // Time spent waiting to be dispatched is not part of the server's response time.
    const waitedMs = this.#redirectsMs + endMs - response.dispatchedMs;
    if (redirection === 'followed') {
      this.#redirectsMs = waitedMs;
      this.hasFollowedRedirect = true;
      return metrics?.addRedirect?.(response);
    }
    this.generatorDelayMs += response.generatorDelayMs;
    this.uncertaintyMs += response.uncertaintyMs;
    const isFinal = ended === 'answered' && redirection === 'none';
    this.#waitingSinceMs = Number.NaN;
    this.#retryAtMs = isFinal && status >= 400 ? this.#nextRetryMs(compiled, response) : null;
    this.#isExpected =
      ended === 'interrupted'
        ? this.#wasOnTime(compiled, response, waitedMs)
        : this.#retryAtMs !== null || (isFinal && isStatusIn(status, compiled.expect));
    const hasDeparted = isFinal && this.#checkDestination(compiled, response);
    metrics?.add(
      response,
      this.#retryAtMs === null ? this.#isExpected : null,
      this.#stream === null && waitedMs > (recentMaxLatency.ms || IN_FLIGHT_MS),
    );
    // The length of a stream says nothing about how long its headers may take.
    if (ended === 'answered')
      recentMaxLatency.record(this.#stream === null ? waitedMs : response.firstByteMs - response.dispatchedMs, endMs);
    if (redirection === 'too-many') {
      const example = `${compiled.name}: still redirected after ${response.redirects} redirects, at ${response.request.path}`;
      this.#context.fail('redirect-limit', example, responseFields(compiled.name, response));
    } else if (!this.#isExpected && !hasDeparted && redirection !== 'refused') this.#reportFailure(compiled, response);
  }

  /** Fails a request that has an expected status at the wrong place, and then returns true. */
  #checkDestination({ name, destination }: CompiledRequest, response: HttpResponse): boolean {
    if (destination === null || !this.#isExpected || this.#retryAtMs !== null) return false;
    const departure = departureOf(destination, response, this.hasFollowedRedirect, this.#context.values, this.#captured);
    if (departure === null) return false;
    this.#isExpected = false;
    this.#context.fail(departure.cause, `${name} ${departure.text}`, responseFields(name, response));
    return true;
  }

  /** Whether an interrupted request was not yet overdue. */
  #wasOnTime(compiled: CompiledRequest, response: HttpResponse, waitedMs: number): boolean {
    if (this.#stream !== null && response.status !== 0) return !this.#stream.reader.isOverdue(response.endMs);
    return this.isStreaming(response.endMs) || compiled.recentMaxLatency.recordInterruption(waitedMs, this.#context.leaving) === 'pending';
  }

  isStreaming(nowMs: number): boolean {
    return this.#current !== null && isStreaming(this.#current, this.#client.progress, nowMs, IN_FLIGHT_MS);
  }

  #noteDroppedCookie({ metrics }: CompiledRequest, response: HttpResponse): void {
    const { request, endMs } = response;
    // A scenario that writes the header itself handles its cookies.
    if (this.#droppedCookies?.headerFor(request, endMs) !== undefined && !request.headers.includes('cookie')) {
      this.#droppedCookies = null;
      this.#cookieChecksLeft = 0;
      metrics?.ignoreCookie?.();
    }
    if (!response.setsCookie) return;
    this.#hasDroppedLoginCookie ||= request.method === 'POST' && response.status < 400;
    if (this.#cookieChecksLeft === 0) return;
    this.#cookieChecksLeft--;
    this.#droppedCookies ??= createCookieJar();
    this.#droppedCookies.store(request, response.headers, endMs);
  }

  /** Returns when to retry the request, either with Digest credentials or after a 429 or 503. Returns null if it is not retried. */
  #nextRetryMs({ digest, retries }: CompiledRequest, response: HttpResponse): number | null {
    const { status, endMs } = response;
    const isBusy = RETRYABLE_STATUSES.has(status);
    if (isBusy) this.retryAfterMs = retryAfterMs(response.headers);
    const { signal, values, rng } = this.#context;
    if (signal.aborted) return null;
    if (status === 401 && digest !== null) {
      this.#digestAuthenticator ??= new DigestAuthenticator();
      const cnonce = Math.floor(rng.float() * 2 ** 48).toString(16);
      const isRetry = this.#isChallenged;
      this.#isChallenged = true;
      return this.#digestAuthenticator.handleChallenge(digest, response, isRetry, values, this.#captured, cnonce) ? endMs : null;
    }
    if (!isBusy || this.#retries >= retries) return null;
    const waitMs = exponentialBackoffMs(RETRY_MS_FIRST, this.#retries++);
    return endMs + (this.retryAfterMs || waitMs);
  }

  #reportFailure(compiled: CompiledRequest, response: HttpResponse): void {
    const { side, cause, example, fields } = requestErrorOf(compiled.name, response, () => '');
    if (side !== 'target') return this.#reportGeneratorError(cause, example);
    if (response.ended !== 'answered') {
      this.#account(false);
      this.#context.countAttempt?.('request', true, response.route, response, compiled.name);
      return this.#context.fail(cause, example, fields);
    }
    const hint = this.#hint(response);
    // A long body must not push the hint beyond the length that a report keeps.
    const textOf = (description: string): string =>
      hint === '' ? example + description : (example + description).slice(0, BEFORE_HINT_LENGTH_MAX) + hint;
    this.#failResponse(compiled, response, cause, textOf, fields);
  }

  /** `textOf` receives the status and the start of the body, without this endpoint's cookies and secrets. */
  #failResponse(
    { name, descriptions, digest }: CompiledRequest,
    response: HttpResponse,
    cause: string,
    textOf: (description: string) => string,
    fields: ErrorFields = responseFields(name, response),
  ): void {
    const { values, redactor } = this.#context;
    const secrets = (): string[] => [...cookieSecrets(this.#cookies, response), digest?.password.render(values, this.#captured) ?? ''];
    const describe = (): string => {
      this.#noteCandidates(response);
      return describeResponse(response, secrets, redactor);
    };
    // Only journeys fail at a high rate. The owners of other sessions may report the error after the response is gone.
    if (this.#expectation === null) return this.#context.fail(cause, textOf(describe()), fields);
    const text = textOf(descriptions.of(response, describe));
    this.#context.fail(cause, text, descriptions.wasReused ? withOwnText(fields, () => textOf(describe())) : fields);
  }

  /** A capture from the final URL is sought where a redirect leads. */
  #noteCandidates(response: HttpResponse): void {
    const captures = this.#current?.allCaptures ?? [];
    if (captures.length === 0) return;
    const url = redirectedRequest(response.request, response) ?? response.request;
    noteCandidates(captures, { ...this.#viewOf(response, response.text()), url }, this.#context);
  }

  /** Hints at the most common cause of a 401 or 403 after a form login. */
  #hint({ status, request }: HttpResponse): string {
    const isAnonymous = (status === 401 || status === 403) && this.#hasDroppedLoginCookie && !request.headers.includes('authorization');
    return isAnonymous ? ' (cookie not kept: add `cookies: true`)' : '';
  }

  #reportDisallowedTarget({ name }: CompiledRequest, { request, redirects }: HttpResponse): void {
    const example = `${name}: ${request.origin} is not among the run's targets`;
    if (redirects === 0) return this.#reportGeneratorError('target-refused', example);
    this.#account(false);
    this.#context.fail('redirect-refused', example, { request: name });
  }

  /**
   * Runs the checks and captures on a response. `wrong`: a check of its content failed. `incomplete`: a required
   * capture found nothing, so later requests would lack its value.
   */
  #runChecksAndCaptures(compiled: CompiledRequest, response: HttpResponse): 'right' | 'wrong' | 'incomplete' {
    const { name, checks, captures, sendOptions } = compiled;
    if (!hasChecksOrCaptures(compiled)) return 'right';
    const stream = this.#stream;
    const checked = this.#viewOf(response, sendOptions.body === 'text' ? response.text() : '');
    const problem = sendOptions.body === 'text' ? response.bodyProblem : null;
    let isRight = true;
    const isBodyRead = problem === null && response.request.method !== 'HEAD';
    for (const check of checks) {
      const passed = check.passes(checked) && (isBodyRead || !check.needsWholeBody);
      isRight &&= passed || check.isInformational;
      this.#recordCheck(check, passed, checked, response);
      if (passed || (check.needsBody && problem !== null)) continue;
      const subject = this.#subjectOf(name, check, checked, response);
      this.#failResponse(compiled, response, `check-failed:${check.name}`, (description) => `${subject} ${description}`);
    }
    if (!this.#reportEventChecks(compiled, response)) isRight = false;
    // The body could not be decoded, so failed body checks would be misleading.
    if (problem !== null)
      this.#context.fail('body-unreadable', `${name}: the response body cannot be checked: ${problem}`, responseFields(name, response));
    let foundAll = true;
    for (const capture of compiled.allCaptures) {
      const value = stream === null || captures.includes(capture) ? capture.extract(checked) : stream.found.get(capture);
      this.#transport.trace?.({ kind: 'capture', name: capture.name, source: capture.description, found: value ?? null });
      if (value === undefined) {
        delete this.#captured[capture.key];
        if (capture.isOptional && problem === null) continue;
        foundAll = false;
        // After an unexpected status or an unreadable body, a missing value is not a separate error.
        if (problem !== null || !this.#isExpected) continue;
        const missing = `${name}: no value at ${capture.description} for '${capture.name}'`;
        this.#failResponse(compiled, response, `capture-failed:${capture.name}`, (description) => `${missing}; the request ${description}`);
      } else {
        this.#captured[capture.key] = value;
        this.#context.noteValue?.(capture.key, value);
        if (this.#isExpected) this.#noteCapture(capture.key, value);
      }
    }
    return foundAll ? (isRight ? 'right' : 'wrong') : 'incomplete';
  }

  #viewOf(response: HttpResponse, text: string): CheckedResponse {
    const render: CheckedResponse['render'] = (template) => template.constant ?? template.render(this.#context.values, this.#captured);
    return checkedResponseOf(response, text, this.#isExpected, this.#context.rng.float, render);
  }

  /** Returns the start of the example of a failed check, which the description of the response completes. */
  #subjectOf(name: string, check: ResponseCheck, checked: CheckedResponse, response: HttpResponse): string {
    if (check.lacksJson(checked)) return `${name}: the body is not JSON; the request`;
    return check.source === URL_SOURCE ? `${name} ended at ${this.#excerpt(check.find(checked) ?? '', response)} and` : name;
  }

  /** Reports the checks of a stream's events. Returns false if one failed. */
  #reportEventChecks({ name }: CompiledRequest, response: HttpResponse): boolean {
    let isRight = true;
    for (const [check, { passed, event }] of this.#stream?.checked ?? []) {
      // The rest of a stream that failed is unknown.
      if (passed && check.needsWholeBody && !this.#isExpected) continue;
      isRight &&= passed;
      this.#recordCheck(check, passed, event, response);
      if (passed) continue;
      const example = `${name} sent ${check.lacksJson(event) ? 'an event that is not JSON' : 'the event'}: ${this.#excerpt(event.text, response)}`;
      this.#context.fail(`check-failed:${check.name}`, example, responseFields(name, response));
    }
    return isRight;
  }

  /** A wrong event stays wrong if its stream breaks off or outlasts the endpoint. */
  #checkUnfinishedStream(compiled: CompiledRequest, response: HttpResponse): void {
    // A request that has failed is already accounted for.
    if (this.#reportEventChecks(compiled, response) || !this.#isExpected) return;
    compiled.metrics?.addContent?.(false, response.latencyMs);
    this.#account(false);
  }

  #excerpt(data: string, response: HttpResponse): string {
    const secrets = [...secretsSent(response.request), ...cookieSecrets(this.#cookies, response)];
    return excerpt(data.slice(0, EXCERPT_SOURCE_BYTES), secrets, this.#context.redactor);
  }

  #recordCheck(check: ResponseCheck, passed: boolean, checked: CheckedResponse, { status, latencyMs }: HttpResponse): void {
    check.series?.add(passed, 1, latencyMs);
    if (!passed) {
      const failure = { check: check.name, status, isExpected: this.#isExpected, isFirst: !this.#hasFailedCheck };
      this.#current?.metrics?.addFailedCheck?.(failure, latencyMs);
      this.#hasFailedCheck = true;
    }
    this.#transport.trace?.({ kind: 'check', name: check.name, passed, source: check.source, found: check.find(checked) ?? null });
  }
}

const responseFields = (request: string, response: HttpResponse): ErrorFields => ({ request, ...traceFields(response) });
