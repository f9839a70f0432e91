// Lexical helpers for SIP (RFC 3261, section 25.1): tokens, quoted strings, parameters, numbers and comma-separated
// lists. Most work on index ranges of one string and allocate nothing, because every message passes through them.
// Failure is returned as -1 or null.

/** A value as written: a token, a host, or a quoted string with its quotes. Null for a parameter without a value. */
export type ParameterValue = string | null;
/** Parameters in order, with lower-case names because they are case-insensitive (RFC 3261, 7.3.1). */
export type SipParameters = ReadonlyMap<string, ParameterValue>;

const SPACE = 0x20;
const TAB = 0x09;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const SEMICOLON = 0x3b;
const EQUALS = 0x3d;
const LESS_THAN = 0x3c;
const GREATER_THAN = 0x3e;

/** Returns a lookup table with 1 for each ASCII character in `text`. */
function characterTable(text: string): Uint8Array {
  const table = new Uint8Array(128);
  for (let index = 0; index < text.length; index++) table[text.charCodeAt(index)] = 1;
  return table;
}

export const PORT_MAX = 65_535;
const ALPHANUMERIC = '0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ';
const tokenTable = characterTable(`${ALPHANUMERIC}-.!%*_+\`'~`);
/** Sources for regular expressions. The underscore is not valid in a hostname (RFC 3261, 25.1), but container names use it. */
export const TOKEN_SOURCE = "[\\w.!%*+`'~-]+";
export const HOST_SOURCE = String.raw`\[[\da-fA-F:.]{3,}\]|[\w.-]+`;
/** Characters that end an unquoted parameter value. Values are more lenient than tokens, because tags may be base64 with `=`. */
const valueTerminators = characterTable('\0\t ";,<>\\');

export function tokenEnd(text: string, at: number): number {
  let end = at;
  while (end < text.length && tokenTable[text.charCodeAt(end)] === 1) end++;
  return end;
}

/** Rejects characters that no URI can contain: spaces, controls, angle brackets and quotes. uri.ts checks the scheme's grammar. */
export const isUriText = (text: string): boolean => /^[^\0- "<>\x7f]+$/.test(text);

export const isToken = (text: string): boolean => text !== '' && tokenEnd(text, 0) === text.length;

export function skipSpace(text: string, at: number): number {
  let next = at;
  while (isSpace(text.charCodeAt(next))) next++;
  return next;
}

/** Returns `text[from, to)` without surrounding whitespace. */
export function sliceTrimmed(text: string, from: number, to: number): string {
  let first = from;
  let end = to;
  while (first < end && isSpace(text.charCodeAt(first))) first++;
  while (end > first && isSpace(text.charCodeAt(end - 1))) end--;
  return text.slice(first, end);
}

/** Returns a copy in one piece. V8 keeps a concatenation as a tree, and would walk it for every message that includes it. */
export const flattened = (text: string): string => Buffer.from(text).toString();

export const isSpace = (code: number): boolean => code === SPACE || code === TAB;

/** Parses `text[from, to)` as decimal digits, allowing leading zeros. Returns -1 if it is not a number or exceeds `max`. */
export function readNumber(text: string, from: number, to: number, max: number): number {
  if (from >= to) return -1;
  let value = 0;
  for (let at = from; at < to; at++) {
    const digit = text.charCodeAt(at) - 0x30;
    if (!(digit >= 0 && digit <= 9)) return -1;
    value = value * 10 + digit;
    if (value > max) return -1;
  }
  return value;
}

/** Parses the whole text like `readNumber`. */
export const parseSipNumber = (text: string, max: number): number => readNumber(text, 0, text.length, max);

/** Returns the index after the quoted string that starts at `at`, or -1 if it is unterminated. */
export function quotedEnd(text: string, at: number): number {
  for (let index = at + 1; index < text.length; index++) {
    const code = text.charCodeAt(index);
    if (code === QUOTE) return index + 1;
    if (code === BACKSLASH) index++;
  }
  return -1;
}

/** Returns the content of a quoted string. Other text is returned unchanged. */
export function unquoted(text: string): string {
  if (text.length < 2 || text.charCodeAt(0) !== QUOTE) return text;
  const inner = text.slice(1, -1);
  return inner.includes('\\') ? inner.replace(/\\([\s\S])/g, '$1') : inner;
}

export const quoted = (text: string): string => `"${text.replace(/["\\]/g, '\\$&')}"`;

/** `[::1]` -> `::1`. */
export const unbracketed = (host: string): string => (host.charCodeAt(0) === 0x5b ? host.slice(1, -1) : host);

/** Adds brackets to an IPv6 literal, for a URI or a Via. */
export const bracketed = (host: string): string => (host.includes(':') && host.charCodeAt(0) !== 0x5b ? `[${host}]` : host);

/** Filled by `readParameter`, so that reading a parameter allocates only its strings. */
export interface ParameterSlot {
  name: string;
  value: ParameterValue;
}

/**
 * Reads the `;name` or `;name=value` at `at` into `slot`. Returns the index of the following semicolon, comma or end,
 * or -1 for a missing name, a missing value after `=`, an unterminated quote or trailing text.
 */
export function readParameter(text: string, at: number, slot: ParameterSlot): number {
  const nameFrom = skipSpace(text, at + 1);
  const nameTo = tokenEnd(text, nameFrom);
  if (nameTo === nameFrom) return -1;
  slot.name = text.slice(nameFrom, nameTo).toLowerCase();
  slot.value = null;
  let next = skipSpace(text, nameTo);
  if (text.charCodeAt(next) === EQUALS) {
    const valueFrom = skipSpace(text, next + 1);
    const valueTo = text.charCodeAt(valueFrom) === QUOTE ? quotedEnd(text, valueFrom) : unquotedEnd(text, valueFrom);
    if (valueTo <= valueFrom) return -1;
    slot.value = text.slice(valueFrom, valueTo);
    next = skipSpace(text, valueTo);
  }
  if (next === text.length) return next;
  const code = text.charCodeAt(next);
  return code === SEMICOLON || code === COMMA ? next : -1;
}

function unquotedEnd(text: string, at: number): number {
  let end = at;
  while (end < text.length && valueTerminators[text.charCodeAt(end)] !== 1) end++;
  return end;
}

export const noParameters: SipParameters = new Map();

/**
 * Parses all parameters from `at` to the end of `text`. The first of duplicate names wins. Returns null if they are
 * malformed or followed by other text.
 */
export function parametersFrom(text: string, at: number): SipParameters | null {
  let next = skipSpace(text, at);
  if (next === text.length) return noParameters;
  const parameters = new Map<string, ParameterValue>();
  const slot: ParameterSlot = { name: '', value: null };
  while (next < text.length) {
    if (text.charCodeAt(next) !== SEMICOLON) return null;
    next = readParameter(text, next, slot);
    if (next < 0) return null;
    if (!parameters.has(slot.name)) parameters.set(slot.name, slot.value);
  }
  return parameters;
}

export function formatParameters(parameters: SipParameters): string {
  let text = '';
  for (const [name, value] of parameters) text += value === null ? `;${name}` : `;${name}=${value}`;
  return text;
}

/** Splits a comma-separated list into trimmed, non-empty values. Commas inside quotes and angle brackets are not separators. */
export function splitList(text: string): string[] {
  if (!text.includes(',')) return text === '' ? [] : [text];
  const values: string[] = [];
  let from = 0;
  let isInBrackets = false;
  for (let at = 0; at <= text.length; at++) {
    const code = at === text.length ? COMMA : text.charCodeAt(at);
    if (code === QUOTE && !isInBrackets) {
      const end = quotedEnd(text, at);
      // An unterminated quote consumes the rest of the text, and the value's parser then rejects it.
      at = end < 0 ? text.length - 1 : end - 1;
    } else if (code === LESS_THAN) isInBrackets = true;
    else if (code === GREATER_THAN) isInBrackets = false;
    else if (code === COMMA && (!isInBrackets || at === text.length)) {
      const value = sliceTrimmed(text, from, at);
      if (value !== '') values.push(value);
      from = at + 1;
    }
  }
  return values;
}
