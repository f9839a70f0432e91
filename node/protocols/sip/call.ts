// Base class of SIP calls, with everything that both sides do once a dialog exists. It sends local offers one at a time
// (RFC 3261, 14; RFC 3311), retries after glare (14.1), refreshes the session (RFC 4028, 10), serves the peer's
// in-dialog requests (12.2.2, 14.2, 15.1.2; RFC 6086), and ends the call. outgoing-call.ts and incoming-call.ts handle
// call setup. A call has a single entry in the stack's timer wheel, set to the earliest of its deadlines by `wakeAtMs`.

import { CONNECTION_CUT } from '../../base/network-cause.ts';
import type { TimerWheelSlot } from '../../base/timer-wheel.ts';
import { contentTypeOf, FAST_UPDATE, SDP_TYPE, sdpHeaders, sdpOf } from './body.ts';
import { headerOf, type SipHeader, type SipRequest, type SipResponse } from './codec/message.ts';
import type { SipCore, SipStackCall } from './core.ts';
import { contactUri, type SipDialog } from './dialog.ts';
import { sipCauseOf } from './failure.ts';
import { glareWaitMs } from './glare.ts';
import type { AgentIdentity } from './identity.ts';
import { withPath } from './next-hop.ts';
import { newRequest, responseFields } from './outgoing-request.ts';
import type { SipPath } from './path.ts';
import { ReferNotifier, ReferSubscription, referLines, referTargetOf } from './refer.ts';
import { headerLine, requestText } from './request-text.ts';
import {
  createSipSessionTimer,
  negotiateSessionTimer,
  requiredMinSeS,
  type SessionTimerDecision,
  type SipSessionTimer,
  sessionTimerHeaders,
  sessionTimerLines,
  sessionTimerOfResponse,
} from './session-timer.ts';
import type { ClientTransactionOwner, SipOutgoingRequest } from './transaction/client-transactions.ts';
import { NEVER } from './transaction/machine.ts';
import { type Retransmission, retransmissionWakeAtMs, start2xxRetransmission, stepRetransmission } from './transaction/retransmission.ts';
import type { ServerTransaction, ServerTransactionOwner } from './transaction/server-transactions.ts';
import { transmit } from './transmit.ts';
import type {
  NoResponseCause,
  OfferSource,
  PeerOffer,
  SessionTimerOptions,
  SipCall,
  SipCallEvent,
  SipEventListener,
  SipIncomingCall,
} from './types.ts';

/** Options for a session timer that the peer required and the local side did not request. */
const PEER_REQUIRED_TIMER: SessionTimerOptions = { expiresS: 0, minS: 90, refresher: 'local', refreshBy: 'invite' };

export type EndedBy = Extract<SipCallEvent, { kind: 'ended' }>['by'];

/**
 * Retry delay for a refresh that was rejected (glare, 500) or blocked by another offer. It is longer than the glare
 * backoff (14.1) and short relative to 90 s.
 */
const REFRESH_RETRY_MS = 5000;
/** Consecutive collisions after which the rejection is treated as final. */
const GLARE_RETRIES_MAX = 10;

export abstract class BaseSipCall implements SipCall, SipStackCall, ClientTransactionOwner, ServerTransactionOwner {
  // Fields of the timer wheel item.
  dueMs = NEVER;
  slot: TimerWheelSlot | null = null;

  agentIndex = -1;

  abstract readonly direction: 'out' | 'in';
  abstract readonly remoteUri: string;
  readonly callId: string;
  readonly localTag: string;
  readonly startedAtMs: number;
  readonly identity: AgentIdentity;

  protected readonly core: SipCore;
  protected listener: SipEventListener | null = null;
  protected offerSource: OfferSource | undefined;
  protected phase: 'early' | 'established' | 'ending' | 'over' = 'early';
  protected dialog: SipDialog | null = null;
  /** The last local SDP, whether offer or answer. */
  protected localSdp = '';
  protected session: SipSessionTimer | null = null;
  /** The longest session interval that a 422 required, in seconds. */
  protected requiredIntervalS = 0;
  /** Evaluated only if a session timer needs it. */
  protected peerAllowsUpdate = false;

  /** The pending local re-INVITE or UPDATE. */
  #offer: SipOutgoingRequest | null = null;
  /** An offer to send once no other is in progress, with its requested method. */
  #queuedOffer: { readonly method: 'INVITE' | 'UPDATE'; readonly sdp: string } | null = null;
  #glareAtMs = NEVER;
  /** Number of consecutive offers that collided with one from the peer. */
  #glareCount = 0;
  /** The peer's unanswered re-INVITE or UPDATE. */
  #peerOffer: ServerTransaction | null = null;
  /** The local 2xx to the peer's INVITE, kept until its ACK arrives. */
  #unacked2xx: { readonly transaction: ServerTransaction; readonly cseq: number; readonly repeat: Retransmission } | null = null;
  /** That 2xx has an offer from `offerSource`. */
  #isAnswerInAck = false;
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

  abstract hangUp(reason?: string): void;

  reinvite(sdp: string): void {
    this.#queuedOffer = { method: 'INVITE', sdp };
    this.#sendQueuedOffer();
  }

  pendingOfferSentMs(): number | null {
    return this.#offer?.startedAtMs ?? null;
  }

  update(sdp = ''): void {
    if (this.phase === 'established') this.#sendOffer('UPDATE', sdp);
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
    this.#subscription = new ReferSubscription(this.core, this.dialog as SipDialog, (event) => listener?.(event, this));
    this.sendRequest('REFER', referLines(this.identity, target, dialog));
  }

  /** Passes on an incoming call whose Replaces header names this one. */
  replaceWith(call: SipIncomingCall): void {
    if (this.listener === null) call.reject(603);
    else this.emit({ kind: 'replace', call });
  }

  protected emit(event: SipCallEvent): void {
    this.listener?.(event, this);
  }

  /** Emits the final event and releases the call. */
  protected finish(event: SipCallEvent): void {
    if (this.phase === 'over') return;
    const { listener } = this;
    this.#rejectPeerOffer();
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
    this.offerSource = undefined;
    this.core.calls.delete(this.localTag);
    this.core.wheel.schedule(this, NEVER);
    this.identity.removeCall(this);
    if (this.#offer !== null) this.#offer.isDropped = true;
    if (this.#peerOffer !== null) this.core.servers.abandon(this.#peerOffer);
  }

  /** Returns the call's earliest deadline. */
  protected wakeAtMs(): number {
    const repeatAtMs = this.#unacked2xx === null ? NEVER : retransmissionWakeAtMs(this.#unacked2xx.repeat);
    const { session } = this;
    const sessionAtMs = session === null ? NEVER : Math.min(session.refreshAtMs, session.expiresAtMs);
    return Math.min(this.#glareAtMs, sessionAtMs, repeatAtMs);
  }

  /** Must be called whenever a deadline changes. */
  protected rearm(): void {
    if (this.phase !== 'over') this.core.wheel.schedule(this, this.wakeAtMs());
  }

  onWake(nowMs: number): void {
    if (this.#glareAtMs <= nowMs) {
      this.#glareAtMs = NEVER;
      this.#sendQueuedOffer();
    }
    this.#maintainSession(nowMs);
    this.#retransmit2xx(nowMs);
    this.rearm();
  }

  #retransmit2xx(nowMs: number): void {
    const unacked = this.#unacked2xx;
    if (unacked === null) return;
    const action = stepRetransmission(unacked.repeat, nowMs);
    if (action === 'send') this.core.servers.retransmit(unacked.transaction);
    if (action === 'give-up') {
      this.#unacked2xx = null;
      this.onNoAck(nowMs);
    }
  }

  /** Refreshes the session, or ends the call if the session has expired. */
  #maintainSession(nowMs: number): void {
    const { session } = this;
    if (session === null || this.phase !== 'established') return;
    if (session.expiresAtMs <= nowMs) return this.bye('session-timer', 'not refreshed');
    if (session.refreshAtMs > nowMs) return;
    // Retries until a refresh is accepted, which starts a new session. Nothing is sent while an offer is pending.
    session.refreshAtMs = nowMs + REFRESH_RETRY_MS;
    const isUpdate = this.identity.init.sessionTimer?.refreshBy === 'update' && this.peerAllowsUpdate;
    this.#sendOffer(isUpdate ? 'UPDATE' : 'INVITE', isUpdate ? '' : this.localSdp, true);
  }

  // Outgoing in-dialog requests.

  /** Sends an in-dialog request. The dialog must exist. */
  protected sendRequest(method: string, lines: string, contentType = '', body = '', isRefresh = false): SipOutgoingRequest {
    const dialog = this.dialog as SipDialog;
    const request = newRequest(method, ++dialog.localSeq, lines, contentType, body, this.core.clock.nowMs(), isRefresh);
    this.#transmit(request);
    return request;
  }

  #transmit(request: SipOutgoingRequest): void {
    const dialog = this.dialog as SipDialog;
    const credentials = this.identity.credentials(request.method, dialog.requestUri, request.body);
    transmit(this.identity, dialog, request, credentials, this);
  }

  /** Sends a BYE. The 'ended' event follows when it completes. */
  protected bye(by: EndedBy, reason: string, reasonHeader?: string): void {
    if (this.phase === 'ending' || this.phase === 'over') return;
    this.phase = 'ending';
    this.#endReason = { by, reason };
    this.session = null;
    this.#glareAtMs = NEVER;
    this.#rejectPeerOffer();
    this.rearm();
    const { lines } = this.identity;
    this.sendRequest('BYE', reasonHeader === undefined ? lines : headerLine('Reason', reasonHeader) + lines);
  }

  /** Builds the event that `finish` emits when the local BYE completes. */
  protected endEvent(atMs: number, responseMs: number | null): SipCallEvent {
    const { by, reason } = this.#endReason ?? { by: 'local', reason: '' };
    return { kind: 'ended', by, reason, atMs, responseMs };
  }

  onResponse(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    const { status } = response;
    if (status < 200) return;
    if (this.phase === 'over') {
      // The peer would otherwise retransmit the 2xx for a re-INVITE for 32 s (RFC 3261, 13.2.2.4; RFC 5407, 3.2.3).
      if (request.method === 'INVITE' && status < 300) this.acknowledge(response.cseq);
      return;
    }
    if (request !== this.#offer && request.method === 'INVITE') return this.#onRetransmitted2xx(response);
    if (this.#answerChallenge(request, response)) return;
    if (request === this.#offer) return this.#onOfferResponse(request, response, atMs);
    if (request.method === 'BYE') {
      const ended = this.endEvent(atMs, atMs - request.startedAtMs);
      // A peer that hung up at the same moment responds with 481 (RFC 3261, 15.1.1).
      const isRejected = ended.kind === 'ended' && status >= 300 && status !== 481;
      return this.finish(isRejected ? { ...ended, rejectedWith: status } : ended);
    }
    this.#emitResponse(request, response, atMs);
    this.#endIfDialogGone(request, status, atMs);
  }

  onNoResponse(request: SipOutgoingRequest, cause: NoResponseCause, detail: string, atMs: number): void {
    if (this.phase === 'over') return;
    if (request.method === 'BYE') return this.finish(this.endEvent(atMs, null));
    if (request === this.#offer) this.#offer = null;
    if (!request.isRefresh)
      this.emit({ ...responseFields(request, atMs), status: null, cause: cause === 'not-admitted' ? 'transport' : cause, sdp: null });
    if (cause === 'timeout') this.#onDialogLost(`${request.method}: ${detail}`, atMs, false);
  }

  #endIfDialogGone(request: SipOutgoingRequest, status: number, atMs: number): void {
    if (status === 481 || status === 408) this.#onDialogLost(`${request.method}: ${status}`, atMs, status === 481);
  }

  /** A peer that does not know the dialog, or does not respond, has left it (RFC 3261, 12.2.1.2). */
  #onDialogLost(reason: string, atMs: number, isDialogUnknown: boolean): void {
    if (this.phase !== 'established') return;
    if (isDialogUnknown) this.finish({ kind: 'ended', by: 'remote', reason, atMs, responseMs: null });
    else this.bye('timeout', reason);
  }

  /** Returns true if the request was resent with credentials. */
  #answerChallenge(request: SipOutgoingRequest, response: SipResponse): boolean {
    const { status } = response;
    if ((status !== 401 && status !== 407) || !this.identity.learnChallenge(request, response)) return false;
    request.cseq = ++(this.dialog as SipDialog).localSeq;
    this.#transmit(request);
    return true;
  }

  #emitResponse(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    if (request.isRefresh) return;
    const { status } = response;
    const cause = status < 300 ? null : sipCauseOf(status, request.challenges > 0);
    const sdp = request.body === '' && request.method !== 'INVITE' ? null : sdpOf(response);
    this.emit({ ...responseFields(request, atMs), status, cause, sdp });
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
      const credentials = identity.credentials('ACK', dialog.requestUri, sdp);
      const text = requestText('ACK', dialog, cseq, path, core.ids.branch(), credentials + identity.lines, contentTypeOf(sdp), sdp);
      this.#ack = { cseq, text, path };
      identity.sendAck(text, path);
    });
  }

  // Local offers.

  /** Queued offers are merged. A re-INVITE can replace an UPDATE, but not the reverse. */
  #queueOffer(method: string, sdp: string): void {
    this.#queuedOffer = { method: method === 'INVITE' || this.#queuedOffer?.method === 'INVITE' ? 'INVITE' : 'UPDATE', sdp };
  }

  #sendQueuedOffer(): void {
    if (this.#queuedOffer !== null) this.#sendOffer(this.#queuedOffer.method, this.#queuedOffer.sdp);
  }

  /** Sends the offer, or queues it while another exchange is in progress. A refresh is never queued. */
  #sendOffer(method: 'INVITE' | 'UPDATE', body: string, isRefresh = false): void {
    if (this.phase !== 'established') return;
    if (this.#glareAtMs !== NEVER || this.#offer !== null || this.#peerOffer !== null || this.#unacked2xx !== null) {
      if (body !== '' && !isRefresh) this.#queueOffer(method, body);
      return;
    }
    if (body === this.#queuedOffer?.sdp) this.#queuedOffer = null;
    const lines = this.identity.inviteLines + this.#timerLines();
    this.#offer = this.sendRequest(method, lines, contentTypeOf(body), body, isRefresh);
  }

  #timerLines(): string {
    const { session } = this;
    const options = this.identity.init.sessionTimer ?? (session === null ? null : PEER_REQUIRED_TIMER);
    if (options === null) return '';
    const expiresS = Math.max(this.requiredIntervalS, session === null ? options.expiresS : session.intervalMs / 1000);
    // The refresher keeps its role (RFC 4028, 7.4), so the request states it again.
    const refresher = session === null ? options.refresher : session.isRefresher ? 'local' : 'remote';
    return sessionTimerLines({ ...options, refresher }, expiresS);
  }

  /** Raises the session interval after a 422. Returns false if the required interval was already offered. */
  protected lengthenSession(response: SipResponse): boolean {
    const requiredIntervalS = requiredMinSeS(response) ?? 0;
    const offeredS = Math.max(
      this.requiredIntervalS,
      this.session === null ? (this.identity.init.sessionTimer?.expiresS ?? 0) : this.session.intervalMs / 1000,
    );
    if (requiredIntervalS <= offeredS) return false;
    this.requiredIntervalS = requiredIntervalS;
    return true;
  }

  #onOfferResponse(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    this.#offer = null;
    if (response.status < 300) this.#onOfferAccepted(request, response, atMs);
    else this.#onOfferRejected(request, response, atMs);
    this.#sendQueuedOffer();
    this.rearm();
  }

  #onOfferAccepted(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    const target = contactUri(response);
    if (target !== null) this.dialog?.retarget(target);
    if (request.method === 'INVITE') this.acknowledge(request.cseq);
    if (request.body !== '') this.localSdp = request.body;
    if (this.phase === 'established') {
      const agreed = sessionTimerOfResponse(response, atMs);
      if (agreed !== null || request.isRefresh) this.session = agreed;
    }
    this.#glareCount = 0;
    this.identity.applyNextNonce(request, response);
    this.#emitResponse(request, response, atMs);
  }

  #onOfferRejected(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    if (this.phase !== 'established') return;
    const { status } = response;
    const isRetryable = !request.isRefresh && request.body !== '' && this.#glareCount < GLARE_RETRIES_MAX;
    const waitMs = isRetryable ? glareWaitMs(response, this.direction, this.core) : null;
    if (waitMs !== null) {
      this.#glareCount++;
      this.#glareAtMs = atMs + waitMs;
      this.#queueOffer(request.method, this.#queuedOffer?.sdp ?? request.body);
      return;
    }
    this.#glareCount = 0;
    if (status === 422 && this.lengthenSession(response))
      return this.#sendOffer(request.method === 'UPDATE' ? 'UPDATE' : 'INVITE', request.body, request.isRefresh);
    this.#emitResponse(request, response, atMs);
    this.#endIfDialogGone(request, status, atMs);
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
        return this.#serveOffer(dialog, request, transaction, atMs);
      case 'INFO':
        respond(200);
        return this.emit({ kind: 'info', contentType: headerOf(request, 'content-type') ?? '', body: sdpOf(request) ?? '', atMs });
      case 'OPTIONS':
        return respond(200, this.identity.capabilityHeaders);
      case 'MESSAGE':
        return respond(200);
      case 'REFER':
        return this.#serveRefer(dialog, request, respond, atMs);
      case 'NOTIFY':
        // A 481 would make some peers end the call (RFC 3261, 12.2.1.2).
        return this.#subscription === null ? respond(489) : this.#subscription.serve(dialog, request, transaction);
      default:
        return respond(501, this.identity.allowHeaders);
    }
  }

  #serveRefer(
    dialog: SipDialog,
    request: SipRequest,
    respond: (status: number, headers?: readonly SipHeader[]) => void,
    atMs: number,
  ): void {
    const target = referTargetOf(request);
    if (target === null) return respond(400);
    let isAccepted = false;
    const accept = (): ((status: number) => void) => {
      isAccepted = true;
      respond(202, this.identity.responseHeaders);
      const notifier = new ReferNotifier(this.identity, dialog, request.cseq);
      notifier.notify(100);
      return (status) => notifier.notify(status);
    };
    this.emit({ kind: 'refer', target, atMs, accept });
    if (!isAccepted) respond(603);
  }

  #serveOffer(dialog: SipDialog, request: SipRequest, transaction: ServerTransaction, atMs: number): void {
    const { core } = this;
    const isInvite = request.method === 'INVITE';
    // The peer's offer collides with a pending local offer (491), or with its own unanswered one (500; RFC 3261, 14.2;
    // RFC 3311, 5.2).
    if (this.#offer !== null && (isInvite || request.body.length > 0)) return core.servers.respond(transaction, { status: 491 });
    if (this.#peerOffer !== null || (isInvite && (this.phase === 'early' || this.#unacked2xx !== null))) {
      const retryAfter = { name: 'retry-after', value: String(Math.floor(core.random() * 11)) };
      return core.servers.respond(transaction, { status: 500, headers: [retryAfter] });
    }
    const timer = negotiateSessionTimer(request, this.identity.init.sessionTimer ?? null);
    if (timer.kind === 'too-small')
      return core.servers.respond(transaction, { status: 422, headers: [{ name: 'min-se', value: String(timer.minS) }] });
    const target = contactUri(request);
    if (target !== null) dialog.retarget(target);
    const sdp = sdpOf(request);
    const accept = (local: string): void => {
      if (sdp !== null || isInvite) this.localSdp = local;
      this.accept(transaction, request.cseq, sdp === null && !isInvite ? '' : local, timer, isInvite);
    };
    if (sdp === null && isInvite && this.offerSource !== undefined) {
      this.#peerOffer = transaction;
      const { answer: respond } = this.#createPeerOffer(transaction, (local) => {
        this.#isAnswerInAck = true;
        accept(local);
      });
      return this.offerSource.onRequest(respond);
    }
    // A request without an offer is a refresh or solicits a local offer. The last local SDP applies.
    if (sdp === null || this.listener === null) return accept(this.localSdp);
    this.#peerOffer = transaction;
    const offer = this.#createPeerOffer(transaction, accept);
    this.emit({ kind: 'offer', method: isInvite ? 'INVITE' : 'UPDATE', sdp, atMs, offer });
  }

  /** Creates the handle with which the listener answers the offer. It works once, and only while the offer is pending. */
  #createPeerOffer(transaction: ServerTransaction, accept: (sdp: string) => void): PeerOffer {
    const settle = (respond: () => void): void => {
      if (this.#peerOffer !== transaction || this.phase === 'over') return;
      this.#peerOffer = null;
      respond();
      this.#sendQueuedOffer();
    };
    return {
      answer: (sdp) => settle(() => accept(sdp)),
      reject: (status = 488) => settle(() => this.core.servers.respond(transaction, { status })),
    };
  }

  /**
   * Responds with 200 to the peer's INVITE or UPDATE. For an INVITE, the response is retransmitted until the ACK
   * arrives (RFC 3261, 13.3.1.4).
   */
  protected accept(transaction: ServerTransaction, cseq: number, sdp: string, timer: SessionTimerDecision, isInvite: boolean): void {
    const { identity, core } = this;
    const nowMs = core.clock.nowMs();
    // The session timer starts with the response (RFC 4028, 9).
    if (timer.kind === 'agreed') this.session = createSipSessionTimer(timer.intervalS, timer.refresher === 'uas', nowMs);
    const headers = [...identity.responseHeaders, ...sessionTimerHeaders(timer), ...(sdp === '' ? [] : sdpHeaders)];
    core.servers.respond(transaction, { status: 200, headers, body: sdp, toTag: this.localTag });
    if (isInvite) this.#unacked2xx = { transaction, cseq, repeat: start2xxRetransmission(nowMs, core.timers) };
    this.rearm();
  }

  /** Rejects the peer's pending offer, because the call is ending or the peer canceled it (RFC 3261, 15.1.2 and 9.2). */
  #rejectPeerOffer(): void {
    const peerOffer = this.#peerOffer;
    this.#peerOffer = null;
    if (peerOffer !== null) this.core.servers.respond(peerOffer, { status: 487 });
  }

  /** Handles the peer's CANCEL of a re-INVITE. The CANCEL itself already has its response. */
  onOfferCanceled(invite: ServerTransaction): void {
    if (this.#peerOffer !== invite) return;
    this.#rejectPeerOffer();
    this.#sendQueuedOffer();
  }

  /** Returns true if this is the expected ACK. */
  onAck(request: SipRequest, _atMs: number): boolean {
    if (this.#unacked2xx === null || request.cseq !== this.#unacked2xx.cseq) return false;
    this.#unacked2xx = null;
    this.rearm();
    if (this.#isAnswerInAck) this.offerSource?.onAnswer(sdpOf(request));
    this.#isAnswerInAck = false;
    this.#sendQueuedOffer();
    return true;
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
