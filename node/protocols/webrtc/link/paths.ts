// Manages the candidate pairs (paths) of one link. Each remote candidate is paired with every relay and with the socket
// that the routing table selects for it, which is opened on demand and which the peer discovers through checks. This
// one mechanism covers multiple interfaces, IPv6, and a shared socket on which the peer's address is taken. ice.ts
// selects the path, and all traffic passes through the participant's impaired link, if any. A passive TCP
// candidate is paired with a connection of its own.

import { isIP } from 'node:net';
import type { ImpairedLink } from '../../../api/impaired-link.ts';
import type { Clock } from '../../../base/clock.ts';
import { addressText } from '../../../base/host-port.ts';
import type { DelayLine } from '../../media/delay-line.ts';
import { ImpairedPath } from '../../media/impaired-path.ts';
import type { PacketNetwork } from '../../media/packet-batch.ts';
import type { NetAddress } from '../../media/udp/udp.ts';
import { ImpairedStream } from '../../tcp/impaired-stream.ts';
import { type AddressGate, linkFailureOfError } from './address-gate.ts';
import { type IceCandidate, isTcpTransport } from './candidate.ts';
import { QUEUED_BYTES_MAX } from './framed-stream.ts';
import type { IcePath } from './ice.ts';
import type { DatagramReceiver, IceBase, LinkSockets, SocketSharing } from './ports.ts';
import type { RouteCache } from './routes.ts';
import { TcpBase, type TcpBaseInit } from './tcp-base.ts';

/** Leaves room for peer-reflexive addresses, which are learned from the peer's checks. */
const CANDIDATES_MAX = 24;
const PATHS_MAX = 100;

export interface LinkPathOwner {
  onPathAdded(path: LinkPath): void;
  receive(path: LinkPath, bytes: Uint8Array, start: number, end: number, atMs: number): void;
}

export interface LinkPathsInit {
  readonly clock: Clock;
  readonly tcp: TcpBaseInit;
  readonly network: PacketNetwork;
  readonly ports: LinkSockets;
  readonly routes: RouteCache;
  readonly gate: AddressGate;
  /** Null if the link uses dedicated sockets. */
  readonly sharing: SocketSharing | null;
  readonly isRelayOnly: boolean;
  readonly owner: LinkPathOwner;
  readonly impairedLink: ImpairedLink | undefined;
  readonly line: DelayLine;
  /** Of a forked link: the paths whose sockets and relays it borrows, because its peer expects it at their addresses. */
  readonly lender: LinkPaths | undefined;
}

export class LinkPath implements IcePath, DatagramReceiver {
  readonly base: IceBase;
  readonly remote: NetAddress;
  readonly priority: number;
  /** The peer has signaled or used this path since the last restart. */
  isFresh = true;
  /** The peer's ufrag in a check that arrived before the description which names it. */
  earlyUfrag: string | undefined;
  /** DTLS that arrived before the link had selected a path. It is kept here, because the path may turn out to be a fork's. */
  earlyDtls: Uint8Array[] | undefined;
  readonly #owner: LinkPathOwner;
  readonly #line: DelayLine;
  #impairedLink: ImpairedLink | undefined;
  #up: ImpairedPath | null = null;
  #down: ImpairedPath | null = null;
  /** These replace `#up` and `#down` if the access link carries TCP. */
  readonly #streams: Readonly<Record<'up' | 'down', ImpairedStream>> | null = null;

  constructor(base: IceBase, remote: NetAddress, priority: number, { owner, impairedLink, line, clock, tcp }: LinkPathsInit) {
    this.base = base;
    this.remote = remote;
    this.priority = priority;
    this.#owner = owner;
    this.#impairedLink = impairedLink;
    this.#line = line;
    if (impairedLink === undefined || !isTcpTransport(base.transport)) return;
    this.#streams = {
      up: new ImpairedStream({
        clock,
        direction: () => impairedLink.up,
        queuedBytesMax: QUEUED_BYTES_MAX,
        deliver: (packet) => base.send(packet, remote),
        onOverflow: tcp.onUnsent,
      }),
      down: new ImpairedStream({
        clock,
        direction: () => impairedLink.down,
        queuedBytesMax: QUEUED_BYTES_MAX,
        deliver: (packet, atMs) => owner.receive(this, packet, 0, packet.length, atMs),
      }),
    };
  }

  get isTcp(): boolean {
    return this.base.transport === 'tcp';
  }

  get isRelayed(): boolean {
    return this.base.isRelay;
  }

  send(bytes: Uint8Array): void {
    const impairedLink = this.#impairedLink;
    if (impairedLink?.isCut) return;
    const stream = this.#streams?.up;
    if (stream !== undefined && (impairedLink?.up || stream.isBusy)) stream.carry(bytes, 0, bytes.length, this.#line.nowMs());
    else if (impairedLink?.up) (this.#up ?? this.#openUp()).carry(impairedLink.up, bytes, 0, bytes.length, this.#line.nowMs());
    else this.base.send(bytes, this.remote);
  }

  receive(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    const direction = this.#impairedLink?.down;
    const stream = this.#streams?.down;
    if (stream !== undefined && (direction || stream.isBusy)) stream.carry(bytes, start, end, atMs);
    else if (direction) (this.#down ?? this.#openDown()).carry(direction, bytes, start, end, atMs);
    else this.#owner.receive(this, bytes, start, end, atMs);
  }

  /** Packets still on the impaired link are discarded. */
  close(): void {
    this.#impairedLink = undefined;
    this.#up?.close();
    this.#down?.close();
    this.#streams?.up.close();
    this.#streams?.down.close();
  }

  #openUp(): ImpairedPath {
    const { base, remote } = this;
    this.#up = new ImpairedPath(this.#line, 'up', base.local.port, (packet, length) => base.send(packet.head(length), remote));
    return this.#up;
  }

  #openDown(): ImpairedPath {
    this.#down = new ImpairedPath(this.#line, 'down', 0, ({ bytes }, length, atMs) => this.#owner.receive(this, bytes, 0, length, atMs));
    return this.#down;
  }
}

export class LinkPaths {
  all: readonly LinkPath[] = [];
  readonly #init: LinkPathsInit;
  readonly #isShared: boolean;
  readonly #sockets = new Map<string, Promise<IceBase>>();
  readonly #bases: IceBase[] = [];
  /** The remote candidates and their priorities, kept for relays that are allocated later. */
  readonly #candidates = new Map<NetAddress, number>();
  /** The TCP path that was in use before an ICE restart. The new session neither checks it nor responds on it. */
  retired: LinkPath | null = null;
  #isClosed = false;

  constructor(init: LinkPathsInit) {
    this.#init = init;
    this.#isShared = init.sharing?.isSafe ?? false;
  }

  /** Returns the link's socket at a local address. Rejects with a socket error. */
  socketAt(host: string, isShared = this.#isShared): Promise<IceBase> {
    const key = `${host} ${isShared}`;
    return this.#sockets.getOrInsertComputed(key, () => this.#init.ports.acquire(host, isShared).then((base) => this.adopt(base)));
  }

  /** Takes ownership of a base, which is released with the link. */
  adopt(base: IceBase): IceBase {
    if (this.#isClosed) base.close();
    else this.#bases.push(base);
    return base;
  }

  /** Pairs an adopted relay once it has its address. */
  pairRelay(relay: IceBase): void {
    for (const [remote, priority] of this.#candidates) this.#pair(relay, remote, priority);
  }

  /** Adds a candidate that has passed the address gate. Never rejects. */
  async add(candidate: IceCandidate): Promise<void> {
    const { network, routes, gate, isRelayOnly, lender } = this.#init;
    const { host, port, priority } = candidate;
    if (this.#isClosed || (candidate.isTcp ? this.all.filter(({ isTcp }) => isTcp).length : this.#candidates.size) >= CANDIDATES_MAX)
      return;
    let remote: NetAddress | null = null;
    try {
      if (candidate.isTcp) return void this.#pairTcp(await routes.sourceToward(host), network.address(host, port), priority);
      remote = network.address(host, port);
      this.#candidates.set(remote, priority);
      this.takeOver((path) => path.remote === remote);
      if (!isRelayOnly) {
        const source = await routes.sourceToward(host);
        if (this.#pair(await (lender ?? this).socketAt(source), remote, priority) === null)
          this.#pair(await this.socketAt(source, false), remote, priority);
      }
    } catch (error) {
      gate.note(linkFailureOfError('ice', addressText(candidate), error));
    }
    for (const base of this.#usableBases) if (base.isRelay && remote !== null) this.#pair(base, remote, priority);
  }

  /** Takes the paths that the lender has only learned from checks which were meant for this link, before it existed. */
  takeOver(isOwn: (path: LinkPath) => boolean): void {
    const { lender } = this.#init;
    if (lender === undefined) return;
    for (const path of lender.all.filter((each) => !each.isTcp && !lender.#candidates.has(each.remote) && isOwn(each))) {
      lender.remove(path);
      const own = this.#pair(path.base, path.remote, path.priority);
      if (own !== null) own.earlyDtls = path.earlyDtls;
    }
  }

  /** Returns the path on which an authenticated check arrived, or null if responding on it is not allowed. */
  pathForCheck(base: IceBase, remote: NetAddress, priority: number): LinkPath | null {
    if (base.transport === 'tcp') return this.all.find((path) => path.base === base) ?? null;
    const isAdmitted = this.all.some((path) => path.remote === remote) || this.#init.gate.admits(remote);
    return isAdmitted && this.#usableBases.includes(base) ? this.#pair(base, remote, priority) : null;
  }

  /**
   * Paths survive one restart, because a peer need not repeat its candidates, and may send new ones early.
   * TCP paths get new connections, because servers assign a connection to the credentials of its first check. Returns
   * the paths to check.
   */
  restart(inUse: LinkPath | null): LinkPath[] {
    const renewed = this.all.filter((path) => path.isTcp && (path.isFresh || path === inUse));
    this.#retainPaths((path) => (path.isFresh && !path.isTcp) || path === inUse);
    this.retired = inUse?.isTcp ? inUse : null;
    for (const { base, remote, priority } of renewed) this.#pairTcp(base.local.host, remote, priority);
    for (const path of this.all) path.isFresh = false;
    this.#candidates.clear();
    return this.all.filter((path) => path !== this.retired);
  }

  /** Closes the connections that the selected path has replaced. If the peer nominates, it may still choose another. */
  onSelected(selected: LinkPath, isFinal: boolean): void {
    if (this.retired !== null) this.remove(this.retired);
    this.retired = null;
    if (isFinal) for (const path of this.all) if (path.isTcp && path !== selected) path.base.close();
  }

  remove(removed: LinkPath): void {
    this.#retainPaths((path) => path !== removed);
  }

  drops(): number {
    return this.#usableBases.reduce((sum, base) => sum + base.drops(), 0);
  }

  close(): void {
    this.#isClosed = true;
    this.#retainPaths(() => false);
    for (const base of this.#bases) base.close();
  }

  get #usableBases(): readonly IceBase[] {
    const { lender } = this.#init;
    return lender === undefined ? this.#bases : [...lender.#bases, ...this.#bases];
  }

  #retainPaths(isKept: (path: LinkPath) => boolean): void {
    for (const path of this.all.filter((each) => !isKept(each))) {
      const { base, remote } = path;
      path.close();
      base.release(remote);
      if (!path.isTcp) this.#init.sharing?.removeAddress(remote, this);
    }
    this.all = this.all.filter(isKept);
  }

  #pairTcp(source: string, remote: NetAddress, priority: number): void {
    const existing = this.all.find((path) => path.isTcp && path.remote === remote && path !== this.retired);
    this.#pair(existing?.base ?? new TcpBase(source, remote, this.#init.tcp), remote, priority);
  }

  #pair(base: IceBase, remote: NetAddress, priority: number): LinkPath | null {
    const { owner, sharing } = this.#init;
    const existing = this.all.find((path) => path.base === base && path.remote === remote);
    if (existing !== undefined) {
      existing.isFresh = true;
      return existing;
    }
    if (this.#isClosed || this.all.length >= PATHS_MAX || isIP(base.local.host) !== remote.family) return null;
    const path = new LinkPath(base, remote, priority, this.#init);
    if (!base.claim(remote, path)) return null;
    if (!path.isTcp) sharing?.recordAddress(remote, this);
    this.all = [...this.all, path];
    owner.onPathAdded(path);
    return path;
  }
}
