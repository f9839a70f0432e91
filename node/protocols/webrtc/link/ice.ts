// An ICE agent (RFC 8445) for one session and one component. It checks the given paths, responds to the peer's checks,
// resolves role conflicts, nominates the first path that works, and maintains consent on it (RFC 7675). The clock,
// randomness and sending are injected. An ICE restart creates a new agent.

import type { Clock, TimerEntry } from '../../../base/clock.ts';
import { candidatePriority, type IceAddress, tcpCandidatePriority } from './candidate.ts';
import {
  ATTRIBUTE,
  CLASS,
  encodeStun,
  errorAttribute,
  isAuthentic,
  METHOD,
  STUN_ID_BYTES,
  type StunAttribute,
  type StunMessage,
  stunAddressOf,
  stunErrorOf,
  usernameOf,
} from './stun.ts';

export interface IceCredentials {
  readonly ufrag: string;
  readonly password: string;
}

/** A path from a local address to one of the peer's. */
export interface IcePath {
  readonly remote: IceAddress;
  readonly isRelayed: boolean;
  /** Whether the whole path is a TCP connection (RFC 6544). */
  readonly isTcp?: boolean;
  /** Priority of the peer's candidate. */
  readonly priority: number;
  send(bytes: Uint8Array): void;
}

export interface IceInit<Path extends IcePath> {
  readonly clock: Clock;
  readonly randomBytes: (count: number) => Buffer;
  readonly local: IceCredentials;
  readonly isControlling: boolean;
  /** If true, TCP paths do not wait for UDP candidates. */
  readonly isTcpImmediate?: boolean;
  /** Called again if the peer nominates another path. `mapped` is the local address as the peer sees it. */
  readonly onSelected: (path: Path, mapped: IceAddress | null, atMs: number) => void;
  /** Called once, after the agent has closed itself. */
  readonly onConsentLost: (path: Path, reason: 'expired' | 'revoked') => void;
}

interface Check {
  readonly id: string;
  readonly sentMs: number;
  readonly wasControlling: boolean;
  readonly nominates: boolean;
}

interface Pair<Path> {
  readonly path: Path;
  /** Unanswered checks. Each has a distinct ID, so that a response yields the round-trip time. */
  checks: Check[];
  dueMs: number;
  /** Null until a check succeeds. */
  answeredMs: number | null;
  mapped: IceAddress | null;
  isNominated: boolean;
}

export const CONSENT_TIMEOUT_MS = 30_000;
/**
 * A consent check follows 4 to 6 s after a response. Without a response it is retried sooner than RFC 7675 specifies,
 * as browsers do; with only five attempts, 10% packet loss would end most connections within 12 hours.
 */
const CONSENT_INTERVAL_MS_MIN = 4_000;
const CONSENT_JITTER_MS = 2_000;
/** The consent checks of many links share a wake-up, which costs more than a check. */
const CONSENT_GRID_MS = 200;
/** Ta: the interval between ordinary (not triggered) checks. */
const PACE_MS = 20;
const RETRANSMIT_MS_FIRST = 100;
const RETRANSMIT_MS_MAX = 1_600;
/** Head start for direct paths, so that a relay does not win because of one lost packet. */
const RELAY_WAIT_MS = 400;
/** Head start for UDP, long enough for five checks, so that neither loss nor a slow server moves a connection to TCP. */
export const TCP_WAIT_MS = 2_000;
/** How long a TCP path waits for a UDP candidate that is signaled just after it. */
const TCP_WAIT_MS_ALONE = 50;
/**
 * Checks are not retransmitted over TCP (RFC 6544, 7.1). A new one follows an unanswered one after this time, because a
 * peer ignores checks until it has the local description.
 */
const TCP_CHECK_TIMEOUT_MS = 2_500;
const PENDING_CHECKS_MAX = 8;
const FORBIDDEN = 403;
const ROLE_CONFLICT = 487;
const NEVER = Number.POSITIVE_INFINITY;

const rankOf = ({ path }: Pair<IcePath>): number => path.priority - (path.isRelayed ? 2 ** 34 : path.isTcp ? 2 ** 33 : 0);
const retransmitMs = ({ checks }: Pair<IcePath>): number => Math.min(RETRANSMIT_MS_MAX, RETRANSMIT_MS_FIRST << checks.length);

export class IceAgent<Path extends IcePath> {
  isControlling: boolean;
  remote: IceCredentials | null = null;
  roundTripMs: number | null = null;
  /** The peer's most recent error or invalid response. */
  lastRejection: string | null = null;
  readonly #init: IceInit<Path>;
  readonly #tieBreaker: Uint8Array;
  /** Sorted best first. */
  readonly #pairs: Pair<Path>[] = [];
  #selected: Pair<Path> | null = null;
  #timer: TimerEntry | null = null;
  #pacedUntilMs = -NEVER;
  #isClosed = false;

  constructor(init: IceInit<Path>) {
    this.#init = init;
    this.isControlling = init.isControlling;
    this.#tieBreaker = Uint8Array.from(init.randomBytes(8));
  }

  get local(): IceCredentials {
    return this.#init.local;
  }

  /** Starts the connectivity checks. */
  start(remote: IceCredentials): void {
    this.remote = remote;
    for (const pair of this.#pairs) pair.dueMs = this.#firstDueMs(pair.path);
    this.#schedule();
  }

  add(path: Path): void {
    this.#getOrAddPair(path);
    this.#schedule();
  }

  /** Whether the request is authenticated with the local credentials. */
  isAuthenticated(request: StunMessage): boolean {
    return usernameOf(request).startsWith(`${this.local.ufrag}:`) && isAuthentic(request, this.local.password);
  }

  /** Handles an authenticated binding request. May be called before `start`. */
  handleBindingRequest(request: StunMessage, path: Path, atMs: number): void {
    const respond = (kind: number, attribute: StunAttribute): void =>
      path.send(encodeStun(METHOD.binding | kind, request.id, [attribute], this.local.password));
    const peerTieBreaker = request.attributes.get(this.#roleAttribute());
    if (peerTieBreaker !== undefined) {
      // The larger tie-breaker is the controlling agent (7.3.1.1).
      const shouldControl = Buffer.compare(this.#tieBreaker, peerTieBreaker) >= 0;
      if (shouldControl === this.isControlling) return respond(CLASS.error, errorAttribute(ROLE_CONFLICT, 'Role Conflict'));
      this.#setRole(shouldControl);
    }
    respond(CLASS.success, [ATTRIBUTE.mappedAddress, path.remote]);
    const pair = this.#getOrAddPair(path);
    if (!this.isControlling && request.attributes.has(ATTRIBUTE.useCandidate)) pair.isNominated = true;
    if (pair.answeredMs !== null) this.#maybeSelect(pair, atMs);
    else if (this.#shouldTriggerCheck(pair)) this.#sendCheck(pair);
    this.#schedule();
  }

  handleBindingResponse(response: StunMessage, path: Path, atMs: number): void {
    const pair = this.#pairs.find((each) => each.path === path);
    const check = pair?.checks.find(({ id }) => id === response.id);
    if (pair === undefined || check === undefined || this.remote === null || this.#isClosed) return;
    const isSigned = isAuthentic(response, this.remote.password);
    if (response.class === CLASS.error) {
      // No error stops the checks, because a peer that has not received the description yet also rejects them.
      const { code, text } = stunErrorOf(response);
      this.lastRejection = text;
      if (path.isTcp) pair.dueMs = Math.min(pair.dueMs, check.sentMs + retransmitMs(pair));
      if (isSigned && code === FORBIDDEN && pair === this.#selected) return this.#loseConsent(pair, 'revoked');
      if (isSigned && code === ROLE_CONFLICT) this.#setRole(!check.wasControlling);
    } else if (isSigned) {
      this.roundTripMs = Math.max(0, atMs - check.sentMs);
      pair.checks = pair.checks.slice(pair.checks.indexOf(check) + 1);
      pair.answeredMs = atMs;
      pair.mapped = stunAddressOf(response, ATTRIBUTE.mappedAddress);
      pair.isNominated ||= check.nominates;
      if (!this.#wantsNomination(pair)) pair.dueMs = this.#nextConsentCheckMs();
      this.#maybeSelect(pair, atMs);
    } else this.lastRejection = "a response that is not authenticated with the peer's ice-pwd";
    this.#schedule();
  }

  close(): void {
    this.#isClosed = true;
    this.#schedule();
  }

  #roleAttribute(): number {
    return this.isControlling ? ATTRIBUTE.controlling : ATTRIBUTE.controlled;
  }

  #setRole(isControlling: boolean): void {
    this.isControlling = isControlling;
    const selected = this.#selected;
    if (selected !== null) selected.dueMs = Math.min(selected.dueMs, this.#init.clock.nowMs() + RETRANSMIT_MS_FIRST);
  }

  #getOrAddPair(path: Path): Pair<Path> {
    const existing = this.#pairs.find((each) => each.path === path);
    if (existing !== undefined) return existing;
    const pair = { path, checks: [], dueMs: this.#firstDueMs(path), answeredMs: null, mapped: null, isNominated: false };
    this.#pairs.push(pair);
    if (!path.isTcp)
      for (const other of this.#pairs)
        if (
          other.path.isTcp &&
          other.answeredMs === null &&
          other.checks.length === 0 &&
          this.#pairs.every((each) => each === pair || each.path.isTcp)
        )
          other.dueMs = this.#firstDueMs(other.path);
    this.#pairs.sort((one, other) => rankOf(other) - rankOf(one));
    return pair;
  }

  #isDeferredRelay(path: Path): boolean {
    return path.isRelayed && this.#pairs.some((pair) => !pair.path.isRelayed && !pair.path.isTcp);
  }

  #firstDueMs(path: Path): number {
    const nowMs = this.#init.clock.nowMs();
    if (!path.isTcp || this.#init.isTcpImmediate) return nowMs + (this.#isDeferredRelay(path) ? RELAY_WAIT_MS : 0);
    return nowMs + (this.#pairs.some((pair) => !pair.path.isTcp) ? TCP_WAIT_MS : TCP_WAIT_MS_ALONE);
  }

  #nextConsentCheckMs(): number {
    const jitterMs = (this.#init.randomBytes(1).readUInt8() / 256) * (CONSENT_JITTER_MS - CONSENT_GRID_MS);
    return Math.ceil((this.#init.clock.nowMs() + CONSENT_INTERVAL_MS_MIN + jitterMs) / CONSENT_GRID_MS) * CONSENT_GRID_MS;
  }

  /**
   * Triggered checks (7.3.1.4) are limited, because two agents that reject each other's responses would trigger each
   * other in a tight loop.
   */
  #shouldTriggerCheck(pair: Pair<Path>): boolean {
    return pair.checks.length < PENDING_CHECKS_MAX && this.#shouldCheck(pair) && (pair.isNominated || !this.#isDeferredRelay(pair.path));
  }

  /** Once a path is selected, another is checked only if the peer nominates it. */
  #shouldCheck(pair: Pair<Path>): boolean {
    return this.#selected === null || pair === this.#selected || (pair.isNominated && pair.answeredMs === null);
  }

  #wantsNomination(pair: Pair<Path>): boolean {
    return this.isControlling && pair === this.#selected && !pair.isNominated;
  }

  #maybeSelect(pair: Pair<Path>, atMs: number): void {
    const previous = this.#selected;
    if (previous !== null && !(pair.isNominated && (!previous.isNominated || rankOf(pair) > rankOf(previous)))) return;
    this.#selected = pair;
    pair.answeredMs = atMs;
    if (this.#wantsNomination(pair)) this.#sendCheck(pair);
    this.#init.onSelected(pair.path, pair.mapped, atMs);
  }

  #sendCheck(pair: Pair<Path>): void {
    if (this.remote === null) return;
    const sentMs = this.#init.clock.nowMs();
    const id = this.#init.randomBytes(STUN_ID_BYTES).toString('hex');
    // Consent checks also nominate, as they do in browsers.
    const nominates = this.isControlling && pair === this.#selected;
    const attributes: StunAttribute[] = [
      [ATTRIBUTE.username, `${this.remote.ufrag}:${this.local.ufrag}`],
      [this.#roleAttribute(), this.#tieBreaker],
      [ATTRIBUTE.priority, pair.path.isTcp ? tcpCandidatePriority('prflx') : candidatePriority(pair.path.isRelayed ? 'relay' : 'prflx')],
    ];
    if (nominates) attributes.push([ATTRIBUTE.useCandidate, '']);
    const isConsentCheck = pair.answeredMs !== null && !this.#wantsNomination(pair);
    pair.dueMs = sentMs + (pair.path.isTcp ? TCP_CHECK_TIMEOUT_MS : isConsentCheck ? RETRANSMIT_MS_MAX : retransmitMs(pair));
    pair.checks = [...pair.checks.slice(1 - PENDING_CHECKS_MAX), { id, sentMs, wasControlling: this.isControlling, nominates }];
    pair.path.send(encodeStun(METHOD.binding | CLASS.request, id, attributes, this.remote.password));
  }

  #expiryMs(): number {
    return (this.#selected?.answeredMs ?? NEVER) + CONSENT_TIMEOUT_MS;
  }

  #schedule(): void {
    const { clock } = this.#init;
    const checkMs = Math.min(...this.#pairs.filter((pair) => this.#shouldCheck(pair)).map(({ dueMs }) => dueMs));
    const atMs = this.#isClosed || this.remote === null ? NEVER : Math.min(this.#expiryMs(), Math.max(checkMs, this.#pacedUntilMs));
    if (this.#timer?.atMs === atMs) return;
    if (this.#timer !== null) clock.cancel(this.#timer);
    this.#timer = atMs === NEVER ? null : clock.at(atMs, () => this.#tick());
  }

  #tick(): void {
    const nowMs = this.#init.clock.nowMs();
    this.#timer = null;
    if (this.#selected !== null && nowMs >= this.#expiryMs()) return this.#loseConsent(this.#selected, 'expired');
    const due = this.#pairs.filter((pair) => this.#shouldCheck(pair) && pair.dueMs <= nowMs);
    const next = due.find(({ checks }) => checks.length === 0) ?? due[0];
    if (next !== undefined) this.#sendCheck(next);
    this.#pacedUntilMs = nowMs + PACE_MS;
    this.#schedule();
  }

  #loseConsent({ path }: Pair<Path>, reason: 'expired' | 'revoked'): void {
    this.close();
    this.#init.onConsentLost(path, reason);
  }
}
