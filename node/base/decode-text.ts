// Decodes a file's bytes as text, using the platform's WHATWG Encoding support. It tries UTF-16 (detected by byte order
// mark or zero bytes), then strict UTF-8, then the legacy encodings of Western and Central Europe. A legacy encoding is
// only a guess, so it is returned with a sample that the user can verify. Known binary formats are rejected by name.

import { isUtf8 } from 'node:buffer';
import { type ByteSource, bufferOf, CHUNK_BYTES, chunksOf } from './byte-source.ts';
import { fail, ok, type Result, tryOr } from './errors.ts';

export interface DecodedText {
  readonly text: string;
  /** Set if the encoding was guessed, with the first word that depends on the guess. */
  readonly guess: { readonly encoding: string; readonly line: number; readonly sample: string } | null;
}

/** Magic numbers of binary formats. */
const MAGIC: readonly (readonly [string, string])[] = [
  ['PK\u0003\u0004', 'a zip archive (such as .xlsx, .docx or .ods)'],
  ['\u00d0\u00cf\u0011\u00e0', 'a legacy or password-protected Excel or Word file'],
  ['\u001f\u008b', 'a gzip file'],
  ['%PDF', 'a PDF file'],
  ['\u0089PNG', 'an image'],
  ['\u00ff\u00d8\u00ff', 'an image'],
  ['GIF8', 'an image'],
  ['RIFF', 'an audio or video file'],
  ['ID3', 'an audio file'],
  ['\u007fELF', 'an executable'],
  ['SQLite format 3', 'a database'],
];

/** Number of bytes examined to distinguish UTF-16 from other data that contains zeros. */
const SNIFF_BYTES = 4096;
const SAMPLE_MAX = 30;

/** Code page 850, which TextDecoder does not support. DOS_LETTERS maps the bytes from 0x80 upward. */
const DOS = 'ibm850';
const DOS_LETTERS =
  'ÇüéâäàåçêëèïîìÄÅÉæÆôöòûùÿÖÜø£Ø×ƒáíóúñÑªº¿®¬½¼¡«»░▒▓│┤ÁÂÀ©╣║╗╝¢¥┐' +
  '└┴┬├─┼ãÃ╚╔╩╦╠═╬¤ðÐÊËÈıÍÎÏ┘┌█▄¦Ì▀ÓßÔÒõÕµþÞÚÛÙýÝ¯´\u00ad±‗¾¶§÷¸°¨·¹³²■\u00a0';
const isDos = (label: string): boolean => /^(ibm|cp)?-?850$/i.test(label);

export const isEncoding = (label: string): boolean => isDos(label) || tryOr(false, () => new TextDecoder(label).encoding !== '');

export function detectBinaryFormat(bytes: ByteSource): string | null {
  const start = String.fromCharCode(...bytes.subarray(0, 16));
  return MAGIC.find(([magic]) => start.startsWith(magic))?.[1] ?? null;
}

/** Detects UTF-16 by its byte order mark or by the pattern of zero bytes. */
function detectUtf16(bytes: Uint8Array): string | null {
  if (bytes[0] === 0xff && bytes[1] === 0xfe) return 'utf-16le';
  if (bytes[0] === 0xfe && bytes[1] === 0xff) return 'utf-16be';
  const size = Math.min(bytes.length, SNIFF_BYTES) & ~1;
  const zeros = [0, 0];
  for (let at = 0; at < size; at++) if (bytes[at] === 0) zeros[at & 1]! += 1;
  const [even = 0, odd = 0] = zeros;
  if (odd > size / 8 && even === 0) return 'utf-16le';
  return even > size / 8 && odd === 0 ? 'utf-16be' : null;
}

const latin1 = (bytes: Uint8Array): string => bufferOf(bytes).toString('latin1');

/** Decodes in chunks, because a large file as one string takes twice its size. Throws at an invalid byte if `fatal` is set. */
function* decodeChunks(bytes: ByteSource, encoding: string, fatal: boolean): Generator<string> {
  const decoder = isDos(encoding) ? null : new TextDecoder(encoding, { fatal, ignoreBOM: true });
  for (const chunk of chunksOf(bytes)) {
    yield decoder?.decode(chunk, { stream: true }) ??
      latin1(chunk).replace(/[\u0080-\u00ff]/g, (letter) => DOS_LETTERS[letter.charCodeAt(0) - 0x80]!);
  }
  yield decoder?.decode() ?? '';
}

const decoded = (bytes: Uint8Array, encoding: string): string => [...decodeChunks(bytes, encoding, false)].join('');

/** Bytes that are letters in windows-1250 but symbols in windows-1252, next to a letter, where a symbol is implausible. */
const CENTRAL_EUROPEAN =
  /[A-Za-z][\u00a3\u00a5\u00af\u00b3\u00b9\u00bc\u00be\u00bf]|[\u00a3\u00a5\u00af\u00b3\u00b9\u00bc\u00be][a-z\u00e0-\u00ff]|[\u009d\u008d]/;
/** No language that windows-1252 covers has three accented letters in a row. */
const NON_LATIN = /[\u00c0-\u00ff]{3}/;
/**
 * Sequences that indicate a wrong encoding: a symbol between letters (except apostrophes, dashes and l·l), an opening
 * quote or control character after a letter, accented capitals inside a word, or three accented letters in a row.
 */
const IMPLAUSIBLE = new RegExp(
  [
    /(?<=\p{L})(?!\u00b7[lL]|[\u2019\u2013\u2014\u2026])[^\0-\u007f\p{L}\p{M}\p{N}\s](?=\p{L})/u,
    /(?<=\p{L})[\u0080-\u009f\u201a\u201e\u02c6]/u,
    /(?![a-z][A-Z])\p{Ll}\p{Lu}/u,
    /\p{Lu}(?![A-Z])\p{Lu}(?=\p{Ll})/u,
    /[\u00c0-\u024f]{3}/u,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gu',
);
/** Sample size for detection: the number of non-ASCII words, and the characters on either side of a non-ASCII byte. */
const WORDS_MAX = 2000;
const LETTERS_MAX = 30;

const isDelimiter = (byte: number): boolean => byte <= 0x20 || byte === 0x22 || byte === 0x2c || byte === 0x3b || byte === 0x7c;

function nonAsciiWords(bytes: Uint8Array): string[] {
  const words: string[] = [];
  for (let at = 0; at < bytes.length && words.length < WORDS_MAX; at++) {
    if (bytes[at]! < 0x80) continue;
    let from = at;
    while (from > 0 && at - from < LETTERS_MAX && !isDelimiter(bytes[from - 1]!)) from -= 1;
    let end = at;
    while (end < bytes.length && end - at < LETTERS_MAX && !isDelimiter(bytes[end]!)) end += 1;
    words.push(latin1(bytes.subarray(from, end)));
    at = end;
  }
  return words;
}

/**
 * Guesses a legacy encoding that programs in Western and Central Europe use without declaring it: Windows, classic Mac
 * OS, or Excel's "CSV (MS-DOS)". Returns the most plausible one, or null if none is plausible.
 */
function guessLegacyEncoding(bytes: ByteSource): string | null {
  const words = chunksOf(bytes).flatMap(nonAsciiWords).take(WORDS_MAX).toArray();
  const sample = Buffer.from(words.join(' '), 'latin1');
  const windows1252Text = decoded(sample, 'windows-1252');
  const candidates = CENTRAL_EUROPEAN.test(windows1252Text) ? ['windows-1250'] : ['windows-1252', 'macintosh', DOS, 'windows-1250'];
  const scores = candidates.map((encoding) => ({
    encoding,
    implausibleCount: decoded(sample, encoding).match(IMPLAUSIBLE)?.length ?? 0,
  }));
  const best = scores.reduce((lowest, each) => (each.implausibleCount < lowest.implausibleCount ? each : lowest));
  return NON_LATIN.test(windows1252Text) || 2 * best.implausibleCount >= words.length ? null : best.encoding;
}

/** Returns whether a two-byte UTF-8 sequence of a Latin letter occurs, which no legacy text is likely to contain. */
function hasUtf8Letter(bytes: Uint8Array): boolean {
  for (let at = bytes.indexOf(0xc3); at >= 0; at = bytes.indexOf(0xc3, at + 1)) if (isContinuation(bytes[at + 1])) return true;
  return false;
}

/** Returns the position of the first byte that is not valid UTF-8. */
function firstInvalidByte(bytes: ByteSource): number {
  let position = 0;
  for (const chunk of decodeChunks(bytes, 'utf-8', false)) {
    const at = chunk.indexOf('\ufffd');
    position += Buffer.byteLength(at < 0 ? chunk : chunk.slice(0, at));
    if (at >= 0) break;
  }
  return position;
}

/** Strips leading byte order marks, of which there may be two, and a trailing MS-DOS Ctrl-Z. */
function stripMarkers(utf8: Uint8Array): Uint8Array {
  let start = 0;
  while (utf8[start] === 0xef && utf8[start + 1] === 0xbb && utf8[start + 2] === 0xbf) start += 3;
  const end = /\u001a[\s\u001a]*$/.exec(latin1(utf8.subarray(-SAMPLE_MAX)))?.[0].length ?? 0;
  return utf8.subarray(start, utf8.length - end);
}

const isContinuation = (byte = 0): boolean => (byte & 0xc0) === 0x80;

function isAllUtf8(bytes: ByteSource): boolean {
  // A character has up to three continuation bytes, which are checked with the chunk in which it begins.
  let skipped = 0;
  return chunksOf(bytes, 0, bytes.length, 3).every((chunk) => {
    let end = Math.min(CHUNK_BYTES, chunk.length);
    while (isContinuation(chunk[end])) end += 1;
    const isValid = isUtf8(chunk.subarray(skipped, end));
    skipped = end - CHUNK_BYTES;
    return isValid;
  });
}

/** Normalizes line endings to LF, including the lone CR that old programs write. */
export const withLineFeeds = (text: string): string => (text.includes('\r') ? text.replace(/\r\n?/g, '\n') : text);

const LF = 0x0a;
const CR = 0x0d;

/** Returns the 1-based line of a byte position. */
export function lineAt(bytes: ByteSource, position: number): number {
  let line = 1;
  let previous = 0;
  for (const chunk of chunksOf(bytes, 0, position)) {
    for (let at = 0; at < chunk.length; previous = chunk[at++]!) if (chunk[at] === CR || (chunk[at] === LF && previous !== CR)) line += 1;
  }
  return line;
}

const notText = (message: string, hint = 'save it as text in UTF-8', line?: number): ReturnType<typeof fail> =>
  fail({ code: 'QUILT_NO_TEXT', message, hint, ...(line === undefined ? {} : { line, column: 1 }) });

const HAS_ZERO_BYTES = 'contains zero bytes, so it is not a text file';

function guessEncoding(bytes: ByteSource): Result<NonNullable<DecodedText['guess']>> {
  if (chunksOf(bytes, 0, bytes.length, 1).some(hasUtf8Letter)) {
    const line = lineAt(bytes, firstInvalidByte(bytes));
    return notText('is UTF-8, but this line contains invalid bytes', 'retype the line, and save the file as UTF-8', line);
  }
  let first = 0;
  for (const chunk of chunksOf(bytes)) {
    const at = latin1(chunk).search(/[^\0-\u007f]/);
    first += at < 0 ? chunk.length : at;
    if (at >= 0) break;
  }
  const line = lineAt(bytes, first);
  const encoding = guessLegacyEncoding(bytes);
  if (encoding === null) return notText('is not UTF-8, and its encoding could not be detected', 'save it as UTF-8', line);
  const before = /[^\s,;:|"']*$/.exec(latin1(bytes.subarray(Math.max(0, first - SAMPLE_MAX + 1), first)))?.[0] ?? '';
  const after = /^[^\s,;:|"']*/.exec(decoded(bytes.subarray(first, first + SAMPLE_MAX), encoding))?.[0] ?? '';
  return ok({ encoding, line, sample: `${before}${after}`.slice(0, SAMPLE_MAX) });
}

/** Maximum size of a converted text, which is that of the largest file that is read. */
const CONVERTED_MIB_MAX = 256;

function convert(bytes: ByteSource, encoding: string): Result<Uint8Array> {
  // A byte becomes at most three. Only the part of the buffer that is written takes memory.
  const utf8 = Buffer.alloc(Math.min(3 * bytes.length, CONVERTED_MIB_MAX * 1024 * 1024));
  let length = 0;
  try {
    for (const chunk of decodeChunks(bytes, encoding, true)) {
      if (length + Buffer.byteLength(chunk) > utf8.length) {
        const message = `is larger than ${CONVERTED_MIB_MAX} MiB when converted from ${encoding} to UTF-8`;
        return fail({ code: 'QUILT_FILE_TOO_LARGE', message, hint: 'split it' });
      }
      length += utf8.write(chunk, length);
    }
  } catch {
    return notText(`is not valid ${encoding}`);
  }
  return utf8.subarray(0, length).includes(0) ? notText(HAS_ZERO_BYTES) : ok(utf8.subarray(0, length));
}

export interface Utf8Text {
  readonly bytes: Uint8Array;
  readonly guess: DecodedText['guess'];
}

/** Like decodeText, but returns UTF-8 bytes and does not copy input that is already UTF-8. For large files. */
export function toUtf8(bytes: ByteSource, declared?: string): Result<Utf8Text> {
  const magic = detectBinaryFormat(bytes);
  if (magic !== null) return notText(`is ${magic}, not text`);
  const encoding = declared ?? detectUtf16(bytes.subarray(0, SNIFF_BYTES));
  if (encoding === null || /^utf-?8$/i.test(encoding)) {
    if (chunksOf(bytes).some((chunk) => chunk.includes(0))) return notText(HAS_ZERO_BYTES);
    if (isAllUtf8(bytes)) return ok({ bytes: stripMarkers(bufferOf(bytes)), guess: null });
  }
  const guess = encoding === null ? guessEncoding(bytes) : ok(null);
  if (!guess.ok) return guess;
  const converted = convert(bytes, encoding ?? guess.value!.encoding);
  return converted.ok ? ok({ bytes: stripMarkers(converted.value), guess: guess.value }) : converted;
}

/** `encoding` is the encoding that the user declared, if any. */
export function decodeText(bytes: Uint8Array, encoding?: string): Result<DecodedText> {
  const utf8 = toUtf8(bytes, encoding);
  return utf8.ok ? ok({ text: new TextDecoder().decode(utf8.value.bytes), guess: utf8.value.guess }) : utf8;
}
