// One session of ICE (RFC 8445) for one component: checks the paths that it is given, answers the peer's checks, settles
// the roles, selects a path and keeps asking for consent on it (RFC 7675). The first path that works is nominated. Time,
// randomness and sending come from outside; a restart is another agent.

import type { Clock, TimerEntry } from '../../base/clock.ts';
import { type Place, priorityOf } from './candidate.ts';
import {
  ATTRIBUTE,
  type Attribute,
  CLASS,
  encodeStun,
  errorAttribute,
  errorOf,
  isAuthentic,
  METHOD,
  placeOf,
  STUN_ID_BYTES,
  type StunMessage,
  usernameOf,
} from './stun.ts';

export interface Credentials {
  readonly ufrag: string;
  readonly password: string;
}

/** From one of our addresses to one of the peer's. */
export interface IcePath {
  readonly remote: Place;
  readonly isRelayed: boolean;
  /** Of the peer's candidate. */
  readonly priority: number;
  send(bytes: Uint8Array): void;
}

export interface IceInit<Path extends IcePath> {
  readonly clock: Clock;
  readonly randomBytes: (count: number) => Buffer;
  readonly local: Credentials;
  readonly isControlling: boolean;
  /** Again when the peer nominates another. `mapped`: our address as the peer sees it. */
  readonly onSelected: (path: Path, mapped: Place | null, atMs: number) => void;
  /** Once; the agent has closed itself. */
  readonly onConsentLost: (path: Path, how: 'expired' | 'revoked') => void;
}

interface Check {
  readonly id: string;
  readonly sentMs: number;
  readonly wasControlling: boolean;
  readonly nominates: boolean;
}

interface Pair<Path> {
  readonly path: Path;
  /** Unanswered. Each has an id of its own, so that an answer tells the round trip. */
  checks: Check[];
  dueMs: number;
  /** Null until a check was answered. */
  answeredMs: number | null;
  mapped: Place | null;
  isNominated: boolean;
}

export const CONSENT_MS = 30_000;
/**
 * Consent is asked for 4 to 6 s after an answer. Without one it is asked for sooner than RFC 7675 has it, as browsers do:
 * five tries in all would end most connections within 12 hours where a tenth of the packets is lost.
 */
const ASK_MS_MIN = 4_000;
const ASK_SPREAD_MS = 2_000;
/** Ta: between two checks that nothing has triggered. */
const PACE_MS = 20;
const REPEAT_MS_FIRST = 100;
const REPEAT_MS_MAX = 1_600;
/** Head start of direct paths: a relay must not win because one packet was lost. */
const RELAY_WAIT_MS = 400;
const CHECKS_KEPT = 8;
const FORBIDDEN = 403;
const ROLE_CONFLICT = 487;
const NEVER = Number.POSITIVE_INFINITY;

const rankOf = ({ path }: Pair<IcePath>): number => path.priority - (path.isRelayed ? 2 ** 34 : 0);

export class IceAgent<Path extends IcePath> {
  isControlling: boolean;
  remote: Credentials | null = null;
  roundTripMs: number | null = null;
  /** What the peer last said instead of a good answer. */
  refusal: string | null = null;
  readonly #init: IceInit<Path>;
  readonly #tieBreaker: Uint8Array;
  /** The best first. */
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

  get local(): Credentials {
    return this.#init.local;
  }

  /** Checks begin. */
  start(remote: Credentials): void {
    this.remote = remote;
    for (const pair of this.#pairs) pair.dueMs = this.#firstDueMs(pair.path);
    this.#schedule();
  }

  add(path: Path): void {
    this.#pairOf(path);
    this.#schedule();
  }

  /** Whether the sender of this request knows our credentials. */
  isMeant(request: StunMessage): boolean {
    return usernameOf(request).startsWith(`${this.local.ufrag}:`) && isAuthentic(request, this.local.password);
  }

  /** One for which `isMeant` holds; also before `start`. */
  takeRequest(request: StunMessage, path: Path, atMs: number): void {
    const respond = (kind: number, attribute: Attribute): void =>
      path.send(encodeStun(METHOD.binding | kind, request.id, [attribute], this.local.password));
    const rival = request.attributes.get(this.#roleAttribute());
    if (rival !== undefined) {
      // 7.3.1.1: the larger number controls.
      const shouldControl = Buffer.compare(this.#tieBreaker, rival) >= 0;
      if (shouldControl === this.isControlling) return respond(CLASS.error, errorAttribute(ROLE_CONFLICT, 'Role Conflict'));
      this.#setRole(shouldControl);
    }
    respond(CLASS.success, [ATTRIBUTE.mappedAddress, path.remote]);
    const pair = this.#pairOf(path);
    if (!this.isControlling && request.attributes.has(ATTRIBUTE.useCandidate)) pair.isNominated = true;
    if (pair.answeredMs !== null) this.#maybeSelect(pair, atMs);
    else if (this.#isTriggered(pair)) this.#check(pair);
    this.#schedule();
  }

  takeResponse(response: StunMessage, path: Path, atMs: number): void {
    const pair = this.#pairs.find((each) => each.path === path);
    const check = pair?.checks.find(({ id }) => id === response.id);
    if (pair === undefined || check === undefined || this.remote === null || this.#isClosed) return;
    const isSigned = isAuthentic(response, this.remote.password);
    if (response.class === CLASS.error) {
      // No error ends the checks: a peer that has not got our description yet refuses them, too.
      const { code, text } = errorOf(response);
      this.refusal = text;
      if (isSigned && code === FORBIDDEN && pair === this.#selected) return this.#lose(pair, 'revoked');
      if (isSigned && code === ROLE_CONFLICT) this.#setRole(!check.wasControlling);
    } else if (isSigned) {
      this.roundTripMs = Math.max(0, atMs - check.sentMs);
      pair.checks = pair.checks.slice(pair.checks.indexOf(check) + 1);
      pair.answeredMs = atMs;
      pair.mapped = placeOf(response, ATTRIBUTE.mappedAddress);
      pair.isNominated ||= check.nominates;
      if (!this.#wantsNomination(pair)) pair.dueMs = this.#nextAskMs();
      this.#maybeSelect(pair, atMs);
    } else this.refusal = 'a response that is not signed with its ice-pwd';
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
    if (selected !== null) selected.dueMs = Math.min(selected.dueMs, this.#init.clock.nowMs() + REPEAT_MS_FIRST);
  }

  #pairOf(path: Path): Pair<Path> {
    const known = this.#pairs.find((each) => each.path === path);
    if (known !== undefined) return known;
    const pair = { path, checks: [], dueMs: this.#firstDueMs(path), answeredMs: null, mapped: null, isNominated: false };
    this.#pairs.push(pair);
    this.#pairs.sort((one, other) => rankOf(other) - rankOf(one));
    return pair;
  }

  #givesWay(path: Path): boolean {
    return path.isRelayed && this.#pairs.some((pair) => !pair.path.isRelayed);
  }

  #firstDueMs(path: Path): number {
    return this.#init.clock.nowMs() + (this.#givesWay(path) ? RELAY_WAIT_MS : 0);
  }

  #nextAskMs(): number {
    return this.#init.clock.nowMs() + ASK_MS_MIN + (this.#init.randomBytes(1).readUInt8() / 256) * ASK_SPREAD_MS;
  }

  /** 7.3.1.4, but not for ever: two agents that cannot believe each other's answers would trigger each other flat out. */
  #isTriggered(pair: Pair<Path>): boolean {
    return pair.checks.length < CHECKS_KEPT && this.#isWanted(pair) && (pair.isNominated || !this.#givesWay(pair.path));
  }

  /** Once a path is selected, others matter only where the peer nominates them. */
  #isWanted(pair: Pair<Path>): boolean {
    return this.#selected === null || pair === this.#selected || (pair.isNominated && pair.answeredMs === null);
  }

  #wantsNomination(pair: Pair<Path>): boolean {
    return this.isControlling && pair === this.#selected && !pair.isNominated;
  }

  #maybeSelect(pair: Pair<Path>, atMs: number): void {
    const before = this.#selected;
    if (before !== null && !(pair.isNominated && (!before.isNominated || rankOf(pair) > rankOf(before)))) return;
    this.#selected = pair;
    pair.answeredMs = atMs;
    if (this.#wantsNomination(pair)) this.#check(pair);
    this.#init.onSelected(pair.path, pair.mapped, atMs);
  }

  #check(pair: Pair<Path>): void {
    if (this.remote === null) return;
    const sentMs = this.#init.clock.nowMs();
    const id = this.#init.randomBytes(STUN_ID_BYTES).toString('hex');
    // Also when it asks for consent, as browsers do.
    const nominates = this.isControlling && pair === this.#selected;
    const attributes: Attribute[] = [
      [ATTRIBUTE.username, `${this.remote.ufrag}:${this.local.ufrag}`],
      [this.#roleAttribute(), this.#tieBreaker],
      [ATTRIBUTE.priority, priorityOf(pair.path.isRelayed ? 'relay' : 'prflx')],
    ];
    if (nominates) attributes.push([ATTRIBUTE.useCandidate, '']);
    const isForConsent = pair.answeredMs !== null && !this.#wantsNomination(pair);
    pair.dueMs = sentMs + (isForConsent ? REPEAT_MS_MAX : Math.min(REPEAT_MS_MAX, REPEAT_MS_FIRST << pair.checks.length));
    pair.checks = [...pair.checks.slice(1 - CHECKS_KEPT), { id, sentMs, wasControlling: this.isControlling, nominates }];
    pair.path.send(encodeStun(METHOD.binding | CLASS.request, id, attributes, this.remote.password));
  }

  #expiryMs(): number {
    return (this.#selected?.answeredMs ?? NEVER) + CONSENT_MS;
  }

  #schedule(): void {
    const { clock } = this.#init;
    const checkMs = Math.min(...this.#pairs.filter((pair) => this.#isWanted(pair)).map(({ dueMs }) => dueMs));
    const atMs = this.#isClosed || this.remote === null ? NEVER : Math.min(this.#expiryMs(), Math.max(checkMs, this.#pacedUntilMs));
    if (this.#timer?.atMs === atMs) return;
    if (this.#timer !== null) clock.cancel(this.#timer);
    this.#timer = atMs === NEVER ? null : clock.at(atMs, () => this.#tick());
  }

  #tick(): void {
    const nowMs = this.#init.clock.nowMs();
    this.#timer = null;
    if (this.#selected !== null && nowMs >= this.#expiryMs()) return this.#lose(this.#selected, 'expired');
    const due = this.#pairs.filter((pair) => this.#isWanted(pair) && pair.dueMs <= nowMs);
    const next = due.find(({ checks }) => checks.length === 0) ?? due[0];
    if (next !== undefined) this.#check(next);
    this.#pacedUntilMs = nowMs + PACE_MS;
    this.#schedule();
  }

  #lose({ path }: Pair<Path>, how: 'expired' | 'revoked'): void {
    this.close();
    this.#init.onConsentLost(path, how);
  }
}
