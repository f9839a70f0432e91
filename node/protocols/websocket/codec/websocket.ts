// Client-side WebSocket framing (RFC 6455, section 5), without I/O or extensions. Input may be split anywhere. Parser
// state is allocated only while a frame or message is incomplete, so an idle connection costs nothing here.

import { isUtf8 } from 'node:buffer';

export const OPCODE = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const;

/** RFC 6455, 7.4.1. */
export const CLOSE = { noStatus: 1005, abnormal: 1006, protocol: 1002, notText: 1007, tooLarge: 1009 } as const;

export interface FrameSink {
  /** The buffer is valid only during the call, as in all these callbacks. */
  readonly onMessage: (data: Buffer) => void;
  readonly onPing: (data: Buffer) => void;
  readonly onPong: (data: Buffer) => void;
  /** Nothing is read after this call. */
  readonly onClose: (code: number, reason: string) => void;
  /** When true, parsing stops. */
  readonly isClosed: boolean;
}

/** A protocol violation by the peer, or an exceeded local limit. */
export interface FrameViolation {
  readonly code: number;
  readonly message: string;
  /** Set if the message is valid, but all connections together hold too much incomplete data. */
  readonly isOverBudget?: true;
}

/** The memory budget for incomplete frames and messages, shared by many connections. */
export interface ReassemblyBudget {
  readonly bytesMax: number;
  bytes: number;
}

const NOTHING = Buffer.alloc(0);
const HEAD_BYTES_MAX = 10;
const CONTROL_BYTES_MAX = 125;

/** The parser state of a connection whose last chunk ended within a frame or message. */
export class FrameParserState {
  /** The start of an incomplete frame header. */
  head: Buffer = NOTHING;
  /** A frame with a complete header: its first byte, its payload buffer, and how much of the payload has arrived. */
  first = 0;
  payload: Buffer | null = null;
  filled = 0;
  /** The opcode of the fragmented message in progress, or 0 if there is none. */
  opcode = 0;
  /** Fragments are concatenated in one buffer. With one object each, empty fragments could use unlimited memory. */
  fragments: Buffer = NOTHING;
  fragmentBytes = 0;
  /** Bytes reserved from the budget. */
  bytes = 0;
  readonly #budget: ReassemblyBudget;

  constructor(room: ReassemblyBudget) {
    this.#budget = room;
  }

  /** Reserves bytes from the budget. Returns false if it is exhausted. */
  take(bytes: number): boolean {
    if (this.#budget.bytes + bytes > this.#budget.bytesMax) return false;
    this.#budget.bytes += bytes;
    this.bytes += bytes;
    return true;
  }

  /** Returns bytes to the budget, by default all of them, as when the connection ends. */
  release(bytes = this.bytes): void {
    this.#budget.bytes -= bytes;
    this.bytes -= bytes;
  }

  /** Returns false if the budget is exhausted. */
  maybeAddFragment(payload: Buffer, messageBytesMax: number): boolean {
    const bytes = this.fragmentBytes + payload.length;
    if (bytes > this.fragments.length) {
      const size = Math.max(bytes, Math.min(messageBytesMax, 2 * this.fragments.length));
      if (!this.take(size - this.fragments.length)) return false;
      this.fragments = Buffer.concat([this.fragments], size);
    }
    this.fragmentBytes += payload.copy(this.fragments, this.fragmentBytes);
    return true;
  }

  get isIdle(): boolean {
    return this.head.length === 0 && this.payload === null && this.opcode === 0;
  }
}

export interface FrameParserOptions {
  readonly sink: FrameSink;
  /** Maximum size of a reassembled message. */
  readonly messageBytesMax: number;
  readonly budget: ReassemblyBudget;
}

export const isFrameViolation = (state: FrameParserState | FrameViolation | null): state is FrameViolation =>
  state !== null && !(state instanceof FrameParserState);

/** Parses a chunk. `previous` is the result of the previous call. After a violation, the connection cannot be used. */
export function readFrames(
  chunk: Buffer,
  before: FrameParserState | null,
  reading: FrameParserOptions,
): FrameParserState | FrameViolation | null {
  const { sink } = reading;
  let unfinished = before;
  const over = (violation: FrameViolation): FrameViolation => {
    unfinished?.release();
    return violation;
  };
  let bytes = chunk;
  let at = 0;
  if (unfinished !== null && unfinished.payload !== null) {
    at = chunk.copy(unfinished.payload, unfinished.filled);
    unfinished.filled += at;
    if (unfinished.filled < unfinished.payload.length) return unfinished;
    const { first, payload } = unfinished;
    unfinished.payload = null;
    unfinished.release(payload.length);
    const taken = takeFrame(first, payload, unfinished, reading);
    if (isFrameViolation(taken)) return over(taken);
    unfinished = taken;
  } else if (unfinished !== null && unfinished.head.length > 0) {
    bytes = Buffer.concat([unfinished.head, chunk]);
    unfinished.head = NOTHING;
  }
  while (at < bytes.length && !sink.isClosed) {
    const first = bytes[at] as number;
    const headBytes = headBytesOf(bytes, at);
    if (headBytes < 0 || at + headBytes > bytes.length) {
      const violation = headBytes < 0 ? null : violationOf(first, bytes[at + 1] as number, 0);
      if (violation !== null) return over(violation);
      unfinished ??= new FrameParserState(reading.budget);
      unfinished.head = Buffer.from(bytes.subarray(at));
      break;
    }
    const length = payloadBytes(bytes, at);
    const violation = violationOf(first, bytes[at + 1] as number, length) ?? tooLarge(first, length, unfinished, reading);
    if (violation !== null) return over(violation);
    const start = at + headBytes;
    at = start + length;
    if (at > bytes.length) {
      unfinished ??= new FrameParserState(reading.budget);
      if (!unfinished.take(length)) return over(budgetExceeded(reading.budget));
      unfinished.first = first;
      unfinished.payload = Buffer.allocUnsafeSlow(length);
      unfinished.filled = bytes.copy(unfinished.payload, 0, start);
      break;
    }
    // Nearly all messages are a single frame that arrived in one chunk.
    const taken = takeFrame(first, bytes.subarray(start, at), unfinished, reading);
    if (isFrameViolation(taken)) return over(taken);
    unfinished = taken;
  }
  return unfinished?.isIdle ? null : unfinished;
}

/** Returns the header length, or -1 until the second byte has arrived. */
function headBytesOf(bytes: Buffer, at: number): number {
  if (at + 1 >= bytes.length) return -1;
  const length = (bytes[at + 1] as number) & 0x7f;
  if (length < 126) return 2;
  return length === 126 ? 4 : HEAD_BYTES_MAX;
}

function payloadBytes(bytes: Buffer, at: number): number {
  const length = (bytes[at + 1] as number) & 0x7f;
  if (length < 126) return length;
  // Above 2^53 the length is inexact, but it exceeds the limit anyway.
  return length === 126 ? bytes.readUInt16BE(at + 2) : bytes.readUInt32BE(at + 2) * 2 ** 32 + bytes.readUInt32BE(at + 6);
}

const protocolViolation = (message: string): FrameViolation => ({ code: CLOSE.protocol, message });

function violationOf(first: number, second: number, length: number): FrameViolation | null {
  const opcode = first & 15;
  if ((first & 0x70) !== 0) return protocolViolation('a reserved bit is set, but no extension was negotiated');
  if (opcode > OPCODE.pong || (opcode > OPCODE.binary && opcode < OPCODE.close)) return protocolViolation(`unknown opcode: ${opcode}`);
  if ((second & 0x80) !== 0) return protocolViolation('a frame from the server is masked');
  if (opcode >= OPCODE.close && ((first & 0x80) === 0 || length > CONTROL_BYTES_MAX || (second & 0x7f) > CONTROL_BYTES_MAX))
    return protocolViolation('a control frame is fragmented or longer than 125 bytes');
  return null;
}

function tooLarge(
  first: number,
  length: number,
  unfinished: FrameParserState | null,
  { messageBytesMax }: FrameParserOptions,
): FrameViolation | null {
  const before = (first & 15) === OPCODE.continuation ? (unfinished?.fragmentBytes ?? 0) : 0;
  return before + length > messageBytesMax ? { code: CLOSE.tooLarge, message: `a message of ${before + length} bytes` } : null;
}

const budgetExceeded = ({ bytesMax }: ReassemblyBudget): FrameViolation => ({
  code: CLOSE.tooLarge,
  message: `incomplete messages of all connections exceed ${bytesMax} bytes`,
  isOverBudget: true,
});

/** Processes a complete frame. Returns the new parser state, or a violation. */
function takeFrame(
  first: number,
  payload: Buffer,
  before: FrameParserState | null,
  reading: FrameParserOptions,
): FrameParserState | FrameViolation | null {
  const { sink } = reading;
  const opcode = first & 15;
  const isFinal = (first & 0x80) !== 0;
  if (opcode === OPCODE.ping) sink.onPing(payload);
  else if (opcode === OPCODE.pong) sink.onPong(payload);
  else if (opcode === OPCODE.close) return takeClose(payload, sink) ?? before;
  else return takeData(opcode, isFinal, payload, before, reading);
  return before;
}

function takeData(
  opcode: number,
  isFinal: boolean,
  payload: Buffer,
  before: FrameParserState | null,
  { sink, budget, messageBytesMax }: FrameParserOptions,
): FrameParserState | FrameViolation | null {
  const isWithin = before !== null && before.opcode !== 0;
  if (isWithin !== (opcode === OPCODE.continuation))
    return protocolViolation(isWithin ? 'a new message began inside a fragmented message' : 'a continuation frame without a message');
  if (!isWithin && isFinal) return deliver(opcode, payload, sink) ?? before;
  const unfinished = before ?? new FrameParserState(budget);
  if (!unfinished.maybeAddFragment(payload, messageBytesMax)) return budgetExceeded(budget);
  if (!isWithin) unfinished.opcode = opcode;
  if (!isFinal) return unfinished;
  const whole = unfinished.fragments.subarray(0, unfinished.fragmentBytes);
  const kind = unfinished.opcode;
  unfinished.opcode = 0;
  unfinished.release(unfinished.fragments.length);
  unfinished.fragments = NOTHING;
  unfinished.fragmentBytes = 0;
  return deliver(kind, whole, sink) ?? unfinished;
}

function deliver(opcode: number, data: Buffer, sink: FrameSink): FrameViolation | null {
  if (opcode === OPCODE.text && !isUtf8(data)) return { code: CLOSE.notText, message: 'a text message is not valid UTF-8' };
  sink.onMessage(data);
  return null;
}

function takeClose(payload: Buffer, sink: FrameSink): FrameViolation | null {
  if (payload.length === 1) return protocolViolation('a truncated close code');
  const code = payload.length === 0 ? CLOSE.noStatus : payload.readUInt16BE(0);
  if (payload.length > 0 && !isCloseCode(code)) return protocolViolation(`invalid close code: ${code}`);
  if (!isUtf8(payload.subarray(2))) return { code: CLOSE.notText, message: 'the close reason is not valid UTF-8' };
  sink.onClose(code, payload.toString('utf8', 2));
  return null;
}

/** Returns whether a code may appear on the wire (RFC 6455, 7.4). The others are only reported locally. */
export const isCloseCode = (code: number): boolean =>
  (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) || (code >= 3000 && code <= 4999);

/** Builds an unfragmented client frame. `mask` is 32 random bits. */
export function clientFrame(opcode: number, payload: Buffer, mask: number): Buffer {
  const { length } = payload;
  const lengthBytes = length < 126 ? 0 : length < 65_536 ? 2 : 8;
  const frame = Buffer.allocUnsafe(6 + lengthBytes + length);
  frame[0] = 0x80 | opcode;
  frame[1] = 0x80 | (lengthBytes === 0 ? length : lengthBytes === 2 ? 126 : 127);
  if (lengthBytes === 2) frame.writeUInt16BE(length, 2);
  else if (lengthBytes === 8) frame.writeBigUInt64BE(BigInt(length), 2);
  const start = 6 + lengthBytes;
  frame.writeUInt32BE(mask, start - 4);
  for (let index = 0; index < length; index++)
    frame[start + index] = (payload[index] as number) ^ (frame[start - 4 + (index & 3)] as number);
  return frame;
}

/** Builds the payload of a close frame. */
export function closePayload(code: number): Buffer {
  if (code === CLOSE.noStatus) return NOTHING;
  const payload = Buffer.allocUnsafe(2);
  payload.writeUInt16BE(code, 0);
  return payload;
}
