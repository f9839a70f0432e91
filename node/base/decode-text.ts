// Turns the bytes of a user's file into text. The encoding is the one that a byte order mark names, or else the one that the
// user declared, or else UTF-8. Nothing is guessed, because a wrong guess would send wrong data without any error.

import { isUtf8 } from 'node:buffer';
import { type ByteSource, bufferOf, chunksOf } from './byte-source.ts';
import { fail, ok, type Result, tryOr } from './errors.ts';

export interface TextFile {
  /** The name under which a problem is reported. */
  readonly file?: string | undefined;
  /** A label of the WHATWG Encoding standard, if the user declared one. */
  readonly encoding?: string | undefined;
}

/** Matches the name of the encoding in an XML declaration. */
export const XML_ENCODING = /(?<=^<\?xml\s[^>]{0,80}encoding\s?=\s?["'])[\w.:-]+/;

export const isEncoding = (label: string): boolean => tryOr(false, () => new TextDecoder(label).encoding !== '');

export function encodingOfByteOrderMark([first, second, third]: Uint8Array): string | undefined {
  if (first === 0xef && second === 0xbb && third === 0xbf) return 'utf-8';
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : undefined;
}

/** Returns the encoding in an XML declaration. One that can be read as ASCII is not in UTF-16, whatever it says. */
export function declaredXmlEncoding(bytes: Uint8Array): string | undefined {
  const label = XML_ENCODING.exec(bufferOf(bytes).toString('latin1', 0, 200))?.[0] ?? '';
  return isEncoding(label) && !/^utf/i.test(label) ? label : undefined;
}

/** Normalizes line endings to LF, including the lone CR that old programs write. */
export const withLineFeeds = (text: string): string => (text.includes('\r') ? text.replace(/\r\n?/g, '\n') : text);

const LF = 0x0a;
const CR = 0x0d;
/** Programs of MS-DOS end a file with this character. */
const CTRL_Z = '\u001a';

/** Returns the 1-based line of a byte position. */
export function lineAt(bytes: ByteSource, position: number): number {
  let line = 1;
  let previous = 0;
  for (const chunk of chunksOf(bytes, 0, position)) {
    for (let at = 0; at < chunk.length; previous = chunk[at++]!) if (chunk[at] === CR || (chunk[at] === LF && previous !== CR)) line += 1;
  }
  return line;
}

/** Fails with QUILT_NO_TEXT and the first line that is not text. Zero bytes are not, as in UTF-16 without a byte order mark. */
export function decodeText(bytes: Uint8Array, { file, encoding: declared = 'utf-8' }: TextFile = {}): Result<string> {
  const encoding = encodingOfByteOrderMark(bytes) ?? declared;
  const text = tryOr(null, () => new TextDecoder(encoding, { fatal: true }).decode(bytes));
  if (text !== null && !text.includes('\0')) return ok(withoutMarkers(text));
  const damaged = new TextDecoder(encoding).decode(bytes);
  const before = Buffer.from(damaged.slice(0, damaged.search(text === null ? /[\0\ufffd]/ : /\0/)));
  const message = `is not ${encoding.replace(/^utf.*/, (name) => name.toUpperCase())} text`;
  return fail({ code: 'QUILT_NO_TEXT', message, hint: 'save it as UTF-8', file, line: lineAt(before, before.length), column: 1 });
}

/**
 * Like decodeText, but XML that is not UTF-8 may declare its encoding. The declaration does not decide alone, because SIPp ignores it,
 * and its users keep the `ISO-8859-1` of the built-in scenarios in files that are UTF-8.
 */
export const decodeTextOrXml = (bytes: Uint8Array, file?: string): Result<string> =>
  decodeText(bytes, { file, encoding: isUtf8(bytes) ? 'utf-8' : declaredXmlEncoding(bytes) });

/** Removes a final Ctrl-Z, and the second byte order mark of a file that was converted twice. */
function withoutMarkers(text: string): string {
  const trimmed = text.trimEnd();
  return (trimmed.endsWith(CTRL_Z) ? trimmed.slice(0, -1) : text).replace(/^\ufeff/, '');
}

/** Like decodeText, but returns UTF-8 bytes. A large file that needs no change is not copied. */
export function toUtf8(source: ByteSource, encoding?: string): Result<Uint8Array> {
  const bytes = bufferOf(source);
  const isPlain = encoding === undefined && isUtf8(bytes) && !bytes.includes(0) && !bytes.includes(CTRL_Z);
  if (isPlain) {
    let start = 0;
    while (encodingOfByteOrderMark(bytes.subarray(start)) !== undefined) start += 3;
    return ok(bytes.subarray(start));
  }
  const text = decodeText(bytes, { encoding });
  return text.ok ? ok(Buffer.from(text.value)) : text;
}
