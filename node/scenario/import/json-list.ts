// Iterates over the items of an array nested in a large JSON text, without parsing the whole text. Each item can be
// discarded before the next is read, and a truncated text still yields all complete items. Strings are skipped quickly,
// because they make up most of a large recording.

const QUOTE = 34;
const BACKSLASH = 92;
const isOpening = (code: number): boolean => code === 123 || code === 91;
const isClosing = (code: number): boolean => code === 125 || code === 93;

/** Returns the index after the string that starts at `at`, or -1 if it is unterminated. */
function endOfString(text: string, at: number): number {
  for (let end = text.indexOf('"', at + 1); end >= 0; end = text.indexOf('"', end + 1)) {
    let before = end - 1;
    while (text.charCodeAt(before) === BACKSLASH) before--;
    if ((end - before) % 2 === 1) return end + 1;
  }
  return -1;
}

/** Returns the index after the value that starts at `at`, or -1 if it is unterminated. */
function endOfValue(text: string, at: number): number {
  let depth = 0;
  for (let index = at; index < text.length;) {
    const code = text.charCodeAt(index);
    if (code === QUOTE) {
      index = endOfString(text, index);
      if (index < 0 || depth === 0) return index;
      continue;
    }
    if (isOpening(code)) depth++;
    // A number or literal ends at the next delimiter.
    else if (depth === 0 && (isClosing(code) || code === 44)) return index;
    else if (isClosing(code) && --depth === 0) return index + 1;
    index++;
  }
  return -1;
}

/** Whether the text is a JSON object or array, possibly after a packet type, with more levels than `depthMax`. */
export function isNestedDeeper(text: string, depthMax: number): boolean {
  if (!/^(\s*|\d+(\/[^,]*,\d*)?)[[{]/.test(text)) return false;
  let depth = 0;
  for (let index = 0; index >= 0 && index < text.length;) {
    const code = text.charCodeAt(index);
    if (isOpening(code) && ++depth > depthMax) return true;
    if (isClosing(code)) depth--;
    index = code === QUOTE ? endOfString(text, index) : index + 1;
  }
  return false;
}

const SEPARATORS = /[\s,:]*/y;

function skipSeparators(text: string, at: number): number {
  SEPARATORS.lastIndex = at;
  SEPARATORS.test(text);
  return SEPARATORS.lastIndex;
}

/** Returns the start of a member's value in the object at `at`, or -1 if there is no such member. */
function memberAt(text: string, at: number, name: string): number {
  if (text[at] !== '{') return -1;
  for (let key = skipSeparators(text, at + 1); text[key] === '"';) {
    const end = endOfString(text, key);
    if (end < 0) return -1;
    const value = skipSeparators(text, end);
    if (text.slice(key + 1, end - 1) === name) return value;
    const next = endOfValue(text, value);
    if (next < 0) return -1;
    key = skipSeparators(text, next);
  }
  return -1;
}

/** Returns the text of each item, of which the last is null if the input ends within it. Returns null if there is no array at this path. */
export function itemsAt(text: string, path: readonly string[]): Iterable<string | null> | null {
  let at = skipSeparators(text, 0);
  for (const name of path) {
    at = memberAt(text, at, name);
    if (at < 0) return null;
  }
  return text[at] === '[' ? itemsOf(text, at) : null;
}

function* itemsOf(text: string, at: number): Generator<string | null> {
  for (let index = skipSeparators(text, at + 1); text[index] !== ']';) {
    const end = index < text.length ? endOfValue(text, index) : -1;
    yield end < 0 ? null : text.slice(index, end);
    if (end < 0) return;
    index = skipSeparators(text, end);
  }
}
