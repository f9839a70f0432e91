// Finds the boundaries of HTTP/1 messages in one direction of a connection (RFC 9112, sections 6 and 7), without
// holding or changing their bytes.

export interface MessageHead {
  /** The match of the start line. */
  readonly start: RegExpExecArray;
  /** Only the fields that affect framing and persistence, in lower case. */
  readonly fields: Map<string, string>;
}

/** `opaque`: the rest of the connection is not HTTP/1, or has no further boundaries. */
export type BodyLength = number | 'chunked' | 'opaque';

const LINE_LENGTH_MAX = 64 * 1024;
const LINE_FEED = 0x0a;
const FIELD = /^(content-length|transfer-encoding|connection|expect):(.*)$/i;

/** Returns the length that the fields declare, or `otherwise`. */
export function declaredLength({ fields }: MessageHead, otherwise: BodyLength): BodyLength {
  const coding = fields.get('transfer-encoding');
  if (coding !== undefined) return coding.endsWith('chunked') ? 'chunked' : 'opaque';
  const length = fields.get('content-length');
  if (length === undefined) return otherwise;
  return /^\d{1,15}$/.test(length) ? Number(length) : 'opaque';
}

export class HttpFramer {
  #state: 'start' | 'fields' | 'body' | 'chunk-size' | 'chunk' | 'trailers' | 'opaque' = 'start';
  #line = '';
  #head: MessageHead | null = null;
  #remainingBytes = 0;
  readonly #startLine: RegExp;
  readonly #onHead: (head: MessageHead) => BodyLength;

  constructor(startLine: RegExp, onHead: (head: MessageHead) => BodyLength) {
    this.#startLine = startLine;
    this.#onHead = onHead;
  }

  get isBetweenMessages(): boolean {
    return this.#state === 'start' && this.#line === '';
  }

  get isOpaque(): boolean {
    return this.#state === 'opaque';
  }

  /** Returns how many of the bytes belong to the current message. */
  read(bytes: Buffer): number {
    let offset = 0;
    do offset = this.#state === 'body' || this.#state === 'chunk' ? this.#skip(bytes, offset) : this.#readLine(bytes, offset);
    while (offset < bytes.length && !this.isBetweenMessages && !this.isOpaque);
    return this.isOpaque ? bytes.length : offset;
  }

  #skip(bytes: Buffer, offset: number): number {
    const count = Math.min(this.#remainingBytes, bytes.length - offset);
    this.#remainingBytes -= count;
    if (this.#remainingBytes === 0) this.#state = this.#state === 'body' ? 'start' : 'chunk-size';
    return offset + count;
  }

  #readLine(bytes: Buffer, offset: number): number {
    const end = bytes.indexOf(LINE_FEED, offset) + 1 || bytes.length;
    this.#line += bytes.toString('latin1', offset, end);
    if (this.#line.length > LINE_LENGTH_MAX || (this.#state === 'start' && !/^[A-Z\r\n]/.test(this.#line))) this.#state = 'opaque';
    else if (bytes[end - 1] === LINE_FEED) {
      this.#onLine(this.#line.trimEnd());
      this.#line = '';
    }
    return end;
  }

  #onLine(line: string): void {
    if (this.#state === 'chunk-size') {
      const size = Number.parseInt(/^[\da-f]{1,12}\b/i.exec(line)?.[0] ?? '', 16);
      // The data of a chunk is followed by CRLF.
      this.#remainingBytes = size + 2;
      this.#state = size === 0 ? 'trailers' : size > 0 ? 'chunk' : 'opaque';
    } else if (this.#state === 'trailers') {
      if (line === '') this.#state = 'start';
    } else if (this.#head !== null) this.#onField(this.#head, line);
    else if (line !== '') {
      const start = this.#startLine.exec(line);
      this.#head = start && { start, fields: new Map() };
      this.#state = start === null ? 'opaque' : 'fields';
    }
  }

  #onField(head: MessageHead, line: string): void {
    const [, name, value = ''] = FIELD.exec(line) ?? [];
    if (name !== undefined) head.fields.set(name.toLowerCase(), value.trim().toLowerCase());
    if (line !== '') return;
    this.#head = null;
    const length = this.#onHead(head);
    if (typeof length === 'number') this.#remainingBytes = length;
    this.#state = length === 'opaque' ? length : length === 'chunked' ? 'chunk-size' : length > 0 ? 'body' : 'start';
  }
}
