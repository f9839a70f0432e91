// Reads SIPp injection files (-inf) and partitions their rows among processes, each of which would otherwise start at
// the first row. Each row belongs to one partition, and each partition to one process at a time. Files may use any
// encoding or line ending, and commas instead of semicolons.

import { type ByteSource, bufferOf } from '../../base/byte-source.ts';
import { toUtf8 } from '../../base/decode-text.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { csvLineReader, sniffCsv } from '../../scenario/data/csv.ts';

export interface InjectionFile {
  /** SIPp's row order: SEQUENTIAL, RANDOM or USER, with its options. */
  readonly order: string;
  /** The number of fields in the widest row. */
  readonly fieldCount: number;
  /** Reads the rows on demand, because millions of strings take many times the size of their file. */
  readonly rows: () => Iterable<string>;
}

const ORDERS = /^(SEQUENTIAL|RANDOM|USER)\b/;

/** SIPp itself reads 1,024 characters of a line. */
const LINE_BYTES_MAX = 1024 * 1024;
/** Number of rows that are examined to detect the separator. */
const ROWS_SNIFFED = 20;

interface Line {
  readonly from: number;
  readonly end: number;
  readonly text: string;
}

/** The text of a line that is too long is cut off. */
function* linesOf(bytes: Buffer, start: number): Generator<Line, undefined> {
  for (let from = start, end = start; from < bytes.length; from = end + (bytes[end] === 0x0d && bytes[end + 1] === 0x0a ? 2 : 1)) {
    for (end = from; end < bytes.length && bytes[end] !== 0x0a && bytes[end] !== 0x0d;) end += 1;
    yield { from, end, text: bytes.toString('utf8', from, Math.min(end, from + LINE_BYTES_MAX)) };
  }
}

/** Parses an injection file. A spreadsheet may have quoted the first line or padded it with empty fields. */
export function readInjection(input: ByteSource): Result<InjectionFile> {
  const decoded = toUtf8(input);
  if (!decoded.ok) return decoded;
  const bytes = bufferOf(decoded.value);
  const [first, second] = linesOf(bytes, 0);
  const { text: firstLine = '', end = bytes.length } = (/^"?sep=/i.test(first?.text ?? '') ? second : first) ?? {};
  const order = firstLine
    .replace(/(?<![\s;,])[\s;,]+$/, '')
    .replace(/^"(.*)"$/, '$1')
    .trim();
  const lines = () => linesOf(bytes, end).filter(({ text }) => !/^[\s;,"]*$/.test(text) && !text.startsWith('#'));
  const problem = (message: string, hint: string) => fail({ code: 'QUILT_SIPP_CSV', message, hint });
  if (!ORDERS.test(order))
    return problem(`begins with '${order.slice(0, 40)}'`, 'the first line must give the row order: SEQUENTIAL, RANDOM or USER');
  const head = lines().take(ROWS_SNIFFED).toArray();
  if (head.length === 0) return problem('has no rows', 'add one row per caller below the first line');
  // A spreadsheet pads the first line to the width of the others. In SIPp's native format, quotes are literal.
  const isNativeFormat = !/^"|[;,]\s*$/.test(firstLine) && lines().some(({ text }) => text.includes(';'));
  const readFields = csvLineReader(bytes, sniffCsv(Buffer.from(head.map(({ text }) => text).join('\n'))).separator);
  const isTooLong = (line: Line): boolean => line.end - line.from > LINE_BYTES_MAX;
  const isCsv = !isNativeFormat && lines().every((line) => !isTooLong(line) && readFields(line.from, line.end) !== null);
  const fieldsOf = (line: Line): string[] => (isCsv ? readFields(line.from, line.end)! : line.text.split(';'));
  let fieldCount = 0;
  for (const line of lines()) {
    if (isTooLong(line)) return problem('has a line of more than 1 MiB', 'check that the file is a table with line breaks');
    const fields = fieldsOf(line);
    if (fields.some((field) => field.includes(';')))
      return problem('has a field that contains a semicolon', 'SIPp cannot escape a semicolon: remove it');
    fieldCount = Math.max(fieldCount, fields.length);
  }
  return ok({ order, fieldCount, rows: () => lines().map((line) => fieldsOf(line).join(';')) });
}

/**
 * Returns the file for one partition, rotated past the first `used` rows. With fewer rows than partitions, some share a
 * row, because every process needs one.
 */
export function renderInjectionPartition(
  { order, rows: readRows }: InjectionFile,
  partitionIndex: number,
  partitionCount: number,
  used: number,
): string {
  const rows = [...readRows()];
  // PRINTF rows are templates from which SIPp generates the numbered rows, so every partition needs all of them.
  const isPrintfFile = /PRINTF/i.test(order);
  const partitionRows = isPrintfFile ? rows : rows.filter((_, index) => index % partitionCount === partitionIndex);
  const selectedRows = partitionRows.length > 0 || rows.length === 0 ? partitionRows : [rows[partitionIndex % rows.length]!];
  const offset = selectedRows.length === 0 ? 0 : used % selectedRows.length;
  return `${[order, ...selectedRows.slice(offset), ...selectedRows.slice(0, offset)].join('\n')}\n`;
}
