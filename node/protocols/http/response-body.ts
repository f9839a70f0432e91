// Decodes a response body to text: decompresses it by Content-Encoding and decodes it by charset. A body that cannot be
// decoded yields an error message rather than an exception, because a target can send anything.

import type { IncomingHttpHeaders } from 'node:http';
import { TextDecoder } from 'node:util';
import { brotliDecompressSync, constants, gunzipSync, inflateRawSync, inflateSync, zstdDecompressSync } from 'node:zlib';
import { tryOr } from '../../base/errors.ts';
import { gunzipFastPath } from '../native/gunzip.ts';

export interface BodyText {
  readonly text: string;
  /** Why the body could not be decoded, or null if it could. */
  readonly problem: string | null;
}

type Decompress = (bytes: Buffer, options: { readonly maxOutputLength: number; readonly finishFlush?: number }) => Buffer;

/** Limit on the decompressed size, as a defense against decompression bombs. */
const TEXT_BYTES_MAX = 32 * 1024 * 1024;
/** The problem of a body that the generator cannot hold, which is not the target's fault. */
export const BODY_TOO_LARGE = "it exceeds the generator's limit of 16 MiB, or of 32 MiB after decompression";
/** Decompressing more than this only to check a body would stall the event loop. */
const CHECKED_BYTES_MAX = 2 * 1024 * 1024;

/**
 * Cache of recently decompressed bodies. Thousands of viewers receive the same few playlists, and initializing zlib
 * costs more than comparing them.
 */
const recentBodies: { readonly compressed: Buffer; readonly plain: Buffer }[] = [];
const RECENT_MAX = 8;
const RECENT_BYTES_MAX = 256 * 1024;

export const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;

/** Browsers ignore a line break that a server appends to gzip data. Only a body beyond our limit ends with such a byte itself. */
function withoutLineBreaks(bytes: Buffer): Buffer {
  if (bytes.at(-1) !== LINE_FEED) return bytes;
  const lastIndex = bytes.findLastIndex((byte) => byte !== LINE_FEED && byte !== CARRIAGE_RETURN);
  return lastIndex < 0 ? bytes : bytes.subarray(0, lastIndex + 1);
}

const gunzip: Decompress = (bytes, options) => {
  const compressed = withoutLineBreaks(bytes);
  const cached = recentBodies.find((each) => each.compressed.equals(compressed));
  if (cached !== undefined) return cached.plain;
  const plain = gunzipFastPath.get()?.(compressed) ?? gunzipSync(compressed, options);
  if (compressed.length + plain.length <= RECENT_BYTES_MAX) recentBodies.unshift({ compressed, plain });
  if (recentBodies.length > RECENT_MAX) recentBodies.pop();
  return plain;
};

const decompressors: Readonly<Record<string, Decompress>> = {
  gzip: gunzip,
  'x-gzip': gunzip,
  // Many servers omit the zlib header.
  deflate: (bytes, options) => ((bytes[0] ?? 0) % 16 === 8 ? inflateSync(bytes, options) : inflateRawSync(bytes, options)),
  br: brotliDecompressSync,
  zstd: zstdDecompressSync,
};

/** Returns the body without its content codings, or the reason why they cannot be removed. */
export function decompressedBody(bytes: Buffer, headers: IncomingHttpHeaders): Buffer | string {
  if (headers['content-encoding'] === undefined) return bytes;
  let body = bytes;
  for (const coding of codingsOf(headers)) {
    const decompress = Object.hasOwn(decompressors, coding) ? decompressors[coding] : undefined;
    if (decompress === undefined) return `unknown content-encoding ${coding.slice(0, 40)}`;
    try {
      body = decompress(body, { maxOutputLength: TEXT_BYTES_MAX });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') return BODY_TOO_LARGE;
      return `${coding} decompression failed: ${(error as Error).message}`;
    }
  }
  return body;
}

/** Whether compressed data ends before its final block. */
export function isCutOff(bytes: Buffer, coding: string): boolean {
  try {
    if (Object.hasOwn(decompressors, coding)) decompressors[coding]?.(bytes, { maxOutputLength: CHECKED_BYTES_MAX });
    return false;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'Z_BUF_ERROR';
  }
}

export function bodyText(bytes: Buffer, headers: IncomingHttpHeaders): BodyText {
  const body = decompressedBody(bytes, headers);
  return typeof body === 'string' ? { text: '', problem: body } : { text: decodeBody(body, headers), problem: null };
}

/** These flush modes make a decoder return what it has when the input is cut off. */
const PARTIAL_FLUSH: Readonly<Record<string, number>> = { br: constants.BROTLI_OPERATION_FLUSH, zstd: constants.ZSTD_e_flush };
const START_BYTES_MAX = 256 * 1024;

/** Decodes the first `bytesMax` bytes of a body, which may be incomplete. Empty when they cannot be decompressed. */
export function bodyStart(bytes: Uint8Array, headers: IncomingHttpHeaders, bytesMax: number): string {
  let body: Buffer = Buffer.from(bytes.buffer, bytes.byteOffset, Math.min(bytes.length, bytesMax));
  try {
    for (const coding of codingsOf(headers)) {
      const decompress = Object.hasOwn(decompressors, coding) ? decompressors[coding] : undefined;
      if (decompress === undefined) return '';
      // The cache of `gunzip` is for complete bodies.
      const options = { maxOutputLength: START_BYTES_MAX, finishFlush: PARTIAL_FLUSH[coding] ?? constants.Z_SYNC_FLUSH };
      body = (decompress === gunzip ? gunzipSync : decompress)(body, options);
    }
  } catch {
    return '';
  }
  return decodeBody(body.subarray(0, bytesMax), headers);
}

/** Returns the content codings in decoding order. */
export const codingsOf = (headers: IncomingHttpHeaders): string[] =>
  String(headers['content-encoding'] ?? '')
    .toLowerCase()
    .split(',')
    .map((name) => name.trim())
    .filter((coding) => coding !== '' && coding !== 'identity')
    .reverse();

const utf8 = new TextDecoder();
const decoders = new Map<string, TextDecoder>();
/** There are about forty charsets, so this limits the cache when a server sends made-up names. Those are decoded as UTF-8. */
const CHARSETS_MAX = 50;

/** Browsers look this far for a declaration (HTML standard, "prescan a byte stream"). */
const DECLARATION_BYTES_MAX = 1024;
const DECLARED_CHARSET = /<(?:meta[^>]{1,200}charset|\?xml[^>]{1,80}encoding)\s?=\s?["']?([\w:.-]+)/i;

/** Without a charset in Content-Type, a body that is not UTF-8 may name its own, or begin with a byte order mark. */
function decodeBody(body: Buffer, headers: IncomingHttpHeaders): string {
  const charset = /;\s*charset="?([\w:.+-]+)/i.exec(headers['content-type'] ?? '')?.[1];
  const text = decoderFor(charset?.toLowerCase()).decode(body);
  if (charset !== undefined || !text.includes('\ufffd')) return text;
  const start = body.toString('latin1', 0, DECLARATION_BYTES_MAX);
  const marked = start.startsWith('\xff\xfe') ? 'utf-16le' : start.startsWith('\xfe\xff') ? 'utf-16be' : undefined;
  const ownCharset = marked ?? DECLARED_CHARSET.exec(start)?.[1]?.toLowerCase();
  return ownCharset === undefined ? text : decoderFor(ownCharset).decode(body);
}

function decoderFor(charset: string | undefined): TextDecoder {
  if (charset === undefined || charset === 'utf-8') return utf8;
  let decoder = decoders.get(charset);
  if (decoder === undefined) {
    decoder = tryOr(utf8, () => new TextDecoder(charset));
    if (decoders.size < CHARSETS_MAX) decoders.set(charset, decoder);
  }
  return decoder;
}
