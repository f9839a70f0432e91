// Owns the UDP sockets of all links and demultiplexes their packets. A connectivity check goes to the link named by its
// username, and any other packet to the link that has claimed the sender's address on that socket. Links can therefore
// share a socket and its batches as long as their peers' addresses differ, which `SocketSharing` learns from the first
// links.

import type { PacketNetwork, PacketSink, PacketSocket } from '../../media/packet-batch.ts';
import type { NetAddress } from '../../media/udp/udp.ts';
import type { IceAddress, IceTransport } from './candidate.ts';
import { randomBytes } from './small-crypto.ts';
import { decodeStun, METHOD, type StunMessage, usernameOf } from './stun.ts';

export interface DatagramReceiver {
  /** The bytes are valid only during the callback. An empty range means that the packet was too long. */
  receive(bytes: Uint8Array, start: number, end: number, atMs: number): void;
}

/** An ICE base: a local address from which packets are sent, which is a UDP socket, a TCP connection or a relay. */
export interface IceBase {
  readonly local: IceAddress;
  readonly isRelay: boolean;
  readonly transport: IceTransport;
  /** Returns false if another receiver has claimed the address. */
  claim(remote: NetAddress, receiver: DatagramReceiver): boolean;
  release(remote: NetAddress): void;
  send(bytes: Uint8Array, to: NetAddress): void;
  drops(): number;
  /** Must be called once for each acquisition. */
  close(): void;
}

/** `sender` interns the address, so it must be called only for an authenticated request. */
export type CheckHandler = (request: StunMessage, base: IceBase, sender: () => NetAddress | null, atMs: number) => void;

/** Length of the prefix shared by all ufrags of one link. */
const UFRAG_PREFIX_LENGTH = 8;
/** More links per socket give larger batches, but fill the socket's buffer sooner. */
const LINKS_PER_SOCKET = 512;
/** Number of concurrent links with distinct peer addresses required before sockets are shared. */
export const LINKS_TO_PROVE = 8;
/**
 * Consecutive distinct addresses required after a collision. A server with a port per client may reuse one before the
 * old link has closed.
 */
const ADDRESSES_TO_PROVE_AGAIN = 256;

export const randomText = (length: number): string => randomBytes(length / 2).toString('hex');

export const isBindingRequest = (bytes: Uint8Array, start: number): boolean => bytes[start] === 0 && bytes[start + 1] === METHOD.binding;

/**
 * Decides whether links to one server may share sockets. The local candidate is signaled before the server's is known,
 * and a single-port server may assign an address to the last link that uses it, so sharing starts only with evidence.
 */
export class SocketSharing {
  readonly #owners = new Map<NetAddress, object>();
  #isSafe = false;
  #addressesToProve = 0;

  get isSafe(): boolean {
    return this.#isSafe;
  }

  recordAddress(remote: NetAddress, link: object): void {
    const owner = this.#owners.get(remote);
    if (owner === undefined) {
      this.#owners.set(remote, link);
      this.#isSafe ||= --this.#addressesToProve <= 0 && new Set(this.#owners.values()).size >= LINKS_TO_PROVE;
    } else if (owner !== link) {
      this.#isSafe = false;
      this.#addressesToProve = ADDRESSES_TO_PROVE_AGAIN;
    }
  }

  removeAddress(remote: NetAddress, link: object): void {
    if (this.#owners.get(remote) === link) this.#owners.delete(remote);
  }
}

class SocketBase implements IceBase {
  readonly isRelay = false;
  readonly transport = 'udp';
  readonly receivers = new Map<number, DatagramReceiver>();
  readonly local: IceAddress;
  readonly send: IceBase['send'];
  readonly drops: IceBase['drops'];
  readonly close: IceBase['close'];

  constructor(socket: PacketSocket, onClose: () => void) {
    this.local = socket.local;
    this.send = socket.send;
    this.drops = socket.drops;
    this.close = onClose;
  }

  claim({ index }: NetAddress, receiver: DatagramReceiver): boolean {
    if (this.receivers.has(index)) return false;
    this.receivers.set(index, receiver);
    return true;
  }

  release({ index }: NetAddress): void {
    this.receivers.delete(index);
  }
}

interface SocketEntry {
  readonly host: string;
  readonly port: Promise<SocketBase>;
  users: number;
}

export class LinkSockets implements PacketSink {
  /** Pending STUN and TURN transactions by ID, because many links on one socket may query the same server. */
  readonly transactions = new Map<string, (response: StunMessage) => void>();
  readonly #network: PacketNetwork;
  readonly #checkHandlers = new Map<string, CheckHandler>();
  readonly #byTag = new Map<number, SocketBase>();
  readonly #shared = new Set<SocketEntry>();
  #nextTag = 0;

  constructor(network: PacketNetwork) {
    this.#network = network;
    network.setSink(this);
  }

  /** Registers a handler and returns a ufrag prefix. Checks for ufrags with that prefix go to the handler. */
  register(handler: CheckHandler): string {
    const name = randomText(UFRAG_PREFIX_LENGTH);
    if (this.#checkHandlers.has(name)) return this.register(handler);
    this.#checkHandlers.set(name, handler);
    return name;
  }

  unregister(name: string): void {
    this.#checkHandlers.delete(name);
  }

  /** Acquires a socket at a local address. Rejects with a socket error. */
  acquire(host: string, isShared: boolean): Promise<IceBase> {
    const available = isShared ? this.#shared.values().find((each) => each.host === host && each.users < LINKS_PER_SOCKET) : undefined;
    const entry = available ?? this.#open(host);
    if (isShared) this.#shared.add(entry);
    entry.users++;
    return entry.port;
  }

  packet(socketTag: number, offset: number, length: number, from: number, atMs: number): void {
    const port = this.#byTag.get(socketTag);
    if (port === undefined) return;
    const bytes = this.#network.received;
    const end = offset + Math.max(0, length);
    if ((bytes[offset] as number) < 2 && this.#tryHandleStun(port, offset, end, atMs)) return;
    port.receivers.get(from)?.receive(bytes, offset, end, atMs);
  }

  /** Links queue no tagged packets. The network counts the send failures. */
  unsent(): void {}

  #tryHandleStun(port: SocketBase, start: number, end: number, atMs: number): boolean {
    const bytes = this.#network.received;
    const isRequest = isBindingRequest(bytes, start);
    const message = isRequest || this.transactions.size > 0 ? decodeStun(bytes.subarray(start, end)) : null;
    if (message === null) return false;
    if (isRequest) {
      this.#checkHandlers.get(usernameOf(message).slice(0, UFRAG_PREFIX_LENGTH))?.(
        message,
        port,
        () => this.#network.senderAt(start),
        atMs,
      );
      return true;
    }
    const onResponse = this.transactions.get(message.id);
    onResponse?.(message);
    return onResponse !== undefined;
  }

  #open(host: string): SocketEntry {
    const tag = this.#nextTag++;
    const onOpened = (socket: PacketSocket): SocketBase => {
      const port = new SocketBase(socket, () => {
        if (--entry.users > 0) return;
        this.#shared.delete(entry);
        this.#byTag.delete(tag);
        socket.close();
      });
      this.#byTag.set(tag, port);
      return port;
    };
    const onOpenFailed = (error: unknown): never => {
      this.#shared.delete(entry);
      // The address table is full. Without a code, the error would count against the target.
      throw error instanceof RangeError ? Object.assign(error, { code: 'ENOBUFS' }) : error;
    };
    const socket = this.#network.openPackets({ host, port: 0, tag, usesGso: true });
    const entry: SocketEntry = { host, users: 0, port: socket.then(onOpened, onOpenFailed) };
    return entry;
  }
}
