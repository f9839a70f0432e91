// Implements the UDP interfaces with node:dgram, one packet at a time, for machines without the batched system calls.
// Receive times are read times, and drops at a full socket buffer are invisible, so the measured loss may include the
// generator's own.

import { createSocket, type Socket } from 'node:dgram';
import { orNull } from '../../../base/results.ts';
import { NetworkLoop } from '../network-loop.ts';
import type { NetworkTask, PacketNetwork, PacketSink, PacketSocket, PacketSocketInit, PayloadStore } from '../packet-batch.ts';
import { type AddressTable, createAddressTable } from './addresses.ts';
import type { NetAddress, UdpCounters, UdpSocket, UdpSocketInit } from './udp.ts';

/** Maximum send queue length per socket. Beyond it a send fails, as it would in the kernel, instead of using more memory. */
const QUEUE_MAX = 10_000;
const BUFFER_BYTES = 8 * 1024 * 1024;
const PACKET_BYTES_MAX = 2_048;

interface DgramInit {
  readonly host: string;
  readonly port: number;
  readonly receiveBufferBytes?: number;
  readonly sendBufferBytes?: number;
  readonly onDatagram: (bytes: Uint8Array, host: string, port: number) => void;
}

export class DgramNetwork implements PacketNetwork {
  readonly kind = 'dgram';
  readonly received = new Uint8Array(PACKET_BYTES_MAX);
  readonly #nowMs: () => number;
  readonly #addresses: AddressTable = createAddressTable();
  readonly #failures = new Map<string, number>();
  readonly #openSockets = new Set<Socket>();
  readonly #loop: NetworkLoop;
  #sink: PacketSink | null = null;
  #senderHost = '';
  #senderPort = 0;
  #packetsSent = 0;
  #packetsReceived = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#loop = new NetworkLoop({ nowMs, work: () => false, groups: [] });
  }

  readonly address = (host: string, port: number): NetAddress => this.#addresses.intern(host, port);
  readonly addressAt = (index: number): NetAddress => this.#addresses.at(index);
  readonly wake = (): void => this.#loop.wake();
  readonly runPass = (): void => this.#loop.runPass();

  senderAt(): NetAddress | null {
    return orNull(() => this.#addresses.intern(this.#senderHost, this.#senderPort));
  }

  storePayloads(payloads: readonly Uint8Array[]): PayloadStore {
    const offsets = new Uint32Array(payloads.length + 1);
    for (const [index, payload] of payloads.entries()) offsets[index + 1] = (offsets[index] as number) + payload.length;
    const bytes = new Uint8Array(offsets[payloads.length] as number);
    for (const [index, payload] of payloads.entries()) bytes.set(payload, offsets[index]);
    return { bytes, offsets, addressLow: new Int32Array(payloads.length), addressHigh: new Int32Array(payloads.length) };
  }

  addTask(task: NetworkTask): () => void {
    return this.#loop.addTask(task);
  }

  setSink(sink: PacketSink): void {
    this.#sink = sink;
  }

  setReceiveDelay(): void {}

  counters(): UdpCounters {
    return { packetsSent: this.#packetsSent, packetsReceived: this.#packetsReceived, sendFailures: this.#failures, receiveDrops: 0 };
  }

  async open(init: UdpSocketInit): Promise<UdpSocket> {
    const onDatagram = (bytes: Uint8Array, host: string, port: number): void =>
      init.onPacket(bytes, this.#addresses.intern(host, port), this.#nowMs());
    const socket = await this.#bind({ ...init, onDatagram });
    return {
      local: this.#localOf(socket, init),
      send: (message, to) => this.#send(socket, Buffer.from(message), to, -1),
      flush() {},
      close: () => this.#close(socket),
    };
  }

  async openPackets(init: PacketSocketInit): Promise<PacketSocket> {
    const onDatagram = (bytes: Uint8Array, host: string, port: number): void => {
      this.received.set(bytes.subarray(0, PACKET_BYTES_MAX));
      const length = bytes.length > PACKET_BYTES_MAX ? -PACKET_BYTES_MAX : bytes.length;
      this.#senderHost = host;
      this.#senderPort = port;
      this.#sink?.packet(init.tag, 0, length, this.#addresses.lookUp(host, port), this.#nowMs());
    };
    const socket = await this.#bind({ ...init, onDatagram });
    return {
      local: this.#localOf(socket, init),
      push: (markerAndType, sequence, timestamp, ssrc, store, payload, to, packetTag) => {
        const bytes = rtpPacket(markerAndType, sequence, timestamp, ssrc, store, payload);
        this.#send(socket, bytes, this.#addresses.at(to), packetTag);
      },
      send: (bytes, to, packetTag = -1) => this.#send(socket, Uint8Array.from(bytes), to, packetTag),
      drops: () => 0,
      close: () => this.#close(socket),
    };
  }

  close(): void {
    for (const socket of this.#openSockets) this.#close(socket);
  }

  async #bind(init: DgramInit): Promise<Socket> {
    const { family } = this.#addresses.intern(init.host, init.port);
    // Destinations are IP literals, so no DNS lookup is needed.
    const lookup = (host: string, _options: unknown, callback: (error: null, host: string, family: number) => void): void =>
      callback(null, host, family);
    const socket = createSocket(family === 4 ? { type: 'udp4', lookup } : { type: 'udp6', ipv6Only: true, lookup });
    await bindSocket(socket, init);
    setLargestBuffer((bytes) => socket.setRecvBufferSize(bytes), init.receiveBufferBytes ?? BUFFER_BYTES);
    setLargestBuffer((bytes) => socket.setSendBufferSize(bytes), init.sendBufferBytes ?? BUFFER_BYTES);
    socket.on('error', (error: NodeJS.ErrnoException) => this.#recordFailure(-1, error.code));
    socket.on('message', (bytes, { address, port }) => {
      if (!this.#openSockets.has(socket)) return;
      this.#packetsReceived += 1;
      init.onDatagram(bytes, address, port);
    });
    this.#openSockets.add(socket);
    this.#loop.setOpen(this.#openSockets.size);
    return socket;
  }

  #localOf(socket: Socket, { host }: { host: string }): NetAddress {
    return this.#addresses.intern(host, socket.address().port);
  }

  #send(socket: Socket, bytes: Uint8Array, to: NetAddress, packetTag: number): void {
    if (!this.#openSockets.has(socket)) throw new Error('the socket is closed');
    if (socket.getSendQueueCount() >= QUEUE_MAX) return this.#recordFailure(packetTag, 'ENOBUFS');
    socket.send(bytes, to.port, to.host, (error: NodeJS.ErrnoException | null) => {
      if (error === null) this.#packetsSent += 1;
      else this.#recordFailure(packetTag, error.code);
    });
  }

  #recordFailure(packetTag: number, code = 'unknown'): void {
    this.#failures.set(code, (this.#failures.get(code) ?? 0) + 1);
    if (packetTag >= 0) this.#sink?.unsent(packetTag, code);
  }

  #close(socket: Socket): void {
    if (!this.#openSockets.delete(socket)) return;
    this.#loop.setOpen(this.#openSockets.size);
    closeWhenSent(socket);
  }
}

function bindSocket(socket: Socket, { host, port }: DgramInit): Promise<void> {
  return new Promise((resolve, reject) => {
    socket.once('error', (error) => {
      socket.close();
      reject(error);
    });
    socket.bind({ address: host, port, exclusive: true }, () => {
      socket.removeAllListeners('error');
      resolve();
    });
  });
}

/** Waits for the send queue to drain, because closing discards it, including a BYE that was just sent. */
function closeWhenSent(socket: Socket): void {
  if (socket.getSendQueueCount() === 0) socket.close();
  else setImmediate(closeWhenSent, socket);
}

function rtpPacket(
  markerAndType: number,
  sequence: number,
  timestamp: number,
  ssrc: number,
  store: PayloadStore,
  payload: number,
): Uint8Array {
  const start = store.offsets[payload] as number;
  const end = store.offsets[payload + 1] as number;
  const packet = Buffer.allocUnsafe(12 + end - start);
  packet[0] = 0x80;
  packet[1] = markerAndType & 0xff;
  packet.writeUInt16BE(sequence & 0xffff, 2);
  packet.writeUInt32BE(timestamp >>> 0, 4);
  packet.writeUInt32BE(ssrc >>> 0, 8);
  packet.set(store.bytes.subarray(start, end), 12);
  return packet;
}

/**
 * Halves a socket buffer until the system accepts it. Linux silently caps a request that is too large, but macOS before
 * 14.4 and the BSDs reject it with ENOBUFS. If no size is accepted, the socket keeps the system's default.
 */
function setLargestBuffer(setSize: (bytes: number) => void, wantedBytes: number): void {
  let bytes = wantedBytes;
  do {
    try {
      return setSize(bytes);
    } catch {
      bytes = Math.floor(bytes / 2);
    }
  } while (bytes >= PACKET_BYTES_MAX);
}
