// The UDP sockets of all links, and whose a packet is: a check belongs to the link that its user name names, anything
// else to whoever has claimed the sender's address at that socket. So links can share a socket, and its batches, as long
// as their peers' addresses differ. Whether they do is learnt from the first ones (`Sharing`).

import type { PacketNetwork, PacketSink, PacketSocket } from '../../media/packet-batch.ts';
import type { NetAddress } from '../../media/udp.ts';
import type { Place } from './candidate.ts';
import { randomBytes } from './small-crypto.ts';
import { decodeStun, METHOD, type StunMessage, usernameOf } from './stun.ts';

export interface Receiver {
  /** The bytes last until the call returns. None: the packet was too long. */
  receive(bytes: Uint8Array, start: number, end: number, atMs: number): void;
}

/** An address of ours that packets leave from: a socket, or a relay. */
export interface Base {
  readonly local: Place;
  readonly isRelay: boolean;
  /** False: what comes from there is somebody else's. */
  claim(remote: NetAddress, receiver: Receiver): boolean;
  release(remote: NetAddress): void;
  send(bytes: Uint8Array, to: NetAddress): void;
  drops(): number;
  /** Once for each time that it was taken. */
  leave(): void;
}

/** `sender` makes the address known for good, so it is asked only of a request that is authentic. */
export type CheckTaker = (request: StunMessage, base: Base, sender: () => NetAddress | null, atMs: number) => void;

/** The ufrags of one link begin alike. */
const LINK_NAME_LENGTH = 8;
/** More of them make longer batches, and fill the socket's buffer sooner. */
const LINKS_A_SOCKET = 512;
/** Links at the same time whose peers' addresses all differ, before that is believed of the next ones. */
export const LINKS_TO_PROVE = 8;
/** In a row, after two links had the same: a server with a port for each may hand one out again before its link has closed. */
const ADDRESSES_TO_PROVE_AGAIN = 256;

export const randomText = (length: number): string => randomBytes(length / 2).toString('hex');

export const isCheck = (bytes: Uint8Array, start: number): boolean => bytes[start] === 0 && bytes[start + 1] === METHOD.binding;

/**
 * Whether the links to one server may share sockets. A candidate is told before the server's is known, and a server with
 * one port for all may give an address to the last link that names it: so nothing is shared on a guess.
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
  /** Who waits for a server's response, by transaction: many links of one socket may ask the same server. */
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

  /** Returns a name: checks for ufrags that begin with it go to the taker. */
  enrol(taker: CheckTaker): string {
    const name = randomText(LINK_NAME_LENGTH);
    if (this.#checkTakers.has(name)) return this.enrol(taker);
    this.#checkTakers.set(name, taker);
    return name;
  }

  dismiss(name: string): void {
    this.#checkTakers.delete(name);
  }

  /** A socket at this address of ours. Rejects as Node's sockets do. */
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

  /** Links queue nothing with a tag; the network counts what did not leave. */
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
      // The table of addresses is full. Without a code it would count against the target.
      throw error instanceof RangeError ? Object.assign(error, { code: 'ENOBUFS' }) : error;
    };
    const socket = this.#network.openPackets({ host, port: 0, tag, sendsTrains: true });
    const tenancy: Tenancy = { host, users: 0, port: socket.then(opened, refused) };
    return tenancy;
  }
}
