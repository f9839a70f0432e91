// The lightweight WebSocket client. It implements the framing directly on a byte stream, so an idle connection is only this
// object and its stream. It does not support compression, and otherwise behaves like the client on `ws`.

import { randomFillSync } from 'node:crypto';
import type { ImpairedLink } from '../../api/impaired-link.ts';
import { addressText } from '../../base/host-port.ts';
import { TargetTimeout } from '../../base/target-timeout.ts';
import type { AttemptLabel } from '../../stats/attempt-rows.ts';
import { fieldsOf, parseUpgradeResponse, type UpgradeResponse } from '../http/codec/http1.ts';
import { EXCERPT_SOURCE_BYTES } from '../http/excerpt.ts';
import { dial } from '../tcp/dial.ts';
import type { DialObserver } from '../tcp/dial-init.ts';
import type { ByteStream, StreamListener } from '../tcp/stream.ts';
import {
  CLOSE,
  clientFrame,
  closePayload,
  type FrameParserState,
  type FrameViolation,
  isFrameViolation,
  OPCODE,
  type ReassemblyBudget,
  readFrames,
  type WebSocketFrameSink,
} from './codec/websocket.ts';
import {
  CLOSED_EARLY,
  type ConnectFailure,
  closedByTarget,
  messageTooLarge,
  networkFailure,
  type PendingHandshake,
  pendingAt,
  protocolErrorClose,
  REJECTION_BODY_MS_MAX,
  type SetupTiming,
  statusFailure,
  timeoutFailure,
  type WebSocketClose,
  type WebSocketConnection,
  type WebSocketConnectionGroup,
  type WebSocketConnectionInit,
  type WebSocketListener,
  withTraceOf,
} from './connection.ts';
import { dialInitOf, parseRejectedHandshake, upgradeRequestFor, validateUpgradeResponse } from './handshake.ts';
import type { ArrivalTiming } from './stopwatch.ts';

export interface ThinConnectionGroup extends WebSocketConnectionGroup {
  /** Whether received messages may wait, which they must not if the next message depends on them. */
  readonly isBatched: boolean;
  /** The worker's memory budget for incomplete messages, which limits what a hostile target can make it buffer. */
  readonly room: ReassemblyBudget;
}

/** The longest wait of a listener's messages, and thus of its replies to the target. */
const BATCH_INTERVAL_MS = 20;
/** Time that the target has to close the TCP connection after the closing handshake (RFC 6455, 7.1.1). */
const CLOSE_MS_MAX = 2_000;

/** Any number of interim responses, such as 103 Early Hints, can precede the upgrade (RFC 9110, 15.2). */
const isInterim = (status: number): boolean => status < 200 && status !== 101;

const endOffsetOf = (bytes: Buffer): number => bytes.byteOffset + bytes.length;

/** State that is kept until the response to the upgrade request has arrived. */
interface Opening {
  readonly init: WebSocketConnectionInit;
  readonly accept: string;
  /** Set if the handshake was rejected and the response body is still awaited. */
  connectFailure: ConnectFailure | null;
  /** The part of the response received so far. */
  head: Buffer;
  readonly startMs: number;
  /** The timing up to the write of the upgrade request. */
  setup: SetupTiming;
}

/** The writes that did not reach the kernel at once, because of an impaired link or a full send buffer. */
interface QueuedWrites {
  readonly latestMs: number;
  /** The latest of them whose delay is unknown. A link reports only the delay of its latest write. */
  readonly untimedMs: number;
}

export class ThinConnection implements WebSocketConnection, StreamListener, DialObserver, WebSocketFrameSink, ArrivalTiming {
  isExact = false;
  readonly #group: ThinConnectionGroup;
  readonly #listener: WebSocketListener;
  readonly #host: string;
  readonly #stream: ByteStream;
  #opening: Opening | null;
  #server: string | undefined;
  /** Until the stream is closed, the kernel is asked, which saves a string for each idle connection. */
  #localAtClose: string | undefined;
  #parserState: FrameParserState | null = null;
  /** Arrival time of the bytes being parsed. */
  #atMs = 0;
  /** Where those bytes end in their buffer, or -1 if none of their frames can have an exact time. */
  #exactEndOffset = -1;
  readonly #link: ImpairedLink | undefined;
  #queuedWrites: QueuedWrites | null = null;
  #hasSentClose = false;
  /** The close to report once the target has closed the TCP connection. */
  #pendingClose: WebSocketClose | null = null;
  #timer: TargetTimeout | null = null;
  /** True once no more events are reported. */
  #isOver = false;

  constructor(group: ThinConnectionGroup, init: WebSocketConnectionInit, listener: WebSocketListener) {
    this.#group = group;
    this.#listener = listener;
    this.#link = init.network?.tcpLink;
    const startMs = group.clock.nowMs();
    const { host, head, accept, origin } = upgradeRequestFor(group, init);
    const { clock, options } = group;
    this.#host = internHost(host);
    this.#timer = new TargetTimeout(clock, clock.nowMs() + options.connectTimeout, () =>
      this.#failConnect(timeoutFailure(group, this.pending)),
    );
    this.#opening = { init, accept, connectFailure: null, head: Buffer.alloc(0), startMs, setup: { delayMs: 0, isExact: false } };
    const spreadsEarly = group.isBatched && origin.startsWith('http:') && group.link.proxy === null;
    this.#stream = dial({ ...dialInitOf(group, init, origin), observer: this, yieldsToTimers: true, spreadsEarly }, this);
    this.#stream.write(head);
  }

  get pending(): PendingHandshake {
    return pendingAt(this.#host, this.#stream.isConnected, this.#opening?.init.traceparent);
  }
  get local(): string | undefined {
    const { local } = this.#stream;
    return this.#localAtClose ?? (local && addressText(local));
  }
  get server(): AttemptLabel | undefined {
    const server = this.#server;
    return server === undefined ? undefined : { dimension: 'server', value: server, scope: this.#host };
  }
  get isConnecting(): boolean {
    return this.#opening !== null;
  }
  get isOpen(): boolean {
    return this.#opening === null && !this.#isOver && !this.#hasSentClose;
  }
  /** True once no more frames are read. */
  get isClosed(): boolean {
    return this.#isOver || this.#pendingClose !== null;
  }
  get bufferedBytes(): number {
    return this.#stream.bufferedBytes;
  }
  get timing(): ArrivalTiming {
    return this;
  }

  writeDelayMs(sentMs: number): number | null {
    const queued = this.#queuedWrites;
    if (queued === null || queued.latestMs < sentMs) return 0;
    return queued.untimedMs < sentMs ? this.#stream.timing.writeLatenessMs : null;
  }

  isDirect(sentMs: number): boolean {
    const wasQueued = this.#queuedWrites !== null && this.#queuedWrites.latestMs >= sentMs;
    return !wasQueued && !this.#link?.down && this.#parserState === null;
  }

  send(data: string | Buffer): void {
    if (typeof data === 'string') this.#write(OPCODE.text, Buffer.from(data, 'utf8'));
    else this.#write(OPCODE.binary, data);
  }
  ping(data: Buffer): void {
    this.#write(OPCODE.ping, data);
  }
  close(code: number): void {
    this.#sendClose(code);
  }
  destroy(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#parserState?.release();
    this.#parserState = null;
    this.#opening = null;
    this.#cancelTimer();
    this.#localAtClose = this.local;
    this.#stream.destroy();
  }

  onServer(address: string | undefined): void {
    this.#server = address;
  }

  /** The stream has just written the upgrade request. */
  onOpen(): void {
    const { writtenMs, waitedMs, isExact } = this.#stream.timing;
    if (this.#opening !== null) this.#opening.setup = { delayMs: writtenMs - this.#opening.startMs - waitedMs, isExact };
  }

  onBytes(bytes: Buffer, atMs: number): void {
    if (this.#pendingClose !== null) return;
    this.#atMs = atMs;
    if (this.#opening === null) this.#read(bytes);
    else this.#readResponse(bytes, this.#opening);
  }

  onEnd(error: (Error & { code?: string }) | null): void {
    if (this.#isOver) return;
    if (this.#pendingClose !== null) return this.#reportClose(this.#pendingClose);
    if (this.#opening === null) return this.#reportClose(closedByTarget(this.#host, CLOSE.abnormal, ''));
    this.#failConnect(this.#opening.connectFailure ?? (error === null ? CLOSED_EARLY : networkFailure(error, this.pending)));
  }

  #readResponse(bytes: Buffer, opening: Opening): void {
    let received = opening.head.length === 0 ? bytes : Buffer.concat([opening.head, bytes]);
    let handshakeResponse = parseUpgradeResponse(received);
    while (typeof handshakeResponse === 'object' && handshakeResponse !== null && isInterim(handshakeResponse.status)) {
      received = received.subarray(handshakeResponse.length);
      handshakeResponse = parseUpgradeResponse(received);
    }
    if (handshakeResponse === null) {
      opening.head = Buffer.from(received);
      return;
    }
    if (typeof handshakeResponse !== 'string' && handshakeResponse.status !== 101)
      return this.#readRejection(handshakeResponse, received, opening);
    const failure = validateUpgradeResponse(handshakeResponse, this.#host, opening.accept, this.#group.subprotocols);
    if (failure !== null || typeof handshakeResponse === 'string') return this.#failConnect(failure ?? CLOSED_EARLY);
    this.#opening = null;
    this.#cancelTimer();
    if (this.#group.isBatched) this.#stream.batchReads(BATCH_INTERVAL_MS);
    const headers = fieldsOf(handshakeResponse.fields.text);
    opening.init.history?.onUpgraded(opening.init, headers);
    const { timing } = this.#stream;
    const isExact = opening.setup.isExact && timing.isExact && received.length === handshakeResponse.length;
    this.#listener.onOpen(this.#atMs, headers, { delayMs: opening.setup.delayMs + timing.writeLatenessMs, isExact });
    if (received.length > handshakeResponse.length && !this.#isOver) this.#read(received.subarray(handshakeResponse.length));
  }

  #readRejection(handshakeResponse: UpgradeResponse, bytes: Buffer, opening: Opening): void {
    const response = parseRejectedHandshake(handshakeResponse, bytes);
    opening.init.history?.onRejected(response, this.#atMs);
    const failure = statusFailure(opening.init, this.#host, response);
    if (!response.isBodyDue || bytes.length > handshakeResponse.length + EXCERPT_SOURCE_BYTES) return this.#failConnect(failure);
    opening.head = Buffer.from(bytes);
    if (opening.connectFailure !== null) return;
    opening.connectFailure = failure;
    const { clock } = this.#group;
    this.#cancelTimer();
    this.#timer = new TargetTimeout(clock, clock.nowMs() + REJECTION_BODY_MS_MAX, () => this.#failConnect(failure));
  }

  #read(bytes: Buffer): void {
    const { options, room: budget } = this.#group;
    // The target may have had to wait for an earlier read before it could send the rest of a message.
    this.#exactEndOffset = this.#parserState === null && this.#stream.timing.isExact ? endOffsetOf(bytes) : -1;
    const state = readFrames(bytes, this.#parserState, { sink: this, messageBytesMax: options.messageBytesMax, budget });
    if (isFrameViolation(state)) this.#onProtocolViolation(state);
    else if (this.#isOver) state?.release();
    else this.#parserState = state;
  }

  onMessage(data: Buffer): void {
    this.isExact = endOffsetOf(data) === this.#exactEndOffset;
    this.#listener.onMessage(data, this.#atMs);
  }
  onPing(data: Buffer): void {
    this.#write(OPCODE.pong, data);
    this.#listener.onPing?.(this.#atMs);
  }
  onPong(data: Buffer): void {
    this.isExact = endOffsetOf(data) === this.#exactEndOffset;
    this.#listener.onPong(data, this.#atMs);
  }
  onClose(code: number, reason: string): void {
    this.#sendClose(code);
    this.#stream.finish();
    const pendingClose = closedByTarget(this.#host, code, reason.slice(0, 100));
    this.#pendingClose = pendingClose;
    const { clock } = this.#group;
    this.#timer = new TargetTimeout(clock, clock.nowMs() + CLOSE_MS_MAX, () => this.#reportClose(pendingClose));
  }

  #onProtocolViolation({ code, message, isOverBudget }: FrameViolation): void {
    this.#sendClose(code);
    if (isOverBudget)
      return this.#reportClose({
        code,
        side: 'generator',
        cause: 'memory-exhausted',
        example: `closed by the endpoint: in one worker, ${message}; use more workers`,
      });
    const { messageBytesMax } = this.#group.options;
    this.#reportClose(code === CLOSE.tooLarge ? messageTooLarge(messageBytesMax) : protocolErrorClose(this.#host, code, message));
  }

  #sendClose(code: number): void {
    if (this.#hasSentClose) return;
    this.#write(OPCODE.close, closePayload(code));
    this.#hasSentClose = true;
  }

  #write(opcode: number, payload: Buffer): void {
    if (this.#isOver || this.#hasSentClose) return;
    this.#stream.write(clientFrame(opcode, payload, randomMask()));
    const isBuffered = this.#stream.bufferedBytes > 0;
    if (!isBuffered && !this.#link?.up) return;
    const latestMs = this.#group.clock.nowMs();
    const previousMs = this.#queuedWrites?.latestMs ?? Number.NEGATIVE_INFINITY;
    this.#queuedWrites = { latestMs, untimedMs: isBuffered ? latestMs : previousMs };
  }

  #failConnect(failure: ConnectFailure): void {
    if (this.#isOver) return;
    const { pending } = this;
    this.destroy();
    this.#listener.onRefused(withTraceOf(pending, failure));
  }

  #reportClose(closed: WebSocketClose): void {
    if (this.#isOver) return;
    this.destroy();
    this.#listener.onClosed(closed);
  }

  #cancelTimer(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }
}

const masks = new Uint32Array(1024);
let masksLeft = 0;
/** Returns a masking key from the system's random source, which is read in batches. */
function randomMask(): number {
  if (masksLeft === 0) {
    randomFillSync(masks);
    masksLeft = masks.length;
  }
  return masks[--masksLeft] as number;
}

let lastHost = '';
/** Interns the host name, so that thousands of connections share one string. */
function internHost(host: string): string {
  if (host !== lastHost) lastHost = host;
  return lastHost;
}
