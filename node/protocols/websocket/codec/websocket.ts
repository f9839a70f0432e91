// Client-side WebSocket framing (RFC 6455, section 5), without I/O or extensions. Input may be split anywhere. Parser
// state is allocated only while a frame or message is incomplete, so an idle connection costs nothing here.

import { isUtf8 } from 'node:buffer';

export const OPCODE = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const;

/** RFC 6455, 7.4.1. */
export const CLOSE = { noStatus: 1005, abnormal: 1006, protocol: 1002, notText: 1007, tooLarge: 1009 } as const;

export interface WebSocketFrameSink {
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

const EMPTY_BUFFER = Buffer.alloc(0);
const HEAD_BYTES_MAX = 10;
const CONTROL_BYTES_MAX = 125;

/** The parser state of a connection whose last chunk ended within a frame or message. */
export class FrameParserState {
  /** The start of an incomplete frame header. */
  head: Buffer = EMPTY_BUFFER;
  /** A frame with a complete header: its first byte, its payload buffer, and how much of the payload has arrived. */
  first = 0;
  payload: Buffer | null = null;
  filled = 0;
  /** The opcode of the fragmented message in progress, or 0 if there is none. */
  opcode = 0;
  /** Fragments are concatenated in one buffer. With one object each, empty fragments could use unlimited memory. */
  fragments: Buffer = EMPTY_BUFFER;
  fragmentBytes = 0;
  /** Bytes reserved from the budget. */
  bytes = 0;
  readonly #budget: ReassemblyBudget;

  constructor(budget: ReassemblyBudget) {
    this.#budget = budget;
  }

  /** Reserves bytes from the budget. Returns false if it is exhausted. */
  reserve(bytes: number): boolean {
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
      if (!this.reserve(size - this.fragments.length)) return false;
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
  readonly sink: WebSocketFrameSink;
  /** Maximum size of a reassembled message. */
  readonly messageBytesMax: number;
  readonly budget: ReassemblyBudget;
}

export const isFrameViolation = (state: FrameParserState | FrameViolation | null): state is FrameViolation =>
  state !== null && !(state instanceof FrameParserState);

/** Parses a chunk. `previous` is the result of the previous call. After a violation, the connection cannot be used. */
export function readFrames(
  chunk: Buffer,
  previous: FrameParserState | null,
  options: FrameParserOptions,
): FrameParserState | FrameViolation | null {
  const { sink } = options;
  let partial = previous;
  const fail = (violation: FrameViolation): FrameViolation => {
    partial?.release();
    return violation;
  };
  let bytes = chunk;
  let at = 0;
  if (partial !== null && partial.payload !== null) {
    at = chunk.copy(partial.payload, partial.filled);
    partial.filled += at;
    if (partial.filled < partial.payload.length) return partial;
    const { first, payload } = partial;
    partial.payload = null;
    partial.release(payload.length);
    const result = processFrame(first, payload, partial, options);
    if (isFrameViolation(result)) return fail(result);
    partial = result;
  } else if (partial !== null && partial.head.length > 0) {
    bytes = Buffer.concat([partial.head, chunk]);
    partial.head = EMPTY_BUFFER;
  }
  while (at < bytes.length && !sink.isClosed) {
    const first = bytes[at] as number;
    const headBytes = headBytesOf(bytes, at);
    if (headBytes < 0 || at + headBytes > bytes.length) {
      const violation = headBytes < 0 ? null : violationOf(first, bytes[at + 1] as number, 0);
      if (violation !== null) return fail(violation);
      partial ??= new FrameParserState(options.budget);
      partial.head = Buffer.from(bytes.subarray(at));
      break;
    }
    const length = payloadBytes(bytes, at);
    const violation = violationOf(first, bytes[at + 1] as number, length) ?? checkMessageSize(first, length, partial, options);
    if (violation !== null) return fail(violation);
    const start = at + headBytes;
    at = start + length;
    if (at > bytes.length) {
      partial ??= new FrameParserState(options.budget);
      if (!partial.reserve(length)) return fail(budgetExceeded(options.budget));
      partial.first = first;
      partial.payload = Buffer.allocUnsafeSlow(length);
      partial.filled = bytes.copy(partial.payload, 0, start);
      break;
    }
    // Nearly all messages are a single frame that arrived in one chunk.
    const result = processFrame(first, bytes.subarray(start, at), partial, options);
    if (isFrameViolation(result)) return fail(result);
    partial = result;
  }
  return partial?.isIdle ? null : partial;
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

function checkMessageSize(
  first: number,
  length: number,
  partial: FrameParserState | null,
  { messageBytesMax }: FrameParserOptions,
): FrameViolation | null {
  const previous = (first & 15) === OPCODE.continuation ? (partial?.fragmentBytes ?? 0) : 0;
  return previous + length > messageBytesMax ? { code: CLOSE.tooLarge, message: `a message of ${previous + length} bytes` } : null;
}

const budgetExceeded = ({ bytesMax }: ReassemblyBudget): FrameViolation => ({
  code: CLOSE.tooLarge,
  message: `incomplete messages of all connections exceed ${bytesMax} bytes`,
  isOverBudget: true,
});

/** Processes a complete frame. Returns the new parser state, or a violation. */
function processFrame(
  first: number,
  payload: Buffer,
  previous: FrameParserState | null,
  options: FrameParserOptions,
): FrameParserState | FrameViolation | null {
  const { sink } = options;
  const opcode = first & 15;
  const isFinal = (first & 0x80) !== 0;
  if (opcode === OPCODE.ping) sink.onPing(payload);
  else if (opcode === OPCODE.pong) sink.onPong(payload);
  else if (opcode === OPCODE.close) return processClose(payload, sink) ?? previous;
  else return processData(opcode, isFinal, payload, previous, options);
  return previous;
}

function processData(
  opcode: number,
  isFinal: boolean,
  payload: Buffer,
  previous: FrameParserState | null,
  { sink, budget, messageBytesMax }: FrameParserOptions,
): FrameParserState | FrameViolation | null {
  const isFragmented = previous !== null && previous.opcode !== 0;
  if (isFragmented !== (opcode === OPCODE.continuation))
    return protocolViolation(isFragmented ? 'a new message began inside a fragmented message' : 'a continuation frame without a message');
  if (!isFragmented && isFinal) return deliver(opcode, payload, sink) ?? previous;
  const partial = previous ?? new FrameParserState(budget);
  if (!partial.maybeAddFragment(payload, messageBytesMax)) return budgetExceeded(budget);
  if (!isFragmented) partial.opcode = opcode;
  if (!isFinal) return partial;
  const message = partial.fragments.subarray(0, partial.fragmentBytes);
  const kind = partial.opcode;
  partial.opcode = 0;
  partial.release(partial.fragments.length);
  partial.fragments = EMPTY_BUFFER;
  partial.fragmentBytes = 0;
  return deliver(kind, message, sink) ?? partial;
}

function deliver(opcode: number, data: Buffer, sink: WebSocketFrameSink): FrameViolation | null {
  if (opcode === OPCODE.text && !isUtf8(data)) return { code: CLOSE.notText, message: 'a text message is not valid UTF-8' };
  sink.onMessage(data);
  return null;
}

function processClose(payload: Buffer, sink: WebSocketFrameSink): FrameViolation | null {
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
  if (code === CLOSE.noStatus) return EMPTY_BUFFER;
  const payload = Buffer.allocUnsafe(2);
  payload.writeUInt16BE(code, 0);
  return payload;
}
