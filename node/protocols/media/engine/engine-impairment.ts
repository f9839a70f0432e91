// Routes one stream's packets through its endpoint's impaired link. Packets count as sent before the link and as
// received after it, so both ends measure the impairment. Plain RTP is delayed without its payload, because outgoing
// payloads are in the script and only the header of incoming packets is read. All other packets are copied
// (protocols/media/impaired-path.ts).

import type { ImpairedDirection } from '../../../api/impaired-direction.ts';
import type { DelayedPacketSink, DelayLine, DueTime } from '../delay-line.ts';
import { ImpairedPath, type PacketDelivery } from '../impaired-path.ts';
import type { PacketSocket, PayloadStore } from '../packet-batch.ts';
import { CELL_BYTES_MAX } from '../packet-cells.ts';
import { PacketScratch } from '../packet-scratch.ts';
import type { EnginePort } from './engine-port.ts';
import { REMOTE, SSRC, type StreamRows } from './engine-rows.ts';

/** The engine functions on the local side of the impaired link. */
export interface StreamImpairmentContext {
  readonly line: DelayLine;
  readonly rows: StreamRows;
  readonly rtpArrived: (stream: number, packet: PacketScratch, length: number, atMs: number) => void;
  readonly rtcpArrived: (port: EnginePort, bytes: Uint8Array, from: number, atMs: number) => void;
}

export interface StreamImpairmentInit {
  readonly id: number;
  readonly port: EnginePort;
  /** Null if the stream sends no script. */
  readonly store: PayloadStore | null;
  readonly sendRtp: PacketDelivery;
  readonly sendRtcp: PacketDelivery;
}

/** Holds a header, and zeros in place of the payload. */
const header = new PacketScratch(CELL_BYTES_MAX);

export class StreamImpairment implements DelayedPacketSink {
  up: ImpairedDirection | null = null;
  down: ImpairedDirection | null = null;
  readonly batch: number;
  readonly #id: number;
  readonly #context: StreamImpairmentContext;
  readonly #socket: PacketSocket;
  /** Null when nothing is sent any more. */
  #store: PayloadStore | null;
  #isOpen = true;
  readonly rtpOut: ImpairedPath;
  readonly rtcpOut: ImpairedPath;
  readonly rtpIn: ImpairedPath;
  /** The packet's note is the sender's NetAddress.index. */
  readonly rtcpIn: ImpairedPath;

  constructor({ id, port, store, sendRtp, sendRtcp }: StreamImpairmentInit, context: StreamImpairmentContext) {
    const { line, rtpArrived, rtcpArrived } = context;
    this.batch = port.id;
    this.#id = id;
    this.#context = context;
    this.#socket = port.rtpSocket;
    this.#store = store;
    this.rtpOut = new ImpairedPath(line, 'up', port.id, sendRtp);
    this.rtcpOut = new ImpairedPath(line, 'up', port.id, sendRtcp);
    this.rtpIn = new ImpairedPath(line, 'down', port.id, (packet, length, atMs) => rtpArrived(id, packet, length, atMs));
    this.rtcpIn = new ImpairedPath(line, 'down', port.id, ({ bytes }, length, atMs, from) =>
      rtcpArrived(port, bytes.slice(0, length), from, atMs),
    );
  }

  /** Sends a script packet. `length` includes the header. */
  sendStored(markerAndType: number, sequence: number, timestamp: number, payload: number, length: number, atMs: number): void {
    this.#transmit(this.up as ImpairedDirection, (markerAndType << 16) | (sequence & 0xffff), timestamp, payload, length, atMs);
  }

  /** Receives a packet of which only the first two words and the length matter. */
  receiveHeader(firstWord: number, timestamp: number, length: number, atMs: number): void {
    this.#transmit(this.down as ImpairedDirection, firstWord, timestamp, length, length, atMs);
  }

  #transmit(
    direction: ImpairedDirection,
    firstWord: number,
    timestamp: number,
    payloadOrLength: number,
    length: number,
    atMs: number,
  ): void {
    for (let copies = direction.pass(atMs, length); copies > 0; copies--) {
      if (!direction.mustWait) this.deliver(firstWord, timestamp, payloadOrLength, direction);
      else this.#context.line.tryEnqueue(this, firstWord, timestamp, payloadOrLength, direction);
    }
  }

  /**
   * The first word of a received packet contains the RTP version, which makes it negative. For outgoing packets, the
   * socket adds the version.
   */
  deliver(firstWord: number, timestamp: number, payloadOrLength: number, due: DueTime): void {
    const id = this.#id;
    const { rows, rtpArrived } = this.#context;
    if (firstWord < 0) {
      header.view.setInt32(0, firstWord);
      header.view.setInt32(4, timestamp);
      if (this.#isOpen) rtpArrived(id, header, payloadOrLength, due.dueMs);
    } else if (this.#store !== null) {
      const sequence = firstWord & 0xffff;
      this.#socket.push(firstWord >> 16, sequence, timestamp, rows.get(id, SSRC), this.#store, payloadOrLength, rows.get(id, REMOTE), id);
    }
  }

  /** Stops sending, because nothing may follow an RTCP BYE. */
  endSending(): void {
    this.#store = null;
    this.rtpOut.close();
    this.rtcpOut.close();
  }

  /** Call after `endSending`. The stream's ID may be reused afterwards. */
  close(): void {
    this.#isOpen = false;
    this.rtpIn.close();
    this.rtcpIn.close();
  }
}
