// Owns the UDP sockets of all links and demultiplexes their packets. A connectivity check goes to the link named by its
// username, and any other packet to the link that has claimed the sender's address on that socket. Links can therefore
// share a socket and its batches as long as their peers' addresses differ, which `SocketSharing` learns from the first
// links.

import type { PacketNetwork, PacketSink, PacketSocket } from '../../media/packet-batch.ts';
import type { NetAddress } from '../../media/udp.ts';
import type { Place } from './candidate.ts';
import { randomBytes } from './small-crypto.ts';
import { decodeStun, METHOD, type StunMessage, usernameOf } from './stun.ts';

export interface Receiver {
  /** The bytes are valid only during the callback. An empty range means that the packet was too long. */
  receive(bytes: Uint8Array, start: number, end: number, atMs: number): void;
}

/** An ICE base: a local address from which packets are sent, either a socket or a relay. */
export interface Base {
  readonly local: Place;
  readonly isRelay: boolean;
  /** Returns false if another receiver has claimed the address. */
  claim(remote: NetAddress, receiver: Receiver): boolean;
  release(remote: NetAddress): void;
  send(bytes: Uint8Array, to: NetAddress): void;
  drops(): number;
  /** Must be called once for each acquisition. */
  leave(): void;
}

/** `sender` interns the address, so it must be called only for an authenticated request. */
export type CheckTaker = (request: StunMessage, base: Base, sender: () => NetAddress | null, atMs: number) => void;

/** Length of the prefix shared by all ufrags of one link. */
const LINK_NAME_LENGTH = 8;
/** More links per socket give larger batches, but fill the socket's buffer sooner. */
const LINKS_A_SOCKET = 512;
/** Number of concurrent links with distinct peer addresses required before sockets are shared. */
export const LINKS_TO_PROVE = 8;
/**
 * Consecutive distinct addresses required after a collision. A server with a port per client may reuse one before the
 * old link has closed.
 */
const ADDRESSES_TO_PROVE_AGAIN = 256;

export const randomText = (length: number): string => randomBytes(length / 2).toString('hex');

export const isCheck = (bytes: Uint8Array, start: number): boolean => bytes[start] === 0 && bytes[start + 1] === METHOD.binding;

/**
 * Decides whether links to one server may share sockets. The local candidate is signaled before the server's is known,
 * and a single-port server may assign an address to the last link that uses it, so sharing starts only with evidence.
 */
export class Sharing {
  readonly #owners = new Map<NetAddress, object>();
  #isSafe = false;
  #addressesOwed = 0;

  get isSafe(): boolean {
    return this.#isSafe;
  }

  note(remote: NetAddress, link: object): void {
    const owner = this.#owners.get(remote);
    if (owner === undefined) {
      this.#owners.set(remote, link);
      this.#isSafe ||= --this.#addressesOwed <= 0 && new Set(this.#owners.values()).size >= LINKS_TO_PROVE;
    } else if (owner !== link) {
      this.#isSafe = false;
      this.#addressesOwed = ADDRESSES_TO_PROVE_AGAIN;
    }
  }

  forget(remote: NetAddress, link: object): void {
    if (this.#owners.get(remote) === link) this.#owners.delete(remote);
  }
}

class Port implements Base {
  readonly isRelay = false;
  readonly receivers = new Map<number, Receiver>();
  readonly local: Place;
  readonly send: Base['send'];
  readonly drops: Base['drops'];
  readonly leave: Base['leave'];

  constructor(socket: PacketSocket, leave: () => void) {
    this.local = socket.local;
    this.send = socket.send;
    this.drops = socket.drops;
    this.leave = leave;
  }

  claim({ index }: NetAddress, receiver: Receiver): boolean {
    if (this.receivers.has(index)) return false;
    this.receivers.set(index, receiver);
    return true;
  }

  release({ index }: NetAddress): void {
    this.receivers.delete(index);
  }
}

interface Tenancy {
  readonly host: string;
  readonly port: Promise<Port>;
  users: number;
}

export class Ports implements PacketSink {
  /** Pending STUN and TURN transactions by ID, because many links on one socket may query the same server. */
  readonly askers = new Map<string, (response: StunMessage) => void>();
  readonly #network: PacketNetwork;
  readonly #checkTakers = new Map<string, CheckTaker>();
  readonly #byTag = new Map<number, Port>();
  readonly #shared = new Set<Tenancy>();
  #tags = 0;

  constructor(network: PacketNetwork) {
    this.#network = network;
    network.setSink(this);
  }

  /** Registers a handler and returns a ufrag prefix. Checks for ufrags with that prefix go to the handler. */
  enrol(taker: CheckTaker): string {
    const name = randomText(LINK_NAME_LENGTH);
    if (this.#checkTakers.has(name)) return this.enrol(taker);
    this.#checkTakers.set(name, taker);
    return name;
  }

  dismiss(name: string): void {
    this.#checkTakers.delete(name);
  }

  /** Acquires a socket at a local address. Rejects with a socket error. */
  take(host: string, isShared: boolean): Promise<Base> {
    const roomy = isShared ? this.#shared.values().find((each) => each.host === host && each.users < LINKS_A_SOCKET) : undefined;
    const tenancy = roomy ?? this.#open(host);
    if (isShared) this.#shared.add(tenancy);
    tenancy.users++;
    return tenancy.port;
  }

  packet(socketTag: number, offset: number, length: number, from: number, atMs: number): void {
    const port = this.#byTag.get(socketTag);
    if (port === undefined) return;
    const bytes = this.#network.received;
    const end = offset + Math.max(0, length);
    if ((bytes[offset] as number) < 2 && this.#maybeTakeStun(port, offset, end, atMs)) return;
    port.receivers.get(from)?.receive(bytes, offset, end, atMs);
  }

  /** Links queue no tagged packets. The network counts the send failures. */
  unsent(): void {}

  #maybeTakeStun(port: Port, start: number, end: number, atMs: number): boolean {
    const bytes = this.#network.received;
    const isRequest = isCheck(bytes, start);
    const message = isRequest || this.askers.size > 0 ? decodeStun(bytes.subarray(start, end)) : null;
    if (message === null) return false;
    if (isRequest) {
      this.#checkTakers.get(usernameOf(message).slice(0, LINK_NAME_LENGTH))?.(message, port, () => this.#network.senderAt(start), atMs);
      return true;
    }
    const asker = this.askers.get(message.id);
    asker?.(message);
    return asker !== undefined;
  }

  #open(host: string): Tenancy {
    const tag = this.#tags++;
    const opened = (socket: PacketSocket): Port => {
      const port = new Port(socket, () => {
        if (--tenancy.users > 0) return;
        this.#shared.delete(tenancy);
        this.#byTag.delete(tag);
        socket.close();
      });
      this.#byTag.set(tag, port);
      return port;
    };
    const refused = (error: unknown): never => {
      this.#shared.delete(tenancy);
      // The address table is full. Without a code, the error would count against the target.
      throw error instanceof RangeError ? Object.assign(error, { code: 'ENOBUFS' }) : error;
    };
    const socket = this.#network.openPackets({ host, port: 0, tag, sendsTrains: true });
    const tenancy: Tenancy = { host, users: 0, port: socket.then(opened, refused) };
    return tenancy;
  }
}
