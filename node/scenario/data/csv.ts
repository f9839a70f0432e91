// Parses CSV as people and spreadsheets write it (RFC 4180 and common extensions): quoted fields, surrounding
// whitespace, any line ending and any common separator. A large table stays in memory as the UTF-8 bytes of its file,
// with the row offsets in a typed array. A row is parsed again whenever its fields are read.

import { bufferOf } from '../../base/byte-source.ts';
import { lineAt } from '../../base/decode-text.ts';
import { fail, ok, type Result } from '../../base/errors.ts';

/** A table whose header has not been identified yet. Rows may have different widths. */
export interface TextGrid {
  readonly height: number;
  readonly widthOf: (row: number) => number;
  /** Returns the number of columns up to the last non-empty one, or 0 for an empty row. */
  readonly filledWidthOf: (row: number) => number;
  /** Returns the columns of the row's non-empty cells, in any order. */
  readonly filledColumnsOf: (row: number) => readonly number[];
  /** With `bytesMax`, a longer cell may be cut off. */
  readonly cell: (row: number, column: number, bytesMax?: number) => string;
  /** Returns the row's 1-based line number in the file. */
  readonly lineOf: (row: number) => number;
  /**
   * Returns the rows from `first` up to but excluding `end` as JSON, without the outer brackets. Returns null if there
   * is no fast path for them.
   */
  readonly jsonOf?: (first: number, end: number) => string | null;
}

const SEPARATORS = [',', ';', '\t', '|'] as const;

const QUOTE = 0x22;
const LF = 0x0a;
const CR = 0x0d;
const SPACE = 0x20;
const TAB = 0x09;

/** Unusual spaces and invisible marks at the edges of a text. Windows adds some around phone numbers that are copied from its contacts. */
const INVISIBLE_EDGES =
  /^[\u00a0\u2007\u200b-\u200f\u202a-\u202f\u2060\u2066-\u2069\u3000\ufeff]+|(?<![\u00a0\u2007\u200b-\u200f\u202a-\u202f\u2060\u2066-\u2069\u3000\ufeff])[\u00a0\u2007\u200b-\u200f\u202a-\u202f\u2060\u2066-\u2069\u3000\ufeff]+$/g;
/** The lookbehind keeps a long run of spaces inside the text from taking quadratic time. */
const EDGES =
  /^[\s\u200b-\u200f\u202a-\u202e\u2060\u2066-\u2069]+|(?<![\s\u200b-\u200f\u202a-\u202e\u2060\u2066-\u2069])[\s\u200b-\u200f\u202a-\u202e\u2060\u2066-\u2069]+$/g;
/** The form ="0042", which stops spreadsheets from dropping leading zeros. */
const TEXT_FORMULA = /^="([^"]*)"$/;
export const trimCell = (text: string): string => text.replace(EDGES, '');

const ESCAPE_QUOTE_HINT = 'inside a quoted field, write a quote as two quotes';

/** Parses one row at a time, and leaves the result in `count`, `starts` and `ends`. */
class RowReader {
  readonly #bytes: Buffer;
  readonly #separator: Uint8Array;
  count = 0;
  /** Number of fields up to the last non-empty one. */
  filledWidth = 0;
  readonly starts: number[] = [];
  readonly ends: number[] = [];
  readonly isQuoted: boolean[] = [];
  /** The position and cause of a parse error, or null. */
  problem: { readonly at: number; readonly message: string; readonly hint: string } | null = null;

  constructor(bytes: Buffer, separator: string) {
    this.#bytes = bytes;
    this.#separator = Buffer.from(separator);
  }

  /** Parses the row that starts at `from`, and returns the start of the next. */
  read(from: number): number {
    const bytes = this.#bytes;
    this.count = 0;
    this.filledWidth = 0;
    for (let at = from; ; at += this.#separator.length) {
      at = this.#readField(this.#skipBlanks(at));
      if (this.problem !== null) return bytes.length;
      if (this.#isSeparatorAt(at)) continue;
      const code = bytes[at];
      if (code !== undefined && code !== LF && code !== CR) {
        this.problem = { at, message: 'unexpected text after a quoted field', hint: ESCAPE_QUOTE_HINT };
        return bytes.length;
      }
      return at + (code === CR && bytes[at + 1] === LF ? 2 : 1);
    }
  }

  /** Returns a field of the parsed row. With `bytesMax`, a longer field is cut off. */
  text(column: number, bytesMax = Number.POSITIVE_INFINITY): string {
    if (column >= this.count) return '';
    const start = this.starts[column]!;
    const raw = this.#bytes.toString('utf8', start, Math.min(this.ends[column]!, start + bytesMax));
    const text = this.isQuoted[column] ? raw.replaceAll('""', '"').replace(INVISIBLE_EDGES, '') : raw;
    return text.startsWith('="') ? text.replace(TEXT_FORMULA, '$1') : text;
  }

  /** Returns the end of the field, including trailing whitespace. */
  #readField(from: number): number {
    const bytes = this.#bytes;
    if (bytes[from] === QUOTE) {
      const close = this.#findClosingQuote(from + 1);
      if (close < 0) this.problem = { at: from, message: 'a quote is not closed', hint: ESCAPE_QUOTE_HINT };
      else this.#addField(from + 1, close, true);
      return this.#skipBlanks(close + 1);
    }
    const first = this.#separator[0];
    const { length } = bytes;
    let at = from;
    for (; at < length; at++) {
      const code = bytes[at];
      if (code === LF || code === CR || (code === first && this.#isSeparatorAt(at))) break;
    }
    let end = at;
    for (let size = this.#blankBefore(end, from); size > 0; size = this.#blankBefore(end, from)) end -= size;
    this.#addField(from, end, false);
    return at;
  }

  #addField(start: number, end: number, isQuoted: boolean): void {
    this.starts[this.count] = start;
    this.ends[this.count] = end;
    this.isQuoted[this.count] = isQuoted;
    this.count += 1;
    if (this.count > COLUMNS_MAX)
      this.problem = { at: start, message: `has more than ${COLUMNS_MAX} fields`, hint: 'check that the file is a table with line breaks' };
    if (end > start) this.filledWidth = this.count;
  }

  #isSeparatorAt(at: number): boolean {
    const separator = this.#separator;
    for (let index = 0; index < separator.length; index++) if (this.#bytes[at + index] !== separator[index]) return false;
    return true;
  }

  #findClosingQuote(from: number): number {
    const bytes = this.#bytes;
    let at = bytes.indexOf(QUOTE, from);
    while (at >= 0 && bytes[at + 1] === QUOTE) at = bytes.indexOf(QUOTE, at + 2);
    return at;
  }

  /** A tab that is the separator does not count as whitespace. */
  #skipBlanks(from: number): number {
    let at = from;
    for (let size = this.#blankAt(at); size > 0 && !this.#isSeparatorAt(at); size = this.#blankAt(at)) at += size;
    return at;
  }

  #blankBefore(end: number, from: number): number {
    if (end === from) return 0;
    const last = this.#bytes[end - 1] as number;
    if (last < 0x80) return last === SPACE || last === TAB ? 1 : 0;
    if (this.#blankAt(end - 2) === 2) return 2;
    return this.#blankAt(end - 3) === 3 ? 3 : 0;
  }

  /** Returns the byte length of the whitespace character at `at`, including those in INVISIBLE_EDGES, or 0 if there is none. */
  #blankAt(at: number): number {
    const bytes = this.#bytes;
    const first = bytes[at];
    if (first === SPACE || first === TAB) return 1;
    if (first === undefined || first < 0xc2) return 0;
    const second = bytes[at + 1];
    if (first === 0xc2) return second === 0xa0 ? 2 : 0;
    const third = bytes[at + 2] ?? 0;
    if (first === 0xe2 && second === 0x80)
      return third === 0x87 || (third >= 0x8b && third <= 0x8f) || (third >= 0xaa && third <= 0xaf) ? 3 : 0;
    const isOther =
      (first === 0xe2 && second === 0x81 && (third === 0xa0 || (third >= 0xa6 && third <= 0xa9))) ||
      (first === 0xe3 && second === 0x80 && third === 0x80) ||
      (first === 0xef && second === 0xbb && third === 0xbf);
    return isOther ? 3 : 0;
  }
}

interface Extent {
  /** Byte offset of the first row. */
  readonly from?: number;
  /** Maximum number of rows to read. */
  readonly rowsMax?: number;
}

/** Parses the non-empty rows of a UTF-8 text. */
export function readCsv(
  input: Uint8Array,
  separator: string,
  { from = 0, rowsMax = Number.POSITIVE_INFINITY }: Extent = {},
): Result<TextGrid> {
  const bytes = bufferOf(input);
  const reader = new RowReader(bytes, separator);
  // A row has at least two bytes. Only the part of an array that is written takes memory.
  const capacity = Math.min(rowsMax, Math.ceil(bytes.length / 2));
  const starts = new Uint32Array(capacity);
  const sizes = new Uint32Array(capacity);
  let height = 0;
  for (let at = from; at < bytes.length && height < rowsMax;) {
    const start = at;
    at = reader.read(at);
    if (reader.problem !== null) {
      const { at: position, message, hint } = reader.problem;
      return fail({ code: 'QUILT_DATA', line: lineAt(bytes, position), column: 1, message, hint });
    }
    if (reader.filledWidth === 0) continue;
    starts[height] = start;
    sizes[height++] = reader.count * (COLUMNS_MAX + 1) + reader.filledWidth;
  }
  return ok(gridOf(bytes, separator, starts.subarray(0, height), sizes));
}

/** Returns a function that splits one line into its fields, or returns null if the line is not valid CSV. */
export function csvLineReader(input: Uint8Array, separator: string): (from: number, end: number) => string[] | null {
  const bytes = bufferOf(input);
  const reader = new RowReader(bytes, separator);
  return (from, end) => {
    if (reader.read(from) > end + 2 || reader.problem !== null) return null;
    return Array.from({ length: reader.count }, (_, column) => reader.text(column));
  };
}

/** The column limit of spreadsheets. */
export const COLUMNS_MAX = 16_384;

const BLANK_FIELD_BYTES_MAX = 100;

/**
 * Matches text that would need escaping or trimming in JSON: quotes, control characters, whitespace next to a
 * separator, and empty rows.
 */
const NOT_PLAIN =
  /["\\\0-\u0008\u000b-\u001f\u00a0\u2007\u200b-\u200f\u202a-\u202f\u2060\u2066-\u2069\u3000\ufeff]|[,;|\t\n] | [,;|\t\n]|\n[,;|\t\n]/;

/** `starts` has the byte offset of each row, and `sizes` its width and its filled width, packed into one number. */
function gridOf(bytes: Buffer, separator: string, starts: Uint32Array, sizes: Uint32Array): TextGrid {
  const reader = new RowReader(bytes, separator);
  let parsedRow = -1;
  const parseRow = (row: number): RowReader => {
    if (row !== parsedRow) reader.read(starts[row]!);
    parsedRow = row;
    return reader;
  };

  const widthOf = (row: number): number => Math.floor(sizes[row]! / (COLUMNS_MAX + 1));
  const filledWidthOf = (row: number): number => sizes[row]! % (COLUMNS_MAX + 1);
  const cell = (row: number, column: number, bytesMax?: number): string => parseRow(row).text(column, bytesMax);

  const filledColumnsOf = (row: number): number[] => {
    const { count, starts, ends, isQuoted } = parseRow(row);
    const filled: number[] = [];
    for (let column = 0; column < count; column++) {
      const length = ends[column]! - starts[column]!;
      // Only a short field in quotes, or the formula ="", can have characters and still be empty.
      const mayBeEmpty = isQuoted[column] ? length < BLANK_FIELD_BYTES_MAX : length === 3;
      if (length > 0 && !(mayBeEmpty && cell(row, column) === '')) filled.push(column);
    }
    return filled;
  };

  const lineOf = (row: number): number => lineAt(bytes, parseRow(row).starts[0]!);

  /** Fast path for plain rows of equal width, where only the separators need replacing. */
  const jsonOf = (first: number, end: number): string | null => {
    const width = widthOf(first);
    for (let row = first; row < end; row++) if (sizes[row] !== width * (COLUMNS_MAX + 1) + width) return null;
    const plain = bytes.toString('utf8', starts[first], starts[end]).replaceAll('\r\n', '\n').replace(/\n$/, '');
    const isSupportedSeparator = SEPARATORS.some((each) => each === separator) && (separator === '\t' || !plain.includes('\t'));
    if (!isSupportedSeparator || plain.startsWith(' ') || plain.endsWith(' ') || NOT_PLAIN.test(plain)) return null;
    return `["${plain.replaceAll(separator, '","').replaceAll('\n', '"],["')}"]`;
  };
  return { height: starts.length, widthOf, filledWidthOf, filledColumnsOf, cell, lineOf, jsonOf };
}

/** Number of rows and bytes that are examined to detect the separator. */
const ROWS_SNIFFED = 20;
const SNIFFED_BYTES = 1024 * 1024;

/** The type line that PowerShell writes above the header: `#TYPE System.Object`. */
const TYPE_LINE = /^"?#TYPE [^\r\n]*(\r\n|[\r\n])/;

/** The separator line that Excel writes above the header: `sep=;`. */
const SEP_LINE = /^"?sep=(.)"?(\r\n|[\r\n])/i;

export interface CsvFormat {
  /** Byte offset of the first row, after any `sep=` or `#TYPE` line. */
  readonly from: number;
  readonly separator: string;
  readonly isJson: boolean;
}

/** Detects the format from the first rows of a UTF-8 text. */
export function sniffCsv(bytes: Uint8Array): CsvFormat {
  const head = bytes.subarray(0, SNIFFED_BYTES);
  const text = new TextDecoder().decode(head);
  const declared = SEP_LINE.exec(text);
  if (declared !== null) return { from: Buffer.byteLength(declared[0]), separator: declared[1]!, isJson: false };
  const scores = SEPARATORS.map((separator) => ({ separator, score: scoreSeparator(head, separator) }));
  const best = scores.reduce((leader, each) => (each.score > leader.score ? each : leader));
  const from = Buffer.byteLength(TYPE_LINE.exec(text)?.[0] ?? '');
  const isSingleColumn = best.score < HEADER_MATCH_BONUS && SINGLE_COLUMN_HEADER.test(text.slice(from));
  return { from, separator: best.score > 0 && !isSingleColumn ? best.separator : ',', isJson: /^\s*[[{]/.test(text) };
}

/** A single-column header. Separator characters in its values do not delimit fields. */
const SINGLE_COLUMN_HEADER = /^\s*"?[A-Za-z_][\w-]*"?\s*[\r\n]/;

/** A separator that also splits the header ranks above one that occurs only in the rows below. */
const HEADER_MATCH_BONUS = 1_000_000;

/** Scores a separator by the number of leading rows with the same field count, times that count. Rows with one field do not count. */
function scoreSeparator(head: Uint8Array, separator: string): number {
  const grid = readCsv(head, separator, { rowsMax: ROWS_SNIFFED });
  if (!grid.ok || grid.value.height === 0) return 0;
  const counts = new Map<number, number>();
  for (let row = 0; row < grid.value.height; row++) {
    const width = grid.value.widthOf(row);
    if (width > 1) counts.set(width, (counts.get(width) ?? 0) + 1);
  }
  const [width, rows] = [...counts].reduce((leader, each) => (each[1] > leader[1] ? each : leader), [1, 0]);
  return rows * width + (rows > 0 && grid.value.widthOf(0) === width ? HEADER_MATCH_BONUS : 0);
}
