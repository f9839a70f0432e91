// One direction of a proxied connection. It delays, paces, slices or holds the data without changing its order, and
// passes on the end of the stream after the data. Times are computed when data is sent, so a change of the shape also
// applies to data that is already waiting. Without a shape, data is written straight from the read buffer.

import type { HostClock } from '../host-runtime.ts';

export interface Shape {
  readonly delayMs: number;
  readonly jitterMs: number;
  readonly closeDelayMs: number;
  readonly bytesPerMs: number;
  readonly sliceBytes: number;
  readonly isHung: boolean;
  /** The value of `sentBytes` at which the stream stops and calls `onLimit`. */
  readonly limitBytes: number;
}

export type StreamEnd = 'close' | 'reset';

export interface ShapedStreamInit {
  readonly clock: Pick<HostClock, 'nowMs' | 'at'>;
  readonly random: () => number;
  /** The bytes that all streams of the proxy hold. */
  readonly budget: { queuedBytes: number };
  readonly sink: { readonly writableLength: number; write(bytes: Buffer, onWritten: () => void): unknown };
  readonly onEnd: (end: StreamEnd) => void;
  readonly onLimit: () => void;
  /** Called when `hasRoom` may have become true. */
  readonly onProgress: () => void;
}

/** Limits a delayed stream to this amount per delay, as a TCP window would: 40 MB/s at 100 ms. */
const WINDOW_BYTES = 4 * 2 ** 20;
/** A slow or hung stream holds little, so that its sender feels the back-pressure. */
const BACKLOG_BYTES = 64 * 1024;
/** Beyond this total, each stream holds only one read. */
const BUDGET_BYTES = 64 * 2 ** 20;
/** Counted for each chunk, so that a flood of tiny ones is bounded too. */
const CHUNK_OVERHEAD_BYTES = 256;
/** A limited stream sends this much time's worth of data at once, and catches up by at most twice as much after a stall. */
const PACING_MS = 10;
/** A timer is late by up to a millisecond and more, so data that is due this soon is sent now. */
const EARLY_MS = 1;

export class ShapedStream {
  sentBytes = 0;
  readonly #init: ShapedStreamInit;
  readonly #queue: { bytes: Buffer; readonly atMs: number; readonly jitterFactor: number }[] = [];
  #queuedBytes = 0;
  #shape: Shape | null = null;
  /** When the previous piece was due. */
  #freeAtMs = 0;
  #end: { readonly kind: StreamEnd; readonly atMs: number } | null = null;
  #isDone = false;
  #cancelTimer: (() => void) | null = null;

  constructor(init: ShapedStreamInit) {
    this.#init = init;
  }

  /** While this is false, the source must not read, because the sink may still refer to its buffer. */
  get hasRoom(): boolean {
    if (this.#init.sink.writableLength > 0) return false;
    if (this.#queuedBytes === 0) return true;
    if (this.#shape === null || this.#init.budget.queuedBytes >= BUDGET_BYTES) return false;
    const { isHung, delayMs, bytesPerMs } = this.#shape;
    const inFlightBytes = isHung || delayMs === 0 ? 0 : delayMs * bytesPerMs;
    return this.#queuedBytes < Math.min(WINDOW_BYTES, BACKLOG_BYTES + inFlightBytes);
  }

  setShape(shape: Shape | null): void {
    this.#shape = shape;
    this.#freeAtMs = 0;
    this.#cancelTimer?.();
    this.#wake();
  }

  push(bytes: Buffer): void {
    if (this.#end !== null || this.#isDone) return;
    if (this.#shape === null && this.#queue.length === 0) {
      this.#write(bytes);
      return;
    }
    const { clock, random } = this.#init;
    this.#queue.push({ bytes: Buffer.from(bytes), atMs: clock.nowMs(), jitterFactor: 2 * random() - 1 });
    this.#account(bytes.length + CHUNK_OVERHEAD_BYTES);
    this.#pump();
  }

  /** A reset can follow a close, as when a peer that has closed its socket receives more data. */
  end(kind: StreamEnd): void {
    if (this.#end?.kind === 'reset' || this.#end?.kind === kind) return;
    this.#end = { kind, atMs: this.#end?.atMs ?? this.#init.clock.nowMs() };
    this.#isDone = false;
    this.#pump();
  }

  /** Discards the data that is waiting. */
  destroy(): void {
    this.#isDone = true;
    this.#end = { kind: 'reset', atMs: 0 };
    this.#cancelTimer?.();
    this.#queue.length = 0;
    this.#account(-this.#queuedBytes);
  }

  #account(bytes: number): void {
    this.#queuedBytes += bytes;
    this.#init.budget.queuedBytes += bytes;
  }

  #write(bytes: Buffer): void {
    this.sentBytes += bytes.length;
    this.#init.sink.write(bytes, this.#proceed);
  }

  readonly #proceed = (): void => {
    this.#pump();
    this.#init.onProgress();
  };

  readonly #wake = (): void => {
    this.#cancelTimer = null;
    this.#proceed();
  };

  /** If the time has not come, sets the timer for it. */
  #isDue(atMs: number): boolean {
    const { clock } = this.#init;
    if (atMs - EARLY_MS <= clock.nowMs()) return true;
    this.#cancelTimer = clock.at(atMs - EARLY_MS, this.#wake);
    return false;
  }

  #pump(): void {
    const { sink, onEnd, onLimit } = this.#init;
    while (!this.#isDone && this.#cancelTimer === null && sink.writableLength === 0 && this.#shape?.isHung !== true) {
      const { delayMs = 0, closeDelayMs = 0, limitBytes = Infinity } = this.#shape ?? {};
      if (this.sentBytes >= limitBytes) {
        this.destroy();
        onLimit();
      } else if (this.#queue.length > 0) this.#sendPiece();
      else if (this.#end !== null && this.#isDue(this.#end.atMs + delayMs + closeDelayMs)) {
        this.#isDone = true;
        onEnd(this.#end.kind);
      } else return;
    }
  }

  #sendPiece(): void {
    const [chunk] = this.#queue;
    if (chunk === undefined) return;
    const { clock } = this.#init;
    const { delayMs = 0, jitterMs = 0, bytesPerMs = Infinity, sliceBytes = Infinity, limitBytes = Infinity } = this.#shape ?? {};
    const size = Math.min(chunk.bytes.length, sliceBytes, Math.ceil(bytesPerMs * PACING_MS), limitBytes - this.sentBytes);
    const dueMs = Math.max(chunk.atMs + delayMs + chunk.jitterFactor * jitterMs, this.#freeAtMs) + size / bytesPerMs;
    if (!this.#isDue(dueMs)) return;
    this.#freeAtMs = Math.max(dueMs, clock.nowMs() - 2 * PACING_MS);
    const piece = chunk.bytes.subarray(0, size);
    chunk.bytes = chunk.bytes.subarray(size);
    if (chunk.bytes.length === 0) this.#queue.shift();
    this.#account(-size - (chunk.bytes.length === 0 ? CHUNK_OVERHEAD_BYTES : 0));
    // Without a pause, the receiver would read several slices at once.
    if (sliceBytes < Infinity) this.#cancelTimer = clock.at(clock.nowMs() + 1, this.#wake);
    this.#write(piece);
  }
}
