// Decodes a response body to text: decompresses it by Content-Encoding and decodes it by charset. A body that cannot be
// decoded yields an error message rather than an exception, because a target can send anything.

import type { IncomingHttpHeaders } from 'node:http';
import { TextDecoder } from 'node:util';
import { brotliDecompressSync, constants, gunzipSync, inflateRawSync, inflateSync, zstdDecompressSync } from 'node:zlib';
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

const gunzip: Decompress = (compressed, options) => {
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
  return typeof body === 'string' ? { text: '', problem: body } : { text: decoderFor(headers['content-type']).decode(body), problem: null };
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
  return decoderFor(headers['content-type']).decode(body.subarray(0, bytesMax));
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

function decoderFor(contentType: string | undefined): TextDecoder {
  const charset = /;\s*charset="?([\w:.+-]+)/i.exec(contentType ?? '')?.[1]?.toLowerCase();
  if (charset === undefined || charset === 'utf-8') return utf8;
  let decoder = decoders.get(charset);
  if (decoder === undefined) {
    try {
      decoder = new TextDecoder(charset);
    } catch {
      decoder = utf8;
    }
    if (decoders.size < CHARSETS_MAX) decoders.set(charset, decoder);
  }
  return decoder;
}
