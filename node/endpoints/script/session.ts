// What the clients of one scripted user share: its schedule, its cookies, the things that it holds open, and the record
// of the target's failures. A script never sees this object; user.ts is its public face.

import { inspect } from 'node:util';
import type { EndpointContext } from '../../api/endpoint.ts';
import { locateError } from '../../api/user-code.ts';
import type { TimerEntry } from '../../base/clock.ts';
import { durationErrorMessage, parseDuration } from '../../base/duration.ts';
import type { ErrorFields } from '../../base/error-fields.ts';
import { SecretShape } from '../../base/secret-shape.ts';
import { CriticalPath, type PathPoint, type TimedWait } from '../../protocols/clients/critical-path.ts';
import type { RequestMetrics } from '../../protocols/http/compile-request.ts';
import { type CookieJar, createCookieJar } from '../../protocols/http/cookies.ts';
import { ResponseAccount } from '../../protocols/http/response-account.ts';
import { SCRIPT_ERROR, SCRIPT_METRIC } from '../../stats/metrics/journey-metrics.ts';
import type { Recorder } from '../../stats/stats-types.ts';
import type { ScriptGroup } from './group.ts';
import { type Duration, TargetError } from './public.ts';
import type { FailedRequest } from './rated-failures.ts';

/** Something that a user holds open, such as a socket, a call or a timer. */
export interface Resource {
  /** The user is asked to leave. Reject pending waits with `userLeft()`. An exchange in flight may continue until `byMs`. */
  leave?(byMs: number): void;
  /** Injects the fault `cut`. */
  cut?(): void;
  /** Called once per second. Whether a response has been awaited much longer than any recent one took. */
  isOverdue?(nowMs: number): boolean;
  /** The pending request, if it has never had a response, so that only its timeout says how long it may take. */
  readonly firstWait?: { readonly route: unknown; readonly timeoutMs: number } | null;
  /** An exception has ended the current iteration. */
  abortIteration?(): void;
  /** The script has ended. Close gracefully until `byMs`, which has already passed if the user must stop at once. */
  close(byMs: number): unknown;
}

const USER_LEFT = Object.freeze(Object.assign(new Error('the user has left'), { name: 'AbortError', stack: '' }));
/** The rejection that unwinds a script whose user leaves. It is not counted as an error. */
export const userLeft = (): Error => USER_LEFT;

/** A loop that catches every error would spin forever after its user has left, so later calls never settle. */
const REFUSALS_MAX = 100;

/** Converts an argument of the script. An invalid one is an error of the script. */
export function durationMs(duration: Duration): number {
  const ms = typeof duration === 'string' ? parseDuration(duration) : duration;
  if (typeof ms === 'number' && ms >= 0 && Number.isFinite(ms)) return ms;
  throw new TypeError(`invalid duration ${String(duration)}: ${durationErrorMessage(String(duration))}`);
}

/** A user that gets a new token in every iteration keeps only the latest ones masked. Found ones do not displace marked ones. */
const SECRETS_MAX = { marked: 100, found: 10 } as const;
/** The first ones stay too, because they come from the login, and errors and logs may quote them at any time. */
const FIRST_SECRETS = 5;
type SecretOrigin = keyof typeof SECRETS_MAX;
/** Each failing check has its own entry in the delivery account, and a script can invent any number of names. */
const FAILING_CHECKS_MAX = 20;
const LOCATION_LENGTH_MAX = 80;

/** Errors of the generator or the script that were counted where they arose, so that catching them does not hide them. */
const countedErrors = new WeakSet<object>();

export const isCounted = (error: unknown): boolean =>
  error === USER_LEFT || error instanceof TargetError || countedErrors.has(error as object);

/** Returns the `file:line` of an exception, and a description that begins with its position. */
export function describeException(error: unknown): { readonly location: string; readonly text: string } {
  const position = locateError(error);
  const message = error instanceof Error ? `${error.name}: ${error.message}` : `the script threw ${inspect(error)}`;
  if (position === null) return { location: 'unknown', text: message };
  return { location: position.replace(/:\d+$/, '').slice(-LOCATION_LENGTH_MAX), text: `${position}: ${message}` };
}

export function countException(recorder: Recorder, report: EndpointContext['reportGeneratorError'], error: unknown): void {
  const { location, text } = describeException(error);
  recorder.counter(SCRIPT_METRIC.exceptions, { location }).add(1);
  report(`${SCRIPT_ERROR}:${location}`, text);
}

class Wait implements Resource {
  readonly #session: ScriptSession;
  readonly #timer: TimerEntry;
  readonly #resolve: (isDue: boolean) => void;

  constructor(session: ScriptSession, start: PathPoint, atMs: number, resolve: (isDue: boolean) => void) {
    const { clock } = session.group.context;
    this.#session = session;
    this.#resolve = resolve;
    const wake = (): void => {
      session.release(this);
      session.hasWaited = true;
      if (atMs <= start.atMs) session.path.returnTo(start);
      else session.path.advance(start, { endMs: atMs, latencyMs: start.backlogMs + atMs - start.atMs, uncertaintyMs: 0 });
      resolve(true);
    };
    this.#timer = clock.at(atMs, wake, 'load');
  }

  leave(): void {
    this.#session.group.context.clock.cancel(this.#timer);
    this.#session.release(this);
    this.#resolve(false);
  }

  close(): void {
    this.leave();
  }
}

export class ScriptSession {
  readonly group: ScriptGroup;
  readonly context: EndpointContext;
  /** An operation takes its scheduled start and its backlog from `path.point()`, and passes that point to `resume`. */
  readonly path: CriticalPath;
  /** False while the script unwinds and after its end. Operations must then return `refuse()`. */
  isActive = true;
  /** The time by which an operation must end. It is finite once the user is leaving. */
  leaveByMs = Number.POSITIVE_INFINITY;
  /** Whether the current iteration has waited for anything. */
  hasWaited = false;
  /** The latest failure of the target, until an iteration completes without one. */
  failure: string | null = null;
  /** The failures of this iteration since its latest request began. Parallel requests can leave several. */
  failedRequests: FailedRequest[] = [];
  /** Stands for the requests of iterations that never began. */
  firstRequest: { readonly name: string; readonly metrics: RequestMetrics } | null = null;
  operationCount = 0;
  /** Whether the script has started a background task. */
  hasTasks = false;
  lastSleep: { readonly isAwaited: boolean } | null = null;
  cleanups: (() => unknown)[] | null = null;
  /** Called when the script keeps starting operations although its user has left. */
  onSpin: (() => void) | null = null;
  #isJoined = false;
  #hasRequested = false;
  #uncertainBacklogMs = 0;
  #hasIterationFailed = false;
  #hasLastFailed = false;
  #refusals = 0;
  #cookies: CookieJar | null = null;
  #controller: AbortController | null = null;
  #responses: ResponseAccount | null = null;
  #failingChecks: Set<string> | null = null;
  forgottenSecrets: SecretShape | undefined;
  #secrets: Partial<Record<SecretOrigin, string[]>> | null = null;
  readonly resources: Resource[] = [];

  constructor(group: ScriptGroup, context: EndpointContext) {
    this.group = group;
    this.context = context;
    this.path = new CriticalPath(group.context.clock);
  }

  /** Null if the group keeps no cookies. */
  get cookies(): CookieJar | null {
    if (this.#cookies === null && this.group.context.options.cookies) this.#cookies = createCookieJar();
    return this.#cookies;
  }

  /** Unlike the context's signal, it also aborts when the last iteration has ended. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.leaveByMs !== Number.POSITIVE_INFINITY) this.#controller.abort(USER_LEFT);
    return this.#controller.signal;
  }

  /** Returns the start for an operation that takes no separate backlog: the current time less the backlog. */
  dueMs(): number {
    const { atMs, backlogMs } = this.path.point();
    return atMs - backlogMs;
  }

  /** Call it before a wait of the script resolves. Without `wait`, all the time since `start` counts as waiting. */
  resume(start = this.path.point(), wait: TimedWait = this.path.waitSince(start)): void {
    this.path.advance(start, wait);
    this.hasWaited = true;
  }

  /** Always yields to the event loop. Resolves to false if the user leaves first. */
  waitUntil(atMs: number): Promise<boolean> {
    return new Promise((resolve) => this.wakeAt(atMs, resolve));
  }

  wakeAt(atMs: number, wake: (isDue: boolean) => void, start = this.path.point()): void {
    this.hold(new Wait(this, start, atMs, wake));
  }

  /** Returns the part of an operation's backlog that must not count toward its timeout. */
  uncertainBacklogMsOf({ backlogMs }: PathPoint): number {
    return Math.min(backlogMs, this.#uncertainBacklogMs);
  }

  beginIteration(dueMs: number, backlogMs = 0, uncertainBacklogMs = 0): void {
    this.#uncertainBacklogMs = uncertainBacklogMs;
    this.path.restart(dueMs, backlogMs);
    this.hasWaited = false;
    this.#hasRequested = false;
    this.#hasIterationFailed = false;
    this.#forgetFailedRequests();
  }

  #forgetFailedRequests(): void {
    if (this.failedRequests.length > 0) this.failedRequests = [];
  }

  completeIteration(): void {
    if (this.lastSleep?.isAwaited === false) this.group.countMistake('unawaited-sleep');
    this.lastSleep = null;
    if (this.#hasRequested && !this.hasWaited && !this.hasTasks) this.group.countMistake('unawaited-request');
    if (this.#hasIterationFailed) return;
    this.failure = null;
    this.join();
  }

  /** An exception has ended the iteration. If all its requests succeeded, an earlier failure excuses no further exception. */
  abortIteration(): void {
    if (this.#hasRequested && !this.#hasIterationFailed && !this.#hasLastFailed) this.failure = null;
    for (const resource of [...this.resources]) resource.abortIteration?.();
  }

  /** Reports that the target has served this user. Call it after `resume`, which leaves out the generator's delay. */
  join(): void {
    if (this.#isJoined) return;
    this.#isJoined = true;
    this.context.joinedAt?.(this.path.point().idealMs);
    this.context.joined();
  }

  /** Counts a failure of the target, and returns the error with which to reject the script's call. */
  fail(cause: string, example: string, fields?: ErrorFields): TargetError {
    this.context.fail(cause, example, fields);
    return this.failed(cause, example);
  }

  /** Like `fail`, for a failure that a shared client has already reported to the context. */
  failed(cause: string, example: string): TargetError {
    this.#noteFailure(example);
    return new TargetError(cause, example);
  }

  /** Like `fail`, for a failure that does not reject a call. */
  countFailure(cause: string, example: string, fields?: ErrorFields): void {
    this.context.fail(cause, example, fields);
    this.#noteFailure(example);
  }

  #noteFailure(example: string): void {
    this.failure = example;
    this.#hasIterationFailed = true;
  }

  /** Counts an error of the generator, and returns the error with which to reject the script's call. */
  generatorFailed(cause: string, example: string): Error {
    this.context.reportGeneratorError(cause, example);
    return this.counted(new Error(example));
  }

  /** Counts a mistake of the script that no failure of the target excuses, and returns it. */
  scriptFailed(error: Error): Error {
    countException(this.group.context.recorder, this.context.reportGeneratorError, error);
    return this.counted(error);
  }

  /** Marks an error of the generator or the script that has been reported, so that it is not counted again. */
  counted(error: Error): Error {
    this.#excuseTarget();
    countedErrors.add(error);
    return error;
  }

  /** The target owes no response to a request that the generator did not make, unless its own failure led to that. */
  #excuseTarget(): void {
    this.#hasIterationFailed = true;
    if (!this.#hasLastFailed) this.#responses?.suspend();
  }

  /** Counts what the script has thrown. After a failure of the target, it is taken to be a consequence of that failure. */
  reportException(error: unknown): void {
    if (isCounted(error) || (this.leaveByMs !== Number.POSITIVE_INFINITY && (error as Error)?.name === 'AbortError')) return;
    const { recorder, trace } = this.group.context;
    // No response causes a ReferenceError.
    if (this.failure === null || error instanceof ReferenceError) {
      countException(recorder, this.context.reportGeneratorError, error);
      return this.#excuseTarget();
    }
    const { location, text } = describeException(error);
    recorder.counter(SCRIPT_METRIC.exceptions, { location, after: 'target-failure' }).add(1);
    trace?.({ kind: 'state', protocol: 'script', text: `after the failure of the target, ${text}` });
  }

  /** Throws if the address is not a target of the run. */
  admit(address: string): void {
    try {
      this.group.context.admitTarget(address);
    } catch (error) {
      throw this.scriptFailed(error as Error);
    }
  }

  /** Opens the delivery account of requests and operations, or resumes it. */
  expectResponse(withinMs: number): void {
    this.#hasRequested = true;
    this.#forgetFailedRequests();
    this.#responses ??= new ResponseAccount(this.context);
    this.#responses.begin(withinMs);
  }

  /** `isExpected` says that a failed request had an expected status, so that only its content was wrong. */
  account(isOk: boolean, request: string | { readonly name: string } | null, status = 0, isExpected = false): void {
    this.#responses?.attempt(isOk, request, isExpected ? 0 : status);
    if (!isOk && request !== null)
      this.failedRequests.push({ name: typeof request === 'string' ? request : request.name, status, isExpected });
    this.#noteOutcome(isOk);
  }

  #noteOutcome(isOk: boolean): void {
    this.#hasLastFailed = !isOk;
    if (isOk) this.join();
  }

  /** A check that passes says nothing new, unless it failed the last time. */
  accountCheck(isOk: boolean, request: string, check: string): void {
    if (!isOk && this.failedRequests.length === 0) this.failedRequests.push({ name: request, status: 0, isExpected: true });
    if (isOk && this.#failingChecks === null) return;
    const source = `${request}\n${check}`;
    this.#failingChecks ??= new Set();
    if (!isOk && this.#failingChecks.size < FAILING_CHECKS_MAX) this.#failingChecks.add(source);
    const isTracked = isOk ? this.#failingChecks.delete(source) : this.#failingChecks.has(source);
    if (!isTracked) return;
    this.#responses?.attemptCheck(isOk, source);
    this.#noteOutcome(isOk);
  }

  /** After a failure, only a complete response shows that the target has recovered. */
  reportFlowing(): void {
    if (!this.#hasLastFailed) this.#responses?.set(true);
  }

  /** Returns the number of overdue responses, and reports them to the delivery account. */
  review(nowMs: number): number {
    let count = 0;
    let isUndelivered = false;
    let firstWait: Resource['firstWait'];
    for (const resource of this.resources) {
      if (!resource.isOverdue?.(nowMs)) continue;
      count++;
      firstWait ??= resource.firstWait;
      isUndelivered ||= !resource.firstWait;
    }
    if (isUndelivered) this.reportOverdue();
    else if (firstWait) this.#responses?.awaitFirst(firstWait.route, firstWait.timeoutMs);
    return count;
  }

  reportOverdue(): void {
    this.#responses?.set(false);
  }

  holdSecret(value: string, origin: SecretOrigin): void {
    this.#secrets ??= {};
    this.#secrets[origin] ??= [];
    const held = this.#secrets[origin];
    if (value === '' || held.includes(value)) return;
    this.context.shareSecrets?.(this);
    this.context.redactor?.hold(value);
    if (held.push(value) <= FIRST_SECRETS + SECRETS_MAX[origin]) return;
    const [oldest = ''] = held.splice(FIRST_SECRETS, 1);
    this.context.redactor?.release(oldest);
    if (this.context.addHistory === undefined) return;
    this.forgottenSecrets ??= new SecretShape();
    this.forgottenSecrets.add(oldest);
  }

  get secrets(): readonly string[] {
    return Object.values(this.#secrets ?? {}).flat();
  }

  /** Returns the result of an operation that the script starts while it is not active. */
  refuse(): Promise<never> {
    if (++this.#refusals <= REFUSALS_MAX) return Promise.reject(USER_LEFT);
    this.onSpin?.();
    return new Promise(() => {});
  }

  hold(resource: Resource): void {
    this.resources.push(resource);
  }

  /** Call it when a resource has ended by itself or the script has closed it. */
  release(resource: Resource): void {
    const at = this.resources.lastIndexOf(resource);
    if (at >= 0) this.resources.splice(at, 1);
  }

  /** Makes the script unwind. */
  interrupt(): void {
    this.isActive = false;
    this.#controller?.abort(USER_LEFT);
    for (const resource of [...this.resources]) resource.leave?.(this.leaveByMs);
  }

  end(): void {
    // Unlike closing them, suspending lets the session end its expectations together, with one outcome.
    if (this.context.leaving === null) this.#responses?.suspend();
    for (const value of this.secrets) this.context.redactor?.release(value);
  }
}
