// One request and its answer. The exchange is what a connection tells of it, and is used again for the endpoint's next
// request, so a request costs no closures. It ends in exactly one way - answered, failed, timed out or interrupted - and
// tells when each part happened. Deadlines of all exchanges of a group are swept together (sweeper.ts): no timer a
// request.

import type { IncomingHttpHeaders } from 'node:http';
import type { Clock } from '../base/clock.ts';
import { CUT } from '../base/network-cause.ts';
import { isStatusIn } from '../plan/option-shapes.ts';
import { type BodyText, bodyText } from './body.ts';
import { EXCERPT_SOURCE_BYTES } from './excerpt.ts';
import type { HttpAnswer, HttpRequest, HttpTerms, RequestEnd, SharedMemory } from './types.ts';

/** Body bytes kept; the rest of a longer body is counted, not kept. */
const BODY_BYTES_MAX = 16 * 1024 * 1024;

/** What carries requests: a connection (wire.ts), or many (wire-pool.ts). */
export interface Wire {
  dispatch(request: HttpRequest, exchange: Exchange): unknown;
}

export interface ExchangeTerms {
  readonly nowMs: number;
  readonly dueMs: number;
  readonly deadlineMs: number;
  readonly redirects: number;
  readonly body: HttpTerms['body'];
  readonly expect?: HttpTerms['expect'];
  readonly memory: SharedMemory | null;
}

/** Who is told once that it is over. */
export interface ExchangeOwner {
  exchangeOver(exchange: Exchange): void;
}

export interface Carrier {
  abort(error: Error): void;
}

const NO_TEXT: BodyText = { text: '', problem: null };
const noFields = (): IncomingHttpHeaders => ({});
const noRequest: HttpRequest = { origin: '', path: '', method: '', headers: [], body: undefined };

/** A class, because thousands of endpoints share its functions. */
export class Exchange implements HttpAnswer {
  ended: RequestEnd = 'refused';
  request = noRequest;
  redirects = 0;
  status = 0;
  httpVersion: '1.1' | '2' = '1.1';
  error: Error | null = null;
  bodyBytes = 0;
  leadByte: number | undefined;
  dueMs = Number.NaN;
  dispatchedMs = Number.NaN;
  sentMs = Number.NaN;
  firstByteMs = Number.NaN;
  endMs = Number.NaN;
  /** Swept: passes -> timeout, or interrupted when the life is ending. */
  deadlineMs = Number.POSITIVE_INFINITY;
  /** Swept too: passes before the answer has begun -> timeout. */
  beginByMs = Number.POSITIVE_INFINITY;
  isLeaving = false;
  /**
   * True from a timeout or interruption on: a connection may still tell of it, and an exchange that is over must not
   * hear that.
   */
  isSpent = false;

  readonly #clock: Clock;
  readonly #owner: ExchangeOwner;
  /** While start() lasts: a request that goes out within it went out when it was dispatched. */
  #isDispatching = false;
  #carrier: Carrier | null = null;
  #fields: () => IncomingHttpHeaders = noFields;
  #chunks: Buffer[] = [];
  /** Of the chunks, once it was asked for. */
  #text: BodyText | null = null;
  #body: HttpTerms['body'] = 'count';
  #expect: HttpTerms['expect'];
  #memory: SharedMemory | null = null;
  /** Of it, what the chunks take. */
  #bytesKept = 0;
  #isOpen = false;

  constructor(clock: Clock, owner: ExchangeOwner) {
    this.#clock = clock;
    this.#owner = owner;
  }

  /** `headers`: as they go out, cookies included. Reading the clock costs a percent of a request, so what happens at once is read once. */
  start(wire: Wire, request: HttpRequest, headers: readonly string[], terms: ExchangeTerms): void {
    this.#begin(request, terms);
    this.#isOpen = true;
    this.#isDispatching = true;
    try {
      wire.dispatch(headers === request.headers ? request : { ...request, headers }, this);
    } catch (error) {
      this.error = error as Error;
      this.#end('failed', terms.nowMs);
    }
    this.#isDispatching = false;
  }

  /** It is over before it began: nothing may be sent there. */
  refuse(request: HttpRequest, terms: ExchangeTerms): void {
    this.#begin(request, terms);
    this.#isOpen = true;
    this.#end('refused', terms.nowMs);
  }

  #begin(request: HttpRequest, { nowMs, dueMs, deadlineMs, redirects, body, expect, memory }: ExchangeTerms): void {
    this.forgetBody();
    this.#memory = memory;
    this.request = request;
    this.redirects = redirects;
    this.status = 0;
    this.httpVersion = '1.1';
    this.error = null;
    this.bodyBytes = 0;
    this.leadByte = undefined;
    this.dueMs = dueMs;
    this.dispatchedMs = nowMs;
    this.sentMs = Number.NaN;
    this.firstByteMs = Number.NaN;
    this.endMs = Number.NaN;
    this.deadlineMs = deadlineMs;
    this.#body = body;
    this.#expect = expect;
    this.#carrier = null;
    this.#fields = noFields;
  }

  /** Header fields of the answer, parsed when first asked for. */
  get headers(): IncomingHttpHeaders {
    return this.#fields();
  }

  text(): string {
    return this.#read().text;
  }

  content(): Uint8Array {
    return this.#chunks.length === 1 ? (this.#chunks[0] as Buffer) : Buffer.concat(this.#chunks);
  }

  get bodyProblem(): string | null {
    if (this.#body === 'text' && this.bodyBytes > BODY_BYTES_MAX)
      return `it is longer than ${BODY_BYTES_MAX >> 20} MiB, which is what is read`;
    return this.#read().problem;
  }

  #read(): BodyText {
    if (this.#chunks.length === 0) return NO_TEXT;
    const [first] = this.#chunks;
    this.#text ??= bodyText(this.#chunks.length === 1 && first !== undefined ? first : Buffer.concat(this.#chunks), this.headers);
    return this.#text;
  }

  /** Nobody asks for the body any more: a participant may think for minutes. */
  forgetBody(): void {
    if (this.#memory !== null) this.#memory.bytes -= this.#bytesKept;
    this.#bytesKept = 0;
    if (this.#chunks.length > 0) this.#chunks = [];
    this.#text = null;
  }

  /** Whether the request had reached a connection. */
  get wasSent(): boolean {
    return !Number.isNaN(this.sentMs);
  }

  /** Ends it from this side. The exchange is spent: the endpoint takes a new one. */
  cut(ended: 'timeout' | 'interrupted'): void {
    if (!this.#isOpen) return;
    this.isSpent = true;
    const carrier = this.#carrier;
    this.#end(ended, this.#clock.nowMs());
    carrier?.abort(new Error(ended));
  }

  /** The fault `cut`: it fails, as with a connection that breaks. */
  sever(): void {
    if (this.#isOpen) this.#giveUp('QUILT_CUT', CUT.example);
  }

  /** The request goes out now, on what can still take it back. */
  sent(carrier: Carrier): void {
    if (!this.#isOpen) return carrier.abort(new Error('given up before it was sent'));
    this.#carrier = carrier;
    this.sentMs = this.#isDispatching ? this.dispatchedMs : this.#clock.nowMs();
  }
  begin(status: number, fields: () => IncomingHttpHeaders, atMs = this.#clock.nowMs()): void {
    if (this.isSpent) return;
    this.status = status;
    this.#fields = fields;
    this.firstByteMs = atMs;
    if (this.#body === 'count' && (this.#expect === undefined ? status >= 400 : !isStatusIn(status, this.#expect)))
      this.#body = 'beginning';
  }
  take(bytes: Buffer): void {
    if (this.isSpent) return;
    this.leadByte ??= bytes[0];
    this.bodyBytes += bytes.length;
    if (this.#body === 'count') return;
    const room = (this.#body === 'text' ? BODY_BYTES_MAX : EXCERPT_SOURCE_BYTES) - (this.bodyBytes - bytes.length);
    // A copy: the bytes are the connection's.
    if (room <= 0) return;
    const kept = Math.min(room, bytes.length);
    if (this.#memory !== null && !this.#takeMemory(this.#memory, kept)) return;
    this.#chunks.push(Buffer.from(bytes.subarray(0, kept)));
  }

  #takeMemory(memory: SharedMemory, bytes: number): boolean {
    const { bytesMax, bodyBytesMax } = memory;
    if (this.#bytesKept + bytes > bodyBytesMax)
      return this.#giveUp('UND_ERR_RES_EXCEEDED_MAX_SIZE', `a body of more than ${bodyBytesMax >> 20} MiB`);
    if (memory.bytes + bytes > bytesMax)
      return this.#giveUp('QUILT_MEMORY', `bodies of ${bytesMax >> 20} MiB are being read at once already`);
    memory.bytes += bytes;
    this.#bytesKept += bytes;
    return true;
  }

  /** Nothing more of it is wanted; whose fault that is, its code says. */
  #giveUp(code: string, message: string): false {
    const carrier = this.#carrier;
    this.isSpent = true;
    this.error = Object.assign(new Error(message), { code });
    this.#end('failed', this.#clock.nowMs());
    this.forgetBody();
    carrier?.abort(this.error);
    return false;
  }

  end(atMs = this.#clock.nowMs()): void {
    if (!this.isSpent) this.#end('answered', atMs);
  }
  fail(error: Error): void {
    if (this.isSpent) return;
    this.error = error;
    this.#end('failed', this.#clock.nowMs());
  }

  #end(ended: RequestEnd, atMs: number): void {
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#carrier = null;
    this.ended = ended;
    this.endMs = atMs;
    this.#owner.exchangeOver(this);
  }
}
