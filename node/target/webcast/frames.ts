// WebSocket framing (RFC 6455, section 5) for sockets that mostly receive. A server message is framed once and written
// to all clients. Client data is buffered only while a frame is incomplete.

import { hash } from 'node:crypto';

export const OPCODES = { continuation: 0, text: 1, binary: 2, close: 8, ping: 9, pong: 10 } as const;

export interface ClientFrame {
  readonly opcode: number;
  readonly isFinal: boolean;
  readonly payload: Buffer;
}

export interface ParsedFrames {
  readonly frames: readonly ClientFrame[];
  /** The beginning of an incomplete frame. */
  readonly rest: Buffer | null;
  /** The close code for a protocol violation or an oversized frame. */
  readonly breach: 1002 | 1009 | null;
}

export const acceptKeyFor = (key: string): string => hash('sha1', `${key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`, 'base64');

export function frameOf(opcode: number, payload: Buffer): Buffer {
  const { length } = payload;
  const head = Buffer.alloc(length < 126 ? 2 : length < 65_536 ? 4 : 10);
  head[0] = 0x80 | opcode;
  if (head.length === 2) head[1] = length;
  else if (head.length === 4) {
    head[1] = 126;
    head.writeUInt16BE(length, 2);
  } else {
    head[1] = 127;
    head.writeUInt32BE(length, 6);
  }
  return Buffer.concat([head, payload]);
}

export const textFrame = (message: object): Buffer => frameOf(OPCODES.text, Buffer.from(JSON.stringify(message)));

export function closeFrame(code: number, reason = ''): Buffer {
  return frameOf(OPCODES.close, Buffer.concat([Buffer.from([code >> 8, code & 0xff]), Buffer.from(reason)]));
}

/** Parses client frames. An unmasked frame or reserved bits are protocol violations. */
export function readClientFrames(bytes: Buffer, payloadBytesMax: number): ParsedFrames {
  const frames: ClientFrame[] = [];
  let at = 0;
  while (bytes.length - at >= 2) {
    const first = bytes[at]!;
    const second = bytes[at + 1]!;
    const length7 = second & 0x7f;
    if ((first & 0x70) !== 0 || (second & 0x80) === 0 || ((first & 8) !== 0 && (length7 > 125 || first < 0x80))) {
      return { frames, rest: null, breach: 1002 };
    }
    const lengthBytes = length7 < 126 ? 0 : length7 === 126 ? 2 : 8;
    const start = at + 2 + lengthBytes + 4;
    if (bytes.length < start) break;
    const length = lengthBytes === 0 ? length7 : lengthBytes === 2 ? bytes.readUInt16BE(at + 2) : Number(bytes.readBigUInt64BE(at + 2));
    if (length > payloadBytesMax) return { frames, rest: null, breach: 1009 };
    if (bytes.length < start + length) break;
    const payload = Buffer.from(bytes.subarray(start, start + length));
    for (let index = 0; index < length; index += 1) payload[index]! ^= bytes[start - 4 + (index & 3)]!;
    frames.push({ opcode: first & 15, isFinal: first >= 0x80, payload });
    at = start + length;
  }
  // Copy the bytes, because they are part of a much larger buffer.
  return { frames, rest: at === bytes.length ? null : Buffer.from(bytes.subarray(at)), breach: null };
}
