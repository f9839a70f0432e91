// Reads a file listed under `data:`, which can be an .xlsx workbook or delimited text.

import { type ByteSource, bufferOf } from '../../base/byte-source.ts';
import { toUtf8 } from '../../base/decode-text.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { ScenarioFiles } from '../endpoint-kind.ts';
import { readCsv, sniffCsv, type TextGrid } from './csv.ts';
import { buildDataTable, type DataTableInit, GRID_ROWS_MAX, type ParsedTable } from './data-table.ts';
import { readWorkbook } from './workbook.ts';

export interface TableFile extends DataTableInit {
  readonly delimiter?: string | undefined;
  readonly encoding?: string | undefined;
  readonly sheet?: string | undefined;
}

type Notes = ParsedTable['notes'];
type GridResult = Result<{ readonly grid: TextGrid; readonly notes: Notes }>;

const ZIP_SIGNATURE = '504b0304';
const COMPOUND_FILE_SIGNATURE = 'd0cf11e0';
const UNREADABLE_WORKBOOK: Problem = {
  code: 'QUILT_DATA',
  message: 'is an .xls file or a workbook with a password',
  hint: 'save it as .xlsx without a password, or as "CSV UTF-8"',
};
const ENCODING_HINT =
  'save it as "CSV UTF-8", or set the table\'s encoding to that of the file, such as windows-1252, macintosh or utf-16le';

export function readTable(file: TableFile, files: Pick<ScenarioFiles, 'read' | 'open'>): Result<ParsedTable> {
  const bytes = (files.open ?? files.read)(file.file);
  if (!bytes.ok) return bytes;
  const signature = bufferOf(bytes.value, 0, 4).toString('hex');
  if (signature === COMPOUND_FILE_SIGNATURE) return fail(UNREADABLE_WORKBOOK);
  const parsed = signature === ZIP_SIGNATURE ? readSheetGrid(bytes.value, file.sheet) : readCsvGrid(bytes.value, file);
  if (!parsed.ok) return parsed;
  const built = buildDataTable(file, parsed.value.grid);
  return built.ok ? ok({ table: built.value.table, notes: [...parsed.value.notes, ...built.value.notes] }) : built;
}

function readSheetGrid(bytes: ByteSource, sheetName: string | undefined): GridResult {
  const workbook = readWorkbook(bytes, sheetName);
  if (!workbook.ok) return workbook;
  const { grid, notes, sheet, sheets } = workbook.value;
  const isAmbiguous = sheetName === undefined && sheets.length > 1;
  const message = `read the sheet ${sheet}; the workbook has ${sheets.join(', ')}`;
  return ok({
    grid,
    notes: [
      ...(isAmbiguous ? [{ code: 'QUILT_DATA_SHEET', message, hint: 'select another one with sheet: NAME' } as const] : []),
      ...notes,
    ],
  });
}

function readCsvGrid(bytes: ByteSource, { delimiter, encoding }: TableFile): GridResult {
  const decoded = toUtf8(bytes, encoding);
  if (!decoded.ok) return fail(...decoded.problems.map((problem) => ({ ...problem, hint: ENCODING_HINT })));
  const utf8 = decoded.value;
  const { from, separator, isJson } = sniffCsv(utf8);
  if (isJson) return fail({ code: 'QUILT_DATA', line: 1, message: 'is JSON, not a table', hint: 'save it as CSV or .xlsx' });
  const grid = readCsv(utf8, delimiter ?? separator, { from, rowsMax: GRID_ROWS_MAX + 1 });
  return grid.ok ? ok({ grid: grid.value, notes: [] }) : grid;
}
