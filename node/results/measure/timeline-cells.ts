// Encodes the cells of a timeline point in one byte array. As separate objects, a cell takes five times as much memory,
// and a long run has hundreds of thousands of them.
//
// The array starts with the offset of each column's record and the offset of the end. An empty record means that the
// point has no such cell. Any other has a byte for its kind, the cell's numbers, and the encoded counts of a trend or a request.

import type { ExactStats, Histogram } from '../../stats/histogram.ts';
import { createRequestCell, decodeBuckets, encodeBuckets, REQUEST_NUMBERS, type RequestCell } from './request-cell.ts';

export type EncodedHistogram = { readonly bytes: Uint8Array; readonly extremes: ExactStats };
export type PointCell =
  | { readonly kind: 'trend'; open: Histogram | null; packed: readonly EncodedHistogram[] }
  | { readonly kind: 'counter'; sum: number }
  | { readonly kind: 'rate'; pass: number; total: number };
export type StoredCell = PointCell | RequestCell;

const KINDS = ['trend', 'counter', 'rate', 'request'] as const;
const OFFSET_BYTES = 4;
const NUMBER_BYTES = 8;
const NO_BYTES = new Uint8Array(0);

function contentOf(cell: StoredCell): { numbers: number[]; bytes: Uint8Array } {
  if (cell.kind === 'request') return { numbers: REQUEST_NUMBERS.map((name) => cell[name]), bytes: encodeBuckets(cell.buckets) };
  if (cell.kind !== 'trend') return { numbers: cell.kind === 'counter' ? [cell.sum] : [cell.pass, cell.total], bytes: NO_BYTES };
  const { extremes, bytes } = cell.packed[0]!;
  return { numbers: [extremes.count, extremes.sum, extremes.min, extremes.max], bytes };
}

/** Takes the cells in the order of their columns. Each trend must consist of one encoded histogram. */
export function encodeCells(cells: readonly (StoredCell | undefined)[]): Uint8Array {
  const records = cells.map((cell) => cell && { kind: KINDS.indexOf(cell.kind), ...contentOf(cell) });
  let at = (records.length + 1) * OFFSET_BYTES;
  const encoded = new Uint8Array(
    records.reduce((sum, record) => sum + (record ? 1 + record.numbers.length * NUMBER_BYTES + record.bytes.length : 0), at),
  );
  const view = new DataView(encoded.buffer);
  for (const [column, record] of records.entries()) {
    view.setUint32(column * OFFSET_BYTES, at);
    if (record === undefined) continue;
    encoded[at++] = record.kind;
    for (const number of record.numbers) {
      view.setFloat64(at, number);
      at += NUMBER_BYTES;
    }
    encoded.set(record.bytes, at);
    at += record.bytes.length;
  }
  view.setUint32(records.length * OFFSET_BYTES, at);
  return encoded;
}

/** Returns undefined if the point has no cell in the column, which includes columns that were added after it was encoded. */
export function decodeCell(encoded: Uint8Array, column: number): StoredCell | undefined {
  const view = new DataView(encoded.buffer, encoded.byteOffset, encoded.length);
  const endOffsetAt = (column + 1) * OFFSET_BYTES;
  if (endOffsetAt >= view.getUint32(0)) return undefined;
  const start = view.getUint32(endOffsetAt - OFFSET_BYTES);
  const end = view.getUint32(endOffsetAt);
  if (start === end) return undefined;
  const offsetOf = (index: number): number => start + 1 + index * NUMBER_BYTES;
  const numberAt = (index: number): number => view.getFloat64(offsetOf(index));
  const kind = KINDS[encoded[start]!]!;
  if (kind === 'counter') return { kind, sum: numberAt(0) };
  if (kind === 'rate') return { kind, pass: numberAt(0), total: numberAt(1) };
  if (kind === 'request') {
    const cell = { ...createRequestCell(), buckets: decodeBuckets(encoded.subarray(offsetOf(REQUEST_NUMBERS.length), end)) };
    for (const [index, name] of REQUEST_NUMBERS.entries()) cell[name] = numberAt(index);
    return cell;
  }
  const extremes = { count: numberAt(0), sum: numberAt(1), min: numberAt(2), max: numberAt(3) };
  return { kind, open: null, packed: [{ bytes: encoded.subarray(offsetOf(4), end), extremes }] };
}
