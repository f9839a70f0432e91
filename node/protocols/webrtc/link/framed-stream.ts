// Carries whole messages over TCP or TLS, for ICE-TCP (RFC 4571) and TURN (RFC 8656, 12.5). All connections of a process
// read into one buffer, and the messages that one of them sends in a row leave in one write. A peer that stops reading
// or breaks the framing costs bounded memory and ends the connection with an error.

import { read16 } from '../../../base/binary/big-endian.ts';
import type { Clock, TimerEntry } from '../../../base/clock.ts';
import { networkError } from '../../../base/network-cause.ts';
import { PacketScratch } from '../../media/packet-scratch.ts';
import type { dial } from '../../tcp/dial.ts';
import type { TlsSettings } from '../../tcp/dial-init.ts';
import type { ByteStream, SocketAddress, StreamListener } from '../../tcp/stream.ts';
import type { DatagramReceiver } from './ports.ts';

export interface Framing {
  /** The number of bytes that `frameBytes` reads. */
  readonly headerBytes: number;
  /** Whether each message is preceded by its length, which is not part of it. */
  readonly hasLengthPrefix: boolean;
  /** Returns the length of the frame with its header, or null if the header is invalid. */
  readonly frameBytes: (bytes: Uint8Array, start: number) => number | null;
}

export interface FramedStreamListener extends DatagramReceiver {
  /** Called once, after the connection has closed itself. */
  onError(error: Error): void;
}

export interface FramedStreamInit extends SocketAddress {
  /** Null for plain TCP. */
  readonly link: TlsSettings | null;
  readonly framing: Framing;
  readonly listener: FramedStreamListener;
}

/** What the connections of one link share. */
export interface StreamContext {
  readonly streams: FramedStreams;
  /** A connection whose send queue stays full for this long has stalled. */
  readonly stallMs: number;
  /** Called for each message that is dropped because the send queue is full. */
  readonly onUnsent: () => void;
}

/** The same limit as over UDP. */
export const MESSAGE_BYTES_MAX = 2_048;
/** About one second of video, in addition to the kernel's buffer. */
export const QUEUED_BYTES_MAX = 256 * 1024;
const PREFIX_BYTES = 2;
const BATCH_BYTES = 16_384;
/** How long a closed connection waits for the peer to read the last messages. */
const LINGER_MS = 1_000;
/**
 * One wake-up serves all connections that became readable in this time. Packets that are read together get the kernel's
 * receive time of the last one, so a longer interval would add jitter.
 */
const BATCH_INTERVAL_MS = 2;

export const RFC_4571: Framing = {
  headerBytes: PREFIX_BYTES,
  hasLengthPrefix: true,
  frameBytes: (bytes, start) => (read16(bytes, start) > MESSAGE_BYTES_MAX ? null : PREFIX_BYTES + read16(bytes, start)),
};

export const STREAM_CODES = { closed: 'QUILT_TCP_CLOSED', stalled: 'QUILT_TCP_STALLED', framing: 'QUILT_TCP_FRAMING' } as const;

/** The connections of a process, and the batch of messages that one of them is about to write. */
export class FramedStreams {
  readonly clock: Clock;
  readonly open: typeof dial;
  readonly connected = new Set<FramedStream>();
  readonly #batch = new PacketScratch(BATCH_BYTES);
  #batchBytes = 0;
  #writer: FramedStream | null = null;

  constructor(clock: Clock, open: typeof dial) {
    this.clock = clock;
    this.open = open;
  }

  append(writer: FramedStream, message: Uint8Array, hasLengthPrefix: boolean): void {
    if (this.#writer === null) queueMicrotask(this.flush);
    else if (this.#writer !== writer || this.#batchBytes + PREFIX_BYTES + message.length > BATCH_BYTES) this.flush();
    this.#writer = writer;
    if (hasLengthPrefix) {
      this.#batch.view.setUint16(this.#batchBytes, message.length);
      this.#batchBytes += PREFIX_BYTES;
    }
    this.#batch.bytes.set(message, this.#batchBytes);
    this.#batchBytes += message.length;
  }

  readonly flush = (): void => {
    this.#writer?.write(this.#batch.bytes.subarray(0, this.#batchBytes));
    this.#writer = null;
    this.#batchBytes = 0;
  };

  close(): void {
    for (const stream of this.connected) stream.destroy();
  }
}

/** Connects when the first message is sent. */
export class FramedStream implements StreamListener {
  readonly #context: StreamContext;
  readonly #init: FramedStreamInit;
  #stream: ByteStream | null = null;
  /** The beginning of an incomplete frame. */
  #rest: Buffer | null = null;
  #fullSinceMs: number | null = null;
  #lingerTimer: TimerEntry | null = null;
  #isClosed = false;

  constructor(context: StreamContext, init: FramedStreamInit) {
    this.#context = context;
    this.#init = init;
  }

  /** Copies the message, or drops all of it if the send queue is full. */
  send(message: Uint8Array): void {
    if (this.#isClosed) return;
    if ((this.#stream?.bufferedBytes ?? 0) >= QUEUED_BYTES_MAX) return this.#drop();
    this.#fullSinceMs = null;
    this.#context.streams.append(this, message, this.#init.framing.hasLengthPrefix);
  }

  write(batch: Uint8Array): void {
    if (this.#isClosed) return;
    const { streams } = this.#context;
    const { host, port, link } = this.#init;
    if (this.#stream === null) {
      const tls = link === null ? undefined : { settings: link, protocols: [], isHeld: true };
      this.#stream = streams.open({ host, port, clock: streams.clock, tls, yieldsToTimers: true }, this);
      streams.connected.add(this);
    }
    this.#stream.write(Buffer.from(batch));
  }

  onOpen(): void {
    this.#stream?.batchReads(BATCH_INTERVAL_MS);
  }

  onBytes(chunk: Buffer, atMs: number): void {
    const { framing, listener } = this.#init;
    const bytes = this.#rest === null ? chunk : Buffer.concat([this.#rest, chunk]);
    let at = 0;
    while (!this.#isClosed && at + framing.headerBytes <= bytes.length) {
      const length = framing.frameBytes(bytes, at);
      if (length === null)
        return this.#fail(
          networkError(STREAM_CODES.framing, `sent an invalid frame, which begins with 0x${bytes.toString('hex', at, at + 8)}`),
        );
      if (at + length > bytes.length) break;
      const start = framing.hasLengthPrefix ? at + PREFIX_BYTES : at;
      at += length;
      if (at > start && at - start <= MESSAGE_BYTES_MAX) listener.receive(bytes, start, at, atMs);
    }
    this.#rest = this.#isClosed || at === bytes.length ? null : Buffer.from(bytes.subarray(at));
  }

  onEnd(error: Error | null): void {
    this.#fail(error ?? networkError(STREAM_CODES.closed, 'closed the connection'));
  }

  /** Sends the last messages first, unless the peer has stopped reading. */
  close(): void {
    if (this.#isClosed) return;
    const { streams } = this.#context;
    if (!this.#stream?.isConnected) return this.destroy();
    streams.flush();
    this.#isClosed = true;
    this.#stream.finish();
    this.#lingerTimer = streams.clock.at(streams.clock.nowMs() + LINGER_MS, () => this.destroy());
  }

  destroy(): void {
    this.#isClosed = true;
    this.#rest = null;
    this.#stream?.destroy();
    if (this.#lingerTimer !== null) this.#context.streams.clock.cancel(this.#lingerTimer);
    this.#context.streams.connected.delete(this);
  }

  #drop(): void {
    const { streams, stallMs, onUnsent } = this.#context;
    const nowMs = streams.clock.nowMs();
    onUnsent();
    this.#fullSinceMs ??= nowMs;
    if (nowMs - this.#fullSinceMs < stallMs) return;
    this.destroy();
    // The sender is in the middle of its work, so it is told afterwards.
    const error = networkError(STREAM_CODES.stalled, `has accepted no data for ${stallMs} ms: it has stopped reading, or the path is down`);
    streams.clock.at(nowMs, () => this.#init.listener.onError(error));
  }

  #fail(error: Error): void {
    const wasClosed = this.#isClosed;
    this.destroy();
    if (!wasClosed) this.#init.listener.onError(error);
  }
}
