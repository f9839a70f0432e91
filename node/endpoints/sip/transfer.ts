// The three roles of a call transfer (RFC 5589). The transferor holds its call, may consult the target, sends REFER and waits
// for the outcome. The transferee calls the target, and the target accepts a call that replaces one of its own. For those
// two, the new call takes the place of the old one in the participant's conversation.

import type { EndpointContext } from '../../api/endpoint.ts';
import type { Clock, TimerEntry, TimerKind } from '../../base/clock.ts';
import { reportCallError, UNANSWERED_MS } from '../../protocols/calls/error-reporting.ts';
import type { CallStreams } from '../../protocols/calls/streams.ts';
import type { Call, CallError, CallListener, IncomingCall, ResponseTiming } from '../../protocols/calls/types.ts';
import type { SipSeries, TransferRole } from '../../protocols/sip/endpoint/metrics.ts';
import type { HeaderPair, ReferTarget, SipCallEvent, SipIncomingCall } from '../../protocols/sip/types.ts';
import type { Expectation } from '../../stats/delivery-account.ts';

/** What a transfer needs of a call. call-adapter.ts implements it. */
export interface TransferCall extends Call {
  readonly media: CallStreams;
  readonly listener: CallListener | null;
  readonly isTransferable: boolean;
  readonly canBePickedUp: boolean;
  activeTransfer: Transfer | null;
  refer(target: string, replaces: TransferCall | null): void;
  handOver(next: TransferCall, atMs: number): void;
  release(): void;
}

/** The phone that a call belongs to. */
export interface TransferHost {
  readonly group: { readonly clock: Clock; readonly series: SipSeries; readonly options: { readonly answerTimeout: number } };
  readonly context: EndpointContext;
  /** The calls whose BYE has no response yet. */
  readonly endingCalls: Set<{ failOverdueBye(): void }>;
  /** Returns null after reporting an error. */
  place(target: string, dueMs: number, headers?: readonly HeaderPair[]): TransferCall | null;
  /** Passes on an incoming call whose media is compatible, and rejects it otherwise. */
  accept(call: SipIncomingCall, handler: { isBusy(): boolean; take(call: TransferCall & IncomingCall): void }): void;
  allows(target: ReferTarget): boolean;
}

/** After a successful transfer, the transferor normally hangs up. The transferee does so if that takes longer than this. */
const TRANSFEROR_BYE_MS = 2000;

/** A call that is referred on sooner than this after its own REFER is a hop, and too many hops in a row are a loop. */
const HOP_MS = 2000;
const HOPS_MAX = 5;
const referrals = new WeakMap<TransferCall, { readonly atMs: number; readonly hops: number }>();

const ignore = (): void => {};
const targetError = (cause: string, detail: string): CallError => ({ cause, detail, side: 'target' });
const UNCONFIRMED = targetError('transfer-unconfirmed', 'the call ended, and no NOTIFY reported the outcome');

/** A transfer in progress on a call. It is measured once, and is an entry of its own in the delivery account. */
export abstract class Transfer {
  protected readonly host: TransferHost;
  protected readonly call: TransferCall;
  /** The consultation call, or the call that is to replace `call`. */
  protected other: TransferCall | null = null;
  protected startedMs: number;
  /** The timing of the message that completes the transfer. */
  protected timing: ResponseTiming | null = null;
  protected isOver = false;
  /** The reason with which the peer has hung up `call`. Its listener learns that when the transfer is over. */
  protected byeReason: string | null = null;
  readonly #role: TransferRole;
  readonly #expectation: Expectation;
  #timer: TimerEntry | null = null;

  constructor(host: TransferHost, call: TransferCall, role: TransferRole) {
    this.host = host;
    this.call = call;
    this.#role = role;
    this.startedMs = host.group.clock.nowMs();
    this.#expectation = host.context.expect('transfer', { withinMs: Number.POSITIVE_INFINITY, isStartCounted: true });
    call.activeTransfer = this;
  }

  /** Sees each event of the call first. Returns true if the call's listener must not get it. */
  abstract intercept(event: SipCallEvent): boolean;
  /** The participant is hanging up. */
  abstract abort(): void;
  onReferRejected(_continuesCall: boolean): void {}

  protected after(ms: number, then: () => void, kind?: TimerKind): void {
    const { clock } = this.host.group;
    if (this.#timer !== null) clock.cancel(this.#timer);
    this.#timer = clock.at(clock.nowMs() + ms, then, kind);
  }

  protected failAfterTimeout(cause: string, missing: string, fail: (error: CallError) => void): void {
    const { answerTimeout } = this.host.group.options;
    this.after(answerTimeout, () => fail(targetError(cause, `${missing} within ${answerTimeout} ms`)), 'timeout');
  }

  /** Listens to the other call. `fail` gets a cause without a prefix. */
  protected watch(other: TransferCall, fail: (error: CallError) => void, events: Partial<CallListener>): void {
    this.other = other;
    other.listen({
      proceeding: ignore,
      ringing: ignore,
      earlyMedia: ignore,
      answered: ignore,
      opened: ignore,
      hangUpFailed: ignore,
      requestRejected: (cause, detail) => this.call.listener?.requestRejected(cause, detail),
      unusable: (cause, detail, side = 'target') => fail({ cause, detail, side }),
      failed: fail,
      canceled: () => fail(targetError('canceled', 'the caller canceled the call')),
      ended: (_by, detail) => fail(targetError('dropped', `the call ended early: ${detail}`)),
      ...events,
    });
  }

  protected reportBye(by: 'local' | 'remote'): void {
    if (this.byeReason !== null) this.call.listener?.ended(by, this.byeReason);
  }

  /**
   * `failed` stands for an error that has been reported already. An `undecided` or `unfinished` transfer has no sample, but
   * the latter stays `waiting` in the delivery account, which fails a group in which no transfer completes.
   */
  protected settle(result: CallError | 'failed' | 'completed' | 'undecided' | 'unfinished'): void {
    const { group, context } = this.host;
    this.isOver = true;
    this.call.activeTransfer = null;
    if (this.#timer !== null) group.clock.cancel(this.#timer);
    this.other?.release();
    if (typeof result === 'object') reportCallError(result, group.series, context);
    if (result === 'undecided' || (typeof result === 'object' && result.side === 'generator')) this.#expectation.suspend();
    else if (result !== 'unfinished') {
      const { duration, failed } = group.series.transfer(this.#role);
      failed.add(result !== 'completed');
      if (result === 'completed' && this.timing !== null) duration.record(this.timing.responseMs, this.timing);
      this.#expectation.attempt(result === 'completed');
    }
    this.#expectation.close();
  }
}

export class Transferor extends Transfer {
  readonly #target: string;
  readonly #done: (isCompleted: boolean) => void;
  readonly #wasHeld: boolean;
  #stage: 'holding' | 'ringing' | 'consulting' | 'referred' = 'holding';
  #isTargetRinging = false;

  /** `consultMs` is the length of the consultation call, or null for a blind transfer. */
  constructor(host: TransferHost, call: TransferCall, target: string, consultMs: number | null, done: (isCompleted: boolean) => void) {
    super(host, call, 'transferor');
    this.#target = target;
    this.#done = done;
    this.#wasHeld = call.media.isHeld;
    const proceed = (): void => {
      if (this.isOver) return;
      // The peer stops its media for the transfer, even if it has refused the hold.
      call.media.setHeld(true);
      if (consultMs === null) this.#refer();
      else this.#consult(consultMs);
    };
    this.failAfterTimeout('transfer-timeout', 'no response to the hold', this.#fail);
    if (this.#wasHeld) this.after(0, proceed);
    else call.hold(true, proceed);
  }

  #consult(consultMs: number): void {
    const other = this.host.place(this.#target, this.host.group.clock.nowMs());
    if (other === null) return this.#fail('undecided');
    const fail = (error: CallError): void => {
      // The target ends the consultation call when it has been replaced.
      if (this.#stage !== 'referred') this.#fail({ ...error, cause: `consult-${error.cause}` });
    };
    const hold = (): void => {
      this.failAfterTimeout('transfer-timeout', 'no response to the hold', this.#fail);
      other.hold(true, () => this.#refer());
    };
    this.failAfterTimeout('consult-no-answer', 'no final response', this.#fail);
    this.watch(other, fail, {
      ringing: () => {
        if (this.#stage === 'holding') this.#stage = 'ringing';
      },
      opened: (atMs) => {
        this.#stage = 'consulting';
        other.media.start(atMs, ignore);
        this.after(consultMs, hold, 'load');
      },
    });
  }

  #refer(): void {
    if (this.isOver) return;
    this.#stage = 'referred';
    this.startedMs = this.host.group.clock.nowMs();
    this.failAfterTimeout('transfer-timeout', 'no NOTIFY with the outcome', (error) =>
      this.byeReason === null ? this.#fail(error) : this.#endUnconfirmed(UNCONFIRMED),
    );
    this.call.refer(this.#target, this.other);
  }

  override onReferRejected(continuesCall: boolean): void {
    if (continuesCall) this.#fail('failed');
    else this.settle('failed');
  }

  intercept(event: SipCallEvent): boolean {
    if (event.kind === 'ended') return this.#onEnded(event);
    if (event.kind !== 'refer-progress' || this.#stage !== 'referred') return false;
    const status = event.status ?? 100;
    this.timing = event;
    this.#isTargetRinging ||= status >= 180;
    if (status >= 300) this.#fail(targetError(`transfer-status-${status}`, `the call to the transfer target failed with ${status}`));
    else if (status >= 200) this.#end('completed');
    else if (event.isTerminated) this.#endUnconfirmed(targetError('transfer-unconfirmed', 'the last NOTIFY had no final status'));
    return true;
  }

  #end(result: 'completed' | 'undecided'): void {
    this.settle(result);
    this.#done(true);
    this.reportBye('remote');
  }

  /** Only the scenario can know that its server never reports the outcome. */
  get #needsConfirmation(): boolean {
    return this.host.context.streamPolicy?.('transfer') === undefined;
  }

  #endUnconfirmed(error: CallError): void {
    if (this.#needsConfirmation) this.#fail(error);
    else this.#end('undecided');
  }

  /** The outcome can follow the peer's BYE. Before the REFER, the conversation judges the end of the call. */
  #onEnded({ by, reason }: Extract<SipCallEvent, { kind: 'ended' }>): boolean {
    if (by === 'cut') this.settle('undecided');
    else if (this.#stage !== 'referred') this.settle('unfinished');
    else if (by !== 'remote') this.settle(UNCONFIRMED);
    else this.byeReason = reason;
    return !this.isOver;
  }

  /** Like a call, a transfer that is left while its target rings or talks is neither a success nor a failure. */
  abort(): void {
    const waitedMs = this.host.group.clock.nowMs() - this.startedMs;
    const isProgressing = this.#isTargetRinging || this.#stage === 'ringing' || this.#stage === 'consulting';
    if (this.byeReason !== null && !this.#needsConfirmation) this.settle('undecided');
    else if (isProgressing || waitedMs <= UNANSWERED_MS) this.settle('unfinished');
    else if (this.byeReason !== null) this.settle(UNCONFIRMED);
    else this.settle(targetError('transfer-timeout', `no progress within ${Math.round(waitedMs)} ms, when the endpoint left`));
    this.reportBye('local');
  }

  /** Takes the call back. */
  readonly #fail = (result: CallError | 'failed' | 'undecided'): void => {
    if (this.isOver) return;
    this.settle(result);
    if (this.byeReason !== null) this.reportBye('remote');
    else if (this.#wasHeld) this.#done(false);
    else this.call.hold(false, () => this.#done(false));
  };
}

/** Puts a new call in the place of the current one once its media can flow. The current one may end meanwhile. */
class Replacement extends Transfer {
  /** Null for the transfer target. */
  readonly #notify: ((status: number) => void) | null;

  constructor(host: TransferHost, call: TransferCall, notify: ((status: number) => void) | null) {
    super(host, call, notify === null ? 'target' : 'transferee');
    this.#notify = notify;
  }

  awaitOpening(other: TransferCall): void {
    this.failAfterTimeout('no-answer', 'no final response', (error) => this.fail(error, 408));
    this.watch(other, (error) => this.fail(error, Number(/^status-([3-6]\d\d)$/.exec(error.cause)?.[1] ?? 503)), {
      ringing: () => this.#notify?.(180),
      answered: (atMs, responseMs, share) => {
        this.timing = { ...share, atMs, responseMs };
      },
      opened: (atMs) => this.#complete(other, atMs),
    });
  }

  #complete(other: TransferCall, atMs: number): void {
    const { call } = this;
    const { clock } = this.host.group;
    this.other = null;
    this.settle('completed');
    this.#notify?.(200);
    call.handOver(other, atMs);
    if (this.#notify === null) call.hangUp();
    else if (this.byeReason === null) clock.at(clock.nowMs() + TRANSFEROR_BYE_MS, () => call.hangUp(), 'timeout');
  }

  fail(error: CallError, status: number): void {
    this.#giveUp({ ...error, cause: `${this.#notify === null ? 'replaces' : 'referred'}-${error.cause}` }, status, 'remote');
  }

  abort(): void {
    this.#giveUp('undecided', 487, 'local');
  }

  #giveUp(result: CallError | 'undecided', status: number, by: 'local' | 'remote'): void {
    this.settle(result);
    this.#notify?.(status);
    this.reportBye(by);
  }

  intercept(event: SipCallEvent): boolean {
    if (event.kind !== 'ended' && event.kind !== 'failed') return false;
    if (event.kind === 'failed' || event.by !== 'remote') {
      this.abort();
      return false;
    }
    this.byeReason = event.reason;
    this.call.media.setHeld(true);
    return true;
  }
}

/** Acts as the transferee. */
export function followRefer(host: TransferHost, call: TransferCall, event: Extract<SipCallEvent, { kind: 'refer' }>): void {
  const { target, atMs } = event;
  const refuse = (cause: string, why: string): void =>
    new Replacement(host, call, ignore).fail(targetError(cause, `REFER to ${target.uri}, ${why}`), 603);
  if (!host.allows(target)) return refuse('target-refused', "which is neither in the phone's domain nor among the targets of the run");
  const last = referrals.get(call);
  const hops = last !== undefined && atMs - last.atMs < HOP_MS ? last.hops + 1 : 1;
  if (hops > HOPS_MAX) return refuse('loop', `after ${HOPS_MAX} transfers in quick succession`);
  const other = host.place(target.uri, atMs, target.headers);
  if (other === null) return;
  referrals.set(other, { atMs, hops });
  new Replacement(host, call, event.accept()).awaitOpening(other);
}

/** Acts as the target of an attended transfer. */
export function acceptReplacement(host: TransferHost, call: TransferCall, incoming: SipIncomingCall): void {
  host.accept(incoming, {
    isBusy: () => !call.isTransferable && !call.canBePickedUp,
    take(other) {
      new Replacement(host, call, null).awaitOpening(other);
      other.answer();
    },
  });
}
