// Encodes HTTP/2 frames and parses them from arbitrarily chunked bytes, without I/O (RFC 9113, 4 and 6).

export const FRAME = {
  data: 0,
  headers: 1,
  priority: 2,
  rstStream: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goaway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

export const FLAG = { endStream: 1, ack: 1, endHeaders: 4, padded: 8, priority: 32 } as const;

export const ERROR = {
  none: 0,
  protocol: 1,
  internal: 2,
  flowControl: 3,
  refused: 7,
  cancel: 8,
  compression: 9,
  enhanceYourCalm: 11,
  http1Required: 13,
} as const;

export const SETTING = { enablePush: 2, concurrentStreams: 3, initialWindow: 4, frameSize: 5, tableSize: 1 } as const;

export const FRAME_HEADER_BYTES = 9;
/** The default SETTINGS_MAX_FRAME_SIZE, which this client never raises. */
export const FRAME_PAYLOAD_BYTES_MAX = 16_384;

export function frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  return Buffer.concat([Buffer.from(frameHeader(type, flags, stream, payload.length), 'latin1'), payload]);
}

/** Returns only the frame header, with one character for each byte. */
export function frameHeader(type: number, flags: number, stream: number, length: number): string {
  // biome-ignore format: one line for each field
  return String.fromCharCode(
    length >> 16, (length >> 8) & 0xff, length & 0xff,
    type,
    flags,
    stream >>> 24, (stream >> 16) & 0xff, (stream >> 8) & 0xff, stream & 0xff,
  );
}

export function uint32(...values: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(4 * values.length);
  for (const [index, value] of values.entries()) bytes.writeUInt32BE(value, 4 * index);
  return bytes;
}

export function settingsPayload(settings: readonly (readonly [id: number, value: number])[]): Buffer {
  const bytes = Buffer.allocUnsafe(6 * settings.length);
  settings.forEach(([id, value], index) => {
    bytes.writeUInt16BE(id, 6 * index);
    bytes.writeUInt32BE(value, 6 * index + 2);
  });
  return bytes;
}

/** Returns the payload without its padding and without the first `skipped` bytes, or null if it is too short. */
export function stripPadding(flags: number, payload: Buffer, skipped: number): Buffer | null {
  const isPadded = (flags & FLAG.padded) !== 0;
  if (!isPadded && skipped === 0) return payload;
  const from = (isPadded ? 1 : 0) + skipped;
  const to = payload.length - (isPadded ? (payload[0] ?? 0) : 0);
  return from > to ? null : payload.subarray(from, to);
}

/**
 * Receives each frame, whose payload is valid only during the callback. A DATA frame may be delivered in several
 * chunks, of which only the last has END_STREAM. Returns null or an error message.
 */
export type Http2FrameSink = (type: number, flags: number, stream: number, payload: Buffer) => string | null;

export class FrameReader {
  readonly #sink: Http2FrameSink;
  #partial: Buffer | null = null;
  /** State of the DATA frame being read. */
  #bytesLeft = 0;
  #flags = 0;
  #stream = 0;

  constructor(sink: Http2FrameSink) {
    this.#sink = sink;
  }

  /** Returns null or an error message. The chunk may be overwritten after the call. */
  feed(chunk: Buffer): string | null {
    const bytes = this.#partial === null ? chunk : Buffer.concat([this.#partial, chunk]);
    let at = 0;
    while (at < bytes.length) {
      const next = this.#bytesLeft > 0 ? this.#continueData(bytes, at) : this.#readFrame(bytes, at);
      if (typeof next === 'string') return next;
      if (next === at) break;
      at = next;
    }
    this.#partial = at === bytes.length ? null : Buffer.from(bytes.subarray(at));
    return null;
  }

  /** Returns the offset after the consumed bytes, which is `at` if more input is needed. */
  #readFrame(bytes: Buffer, at: number): number | string {
    if (bytes.length - at < FRAME_HEADER_BYTES) return at;
    const length = bytes.readUIntBE(at, 3);
    if (length > FRAME_PAYLOAD_BYTES_MAX)
      return `a frame of ${length} bytes exceeds the limit of ${FRAME_PAYLOAD_BYTES_MAX}; is this HTTP/2?`;
    const type = bytes[at + 3] as number;
    const flags = bytes[at + 4] as number;
    const stream = bytes.readUInt32BE(at + 5) & 0x7fffffff;
    const end = at + FRAME_HEADER_BYTES + length;
    if (end <= bytes.length) return this.#sink(type, flags, stream, bytes.subarray(at + FRAME_HEADER_BYTES, end)) ?? end;
    if (type !== FRAME.data || (flags & FLAG.padded) !== 0) return at;
    this.#bytesLeft = length;
    this.#flags = flags;
    this.#stream = stream;
    return at + FRAME_HEADER_BYTES;
  }

  #continueData(bytes: Buffer, at: number): number | string {
    const end = Math.min(bytes.length, at + this.#bytesLeft);
    this.#bytesLeft -= end - at;
    const flags = this.#bytesLeft === 0 ? this.#flags : this.#flags & ~FLAG.endStream;
    return this.#sink(FRAME.data, flags, this.#stream, bytes.subarray(at, end)) ?? end;
  }
}
