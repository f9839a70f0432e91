// Builds a data table with named columns from a grid of cells (csv.ts, workbook.ts). It tolerates what spreadsheets
// leave in a file: a title above the header, empty rows and columns, and invisible whitespace. Where the author could
// have meant something else, a note explains how the file was read. Errors refer to the line in the file.

import type { WritesJson } from '../../base/canonical-json.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { isSecretName, MASK } from '../../base/secrets.ts';
import type { DataRows, DataTable } from '../../plan/scenario-types.ts';
import { respellColumns } from './column-spelling.ts';
import type { TextGrid } from './csv.ts';
import { isCertainHeader } from './header-evidence.ts';
import { findSuspiciousCells } from './suspicious-cells.ts';
import { withoutFrame } from './table-frame.ts';

/** Maximum rows per table: enough for a million endpoints, with a margin. */
export const DATA_ROWS_MAX = 2_000_000;
/** Maximum rows above the header, such as a title, a date or a blank line. */
const ROWS_ABOVE_MAX = 10;
/** A grid with more rows holds too many, even with a title, a header and a frame. Readers stop there. */
export const GRID_ROWS_MAX = DATA_ROWS_MAX + 2 * ROWS_ABOVE_MAX;
export const TOO_MANY_ROWS: Problem = { code: 'QUILT_DATA', line: 1, message: `has more than ${DATA_ROWS_MAX} rows`, hint: 'split it' };
/** Number of rows below a header candidate that are examined to confirm it. */
const ROWS_BELOW = 20;

/** Number of cells in a metadata row: a label and a value. */
const METADATA_CELLS = 2;

/** Maximum length of a column name. */
const TITLE_MAX = 1000;
/** The checks read only the start of a cell, because it may be as large as the file. */
const TITLE_BYTES = 4 * TITLE_MAX;
const SHOWN_BYTES = 200;

export interface DataTableInit {
  readonly name: string;
  readonly file: string;
  readonly unique: boolean;
  /** The names by which the scenario refers to columns. */
  readonly usedNames?: readonly string[];
  /** Notes do not quote the cells of these columns. */
  readonly isSecret?: (column: string) => boolean;
}

export interface ParsedTable {
  readonly table: DataTable;
  /** Notes on anything that was not read literally. */
  readonly notes: readonly Omit<Problem, 'file'>[];
}

/** Returns whether a text from this line of the file may be part of a secret. */
type SecretTest = (text: string, line: number) => boolean;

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

export function buildDataTable(
  { name, file, unique, isSecret = isSecretName, usedNames = [] }: DataTableInit,
  rawGrid: TextGrid,
): Result<ParsedTable> {
  if (rawGrid.height > GRID_ROWS_MAX) return fail({ ...TOO_MANY_ROWS, file });
  const grid = withoutFrame(rawGrid);
  const problem = (message: string, hint: string, line: number): { ok: false; problems: readonly Problem[] } =>
    fail({ code: 'QUILT_DATA', file, line, column: 1, message, hint });
  const headerCandidate = findHeaderRow(grid);
  const header = headerCandidate === null ? null : skipMetadata(grid, headerCandidate);
  if (header === null) return problem('is empty', 'the first line must name the columns', 1);
  const headerLine = grid.lineOf(header);
  for (let at = 0; at < grid.widthOf(header); at++) {
    if (grid.cell(header, at, TITLE_BYTES).length > TITLE_MAX)
      return problem(
        `has a column name of more than ${TITLE_MAX} characters`,
        'check that the file is a table whose first line names the columns',
        headerLine,
      );
  }
  const columns = columnsOf(grid, header);
  const names = new Set<string>();
  const invalidColumn = columns.find((column) => column.name === '' || names.has(column.name) || !names.add(column.name));
  if (invalidColumn !== undefined) {
    const message =
      invalidColumn.title === ''
        ? `column ${invalidColumn.gridIndex + 1} has no name`
        : `column ${invalidColumn.gridIndex + 1} has a duplicate or invalid name`;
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
  if (rows.rowIndexes.length > DATA_ROWS_MAX) return fail({ ...TOO_MANY_ROWS, file });
  const table = { name, file, unique, columns: respellColumns([...names], usedNames), rows: gridRows(grid, rows.rowIndexes, columns) };
  const hasHeader = isCertainHeader(table.columns, usedNames);
  const labels = hasHeader ? table.columns : columns.map(({ gridIndex }) => `column ${gridIndex + 1}`);
  const isHidden = (label: string): boolean => !hasHeader || isSecret(label);
  const mayBeSecret = (text: string, line: number): boolean => {
    const cells = table.rows.at(rows.rowIndexes.findLastIndex((row) => grid.lineOf(row) <= line)) ?? [];
    return !hasHeader || labels.some((label, index) => cells[index]?.includes(text) && isSecret(label));
  };
  const cellWarnings = findSuspiciousCells(labels, isHidden, {
    height: rows.rowIndexes.length,
    cell: (row, column, bytesMax) => grid.cell(rows.rowIndexes[row]!, columns[column]!.gridIndex, bytesMax),
    lineOf: (row) => grid.lineOf(rows.rowIndexes[row]!),
  });
  return ok({ table, notes: [...notesOf(grid, header, columns, mayBeSecret), ...cellWarnings] });
}

const filledCount = (grid: TextGrid, row: number): number => grid.filledColumnsOf(row).length;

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
  const isUsed = usedColumnsOf(grid, header);
  for (let gridIndex = 0; gridIndex < grid.widthOf(header); gridIndex++) {
    const title = grid.cell(header, gridIndex).trim().normalize('NFC');
    if (title === '' && (!isUsed[gridIndex] || (gridIndex === 0 && isIndexColumn(grid, header)))) continue;
    columns.push({ gridIndex, title, name: toColumnName(title) });
  }
  return columns;
}

/** Marks the header's columns that have a title or any content below. */
function usedColumnsOf(grid: TextGrid, header: number): Uint8Array {
  const isUsed = new Uint8Array(grid.widthOf(header));
  for (let row = header, firstUnused = 0; row < grid.height && firstUnused >= 0; row++) {
    if (grid.filledWidthOf(row) <= firstUnused) continue;
    for (const column of grid.filledColumnsOf(row)) isUsed[column] = 1;
    firstUnused = isUsed.indexOf(0, firstUnused);
  }
  return isUsed;
}

/** Returns true if the first column counts 0, 1, 2 and so on. */
function isIndexColumn(grid: TextGrid, header: number): boolean {
  const height = Math.min(grid.height - header - 1, ROWS_BELOW);
  return Array.from({ length: height }, (_, index) => grid.cell(header + 1 + index, 0, SHOWN_BYTES)).every(
    (cell, index) => cell === String(index),
  );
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

/** A unit such as `$`, `%`, `(ms)` or `[EUR]`. */
const UNIT = /^(\(\D*\)|\[\D*\]|[^\p{L}\p{N}]{1,3})$/u;

/** A row of units below the header has no numbers, and either holds only units or lacks the first value. */
function isUnitRow(grid: TextGrid, row: number, columns: Columns): boolean {
  if (row + 1 >= grid.height) return false;
  const cellsOf = (at: number): string[] => columns.map(({ gridIndex }) => grid.cell(at, gridIndex, SHOWN_BYTES));
  const [cells, below] = [cellsOf(row), cellsOf(row + 1)];
  const areUnits = (texts: readonly string[]): boolean => texts.every((text) => text === '' || UNIT.test(text));
  return !areUnits(below) && (areUnits(cells) || (cells[0] === '' && below[0] !== '' && !cells.some((text) => /\d/.test(text))));
}

function notesOf(grid: TextGrid, header: number, columns: Columns, mayBeSecret: SecretTest): ParsedTable['notes'] {
  const quoted = (text: string, row: number): string => `'${mayBeSecret(text, grid.lineOf(row)) ? MASK : text}'`;
  const notes: { code: `QUILT_${string}`; line: number; column: number; message: string }[] = [];
  const line = grid.lineOf(header);
  const code = 'QUILT_DATA_READ';
  for (let row = 0; row < header; row++) {
    if (filledCount(grid, row) === 0) continue;
    notes.push({
      code,
      line,
      column: 1,
      message: `this row is used as the header; the row above (${quoted(grid.cell(row, grid.filledColumnsOf(row)[0]!, SHOWN_BYTES), row)}) is treated as a title`,
    });
    break;
  }
  if (isUnitRow(grid, header + 1, columns))
    notes.push({ code, line: grid.lineOf(header + 1), column: 1, message: 'this row looks like units, but is read as a data row' });
  const last = grid.height - 1;
  const below = columns.map(({ gridIndex }) => grid.cell(last, gridIndex, SHOWN_BYTES)).filter((cell) => cell !== '');
  // A footnote is the only cell in its row.
  const isFootnote = below.length === 1 && columns.length > 1 && filledCount(grid, last - 1) > 1;
  const [label = ''] = below;
  const totalWord = TOTAL.exec(label)?.[0];
  if (last > header + 1 && (isFootnote || totalWord !== undefined)) {
    const subject = label === totalWord ? `'${label}'` : quoted(label, last);
    notes.push({ code, line: grid.lineOf(last), column: 1, message: `${subject} is read as a data row` });
  }
  for (const { title, name, gridIndex } of columns) {
    if (title === name) continue;
    const message = mayBeSecret(title, line)
      ? `this row is used as the header, with _ for the spaces and symbols in the name of column ${gridIndex + 1}`
      : `'${title}' is available as \${data.${name}}`;
    notes.push({ code, line, column: 1, message });
  }
  return notes;
}

/** The rows of a grid without its empty rows and columns. Each row is built on demand. */
function gridRows(grid: TextGrid, rowIndexes: Uint32Array, columns: Columns): DataRows & WritesJson {
  const { length } = rowIndexes;
  const at = (index: number): readonly string[] | undefined => {
    const row = rowIndexes[index];
    return row === undefined ? undefined : columns.map((column) => grid.cell(row, column.gridIndex));
  };

  function* allRows(): Generator<readonly string[]> {
    for (let index = 0; index < length; index++) yield at(index)!;
  }

  /** Every node hashes every row, so plain rows are serialized in batches. */
  const writeJson = (write: (text: string) => void): void => {
    for (let first = 0; first < length; first += ROWS_PER_BATCH) {
      const rows = rowIndexes.subarray(first, first + ROWS_PER_BATCH);
      const next = rows[0]! + rows.length;
      const isContiguous = rows.at(-1) === next - 1 && columns.every(({ gridIndex }, index) => gridIndex === index);
      const hasSameWidth = grid.widthOf(rows[0]!) === columns.length;
      write(first === 0 ? '[' : ',');
      const text = isContiguous && hasSameWidth ? grid.jsonOf?.(rows[0]!, next) : null;
      write(text ?? Array.from(rows, (_, index) => JSON.stringify(at(first + index))).join(','));
    }
    write(']');
  };
  return { length, at, [Symbol.iterator]: allRows, writeJson };
}

const ROWS_PER_BATCH = 1000;
