// Decodes a file's bytes as text, using the platform's WHATWG Encoding support. It tries UTF-16 (detected by byte order
// mark or zero bytes), then strict UTF-8, then the legacy encodings of Western and Central Europe. A legacy encoding is
// only a guess, so it is returned with a sample that the user can verify. Known binary formats are rejected by name.

import { fail, ok, type Result } from './errors.ts';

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

export const isEncoding = (label: string): boolean => {
  if (isDos(label)) return true;
  try {
    return new TextDecoder(label).encoding !== '';
  } catch {
    return false;
  }
};

export function detectBinaryFormat(bytes: Uint8Array): string | null {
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

const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');

function decoded(bytes: Uint8Array, encoding: string): string | null {
  if (isDos(encoding)) return latin1(bytes).replace(/[\u0080-\u00ff]/g, (letter) => DOS_LETTERS[letter.charCodeAt(0) - 0x80]!);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    return null;
  }
}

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
function guessLegacyEncoding(bytes: Uint8Array): string | null {
  const words = nonAsciiWords(bytes);
  const sample = Buffer.from(words.join(' '), 'latin1');
  const windows1252Text = decoded(sample, 'windows-1252') ?? '';
  const candidates = CENTRAL_EUROPEAN.test(windows1252Text) ? ['windows-1250'] : ['windows-1252', 'macintosh', DOS, 'windows-1250'];
  const scores = candidates.map((encoding) => ({
    encoding,
    implausibleCount: (decoded(sample, encoding) ?? '').match(IMPLAUSIBLE)?.length ?? 0,
  }));
  const best = scores.reduce((lowest, each) => (each.implausibleCount < lowest.implausibleCount ? each : lowest));
  return NON_LATIN.test(windows1252Text) || 2 * best.implausibleCount >= words.length ? null : best.encoding;
}

/** Mojibake: a UTF-8 sequence decoded as windows-1252. */
const MOJIBAKE = /\u00c3[^\0-\u007f\u00c0-\u00ff]/;

/** Strips leading byte order marks, of which there may be two, and a trailing MS-DOS Ctrl-Z. */
function stripMarkers(text: string): string {
  const bomCount = /^\ufeff*/.exec(text)?.[0].length ?? 0;
  const end = /\u001a[\s\u001a]*$/.exec(text.slice(-SAMPLE_MAX))?.[0].length ?? 0;
  return bomCount + end === 0 ? text : text.slice(bomCount, text.length - end);
}

export interface Utf8Text {
  readonly bytes: Uint8Array;
  readonly guess: DecodedText['guess'];
}

const CHUNK_BYTES = 65_536;

/** Like decodeText, but returns UTF-8 bytes and does not copy input that is already UTF-8. For large files. */
export function toUtf8(bytes: Uint8Array, encoding?: string): Result<Utf8Text> {
  if (encoding === undefined && detectBinaryFormat(bytes) === null && detectUtf16(bytes) === null && isUtf8(bytes)) {
    let start = 0;
    while (bytes[start] === 0xef && bytes[start + 1] === 0xbb && bytes[start + 2] === 0xbf) start += 3;
    const end = /\u001a[\s\u001a]*$/.exec(Buffer.from(bytes.subarray(-SAMPLE_MAX)).toString('latin1'))?.[0].length ?? 0;
    return ok({ bytes: bytes.subarray(start, bytes.length - end), guess: null });
  }
  const decoded = decodeText(bytes, encoding);
  return decoded.ok ? ok({ bytes: Buffer.from(decoded.value.text), guess: decoded.value.guess }) : decoded;
}

/** Returns whether the bytes are valid UTF-8 and contain no zero byte. */
function isUtf8(bytes: Uint8Array): boolean {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  try {
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) decoder.decode(bytes.subarray(at, at + CHUNK_BYTES), { stream: true });
    decoder.decode();
  } catch {
    return false;
  }
  return !bytes.includes(0);
}

/** Normalizes line endings to LF, including the lone CR that old programs write. */
export const withLineFeeds = (text: string): string => (text.includes('\r') ? text.replace(/\r\n?/g, '\n') : text);

const lineOf = (text: string, at: number): number => text.slice(0, at).split(/\r\n|[\r\n]/).length;

/** `encoding` is the encoding that the user declared, if any. */
export function decodeText(bytes: Uint8Array, encoding?: string): Result<DecodedText> {
  const problem = (message: string, hint: string, line?: number): ReturnType<typeof fail> =>
    fail({ code: 'QUILT_NO_TEXT', message, hint, ...(line === undefined ? {} : { line, column: 1 }) });
  const magic = detectBinaryFormat(bytes);
  if (magic !== null) return problem(`is ${magic}, not text`, 'save it as text in UTF-8');
  const knownEncoding = encoding ?? detectUtf16(bytes);
  const text = decoded(bytes, knownEncoding ?? 'utf-8');
  if (text?.includes('\0') === true) return problem('contains zero bytes, so it is not a text file', 'save it as text in UTF-8');
  if (text !== null) return ok({ text: stripMarkers(text), guess: null });
  if (knownEncoding !== null) return problem(`is not valid ${knownEncoding}`, 'save it as text in UTF-8');
  const windows1252Text = new TextDecoder('windows-1252').decode(bytes);
  const firstNonAscii = windows1252Text.search(/[^\0-\u007f]/);
  const line = lineOf(windows1252Text, firstNonAscii);
  if (windows1252Text.includes('\0')) return problem('contains zero bytes, so it is not a text file', 'save it as text in UTF-8');
  if (MOJIBAKE.test(windows1252Text)) {
    const lenient = new TextDecoder().decode(bytes);
    return problem(
      'is UTF-8, but this line contains invalid bytes',
      'retype the line, and save the file as UTF-8',
      lineOf(lenient, lenient.indexOf('\ufffd')),
    );
  }
  const guessedEncoding = guessLegacyEncoding(bytes);
  if (guessedEncoding === null) return problem('is not UTF-8, and its encoding could not be detected', 'save it as UTF-8', line);
  const guess = decoded(bytes, guessedEncoding) ?? windows1252Text;
  const word = /[^\s,;:|"'\t]*$/.exec(guess.slice(0, firstNonAscii))?.[0] ?? '';
  const sample = `${word}${/^[^\s,;:|"'\t]*/.exec(guess.slice(firstNonAscii))?.[0] ?? ''}`.slice(0, SAMPLE_MAX);
  return ok({ text: stripMarkers(guess), guess: { encoding: guessedEncoding, line, sample } });
}
