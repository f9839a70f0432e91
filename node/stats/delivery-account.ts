// The delivery account: what endpoints expected from the target, against what was delivered. An endpoint declares an
// expectation and then reports only deliveries. The worker's clock counts the expected time, so a stream that stops, or
// an endpoint that reports nothing, shows as undelivered time instead of leaving no sample. Every kind of expectation
// is counted in the same unit, milliseconds, so that the verdict, fault impact and comparisons need only one rule.

import { METRIC } from './metrics/builtin-metrics.ts';
import { EVIDENCE } from './outage-evidence.ts';
import type { Recorder, Tags } from './stats-types.ts';

/** Something that one endpoint expects from the target, such as incoming audio. Use one of the three ways to report. */
export interface Expectation {
  /** Reports a state that holds until the next report: playing or stalled, registered or not. */
  set(isDelivered: boolean): void;
  /**
   * Reports the outcome of one request. It holds until the next report. A client error is a 4xx status other than 408, and
   * a rate limit is the client error 429.
   */
  attempt(isOk: boolean, isClientError?: boolean, isRateLimit?: boolean): void;
  /** Reports the usable fraction, from 0 to 1, of the time since the last report. Requires `intervalMs`. */
  measure(ratio: number): void;
  /** Reports a legitimate silence, such as a call on hold. Nothing is expected until `resume` or the next report. */
  suspend(): void;
  resume(): void;
  /**
   * Reports the intended end. If the endpoint ends early without this call, the rest of its planned stay counts as
   * undelivered. It is not needed once the endpoint has been asked to leave.
   */
  close(): void;
}

export interface ExpectationOptions {
  /** Start-up time. It is not counted if delivery begins within it, and counts in full otherwise. Default: 5 s. */
  readonly withinMs?: number | undefined;
  /** Counts a timely start-up as delivered. Otherwise, a session of one request would count only if that fails. */
  readonly isStartCounted?: boolean | undefined;
  /** The period of the `measure` calls. If they stop, the time counts as undelivered. */
  readonly intervalMs?: number | undefined;
  /** Set if the endpoint reports only faults that have already persisted. A stream that ends with one has then stopped. */
  readonly areFaultsConfirmed?: boolean | undefined;
  /** The planned end in clock time, if it can be before that of the session. */
  readonly untilMs?: number | undefined;
}

/** From best to worst. `waiting`: it ended within its start-up time. `stopped`: it was lost and did not come back. */
export const STREAM_OUTCOMES = ['delivered', 'waiting', 'stopped', 'never'] as const;
export type StreamOutcome = (typeof STREAM_OUTCOMES)[number];

/** What a scenario can declare about a stream. `optional`: it may be absent at any time. `may-end`: it must begin, but need not last. */
export const STREAM_POLICIES = ['optional', 'may-end'] as const;
export type StreamPolicy = (typeof STREAM_POLICIES)[number];
export type StreamPolicies = Readonly<Record<string, StreamPolicy>>;

export const allowsSilence = (policy: StreamPolicy | undefined, hasBegun: boolean): boolean =>
  policy === 'optional' || (policy === 'may-end' && hasBegun);

/** Tags a lost stream whose session ended after too few failed requests to tell an outage from the target's error rate. */
export const ISOLATED_FAILURE = { after: 'isolated-failure' } as const;
/** Tags a stream that ended or never began only because of a series of rate limits. It is lost only if no other user was served either. */
export const RATE_LIMITED = { rate_limited: 'true' } as const;

export const DELIVERY_LIMITS = {
  withinMs: 5000,
  /** A measured interval below this ratio is unusable. Audio at half speed must be, and a lossy link need not be. */
  usableRatioMin: 2 / 3,
} as const;

/** This must not depend on other endpoints, or the outcome would change with the number of workers. */
const mayBeChance = (failures: number, clientErrors: number): boolean =>
  failures - clientErrors < EVIDENCE.seriesMin && failures < EVIDENCE.certainSeriesMin;

/** The endpoint session that holds an expectation. */
export interface ExpectationOwner {
  /** The clock time at which the endpoint was asked to leave, or infinity. Nothing is expected after it. */
  readonly leftAtMs: number;
  /** How the scenario itself impairs the endpoint's link now. The target is not blamed for that. */
  readonly impairment: 'none' | 'mild' | 'degraded' | 'offline';
}

/** The totals of one stream name: its times since the last flush, and the counters of its outcomes. */
class StreamTotals {
  expectedMs = 0;
  deliveredMs = 0;
  readonly name: string;
  readonly policy: StreamPolicy | undefined;
  readonly #recorder: Recorder;
  readonly #rate: ReturnType<Recorder['rate']>;
  readonly #outcomes: Partial<Record<StreamOutcome, ReturnType<Recorder['counter']>>> = {};

  constructor(name: string, recorder: Recorder, policy: StreamPolicy | undefined) {
    this.name = name;
    this.policy = policy;
    this.#recorder = recorder;
    this.#rate = recorder.rate(METRIC.delivered, { stream: name });
  }

  count(outcome: StreamOutcome, cause: Tags | null): void {
    if (cause !== null && (outcome === 'never' || outcome === 'stopped')) {
      this.#recorder.counter(METRIC.streams, { stream: this.name, outcome, ...cause }).add(1);
      return;
    }
    this.#outcomes[outcome] ??= this.#recorder.counter(METRIC.streams, { stream: this.name, outcome });
    this.#outcomes[outcome].add(1);
  }

  flush(): void {
    const deliveredMs = Math.round(this.deliveredMs);
    this.#rate.add(true, deliveredMs);
    this.#rate.add(false, Math.max(0, Math.round(this.expectedMs) - deliveredMs));
    this.expectedMs = 0;
    this.deliveredMs = 0;
  }
}

export class OpenExpectation implements Expectation {
  readonly totals: StreamTotals;
  /** The next expectation of the same session. A linked list costs less memory than an array per session. */
  next: OpenExpectation | null = null;
  readonly #account: DeliveryAccount;
  readonly #options: ExpectationOptions;
  readonly #owner: ExpectationOwner;
  /** The time up to which it has been counted. */
  #countedToMs: number;
  /** Length of the current unusable period, without suspensions. */
  #unusableMs = 0;
  /** Consecutive failed requests, or null if the last report was not a failed request. */
  #failures: number | null = null;
  /** Those of them that were client errors. */
  #clientErrors = 0;
  /** Those of the client errors that were rate limits. */
  #rateLimits = 0;
  /** Failed requests since the last successful one, including those that were overdue first. */
  #failuresSinceSuccess = 0;
  /** Silence of a stream that may end. It counts only if the stream resumes. */
  #silentMs = 0;
  #firstFailureMs = 0;
  /** Time from the first to the last of these failures, with suspensions. */
  #failingMs = 0;
  #state: 'starting' | 'delivered' | 'undelivered' = 'starting';
  #wasDelivered = false;
  #isSuspended = false;
  #isClosed = false;

  constructor(account: DeliveryAccount, totals: StreamTotals, owner: ExpectationOwner, options: ExpectationOptions) {
    this.#account = account;
    this.totals = totals;
    this.#owner = owner;
    this.#options = options;
    this.#countedToMs = account.nowMs();
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The tags that qualify the loss of this stream, if any. */
  get lossCause(): Tags | null {
    const [isIsolated, isRateLimited] = [this.#isAfterIsolatedFailure(), this.#isRateLimited()];
    return isIsolated || isRateLimited ? { ...(isIsolated && ISOLATED_FAILURE), ...(isRateLimited && RATE_LIMITED) } : null;
  }

  #isRateLimited(): boolean {
    if (this.#failures === null || this.#rateLimits === 0) return false;
    const otherFailures = this.#failures - this.#rateLimits;
    return this.#wasDelivered ? mayBeChance(otherFailures, this.#clientErrors - this.#rateLimits) : otherFailures === 0;
  }

  /** A user that was still stuck on overdue requests when it was asked to leave had an outage, however few they were. */
  #isAfterIsolatedFailure(): boolean {
    const hasStayed = this.#owner.leftAtMs !== Number.POSITIVE_INFINITY;
    if (hasStayed && this.#failures === null) return false;
    const failuresMax = hasStayed && this.#wasDelivered ? EVIDENCE.certainSeriesMin : EVIDENCE.seriesMin;
    return this.#failuresSinceSuccess > 0 && this.#failuresSinceSuccess < failuresMax;
  }

  set(isDelivered: boolean): void {
    // Being undelivered is the normal state during start-up.
    if (!isDelivered && this.#state === 'starting') return this.resume();
    this.#enter(isDelivered);
    this.#failures = null;
  }

  attempt(isOk: boolean, isClientError = false, isRateLimit = false): void {
    const isStillLost = this.#state === 'undelivered' && this.#failures === null;
    this.#enter(isOk);
    this.#failuresSinceSuccess = isOk ? 0 : this.#failuresSinceSuccess + 1;
    this.#failures = isOk || isStillLost ? null : (this.#failures ?? 0) + 1;
    if (this.#failures === null) return;
    if (this.#failures === 1) [this.#firstFailureMs, this.#clientErrors, this.#rateLimits] = [this.#nowMs(), 0, 0];
    if (isClientError) this.#clientErrors++;
    if (isRateLimit) this.#rateLimits++;
    this.#failingMs = this.#nowMs() - this.#firstFailureMs;
  }

  measure(ratio: number): void {
    if (this.#isClosed) return;
    this.resume();
    const usable = ratio > 0 ? Math.min(1, ratio) : 0;
    const isUsable = usable >= DELIVERY_LIMITS.usableRatioMin || (usable > 0 && this.#owner.impairment !== 'none');
    const nowMs = this.#nowMs();
    if (!isUsable && this.#isStartingAt(nowMs)) return;
    this.#count(nowMs, usable, isUsable);
    this.#state = isUsable ? 'delivered' : 'undelivered';
    this.#wasDelivered ||= isUsable;
  }

  suspend(): void {
    this.advance();
    this.#isSuspended = true;
  }

  resume(): void {
    if (!this.#isSuspended) return;
    this.#isSuspended = false;
    this.#countedToMs = this.#nowMs();
  }

  close(): void {
    // While the endpoint leaves, the session ends its expectations together.
    if (this.#isClosed || this.#owner.leftAtMs !== Number.POSITIVE_INFINITY) return;
    const outcome = this.finish();
    if (outcome !== null) this.totals.count(outcome, this.lossCause);
  }

  /** Counts the time up to now, unless a measurement of it is still to come. */
  advance(): void {
    if (this.#isClosed || this.#isSuspended) return;
    const nowMs = this.#nowMs();
    if (this.#isStartingAt(nowMs)) return;
    const { intervalMs } = this.#options;
    if (intervalMs !== undefined) {
      if (nowMs - this.#countedToMs < 2 * intervalMs) return;
      this.#state = 'undelivered';
    }
    if (this.#state === 'starting') this.#state = 'undelivered';
    const isDelivered = this.#state === 'delivered';
    this.#count(nowMs, isDelivered ? 1 : 0, isDelivered);
  }

  /** Ends the expectation and returns its outcome, or null if the target cannot be blamed or nothing was expected. */
  finish(): StreamOutcome | null {
    this.advance();
    // No measurement follows, so a stream that was last seen undelivered has stayed so.
    const nowMs = this.#nowMs();
    const isLate = this.#state === 'undelivered' || (this.#state === 'starting' && !this.#isStartingAt(nowMs));
    if (isLate && !this.#isSuspended) this.#count(nowMs, 0, false);
    this.#isClosed = true;
    this.#account.open.delete(this);
    if (this.#owner.impairment === 'offline') return null;
    if (this.#mayBeSilent()) return this.#wasDelivered ? 'delivered' : null;
    if (!this.#wasDelivered) return this.#unusableMs > 0 || this.#failures !== null ? 'never' : this.#isSuspended ? null : 'waiting';
    if (this.#failures !== null && mayBeChance(this.#failures, this.#clientErrors)) return 'delivered';
    if (this.#options.areFaultsConfirmed === true && this.#state === 'undelivered') return 'stopped';
    const lostMs = Math.max(this.#unusableMs, this.#failures === null ? 0 : this.#failingMs);
    return lostMs >= EVIDENCE.stoppedMsMin ? 'stopped' : 'delivered';
  }

  /** Ends the expectation of an endpoint that gave up. Returns its outcome, and when it was planned to end. */
  abandon(stopAtMs: number): { outcome: StreamOutcome | null; untilMs: number } {
    const untilMs = Math.min(stopAtMs, this.#options.untilMs ?? stopAtMs);
    const isEarly = !this.#isSuspended && !this.#mayBeSilent() && untilMs > this.#nowMs();
    if (isEarly && this.#state === 'starting') this.#state = 'undelivered';
    const outcome = this.finish();
    if (!isEarly || outcome === null) return { outcome, untilMs: 0 };
    // A user who gives up is lost, whatever the others get.
    this.#rateLimits = 0;
    return { outcome: this.#wasDelivered ? 'stopped' : 'never', untilMs };
  }

  #enter(isDelivered: boolean): void {
    const state = isDelivered ? 'delivered' : 'undelivered';
    if (this.#isClosed || (state === this.#state && !this.#isSuspended)) return;
    this.resume();
    const nowMs = this.#nowMs();
    const isTimely = isDelivered && this.#isStartingAt(nowMs);
    if (isTimely && this.#options.isStartCounted !== true) this.#countedToMs = nowMs;
    const wasUsable = isTimely || this.#state === 'delivered';
    this.#count(nowMs, wasUsable ? 1 : 0, wasUsable);
    this.#state = state;
    this.#wasDelivered ||= isDelivered;
    if (isDelivered) this.#unusableMs = 0;
  }

  #count(toMs: number, ratio: number, isUsable: boolean): void {
    const spanMs = Math.max(0, toMs - this.#countedToMs);
    this.#countedToMs += spanMs;
    if (ratio === 0 && this.#mayBeSilent()) {
      if (this.totals.policy === 'may-end') this.#silentMs += spanMs;
      return;
    }
    this.totals.expectedMs += spanMs + this.#silentMs;
    this.#silentMs = 0;
    this.totals.deliveredMs += spanMs * ratio;
    this.#unusableMs = isUsable ? 0 : this.#unusableMs + spanMs;
  }

  #mayBeSilent(): boolean {
    return allowsSilence(this.totals.policy, this.#wasDelivered);
  }

  #isStartingAt(nowMs: number): boolean {
    return this.#state === 'starting' && nowMs - this.#countedToMs < (this.#options.withinMs ?? DELIVERY_LIMITS.withinMs);
  }

  #nowMs(): number {
    return Math.min(this.#account.nowMs(), this.#owner.leftAtMs);
  }
}

/** The rest of the planned stay of an endpoint that gave up. */
export interface AbandonedStay {
  readonly totals: StreamTotals;
  untilMs: number;
  countedToMs: number;
}

/** The account of the endpoints that share one recorder. */
export class DeliveryAccount {
  readonly nowMs: () => number;
  readonly policies: ReadonlyMap<string, StreamPolicy>;
  readonly open = new Set<OpenExpectation>();
  readonly #recorder: Recorder;
  readonly #streams = new Map<string, StreamTotals>();
  readonly #abandoned = new Set<AbandonedStay>();

  constructor(recorder: Recorder, nowMs: () => number, policies: StreamPolicies = {}) {
    this.policies = new Map(Object.entries(policies));
    this.#recorder = recorder;
    this.nowMs = nowMs;
  }

  /** `earlier` is the session's list of expectations. The result is the new head of that list. */
  expect(
    owner: ExpectationOwner,
    earlier: OpenExpectation | null,
    stream: string,
    options: ExpectationOptions = NO_OPTIONS,
  ): OpenExpectation {
    const totals = this.#streams.get(stream) ?? new StreamTotals(stream, this.#recorder, this.policies.get(stream));
    this.#streams.set(stream, totals);
    const expectation = new OpenExpectation(this, totals, owner, options);
    this.open.add(expectation);
    let last = expectation;
    for (const each of stillOpen(earlier)) last = last.next = each;
    last.next = null;
    return expectation;
  }

  /**
   * Ends the expectations of a session. Those of one name count once, with their worst outcome, so that one lost track
   * among twenty is not averaged away. An endpoint that ends before `stopAtMs` has given up, and the rest of its stay is returned.
   */
  end(list: OpenExpectation | null, stopAtMs: number): AbandonedStay[] {
    const stays: AbandonedStay[] = [];
    const worst = new Map<StreamTotals, { outcome: StreamOutcome; expectation: OpenExpectation }>();
    for (const expectation of stillOpen(list)) {
      const { totals } = expectation;
      const { outcome, untilMs } = expectation.abandon(stopAtMs);
      if (outcome !== null && isWorse(outcome, worst.get(totals)?.outcome)) worst.set(totals, { outcome, expectation });
      if (untilMs > 0) stays.push({ totals, untilMs, countedToMs: this.nowMs() });
    }
    for (const [totals, { outcome, expectation }] of worst) totals.count(outcome, expectation.lossCause);
    for (const stay of stays) this.#abandoned.add(stay);
    return stays;
  }

  /** Ends these stays now, because the user is trying again. */
  shorten(stays: readonly AbandonedStay[]): void {
    for (const stay of stays) stay.untilMs = Math.min(stay.untilMs, this.nowMs());
  }

  /** Whether the planned stay of an endpoint that gave up is still being counted. */
  get hasAbandoned(): boolean {
    return this.#abandoned.size > 0;
  }

  /** Stops counting the planned stay of endpoints that gave up, because the load is being stopped. */
  cancelAbandoned(): void {
    this.#abandoned.clear();
  }

  /** Records the time since the last call. Call it before every snapshot of the recorder. */
  flush(): void {
    for (const expectation of this.open) expectation.advance();
    const nowMs = this.nowMs();
    for (const stay of this.#abandoned) {
      if (nowMs >= stay.untilMs) this.#abandoned.delete(stay);
      stay.totals.expectedMs += Math.min(nowMs, stay.untilMs) - stay.countedToMs;
      stay.countedToMs = nowMs;
    }
    for (const totals of this.#streams.values()) totals.flush();
  }
}

const NO_OPTIONS: ExpectationOptions = {};

const isWorse = (outcome: StreamOutcome, other: StreamOutcome | undefined): boolean =>
  other === undefined || STREAM_OUTCOMES.indexOf(outcome) > STREAM_OUTCOMES.indexOf(other);

function stillOpen(list: OpenExpectation | null): OpenExpectation[] {
  const open: OpenExpectation[] = [];
  for (let each = list; each !== null; each = each.next) if (!each.isClosed) open.push(each);
  return open;
}
