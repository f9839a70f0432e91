// Reads SIPp injection files (-inf) and partitions their rows among processes, each of which would otherwise start at
// the first row. Each row belongs to one partition, and each partition to one process at a time. Files may use any
// encoding or line ending, and commas instead of semicolons.

import { decodeText, withLineFeeds } from '../../base/decode-text.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { readCsv, sniffCsv } from '../../scenario/data/csv.ts';

export interface InjectionFile {
  /** SIPp's row order: SEQUENTIAL, RANDOM or USER, with its options. */
  readonly order: string;
  readonly rows: readonly string[];
}

const ORDERS = /^(SEQUENTIAL|RANDOM|USER)\b/;

/** Parses an injection file. A spreadsheet may have quoted the first line or padded it with empty fields. */
export function readInjection(bytes: Uint8Array): Result<InjectionFile> {
  const decoded = decodeText(bytes);
  if (!decoded.ok) return decoded;
  const lines = withLineFeeds(decoded.value.text).split('\n');
  if (/^"?sep=/i.test(lines[0] ?? '')) lines.shift();
  const [firstLine = '', ...dataLines] = lines;
  const order = firstLine
    .replace(/[\s;,]+$/, '')
    .replace(/^"(.*)"$/, '$1')
    .trim();
  const rows = dataLines.filter((line) => !/^[\s;,"]*$/.test(line) && !line.startsWith('#'));
  const problem = (message: string, hint: string) => fail({ code: 'QUILT_SIPP_CSV', message, hint });
  if (!ORDERS.test(order))
    return problem(`begins with '${order.slice(0, 40)}'`, 'the first line must give the row order: SEQUENTIAL, RANDOM or USER');
  if (rows.length === 0) return problem('has no rows', 'add one row per caller below the first line');
  // A spreadsheet pads the first line to the width of the others. In SIPp's native format, quotes are literal.
  const isNativeFormat = !/^"|[;,]\s*$/.test(firstLine) && rows.some((row) => row.includes(';'));
  const fields = isNativeFormat ? rows : withSemicolons(rows.join('\n'));
  if (fields === null) return problem('has a field that contains a semicolon', 'SIPp cannot escape a semicolon: remove it');
  return ok({ order, rows: fields });
}

/** Returns the number of fields in the widest row. */
export const fieldCountOf = ({ rows }: InjectionFile): number => rows.reduce((max, row) => Math.max(max, row.split(';').length), 0);

/** Converts CSV rows to SIPp's semicolon format. A single-column list is unchanged. Returns null if a field contains a semicolon. */
function withSemicolons(text: string): string[] | null {
  const bytes = Buffer.from(text);
  const grid = readCsv(bytes, sniffCsv(bytes).separator);
  if (!grid.ok) return text.split('\n');
  const { height, widthOf: fieldCountOf, cell } = grid.value;
  const rows = Array.from({ length: height }, (_, row) => Array.from({ length: fieldCountOf(row) }, (__, column) => cell(row, column)));
  return rows.flat().some((field) => field.includes(';')) ? null : rows.map((fields) => fields.join(';'));
}

/**
 * Returns the file for one partition, rotated past the first `used` rows. With fewer rows than partitions, some share a
 * row, because every process needs one.
 */
export function renderInjectionPartition(
  { order, rows }: InjectionFile,
  partitionIndex: number,
  partitionCount: number,
  used: number,
): string {
  // PRINTF rows are templates from which SIPp generates the numbered rows, so every partition needs all of them.
  const isPrintfFile = /PRINTF/i.test(order);
  const partitionRows = isPrintfFile ? rows : rows.filter((_, index) => index % partitionCount === partitionIndex);
  const selectedRows = partitionRows.length > 0 || rows.length === 0 ? partitionRows : [rows[partitionIndex % rows.length]!];
  const offset = selectedRows.length === 0 ? 0 : used % selectedRows.length;
  return `${[order, ...selectedRows.slice(offset), ...selectedRows.slice(0, offset)].join('\n')}\n`;
}
