// Stores the non-empty cells of a worksheet in typed arrays, because millions of strings and arrays would take
// gigabytes. The arrays are allocated for the most that the XML could hold. The operating system provides their memory
// only as it is written.

import { lowerBound } from '../../stats/numbers.ts';
import type { TextGrid } from './csv.ts';

/** The shortest XML of a shared string (`<si/>`), of a row (`<row/>`) and of a cell with a value (`<c><v>1</v></c>`). */
const TEXT_XML_BYTES_MIN = 5;
const ROW_XML_BYTES_MIN = 6;
const CELL_XML_BYTES_MIN = 15;

/** Maximum cells that are filled from a merged cell above them. */
const MERGED_MAX = 1_000_000;

/** A list of strings, stored as UTF-8. */
export class TextList {
  readonly #bytes: Buffer;
  readonly #offsets: Uint32Array;
  #count = 0;

  constructor(xmlBytes: number) {
    // An invalid byte becomes a replacement character of three bytes.
    this.#bytes = Buffer.alloc(3 * xmlBytes);
    this.#offsets = new Uint32Array(Math.ceil(xmlBytes / TEXT_XML_BYTES_MIN) + 1);
  }

  /** Returns the index of the text. */
  add(text: string): number {
    const start = this.#offsets[this.#count]!;
    this.#offsets[this.#count + 1] = start + (text === '' ? 0 : this.#bytes.write(text, start));
    return this.#count++;
  }

  isEmpty(index: number): boolean {
    return !(this.#offsets[index + 1]! > this.#offsets[index]!);
  }

  at(index: number, bytesMax = Number.POSITIVE_INFINITY): string {
    const start = this.#offsets[index]!;
    return this.isEmpty(index) ? '' : this.#bytes.toString('utf8', start, Math.min(this.#offsets[index + 1]!, start + bytesMax));
  }
}

/** Interprets a stored cell. `kind` says how `value` is to be read. */
export interface CellReader {
  readonly text: (kind: number, value: number, bytesMax?: number) => string;
  readonly isEmpty: (kind: number, value: number) => boolean;
}

/** The cells of a row are a linked list, newest first. Cell 0 ends a list. */
export class SheetCells {
  /** For each row: its number in the sheet, and its newest cell. */
  readonly #lines: Uint32Array;
  readonly #heads: Uint32Array;
  readonly #next: Uint32Array;
  readonly #columns: Uint16Array;
  readonly #kinds: Uint16Array;
  readonly #values: Uint32Array;
  #rowCount = 0;
  #cellCount = 0;
  #mergedCount = 0;

  constructor(xmlBytes: number) {
    const rowsMax = Math.ceil(xmlBytes / ROW_XML_BYTES_MIN);
    const cellsMax = Math.ceil(xmlBytes / CELL_XML_BYTES_MIN) + MERGED_MAX + 1;
    this.#lines = new Uint32Array(rowsMax);
    this.#heads = new Uint32Array(rowsMax);
    this.#next = new Uint32Array(cellsMax);
    this.#columns = new Uint16Array(cellsMax);
    this.#kinds = new Uint16Array(cellsMax);
    this.#values = new Uint32Array(cellsMax);
  }

  addRow(line: number): void {
    this.#lines[this.#rowCount++] = line;
  }

  /** Adds a cell to the last row, unless another is given. */
  addCell(column: number, kind: number, value: number, row = this.#rowCount - 1): void {
    const cell = ++this.#cellCount;
    this.#next[cell] = this.#heads[row]!;
    this.#heads[row] = cell;
    this.#columns[cell] = column;
    this.#kinds[cell] = kind;
    this.#values[cell] = value;
  }

  /** Copies the value of a vertically merged cell to each of its rows, such as a team name next to its three members. */
  fillMerged(column: number, firstLine: number, lastLine: number): void {
    const first = lowerBound(this.#lines.subarray(0, this.#rowCount), firstLine);
    let cell = lastLine > firstLine && this.#lines[first] === firstLine ? this.#heads[first]! : 0;
    while (cell !== 0 && this.#columns[cell] !== column) cell = this.#next[cell]!;
    for (let row = first + 1; cell !== 0 && row < this.#rowCount && this.#lines[row]! <= lastLine; row++) {
      if (++this.#mergedCount > MERGED_MAX) throw new Error(`it has more than ${MERGED_MAX} merged cells`);
      this.addCell(column, this.#kinds[cell]!, this.#values[cell]!, row);
    }
  }

  /** Drops the cells that turn out to be empty, and the rows without cells. No cell can be added afterward. */
  toGrid(reader: CellReader): TextGrid {
    const [lines, heads, next, columns, kinds, values] = [this.#lines, this.#heads, this.#next, this.#columns, this.#kinds, this.#values];
    let height = 0;
    let width = 0;
    for (let row = 0; row < this.#rowCount; row++) {
      let last = 0;
      for (let cell = heads[row]!; cell !== 0; cell = next[cell]!) {
        if (reader.isEmpty(kinds[cell]!, values[cell]!)) continue;
        if (last === 0) heads[height] = cell;
        else next[last] = cell;
        last = cell;
        width = Math.max(width, columns[cell]! + 1);
      }
      if (last === 0) continue;
      next[last] = 0;
      lines[height++] = lines[row]!;
    }
    const filledColumnsOf = (row: number): number[] => {
      const filled: number[] = [];
      for (let cell = row < height ? heads[row]! : 0; cell !== 0; cell = next[cell]!) filled.push(columns[cell]!);
      return filled;
    };
    // Rows are read column by column, so the last row stays indexed.
    const cellByColumn = new Uint32Array(width);
    let indexedRow = height;
    const cellAt = (row: number, column: number, bytesMax?: number): string => {
      if (row !== indexedRow) {
        for (const filled of filledColumnsOf(indexedRow)) cellByColumn[filled] = 0;
        for (let cell = heads[row]!; cell !== 0; cell = next[cell]!) cellByColumn[columns[cell]!] ||= cell;
        indexedRow = row;
      }
      const cell = cellByColumn[column] ?? 0;
      return cell === 0 ? '' : reader.text(kinds[cell]!, values[cell]!, bytesMax);
    };
    return {
      height,
      widthOf: () => width,
      filledWidthOf: (row) => filledColumnsOf(row).reduce((max, column) => Math.max(max, column + 1), 0),
      filledColumnsOf,
      cell: cellAt,
      lineOf: (row) => lines[row]!,
    };
  }
}
