// Tells from its length and first bytes whether a response can be the key or the media that a playlist announced (RFC 8216,
// 3 and 5). It reads nothing else, because every viewer checks every response.

/**
 * `aes-128`: a segment encrypted as a whole. `init-aes-128`: its initialization section, which may be clear.
 * `opaque`: encrypted by a method whose format is unknown.
 */
export type ExpectedContent = 'media' | 'subtitles' | 'key' | 'aes-128' | 'init-aes-128' | 'opaque';

const AES_BLOCK_BYTES = 16;
const SYNC_BYTE = 0x47;
const TAB = 0x09;
const PACKET_BYTES = 188;
const SIGNATURE_BYTES = 16;

const TEXT = /^(\xef\xbb\xbf)?[\t\n\r -~]+$/;
const MARKUP = /^(\xef\xbb\xbf)?\s*[<{]/;
const WEBVTT = /^(\xef\xbb\xbf)?\s*(WEBVTT|$)/;
/** A transport stream packet, an ID3 tag, an ADTS or MP3 frame, an AC-3 frame, or an MP4 box of less than 512 MiB. */
const MEDIA = /^(G|ID3|\xff[\xe0-\xff]|\x0bw|[\x00-\x1f].{3}[a-z]{4})/s;

/** Returns a description of the body if it cannot be the expected content, or null. `start` holds its first 16 bytes or more. */
export function contentProblem(expected: ExpectedContent, start: Uint8Array, bodyBytes: number): string | null {
  if (expected === 'key') return bodyBytes === AES_BLOCK_BYTES ? null : `${bodyBytes} bytes, but an AES-128 key has ${AES_BLOCK_BYTES}`;
  // A shortcut for transport streams.
  if (expected === 'media' && start[0] === SYNC_BYTE && hasBinaryStart(start)) return null;
  let signature = '';
  for (let at = 0; at < SIGNATURE_BYTES && at < start.length; at++) signature += String.fromCharCode(start[at] as number);
  if (isPlausible(expected, signature, bodyBytes)) return null;
  if (TEXT.test(signature)) return `${MARKUP.test(signature) ? 'a web page or JSON' : 'text'} of ${bodyBytes} bytes`;
  return expected === 'aes-128'
    ? `${bodyBytes} bytes, but a segment encrypted with AES-128 has a multiple of ${AES_BLOCK_BYTES}`
    : `${bodyBytes} bytes in no known media format`;
}

function hasBinaryStart(start: Uint8Array): boolean {
  for (let at = 0; at < SIGNATURE_BYTES && at < start.length; at++) if ((start[at] as number) < TAB) return true;
  return false;
}

function isPlausible(expected: Exclude<ExpectedContent, 'key'>, signature: string, bodyBytes: number): boolean {
  const isText = TEXT.test(signature);
  // Text can begin like a transport stream, as "Gateway Timeout" does.
  const isMedia = MEDIA.test(signature) && (!isText || (signature[0] === 'G' && bodyBytes % PACKET_BYTES === 0));
  if (expected === 'media') return isMedia;
  if (expected === 'subtitles') return isMedia || WEBVTT.test(signature);
  // Ciphertext can begin with any byte, but practically never with a whole block of markup.
  if (isText && MARKUP.test(signature)) return false;
  return expected === 'opaque' || bodyBytes % AES_BLOCK_BYTES === 0 || (expected === 'init-aes-128' && isMedia);
}
