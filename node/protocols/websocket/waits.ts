// The waits of one endpoint for messages on one connection, which the steps of a scenario and the sockets of a script
// share. A named wait is timed and has a row in the table of requests. A wait that gets
// no message is recorded with the time that it lasted.

import type { Clock } from '../../base/clock.ts';
import type { ErrorFields } from '../../base/error-fields.ts';
import { Inbox } from '../../base/inbox.ts';
import type { Redactor } from '../../base/redactor.ts';
import type { TargetTimeout } from '../../base/target-timeout.ts';
import { UNANSWERED } from '../../stats/metrics/builtin-metrics.ts';
import { EXCERPT_SOURCE_BYTES, excerpt } from '../http/excerpt.ts';
import type { ResponseAccount } from '../http/response-account.ts';
import type { StepSeries, WebsocketSeries } from './metrics.ts';
import { LATE_MS, overdueAfterMs } from './socket-account.ts';
import { type ArrivalTiming, arrivalUncertaintyMs, exceedsTimeout, INEXACT, type LatencySample, type Stopwatch } from './stopwatch.ts';

export interface MessageWaitsInit {
  readonly clock: Clock;
  readonly series: WebsocketSeries;
  readonly responses: Pick<ResponseAccount, 'begin'> & {
    attempt(isOk: boolean, step: StepSeries | null): void;
    set(isDelivered: false): void;
  };
  readonly redactor: Redactor | undefined;
  /** Counts an error of the target. */
  readonly fail: (cause: string, example: string, fields: ErrorFields) => void;
  readonly reportDuration?: (step: string, durationMs: number) => void;
}

export interface Wait<Message> {
  /** Without a name, the wait is not timed. */
  readonly name: string | undefined;
  readonly stopwatch: Stopwatch;
  readonly timeoutMs: number;
  /** A reply is owed promptly, and cannot be among the messages that arrived earlier. */
  readonly isReply: boolean;
  /** An exception rejects the wait. */
  readonly matches: (message: Message) => boolean;
  /** Whether the matching message is a success. By default, it is. */
  readonly judge?: (message: Message, waitedMs: number) => boolean;
}

/** The error of a `timeout` has been counted. That of `closed` is counted by the connection. */
export type WaitResult<Message> =
  | {
      readonly end: 'matched';
      readonly message: Message;
      readonly atMs: number;
      /** The earliest time at which the message can have arrived. */
      readonly earliestMs: number;
      readonly sample: LatencySample;
    }
  | { readonly end: 'timeout'; readonly example: string }
  | { readonly end: 'closed' | 'left' };

interface Arrival<Message> {
  readonly message: Message;
  readonly atMs: number;
  readonly timing: ArrivalTiming;
}

interface PendingWait<Message> {
  readonly wait: Wait<Message>;
  readonly step: StepSeries | null;
  readonly receivedBefore: number;
  readonly resolve: (result: WaitResult<Message>) => void;
  readonly reject: (error: unknown) => void;
  timer: TargetTimeout | null;
  /** Set when the endpoint starts to leave: whether the step had worked on this connection, and was not overdue. */
  wasHealthyAtLeave?: boolean;
}

/** A step that goes unanswered only while endpoints leave may get its replies from another endpoint, which has left too. */
const mayHaveLostPeer = <Message>({ wasHealthyAtLeave, step }: PendingWait<Message>): boolean =>
  wasHealthyAtLeave === true && step?.hasGoneUnanswered === false;

export class MessageWaits<Message extends { readonly text: string }> {
  readonly #inbox = new Inbox<Arrival<Message>>();
  readonly #init: MessageWaitsInit;
  readonly #pending = new Set<PendingWait<Message>>();
  /** The steps that have had a message. */
  #servedSteps: Set<StepSeries | null> | null = null;
  #received = 0;
  #last: Message | null = null;
  #isClosed = false;

  constructor(init: MessageWaitsInit) {
    this.#init = init;
  }

  /** The messages that no wait has taken. */
  get unread(): Message[] {
    return this.#inbox.items.map(({ message }) => message);
  }

  /** Gives a message to the oldest wait that it matches. Returns false if there is none. */
  offer(message: Message, atMs: number, timing = INEXACT): boolean {
    const isAwaited = this.#pending.size > 0;
    const isTaken = this.#match(message, atMs, timing);
    this.#received++;
    this.#last = isAwaited ? message : null;
    return isTaken;
  }

  #match(message: Message, atMs: number, timing: ArrivalTiming): boolean {
    for (const pending of this.#pending) {
      try {
        if (!pending.wait.matches(message)) continue;
      } catch (error) {
        this.#remove(pending);
        pending.reject(error);
        continue;
      }
      const sample = pending.wait.stopwatch.sample(atMs, timing);
      // After a stall, a late message is read before the timer fires.
      if (exceedsTimeout(sample, pending.wait.timeoutMs)) {
        this.#timeOut(pending, sample);
        continue;
      }
      this.#succeed(pending, { message, atMs, timing }, sample);
      return true;
    }
    return false;
  }

  /** Keeps a message for a later wait. */
  keep(message: Message, bytes: number, atMs: number, timing = INEXACT): void {
    const heldMs = arrivalUncertaintyMs(this.#init.clock, timing, Number.NEGATIVE_INFINITY, atMs);
    const { dropped } = this.#inbox;
    this.#inbox.add({ message, atMs, timing: { isExact: timing.isExact, heldMs } }, bytes);
    if (this.#inbox.dropped > dropped) this.#init.series.dropped.add(this.#inbox.dropped - dropped);
  }

  wait(wait: Wait<Message>): Promise<WaitResult<Message>> {
    const { series, responses } = this.#init;
    const { name, stopwatch, timeoutMs, isReply } = wait;
    return new Promise((resolve, reject) => {
      const early = isReply ? undefined : this.#inbox.items.find(({ message }) => wait.matches(message));
      const step = name === undefined ? null : series.step(name);
      const pending: PendingWait<Message> = { wait, step, receivedBefore: this.#received, resolve, reject, timer: null };
      const overdueMs = isReply && step !== null ? overdueAfterMs(step.longest, timeoutMs) : timeoutMs;
      responses.begin(overdueMs);
      if (early !== undefined) {
        const sample = stopwatch.sample(early.atMs, early.timing);
        if (exceedsTimeout(sample, timeoutMs)) return this.#timeOut(pending, sample);
        this.#inbox.take((arrival) => arrival === early);
        return this.#succeed(pending, early, sample);
      }
      if (this.#isClosed) {
        // A wait that fails at once would flatter the latency.
        this.#record(pending, null, false);
        return resolve({ end: 'closed' });
      }
      this.#pending.add(pending);
      pending.timer = stopwatch.startTimeout(overdueMs, () => {
        if (overdueMs >= timeoutMs) return this.#timeOut(pending);
        if (!mayHaveLostPeer(pending)) responses.set(false);
        pending.timer = stopwatch.startTimeout(timeoutMs, () => this.#timeOut(pending));
      });
    });
  }

  /** The connection is lost, so the pending waits fail. Later ones can still take the messages that have arrived. */
  close(): void {
    this.#isClosed = true;
    for (const pending of this.#pending) this.#giveUp(pending, { end: 'closed' });
  }

  get isWaiting(): boolean {
    return this.#pending.size > 0;
  }

  /** The endpoint is leaving. The waits for a message that the target owes continue, until `interrupt` is called at `byMs`. */
  leave(byMs: number): void {
    const nowMs = this.#init.clock.nowMs();
    for (const pending of this.#pending) {
      const { wait, step } = pending;
      const isOnTime = wait.stopwatch.waitedMs(nowMs) < Math.min(wait.timeoutMs, step?.longest.overdueAfterMs() ?? 0);
      pending.wasHealthyAtLeave ??= isOnTime && this.#servedSteps?.has(step) === true;
      if (byMs <= nowMs || !this.#isOwed(pending, nowMs, byMs)) this.#interrupt(pending, nowMs);
    }
  }

  /** The endpoint no longer waits. */
  interrupt(): void {
    this.leave(Number.NEGATIVE_INFINITY);
  }

  /**
   * A message that is not a reply may come from endpoints that are leaving too. Its wait therefore continues only if it
   * has never had a message, has used most of its timeout, and has lasted much longer than those of other endpoints.
   */
  #isOwed({ wait: { isReply, stopwatch, timeoutMs }, step }: PendingWait<Message>, nowMs: number, byMs: number): boolean {
    if (isReply) return true;
    const isLate = stopwatch.waitedMs(nowMs) >= Math.max(timeoutMs / 2, step?.longest.overdueAfterMs(0) ?? 0);
    return isLate && stopwatch.startMs + timeoutMs <= byMs && this.#servedSteps?.has(step) !== true;
  }

  /** Before its timeout, only an overdue reply fails, because the others may have just been requested. */
  #interrupt(pending: PendingWait<Message>, nowMs: number): void {
    const { wait, step } = pending;
    const waitedMs = wait.stopwatch.waitedMs(nowMs);
    if (waitedMs >= wait.timeoutMs) return this.#timeOut(pending);
    if (wait.isReply && !mayHaveLostPeer(pending) && waitedMs > (step?.longest.overdueAfterMs(LATE_MS) ?? LATE_MS)) {
      this.#report(pending, UNANSWERED, `in ${Math.round(waitedMs)} ms, then the endpoint stopped`);
      return this.#giveUp(pending, { end: 'left' });
    }
    this.#abandon(pending);
  }

  #abandon(pending: PendingWait<Message>): void {
    pending.step?.interrupted.add(1);
    this.#remove(pending);
    pending.resolve({ end: 'left' });
  }

  #timeOut(pending: PendingWait<Message>, sample?: LatencySample): void {
    if (mayHaveLostPeer(pending)) return this.#abandon(pending);
    const example = this.#report(pending, 'timeout', `within ${pending.wait.timeoutMs} ms`);
    this.#giveUp(pending, { end: 'timeout', example }, sample);
  }

  #succeed(pending: PendingWait<Message>, { message, atMs, timing }: Arrival<Message>, sample: LatencySample): void {
    const earliestMs = atMs - arrivalUncertaintyMs(this.#init.clock, timing, pending.wait.stopwatch.startMs, atMs);
    const waitedMs = sample.latencyMs;
    this.#servedSteps = (this.#servedSteps ?? new Set()).add(pending.step);
    pending.step?.longest.record(waitedMs, atMs);
    this.#record(pending, sample, pending.wait.judge?.(message, waitedMs) ?? true);
    if (pending.wait.name !== undefined) this.#init.reportDuration?.(pending.wait.name, waitedMs);
    pending.resolve({ end: 'matched', message, atMs, earliestMs, sample });
  }

  #giveUp(pending: PendingWait<Message>, result: WaitResult<Message>, sample = pending.wait.stopwatch.sample()): void {
    if (pending.step !== null) pending.step.hasGoneUnanswered = true;
    this.#record(pending, sample, false);
    pending.resolve(result);
  }

  #record(pending: PendingWait<Message>, sample: LatencySample | null, isOk: boolean): void {
    this.#remove(pending);
    if (sample !== null) pending.step?.duration.record(sample);
    pending.step?.failed.add(!isOk, 1, sample?.latencyMs ?? pending.wait.stopwatch.ageMs);
    this.#init.responses.attempt(isOk, pending.step);
  }

  #remove(pending: PendingWait<Message>): void {
    this.#pending.delete(pending);
    pending.timer?.cancel();
  }

  /** Counts the error of a wait, with what arrived instead, and returns its example. */
  #report({ wait: { name, isReply }, receivedBefore }: PendingWait<Message>, cause: string, waited: string): string {
    const arrived = this.#received - receivedBefore;
    const queued = isReply || arrived > 0 ? [] : this.unread;
    const count = arrived + queued.length;
    const last = excerpt((queued.at(-1) ?? this.#last)?.text.slice(0, EXCERPT_SOURCE_BYTES) ?? '', [], this.#init.redactor);
    const instead = count === 0 ? 'no message arrived' : `${count === 1 ? 'the only message was' : `the last of ${count} was`}: ${last}`;
    const dropped = isReply || this.#inbox.dropped === 0 ? '' : `${this.#inbox.dropped} unread messages were dropped; `;
    const example = `${name === undefined ? '' : `${name}: `}no matching message ${waited}; ${dropped}${instead}`;
    this.#init.fail(cause, example, name === undefined ? {} : { request: name });
    return example;
  }
}
