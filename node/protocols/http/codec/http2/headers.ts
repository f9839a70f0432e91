// Encodes HTTP/2 request headers and reassembles response headers (RFC 9113, 4.3, 8.2 and 8.3). Most requests of a load
// test repeat the previous fields, so the last encoded block is cached.

import { encodeFieldValue } from '../http1.ts';
import { FLAG, FRAME, FRAME_HEADER_BYTES, stripPadding } from './frames.ts';
import { FIELDS_BYTES_MAX, type HeaderField, HpackDecoder, HpackEncoder, haveSameItems } from './hpack.ts';

export interface Http2RequestHead {
  readonly method: string;
  /** http or https. */
  readonly scheme: string;
  /** host[:port]. A `host` field overrides it. */
  readonly authority: string;
  readonly path: string;
  /** Alternating lower-case names and values. */
  readonly fields: readonly string[];
  /** It never repeats, so it stays out of the cached block and the dynamic table. */
  readonly traceparent?: string | undefined;
}

/** Fields that HTTP/2 forbids or expresses differently (RFC 9113, 8.2.2 and 8.3.1), or that are computed here. */
const EXCLUDED_FIELDS: ReadonlySet<string> = new Set([
  'connection',
  'content-length',
  'host',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
]);
const METHODS_WITH_BODY: ReadonlySet<string> = new Set(['POST', 'PUT', 'PATCH']);

interface CachedFields {
  readonly fields: readonly string[];
  readonly host: string | undefined;
  readonly list: readonly HeaderField[];
  /** The cached block, valid while the encoder's change count equals `changes`. */
  block: string | null;
  changes: number;
}

export class RequestHeaderEncoder {
  readonly #encoder = new HpackEncoder();
  #cachedFields: CachedFields = readFields([]);
  #cachedPrefix = { method: '', scheme: '', authority: '', block: '', changes: -1 };

  /** Applies the peer's SETTINGS_HEADER_TABLE_SIZE. */
  setTableSizeLimit(bytesMax: number): void {
    this.#encoder.setTableSizeLimit(bytesMax);
  }

  /** Returns a block with one character for each byte. `bodyBytes` is null if there is no body. */
  encode({ method, scheme, authority, path, fields, traceparent }: Http2RequestHead, bodyBytes: number | null): string {
    if (!haveSameItems(this.#cachedFields.fields, fields)) this.#cachedFields = readFields(fields);
    const encoder = this.#encoder;
    let block = encoder.beginBlock() + this.#encodePrefix(method, scheme, this.#cachedFields.host ?? authority);
    block += encoder.encodeField(':path', path, 'not-indexed');
    if (bodyBytes !== null || METHODS_WITH_BODY.has(method))
      block += encoder.encodeField('content-length', String(bodyBytes ?? 0), 'not-indexed');
    if (traceparent !== undefined) block += encoder.encodeField('traceparent', traceparent, 'not-indexed');
    return block + this.#encodeFields(this.#cachedFields);
  }

  /** Encodes the pseudo-header fields that precede the path. */
  #encodePrefix(method: string, scheme: string, authority: string): string {
    const encoder = this.#encoder;
    const { changes } = encoder;
    const cached = this.#cachedPrefix;
    if (cached.changes === changes && cached.method === method && cached.scheme === scheme && cached.authority === authority)
      return cached.block;
    const block =
      encoder.encodeField(':method', method, 'not-indexed') +
      encoder.encodeField(':scheme', scheme, 'not-indexed') +
      encoder.encodeField(':authority', authority, 'indexed');
    this.#cachedPrefix = { method, scheme, authority, block, changes };
    return block;
  }

  #encodeFields(cached: CachedFields): string {
    // A block that added table entries is not used again, because it encodes shorter next time.
    if (cached.block === null || cached.changes !== this.#encoder.changes) {
      cached.changes = this.#encoder.changes;
      cached.block = cached.list.map(([name, value]) => this.#encoder.encodeField(name, value, 'indexed')).join('');
    }
    return cached.block;
  }
}

function readFields(fields: readonly string[]): CachedFields {
  const list: HeaderField[] = [];
  let host: string | undefined;
  for (let index = 0; index < fields.length; index += 2) {
    const name = fields[index] as string;
    // Servers reject a field whose value has leading or trailing whitespace (RFC 9113, 8.2.1).
    const value = encodeFieldValue((fields[index + 1] as string).trim());
    if (name === 'host') host = value;
    else if (!EXCLUDED_FIELDS.has(name) && (name !== 'te' || value === 'trailers')) list.push([name, value]);
  }
  return { fields, host, list, block: null, changes: 0 };
}

interface PartialHeaderBlock {
  readonly stream: number;
  readonly isLast: boolean;
  readonly fragments: Buffer[];
  bytes: number;
}

/** Receives each complete header block. Returns null or an error message. */
export type HeaderBlockSink = (stream: number, fields: readonly HeaderField[], isLast: boolean) => string | null;

/** Reassembles header blocks and decodes every one, because each may change the dynamic table. */
export class ResponseHeaderDecoder {
  readonly #sink: HeaderBlockSink;
  readonly #decoder = new HpackDecoder();
  #partialBlock: PartialHeaderBlock | null = null;

  constructor(sink: HeaderBlockSink) {
    this.#sink = sink;
  }

  /** No other frame may interrupt a header block (RFC 9113, 4.3). */
  isInterruptedBy(type: number, stream: number): boolean {
    return this.#partialBlock !== null && (type !== FRAME.continuation || stream !== this.#partialBlock.stream);
  }

  begin(flags: number, stream: number, payload: Buffer): string | null {
    const fragment = stripPadding(flags, payload, (flags & FLAG.priority) === 0 ? 0 : 5);
    if (fragment === null) return 'the padding of a HEADERS frame exceeds its length';
    const isLast = (flags & FLAG.endStream) !== 0;
    if ((flags & FLAG.endHeaders) !== 0) return this.#decode(stream, fragment, isLast);
    this.#partialBlock = { stream, isLast, fragments: [], bytes: 0 };
    return this.appendFragment(flags, fragment);
  }

  appendFragment(flags: number, fragment: Buffer): string | null {
    const partialBlock = this.#partialBlock;
    if (partialBlock === null) return 'received CONTINUATION without HEADERS';
    // Includes the frame header, so that endless empty frames also reach the limit.
    partialBlock.bytes += FRAME_HEADER_BYTES + fragment.length;
    if (partialBlock.bytes > FIELDS_BYTES_MAX) return `a header block exceeds ${FIELDS_BYTES_MAX} bytes`;
    if ((flags & FLAG.endHeaders) === 0) {
      partialBlock.fragments.push(Buffer.from(fragment));
      return null;
    }
    this.#partialBlock = null;
    return this.#decode(partialBlock.stream, Buffer.concat([...partialBlock.fragments, fragment]), partialBlock.isLast);
  }

  #decode(stream: number, block: Buffer, isLast: boolean): string | null {
    const fields = this.#decoder.decode(block);
    return fields === null ? 'a header block cannot be decoded or is too long' : this.#sink(stream, fields, isLast);
  }
}

export interface Http2ResponseHead {
  readonly fields: readonly HeaderField[];
  /** NaN if the status is missing or invalid. */
  readonly status: number;
  /** Body length from content-length, or NaN if absent. */
  readonly bodyBytes: number;
}

export function parseResponseHead(fields: readonly HeaderField[]): Http2ResponseHead {
  let status = Number.NaN;
  let bodyBytes = Number.NaN;
  for (const field of fields) {
    if (field[0] === ':status') status = field[1].length === 3 ? Number(field[1]) : Number.NaN;
    else if (field[0] === 'content-length') bodyBytes = Number(field[1]);
  }
  return { fields, status, bodyBytes: status === 204 || status === 304 ? 0 : bodyBytes };
}
