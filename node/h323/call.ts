// Base class of outgoing and incoming H.323 calls: the Q.931 state, one deadline, gatekeeper admission, and a single
// path for ending the call. Events and messages are collected during processing and flushed afterwards, so listeners
// may call back safely and responses share a packet. The call's leg owns the sockets.

import { CUT } from '../base/network-cause.ts';
import type { Channel, Control, LocalMedia } from './control/types.ts';
import type { CallIdentity, Destination, Home, Sleeper, StackCall } from './core.ts';
import { type Release, releaseFailure, releases, targetFailure } from './failure.ts';
import type { Leg, LegOwner } from './leg.ts';
import type { Admission, AdmissionListener, Grant, Ras } from './ras/types.ts';
import type { ReadSignal } from './signal.ts';
import type { CallEvent, CallListener, H323Call, H323Failure } from './types.ts';

/** Q.931, 4.5.7. */
const callStates = { over: 0, initiated: 1, proceeding: 3, delivered: 4, received: 7, incoming: 9, active: 10 } as const;

/** Q.850 cause values. */
const STATUS_ASKED = 30;
const UNKNOWN_MESSAGE = 97;

const HUNG_UP = targetFailure('cancelled', 'hung up locally');
const WAS_CUT = targetFailure(CUT.cause, CUT.example);

export abstract class Call implements H323Call, StackCall, Sleeper, LegOwner, AdmissionListener {
  dueMs = Infinity;
  tick = 0;
  readonly identity: CallIdentity;
  protected readonly home: Home;
  protected state: keyof typeof callStates;
  protected leg: Leg | null = null;
  protected media: LocalMedia | null = null;
  protected listener: CallListener | null = null;
  /** Call rate, excluding content. */
  protected bitsPerSecond: number;
  #admission: Admission | null = null;
  #isContentAllowed = false;
  /** When bandwidth for content was requested from the gatekeeper. */
  #contentAskedMs: number | null = null;
  #deadlineMs = Infinity;
  #events: CallEvent[] = [];
  /** The `opened` event, held back until the call is connected. */
  #opened: CallEvent | null = null;
  #isTouched = false;

  constructor(home: Home, identity: CallIdentity, bitsPerSecond: number) {
    this.home = home;
    this.identity = identity;
    this.bitsPerSecond = bitsPerSecond;
    this.state = identity.direction === 'out' ? 'initiated' : 'incoming';
    home.calls.add(this);
    home.core.callCount++;
  }

  get direction(): 'out' | 'in' {
    return this.identity.direction;
  }

  channels(): readonly Channel[] {
    return this.leg?.control?.channels() ?? [];
  }

  isPaused(): boolean {
    return this.leg?.control?.isPaused() ?? false;
  }

  sendInput(digits: string): void {
    this.touch();
    this.leg?.sendInput(digits);
  }

  setContent(isPresenting: boolean): void {
    if (isPresenting && this.#admission !== null && !this.#isContentAllowed && this.media?.content != null) {
      this.#contentAskedMs ??= this.home.core.nowMs();
      return this.#admission.requestBandwidth(this.#rateWithContent());
    }
    if (!isPresenting) this.#returnBandwidth();
    this.#control()?.setContent(isPresenting);
  }

  setHeld(isHeld: boolean): void {
    this.#control()?.setHeld(isHeld);
  }

  roundTrip(): void {
    this.#control()?.roundTrip();
  }

  hangUp(): void {
    this.end('local', HUNG_UP, releases.normal);
  }

  cut(): void {
    this.#admission = null;
    this.end('cut', WAS_CUT, null);
  }

  abandon(): void {
    this.listener = null;
    this.cut();
  }

  end(by: string, failure: H323Failure, release: Release | null): void {
    if (this.state === 'over') return;
    this.tell(this.state === 'active' ? { kind: 'ended', by, detail: failure.detail } : { kind: 'failed', ...failure });
    this.state = 'over';
    this.leavePeer(release);
    this.home.core.callCount--;
  }

  tell(event: CallEvent): void {
    if (this.state === 'over') return;
    if (event.kind === 'response' && event.request === 'content' && event.refusal !== null) this.#returnBandwidth();
    if (event.kind === 'opened' && this.state !== 'active') this.#opened = event;
    else this.#events.push(event);
    this.touch();
  }

  touch(): void {
    if (this.#isTouched) return;
    this.#isTouched = true;
    this.home.core.settleSoon(this);
  }

  settle(): void {
    const { core, calls } = this.home;
    const nowMs = core.nowMs();
    // Events go first, so that the listener learns of a channel before the peer is told to send on it.
    do {
      for (const event of this.#events) this.listener?.(event, nowMs);
      this.#events.length = 0;
      this.leg?.flush();
    } while (this.#events.length > 0);
    this.#isTouched = false;
    core.wheel.wait(this, Math.min(this.#deadlineMs, this.leg?.dueMs() ?? Infinity));
    if (this.state !== 'over') return;
    calls.delete(this);
    // The timer wheel may retain the call until its last deadline, so references are released here.
    this.listener = null;
    this.media = null;
  }

  onWake(nowMs: number): void {
    this.touch();
    if (nowMs >= this.#deadlineMs) {
      const detail = this.state === 'initiated' ? 'no response to Setup (T303)' : 'the call was not answered (T301)';
      this.end('local', targetFailure('timeout', detail), releases.timeout);
    } else if (this.leg !== null && nowMs >= this.leg.dueMs()) this.leg.expire();
  }

  onSignal(signal: ReadSignal): void {
    const { kind, keypad } = signal;
    if (kind === 'releaseComplete') this.end('remote', releaseFailure(signal), null);
    else if (kind === 'statusInquiry') this.#sendStatus(STATUS_ASKED);
    else if (kind === 'unknown') this.#sendStatus(UNKNOWN_MESSAGE);
    else if (kind === 'information' && keypad !== undefined) this.tell({ kind: 'input', digits: keypad });
    else if (kind === 'status' && signal.callState === callStates.over)
      this.end('protocol', targetFailure('protocol', 'Status: the call is unknown to the peer'), null);
  }

  onAdmitted(grant: Grant): void {
    this.onBandwidth(grant.bitsPerSecond);
  }

  onRefused(failure: H323Failure): void {
    this.end('gatekeeper', failure, releases.unadmitted);
  }

  onDropped(detail: string): void {
    this.end('gatekeeper', targetFailure('rejected', detail), releases.normal);
  }

  onBandwidth(bitsPerSecond: number): void {
    // A reduction is only counted. The load stays as the scenario specifies.
    if (bitsPerSecond < this.bitsPerSecond) this.home.core.count('bandwidth-reduced');
    const askedMs = this.#contentAskedMs;
    if (askedMs === null) return;
    this.#contentAskedMs = null;
    this.#isContentAllowed = bitsPerSecond >= this.#rateWithContent();
    if (this.#isContentAllowed) this.#control()?.setContent(true);
    else this.tell({ kind: 'response', request: 'content', responseMs: this.home.core.nowMs() - askedMs, refusal: 'no-bandwidth' });
  }

  protected maybeOverflow(): boolean {
    const { core } = this.home;
    if (core.callCount <= core.limits.calls) return false;
    core.count('overload');
    this.end('local', { side: 'generator', cause: 'overload', detail: `more than ${core.limits.calls} calls` }, releases.overload);
    return true;
  }

  protected askAdmission(ras: Ras, { aliases: peerAliases, address: peerAddress }: Destination): void {
    this.#admission = ras.admit({ ...this.identity, peerAliases, peerAddress, bitsPerSecond: this.bitsPerSecond }, this);
  }

  protected waitFor(waitMs: number): void {
    this.#deadlineMs = this.home.core.nowMs() + waitMs;
    this.touch();
  }

  protected becomeActive(): void {
    if (this.state === 'over') return;
    this.state = 'active';
    this.#deadlineMs = Infinity;
    this.leg?.onConnected();
    this.tell({ kind: 'connected' });
    if (this.#opened !== null) this.tell(this.#opened);
  }

  protected leavePeer(release: Release | null): void {
    this.leg?.close(release);
    this.leg = null;
    this.#admission?.disengage();
    this.#admission = null;
    this.#opened = null;
    this.#deadlineMs = Infinity;
  }

  /** Returns the H.245 session and schedules a flush of whatever the caller sends on it. */
  #control(): Control | null {
    this.touch();
    return this.leg?.control ?? null;
  }

  #sendStatus(cause: number): void {
    this.leg?.send({ kind: 'status', cause, callState: callStates[this.state] });
  }

  #rateWithContent(): number {
    return this.bitsPerSecond + (this.media?.content?.bitsPerSecond ?? 0);
  }

  #returnBandwidth(): void {
    if (this.#isContentAllowed || this.#contentAskedMs !== null) this.#admission?.requestBandwidth(this.bitsPerSecond);
    this.#isContentAllowed = false;
    this.#contentAskedMs = null;
  }
}
