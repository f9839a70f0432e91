// Canonical JSON: object keys are sorted and undefined values omitted, so that equal values have the same text and hash
// on every node.

/** Output is buffered up to this length before it is passed to `write`. */
const CHUNK_LENGTH = 65_536;

/**
 * Streams the canonical JSON of plain data in chunks, so that a table of a million rows never becomes one string.
 * Regular expressions become their source, and iterables become arrays. Functions and symbols indicate a bug in the
 * caller and become null.
 */
export function writeCanonicalJson(value: unknown, write: (chunk: string) => void): void {
  let chunk = '';
  const add = (text: string): void => {
    chunk += text;
    if (chunk.length < CHUNK_LENGTH) return;
    write(chunk);
    chunk = '';
  };
  visit(value, add);
  write(chunk);
}

export function canonicalJson(value: unknown): string {
  let text = '';
  visit(value, (part) => {
    text += part;
  });
  return text;
}

/** A value that can write its canonical JSON faster than the generic traversal. */
export interface WritesJson {
  readonly writeJson: (write: (text: string) => void) => void;
}

function visit(value: unknown, add: (text: string) => void): void {
  if (value === null || typeof value === 'boolean' || typeof value === 'string') return add(JSON.stringify(value));
  if (typeof value === 'number') return add(Number.isFinite(value) ? JSON.stringify(value) : `"${value}"`);
  if (value instanceof RegExp) return add(JSON.stringify(String(value)));
  if (typeof value !== 'object') return add('null');
  const { writeJson } = value as Partial<WritesJson>;
  if (typeof writeJson === 'function') return writeJson(add);
  let separator = '';
  if (Symbol.iterator in value) {
    add('[');
    for (const item of value as Iterable<unknown>) {
      add(separator);
      visit(item, add);
      separator = ',';
    }
    return add(']');
  }
  add('{');
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  fields.sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0));
  for (const [key, field] of fields) {
    add(`${separator}${JSON.stringify(key)}:`);
    visit(field, add);
    separator = ',';
  }
  add('}');
}
