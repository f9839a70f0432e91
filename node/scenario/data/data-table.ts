// Builds a data table with named columns from a grid of cells (csv.ts, workbook.ts). It tolerates what spreadsheets
// leave in a file: a title above the header, empty rows and columns, and invisible whitespace. Where the author could
// have meant something else, a note explains how the file was read. Errors refer to the line in the file.

import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { DataRows, DataTable } from '../../plan/scenario-types.ts';
import type { TextGrid } from './csv.ts';
import { findSuspiciousCells } from './suspicious-cells.ts';
import { withoutFrame } from './table-frame.ts';

/** Maximum rows per table: enough for a million endpoints, with a margin. */
export const DATA_ROWS_MAX = 2_000_000;
/** Maximum rows above the header, such as a title, a date or a blank line. */
export const ROWS_ABOVE_MAX = 10;
/** Number of rows below a header candidate that are examined to confirm it. */
const ROWS_BELOW = 20;

/** Number of cells in a metadata row: a label and a value. */
const METADATA_CELLS = 2;

/** Maximum length of a column name. */
const TITLE_MAX = 1000;

export interface DataTableInit {
  readonly name: string;
  readonly file: string;
  readonly unique: boolean;
}

export interface ParsedTable {
  readonly table: DataTable;
  /** Notes on anything that was not read literally. */
  readonly notes: readonly Omit<Problem, 'file'>[];
}

interface Column {
  /** Column index in the grid. */
  readonly gridIndex: number;
  readonly title: string;
  /** The name used in `${data.NAME}`. */
  readonly name: string;
}

type Columns = readonly Column[];

/** Converts `First Name` to `First_Name`, because references cannot contain spaces. */
function toColumnName(title: string): string {
  if (/^[\p{L}_][\p{L}\p{M}\p{N}_-]*$/u.test(title)) return title;
  const identifier = title.replace(/[^\p{L}\p{M}\p{N}-]+/gu, '_').replace(/^_+|_+$/g, '');
  return /^[\p{N}-]/u.test(identifier) ? `_${identifier}` : identifier;
}

export function buildDataTable({ name, file, unique }: DataTableInit, rawGrid: TextGrid): Result<ParsedTable> {
  const grid = withoutFrame(rawGrid);
  const problem = (message: string, hint: string, line: number): { ok: false; problems: readonly Problem[] } =>
    fail({ code: 'QUILT_DATA', file, line, column: 1, message, hint });
  const headerCandidate = findHeaderRow(grid);
  const header = headerCandidate === null ? null : skipMetadata(grid, headerCandidate);
  if (header === null) return problem('is empty', 'the first line must name the columns', 1);
  const headerLine = grid.lineOf(header);
  for (let at = 0; at < grid.widthOf(header); at++) {
    const { length } = grid.cell(header, at);
    if (length > TITLE_MAX)
      return problem(
        `has a column name of ${length} characters`,
        'check that the file is a table whose first line names the columns',
        headerLine,
      );
  }
  const columns = columnsOf(grid, header);
  const invalidColumn = columns.find(
    (column, index) => column.name === '' || columns.findIndex((other) => other.name === column.name) !== index,
  );
  if (invalidColumn !== undefined) {
    const message =
      invalidColumn.title === ''
        ? `column ${invalidColumn.gridIndex + 1} has no name`
        : `'${invalidColumn.title}' is a duplicate or not a valid column name`;
    return problem(message, 'the first line must name the columns: user,password', headerLine);
  }
  const rows = rowsBelow(grid, header, columns);
  const unevenRow = rows.unevenRow;
  if (unevenRow !== null) {
    const message = `has ${grid.widthOf(unevenRow)} ${grid.widthOf(unevenRow) === 1 ? 'field' : 'fields'}, but the header has ${grid.widthOf(header)}`;
    return problem(message, 'quote fields that contain the separator', grid.lineOf(unevenRow));
  }
  if (rows.rowIndexes.length === 0)
    return problem('has a header but no rows', 'add one row per endpoint, or one row that all endpoints use', headerLine);
  if (rows.rowIndexes.length > DATA_ROWS_MAX) return problem(`has more than ${DATA_ROWS_MAX} rows`, 'split it', 1);
  const table = { name, file, unique, columns: columns.map((column) => column.name), rows: new GridRows(grid, rows.rowIndexes, columns) };
  const cellWarnings = findSuspiciousCells(table.columns, table.rows, (row) => grid.lineOf(rows.rowIndexes[row]!));
  return ok({ table, notes: [...notesOf(grid, header, columns), ...cellWarnings] });
}

const filledCount = (grid: TextGrid, row: number): number => {
  let count = 0;
  for (let column = 0; column < grid.widthOf(row); column++) if (!grid.isEmpty(row, column)) count += 1;
  return count;
};

/** Finds the header row. Leading rows with a single cell are a title if the rows below them are wider. */
function findHeaderRow(grid: TextGrid): number | null {
  let first = 0;
  while (first < grid.height && filledCount(grid, first) === 0) first += 1;
  if (first === grid.height) return null;
  let header = first;
  while (header < grid.height && header - first <= ROWS_ABOVE_MAX && filledCount(grid, header) < 2) header += 1;
  let below = 0;
  for (let row = header + 1; row < Math.min(grid.height, header + ROWS_BELOW); row++) {
    const count = filledCount(grid, row);
    if (count === 1) return first;
    below += count;
  }
  return below === 0 ? first : header;
}

/**
 * Skips the metadata with which reports begin, such as `Total users, 2`, followed by an empty line and a wider table.
 * The empty line is required, because otherwise a stray comma would turn a data row into the header.
 */
function skipMetadata(grid: TextGrid, header: number): number {
  for (
    let row = header + 1;
    row < Math.min(grid.height - 1, header + ROWS_ABOVE_MAX) && filledCount(grid, header) === METADATA_CELLS;
    row++
  ) {
    const isBelowGap = filledCount(grid, row - 1) === 0 || grid.lineOf(row) > grid.lineOf(row - 1) + 1;
    if (isBelowGap && filledCount(grid, row) > METADATA_CELLS && filledCount(grid, row + 1) > METADATA_CELLS) return row;
    if (filledCount(grid, row) > METADATA_CELLS) break;
  }
  return header;
}

/**
 * Returns the columns that have a title or any content. Empty edge columns from spreadsheets and the index column from
 * pandas are dropped.
 */
function columnsOf(grid: TextGrid, header: number): Column[] {
  const columns: Column[] = [];
  for (let gridIndex = 0; gridIndex < grid.widthOf(header); gridIndex++) {
    const title = grid.cell(header, gridIndex).trim().normalize('NFC');
    if (title === '' && (isEmptyBelow(grid, header, gridIndex) || (gridIndex === 0 && isIndexColumn(grid, header)))) continue;
    columns.push({ gridIndex, title, name: toColumnName(title) });
  }
  return columns;
}

function isEmptyBelow(grid: TextGrid, header: number, column: number): boolean {
  for (let row = header + 1; row < grid.height; row++) if (column < grid.widthOf(row) && !grid.isEmpty(row, column)) return false;
  return true;
}

/** Returns true if the first column counts 0, 1, 2 and so on. */
function isIndexColumn(grid: TextGrid, header: number): boolean {
  const height = Math.min(grid.height - header - 1, ROWS_BELOW);
  return Array.from({ length: height }, (_, index) => grid.cell(header + 1 + index, 0)).every((cell, index) => cell === String(index));
}

/** Returns the non-empty rows, and the first row that is wider or narrower than the header. */
function rowsBelow(grid: TextGrid, header: number, columns: Columns): { rowIndexes: Uint32Array; unevenRow: number | null } {
  const width = grid.widthOf(header);
  const widthMin = (columns.at(-1)?.gridIndex ?? 0) + 1;
  const rowIndexes = new Uint32Array(grid.height - header - 1);
  let count = 0;
  for (let row = header + 1; row < grid.height; row++) {
    const filledCount = grid.filledWidthOf(row);
    if (filledCount === 0) continue;
    if (filledCount > width || grid.widthOf(row) < widthMin) return { rowIndexes, unevenRow: row };
    rowIndexes[count++] = row;
  }
  return { rowIndexes: rowIndexes.subarray(0, count), unevenRow: null };
}

/** Labels of the totals row that spreadsheets often end with. */
const TOTAL = /^(grand )?(total|sum|summe|gesamt|somme|totale|suma)\b/i;

function notesOf(grid: TextGrid, header: number, columns: Columns): ParsedTable['notes'] {
  const notes: { code: `QUILT_${string}`; line: number; column: number; message: string }[] = [];
  const line = grid.lineOf(header);
  const code = 'QUILT_DATA_READ';
  for (let row = 0; row < header; row++) {
    if (filledCount(grid, row) === 0) continue;
    notes.push({
      code,
      line,
      column: 1,
      message: `this row is used as the header; the row above ('${grid.cell(row, 0)}') is treated as a title`,
    });
    break;
  }
  const last = grid.height - 1;
  const below = columns.map(({ gridIndex }) => grid.cell(last, gridIndex)).filter((cell) => cell !== '');
  // A footnote is the only cell in its row.
  const isFootnote = below.length === 1 && columns.length > 1 && filledCount(grid, last - 1) > 1;
  if (last > header + 1 && (isFootnote || TOTAL.test(below[0] ?? '')))
    notes.push({ code, line: grid.lineOf(last), column: 1, message: `'${below[0]}' is read as a data row` });
  for (const { title, name } of columns)
    if (title !== name) notes.push({ code, line, column: 1, message: `'${title}' is available as \${data.${name}}` });
  return notes;
}

/** The rows of a grid without its empty rows and columns. Each row is built on demand. */
class GridRows implements DataRows {
  readonly #grid: TextGrid;
  readonly #rowIndexes: Uint32Array;
  readonly #columns: Columns;

  constructor(grid: TextGrid, rowIndexes: Uint32Array, columns: Columns) {
    this.#grid = grid;
    this.#rowIndexes = rowIndexes;
    this.#columns = columns;
  }

  get length(): number {
    return this.#rowIndexes.length;
  }

  at(index: number): readonly string[] | undefined {
    const row = this.#rowIndexes[index];
    return row === undefined ? undefined : this.#columns.map((column) => this.#grid.cell(row, column.gridIndex));
  }

  *[Symbol.iterator](): Generator<readonly string[]> {
    for (let index = 0; index < this.length; index++) yield this.at(index)!;
  }

  /** Every node hashes every row, so plain rows are serialized in batches. */
  writeJson = (write: (text: string) => void): void => {
    for (let first = 0; first < this.length; first += ROWS_PER_BATCH) {
      const rows = this.#rowIndexes.subarray(first, first + ROWS_PER_BATCH);
      const next = rows[0]! + rows.length;
      const isContiguous = rows.at(-1) === next - 1 && this.#columns.every(({ gridIndex }, index) => gridIndex === index);
      const hasSameWidth = this.#grid.widthOf(rows[0]!) === this.#columns.length;
      write(first === 0 ? '[' : ',');
      const text = isContiguous && hasSameWidth ? this.#grid.jsonOf?.(rows[0]!, next) : null;
      write(text ?? Array.from(rows, (_, index) => JSON.stringify(this.at(first + index))).join(','));
    }
    write(']');
  };
}

const ROWS_PER_BATCH = 1000;
