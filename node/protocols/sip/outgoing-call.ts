// Handles an outgoing call (RFC 3261, 13.2, 9.1, 8.1.3). It retries the INVITE for challenges, redirects and a longer
// session interval, and handles reliable and unreliable provisional responses (RFC 3262). The first 2xx creates the
// dialog, and those from other forks get an ACK and a BYE (13.2.2.4). A CANCEL is sent as early as allowed.

import { isIP } from 'node:net';
import { succeeds } from '../../base/results.ts';
import { contentTypeOf, decliningAnswerTo, sdpOf } from './body.ts';
import { BaseSipCall, type EndedBy } from './call.ts';
import { responseContacts } from './codec/headers.ts';
import { headerOf, type SipResponse } from './codec/message.ts';
import { parseUri } from './codec/uri.ts';
import type { SipCore } from './core.ts';
import { derivedRequest } from './derived-request.ts';
import { contactUri, SipDialog } from './dialog.ts';
import { EarlyDialogs } from './early-dialogs.ts';
import { SipCallRoute } from './endpoint/call-route.ts';
import { noResponseFailure, responseFailure, sipCauseOf } from './failure.ts';
import type { AgentIdentity } from './identity.ts';
import type { SipHop } from './next-hop.ts';
import { newRequest } from './outgoing-request.ts';
import { headerLines } from './request-text.ts';
import { Stopwatch, unreadMs } from './stopwatch.ts';
import type { SipOutgoingRequest } from './transaction/client-transactions.ts';
import { NEVER, transactionTimeoutMs } from './transaction/machine.ts';
import { transmit } from './transmit.ts';
import type { InviteInit, NoResponseCause, SipOutgoingCall as OutgoingCallFace, SipFailure, SipFailureCause, SipTiming } from './types.ts';

/** Limits what a peer can make a call remember. Only the latest forks can be picked up. */
const RINGING_FORKS_MAX = 16;

const REDIRECTS_MAX = 5;
/** Maximum number of forks whose SDP is kept. More indicate a broken peer. */
const FORKS_MAX = 32;

export class SipDialingCall extends BaseSipCall implements OutgoingCallFace, SipHop {
  readonly direction = 'out';
  readonly from: string;
  readonly to: string;
  requestUri: string;
  routeLines: string;
  hopUri: string;

  readonly #headers: InviteInit['headers'];
  #invite: SipOutgoingRequest;
  #route: SipCallRoute | undefined;
  #earlyDialogs: EarlyDialogs | null = null;
  /** The tags of the forks that have sent a provisional response. */
  #ringingTags: readonly string[] = [];
  #earlySdp: string | null = null;
  /** SDP of unreliable provisional responses, by To tag. The first one of each fork is its answer (13.2.1). */
  #unreliableSdp: Map<string, string> | null = null;
  /** The body of the first ACK. Null while a delayed offer waits for its answer. */
  #ackSdp: string | null = '';
  #decliningAnswer = '';
  #abortFailure: SipFailure | null = null;
  #isTrying = false;
  #isCanceled = false;
  #cancelEndAtMs = NEVER;
  #redirectsLeft = REDIRECTS_MAX;
  /** Redirect targets not tried yet. */
  #targets: string[] | null = null;

  constructor(identity: AgentIdentity, init: InviteInit) {
    super(identity, identity.core.ids.callId(), init.dueMs ?? identity.core.clock.nowMs());
    this.#headers = init.headers;
    this.listener = init.onEvent;
    this.offers.source = init.offerSource;
    this.offers.localSdp = init.sdp;
    identity.delaysOffers = init.sdp === '';
    this.from = `${identity.fromAddress};tag=${this.localTag}`;
    this.to = `<${init.target}>`;
    this.requestUri = init.target;
    this.routeLines = identity.routeLines;
    this.hopUri = identity.init.outboundProxy ?? init.target;
    this.#invite = this.#newInvite(1);
  }

  /** Sends the INVITE. If `hasCapacity` is false, the call fails with 'overload' instead. */
  start(hasCapacity: boolean): void {
    if (hasCapacity) this.#send();
    else this.#failSoon('overload', 'too many calls');
  }

  /** Fails asynchronously, because the code that created the call does not have its reference yet. */
  #failSoon(cause: SipFailureCause, reason: string): void {
    this.#invite.isDropped = true;
    const { clock } = this.core;
    clock.at(clock.nowMs(), () => this.#fail(noResponseFailure(cause, reason, clock.nowMs(), this.startedAtMs)));
  }

  #newInvite(cseq: number): SipOutgoingRequest {
    const { identity } = this;
    const { localSdp, sessionTimer } = this.offers;
    const lines = headerLines(this.#headers) + sessionTimer.lines() + identity.inviteLines + identity.reliableLines;
    return newRequest('INVITE', cseq, lines, contentTypeOf(localSdp), localSdp, this.stopwatch);
  }

  get route(): SipCallRoute | undefined {
    this.#route?.noteNextHop(this.#invite.transaction?.path.remote.host);
    return this.#route;
  }

  #send(): void {
    this.#route = new SipCallRoute(this.hopUri);
    transmit(this.identity, this, this.#invite, this);
  }

  /** Retries the INVITE with the next CSeq in a new transaction (8.1.3.5). */
  #retry(request: SipOutgoingRequest): void {
    request.cseq++;
    request.transaction = null;
    this.#invite = request;
    this.#send();
  }

  override onResponse(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    if (request.method === 'CANCEL') return;
    if (request !== this.#invite) {
      if (request.method === 'PRACK') return this.#earlyDialogs?.onResponse(request, response);
      return super.onResponse(request, response, atMs);
    }
    const { status } = response;
    if (this.phase === 'early') this.route?.noteResponse(response);
    if (this.phase !== 'early') this.#onExtra2xx(request, response, atMs);
    else if (status < 200) this.#onProvisional(response, atMs);
    else if (status < 300) this.#onSuccessResponse(request, response, atMs);
    else this.#onFailureResponse(request, response, atMs);
  }

  override onNoResponse(request: SipOutgoingRequest, cause: NoResponseCause, detail: string, atMs: number): void {
    if (request.method === 'CANCEL' || request.method === 'PRACK') return;
    if (request !== this.#invite) return super.onNoResponse(request, cause, detail, atMs);
    if (this.phase !== 'early') return;
    if (this.#tryNextTarget()) return;
    this.#fail(noResponseFailure(this.#isCanceled ? 'cancelled' : cause, detail, atMs, this.startedAtMs));
  }

  #onProvisional(response: SipResponse, atMs: number): void {
    const { status } = response;
    if (this.#isCanceled) return this.#sendCancel();
    if (status === 100 && !this.#isTrying) this.emit({ kind: 'trying', atMs });
    this.#isTrying = true;
    if (status === 100) return;
    const isReliable = headerOf(response, 'rseq') !== undefined && response.toTag !== '';
    if (isReliable) {
      this.#earlyDialogs ??= new EarlyDialogs(this.identity, this);
      if (!this.#earlyDialogs.acknowledge(response, this.#invite.cseq)) return;
    }
    const sdp = sdpOf(response);
    if (this.#ringingTags.length === 0) this.#ringingTags = [response.toTag];
    else if (!this.#ringingTags.includes(response.toTag))
      this.#ringingTags = [...this.#ringingTags, response.toTag].slice(-RINGING_FORKS_MAX);
    if (isReliable && sdp !== null) this.#earlySdp = sdp;
    else if (sdp !== null) {
      this.#unreliableSdp ??= new Map();
      if (this.#unreliableSdp.size < FORKS_MAX && !this.#unreliableSdp.has(response.toTag)) this.#unreliableSdp.set(response.toTag, sdp);
    }
    this.emit({ kind: 'ringing', status, isReliable, sdp, ...this.stopwatch.read(atMs) });
    // The peer may hold back its answer until it has the PRACK.
    if (isReliable) this.stopwatch.addLateness(unreadMs(this.core, atMs));
  }

  #onSuccessResponse(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    this.#ringingTags = [];
    const dialog = this.#earlyDialogs?.dialogFor(response.toTag) ?? null;
    if (dialog === null) this.dialog = new SipDialog(this, response, this.requestUri);
    else {
      this.dialog = dialog;
      dialog.retarget(contactUri(response) ?? dialog.requestUri);
    }
    this.phase = 'established';
    this.#cancelEndAtMs = NEVER;
    if (request.body === '') {
      this.#ackSdp = null;
      this.#decliningAnswer = decliningAnswerTo(response);
    }
    this.acknowledge(request.cseq);
    this.identity.credentials.renew(request, response);
    const sdp = sdpOf(response) ?? this.#earlySdp ?? this.#unreliableSdp?.get(response.toTag) ?? null;
    if (this.#isCanceled) return this.#abortEstablished(response, 'cancelled', atMs);
    if (sdp === null) return this.#abortEstablished(response, 'protocol', atMs, 'answered without a session description');
    if (this.identity.sessionS !== null) {
      this.offers.sessionTimer.applyResponse(response, atMs, false);
      this.offers.sessionTimer.peerAllowsUpdate = headerOf(response, 'allow')?.includes('UPDATE') ?? false;
    }
    this.rearm();
    this.emit({ kind: 'answered', status: response.status, sdp, ...this.stopwatch.read(atMs) });
  }

  answerOffer(sdp: string): void {
    if (this.#ackSdp !== null) return;
    this.#ackSdp = sdp;
    this.offers.localSdp = sdp;
    this.acknowledge(this.#invite.cseq);
  }

  protected override acknowledge(cseq: number): void {
    const sdp = cseq === this.#invite.cseq ? this.#ackSdp : '';
    if (sdp !== null) super.acknowledge(cseq, sdp);
  }

  protected override bye(by: EndedBy, reason: string): void {
    this.answerOffer(this.#decliningAnswer);
    super.bye(by, reason);
  }

  /** Hangs up an unwanted established call immediately, and reports it as failed. */
  #abortEstablished(response: SipResponse, cause: SipFailureCause, atMs: number, reason = response.reason): void {
    this.#abortFailure = { ...responseFailure(response, cause, atMs, this.startedAtMs), reason };
    this.bye('local', '');
  }

  override endEvent(atMs: number, timing: SipTiming | null) {
    return this.#abortFailure === null ? super.endEvent(atMs, timing) : ({ kind: 'failed', ...this.#abortFailure } as const);
  }

  /** Handles a further 2xx: a retransmission whose ACK was lost, or a response from another fork. */
  #onExtra2xx(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    if (response.status < 200 || response.status >= 300) return;
    if (response.toTag === this.dialog?.remoteTag) super.onResponse(request, response, atMs);
    else this.identity.terminateUnwantedDialog(response);
  }

  #onFailureResponse(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    const { status } = response;
    if (!this.#isCanceled) {
      if (this.identity.credentials.learn(request, response)) return this.#retry(request);
      if (status === 422 && this.identity.sessionS !== null && this.offers.sessionTimer.lengthen(response)) {
        const next = this.#newInvite(request.cseq);
        next.challenges = request.challenges;
        return this.#retry(next);
      }
      if (status < 400) this.#addTargets(response);
      if (status < 600 && this.#tryNextTarget()) return;
    }
    let cause = this.#isCanceled ? 'cancelled' : sipCauseOf(status, request.challenges > 0);
    if (status < 400 && this.#redirectsLeft < 0) cause = 'redirect-limit';
    this.#fail(responseFailure(response, cause, atMs, this.startedAtMs));
  }

  /** Adds redirect targets in order of q-value (8.1.3.4). */
  #addTargets(response: SipResponse): void {
    const contacts = responseContacts(response).toSorted((one, other) => other.q - one.q);
    this.#targets = [...contacts.map(({ uri }) => uri), ...(this.#targets ?? [])];
  }

  #tryNextTarget(): boolean {
    const target = this.#targets?.shift();
    if (target === undefined || this.#isCanceled || --this.#redirectsLeft < 0) return false;
    this.requestUri = target;
    if (this.identity.init.outboundProxy === null || isDirect(this.core, target)) {
      this.hopUri = target;
      this.routeLines = '';
    }
    this.#retry(this.#newInvite(this.#invite.cseq));
    return true;
  }

  #fail(failure: SipFailure): void {
    this.finish({ kind: 'failed', ...failure });
  }

  override hangUp(): void {
    if (this.phase === 'established') return this.bye('local', '');
    if (this.phase !== 'early' || this.#isCanceled) return;
    this.#isCanceled = true;
    const { transaction } = this.#invite;
    if (transaction?.state === 'proceeding') this.#sendCancel();
    else if (transaction === null) {
      // The next hop is still being resolved, so the INVITE has not been sent and never will be.
      this.#failSoon('cancelled', 'not sent');
    }
  }

  /** Sends the CANCEL once, and only after a provisional response (9.1). */
  #sendCancel(): void {
    const { transaction } = this.#invite;
    if (this.#cancelEndAtMs !== NEVER || transaction === null) return;
    const { clients, clock, timers } = this.core;
    const text = derivedRequest(transaction.text, 'CANCEL', null);
    const nowMs = clock.nowMs();
    const cancel = newRequest('CANCEL', this.#invite.cseq, '', '', '', new Stopwatch(this.core));
    clients.start(transaction.key, text, transaction.path, this, cancel, transaction.recorder);
    this.#cancelEndAtMs = nowMs + transactionTimeoutMs(timers);
    this.rearm();
  }

  override wakeAtMs(): number {
    return Math.min(super.wakeAtMs(), this.#cancelEndAtMs);
  }

  override onWake(nowMs: number): void {
    if (this.#cancelEndAtMs > nowMs) return super.onWake(nowMs);
    // A canceled INVITE with no final response counts as canceled (9.1).
    if (this.#invite.transaction !== null) this.core.clients.abandon(this.#invite.transaction);
    this.#fail(noResponseFailure('cancelled', 'no final response', nowMs, this.startedAtMs));
  }

  override dialogWith(remoteTag: string): SipDialog | null {
    return super.dialogWith(remoteTag) ?? this.#earlyDialogs?.dialogFor(remoteTag) ?? null;
  }

  override hasDialogWith(remoteTag: string): boolean {
    return super.hasDialogWith(remoteTag) || (this.phase === 'early' && this.#ringingTags.includes(remoteTag));
  }

  /** A fork may still send a 2xx. The agent's identity takes over the transaction, so that the call can be freed. */
  override drop(): void {
    super.drop();
    this.#invite.isDropped = true;
    const { transaction } = this.#invite;
    if (transaction !== null && transaction.owner === this) this.core.clients.handOver(transaction, this.identity);
  }
}

/**
 * A redirect to an allowed IP address is followed directly. A hostname goes through the proxy, which may be the only
 * one able to resolve it.
 */
function isDirect(core: SipCore, target: string): boolean {
  const uri = parseUri(target);
  return uri?.kind === 'sip' && isIP(uri.host) !== 0 && succeeds(() => core.admit(uri.host, uri.port ?? 5060));
}
