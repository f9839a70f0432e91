// Encodes a request body in the charset that its Content-Type declares. Node has only decoders for the legacy charsets of
// the WHATWG Encoding standard, so each encoder is the inverted table of a decoder.

import { tryOr } from '../../base/errors.ts';
import { percentDecode } from '../../base/percent-decode.ts';

/** Returns the bytes to send, or undefined if the charset cannot express the body, which is then sent as UTF-8. */
export type BodyEncoder = (body: string) => Buffer | undefined;

type ByteTable = ReadonlyMap<string, string>;

const tables = new Map<string, ByteTable>();
const NON_ASCII = /\P{ASCII}/gu;

/** Maps each character of one or two bytes to those bytes, as Latin-1 text. */
function tableOf(encoding: string): ByteTable {
  const known = tables.get(encoding);
  if (known !== undefined) return known;
  const decoder = new TextDecoder(encoding);
  const table = new Map<string, string>();
  const add = (...bytes: number[]): boolean => {
    const character = decoder.decode(Uint8Array.from(bytes));
    const isValid = character.length === 1 && character !== '\ufffd';
    if (isValid && !table.has(character)) table.set(character, String.fromCharCode(...bytes));
    return isValid;
  };
  for (let lead = 0x80; lead <= 0xff; lead++) {
    if (add(lead)) continue;
    for (let trail = 0x40; trail <= 0xfe; trail++) add(lead, trail);
  }
  tables.set(encoding, table);
  return table;
}

const hexOf = (character: string, digits: number): string =>
  (character.codePointAt(0) as number).toString(16).toUpperCase().padStart(digits, '0');

/** Escapes mean the same to a server that honors the charset and to one that reads all JSON as UTF-8. */
const encodeJson: BodyEncoder = (body) => Buffer.from(body.replace(/[\x80-\uffff]/g, (unit) => `\\u${hexOf(unit, 4)}`));

/** `body` has the escapes of UTF-8. As in browsers, a character that the charset lacks becomes a character reference. */
function encodeForm(body: string, table: ByteTable): Buffer {
  const escapeCharacter = (character: string): string =>
    table.get(character)?.replace(/./gs, (byte) => `%${hexOf(byte, 2)}`) ?? encodeURIComponent(`&#${character.codePointAt(0)};`);
  return Buffer.from(body.replace(/(?:%[89A-F][\dA-F])+/g, (escapes) => percentDecode(escapes).replace(NON_ASCII, escapeCharacter)));
}

function encodeText(body: string, table: ByteTable): Buffer | undefined {
  if (body.match(NON_ASCII)?.some((character) => !table.has(character))) return undefined;
  const bytes = body.replace(NON_ASCII, (character) => table.get(character) as string);
  return Buffer.from(bytes, 'latin1');
}

/** Returns undefined if the body is sent as UTF-8, which includes unknown charsets. */
export function bodyEncoderOf(contentType: string, kind: 'json' | 'form' | 'text'): BodyEncoder | undefined {
  const label = /;\s*charset="?([\w.:-]+)/i.exec(contentType)?.[1];
  if (label === undefined) return undefined;
  const encoding = tryOr('utf-8', () => new TextDecoder(label).encoding);
  if (encoding === 'utf-8') return undefined;
  if (encoding.startsWith('utf-16')) {
    if (kind === 'form') return undefined;
    if (encoding === 'utf-16be') return (body) => Buffer.from(body, 'utf16le').swap16();
    const byteOrderMark = /le$/i.test(label) ? '' : '\ufeff';
    return (body) => Buffer.from(byteOrderMark + body, 'utf16le');
  }
  if (kind === 'json' || /^[^;]*[/+]json\s*;/i.test(contentType)) return encodeJson;
  const table = tableOf(encoding);
  return kind === 'form' ? (body) => encodeForm(body, table) : (body) => encodeText(body, table);
}
