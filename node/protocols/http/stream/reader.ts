// Reads one streamed response: it decompresses the body, splits it into events, times them, and hands them to a
// listener. It keeps no event, so a stream of any length needs the same memory. A stream that stalls, ends too early or
// cannot be read fails its request, as an error of the target.

import type { Trace } from '../../../base/trace/trace.ts';
import { EventParser, type EventParserListener, type StreamEvent, type StreamFormat } from '../codec/event-stream.ts';
import type { BodyReader, ReadExchange } from '../exchange.ts';
import { OVERDUE_MS_MIN, RecentMaxLatency } from '../recent-max-latency.ts';
import { StreamError } from '../request-error.ts';
import { codingsOf } from '../response-body.ts';
import { traceResponseHead } from '../trace.ts';
import type { HttpResponse } from '../types.ts';
import { canDecompress, Decompressor } from './decompressor.ts';
import { signatureOf } from './final-event.ts';
import type { StreamSeries } from './metrics.ts';

export interface StreamSettings {
  readonly format: StreamFormat;
  readonly series: StreamSeries;
  /** Limit of each wait: for the first event, and between events. */
  readonly timeoutMs: number;
  /** A feed has no end of its own and may be quiet: keep-alive comments end a wait, and it ends at once when its endpoint leaves. */
  readonly isFeed?: boolean;
  /** The stream is stopped this long after its headers. */
  readonly durationMs?: number | undefined;
  /** Describes what the listener waits for. If it is set, a body that ends before `stop` is truncated. */
  readonly awaited?: string | undefined;
  /** The longest recent wait among the streams of this request. */
  readonly longestWait?: RecentMaxLatency;
  readonly trace?: Trace | undefined;
}

export interface StreamListener {
  /** The headers of a final response with an expected status have arrived. Any other response is read as a whole. */
  onOpen?(response: HttpResponse): void;
  /** Whether the event is counted and timed. By default, all are. */
  selects?(event: StreamEvent): boolean;
  onEvent(event: StreamEvent, atMs: number): void;
}

/** Limit for one event, and for the compressed bytes that wait to be read. */
const HELD_BYTES_MAX = 4 * 1024 * 1024;
/** After a final event, the end of the body is awaited this long, so that the connection can be reused. */
const LINGER_MS = 50;

export class StreamReader implements BodyReader, EventParserListener {
  /** The number of selected events. */
  count = 0;
  readonly #settings: StreamSettings;
  readonly #listener: StreamListener;
  readonly #parser: EventParser;
  readonly #longestWait: RecentMaxLatency;
  /** Null until the stream is open, and again when it is over. */
  #exchange: ReadExchange | null = null;
  #decompressor: Decompressor | null = null;
  /** Arrival time of the bytes that are being parsed. */
  #atMs = 0;
  #waitingSinceMs = Number.NaN;
  #firstEventMs = Number.NaN;
  /** The events that count for the rate. */
  #countAfterFirst = 0;
  /** The events of the current read that share the time of an earlier one, and how long they can have waited. */
  #mergedCount = 0;
  #mergedSpanMs = 0;
  #lastEventMs = Number.NaN;
  #finalEventMs = Number.NaN;
  #lastSignature = '';

  constructor(settings: StreamSettings, listener: StreamListener) {
    this.#settings = settings;
    this.#listener = listener;
    this.#parser = new EventParser(settings.format, this);
    this.#longestWait = settings.longestWait ?? new RecentMaxLatency();
  }

  get isOpen(): boolean {
    return this.#exchange !== null;
  }

  /** Whether the current wait is much longer than any recent one. */
  isOverdue(nowMs: number): boolean {
    return nowMs - this.#waitingSinceMs > this.#longestWait.overdueAfterMs(OVERDUE_MS_MIN);
  }

  /** Whether the stream has sent what was waited for, and is not overdue. */
  isFlowing(nowMs: number): boolean {
    return this.isOpen && (this.count > 0 || this.#settings.isFeed === true) && !this.isOverdue(nowMs);
  }

  /** Ends the request as answered. With `isFinalEvent`, the server is expected to end the body next. */
  stop(isFinalEvent = false): void {
    if (isFinalEvent) this.#finalEventMs = this.#atMs;
    else this.#exchange?.finish('answered', null);
  }

  /** Ends the request as answered, at the time of the event that is being handled. */
  stopAtEvent(): void {
    this.#exchange?.finish('answered', null, this.#atMs);
  }

  open(exchange: ReadExchange): void {
    const { format, trace, isFeed } = this.#settings;
    this.#exchange = exchange;
    this.#waitingSinceMs = isFeed === true ? exchange.firstByteMs : exchange.dueMs + exchange.hopDelayMs;
    if (trace !== undefined) traceResponseHead(trace, exchange);
    const type = exchange.headers['content-type'] ?? 'missing';
    if (format === 'sse' && !/^text\/event-stream\s*(;|$)/i.test(type))
      return this.fail(
        'stream-invalid',
        `the content type is ${type.slice(0, 60)}, not text/event-stream; for NDJSON, use the format lines`,
      );
    const coding = codingsOf(exchange.headers).join(', ');
    if (coding !== '' && !canDecompress(coding)) return this.fail('stream-invalid', `unknown content-encoding ${coding.slice(0, 40)}`);
    if (coding !== '')
      this.#decompressor = new Decompressor(coding, {
        onData: (bytes, atMs) => this.#parse(bytes, atMs),
        onError: ({ code, message }) =>
          this.fail(code === 'Z_BUF_ERROR' ? 'stream-truncated' : 'stream-invalid', `${coding} decompression failed: ${message}`),
      });
    this.#listener.onOpen?.(exchange);
  }

  write(bytes: Buffer, atMs: number): void {
    if (this.#decompressor === null) return this.#parse(bytes, atMs);
    this.#decompressor.write(bytes, atMs);
    if (this.#decompressor.queuedBytes <= HELD_BYTES_MAX) return;
    const error = new Error('the stream arrives faster than the generator can decompress it');
    this.#exchange?.finish('failed', Object.assign(error, { code: 'QUILT_MEMORY' }));
  }

  end(error: Error | null, atMs: number): void {
    if (this.#decompressor === null) this.#endBody(error, atMs);
    else this.#decompressor.end(() => this.#endBody(error, atMs));
  }

  review(nowMs: number): void {
    const exchange = this.#exchange;
    const { timeoutMs, durationMs = Number.POSITIVE_INFINITY, isFeed } = this.#settings;
    if (exchange === null) return;
    if (this.#hasFinalEvent) return nowMs - this.#finalEventMs >= LINGER_MS ? this.#finishAtFinalEvent() : undefined;
    const isOver = nowMs - exchange.firstByteMs >= durationMs || (isFeed === true && exchange.isLeaving);
    const waitedMs = nowMs - this.#waitingSinceMs;
    const hasTimedOut = waitedMs >= timeoutMs && waitedMs - this.#excusedMs(exchange, nowMs) >= timeoutMs;
    if (hasTimedOut || (isOver && this.isOverdue(nowMs)))
      this.fail('stream-stalled', `no event for ${Math.round(waitedMs)} ms, after ${this.#countText}`);
    else if (isOver) this.stop();
  }

  #excusedMs(exchange: ReadExchange, nowMs: number): number {
    const isFirstWait = this.count === 0 && this.#settings.isFeed !== true;
    return isFirstWait ? exchange.excusedMs(nowMs) : exchange.indirectDelayMs(this.#waitingSinceMs, nowMs);
  }

  close(exchange: ReadExchange): void {
    const { series } = this.#settings;
    const { ended, error, endMs, latencyStartMs } = exchange;
    this.#exchange = null;
    this.#decompressor?.destroy();
    if (this.count === 0 && error === null && this.#settings.isFeed === true) series.empty.add(1);
    if (this.#lastEventMs > this.#firstEventMs)
      series.eventRate.record((this.#countAfterFirst * 1000) / (this.#lastEventMs - this.#firstEventMs));
    // The wait that the client gave up on is only a lower bound, but the longest waits must not go missing.
    const isStalled = error instanceof StreamError ? error.code === 'stream-stalled' : ended === 'interrupted' && this.isOverdue(endMs);
    if (isStalled && this.count === 0) series.firstEvent.record(endMs - latencyStartMs, endMs - latencyStartMs);
    else if (isStalled) series.gap.record(endMs - this.#lastEventMs);
  }

  onKeepAlive(): void {
    if (this.#settings.isFeed === true) this.#endWait();
  }

  onEvent(event: StreamEvent): void {
    if (this.#exchange === null || this.#hasFinalEvent) return;
    const { trace } = this.#settings;
    const atMs = this.#atMs;
    if (this.#isEndUndeclared) this.#lastSignature = signatureOf(event);
    trace?.({ kind: 'message', protocol: 'http', direction: 'received', summary: `event ${event.type}`, body: event.bytes ?? event.data });
    if (this.#listener.selects?.(event) === false) this.onKeepAlive();
    else {
      this.#recordEvent(this.#exchange, atMs);
      this.#endWait();
    }
    this.#listener.onEvent(event, atMs);
  }

  #recordEvent(exchange: ReadExchange, atMs: number): void {
    const { series } = this.#settings;
    const lateReadMs = exchange.lateReadMs(atMs);
    const uncertaintyMs = Math.min(atMs - this.#waitingSinceMs, Math.max(lateReadMs, exchange.indirectDelayMs(this.#waitingSinceMs, atMs)));
    // Events that have waited together in the kernel have the time of the last one, so the gaps between them are unknown.
    const wasMerged = atMs === this.#lastEventMs && lateReadMs > 0;
    if (this.count++ === 0) {
      this.#firstEventMs = atMs;
      const latencyMs = atMs - exchange.latencyStartMs;
      series.firstEvent.record(latencyMs, latencyMs);
      series.recordFirstEventUncertainty(uncertaintyMs, latencyMs);
    } else if (wasMerged) this.#mergedCount++;
    else {
      series.gap.record(atMs - this.#lastEventMs);
      series.recordGapUncertainty(uncertaintyMs);
    }
    if (!wasMerged) this.#mergedSpanMs = Math.min(lateReadMs, uncertaintyMs);
    if (this.count > 1 && !(wasMerged && atMs === this.#firstEventMs)) this.#countAfterFirst++;
    this.#lastEventMs = atMs;
    series.events.add(1);
  }

  /** Gaps of zero would look like a buffering proxy, so the merged events share the time in which they can have arrived. */
  #recordMergedGaps(): void {
    const { series } = this.#settings;
    const gapMs = this.#mergedSpanMs / (this.#mergedCount + 1);
    for (; this.#mergedCount > 0; this.#mergedCount--) {
      series.gap.record(gapMs);
      series.recordGapUncertainty(gapMs);
    }
    this.#mergedSpanMs = 0;
  }

  #endWait(): void {
    this.#longestWait.record(this.#atMs - this.#waitingSinceMs, this.#atMs);
    this.#waitingSinceMs = this.#atMs;
  }

  #parse(bytes: Buffer, atMs: number): void {
    if (this.#exchange === null || this.#hasFinalEvent) return;
    this.#atMs = atMs;
    this.#parser.write(bytes);
    this.#recordMergedGaps();
    if (this.#parser.heldLength > HELD_BYTES_MAX) this.fail('stream-invalid', `an event exceeds the limit of ${HELD_BYTES_MAX >> 20} MiB`);
  }

  #endBody(error: Error | null, atMs: number): void {
    const { awaited, isFeed, series } = this.#settings;
    const isWhole = error === null && this.#parser.end();
    this.#recordMergedGaps();
    if (this.#hasFinalEvent) this.#finishAtFinalEvent();
    else if (error !== null) this.#exchange?.finish('failed', error);
    else if (!isWhole) this.fail('stream-truncated', `the stream ended within an event, after ${this.#countText}`);
    else if (awaited !== undefined) this.fail('stream-truncated', `the stream ended after ${this.#countText}, before ${awaited}`);
    else if (this.count === 0 && isFeed !== true) this.fail('stream-truncated', 'the stream ended without an event');
    else {
      if (this.isOpen && this.#isEndUndeclared && series.usualFinalEvent.record(this.#lastSignature)) series.early.add(1);
      this.#exchange?.finish('answered', null, atMs);
    }
  }

  get #isEndUndeclared(): boolean {
    const { awaited, isFeed, format } = this.#settings;
    return awaited === undefined && isFeed !== true && format !== 'chunks';
  }

  #finishAtFinalEvent(): void {
    this.#exchange?.finish('answered', null, this.#finalEventMs);
  }

  /** Ends the request as failed. Nothing that follows the final event can fail the stream. */
  fail(cause: StreamError['code'], message: string): void {
    if (this.#hasFinalEvent) this.#finishAtFinalEvent();
    else this.#exchange?.finish('failed', new StreamError(cause, message));
  }

  get #hasFinalEvent(): boolean {
    return !Number.isNaN(this.#finalEventMs);
  }

  get #countText(): string {
    return this.count === 1 ? '1 event' : `${this.count} events`;
  }
}
