// Carries frames in both directions over plain HTTP (RFC 6202). One request is always waiting for the server's frames,
// and is repeated when its response ends, which covers both streaming and long polling. A second one sends the frames
// that have queued up. The protocol supplies the addresses and the framing.

import type { TimerEntry } from '../../../base/clock.ts';
import type { AttemptLabel } from '../../../stats/attempt-rows.ts';
import { UNANSWERED } from '../../../stats/metrics/builtin-metrics.ts';
import type { BodyReader, ReadExchange } from '../../http/exchange.ts';
import { traceResponseHead } from '../../http/trace.ts';
import type { ReassemblyBudget } from '../codec/websocket.ts';
import { reassemblyBudgetOf } from '../connect.ts';
import { type ConnectFailure, messageTooLarge, type PendingHandshake, type WebSocketConnectionInit } from '../connection.ts';
import type { ArrivalTiming } from '../stopwatch.ts';
import { targetFailure } from './failures.ts';
import type { ChannelRequest, TransportGroup } from './group.ts';
import { TransportClient } from './transport-client.ts';

export interface ChannelFormat {
  /** The byte that ends a frame. The end of a response also does. */
  readonly separator: number;
  /** The pause after each request that sends. */
  readonly sendPauseMs: number;
  /** Limits the frames of one request, each counted with one separator. A longer frame is sent alone. */
  readonly batchBytesMax?: number;
  receiveRequest(): ChannelRequest;
  sendRequest(frames: string[]): ChannelRequest;
}

/** Nothing is called synchronously during construction, or after destroy(). */
export interface ChannelListener {
  /** `frame` is valid only during the call. */
  onFrame(frame: Buffer, atMs: number): void;
  /** The channel has been destroyed. */
  onChannelFailure(failure: ConnectFailure): void;
}

/** Without a limit, a request that hangs would hold back all later messages unnoticed. */
const SEND_TIMEOUT_MS = 60_000;
/** When the endpoint stops, a younger request may only be slow. */
const SEND_OVERDUE_MS = 5000;
/** Keeps a server that ends its responses at once, without any frame, from being polled in a busy loop. */
const EMPTY_RESPONSE_PAUSE_MS = 100;
/** A frame can hold all messages since the last poll, so it may be this much longer than the longest message. */
const BATCH_ALLOWANCE_BYTES = 4 * 1024 * 1024;

export class HttpChannel implements BodyReader, ArrivalTiming {
  /** The requests in both directions need turns of the generator. */
  readonly isExact = false;
  readonly #group: TransportGroup;
  readonly #init: WebSocketConnectionInit;
  readonly #format: ChannelFormat;
  readonly #listener: ChannelListener;
  readonly #budget: ReassemblyBudget;
  readonly #receiver: TransportClient;
  /** Created with the first frame, because many users only listen. */
  #sender: TransportClient | null = null;
  #exchange: ReadExchange | null = null;
  /** The start of a frame whose end has not arrived. */
  #partial: Buffer[] = [];
  #partialBytes = 0;
  readonly #unsent: string[] = [];
  /** The time from the end of the previous response until the current request was made. */
  #pollGapMs = 0;
  #isReceiving = false;
  #isSending = false;
  #receivePause: TimerEntry | null = null;
  #sendPause: TimerEntry | null = null;
  #onFlushed: (() => void) | null = null;
  #onPaused: ((unsent: string[]) => void) | null = null;
  #state: 'running' | 'paused' | 'destroyed' = 'running';
  /** Bytes of the frames that the server has not acknowledged yet. */
  bufferedBytes = 0;

  /** Starts receiving. Throws for an invalid URL. */
  constructor(group: TransportGroup, init: WebSocketConnectionInit, format: ChannelFormat, listener: ChannelListener) {
    this.#group = group;
    this.#init = init;
    this.#format = format;
    this.#listener = listener;
    this.#budget = reassemblyBudgetOf(group.clock);
    this.#receiver = new TransportClient(group, init, 'own');
    this.#receive();
  }

  get local(): string | undefined {
    return this.#reportedClient().response.route?.local;
  }

  get server(): AttemptLabel | undefined {
    return this.#reportedClient().server;
  }

  #reportedClient(): TransportClient {
    return this.#sender?.hasFailed ? this.#sender : this.#receiver;
  }

  get pending(): PendingHandshake {
    return this.#receiver.pending;
  }

  get timing(): ArrivalTiming {
    return this;
  }

  /** The server keeps its frames while no request is waiting. For the first request, this is the generator's part of the setup. */
  get heldMs(): number {
    return this.#pollGapMs + this.#receiver.response.generatorDelayMs;
  }

  get overdueSend(): ConnectFailure | undefined {
    if (this.#sender === null || !this.#isSending) return undefined;
    const waitedMs = Math.round(this.#group.clock.nowMs() - this.#sender.response.latencyStartMs);
    if (waitedMs < SEND_OVERDUE_MS) return undefined;
    return targetFailure(
      UNANSWERED,
      this.pending.address,
      `a POST with messages had no response in ${waitedMs} ms, then the endpoint stopped`,
    );
  }

  send(frame: string): void {
    this.#unsent.push(frame);
    this.bufferedBytes += Buffer.byteLength(frame);
    this.#sendBatch();
  }

  /** Calls `done`, never synchronously, when the server has acknowledged all frames. */
  flush(done: () => void): void {
    this.#onFlushed = done;
    queueMicrotask(() => this.#notifyIfIdle());
  }

  /** Starts no more requests, and calls `done`, never synchronously, when those in flight have ended. */
  pause(done: (unsent: string[]) => void): void {
    if (this.#state === 'running') this.#state = 'paused';
    this.#onPaused = done;
    queueMicrotask(() => this.#notifyIfIdle());
  }

  destroy(): void {
    this.#state = 'destroyed';
    for (const timer of [this.#receivePause, this.#sendPause]) if (timer !== null) this.#group.clock.cancel(timer);
    this.#takePartial();
    this.#sender?.destroy();
    this.#receiver.destroy();
  }

  #receive(gapMs = 0): void {
    this.#pollGapMs = gapMs;
    this.#receivePause = null;
    if (this.#state !== 'running') return;
    this.#isReceiving = true;
    // The protocol's heartbeat limits the wait.
    void this.#receiver.send(this.#format.receiveRequest(), Number.POSITIVE_INFINITY, this).then((failure) => {
      const { clock } = this.#group;
      this.#isReceiving = false;
      if (failure !== null) this.#fail(failure);
      else if (this.#state !== 'running') this.#notifyIfIdle();
      else if (this.#receiver.response.bodyBytes > 0) this.#receive(clock.nowMs() - this.#receiver.response.endMs);
      else this.#receivePause = clock.at(clock.nowMs() + EMPTY_RESPONSE_PAUSE_MS, () => this.#receive());
    });
  }

  #sendBatch(): void {
    if (this.#state !== 'running' || this.#isSending || this.#sendPause !== null || this.#unsent.length === 0) return;
    const { frames, bytes } = this.#takeBatch();
    this.#isSending = true;
    this.#sender ??= new TransportClient(this.#group, this.#init, this.#receiver);
    void this.#sender.send(this.#format.sendRequest(frames), SEND_TIMEOUT_MS).then((failure) => {
      if (failure !== null) return this.#fail(failure);
      this.#isSending = false;
      this.bufferedBytes -= bytes;
      this.#sendAfterPause();
      this.#notifyIfIdle();
    });
  }

  #takeBatch(): { frames: string[]; bytes: number } {
    const { batchBytesMax = Number.POSITIVE_INFINITY } = this.#format;
    let count = 0;
    let bytes = 0;
    for (const frame of this.#unsent) {
      const totalBytes = bytes + Buffer.byteLength(frame);
      if (count > 0 && totalBytes + count + 1 > batchBytesMax) break;
      bytes = totalBytes;
      count++;
    }
    return { frames: this.#unsent.splice(0, count), bytes };
  }

  #sendAfterPause(): void {
    const { clock } = this.#group;
    const { sendPauseMs } = this.#format;
    if (sendPauseMs === 0) return this.#sendBatch();
    this.#sendPause = clock.at(clock.nowMs() + sendPauseMs, () => {
      this.#sendPause = null;
      this.#sendBatch();
    });
  }

  #notifyIfIdle(): void {
    if (this.#state === 'destroyed' || this.#isSending) return;
    const onFlushed = this.#onFlushed;
    const onPaused = this.#onPaused;
    if (onFlushed !== null && this.#unsent.length === 0) {
      this.#onFlushed = null;
      onFlushed();
    } else if (onPaused !== null && !this.#isReceiving) {
      this.#onPaused = null;
      onPaused(this.#unsent.splice(0));
    }
  }

  #fail(failure: ConnectFailure): void {
    if (this.#state === 'destroyed') return;
    this.destroy();
    this.#listener.onChannelFailure(failure);
  }

  // The methods of BodyReader follow.

  open(exchange: ReadExchange): void {
    const { trace } = this.#group;
    this.#exchange = exchange;
    // A load balancer's cookie is needed for the first frame that is sent, long before this response ends.
    this.#init.cookies?.store(exchange.request, exchange.headers, exchange.firstByteMs);
    if (trace !== undefined) traceResponseHead(trace, exchange);
  }

  write(bytes: Buffer, atMs: number): void {
    for (let start = 0; start < bytes.length && this.#state !== 'destroyed';) {
      const end = bytes.indexOf(this.#format.separator, start);
      if (end < 0) return this.#keepPartial(bytes.subarray(start));
      const last = bytes.subarray(start, end);
      const frame = this.#partialBytes === 0 ? last : Buffer.concat([...this.#takePartial(), last]);
      if (frame.length > 0) this.#listener.onFrame(frame, atMs);
      start = end + 1;
    }
  }

  end(error: Error | null, atMs: number): void {
    this.#exchange?.finish(error === null ? 'answered' : 'failed', error, atMs);
    if (error === null && this.#partialBytes > 0) this.#listener.onFrame(Buffer.concat(this.#takePartial()), atMs);
  }

  review(): void {}

  close(): void {
    this.#exchange = null;
  }

  #keepPartial(bytes: Buffer): void {
    const { messageBytesMax } = this.#group.options;
    this.#partial.push(Buffer.from(bytes));
    this.#partialBytes += bytes.length;
    this.#budget.bytes += bytes.length;
    if (this.#partialBytes > messageBytesMax + BATCH_ALLOWANCE_BYTES) {
      const { code, example } = messageTooLarge(messageBytesMax);
      this.#fail({ side: 'generator', cause: `closed-${code}`, example });
    } else if (this.#budget.bytes > this.#budget.bytesMax) {
      const example = `closed by the endpoint: the incomplete messages of one worker exceed ${this.#budget.bytesMax >> 20} MiB; use more workers`;
      this.#fail({ side: 'generator', cause: 'memory-exhausted', example });
    }
  }

  #takePartial(): Buffer[] {
    const partial = this.#partial;
    this.#budget.bytes -= this.#partialBytes;
    this.#partial = [];
    this.#partialBytes = 0;
    return partial;
  }
}
