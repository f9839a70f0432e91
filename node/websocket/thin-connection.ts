// The lightweight WebSocket client, for endpoints that mostly receive. It implements the framing directly on a byte
// stream, so an idle connection is only this object and its stream. It supports neither compression nor proxies, and
// otherwise behaves like the client on `ws`.

import { randomBytes } from 'node:crypto';
import type { TimerEntry } from '../base/clock.ts';
import { EXCERPT_SOURCE_BYTES } from '../http/excerpt.ts';
import { type UpgradeAnswer, upgradeAnswer } from '../wire/http1.ts';
import {
  type Breach,
  CLOSE,
  clientFrame,
  closePayload,
  type FrameSink,
  isBreach,
  OPCODE,
  type Room,
  readFrames,
  type Unfinished,
} from '../wire/websocket.ts';
import {
  brokenProtocol,
  CLOSED_EARLY,
  type Closed,
  type Connection,
  type ConnectionGroup,
  type ConnectionInit,
  type ConnectionListener,
  closedByTarget,
  lateRefusal,
  networkRefusal,
  type Pending,
  pendingAt,
  REFUSAL_BODY_MS_MAX,
  type Refusal,
  statusRefusal,
  tooLarge,
} from './connection.ts';
import { refusalOf, refusedHandshake, upgradeTo } from './handshake.ts';
import type { Stream, StreamListener, Streams } from './stream.ts';

export interface ThinGroup extends ConnectionGroup {
  readonly streamsFor: (isSecure: boolean) => Streams;
  /** The worker's memory budget for incomplete messages, which limits what a hostile target can make it buffer. */
  readonly room: Room;
}

/** Time that the target has to close the TCP connection after the closing handshake (RFC 6455, 7.1.1). */
const CLOSE_MS_MAX = 2_000;

/** State that is kept until the response to the upgrade request has arrived. */
interface Opening {
  readonly init: ConnectionInit;
  readonly accept: string;
  /** Set if the handshake was rejected and the response body is still awaited. */
  refusal: Refusal | null;
  /** The part of the response received so far. */
  head: Buffer;
}

export class ThinConnection implements Connection, StreamListener, FrameSink {
  readonly #group: ThinGroup;
  readonly #listener: ConnectionListener;
  readonly #host: string;
  readonly #stream: Stream;
  #opening: Opening | null;
  #unfinished: Unfinished | null = null;
  /** Arrival time of the bytes being parsed. */
  #atMs = 0;
  #hasSaidClose = false;
  /** The close to report once the target has closed the TCP connection. */
  #farewell: Closed | null = null;
  #limit: TimerEntry | null = null;
  /** True once no more events are reported. */
  #isOver = false;

  constructor(group: ThinGroup, init: ConnectionInit, listener: ConnectionListener) {
    this.#group = group;
    this.#listener = listener;
    const { hostname, port, host, head, accept, isSecure } = upgradeTo(init, group.subprotocols);
    const { clock, options, link } = group;
    this.#host = knownHost(host);
    this.#limit = clock.at(clock.nowMs() + options.connectTimeout, () => this.#refuse(lateRefusal(this.pending, options.connectTimeout)));
    this.#opening = { init, accept, refusal: null, head: Buffer.alloc(0) };
    this.#stream = group.streamsFor(isSecure).open({ host: hostname, port, link: isSecure ? link : null, first: head }, this);
  }

  get pending(): Pending {
    return pendingAt(this.#host, this.#stream.isConnected);
  }
  get isConnecting(): boolean {
    return this.#opening !== null;
  }
  get isOpen(): boolean {
    return this.#opening === null && !this.#isOver && !this.#hasSaidClose;
  }
  /** True once no more frames are read. */
  get isClosed(): boolean {
    return this.#isOver || this.#farewell !== null;
  }
  get bufferedBytes(): number {
    return this.#stream.bufferedBytes;
  }

  send(data: string | Buffer): void {
    if (typeof data === 'string') this.#write(OPCODE.text, Buffer.from(data, 'utf8'));
    else this.#write(OPCODE.binary, data);
  }
  ping(data: Buffer): void {
    this.#write(OPCODE.ping, data);
  }
  close(code: number): void {
    this.#sayClose(code);
  }
  destroy(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#unfinished?.release();
    this.#unfinished = null;
    this.#opening = null;
    this.#dropLimit();
    this.#stream.destroy();
  }

  onBytes(bytes: Buffer, atMs: number): void {
    if (this.#farewell !== null) return;
    this.#atMs = atMs;
    if (this.#opening === null) this.#read(bytes);
    else this.#readAnswer(bytes, this.#opening);
  }

  onEnd(error: (Error & { code?: string }) | null): void {
    if (this.#isOver) return;
    if (this.#farewell !== null) return this.#closed(this.#farewell);
    if (this.#opening === null) return this.#closed(closedByTarget(this.#host, CLOSE.abnormal, ''));
    this.#refuse(this.#opening.refusal ?? (error === null ? CLOSED_EARLY : networkRefusal(error, this.pending)));
  }

  #readAnswer(bytes: Buffer, opening: Opening): void {
    const all = opening.head.length === 0 ? bytes : Buffer.concat([opening.head, bytes]);
    const answer = upgradeAnswer(all);
    if (answer === null) {
      opening.head = Buffer.from(all);
      return;
    }
    if (typeof answer !== 'string' && answer.status !== 101) return this.#readRefusal(answer, all, opening);
    const refusal = refusalOf(answer, this.#host, opening.accept, this.#group.subprotocols);
    if (refusal !== null || typeof answer === 'string') return this.#refuse(refusal ?? CLOSED_EARLY);
    this.#opening = null;
    this.#dropLimit();
    this.#listener.onOpen(this.#atMs, answer.fields.all());
    if (all.length > answer.length && !this.#isOver) this.#read(all.subarray(answer.length));
  }

  #readRefusal(answer: UpgradeAnswer, bytes: Buffer, opening: Opening): void {
    const response = refusedHandshake(answer, bytes);
    const refusal = statusRefusal(opening.init, this.#host, response);
    if (!response.isBodyDue || bytes.length > answer.length + EXCERPT_SOURCE_BYTES) return this.#refuse(refusal);
    opening.head = Buffer.from(bytes);
    if (opening.refusal !== null) return;
    opening.refusal = refusal;
    const { clock } = this.#group;
    this.#dropLimit();
    this.#limit = clock.at(clock.nowMs() + REFUSAL_BODY_MS_MAX, () => this.#refuse(refusal));
  }

  #read(bytes: Buffer): void {
    const { options, room } = this.#group;
    const state = readFrames(bytes, this.#unfinished, { sink: this, messageBytesMax: options.messageBytesMax, room });
    if (isBreach(state)) this.#breach(state);
    else if (this.#isOver) state?.release();
    else this.#unfinished = state;
  }

  onMessage(data: Buffer): void {
    this.#listener.onMessage(data, this.#atMs);
  }
  onPing(data: Buffer): void {
    this.#write(OPCODE.pong, data);
  }
  onPong(data: Buffer): void {
    this.#listener.onPong(data, this.#atMs);
  }
  onClose(code: number, reason: string): void {
    this.#sayClose(code);
    this.#stream.finish();
    const farewell = closedByTarget(this.#host, code, reason.slice(0, 100));
    this.#farewell = farewell;
    const { clock } = this.#group;
    this.#limit = clock.at(clock.nowMs() + CLOSE_MS_MAX, () => this.#closed(farewell));
  }

  #breach({ code, message, isOutOfRoom }: Breach): void {
    this.#sayClose(code);
    if (isOutOfRoom)
      return this.#closed({ code, isOutOfRoom, example: `closed by the endpoint: in one worker, ${message}; use more workers` });
    const { messageBytesMax } = this.#group.options;
    this.#closed(code === CLOSE.tooLarge ? tooLarge(messageBytesMax) : brokenProtocol(this.#host, code, message));
  }

  #sayClose(code: number): void {
    if (this.#hasSaidClose) return;
    this.#write(OPCODE.close, closePayload(code));
    this.#hasSaidClose = true;
  }

  #write(opcode: number, payload: Buffer): void {
    if (!this.#isOver && !this.#hasSaidClose) this.#stream.write(clientFrame(opcode, payload, randomMask()));
  }

  #refuse(refusal: Refusal): void {
    if (this.#isOver) return;
    this.destroy();
    this.#listener.onRefused(refusal);
  }

  #closed(closed: Closed): void {
    if (this.#isOver) return;
    this.destroy();
    this.#listener.onClosed(closed);
  }

  #dropLimit(): void {
    if (this.#limit !== null) this.#group.clock.cancel(this.#limit);
    this.#limit = null;
  }
}

const masks = new Uint32Array(1024);
let masksLeft = 0;
/** Returns a masking key from the system's random source, which is read in batches. */
function randomMask(): number {
  if (masksLeft === 0) {
    masks.set(new Uint32Array(new Uint8Array(randomBytes(masks.byteLength)).buffer));
    masksLeft = masks.length;
  }
  return masks[--masksLeft] as number;
}

let lastHost = '';
/** Interns the host name, so that thousands of connections share one string. */
function knownHost(host: string): string {
  if (host !== lastHost) lastHost = host;
  return lastHost;
}
