// Reads a file listed under `data:`, which can be an .xlsx workbook or delimited text in any encoding.

import { detectBinaryFormat, toUtf8 } from '../../base/decode-text.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { ScenarioFiles } from '../endpoint-kind.ts';
import { type Grid, readCsv, sniffCsv } from './csv.ts';
import { buildDataTable, DATA_ROWS_MAX, type ReadTable, ROWS_ABOVE_MAX, type TableInit } from './data-table.ts';
import { readWorkbook } from './workbook.ts';

export interface TableFile extends TableInit {
  readonly delimiter?: string | undefined;
  readonly encoding?: string | undefined;
  readonly sheet?: string | undefined;
}

type Notes = ReadTable['notes'];
type ReadGrid = Result<{ readonly grid: Grid; readonly notes: Notes }>;

export function readTable(file: TableFile, files: Pick<ScenarioFiles, 'read'>): Result<ReadTable> {
  const bytes = files.read(file.file);
  if (!bytes.ok) return bytes;
  const read = detectBinaryFormat(bytes.value)?.includes('.xlsx') === true ? sheetIn(bytes.value, file.sheet) : csvIn(bytes.value, file);
  if (!read.ok) return read;
  const made = buildDataTable(file, read.value.grid);
  return made.ok ? ok({ table: made.value.table, notes: [...read.value.notes, ...made.value.notes] }) : made;
}

function sheetIn(bytes: Uint8Array, wanted: string | undefined): ReadGrid {
  const workbook = readWorkbook(bytes, wanted);
  if (!workbook.ok) return workbook;
  const { grid, notes, sheet, sheets } = workbook.value;
  const isChoice = wanted === undefined && sheets.length > 1;
  const message = `read the sheet ${sheet}; the workbook has ${sheets.join(', ')}`;
  return ok({
    grid,
    notes: [...(isChoice ? [{ code: 'QUILT_DATA_SHEET', message, hint: 'select another one with sheet: NAME' } as const] : []), ...notes],
  });
}

function csvIn(bytes: Uint8Array, { delimiter, encoding }: TableFile): ReadGrid {
  const decoded = toUtf8(bytes, encoding);
  if (!decoded.ok) return fail(...decoded.problems.map((problem) => ({ ...problem, hint: 'save it as "CSV UTF-8", or set encoding:' })));
  const { bytes: written, guess } = decoded.value;
  const { from, separator, isJson } = sniffCsv(written);
  if (isJson) return fail({ code: 'QUILT_DATA', line: 1, message: 'is JSON, not a table', hint: 'save it as CSV or .xlsx' });
  const grid = readCsv(written, delimiter ?? separator, { from, rowsMax: DATA_ROWS_MAX + ROWS_ABOVE_MAX + 2 });
  return grid.ok ? ok({ grid: grid.value, notes: guess === null ? [] : [encodingGuessNote(guess)] }) : grid;
}

/** A note with a sample, so that the user can check the detected encoding. */
export const encodingGuessNote = ({ encoding, line, sample }: { encoding: string; line: number; sample: string }): Problem => ({
  code: 'QUILT_ENCODING',
  line,
  column: 1,
  message: `is not UTF-8, and was read as ${encoding}: '${sample}'`,
  hint: 'if that text looks wrong, save the file as UTF-8',
});
