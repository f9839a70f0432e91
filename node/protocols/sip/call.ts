// Base class of SIP calls, with everything that both sides do once a dialog exists. It sends in-dialog requests, serves
// those of the peer (RFC 3261, 12.2 and 15.1.2; RFC 6086), and ends the call. offers.ts handles re-INVITE and UPDATE, and
// outgoing-call.ts and incoming-call.ts handle call setup. A call has a single entry in the stack's timer wheel, set to the
// earliest of its deadlines by `wakeAtMs`.

import { CONNECTION_CUT } from '../../base/network-cause.ts';
import type { TimerWheelSlot } from '../../base/timer-wheel.ts';
import { contentTypeOf, FAST_UPDATE, SDP_TYPE, sdpOf } from './body.ts';
import { headerOf, type SipHeader, type SipRequest, type SipResponse } from './codec/message.ts';
import type { SipCore, SipStackCall } from './core.ts';
import { contactUri, type SipDialog } from './dialog.ts';
import { limitReached, sipCauseOf } from './failure.ts';
import type { AgentIdentity } from './identity.ts';
import { withPath } from './next-hop.ts';
import { CallOffers, type OfferingCall } from './offers.ts';
import { newRequest, responseFields } from './outgoing-request.ts';
import type { SipPath } from './path.ts';
import { ReferNotifier, ReferSubscription, referLines, referTargetOf } from './refer.ts';
import { requestText } from './request-text.ts';
import { Stopwatch } from './stopwatch.ts';
import type { ClientTransactionOwner, SipOutgoingRequest } from './transaction/client-transactions.ts';
import { NEVER } from './transaction/machine.ts';
import type { ServerTransaction, ServerTransactionOwner } from './transaction/server-transactions.ts';
import { transmit } from './transmit.ts';
import type { NoResponseCause, SipCall, SipCallEvent, SipEventListener, SipIncomingCall, SipTiming } from './types.ts';

export type EndedBy = Extract<SipCallEvent, { kind: 'ended' }>['by'];

export abstract class BaseSipCall implements SipCall, SipStackCall, OfferingCall, ClientTransactionOwner, ServerTransactionOwner {
  // Fields of the timer wheel item.
  dueMs = NEVER;
  slot: TimerWheelSlot | null = null;

  agentIndex = -1;

  abstract readonly direction: 'out' | 'in';
  readonly callId: string;
  readonly localTag: string;
  readonly startedAtMs: number;
  readonly identity: AgentIdentity;

  /** Measures the setup of the call. */
  protected readonly stopwatch: Stopwatch;
  protected readonly core: SipCore;
  protected readonly offers: CallOffers;
  protected listener: SipEventListener | null = null;
  protected phase: 'early' | 'established' | 'ending' | 'over' = 'early';
  protected dialog: SipDialog | null = null;

  /** The ACK for the last 2xx, resent if that response is retransmitted. */
  #ack: { readonly cseq: number; readonly text: string; readonly path: SipPath } | null = null;
  /** The subscription of the last local REFER. */
  #subscription: ReferSubscription | null = null;
  /** Why the local side hung up. */
  #endReason: { readonly by: EndedBy; readonly reason: string } | null = null;

  constructor(identity: AgentIdentity, callId: string, startedAtMs: number) {
    this.identity = identity;
    this.core = identity.core;
    this.callId = callId;
    this.localTag = identity.core.ids.tag();
    this.startedAtMs = startedAtMs;
    this.stopwatch = new Stopwatch(identity.core, startedAtMs);
    this.offers = new CallOffers(this);
  }

  state(): 'early' | 'established' | 'ending' | 'over' {
    return this.phase;
  }

  /** Returns the dialog for a peer request with this tag. */
  dialogWith(remoteTag: string): SipDialog | null {
    return this.dialog?.remoteTag === remoteTag ? this.dialog : null;
  }

  /** Whether a dialog with this tag exists, including an early one that needs no state. */
  hasDialogWith(remoteTag: string): boolean {
    return this.dialogWith(remoteTag) !== null;
  }

  abstract hangUp(): void;

  reinvite(sdp: string): void {
    this.offers.reinvite(sdp);
  }

  pendingOfferSentMs(): number | null {
    return this.offers.pending?.stopwatch.startedAtMs ?? null;
  }

  update(sdp = ''): void {
    this.offers.send('UPDATE', sdp);
  }

  info(contentType: string, body: string): void {
    if (this.phase === 'established') this.sendRequest('INFO', this.identity.lines, contentType, body);
  }

  requestFastUpdate(): void {
    if (this.phase === 'established') this.sendRequest('INFO', this.identity.lines, FAST_UPDATE.type, FAST_UPDATE.body, true);
  }

  options(): void {
    if (this.phase === 'established') this.sendRequest('OPTIONS', `Accept: ${SDP_TYPE}\r\n${this.identity.lines}`);
  }

  refer(target: string, replaces?: SipCall): void {
    const dialog = replaces instanceof BaseSipCall ? replaces.dialog : null;
    if (this.phase !== 'established') return;
    const { listener } = this;
    const { stopwatch } = this.sendRequest('REFER', referLines(this.identity, target, dialog));
    this.#subscription = new ReferSubscription(this.core, this.dialog as SipDialog, stopwatch, (event) => listener?.(event, this));
  }

  /** Passes on an incoming call whose Replaces header names this one. */
  replaceWith(call: SipIncomingCall): void {
    if (this.listener === null) call.reject(603);
    else this.emit({ kind: 'replace', call });
  }

  emit(event: SipCallEvent): void {
    this.listener?.(event, this);
  }

  /** Emits the final event and releases the call. */
  protected finish(event: SipCallEvent): void {
    if (this.phase === 'over') return;
    const { listener } = this;
    this.offers.stop();
    this.drop();
    listener?.(event, this);
  }

  /** Ends the call, notifying only the listener. */
  cut(): void {
    this.finish({ kind: 'ended', by: 'cut', reason: CONNECTION_CUT.example, atMs: this.core.clock.nowMs(), responseMs: null });
  }

  /** Discards the call without notifying the peer or the listener. */
  drop(): void {
    this.phase = 'over';
    this.listener = null;
    this.core.calls.delete(this.localTag);
    this.core.wheel.schedule(this, NEVER);
    this.identity.removeCall(this);
    this.offers.drop();
  }

  /** Returns the call's earliest deadline. */
  protected wakeAtMs(): number {
    return Math.min(this.offers.wakeAtMs(), this.offers.sessionTimer.expiresAtMs);
  }

  /** Must be called whenever a deadline changes. */
  rearm(): void {
    if (this.phase !== 'over') this.core.wheel.schedule(this, this.wakeAtMs());
  }

  onWake(nowMs: number): void {
    if (this.phase === 'established' && this.offers.sessionTimer.expiresAtMs <= nowMs) this.bye('session-timer', 'not refreshed');
    this.offers.onWake(nowMs);
    this.rearm();
  }

  // Outgoing in-dialog requests.

  /** Sends an in-dialog request. The dialog must exist. */
  sendRequest(method: string, lines: string, contentType = '', body = '', isRefresh = false): SipOutgoingRequest {
    const request = newRequest(method, 0, lines, contentType, body, new Stopwatch(this.core), isRefresh);
    this.#transmit(request);
    return request;
  }

  #transmit(request: SipOutgoingRequest): void {
    const dialog = this.dialog as SipDialog;
    request.cseq = ++dialog.localSeq;
    transmit(this.identity, dialog, request, this);
  }

  /** Sends a BYE. The 'ended' event follows when it completes. */
  protected bye(by: EndedBy, reason: string): void {
    if (this.phase === 'ending' || this.phase === 'over') return;
    this.phase = 'ending';
    this.#endReason = { by, reason };
    this.offers.stop();
    this.rearm();
    this.sendRequest('BYE', this.identity.lines);
  }

  /** Builds the event that `finish` emits when the local BYE completes. */
  protected endEvent(atMs: number, timing: SipTiming | null): SipCallEvent {
    const { by, reason } = this.#endReason ?? { by: 'local', reason: '' };
    return { kind: 'ended', by, reason, atMs, responseMs: null, ...timing };
  }

  onResponse(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    const { status } = response;
    if (status < 200) return this.core.clients.limitWait(request.transaction, request.stopwatch.startedAtMs);
    if (this.phase === 'over') {
      // The peer would otherwise retransmit the 2xx for a re-INVITE for 32 s (RFC 3261, 13.2.2.4; RFC 5407, 3.2.3).
      if (request.method === 'INVITE' && status < 300) this.acknowledge(response.cseq);
      return;
    }
    const isOffer = request === this.offers.pending;
    if (!isOffer && request.method === 'INVITE') return this.#onRetransmitted2xx(response);
    if (this.identity.credentials.learn(request, response)) return this.#transmit(request);
    if (isOffer) {
      const target = status < 300 ? contactUri(response) : null;
      if (target !== null) this.dialog?.retarget(target);
      if (status < 300 && request.method === 'INVITE') this.acknowledge(request.cseq);
      return this.offers.onResponse(request, response, atMs);
    }
    if (request.method === 'BYE') {
      const ended = this.endEvent(atMs, request.stopwatch.read(atMs));
      // A peer that hung up at the same moment responds with 481 (RFC 3261, 15.1.1).
      const isRejected = ended.kind === 'ended' && status >= 300 && status !== 481;
      return this.finish(isRejected ? { ...ended, rejectedWith: status } : ended);
    }
    this.reportResponse(request, response, atMs);
  }

  onNoResponse(request: SipOutgoingRequest, cause: NoResponseCause, detail: string, atMs: number): void {
    if (this.phase === 'over') return;
    const limit = limitReached(cause, detail);
    if (request.method === 'BYE') {
      const ended = this.endEvent(atMs, null);
      return this.finish(ended.kind === 'ended' ? { ...ended, limit } : ended);
    }
    if (request === this.offers.pending) this.offers.pending = null;
    const reported = cause === 'not-admitted' ? 'transport' : cause;
    if (!request.isRefresh) this.emit({ ...responseFields(request, atMs), status: null, cause: reported, limit, sdp: null });
    if (cause === 'timeout') this.#onDialogLost(`${request.method}: ${detail}`, atMs, false);
  }

  /** Passes a final response to the listener, and ends the call if it shows that the dialog is gone. */
  reportResponse(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    const { status } = response;
    const cause = status < 300 ? null : sipCauseOf(status, request.challenges > 0);
    const sdp = request.body === '' && request.method !== 'INVITE' ? null : sdpOf(response);
    if (!request.isRefresh) this.emit({ ...responseFields(request, atMs), status, cause, sdp });
    if (status === 481 || status === 408) this.#onDialogLost(`${request.method}: ${status}`, atMs, status === 481);
  }

  /** A peer that does not know the dialog, or does not respond, has left it (RFC 3261, 12.2.1.2). */
  #onDialogLost(reason: string, atMs: number, isDialogUnknown: boolean): void {
    if (this.phase !== 'established') return;
    if (isDialogUnknown) this.finish({ kind: 'ended', by: 'remote', reason, atMs, responseMs: null });
    else this.bye('timeout', reason);
  }

  /** Handles a retransmitted 2xx for a completed INVITE, which means that the ACK was lost. */
  #onRetransmitted2xx(response: SipResponse): void {
    if (response.status >= 300) return;
    this.core.count('retransmission-received', 1);
    this.acknowledge(response.cseq);
  }

  /** Acknowledges the 2xx for the local INVITE with this CSeq (13.2.2.4). */
  protected acknowledge(cseq: number, sdp = ''): void {
    const { core, identity } = this;
    const dialog = this.dialog as SipDialog;
    if (this.#ack?.cseq === cseq) return identity.sendAck(this.#ack.text, this.#ack.path);
    withPath(identity, dialog, (path) => {
      if ('cause' in path || core.isClosed) return core.count('send-failed', 1);
      const credentials = identity.credentials.lines('ACK', dialog.requestUri, sdp);
      const text = requestText('ACK', dialog, cseq, path, core.ids.branch(), credentials + identity.lines, contentTypeOf(sdp), sdp);
      this.#ack = { cseq, text, path };
      identity.sendAck(text, path);
    });
  }

  // Incoming in-dialog requests.

  /** Serves an in-dialog request. ACK and CANCEL are handled separately. */
  serve(dialog: SipDialog, request: SipRequest, transaction: ServerTransaction, atMs: number): void {
    const { servers } = this.core;
    const respond = (status: number, headers?: readonly SipHeader[]): void => servers.respond(transaction, { status, headers });
    if (!dialog.acceptSequence(request)) return respond(500);
    if (request.method === 'BYE') {
      respond(200);
      return this.onPeerBye(headerOf(request, 'reason') ?? '', atMs);
    }
    if (request.method === 'PRACK') return this.onPrack(request, transaction);
    if (this.phase === 'ending') return respond(481);
    switch (request.method) {
      case 'INVITE':
      case 'UPDATE':
        return this.offers.serve(dialog, request, transaction, atMs, this.listener !== null);
      case 'INFO':
        respond(200);
        return this.emit({ kind: 'info', contentType: headerOf(request, 'content-type') ?? '', body: sdpOf(request) ?? '', atMs });
      case 'OPTIONS':
        return respond(200, this.identity.capabilityHeaders);
      case 'MESSAGE':
        return respond(200);
      case 'REFER':
        return this.#serveRefer(dialog, request, transaction, atMs);
      case 'NOTIFY':
        // A 481 would make some peers end the call (RFC 3261, 12.2.1.2).
        return this.#subscription === null ? respond(489) : this.#subscription.serve(dialog, request, transaction, atMs);
      default:
        return respond(501, this.identity.allowHeaders);
    }
  }

  #serveRefer(dialog: SipDialog, request: SipRequest, transaction: ServerTransaction, atMs: number): void {
    const { servers } = this.core;
    const target = referTargetOf(request);
    if (target === null) return servers.respond(transaction, { status: 400 });
    let isAccepted = false;
    const accept = (): ((status: number) => void) => {
      isAccepted = true;
      servers.respond(transaction, { status: 202, headers: this.identity.responseHeaders });
      const notifier = new ReferNotifier(this.identity, dialog, request.cseq);
      notifier.notify(100);
      return (status) => notifier.notify(status);
    };
    this.emit({ kind: 'refer', target, atMs, accept });
    if (!isAccepted) servers.respond(transaction, { status: 603 });
  }

  onOfferCanceled(invite: ServerTransaction): void {
    this.offers.onCanceled(invite);
  }

  onAck(request: SipRequest, _atMs: number): boolean {
    return this.offers.onAck(request);
  }

  /** No ACK for the 2xx arrived within 64 * T1, so the session must end (13.3.1.4). */
  onNoAck(_atMs: number): void {
    this.bye('timeout', 'no ACK');
  }

  /** Handles the peer's BYE, which already has its response. */
  protected onPeerBye(reason: string, atMs: number): void {
    // If a local BYE is also pending, its response ends the call.
    if (this.phase !== 'established') return;
    this.finish({ kind: 'ended', by: 'remote', reason, atMs, responseMs: null });
    this.#subscription?.outliveCall();
  }

  protected onPrack(_request: SipRequest, transaction: ServerTransaction): void {
    this.core.servers.respond(transaction, { status: 481 });
  }
}
