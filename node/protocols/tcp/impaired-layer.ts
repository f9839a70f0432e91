// A TCP connection over an endpoint's impaired link. The handshake, the data, the close and any error of the real socket
// all cross the link in order, so TLS and every protocol above it pay their own round trips. Each direction holds at
// most a window of data, and then applies back-pressure to the writer or to the target. Arrival times are those of the link's
// model, so a timer that fires late adds nothing to a latency.

import type { ImpairedLink } from '../../api/impaired-link.ts';
import { bufferOf } from '../../base/byte-source.ts';
import type { TimerEntry } from '../../base/clock.ts';
import { ImpairedStream } from './impaired-stream.ts';
import { type ByteStream, HIGH_WATER_BYTES, Layer, type StreamData, type StreamListener, type StreamOpener } from './stream.ts';
import { StreamTiming } from './stream-timing.ts';

/** The payload of a full Ethernet frame. Loss applies to each segment. */
const SEGMENT_BYTES = 1460;
/** TCP's initial window (RFC 6928). */
const WINDOW_BYTES_MIN = 10 * SEGMENT_BYTES;
/** Bounds the memory of a connection, and thus its rate: 28 Mbit/s at a delay of 300 ms. */
export const WINDOW_BYTES_MAX = 1024 * 1024;
/** A closed connection waits this long for the link to carry its close, as in Linux (tcp_fin_timeout). */
const LINGER_MS = 60_000;
const NO_BYTES = new Uint8Array();

interface Sink {
  readonly write: (bytes: Buffer, atMs: number) => void;
  readonly isFull: (isSignal: boolean) => boolean;
}

/** One direction of a connection. */
class Flow {
  waitingBytes = 0;
  readonly #link: ImpairedLink;
  readonly #side: 'up' | 'down';
  readonly #sink: Sink;
  readonly #stream: ImpairedStream;
  /** What the window has not admitted yet. An item without bytes is a signal, whose callback is due on arrival. */
  #waiting: { bytes: Uint8Array; readonly sentMs: number; readonly callback: (atMs: number) => void }[] = [];
  readonly #signalsInFlight: ((atMs: number) => void)[] = [];
  #isPumping = false;

  constructor(link: ImpairedLink, side: 'up' | 'down', sink: Sink) {
    this.#link = link;
    this.#side = side;
    this.#sink = sink;
    this.#stream = new ImpairedStream({
      clock: link.clock,
      direction: () => link[side],
      deliver: (bytes, atMs) => {
        this.#deliver(bytes, atMs);
        this.pump(atMs);
      },
    });
  }

  /** Calls back when the last byte has entered the link. */
  send(bytes: Uint8Array, callback: (atMs: number) => void, sentMs = this.#link.clock.nowMs()): void {
    this.#waiting.push({ bytes, sentMs, callback });
    this.waitingBytes += bytes.length;
    this.pump(sentMs);
  }

  /** Sends a segment without data, such as a SYN or a FIN. */
  signal(onArrival: (atMs: number) => void): void {
    this.send(NO_BYTES, onArrival);
  }

  /** Call this when the sink has room again. */
  pump(sinceMs = this.#link.clock.nowMs()): void {
    if (this.#isPumping) return;
    this.#isPumping = true;
    try {
      while (this.#sendNext(sinceMs));
    } finally {
      this.#isPumping = false;
    }
  }

  discardWaiting(): void {
    this.#waiting = [];
    this.waitingBytes = 0;
  }

  close(): void {
    this.discardWaiting();
    this.#stream.close();
  }

  #sendNext(sinceMs: number): boolean {
    const [next] = this.#waiting;
    const direction = this.#link[this.#side];
    // A larger window would only lengthen the queue, in which the endpoint's other connections wait too.
    const windowBytes = Math.max(WINDOW_BYTES_MIN, Math.min(WINDOW_BYTES_MAX, direction?.capacityBytes ?? WINDOW_BYTES_MAX));
    if (next === undefined || this.#sink.isFull(next.bytes.length === 0) || this.#stream.queuedBytes >= windowBytes) return false;
    const isClear = direction === null && !this.#stream.isBusy;
    const bytes = isClear ? next.bytes : next.bytes.subarray(0, SEGMENT_BYTES);
    next.bytes = next.bytes.subarray(bytes.length);
    this.waitingBytes -= bytes.length;
    const isLast = next.bytes.length === 0;
    if (isLast) this.#waiting.shift();
    if (bytes.length === 0) this.#signalsInFlight.push(next.callback);
    const atMs = Math.max(sinceMs, next.sentMs);
    if (isClear) this.#deliver(bytes, atMs);
    else this.#stream.carry(bytes, 0, bytes.length, atMs);
    if (isLast && bytes.length > 0) next.callback(atMs);
    return true;
  }

  #deliver(bytes: Uint8Array, atMs: number): void {
    if (bytes.length === 0) this.#signalsInFlight.shift()?.(atMs);
    else this.#sink.write(bufferOf(bytes), atMs);
  }
}

export class ImpairedLayer extends Layer {
  readonly #link: ImpairedLink;
  readonly #up: Flow;
  readonly #down: Flow;
  #isPaused = false;
  #isExact = false;
  #hasPeerEnded = false;
  #hasFailed = false;
  #onDrained: (() => void) | null = null;
  #lingerTimer: TimerEntry | null = null;

  constructor(below: StreamOpener, link: ImpairedLink, listener: StreamListener) {
    super(listener);
    this.#link = link;
    this.timing = new StreamTiming(link.clock.nowMs(), true);
    this.#up = new Flow(link, 'up', { write: (bytes, atMs) => this.#forward(bytes, atMs), isFull: () => this.#isTargetFull() });
    this.#down = new Flow(link, 'down', {
      write: (bytes, atMs) => {
        this.timing.noteArrival(atMs, this.#isExact);
        listener.onBytes(bytes, atMs);
      },
      // TLS pauses the stream for good after close_notify, and must still learn that a write has failed.
      isFull: (isSignal) => this.#isPaused && !isSignal,
    });
    // The target sees nothing of an endpoint that is offline.
    this.#up.signal((atMs) => {
      this.timing.noteArrival(atMs, true);
      this.inner = below(this);
    });
  }

  override get isWritable(): boolean {
    return !this.#hasFailed && super.isWritable;
  }
  override get bufferedBytes(): number {
    return this.isConnected ? this.#up.waitingBytes : super.bufferedBytes;
  }

  override whenDrained(callback: () => void): void {
    // After a FIN, the result of a write tells an HTTP client whether the target had received its request.
    if (this.#hasPeerEnded) return this.#up.signal(() => this.inner?.whenDrained(() => this.isDestroyed || callback()));
    this.#onDrained = callback;
    this.#reportDrained();
  }

  override finish(): void {
    this.#up.signal(() => this.inner?.finish());
  }

  override setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (!isPaused) queueMicrotask(() => this.#down.pump());
  }

  /** Bytes that wait in the kernel would add to the link's delay. */
  override batchReads(): void {}

  override destroy(): void {
    if (this.isDestroyed) return;
    this.isDestroyed = true;
    const { clock, isCut } = this.#link;
    this.#down.close();
    if (isCut || this.inner === null || this.#hasFailed) return this.#release();
    this.#lingerTimer = clock.at(clock.nowMs() + LINGER_MS, () => this.#release());
    this.#up.discardWaiting();
    this.#up.signal(() => this.#release());
  }

  onOpen(): void {
    if (this.isDestroyed) return;
    const { timing } = this;
    const { waitedMs, isExact } = (this.inner as ByteStream).timing;
    timing.waitedMs += waitedMs;
    timing.writtenMs = this.#link.clock.nowMs();
    this.#down.signal((atMs) => {
      timing.noteArrival(atMs, isExact);
      this.open();
    });
  }

  override onBytes(bytes: Buffer, atMs: number): void {
    this.#isExact = this.inner?.timing.isExact === true;
    if (!this.isDestroyed) this.#down.send(Buffer.from(bytes), () => this.inner?.setPaused(false), atMs);
    if (this.isDestroyed || this.#down.waitingBytes > 0) this.inner?.setPaused(true);
  }

  override onEnd(error: Error | null): void {
    if (error !== null) {
      this.#hasFailed = true;
      this.#release();
    }
    if (this.isDestroyed) return;
    this.#down.signal(() => {
      this.#hasPeerEnded = true;
      this.listener.onEnd(error);
    });
  }

  protected override send(data: StreamData): void {
    if (data.length === 0 || this.isDestroyed) return;
    this.timing.writtenMs = this.#link.clock.nowMs();
    this.timing.writeLatenessMs = 0;
    this.#up.send(typeof data === 'string' ? Buffer.from(data, 'latin1') : data, () => this.#reportDrained());
  }

  #forward(bytes: Buffer, atMs: number): void {
    const { timing } = this;
    const latenessMs = this.#link.clock.nowMs() - atMs;
    // The peer responds to the last segment of a write, so only that segment's lateness is part of the round trip.
    timing.waitedMs -= latenessMs - timing.writeLatenessMs;
    timing.writeLatenessMs = latenessMs;
    this.inner?.write(bytes);
    if (this.#isTargetFull()) this.inner?.whenDrained(() => this.#up.pump());
  }

  #isTargetFull(): boolean {
    return (this.inner?.bufferedBytes ?? 0) >= HIGH_WATER_BYTES;
  }

  #reportDrained(): void {
    const callback = this.#onDrained;
    if (callback === null || this.#up.waitingBytes > 0) return;
    this.#onDrained = null;
    setImmediate(() => this.isDestroyed || !this.isWritable || callback());
  }

  #release(): void {
    if (this.#lingerTimer !== null) this.#link.clock.cancel(this.#lingerTimer);
    this.#up.close();
    this.inner?.destroy();
  }
}
