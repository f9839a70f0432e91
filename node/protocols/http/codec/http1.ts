// Client-side HTTP/1.1 codec without I/O (RFC 9112): serializes request heads and parses responses incrementally. Only
// the framing (status, length, chunks, keep-alive) is parsed eagerly; header fields are parsed on demand, because most
// load tests never read them. Malformed input produces an error message instead of an exception. There is no
// pipelining, and the parser rejects upgrades.

/** Receives the parts of one response. Bytes are valid only during the call. */
export interface ResponseSink {
  readonly onHead: (status: number, fields: ResponseFields) => void;
  readonly onData: (bytes: Buffer) => void;
  /** `isReusable` is true if the connection can carry another request. */
  readonly onComplete: (isReusable: boolean) => void;
}

export interface ResponseFields {
  /** The whole head, for `fieldsOf`. */
  readonly text: string;
  /** How long the server keeps an idle connection, from Keep-Alive. Infinity if unspecified. */
  readonly idleMsMax: number;
  /** Content-Encoding in lower case. */
  readonly contentCoding: string | undefined;
  readonly hasLength: boolean;
  readonly setsCookie: boolean;
}

/** How the body is delimited: by its length in bytes, in chunks, or by the end of the connection. */
type Framing = number | 'chunked' | 'until-close';

interface Head {
  readonly status: number;
  readonly framing: Framing;
  /** Whether the connection can be reused, unless the body is delimited by its closing. */
  readonly isReusable: boolean;
  readonly fields: ResponseFields;
}

/** No real service sends larger heads. The limit keeps a malicious one from exhausting memory. */
export const HEAD_BYTES_MAX = 64 * 1024;
const CHUNK_LINE_BYTES_MAX = 1024;

const CR = 0x0d;
const LF = 0x0a;
const HEAD_END = '\r\n\r\n';
const NON_ASCII = /[\x80-\xff]/;
const STATUS_LINE = /^HTTP\/1\.([01]) (\d{3})(?: [^\r\n]*)?\r\n/;
const CONTENT_LENGTH = /\r\ncontent-length:[ \t]*([^\r\n]*)/i;
const TRANSFER_ENCODING = /\r\ntransfer-encoding:[ \t]*([^\r\n]*)/i;
const CONTENT_ENCODING = /\r\ncontent-encoding:[ \t]*([^\r\n]*)/i;
const CONNECTION = /\r\nconnection:[ \t]*([^\r\n]*)/i;
const SET_COOKIE = /\r\nset-cookie:/i;
const ENDS_CHUNKED = /(^|,)\s*chunked\s*$/i;
const IDLE_TIMEOUT = /\r\nkeep-alive:[^\r\n]*timeout=(\d{1,6})/i;

/** For the few hundred bytes of a head, this search is faster than a call into native code. Most steps skip four bytes. */
function indexOfHeadEnd(bytes: Buffer): number {
  for (let at = 3; at < bytes.length; at += (bytes[at] as number) > CR ? 4 : 1)
    if (bytes[at] === LF && bytes[at - 1] === CR && bytes[at - 2] === LF && bytes[at - 3] === CR) return at - 3;
  return -1;
}

/**
 * Recent heads of all connections, by their length. Services repeat a head until its Date field changes, whereas a
 * connection with think times rarely sees one twice.
 */
const recentHeads = new Array<Head | undefined>(64).fill(undefined);

/** Like `parseHead`, but reuses a recent result. */
function headOf(text: string): Head | string {
  const slot = text.length % recentHeads.length;
  const recent = recentHeads[slot];
  if (recent !== undefined && recent.fields.text === text) return recent;
  const head = parseHead(text);
  if (typeof head !== 'string') recentHeads[slot] = head;
  return head;
}

/** Parses a response head that ends with its last field's line ending. Returns an error message if it is invalid. */
function parseHead(head: string): Head | string {
  const statusLine = STATUS_LINE.exec(head);
  if (statusLine === null) return `not an HTTP/1 response: ${JSON.stringify(head.slice(0, 60))}`;
  const status = Number(statusLine[2]);
  const coding = TRANSFER_ENCODING.exec(head)?.[1];
  // Any transfer coding takes precedence over a length, and a length over reading until close (RFC 9112, 6.3).
  const length = coding === undefined ? CONTENT_LENGTH.exec(head)?.[1]?.trim() : undefined;
  if (length !== undefined && !/^\d{1,15}$/.test(length)) return `invalid content-length: ${length.slice(0, 40)}`;
  const isChunkedBody = coding !== undefined && ENDS_CHUNKED.test(coding);
  const framing = length !== undefined ? Number(length) : isChunkedBody ? 'chunked' : 'until-close';
  const connection = CONNECTION.exec(head)?.[1]?.toLowerCase() ?? '';
  const isReusable = statusLine[1] === '1' ? !connection.includes('close') : connection.includes('keep-alive');
  const idle = IDLE_TIMEOUT.exec(head);
  const fields = {
    text: head,
    idleMsMax: idle === null ? Number.POSITIVE_INFINITY : Number(idle[1]) * 1000,
    contentCoding: CONTENT_ENCODING.exec(head)?.[1]?.trim().toLowerCase(),
    hasLength: length !== undefined,
    setsCookie: SET_COOKIE.test(head),
  };
  return { status, framing, isReusable, fields };
}

/** The fields of recent heads, by their length. Keeping them with each response would cost memory during think times. */
const recentFields = recentHeads.map(() => ({ head: '', fields: parseFields('') }));

/**
 * Returns the fields with lower-case names. Repeated fields are joined with ', ', except set-cookie, which is a list.
 * Responses with the same head may share the result.
 */
export function fieldsOf(head: string): Readonly<Record<string, string | string[]>> {
  const recent = recentFields[head.length % recentFields.length] as (typeof recentFields)[number];
  if (recent.head !== head) Object.assign(recent, { head, fields: parseFields(head) });
  return recent.fields;
}

function parseFields(head: string): Record<string, string | string[]> {
  const fields: Record<string, string | string[]> = {};
  const isAscii = !NON_ASCII.test(head);
  for (let start = head.indexOf('\r\n') + 2, end = 0; start < head.length; start = end + 2) {
    end = head.indexOf('\r\n', start);
    const colon = head.indexOf(':', start);
    if (end < 0 || colon < 0) break;
    if (colon === start || colon > end) continue;
    const name = fieldNameOf(head.slice(start, colon));
    const bytes = trimmedSlice(head, colon + 1, end);
    const value = isAscii ? bytes : decodeFieldValue(bytes);
    const existing = Object.hasOwn(fields, name) ? fields[name] : undefined;
    if (name === 'set-cookie') fields[name] = Array.isArray(existing) ? [...existing, value] : [value];
    else fields[name] = existing === undefined ? value : `${existing}, ${value}`;
  }
  return fields;
}

/** Using a new string as a key costs a lookup in V8's string table, so each spelling is converted once. */
const fieldNames = new Map<string, string>();
/** Each name can keep the text of a head alive. */
const FIELD_NAMES_MAX = 200;

function fieldNameOf(written: string): string {
  let name = fieldNames.get(written);
  if (name === undefined) {
    name = written.toLowerCase();
    if (fieldNames.size >= FIELD_NAMES_MAX) fieldNames.clear();
    fieldNames.set(written, name);
  }
  return name;
}

const isBlank = (code: number): boolean => code === 0x20 || code === 0x09;

/** Removes only spaces and tabs (RFC 9110, 5.5). `trim` would also remove 0xA0, which is the last byte of many UTF-8 characters. */
function trimmedSlice(text: string, from: number, to: number): string {
  let start = from;
  let end = to;
  while (start < end && isBlank(text.charCodeAt(start))) start++;
  while (end > start && isBlank(text.charCodeAt(end - 1))) end--;
  return text.slice(start, end);
}

/** Decodes a field value as UTF-8 if it is valid UTF-8, and otherwise as Latin-1, the historical encoding. */
export function decodeFieldValue(latin1: string): string {
  if (!NON_ASCII.test(latin1)) return latin1;
  const text = Buffer.from(latin1, 'latin1').toString('utf8');
  return text.includes('\ufffd') ? latin1 : text;
}

/** The head of the response to an upgrade request. The bytes after it belong to the new protocol. */
export interface UpgradeResponse {
  readonly status: number;
  readonly fields: ResponseFields;
  /** Length of the head in bytes. */
  readonly length: number;
}

/** Parses an upgrade response. Returns null while it is incomplete, and an error message if it is invalid. */
export function parseUpgradeResponse(bytes: Buffer): UpgradeResponse | string | null {
  const end = indexOfHeadEnd(bytes);
  if (end === -1) return checkPartialHead(bytes);
  const head = parseHead(bytes.toString('latin1', 0, end + 2));
  return typeof head === 'string' ? head : { status: head.status, fields: head.fields, length: end + HEAD_END.length };
}

/** Rejects bytes that cannot become a valid head, so that a target that sends garbage and then waits is not reported as a timeout. */
function checkPartialHead(bytes: Buffer): string | null {
  if (bytes.length > HEAD_BYTES_MAX) return `response head larger than ${HEAD_BYTES_MAX} bytes`;
  if ('HTTP/1.'.startsWith(bytes.toString('latin1', 0, 7))) return null;
  return `not an HTTP/1 response: ${JSON.stringify(bytes.toString('latin1', 0, 60))}`;
}

/** Finds a head with bare LF line endings (RFC 9112, 2.2), and converts them. Returns undefined if it uses CRLF or is incomplete. */
function findBareLfHead(bytes: Buffer): { readonly length: number; readonly text: string } | undefined {
  let lineEnd = 0;
  while (lineEnd < bytes.length && bytes[lineEnd] !== LF) lineEnd++;
  if (lineEnd === 0 || lineEnd === bytes.length || bytes[lineEnd - 1] === CR) return undefined;
  const text = bytes.toString('latin1', 0, HEAD_BYTES_MAX);
  const end = /\n\r?\n/.exec(text);
  if (end === null) return undefined;
  return { length: end.index + end[0].length, text: text.slice(0, end.index + 1).replace(/\r?\n/g, '\r\n') };
}

type State = 'idle' | 'head' | 'length' | 'until-close' | 'chunk-line' | 'chunk-data' | 'chunk-end' | 'trailer' | 'complete';

/** Parses the successive responses of one connection. It cannot be used after an error. */
export class ResponseParser {
  readonly #sink: ResponseSink;
  #state: State = 'idle';
  #isBodiless = false;
  #head: Head | null = null;
  #bytesLeft = 0;
  /** The start of an incomplete head or line. */
  #partial: Buffer | null = null;
  #isRestDropped = false;

  constructor(sink: ResponseSink) {
    this.#sink = sink;
  }

  /** Call after sending a request. */
  expect(method: string): void {
    this.#state = 'head';
    this.#isBodiless = method === 'HEAD';
    this.#partial = null;
  }

  /**
   * How many of the next bytes the parser does not look at. That includes any beyond a declared length, because their
   * mere presence rules out reusing the connection.
   */
  get opaqueBytesAhead(): number {
    if (this.#state === 'length' || this.#state === 'until-close') return Number.POSITIVE_INFINITY;
    return this.#state === 'chunk-data' ? this.#bytesLeft : 0;
  }

  /** The sink calls this when it closes the connection during `feed`, because it may already be serving another request. */
  dropRestOfChunk(): void {
    this.#isRestDropped = true;
  }

  /** Returns an error message, or null. The caller may overwrite the chunk afterward. */
  feed(chunk: Buffer): string | null {
    let rest: Buffer | null = chunk;
    this.#isRestDropped = false;
    while (rest !== null && rest.length > 0 && !this.#isRestDropped) {
      const next: Buffer | string | null = this.#step(rest);
      if (typeof next === 'string') return next;
      rest = next;
      // Extra bytes must not be taken for the next response (RFC 9112, 6.3).
      if (this.#state === 'complete' && !this.#isRestDropped) this.#end(this.#head?.isReusable === true && !rest?.length);
    }
    return null;
  }

  /** Call when the peer closes its side. Returns null if that ends a response or none was expected, otherwise an error message. */
  finish(): string | null {
    if (this.#state === 'idle') return null;
    if (this.#state !== 'until-close') return 'closed before the response was complete';
    this.#end(false);
    return null;
  }

  /** Consumes the bytes that the current state needs. Returns the remainder, null if all were consumed, or an error message. */
  #step(bytes: Buffer): Buffer | string | null {
    switch (this.#state) {
      case 'idle':
      case 'complete':
        return 'unexpected bytes after the response';
      case 'head':
        return this.#readHead(bytes);
      case 'until-close':
        this.#sink.onData(bytes);
        return null;
      case 'length':
      case 'chunk-data':
        return this.#readBody(bytes);
      case 'chunk-line':
      case 'chunk-end':
      case 'trailer':
        return this.#readLine(bytes);
    }
  }

  #readHead(bytes: Buffer): Buffer | string | null {
    const buffered = this.#partial === null ? bytes : Buffer.concat([this.#partial, bytes]);
    const end = indexOfHeadEnd(buffered);
    const bare = findBareLfHead(buffered);
    if (end === -1 && bare === undefined) {
      const problem = checkPartialHead(buffered);
      if (problem !== null) return problem;
      this.#partial = Buffer.from(buffered);
      return null;
    }
    const head = headOf(bare?.text ?? buffered.toString('latin1', 0, end + 2));
    if (typeof head === 'string') return head;
    this.#partial = null;
    if (head.status === 101) return 'an upgrade that was not requested';
    // 1xx responses precede the final response and have no body.
    if (head.status >= 200) this.#beginBody(head);
    return buffered.subarray(bare?.length ?? end + HEAD_END.length);
  }

  #beginBody(head: Head): void {
    this.#head = head;
    this.#sink.onHead(head.status, head.fields);
    const { framing } = head;
    if (this.#isBodiless || head.status === 204 || head.status === 304 || framing === 0) this.#state = 'complete';
    else if (framing === 'chunked') this.#state = 'chunk-line';
    else if (framing === 'until-close') this.#state = 'until-close';
    else {
      this.#bytesLeft = framing;
      this.#state = 'length';
    }
  }

  #readBody(bytes: Buffer): Buffer | null {
    const bodyPart = bytes.length <= this.#bytesLeft ? bytes : bytes.subarray(0, this.#bytesLeft);
    this.#bytesLeft -= bodyPart.length;
    this.#sink.onData(bodyPart);
    const rest = bodyPart.length === bytes.length ? null : bytes.subarray(bodyPart.length);
    if (this.#bytesLeft === 0) this.#state = this.#state === 'length' ? 'complete' : 'chunk-end';
    return rest;
  }

  #readLine(bytes: Buffer): Buffer | string | null {
    const end = bytes.indexOf(LF);
    const part = end === -1 ? bytes : bytes.subarray(0, end);
    const line = this.#partial === null ? part : Buffer.concat([this.#partial, part]);
    // Trailers are fields and have the same size limit as the head.
    if (line.length > (this.#state === 'trailer' ? HEAD_BYTES_MAX : CHUNK_LINE_BYTES_MAX)) return 'chunk line too long';
    if (end === -1) {
      this.#partial = Buffer.from(line);
      return null;
    }
    this.#partial = null;
    const problem = this.#parseLine(line.toString('latin1').replace(/\r$/, ''));
    return problem ?? bytes.subarray(end + 1);
  }

  #parseLine(line: string): string | null {
    if (this.#state === 'chunk-end') {
      if (line !== '') return 'chunk longer than its declared size';
      this.#state = 'chunk-line';
    } else if (this.#state === 'trailer') {
      if (line === '') this.#state = 'complete';
    } else {
      const size = /^([0-9a-f]{1,12})[ \t]*(;.*)?$/i.exec(line)?.[1];
      if (size === undefined) return `invalid chunk size: ${JSON.stringify(line.slice(0, 40))}`;
      this.#bytesLeft = Number.parseInt(size, 16);
      this.#state = this.#bytesLeft === 0 ? 'trailer' : 'chunk-data';
    }
    return null;
  }

  #end(isReusable: boolean): void {
    this.#state = 'idle';
    this.#head = null;
    this.#sink.onComplete(isReusable);
  }
}

/** Line endings would allow header injection through a captured value. */
const CONTROL_CHARACTERS = /[\x00-\x08\x0a-\x1f\x7f]/;

/** Returns the name of the first field whose value cannot be sent, or undefined. */
export function unsendableField(fields: readonly string[]): string | undefined {
  for (let index = 0; index < fields.length; index += 2) if (CONTROL_CHARACTERS.test(fields[index + 1] as string)) return fields[index];
  return undefined;
}

/** Encodes a value as UTF-8, as curl and server frameworks do, in the one-character-per-byte form that heads are written in. */
export const encodeFieldValue = (value: string): string =>
  /[^\x00-\x7f]/.test(value) ? Buffer.from(value, 'utf8').toString('latin1') : value;

export interface RequestHead {
  readonly method: string;
  /** Path and query, already percent-encoded. */
  readonly path: string;
  /** host[:port]. */
  readonly host: string;
  /** Alternating names and values. */
  readonly fields: readonly string[];
  /** The names that are not sent in lowercase. */
  readonly spellings?: ReadonlyMap<string, string> | undefined;
  /** Size of the body, or null if there is none. */
  readonly bodyBytes: number | null;
  /** Asks for keep-alive, as browsers do, unless a field says otherwise. Apache httpd announces its timeout only if asked. */
  readonly keepAlive?: boolean;
}

const METHODS_WITH_BODY: ReadonlySet<string> = new Set(['POST', 'PUT', 'PATCH']);

/** Whether the fields of a request ask for a chunked body. */
export function isChunked(fields: readonly string[]): boolean {
  for (let index = 0; index < fields.length; index += 2)
    if (fields[index] === 'transfer-encoding') return ENDS_CHUNKED.test(fields[index + 1] as string);
  return false;
}

const LINE_END = Buffer.from('\r\n');
const LAST_CHUNK = Buffer.from('0\r\n\r\n');

/** Frames each part of a body as a chunk, without copying it (RFC 9112, 7.1). */
export function chunkedBody(body: string | Buffer | readonly Buffer[]): Buffer[] {
  const parts = typeof body === 'string' ? [Buffer.from(body)] : [body].flat();
  const chunks = parts.flatMap((part) => (part.length === 0 ? [] : [Buffer.from(`${part.length.toString(16)}\r\n`), part, LINE_END]));
  return [...chunks, LAST_CHUNK];
}

/** Serializes a request head, one character per byte. Returns null if a value cannot be sent. */
export function requestHead({ method, path, host, fields, spellings, bodyBytes, keepAlive = false }: RequestHead): string | null {
  let head = `${method} ${path} HTTP/1.1\r\n`;
  let isHostGiven = false;
  let isConnectionGiven = false;
  for (let index = 0; index < fields.length; index += 2) {
    const name = fields[index] as string;
    const value = fields[index + 1] as string;
    if (CONTROL_CHARACTERS.test(value)) return null;
    isHostGiven ||= name === 'host';
    isConnectionGiven ||= name === 'connection';
    if (name === 'transfer-encoding' && bodyBytes === null) continue;
    // Content-Length is always computed from the actual body.
    if (name !== 'content-length') head += `${spellings?.get(name) ?? name}: ${encodeFieldValue(value)}\r\n`;
  }
  if (!isHostGiven) head += `host: ${host}\r\n`;
  if (keepAlive && !isConnectionGiven) head += 'connection: keep-alive\r\n';
  if (bodyBytes !== null && !isChunked(fields)) head += `content-length: ${bodyBytes}\r\n`;
  else if (bodyBytes === null && METHODS_WITH_BODY.has(method)) head += 'content-length: 0\r\n';
  return CONTROL_CHARACTERS.test(path) || path.includes(' ') ? null : `${head}\r\n`;
}
