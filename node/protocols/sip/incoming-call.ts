// Handles an incoming call (RFC 3261, 13.3; RFC 3262, 3). It rings, reliably if the caller supports that, is answered
// once, and is established when the ACK arrives. A reliable provisional response delays further ringing and the answer
// until its PRACK arrives.

import { sdpHeaders, sdpOf } from './body.ts';
import { BaseSipCall } from './call.ts';
import { headerValues, parseRAck } from './codec/headers.ts';
import { headerOf, type SipHeader, type SipRequest } from './codec/message.ts';
import { reasonPhrase } from './codec/reasons.ts';
import { calleeDialog } from './dialog.ts';
import { sipCauseOf } from './failure.ts';
import type { AgentIdentity } from './identity.ts';
import type { SessionTimerDecision } from './session-timer.ts';
import { NEVER } from './transaction/machine.ts';
import { type Retransmission, retransmissionWakeAtMs, startRetransmission, stepRetransmission } from './transaction/retransmission.ts';
import type { ServerTransaction } from './transaction/server-transactions.ts';
import type { HeaderPair, SipIncomingCall as IncomingCallFace, SipEventListener } from './types.ts';

interface ProvisionalResponse {
  readonly status: number;
  readonly sdp: string;
  readonly isReliable: boolean;
}

export class SipAnsweringCall extends BaseSipCall implements IncomingCallFace {
  readonly direction = 'in';
  readonly request: SipRequest;
  readonly sdp: string | null;
  readonly #invite: ServerTransaction;
  readonly #timer: SessionTimerDecision;
  readonly #mergeKey: string;
  readonly #reliability: 'none' | 'supported' | 'required';
  #rseq = 0;
  /** The reliable provisional response that awaits its PRACK. */
  #unacknowledged: { readonly rseq: number; readonly repeat: Retransmission } | null = null;
  #queuedProvisionals: ProvisionalResponse[] = [];
  #queuedAnswer: string | null = null;
  #isAnswered = false;
  /** Set by a hang-up before the ACK, for which the BYE must wait (RFC 3261, 15). */
  #isByeDue = false;

  constructor(
    identity: AgentIdentity,
    request: SipRequest,
    invite: ServerTransaction,
    timer: SessionTimerDecision,
    mergeKey: string,
    atMs: number,
  ) {
    super(identity, request.callId, atMs);
    this.dialog = calleeDialog(request, this.localTag);
    // Spreading leaves out the getters. The body is copied, because it is a view of a reused buffer.
    const { headers, branch, bodyText } = request;
    this.request = { ...request, headers, branch, bodyText, body: new Uint8Array(request.body) };
    this.sdp = sdpOf(request);
    this.offers.sessionTimer.peerAllowsUpdate = headerOf(request, 'allow')?.includes('UPDATE') ?? false;
    this.#invite = invite;
    this.#timer = timer;
    this.#mergeKey = mergeKey;
    this.core.mergeKeys.add(mergeKey);
    const lists100rel = (name: string): boolean => headerValues(request, name).includes('100rel');
    this.#reliability = lists100rel('require') ? 'required' : lists100rel('supported') ? 'supported' : 'none';
    invite.owner = this;
  }

  listen(onEvent: SipEventListener): void {
    this.listener = onEvent;
  }

  ring(status = 180, { isReliable = false, sdp = '' }: { readonly isReliable?: boolean; readonly sdp?: string } = {}): void {
    if (this.phase !== 'early' || this.#isAnswered || this.#queuedAnswer !== null) return;
    const ring = { status, sdp, isReliable: this.#reliability === 'required' || (isReliable && this.#reliability === 'supported') };
    if (this.#unacknowledged !== null) this.#queuedProvisionals.push(ring);
    else this.#ring(ring);
  }

  #ring({ status, sdp, isReliable }: ProvisionalResponse): void {
    const headers: SipHeader[] = [...this.identity.responseHeaders];
    if (sdp !== '') headers.push(...sdpHeaders);
    if (isReliable) {
      // Starts low enough that it cannot overflow (RFC 3262, 3).
      this.#rseq = this.#rseq === 0 ? 1 + Math.floor(this.core.random() * 2 ** 30) : this.#rseq + 1;
      headers.push({ name: 'require', value: '100rel' }, { name: 'rseq', value: String(this.#rseq) });
      this.#unacknowledged = { rseq: this.#rseq, repeat: startRetransmission(this.core.clock.nowMs(), this.core.timers, Infinity) };
    }
    this.core.servers.respond(this.#invite, { status, headers, body: sdp, toTag: this.localTag });
    this.rearm();
  }

  override onPrack(request: SipRequest, transaction: ServerTransaction): void {
    const { servers } = this.core;
    const acknowledged = parseRAck(headerOf(request, 'rack') ?? '');
    const pending = this.#unacknowledged;
    if (pending === null || acknowledged?.rseq !== pending.rseq || acknowledged.cseq !== this.request.cseq)
      return servers.respond(transaction, { status: 481 });
    this.#unacknowledged = null;
    const offer = sdpOf(request);
    servers.respond(transaction, offer === null ? { status: 200 } : { status: 200, headers: sdpHeaders, body: this.offers.localSdp });
    const next = this.#queuedProvisionals.shift();
    if (next !== undefined) return this.#ring(next);
    if (this.#queuedAnswer !== null) this.#answer(this.#queuedAnswer);
    this.rearm();
  }

  answer(sdp: string): void {
    if (this.phase !== 'early' || this.#isAnswered) return;
    this.#queuedProvisionals = [];
    if (this.#unacknowledged === null) this.#answer(sdp);
    else this.#queuedAnswer = sdp;
  }

  #answer(sdp: string): void {
    this.#queuedAnswer = null;
    this.#isAnswered = true;
    const nowMs = this.core.clock.nowMs();
    this.offers.accept(this.#invite, this.request.cseq, sdp, this.#timer);
    this.stopwatch.resume(nowMs, this.#invite.path.writeTime?.());
  }

  reject(status: number, reason = reasonPhrase(status), headers: readonly HeaderPair[] = []): void {
    if (this.phase !== 'early' || this.#isAnswered) return;
    const extraHeaders = headers.map(([name, value]) => ({ name: name.toLowerCase(), value }));
    this.core.servers.respond(this.#invite, { status, reason, headers: extraHeaders, toTag: this.localTag });
    this.#fail(status, reason, sipCauseOf(status, false), this.core.clock.nowMs());
  }

  #fail(status: number | null, reason: string, cause: ReturnType<typeof sipCauseOf>, atMs: number): void {
    this.finish({ kind: 'failed', cause, status, reason, retryAfterMs: null, atMs, responseMs: atMs - this.startedAtMs });
  }

  hangUp(): void {
    if (this.phase === 'established') return this.bye('local', '');
    if (this.phase !== 'early') return;
    if (this.#isAnswered) this.#isByeDue = true;
    else this.reject(480);
  }

  /** Handles the caller's CANCEL, which already has its response (RFC 3261, 9.2). */
  onCancel(reason: string, atMs: number): void {
    if (this.phase !== 'early' || this.#isAnswered) return;
    this.core.servers.respond(this.#invite, { status: 487, toTag: this.localTag });
    this.#fail(487, reason, 'cancelled', atMs);
  }

  override onAck(request: SipRequest, atMs: number): boolean {
    if (!super.onAck(request, atMs)) return false;
    if (this.phase !== 'early') return true;
    this.phase = 'established';
    const sdp = this.sdp ?? sdpOf(request) ?? '';
    this.rearm();
    if (this.#isByeDue) this.bye('local', '');
    else this.emit({ kind: 'answered', status: 200, sdp, ...this.stopwatch.read(atMs) });
    return true;
  }

  override onNoAck(atMs: number): void {
    if (this.phase === 'established') return super.onNoAck(atMs);
    if (this.phase !== 'early') return;
    // The 2xx may have arrived, so a BYE is sent. The failure is reported without waiting for its response.
    this.sendRequest('BYE', this.identity.lines);
    this.#fail(null, 'no ACK', 'timeout', atMs);
  }

  override onPeerBye(reason: string, atMs: number): void {
    if (this.phase !== 'early') return super.onPeerBye(reason, atMs);
    if (this.#isAnswered) return this.finish({ kind: 'ended', by: 'remote', reason, atMs, responseMs: null });
    this.onCancel(reason, atMs);
  }

  override wakeAtMs(): number {
    return Math.min(super.wakeAtMs(), this.#unacknowledged === null ? NEVER : retransmissionWakeAtMs(this.#unacknowledged.repeat));
  }

  override onWake(nowMs: number): void {
    if (this.#unacknowledged !== null && this.phase === 'early') {
      const action = stepRetransmission(this.#unacknowledged.repeat, nowMs);
      if (action === 'send') this.core.servers.retransmit(this.#invite);
      // Without a PRACK, the INVITE is rejected with a 5xx (RFC 3262, 3).
      if (action === 'give-up') {
        this.core.servers.respond(this.#invite, { status: 504, toTag: this.localTag });
        return this.#fail(504, 'no PRACK', 'timeout', nowMs);
      }
    }
    super.onWake(nowMs);
  }

  override drop(): void {
    super.drop();
    this.core.mergeKeys.delete(this.#mergeKey);
    this.core.servers.abandon(this.#invite);
    if (this.#invite.owner === this) this.#invite.owner = null;
  }
}
