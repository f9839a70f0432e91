// Maintains a binding at a registrar (RFC 3261, 10.2): creates it, refreshes it after a fraction of the granted time,
// and removes it. Challenges, 423 and redirects are followed; any other failure is reported and not retried until
// `refresh` is called. Incoming calls use the binding's connection, so the agent registers again if that breaks.

import type { TimerEntry } from '../base/clock.ts';
import { contactsOf, numberHeader } from '../wire/sip/headers.ts';
import type { SipResponse } from '../wire/sip/message.ts';
import { parseUri } from '../wire/sip/uri.ts';
import { isSameUri } from '../wire/sip/uri-compare.ts';
import type { ClientOwner, OutgoingRequest } from './client-transactions.ts';
import type { Bound } from './core.ts';
import { causeOf, failureOf, silence } from './failure.ts';
import type { Identity } from './identity.ts';
import { startKeepAlive, stopKeepAlive } from './keep-alive.ts';
import { newRequest } from './outgoing-request.ts';
import type { Path } from './path.ts';
import { type Hop, transmit } from './transmit.ts';
import type { NoResponseCause, RegisterInit, Registration, SipFailure } from './types.ts';

const REFRESH_SHARE = 0.8;
/** Maximum number of redirects and 423 responses in one attempt. */
const DETOURS_MAX = 5;
/** A restarting registrar drops all connections at once, so re-registrations are spread over this time. */
const RETURN_WITHIN_MS = 2000;

export class AgentRegistration implements Registration, ClientOwner, Hop, Bound {
  readonly callId: string;
  readonly from: string;
  readonly to: string;
  readonly routeLines: string;
  requestUri: string;
  hopUri: string;
  readonly #identity: Identity;
  readonly #init: RegisterInit;
  #state: 'registering' | 'registered' | 'failed' | 'unregistering' | 'unregistered' = 'registering';
  #expiresS: number;
  #cseq = 0;
  #isRefresh = false;
  #detoursLeft = DETOURS_MAX;
  #pending: OutgoingRequest | null = null;
  /** `unregister` was called while a request was pending. */
  #isLeaving = false;
  #timer: TimerEntry | null = null;
  /** The path over which the binding was made. */
  #path: Path | null = null;

  constructor(identity: Identity, init: RegisterInit) {
    const { core } = identity;
    this.#identity = identity;
    this.#init = init;
    this.callId = core.ids.callId();
    this.from = `${identity.fromAddress};tag=${core.ids.tag()}`;
    this.to = `<${identity.init.aor}>`;
    this.routeLines = identity.routeLines;
    this.requestUri = init.registrar;
    this.hopUri = identity.init.outboundProxy ?? init.registrar;
    this.#expiresS = init.expiresS;
    this.#start(init.dueMs ?? core.clock.nowMs());
  }

  state() {
    return this.#state;
  }

  refresh(): void {
    if (this.#pending !== null || this.#state === 'unregistered' || this.#state === 'unregistering') return;
    this.#isRefresh = this.#state === 'registered';
    this.#start(this.#identity.core.clock.nowMs());
  }

  unregister(): void {
    if (this.#state === 'unregistered' || this.#state === 'unregistering') return;
    if (this.#pending !== null) {
      this.#isLeaving = true;
      return;
    }
    this.#state = 'unregistering';
    this.#start(this.#identity.core.clock.nowMs());
  }

  drop(): void {
    this.#disarm();
    if (this.#pending !== null) this.#pending.isDropped = true;
    this.#state = 'unregistered';
  }

  #disarm(): void {
    if (this.#timer !== null) this.#identity.core.clock.cancel(this.#timer);
    this.#timer = null;
    this.#bindTo(null);
  }

  #bindTo(path: Path | null): void {
    const { core } = this.#identity;
    const { bound } = core;
    if (this.#path !== null) {
      const others = bound.get(this.#path);
      others?.delete(this);
      if (others?.size === 0) {
        bound.delete(this.#path);
        stopKeepAlive(core, this.#path);
      }
    }
    this.#path = path;
    if (path === null) return;
    const sharers = bound.get(path);
    if (sharers === undefined) bound.set(path, new Set([this]));
    else sharers.add(this);
    if (sharers === undefined && !path.isReliable) startKeepAlive(core, path);
  }

  onPathLost(): void {
    const { clock, random } = this.#identity.core;
    this.#disarm();
    this.#refreshAt(clock.nowMs() + random() * RETURN_WITHIN_MS);
  }

  #refreshAt(atMs: number): void {
    this.#timer = this.#identity.core.clock.at(atMs, () => {
      this.#timer = null;
      this.refresh();
    });
  }

  #start(startedAtMs: number): void {
    this.#disarm();
    if (this.#state !== 'unregistering') this.#state = 'registering';
    this.#detoursLeft = DETOURS_MAX;
    this.#send(startedAtMs, 0);
  }

  #send(startedAtMs: number, challenges: number): void {
    const identity = this.#identity;
    const expiresS = this.#state === 'unregistering' ? 0 : this.#expiresS;
    const lines = `Contact: <${identity.contactUri}>;expires=${expiresS}\r\nExpires: ${expiresS}\r\n${identity.lines}`;
    const request = newRequest('REGISTER', ++this.#cseq, lines, '', '', startedAtMs);
    request.challenges = challenges;
    this.#pending = request;
    transmit(identity.core, identity.port, this, request, identity.credentials('REGISTER', this.requestUri, ''), this);
  }

  onResponse(request: OutgoingRequest, response: SipResponse, atMs: number): void {
    if (request !== this.#pending || request.isDropped || response.status < 200) return;
    const { status } = response;
    const { startedAtMs } = request;
    if (this.#follow(request, response)) return this.#send(startedAtMs, request.challenges);
    this.#pending = null;
    if (this.#state === 'unregistering') return this.#gone(atMs, atMs - startedAtMs, status);
    if (status >= 300) this.#fail(failureOf(response, causeOf(status, request.challenges > 0), atMs, startedAtMs));
    else this.#succeed(request, response, atMs);
    if (this.#isLeaving) this.unregister();
  }

  /** Returns true if the request should be retried with modifications. */
  #follow(request: OutgoingRequest, response: SipResponse): boolean {
    const { status } = response;
    if (status === 401 || status === 407) return this.#identity.learnChallenge(request, response);
    if (this.#detoursLeft-- <= 0) return false;
    if (status === 423) {
      const minS = numberHeader(response, 'min-expires');
      if (typeof minS !== 'number' || minS <= this.#expiresS) return false;
      this.#expiresS = minS;
      return true;
    }
    if (status < 300 || status >= 400) return false;
    const contacts = contactsOf(response);
    const next = contacts === null || contacts === '*' ? undefined : contacts[0]?.uri;
    if (next === undefined) return false;
    this.requestUri = next;
    if (this.#identity.init.outboundProxy === null) this.hopUri = next;
    return true;
  }

  #succeed(request: OutgoingRequest, response: SipResponse, atMs: number): void {
    this.#identity.noteSuccess(request, response);
    const expiresS = this.#granted(response);
    const { challenges, startedAtMs } = request;
    const isRefresh = this.#isRefresh;
    this.#state = 'registered';
    if (!this.#isLeaving) {
      this.#refreshAt(atMs + expiresS * 1000 * (this.#init.refreshShare ?? REFRESH_SHARE));
      this.#bindTo(request.transaction?.path ?? null);
    }
    this.#init.onState({ kind: 'registered', atMs, responseMs: atMs - startedAtMs, expiresS, isRefresh, challenges });
  }

  /** Returns the granted lifetime in seconds: from the agent's Contact, or else from Expires, or else as requested (10.2.4). */
  #granted(response: SipResponse): number {
    const contacts = contactsOf(response);
    const own = parseUri(this.#identity.contactUri);
    const list = contacts === null || contacts === '*' ? [] : contacts;
    const binding = list.find(({ uri }) => {
      const bound = parseUri(uri);
      return own !== null && bound !== null && isSameUri(own, bound);
    });
    const header = numberHeader(response, 'expires');
    return Math.max(1, binding?.expiresSeconds ?? (typeof header === 'number' ? header : this.#expiresS));
  }

  onNoResponse(request: OutgoingRequest, cause: NoResponseCause, detail: string, atMs: number): void {
    if (request !== this.#pending || request.isDropped) return;
    this.#pending = null;
    if (this.#state === 'unregistering') return this.#gone(atMs, atMs - request.startedAtMs, null);
    this.#fail(silence(cause, detail, atMs, request.startedAtMs));
    if (this.#isLeaving) this.#gone(atMs, atMs - request.startedAtMs, null);
  }

  #fail(failure: SipFailure): void {
    const isRefresh = this.#isRefresh;
    this.#state = 'failed';
    this.#init.onState({ kind: 'failed', isRefresh, ...failure });
  }

  #gone(atMs: number, responseMs: number, status: number | null): void {
    this.#state = 'unregistered';
    this.#disarm();
    this.#init.onState({ kind: 'unregistered', atMs, responseMs, status });
  }
}
