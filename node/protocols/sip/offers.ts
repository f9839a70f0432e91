// The offers of one call, which go one at a time in either direction (RFC 3261, 14; RFC 3311). A local offer waits for
// its turn and is retried after glare (14.1), a peer's offer is passed to the listener (14.2), and the 2xx for an INVITE
// is retransmitted until its ACK (13.3.1.4). A session refresh is an offer too (RFC 4028, 10).

import { contentTypeOf, sdpHeaders, sdpOf } from './body.ts';
import { parseSipRetryAfter } from './codec/headers.ts';
import { headerOf, type SipRequest, type SipResponse } from './codec/message.ts';
import type { SipCore } from './core.ts';
import { contactUri, type SipDialog } from './dialog.ts';
import type { AgentIdentity } from './identity.ts';
import { INTERVAL_S_MIN, negotiateSessionTimer, SessionTimer, type SessionTimerDecision, sessionTimerHeaders } from './session-timer.ts';
import type { SipOutgoingRequest } from './transaction/client-transactions.ts';
import { NEVER } from './transaction/machine.ts';
import { type Retransmission, retransmissionWakeAtMs, startRetransmission, stepRetransmission } from './transaction/retransmission.ts';
import type { ServerTransaction } from './transaction/server-transactions.ts';
import type { OfferSource, PeerOffer, SipCall, SipCallEvent } from './types.ts';

/** Retry delay for a refresh that was rejected or blocked. It is longer than the glare backoff, and short relative to 90 s. */
const REFRESH_RETRY_MS = 5000;
/** Consecutive collisions after which the rejection is treated as final. */
const GLARE_RETRIES_MAX = 10;
/** Maximum Retry-After for an offer collision (14.2). A longer one indicates a server problem and is reported. */
const GLARE_RETRY_AFTER_S_MAX = 10;

/** What the offers need of their call. call.ts describes the members. */
export interface OfferingCall extends Pick<SipCall, 'direction' | 'state'> {
  readonly identity: AgentIdentity;
  readonly localTag: string;
  sendRequest(method: string, lines: string, contentType: string, body: string, isRefresh: boolean): SipOutgoingRequest;
  reportResponse(request: SipOutgoingRequest, response: SipResponse, atMs: number): void;
  emit(event: SipCallEvent): void;
  rearm(): void;
  onNoAck(atMs: number): void;
}

export class CallOffers {
  readonly sessionTimer: SessionTimer;
  source: OfferSource | undefined;
  /** The last local SDP, whether offer or answer. */
  localSdp = '';
  /** The local re-INVITE or UPDATE that awaits its response. */
  pending: SipOutgoingRequest | null = null;
  readonly #call: OfferingCall;
  readonly #core: SipCore;
  /** An offer to send once no other is in progress. */
  #queued: { readonly method: string; readonly sdp: string } | null = null;
  #glareAtMs = NEVER;
  /** Number of consecutive offers that collided with one from the peer. */
  #glareCount = 0;
  /** The peer's unanswered re-INVITE or UPDATE. */
  #peerOffer: ServerTransaction | null = null;
  /** The local 2xx to the peer's INVITE, kept until its ACK arrives. */
  #unacked2xx: { readonly transaction: ServerTransaction; readonly cseq: number; readonly repeat: Retransmission } | null = null;
  /** That 2xx has an offer from `source`. */
  #isAnswerInAck = false;

  constructor(call: OfferingCall) {
    this.#call = call;
    this.#core = call.identity.core;
    this.sessionTimer = new SessionTimer(call.identity.sessionS);
  }

  wakeAtMs(): number {
    const repeatAtMs = this.#unacked2xx === null ? NEVER : retransmissionWakeAtMs(this.#unacked2xx.repeat);
    return Math.min(this.#glareAtMs, this.sessionTimer.refreshAtMs, repeatAtMs);
  }

  onWake(nowMs: number): void {
    const { sessionTimer } = this;
    if (this.#glareAtMs <= nowMs) {
      this.#glareAtMs = NEVER;
      this.#sendQueued();
    }
    if (sessionTimer.refreshAtMs <= nowMs) {
      // Retries until a refresh is accepted, which starts a new session.
      sessionTimer.refreshAtMs = nowMs + REFRESH_RETRY_MS;
      const method = sessionTimer.refreshMethod;
      this.send(method, method === 'UPDATE' ? '' : this.localSdp, true);
    }
    const unacked = this.#unacked2xx;
    if (unacked === null) return;
    const action = stepRetransmission(unacked.repeat, nowMs);
    if (action === 'send') this.#core.servers.retransmit(unacked.transaction);
    if (action !== 'give-up') return;
    this.#unacked2xx = null;
    this.#call.onNoAck(nowMs);
  }

  /** The call is ending, so the peer's pending offer is rejected (RFC 3261, 15.1.2). */
  stop(): void {
    this.sessionTimer.stop();
    this.#glareAtMs = NEVER;
    this.#rejectPeerOffer();
  }

  drop(): void {
    this.source = undefined;
    if (this.pending !== null) this.pending.isDropped = true;
    if (this.#peerOffer !== null) this.#core.servers.abandon(this.#peerOffer);
  }

  // Local offers.

  /** Queued offers are merged. A re-INVITE can replace an UPDATE, but not the reverse. */
  #queue(method: string, sdp: string): void {
    this.#queued = { method: this.#queued?.method === 'INVITE' ? 'INVITE' : method, sdp };
  }

  #sendQueued(): void {
    if (this.#queued !== null) this.send(this.#queued.method, this.#queued.sdp);
  }

  reinvite(sdp: string): void {
    this.#queue('INVITE', sdp);
    this.#sendQueued();
  }

  /** Sends the offer, or queues it while another exchange is in progress. A refresh is never queued. */
  send(method: string, body: string, isRefresh = false): void {
    const call = this.#call;
    if (call.state() !== 'established') return;
    if (this.#glareAtMs !== NEVER || this.pending !== null || this.#peerOffer !== null || this.#unacked2xx !== null) {
      if (body !== '' && !isRefresh) this.#queue(method, body);
      return;
    }
    if (body === this.#queued?.sdp) this.#queued = null;
    this.pending = call.sendRequest(method, call.identity.inviteLines + this.sessionTimer.lines(), contentTypeOf(body), body, isRefresh);
  }

  /** Takes the final response to the pending offer. */
  onResponse(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    const call = this.#call;
    const isEstablished = call.state() === 'established';
    this.pending = null;
    if (response.status < 300) {
      if (request.body !== '') this.localSdp = request.body;
      if (isEstablished) this.sessionTimer.applyResponse(response, atMs, request.isRefresh);
      this.#glareCount = 0;
      call.identity.credentials.renew(request, response);
      call.reportResponse(request, response, atMs);
    } else if (isEstablished) this.#onRejected(request, response, atMs);
    this.#sendQueued();
    call.rearm();
  }

  #onRejected(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    const { method, body, isRefresh } = request;
    const waitMs = !isRefresh && body !== '' && this.#glareCount < GLARE_RETRIES_MAX ? this.#glareWaitMs(response) : null;
    if (waitMs !== null) {
      this.#glareCount++;
      this.#glareAtMs = atMs + waitMs;
      return this.#queue(method, this.#queued?.sdp ?? body);
    }
    this.#glareCount = 0;
    if (response.status === 422 && this.sessionTimer.lengthen(response)) this.send(method, body, isRefresh);
    else this.#call.reportResponse(request, response, atMs);
  }

  /** Returns null unless the offer collided with one that was in flight (491) or still unanswered (500 with Retry-After). */
  #glareWaitMs(response: SipResponse): number | null {
    const { random, timers } = this.#core;
    // The owner of the Call-ID waits longer, so that the retries do not collide again.
    const isOwner = this.#call.direction === 'out';
    if (response.status === 491) return (isOwner ? 2100 : 0) + Math.floor(random() * (isOwner ? 191 : 201)) * 10;
    const seconds = response.status === 500 ? parseSipRetryAfter(headerOf(response, 'retry-after') ?? '') : null;
    return seconds === null || seconds > GLARE_RETRY_AFTER_S_MAX ? null : Math.max(timers.t1Ms, seconds * 1000);
  }

  // The peer's offers.

  /** Serves a re-INVITE or an UPDATE. */
  serve(dialog: SipDialog, request: SipRequest, transaction: ServerTransaction, atMs: number, hasListener: boolean): void {
    const call = this.#call;
    const { servers, random } = this.#core;
    const isInvite = request.method === 'INVITE';
    // The offer collides with a pending local one (491), or with the peer's own unanswered one (500; RFC 3311, 5.2).
    if (this.pending !== null && (isInvite || request.body.length > 0)) return servers.respond(transaction, { status: 491 });
    if (this.#peerOffer !== null || (isInvite && (call.state() === 'early' || this.#unacked2xx !== null)))
      return servers.respond(transaction, { status: 500, headers: [{ name: 'retry-after', value: String(Math.floor(random() * 11)) }] });
    const timer = negotiateSessionTimer(request, call.identity.sessionS);
    if (timer.kind === 'too-small')
      return servers.respond(transaction, { status: 422, headers: [{ name: 'min-se', value: String(INTERVAL_S_MIN) }] });
    const target = contactUri(request);
    if (target !== null) dialog.retarget(target);
    const sdp = sdpOf(request);
    const accept = (local: string): void => this.accept(transaction, request.cseq, local, timer);
    if (sdp === null && isInvite && this.source !== undefined) {
      const { answer } = this.#awaitListener(transaction, (local) => {
        this.#isAnswerInAck = true;
        accept(local);
      });
      return this.source.onRequest(answer);
    }
    if (sdp === null && !isInvite) return accept('');
    // A re-INVITE without an offer is a refresh or solicits a local offer. The last local SDP applies.
    if (sdp === null || !hasListener) return accept(this.localSdp);
    call.emit({ kind: 'offer', method: isInvite ? 'INVITE' : 'UPDATE', sdp, atMs, offer: this.#awaitListener(transaction, accept) });
  }

  /** Returns the handle with which the listener responds. It works once, and only while the request is pending. */
  #awaitListener(transaction: ServerTransaction, accept: (sdp: string) => void): PeerOffer {
    this.#peerOffer = transaction;
    const settle = (respond: () => void): void => {
      if (this.#peerOffer !== transaction || this.#call.state() === 'over') return;
      this.#peerOffer = null;
      respond();
      this.#sendQueued();
    };
    return {
      answer: (sdp) => settle(() => accept(sdp)),
      reject: () => settle(() => this.#core.servers.respond(transaction, { status: 488 })),
    };
  }

  /** Responds with 200 to the peer's INVITE or UPDATE. The session timer starts with the response (RFC 4028, 9). */
  accept(transaction: ServerTransaction, cseq: number, sdp: string, timer: SessionTimerDecision): void {
    const { identity, localTag } = this.#call;
    const { clock, servers, timers } = this.#core;
    const nowMs = clock.nowMs();
    if (sdp !== '') this.localSdp = sdp;
    if (timer.kind === 'agreed') this.sessionTimer.start(timer.intervalS, timer.refresher === 'uas', nowMs);
    const headers = [...identity.responseHeaders, ...sessionTimerHeaders(timer), ...(sdp === '' ? [] : sdpHeaders)];
    servers.respond(transaction, { status: 200, headers, body: sdp, toTag: localTag });
    if (transaction.isInvite) this.#unacked2xx = { transaction, cseq, repeat: startRetransmission(nowMs, timers) };
    this.#call.rearm();
  }

  #rejectPeerOffer(): void {
    const peerOffer = this.#peerOffer;
    this.#peerOffer = null;
    if (peerOffer !== null) this.#core.servers.respond(peerOffer, { status: 487 });
  }

  /** Handles the peer's CANCEL of a re-INVITE, which already has its response (RFC 3261, 9.2). */
  onCanceled(invite: ServerTransaction): void {
    if (this.#peerOffer !== invite) return;
    this.#rejectPeerOffer();
    this.#sendQueued();
  }

  /** Returns true if this is the expected ACK. */
  onAck(request: SipRequest): boolean {
    if (request.cseq !== this.#unacked2xx?.cseq) return false;
    this.#unacked2xx = null;
    this.#call.rearm();
    if (this.#isAnswerInAck) this.source?.onAnswer(sdpOf(request));
    this.#isAnswerInAck = false;
    this.#sendQueued();
    return true;
  }
}
