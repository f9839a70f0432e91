// Reads a file listed under `data:`, which can be an .xlsx workbook or delimited text.

import { isAscii, isUtf8 } from 'node:buffer';
import { type ByteSource, bufferOf } from '../../base/byte-source.ts';
import { encodingOfByteOrderMark, lineAt, toUtf8 } from '../../base/decode-text.ts';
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
const ENCODING_HINT = 'save it as "CSV UTF-8", or set the table\'s encoding if you know it, such as windows-1252 for Excel on Windows';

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

/** Most encodings accept any bytes, so decoding alone does not show that `encoding` is wrong or out of date. */
function wrongEncodingProblem(original: Buffer, utf8: Buffer, encoding: string): Problem | null {
  if (encodingOfByteOrderMark(original) !== undefined || new TextDecoder(encoding).encoding === 'utf-8') return null;
  const code = 'QUILT_NO_TEXT';
  if (isUtf8(original) && !isAscii(original)) return { code, message: `is UTF-8, not ${encoding}`, hint: "remove the table's encoding" };
  // A byte that the encoding does not define becomes a control character from U+0080 to U+009F.
  const at = utf8.findIndex((byte, index) => byte === 0xc2 && utf8[index + 1]! < 0xa0);
  return at < 0 ? null : { code, message: `is not ${encoding} text`, hint: ENCODING_HINT, line: lineAt(utf8, at), column: 1 };
}

function readCsvGrid(source: ByteSource, { delimiter, encoding }: TableFile): GridResult {
  const bytes = bufferOf(source);
  const decoded = toUtf8(bytes, encoding);
  if (!decoded.ok) return fail(...decoded.problems.map((problem) => ({ ...problem, hint: ENCODING_HINT })));
  const utf8 = bufferOf(decoded.value);
  const mismatch = encoding === undefined ? null : wrongEncodingProblem(bytes, utf8, encoding);
  if (mismatch !== null) return fail(mismatch);
  const { from, separator, isJson } = sniffCsv(utf8);
  if (isJson) return fail({ code: 'QUILT_DATA', line: 1, message: 'is JSON, not a table', hint: 'save it as CSV or .xlsx' });
  const grid = readCsv(utf8, delimiter ?? separator, { from, rowsMax: GRID_ROWS_MAX + 1 });
  return grid.ok ? ok({ grid: grid.value, notes: [] }) : grid;
}
