// Finds one value in a JSON text (RFC 8259) without building the others. A check usually reads a few fields of a large
// response, and `JSON.parse` would spend most of the request's CPU time on objects that nobody reads. One pass validates
// the whole text and records where each value lies, so the result is always that of parsing the text.

import { getAtJsonPath, type JsonPath } from './json-path.ts';

/** A shorter text is parsed faster than it is indexed. */
const LENGTH_MIN = 512;
/** The buffers are kept for the next text, and can take 15 bytes for each character. */
const LENGTH_MAX = 1024 * 1024;
/** A larger value is read from the parsed text, which further lookups can then share. */
const SELECTED_FRACTION_MAX = 0.25;
const UTF8_BYTES_PER_UNIT_MAX = 3;

const QUOTE = 0x22;
const PLUS = 0x2b;
const COMMA = 0x2c;
const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;
const COLON = 0x3a;
const UPPERCASE_E = 0x45;
const LOWERCASE_E = 0x65;
const LOWERCASE_U = 0x75;
const BACKSLASH = 0x5c;
const BEGIN_ARRAY = 0x5b;
const BEGIN_OBJECT = 0x7b;
/** In ASCII, each closing bracket is two positions after its opening bracket. */
const TO_CLOSING_BRACKET = 2;
const LITERALS = ['true', 'false', 'null'];

const byteClass = (pattern: RegExp): Uint8Array => Uint8Array.from({ length: 256 }, (_, byte) => +pattern.test(String.fromCharCode(byte)));
const IS_WHITESPACE = byteClass(/[ \t\n\r]/);
const IS_DIGIT = byteClass(/\d/);
const IS_HEX_DIGIT = byteClass(/[\da-f]/i);
const IS_UNESCAPED = byteClass(/[ !#-[\]-\xff]/);
const IS_SHORT_ESCAPE = byteClass(/["\\/bfnrt]/);

/** A function that skips a part of the grammar returns the offset after that part, or this if the text is invalid there. */
const INVALID = -1;

function skipAll(byteClass: Uint8Array, bytes: Uint8Array, from: number): number {
  let at = from;
  while (byteClass[bytes[at]!] === 1) at++;
  return at;
}

function skipDigits(bytes: Uint8Array, from: number): number {
  const end = skipAll(IS_DIGIT, bytes, from);
  return end === from ? INVALID : end;
}

function skipNumber(bytes: Uint8Array, from: number): number {
  let at = bytes[from] === MINUS ? from + 1 : from;
  at = bytes[at] === ZERO ? at + 1 : skipDigits(bytes, at);
  if (at !== INVALID && bytes[at] === POINT) at = skipDigits(bytes, at + 1);
  if (at === INVALID || (bytes[at] !== LOWERCASE_E && bytes[at] !== UPPERCASE_E)) return at;
  const hasSign = bytes[at + 1] === PLUS || bytes[at + 1] === MINUS;
  return skipDigits(bytes, hasSign ? at + 2 : at + 1);
}

function skipEscape(bytes: Uint8Array, from: number): number {
  if (IS_SHORT_ESCAPE[bytes[from + 1]!] === 1) return from + 2;
  if (bytes[from + 1] !== LOWERCASE_U) return INVALID;
  const end = from + '\\u0000'.length;
  for (let at = from + 2; at < end; at++) if (IS_HEX_DIGIT[bytes[at]!] !== 1) return INVALID;
  return end;
}

function skipString(bytes: Uint8Array, from: number): number {
  for (let at = from + 1; at !== INVALID; at = skipEscape(bytes, at)) {
    at = skipAll(IS_UNESCAPED, bytes, at);
    if (bytes[at] !== BACKSLASH) return bytes[at] === QUOTE ? at + 1 : INVALID;
  }
  return INVALID;
}

function skipLiteral(bytes: Uint8Array, from: number): number {
  for (const literal of LITERALS) {
    let length = 0;
    while (length < literal.length && bytes[from + length] === literal.charCodeAt(length)) length++;
    if (length === literal.length) return from + length;
  }
  return INVALID;
}

function skipScalar(bytes: Uint8Array, from: number): number {
  const first = bytes[from]!;
  if (first === QUOTE) return skipString(bytes, from);
  return first === MINUS || IS_DIGIT[first] === 1 ? skipNumber(bytes, from) : skipLiteral(bytes, from);
}

/**
 * The index has a token for each value and each member name, in the order of the text. A token consists of its byte
 * offsets, and of the token that follows it and its content. Until a container is closed, that field names its parent.
 */
const START = 0;
const END = 1;
const NEXT = 2;
const TOKEN_FIELDS = 3;
const NO_TOKEN = -1;

/** Fills `tokens`, and returns whether the text is valid. The byte at `length` must be 0, which ends every loop. */
function buildIndex(bytes: Uint8Array, length: number, tokens: Int32Array): boolean {
  let token = 0;
  let parent = NO_TOKEN;
  let parentBracket = 0;
  let expectsName = false;
  let at = 0;
  for (;;) {
    at = skipAll(IS_WHITESPACE, bytes, at);
    const first = bytes[at]!;
    if (expectsName && first !== QUOTE) return false;
    tokens[token + START] = at;
    if (first === BEGIN_OBJECT || first === BEGIN_ARRAY) {
      tokens[token + NEXT] = parent;
      parent = token;
      parentBracket = first;
      token += TOKEN_FIELDS;
      at = skipAll(IS_WHITESPACE, bytes, at + 1);
      const isEmpty = bytes[at] === first + TO_CLOSING_BRACKET;
      expectsName = first === BEGIN_OBJECT && !isEmpty;
      if (!isEmpty) continue;
    } else {
      at = skipScalar(bytes, at);
      if (at === INVALID) return false;
      tokens[token + END] = at;
      tokens[token + NEXT] = token + TOKEN_FIELDS;
      token += TOKEN_FIELDS;
      at = skipAll(IS_WHITESPACE, bytes, at);
    }
    if (expectsName) {
      if (bytes[at++] !== COLON) return false;
      expectsName = false;
      continue;
    }
    while (parent !== NO_TOKEN && bytes[at] === parentBracket + TO_CLOSING_BRACKET) {
      const closed = parent;
      parent = tokens[closed + NEXT]!;
      parentBracket = parent === NO_TOKEN ? 0 : bytes[tokens[parent + START]!]!;
      tokens[closed + END] = at + 1;
      tokens[closed + NEXT] = token;
      at = skipAll(IS_WHITESPACE, bytes, at + 1);
    }
    if (parent === NO_TOKEN) return at === length;
    if (bytes[at++] !== COMMA) return false;
    expectsName = parentBracket === BEGIN_OBJECT;
  }
}

/** Holds the index of one text at a time. */
class JsonIndex {
  #text = '';
  #isValid = false;
  #bytes = Buffer.alloc(0);
  #tokens = new Int32Array(0);

  /** Returns whether the text is valid JSON. */
  load(text: string): boolean {
    if (text === this.#text) return this.#isValid;
    const capacity = UTF8_BYTES_PER_UNIT_MAX * text.length + 1;
    if (this.#bytes.length < capacity) {
      this.#bytes = Buffer.alloc(capacity);
      // Each token begins with a character of its own, and one more can begin at the end of an invalid text.
      this.#tokens = new Int32Array(TOKEN_FIELDS * (text.length + 1));
    }
    const length = this.#bytes.write(text);
    this.#bytes[length] = 0;
    this.#text = text;
    this.#isValid = buildIndex(this.#bytes, length, this.#tokens);
    return this.#isValid;
  }

  isArray(token: number): boolean {
    return this.#firstByteOf(token) === BEGIN_ARRAY;
  }

  /** Returns the token of an array's element or an object's member, or NO_TOKEN. */
  findChild(token: number, step: string | number): number {
    if (typeof step === 'number') return this.isArray(token) ? this.#findElement(token, step) : NO_TOKEN;
    return this.#firstByteOf(token) === BEGIN_OBJECT ? this.#findMember(token, step) : NO_TOKEN;
  }

  countElements(array: number): number {
    const end = this.#next(array);
    let count = 0;
    for (let element = array + TOKEN_FIELDS; element < end; element = this.#next(element)) count++;
    return count;
  }

  sizeOf(token: number): number {
    return this.#tokens[token + END]! - this.#tokens[token + START]!;
  }

  textOf(token: number): string {
    return this.#bytes.toString('utf8', this.#tokens[token + START], this.#tokens[token + END]);
  }

  #firstByteOf(token: number): number {
    return this.#bytes[this.#tokens[token + START]!]!;
  }

  #next(token: number): number {
    return this.#tokens[token + NEXT]!;
  }

  #findElement(array: number, index: number): number {
    const end = this.#next(array);
    let remaining = index < 0 ? index + this.countElements(array) : index;
    for (let element = array + TOKEN_FIELDS; element < end; element = this.#next(element)) if (remaining-- === 0) return element;
    return NO_TOKEN;
  }

  /** As in `JSON.parse`, the last member with the name counts. */
  #findMember(object: number, name: string): number {
    const end = this.#next(object);
    let found = NO_TOKEN;
    for (let member = object + TOKEN_FIELDS; member < end; member = this.#next(member + TOKEN_FIELDS))
      if (this.#isName(member, name)) found = member + TOKEN_FIELDS;
    return found;
  }

  #isName(token: number, name: string): boolean {
    const start = this.#tokens[token + START]! + 1;
    const length = this.#tokens[token + END]! - 1 - start;
    for (let offset = 0; offset < length; offset++) {
      const byte = this.#bytes[start + offset]!;
      const needsDecoding = byte === BACKSLASH || byte > 0x7f;
      if (needsDecoding) return JSON.parse(this.textOf(token)) === name;
      if (byte !== name.charCodeAt(offset)) return false;
    }
    return length === name.length;
  }
}

const index = new JsonIndex();

/** Indexes the text if that pays, and returns whether the index then holds it as valid JSON. */
const loadIndex = (text: string): boolean => text.length >= LENGTH_MIN && text.length <= LENGTH_MAX && index.load(text);

/** `parseWhole` returns undefined for invalid text. It is not called if the index has the answer. */
export const isJsonText = (text: string, parseWhole: () => unknown): boolean => loadIndex(text) || parseWhole() !== undefined;

/**
 * Returns what `getAtJsonPath(parseWhole(), path)` would, but usually calls only `parsePart` with the text of that value.
 * Invalid text always goes to `parseWhole`. The text must be well-formed Unicode, as a decoder returns it.
 */
export function findAtJsonPath(text: string, path: JsonPath, parseWhole: () => unknown, parsePart: (text: string) => unknown): unknown {
  if (!loadIndex(text)) return getAtJsonPath(parseWhole(), path);
  let token = 0;
  for (const [position, step] of path.entries()) {
    // A path can also name the properties that JavaScript gives an array.
    if (typeof step === 'string' && index.isArray(token)) {
      const isLength = step === 'length' && position === path.length - 1;
      return isLength ? index.countElements(token) : getAtJsonPath(parseWhole(), path);
    }
    token = index.findChild(token, step);
    if (token === NO_TOKEN) return undefined;
  }
  const isSmall = index.sizeOf(token) <= SELECTED_FRACTION_MAX * text.length;
  return isSmall ? parsePart(index.textOf(token)) : getAtJsonPath(parseWhole(), path);
}
