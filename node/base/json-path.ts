// A subset of JSONPath (RFC 9535) with member names and array indexes only, such as `$.items[0].id` or `items[-1]["odd
// name"]`. There are no wildcards, filters or slices, because a check or capture selects a single value. Paths are
// compiled before the run, and lookups never throw.

export type JsonPath = readonly (string | number)[];

const STEP = /\.?([A-Za-z_$][\w$-]*)|\[\s*(-?\d+)\s*\]|\[\s*"((?:[^"\\]|\\.)*)"\s*\]|\[\s*'((?:[^'\\]|\\.)*)'\s*\]/y;

/** Returns undefined if the text is not a path in this subset. */
export function parseJsonPath(text: string): JsonPath | undefined {
  const path: (string | number)[] = [];
  let from = 0;
  if (text === '$') return path;
  if (text.startsWith('$.') || text.startsWith('$[')) from = 1;
  if (text.length === from) return undefined;
  while (from < text.length) {
    STEP.lastIndex = from;
    const match = STEP.exec(text);
    if (match === null) return undefined;
    if (from > 0 && match[1] !== undefined && text[from] !== '.') return undefined;
    if (match[2] !== undefined) path.push(Number(match[2]));
    else path.push(match[1] ?? (match[3] ?? (match[4] as string)).replace(/\\(.)/g, '$1'));
    from = STEP.lastIndex;
  }
  return path;
}

/** Returns the value at the path, or undefined. Negative indexes count from the end. */
export function getAtJsonPath(value: unknown, path: JsonPath): unknown {
  let at = value;
  for (const step of path) {
    if (at === null || typeof at !== 'object') return undefined;
    if (typeof step === 'number') at = Array.isArray(at) ? at.at(step) : undefined;
    else at = Object.hasOwn(at, step) ? (at as Record<string, unknown>)[step] : undefined;
  }
  return at;
}

function isDigitAt(text: string, at: number): boolean {
  const code = text.charCodeAt(at);
  return code >= 0x30 && code <= 0x39;
}

/** 2^53 has this many digits, and begins with 9. */
const SAFE_DIGITS = 16;

/** Whether the text may have an integer that a JavaScript number rounds. Its digits cover one of the characters that are probed. */
function hasLongNumber(text: string): boolean {
  for (let at = SAFE_DIGITS - 1; at < text.length; at += SAFE_DIGITS) {
    if (!isDigitAt(text, at)) continue;
    let start = at;
    while (isDigitAt(text, start - 1)) start--;
    while (isDigitAt(text, at)) at++;
    const isFraction = text[start - 1] === '.' && text[at] !== 'e' && text[at] !== 'E';
    if (isFraction) continue;
    if (at - start > SAFE_DIGITS || (at - start === SAFE_DIGITS && text[start] === '9')) return true;
  }
  return false;
}

/**
 * Parses JSON, or returns undefined for invalid input. Integers that would be rounded, such as long IDs, keep their
 * digits, and jsonText writes them unchanged.
 */
export function parseJson(text: string): unknown {
  try {
    return hasLongNumber(text) ? JSON.parse(text, keepDigits as (key: string, value: unknown) => unknown) : JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Not yet in the compiler's library: the reviver's access to source text, and JSON.rawJSON. */
type Reviver = (key: string, value: unknown, context: { readonly source?: string }) => unknown;
export const { rawJSON, isRawJSON } = JSON as unknown as { rawJSON(text: string): unknown; isRawJSON(value: unknown): boolean };
const keepDigits: Reviver = (_key, value, { source = '' }) =>
  Number.isInteger(value) && !Number.isSafeInteger(value) && hasLongNumber(source) ? rawJSON(source) : value;

/** Converts a JSON value to text for a capture or comparison: strings unchanged, other values as JSON. */
export const jsonText = (value: unknown): string => (typeof value === 'string' ? value : JSON.stringify(value));
