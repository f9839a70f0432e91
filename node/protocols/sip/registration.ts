// Maintains a binding at a registrar (RFC 3261, 10.2): creates it, refreshes it after a fraction of the granted time,
// and removes it. Challenges, 423 and redirects are followed; any other failure is reported and not retried until
// `refresh` is called. Incoming calls use the binding's connection, so the agent registers again if that breaks.

import type { TimerEntry, TimerKind } from '../../base/clock.ts';
import type { RegistrationBinding } from '../calls/types.ts';
import { numberHeader, responseContacts } from './codec/headers.ts';
import type { SipResponse } from './codec/message.ts';
import { parseUri } from './codec/uri.ts';
import { isSameUri } from './codec/uri-compare.ts';
import type { PathBinding } from './core.ts';
import { noResponseFailure, responseFailure, sipCauseOf } from './failure.ts';
import type { AgentIdentity } from './identity.ts';
import type { SipHop } from './next-hop.ts';
import { newRequest } from './outgoing-request.ts';
import type { SipPath } from './path.ts';
import { Stopwatch } from './stopwatch.ts';
import type { ClientTransactionOwner, SipOutgoingRequest } from './transaction/client-transactions.ts';
import { transmit } from './transmit.ts';
import { AgentKeepAlive, startKeepAlive, stopKeepAlive } from './transport/keep-alive.ts';
import type { NoResponseCause, SipFailure, SipRegisterInit } from './types.ts';

const REFRESH_FRACTION = 0.8;
/** The refresh of a shorter binding does not wait its turn after a stall, because the binding could expire meanwhile. */
const SPACED_EXPIRES_S_MIN = 10;
/** Maximum number of redirects and 423 responses in one attempt. */
const RETRIES_MAX = 5;
/** A restarting registrar drops all connections at once, so re-registrations are spread over this time. */
const REREGISTER_JITTER_MS = 2000;

export class AgentRegistration implements RegistrationBinding, ClientTransactionOwner, SipHop, PathBinding {
  readonly callId: string;
  readonly from: string;
  readonly to: string;
  readonly routeLines: string;
  requestUri: string;
  hopUri: string;
  readonly #identity: AgentIdentity;
  #init: SipRegisterInit;
  #state: ReturnType<RegistrationBinding['state']> = 'registering';
  #expiresS: number;
  #cseq = 0;
  #isRefresh = false;
  #retriesLeft = RETRIES_MAX;
  #pending: SipOutgoingRequest | null = null;
  /** `unregister` was called while a request was pending. */
  #isLeaving = false;
  #timer: TimerEntry | null = null;
  /** The path over which the binding was made. */
  #path: SipPath | null = null;
  #keepAlive: AgentKeepAlive | null = null;

  constructor(identity: AgentIdentity, init: SipRegisterInit) {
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
    this.#start(init.dueMs);
  }

  state() {
    return this.#state;
  }

  refresh(dueMs?: number): void {
    if (this.#pending !== null || this.#state === 'unregistered' || this.#state === 'unregistering') return;
    this.#isRefresh = this.#state === 'registered';
    this.#start(dueMs);
  }

  unregister(): void {
    if (this.#state === 'unregistered' || this.#state === 'unregistering') return;
    if (this.#pending !== null) {
      this.#isLeaving = true;
      this.#stopKeepAlive();
      return;
    }
    this.#state = 'unregistering';
    this.#start();
  }

  drop(): void {
    this.#disarm();
    if (this.#pending !== null) this.#pending.isDropped = true;
    this.#state = 'unregistered';
    // An unanswered REGISTER must not keep the listener's session in memory.
    this.#init = { ...this.#init, onState: () => {} };
  }

  #disarm(): void {
    this.#cancelRefresh();
    this.#bindTo(null);
    this.#stopKeepAlive();
  }

  #cancelRefresh(): void {
    if (this.#timer !== null) this.#identity.core.clock.cancel(this.#timer);
    this.#timer = null;
  }

  #stopKeepAlive(): void {
    this.#keepAlive?.stop();
    this.#keepAlive = null;
  }

  #bindTo(path: SipPath | null): void {
    const { core } = this.#identity;
    const { bindings } = core;
    if (this.#path !== null) {
      const remaining = bindings.get(this.#path);
      remaining?.delete(this);
      if (remaining?.size === 0) {
        bindings.delete(this.#path);
        stopKeepAlive(core, this.#path);
      }
    }
    this.#path = path;
    if (path === null) return;
    if (path !== this.#keepAlive?.path) this.#stopKeepAlive();
    bindings.set(path, (bindings.get(path) ?? new Set<PathBinding>()).add(this));
    const { keepAlive, registrar } = this.#init;
    if (keepAlive !== undefined) this.#keepAlive ??= new AgentKeepAlive(this.#identity, path, registrar, keepAlive, this);
    else if (!path.isReliable && !core.keepAlives.has(path)) startKeepAlive(core, path);
  }

  onPathLost(): void {
    const { clock, random } = this.#identity.core;
    this.#disarm();
    this.#refreshAt(clock.nowMs() + random() * REREGISTER_JITTER_MS, 'load');
    this.#init.onState({ kind: 'lost', atMs: clock.nowMs() });
  }

  #refreshAt(atMs: number, kind: TimerKind | undefined): void {
    this.#cancelRefresh();
    this.#timer = this.#identity.core.clock.at(atMs, () => this.refresh(atMs), kind);
  }

  #start(dueMs?: number): void {
    this.#cancelRefresh();
    this.#bindTo(null);
    // Keep-alives continue during a refresh. Otherwise, frequent refreshes would cancel each one before its timeout.
    if (this.#state === 'unregistering') this.#stopKeepAlive();
    else this.#state = 'registering';
    this.#retriesLeft = RETRIES_MAX;
    this.#send(new Stopwatch(this.#identity.core, dueMs), 0);
  }

  #send(stopwatch: Stopwatch, challenges: number): void {
    const identity = this.#identity;
    const expiresS = this.#state === 'unregistering' ? 0 : this.#expiresS;
    const { flow } = identity.port;
    // With these, the binding of a new connection replaces that of the previous one (RFC 5626, 4.2).
    const parameters = flow === undefined ? '' : `;+sip.ice;reg-id=1;+sip.instance="<urn:uuid:${flow.instanceId}>"`;
    const supported = flow === undefined ? '' : 'Supported: path, outbound\r\n';
    const contact = `<${identity.contactUri}>${parameters};expires=${expiresS}`;
    const lines = `Contact: ${contact}\r\nExpires: ${expiresS}\r\n${supported}${identity.lines}`;
    const request = newRequest('REGISTER', ++this.#cseq, lines, '', '', stopwatch);
    request.challenges = challenges;
    this.#pending = request;
    transmit(identity, this, request, this);
  }

  onResponse(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    if (request !== this.#pending || request.isDropped || response.status < 200) return;
    const { status } = response;
    const { stopwatch } = request;
    if (this.#prepareRetry(request, response)) return this.#send(stopwatch, request.challenges);
    this.#pending = null;
    if (this.#state === 'unregistering') return this.#onUnregistered(atMs, status);
    if (status >= 300) this.#fail(responseFailure(response, sipCauseOf(status, request.challenges > 0), atMs, stopwatch.startedAtMs));
    else this.#succeed(request, response, atMs);
    if (this.#isLeaving) this.unregister();
  }

  /** Returns true if the request should be retried with modifications. */
  #prepareRetry(request: SipOutgoingRequest, response: SipResponse): boolean {
    const { status } = response;
    if (status === 401 || status === 407) return this.#identity.credentials.learn(request, response);
    if (this.#retriesLeft-- <= 0) return false;
    if (status === 423) {
      const minS = numberHeader(response, 'min-expires');
      if (typeof minS !== 'number' || minS <= this.#expiresS) return false;
      this.#expiresS = minS;
      return true;
    }
    if (status < 300 || status >= 400) return false;
    const next = responseContacts(response)[0]?.uri;
    if (next === undefined) return false;
    this.requestUri = next;
    if (this.#identity.init.outboundProxy === null) this.hopUri = next;
    return true;
  }

  #succeed(request: SipOutgoingRequest, response: SipResponse, atMs: number): void {
    this.#identity.credentials.renew(request, response);
    const expiresS = this.#grantedExpiresS(response);
    const { challenges, stopwatch } = request;
    const isRefresh = this.#isRefresh;
    this.#state = 'registered';
    if (!this.#isLeaving) {
      const kind = expiresS < SPACED_EXPIRES_S_MIN ? undefined : 'load';
      this.#refreshAt(atMs + expiresS * 1000 * (this.#init.refreshFraction ?? REFRESH_FRACTION), kind);
      this.#bindTo(request.transaction?.path ?? null);
    }
    this.#init.onState({ kind: 'registered', expiresS, isRefresh, challenges, ...stopwatch.read(atMs) });
  }

  /** Returns the granted lifetime in seconds: from the agent's Contact, or else from Expires, or else as requested (10.2.4). */
  #grantedExpiresS(response: SipResponse): number {
    const localContact = parseUri(this.#identity.contactUri);
    const binding = responseContacts(response).find(({ uri }) => isSameUri(localContact, parseUri(uri)));
    const header = numberHeader(response, 'expires');
    return Math.max(1, binding?.expiresSeconds ?? (typeof header === 'number' ? header : this.#expiresS));
  }

  onNoResponse(request: SipOutgoingRequest, cause: NoResponseCause, detail: string, atMs: number): void {
    if (request !== this.#pending || request.isDropped) return;
    this.#pending = null;
    if (this.#state === 'unregistering') return this.#onUnregistered(atMs, null);
    this.#fail(noResponseFailure(cause, detail, atMs, request.stopwatch.startedAtMs));
    if (this.#isLeaving) this.#onUnregistered(atMs, null);
  }

  #fail(failure: SipFailure): void {
    const isRefresh = this.#isRefresh;
    this.#state = 'failed';
    this.#disarm();
    this.#init.onState({ kind: 'failed', isRefresh, ...failure });
  }

  #onUnregistered(atMs: number, status: number | null): void {
    this.#state = 'unregistered';
    this.#disarm();
    this.#init.onState({ kind: 'unregistered', atMs, status });
  }
}
