// An active TCP candidate (RFC 6544) toward one passive candidate of the peer, used as an ICE base. It connects when
// its first check is sent, so a candidate that is never checked costs no socket.

import type { NetAddress } from '../../media/udp/udp.ts';
import type { IceAddress } from './candidate.ts';
import { FramedStream, type FramedStreamListener, RFC_4571, type StreamContext } from './framed-stream.ts';
import { type CheckHandler, type DatagramReceiver, type IceBase, isBindingRequest } from './ports.ts';
import { decodeStun } from './stun.ts';

/** The port that an active candidate signals (RFC 6544, 4.5). */
export const DISCARD_PORT = 9;

export interface TcpBaseInit extends StreamContext {
  readonly onCheck: CheckHandler;
  /** The connection has ended. The next packet opens a new one. */
  readonly onError: (error: Error, base: IceBase, remote: NetAddress) => void;
}

export class TcpBase implements IceBase, FramedStreamListener {
  readonly isRelay = false;
  readonly transport = 'tcp';
  readonly local: IceAddress;
  readonly #remote: NetAddress;
  readonly #init: TcpBaseInit;
  #receiver: DatagramReceiver | null = null;
  #stream: FramedStream | null = null;

  constructor(source: string, remote: NetAddress, init: TcpBaseInit) {
    this.local = { host: source, port: DISCARD_PORT };
    this.#remote = remote;
    this.#init = init;
  }

  claim(_: NetAddress, receiver: DatagramReceiver): boolean {
    this.#receiver = receiver;
    return true;
  }

  release(): void {
    this.#receiver = null;
    this.close();
  }

  send(bytes: Uint8Array): void {
    if (this.#receiver === null) return;
    const { host, port } = this.#remote;
    this.#stream ??= new FramedStream(this.#init, { host, port, link: null, framing: RFC_4571, listener: this });
    this.#stream.send(bytes);
  }

  drops(): number {
    return 0;
  }

  close(): void {
    this.#stream?.close();
    this.#stream = null;
  }

  receive(bytes: Uint8Array, start: number, end: number, atMs: number): void {
    const request = isBindingRequest(bytes, start) ? decodeStun(bytes.subarray(start, end)) : null;
    if (request === null) this.#receiver?.receive(bytes, start, end, atMs);
    else this.#init.onCheck(request, this, () => this.#remote, atMs);
  }

  onError(error: Error): void {
    this.close();
    this.#init.onError(error, this, this.#remote);
  }
}
