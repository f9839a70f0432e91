// Base class of outgoing and incoming H.323 calls: the Q.931 state, one deadline, gatekeeper admission, and a single
// path for ending the call. Events and messages are collected during processing and flushed afterwards, so listeners
// may call back safely and responses share a packet. The call's leg owns the sockets.

import { CONNECTION_CUT } from '../../base/network-cause.ts';
import type { TimerWheelSlot } from '../../base/timer-wheel.ts';
import type { H245Session } from './control/session.ts';
import type { H323LocalMedia, LogicalChannel } from './control/types.ts';
import type { H323Destination, StackCall, TerminalContext, TimerTarget } from './core.ts';
import { type ReleaseReason, releaseFailure, releaseReasons, targetFailure } from './failure.ts';
import type { CallLegOwner, H323CallLeg } from './leg.ts';
import type { CallAdmission } from './ras/admission.ts';
import type { RasClient } from './ras/client.ts';
import type { AdmissionListener, Grant } from './ras/types.ts';
import type { IncomingSignal } from './signal.ts';
import type { CallIdentity, H323Call, H323CallEvent, H323EventListener, H323Failure } from './types.ts';

/** Q.931, 4.5.7. */
const callStates = { over: 0, initiated: 1, proceeding: 3, delivered: 4, received: 7, incoming: 9, active: 10 } as const;

/** Q.850 cause values. */
const RESPONSE_TO_STATUS_ENQUIRY = 30;
const UNKNOWN_MESSAGE = 97;

const HUNG_UP = targetFailure('cancelled', 'hung up locally');
const WAS_CUT = targetFailure(CONNECTION_CUT.cause, CONNECTION_CUT.example);

export abstract class BaseH323Call implements H323Call, StackCall, TimerTarget, CallLegOwner, AdmissionListener {
  dueMs = Infinity;
  slot: TimerWheelSlot | null = null;
  readonly identity: CallIdentity;
  protected readonly terminal: TerminalContext;
  protected state: keyof typeof callStates;
  protected leg: H323CallLeg | null = null;
  protected media: H323LocalMedia | null = null;
  protected listener: H323EventListener | null = null;
  /** Call rate, excluding content. */
  protected bitsPerSecond: number;
  #admission: CallAdmission | null = null;
  #isContentAllowed = false;
  /** When bandwidth for content was requested from the gatekeeper. */
  #contentRequestedMs: number | null = null;
  #deadlineMs = Infinity;
  #events: H323CallEvent[] = [];
  /** The `opened` event, held back until the call is connected. */
  #pendingOpenedEvent: H323CallEvent | null = null;
  #isFlushScheduled = false;

  constructor(terminal: TerminalContext, identity: CallIdentity, bitsPerSecond: number) {
    this.terminal = terminal;
    this.identity = identity;
    this.bitsPerSecond = bitsPerSecond;
    this.state = identity.direction === 'out' ? 'initiated' : 'incoming';
    terminal.calls.add(this);
    if (terminal.history !== undefined) terminal.history.call ??= identity;
    terminal.core.callCount++;
  }

  get direction(): 'out' | 'in' {
    return this.identity.direction;
  }

  channels(): readonly LogicalChannel[] {
    return this.leg?.control?.channels() ?? [];
  }

  isPaused(): boolean {
    return this.leg?.control?.isPaused() ?? false;
  }

  sendInput(digits: string): void {
    this.scheduleFlush();
    this.leg?.sendInput(digits);
  }

  requestFastUpdate(): void {
    this.#control()?.requestFastUpdate();
  }

  setContent(isPresenting: boolean): void {
    if (isPresenting && this.#admission !== null && !this.#isContentAllowed && this.media?.content != null) {
      this.#contentRequestedMs ??= this.terminal.core.nowMs();
      return this.#admission.requestBandwidth(this.#rateWithContent());
    }
    if (!isPresenting) this.#releaseContentBandwidth();
    this.#control()?.setContent(isPresenting);
  }

  setHeld(isHeld: boolean): void {
    this.#control()?.setHeld(isHeld);
  }

  roundTrip(): void {
    this.#control()?.roundTrip();
  }

  hangUp(): void {
    this.end('local', HUNG_UP, releaseReasons.normal);
  }

  cut(): void {
    this.#admission = null;
    this.end('cut', WAS_CUT, null);
  }

  abandon(): void {
    this.listener = null;
    this.cut();
  }

  end(by: string, failure: H323Failure, release: ReleaseReason | null): void {
    if (this.state === 'over') return;
    this.emit(this.state === 'active' ? { kind: 'ended', by, detail: failure.detail } : { kind: 'failed', ...failure });
    this.state = 'over';
    this.releaseLeg(release);
    this.terminal.core.callCount--;
  }

  emit(event: H323CallEvent): void {
    if (this.state === 'over') return;
    if (event.kind === 'response' && event.request === 'content' && event.rejection !== null) this.#releaseContentBandwidth();
    if (event.kind === 'opened' && this.state !== 'active') this.#pendingOpenedEvent = event;
    else this.#events.push(event);
    this.scheduleFlush();
  }

  scheduleFlush(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    this.terminal.core.flushSoon(this);
  }

  flush(): void {
    const { core, calls } = this.terminal;
    const nowMs = core.nowMs();
    // Events go first, so that the listener learns of a channel before the peer is asked to send on it.
    do {
      for (const event of this.#events) this.listener?.(event, nowMs);
      this.#events.length = 0;
      this.leg?.flush();
    } while (this.#events.length > 0);
    this.#isFlushScheduled = false;
    core.wheel.schedule(this, Math.min(this.#deadlineMs, this.leg?.dueMs() ?? Infinity));
    if (this.state !== 'over') return;
    calls.delete(this);
    // The timer wheel may retain the call until its last deadline, so references are released here.
    this.listener = null;
    this.media = null;
  }

  onWake(nowMs: number): void {
    this.scheduleFlush();
    if (nowMs >= this.#deadlineMs) {
      const detail = this.state === 'initiated' ? 'no response to Setup (T303)' : 'the call was not answered (T301)';
      this.end('local', targetFailure('timeout', detail), releaseReasons.timeout);
    } else if (this.leg !== null && nowMs >= this.leg.dueMs()) this.leg.expire();
  }

  onSignal(signal: IncomingSignal): void {
    const { kind, keypad } = signal;
    if (kind === 'releaseComplete') this.end('remote', releaseFailure(signal), null);
    else if (kind === 'statusInquiry') this.#sendStatus(RESPONSE_TO_STATUS_ENQUIRY);
    else if (kind === 'unknown') this.#sendStatus(UNKNOWN_MESSAGE);
    else if (kind === 'information' && keypad !== undefined) this.emit({ kind: 'input', digits: keypad });
    else if (kind === 'status' && signal.callState === callStates.over)
      this.end('protocol', targetFailure('protocol', 'Status: the call is unknown to the peer'), null);
  }

  onAdmitted(grant: Grant): void {
    this.onBandwidth(grant.bitsPerSecond);
  }

  onRejected(failure: H323Failure): void {
    this.end('gatekeeper', failure, releaseReasons.unadmitted);
  }

  onDropped(detail: string): void {
    this.end('gatekeeper', targetFailure('rejected', detail), releaseReasons.normal);
  }

  onBandwidth(bitsPerSecond: number): void {
    // A reduction is only counted. The load stays as the scenario specifies.
    if (bitsPerSecond < this.bitsPerSecond) this.terminal.core.count('bandwidth-reduced');
    const requestedMs = this.#contentRequestedMs;
    if (requestedMs === null) return;
    this.#contentRequestedMs = null;
    this.#isContentAllowed = bitsPerSecond >= this.#rateWithContent();
    if (this.#isContentAllowed) this.#control()?.setContent(true);
    else
      this.emit({ kind: 'response', request: 'content', responseMs: this.terminal.core.nowMs() - requestedMs, rejection: 'no-bandwidth' });
  }

  protected rejectIfOverloaded(): boolean {
    const { core } = this.terminal;
    if (core.callCount <= core.limits.calls) return false;
    core.count('overload');
    this.end('local', { side: 'generator', cause: 'overload', detail: `more than ${core.limits.calls} calls` }, releaseReasons.overload);
    return true;
  }

  protected requestAdmission(ras: RasClient, { aliases: peerAliases, address: peerAddress }: H323Destination): void {
    this.#admission = ras.admit({ ...this.identity, peerAliases, peerAddress, bitsPerSecond: this.bitsPerSecond }, this);
  }

  protected waitFor(waitMs: number): void {
    this.#deadlineMs = this.terminal.core.nowMs() + waitMs;
    this.scheduleFlush();
  }

  protected becomeActive(): void {
    if (this.state === 'over') return;
    this.state = 'active';
    this.#deadlineMs = Infinity;
    this.leg?.onConnected();
    this.emit({ kind: 'connected' });
    if (this.#pendingOpenedEvent !== null) this.emit(this.#pendingOpenedEvent);
  }

  protected releaseLeg(release: ReleaseReason | null): void {
    this.leg?.close(release);
    this.leg = null;
    this.#admission?.disengage();
    this.#admission = null;
    this.#pendingOpenedEvent = null;
    this.#deadlineMs = Infinity;
  }

  /** Returns the H.245 session and schedules a flush of whatever the caller sends on it. */
  #control(): H245Session | null {
    this.scheduleFlush();
    return this.leg?.control ?? null;
  }

  #sendStatus(cause: number): void {
    this.leg?.send({ kind: 'status', cause, callState: callStates[this.state] });
  }

  #rateWithContent(): number {
    return this.bitsPerSecond + (this.media?.content?.bitsPerSecond ?? 0);
  }

  #releaseContentBandwidth(): void {
    if (this.#isContentAllowed || this.#contentRequestedMs !== null) this.#admission?.requestBandwidth(this.bitsPerSecond);
    this.#isContentAllowed = false;
    this.#contentRequestedMs = null;
  }
}
