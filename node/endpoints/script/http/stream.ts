// Hands the events of a streamed response to a script's `for await` loop. The reader times them when they arrive, so the
// time that the script takes does not count against the target.

import type { PathPoint, TimedWait } from '../../../protocols/clients/critical-path.ts';
import type { StreamEvent as ParsedEvent } from '../../../protocols/http/codec/event-stream.ts';
import type { HttpExchange } from '../../../protocols/http/exchange.ts';
import { RequestHistory } from '../../../protocols/http/history/request-history.ts';
import type { StreamReader } from '../../../protocols/http/stream/reader.ts';
import type { HttpResponse } from '../../../protocols/http/types.ts';
import type { StreamEvent, StreamedResponse } from '../public.ts';
import type { ScriptSession } from '../session.ts';
import { ScriptResponseHead } from './response.ts';

const UNREAD_BYTES_MAX = 16 * 1024 * 1024;
/** The memory of an event besides its data. */
const EVENT_BYTES = 128;

const sizeOf = ({ data, bytes }: StreamEvent): number => EVENT_BYTES + data.length + (bytes?.length ?? 0);

export class EventQueue {
  readonly #session: ScriptSession;
  readonly #start: PathPoint;
  readonly #onOverflow: () => void;
  readonly #ended = Promise.withResolvers<void>();
  #response: HttpResponse | null = null;
  #events: StreamEvent[] = [];
  #unreadBytes = 0;
  #arrival: PromiseWithResolvers<void> | null = null;
  #hasEnded = false;
  #selectInHistory: (() => void) | undefined;
  #error: Error | null = null;

  constructor(session: ScriptSession, start: PathPoint, onOverflow: () => void) {
    this.#session = session;
    this.#start = start;
    this.#onOverflow = onOverflow;
  }

  /** A check that follows the opening or an event is about this stream, so its example identifies the stream's request. */
  onOpen(response: HttpResponse): void {
    this.#selectInHistory = RequestHistory.of(this.#session.context)?.selectorOf(response as HttpExchange);
    this.#selectInHistory?.();
    this.#response = response;
    this.#session.resume(this.#start, this.#waitUntil(response.firstByteMs));
  }

  #waitUntil(endMs: number): TimedWait {
    const { latencyStartMs, uncertaintyMs } = this.#response as HttpResponse;
    return { endMs, latencyMs: endMs - latencyStartMs, uncertaintyMs };
  }

  get ended(): Promise<void> {
    return this.#ended.promise;
  }

  add({ type, id, data, bytes }: ParsedEvent, atMs: number): void {
    const wait = this.#waitUntil(atMs);
    this.#session.path.advance(this.#start, wait);
    // The connection owns the bytes.
    const event = { type, id, data, bytes: bytes && Buffer.from(bytes), elapsed: wait.latencyMs };
    this.#events.push(event);
    this.#unreadBytes += sizeOf(event);
    this.#session.join();
    this.#wake();
    if (this.#unreadBytes <= UNREAD_BYTES_MAX) return;
    this.#error = this.#session.scriptFailed(new RangeError(`the script has left ${UNREAD_BYTES_MAX >> 20} MiB of a stream unread`));
    this.#onOverflow();
  }

  end(error: Error | null): void {
    this.#hasEnded = true;
    this.#error ??= error;
    this.#ended.resolve();
    this.#wake();
  }

  /** Yields the events that arrived before an error, and then throws it. */
  async *read(): AsyncGenerator<StreamEvent> {
    while (this.#events.length > 0 || !this.#hasEnded) {
      if (this.#events.length === 0) {
        this.#arrival ??= Promise.withResolvers();
        await this.#arrival.promise;
      }
      const events = this.#events;
      this.#events = [];
      for (const event of events) {
        this.#unreadBytes -= sizeOf(event);
        this.#session.resume();
        this.#selectInHistory?.();
        yield event;
      }
    }
    if (this.#error !== null) throw this.#error;
  }

  #wake(): void {
    this.#arrival?.resolve();
    this.#arrival = null;
  }
}

export class ScriptStream extends ScriptResponseHead implements StreamedResponse {
  readonly #queue: EventQueue;
  readonly #reader: StreamReader;

  constructor(response: HttpResponse, queue: EventQueue, reader: StreamReader) {
    super(response, true);
    this.#queue = queue;
    this.#reader = reader;
  }

  close(): void {
    this.#reader.stop();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<StreamEvent> {
    try {
      yield* this.#queue.read();
    } finally {
      // A loop usually ends at a final event, after which the server ends the body and the connection can be reused.
      this.#reader.stop(true);
      await this.#queue.ended;
    }
  }
}
