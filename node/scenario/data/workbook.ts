// Reads the cells of an .xlsx workbook (ECMA-376) as the text that the sheet displays, because a PIN such as 0471 and a
// date are stored as formatted numbers. Only amounts are read without their format, since 1,234.50 EUR is not a useful
// value to send. It uses fflate for the zip archive, saxes for streaming XML, and numfmt for Excel's number formats.

import { unzipSync } from 'fflate';
import { format, getFormatFromId, getFormatInfo } from 'numfmt';
import { SaxesParser } from 'saxes';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { COLUMNS_MAX, type TextGrid, trimCell } from './csv.ts';

/** Maximum uncompressed size of one workbook part, about half a million short rows. Larger tables should be CSV. */
const PART_BYTES_MAX = 64 * 1024 * 1024;
const CHUNK_BYTES = 65_536;
/** Maximum XML nesting depth. A sheet has six levels. */
const DEPTH_MAX = 100;
const PARTS = /^xl\/(workbook\.xml|sharedStrings\.xml|styles\.xml|_rels\/workbook\.xml\.rels|worksheets\/[^/]+\.xml)$/;

/** Maximum cells that are filled from a merged cell above them. */
const MERGED_MAX = 1_000_000;

export interface Workbook {
  readonly grid: TextGrid;
  /** Notes on cells that are read differently from how they are displayed. */
  readonly notes: readonly Omit<Problem, 'file'>[];
  /** Name of the sheet that was read, and the names of all visible sheets. */
  readonly sheet: string;
  readonly sheets: readonly string[];
}

type Attributes = Readonly<Record<string, string>>;

interface Hooks {
  readonly open: (name: string, attributes: Attributes) => void;
  readonly text?: (text: string) => void;
  readonly close?: (name: string) => void;
}

/** Element names are passed without their namespace prefix, because some programs write `x:row`. */
function readXml(bytes: Uint8Array | undefined, { open, text, close }: Hooks): void {
  if (bytes === undefined) return;
  const localName = (name: string): string => name.slice(name.indexOf(':') + 1);
  const parser = new SaxesParser();
  parser.on('error', (error) => {
    throw error;
  });
  let depth = 0;
  parser.on('opentag', ({ name, attributes }) => {
    depth += 1;
    if (depth > DEPTH_MAX) throw new Error('it is nested too deeply');
    open(localName(name), attributes);
  });
  if (text !== undefined) {
    parser.on('text', text);
    parser.on('cdata', text);
  }
  parser.on('closetag', ({ name }) => {
    depth -= 1;
    close?.(localName(name));
  });
  const decoder = new TextDecoder();
  for (let at = 0; at < bytes.length; at += CHUNK_BYTES)
    parser.write(decoder.decode(bytes.subarray(at, at + CHUNK_BYTES), { stream: true }));
  parser.close();
}

/** Reads the shared strings, without the phonetic readings of Japanese text. */
function readSharedStrings(bytes: Uint8Array | undefined): string[] {
  const texts: string[] = [];
  let text = '';
  let isText = false;
  let isPhonetic = false;
  readXml(bytes, {
    open(name) {
      if (name === 'si') text = '';
      isText = name === 't';
      isPhonetic ||= name === 'rPh';
    },
    text(value) {
      if (isText && !isPhonetic) text += value;
    },
    close(name) {
      isText = false;
      if (name === 'rPh') isPhonetic = false;
      if (name === 'si') texts.push(text);
    },
  });
  return texts;
}

/** Built-in date formats that depend on the locale: 01.03.2025 on one computer is 3/1/2025 on another. */
const LOCAL_DATES: ReadonlySet<number> = new Set([14, 22]);

/** Returns the number format of each cell style, and the styles with locale-dependent dates. */
function formatsOf(bytes: Uint8Array | undefined): Pick<WorkbookContext, 'formats' | 'localDates'> {
  const customFormats = new Map<number, string>();
  const formats: string[] = [];
  const localDates = new Set<number>();
  let isInCellXfs = false;
  readXml(bytes, {
    open(name, attributes) {
      if (name === 'numFmt') customFormats.set(Number(attributes.numFmtId), attributes.formatCode ?? 'General');
      if (name === 'cellXfs') isInCellXfs = true;
      if (name !== 'xf' || !isInCellXfs) return;
      const id = Number(attributes.numFmtId ?? 0);
      if (LOCAL_DATES.has(id)) localDates.add(formats.length);
      formats.push(customFormats.get(id) ?? getFormatFromId(id) ?? 'General');
    },
    close(name) {
      if (name === 'cellXfs') isInCellXfs = false;
    },
  });
  return { formats, localDates };
}

/** Format types that only decorate an amount. */
const AMOUNT_FORMAT_TYPES: ReadonlySet<string> = new Set(['general', 'grouped', 'currency', 'scientific']);

function numberText(written: string, pattern: string, isFrom1904: boolean): string {
  const value = Number(written);
  if (written === '' || !Number.isFinite(value)) return written;
  // Excel keeps and displays 15 significant digits.
  const exact = Number(value.toPrecision(15));
  const plain = String(exact);
  const { type, isDate } = getFormatInfo(pattern);
  if (AMOUNT_FORMAT_TYPES.has(type)) return plain;
  const displayed = String(format(pattern, isDate && isFrom1904 ? exact + 1462 : exact)).trim();
  const isShortened = type === 'number' && !Number.isInteger(exact) && Number(displayed) !== exact;
  return isShortened ? plain : displayed;
}

/** Returns the zero-based column of a cell reference: 1 for `B3`. */
function columnOf(reference: string): number {
  let column = 0;
  for (const letter of reference.replace(/\d+$/, '')) column = column * 26 + letter.charCodeAt(0) - 64;
  return column - 1;
}

/** Unescapes characters that XML cannot contain, such as `_x000D_` for the carriage return of a Windows line break. */
const written = (text: string): string =>
  text.includes('_x') ? text.replace(/_x([\dA-F]{4})_/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16))) : text;

interface Sheet {
  readonly rows: string[][];
  /** The sheet's row number for each row. */
  readonly lines: number[];
  /** Merged ranges, such as `A2:A4`. */
  readonly merged: string[];
  readonly hidden: number[];
  /** Rows with formulas that have no cached value. */
  readonly uncomputed: number[];
  /** Rows with locale-dependent dates. */
  readonly localDates: number[];
}

/** Copies the value of a vertically merged cell to each of its rows, such as a team name next to its three members. */
function fillMerged({ rows, lines, merged }: Sheet): void {
  const rowAt = new Map(lines.map((line, index) => [line, rows[index]!]));
  const lineMax = lines.at(-1) ?? 0;
  let count = 0;
  for (const range of merged) {
    const [, letters = '', first = '', last = ''] = /^([A-Z]+)(\d+):[A-Z]+(\d+)$/.exec(range) ?? [];
    const column = columnOf(letters);
    const value = rowAt.get(Number(first))?.[column] ?? '';
    for (let line = Number(first) + 1; line <= Math.min(Number(last), lineMax) && value !== ''; line++) {
      const row = rowAt.get(line);
      if (++count > MERGED_MAX) return;
      if (row === undefined) continue;
      while (row.length < column) row.push('');
      row[column] = value;
    }
  }
}

function notesOf({ hidden, uncomputed, localDates }: Sheet): Workbook['notes'] {
  const note = (lines: readonly number[], one: string, many: string, hint: string): Workbook['notes'] =>
    lines.length === 0
      ? []
      : [{ code: 'QUILT_DATA_READ', line: lines[0]!, column: 1, message: lines.length === 1 ? one : `${lines.length} ${many}`, hint }];
  return [
    ...note(
      hidden,
      'the row is hidden, but is read like any other',
      'rows are hidden, but are read like any other',
      'delete them if they should not be used',
    ),
    ...note(
      uncomputed,
      'a formula has not been calculated, and is read as empty',
      'rows have formulas that have not been calculated, which are read as empty',
      'open the file in a spreadsheet program, and save it',
    ),
    ...note(
      localDates,
      'a date is read as month/day/year, and may be displayed differently in the sheet',
      'rows have dates that are read as month/day/year, and may be displayed differently in the sheet',
      'give them an explicit format, such as YYYY-MM-DD',
    ),
  ];
}

interface WorkbookContext {
  readonly texts: readonly string[];
  readonly formats: readonly string[];
  readonly localDates: ReadonlySet<number>;
  readonly isFrom1904: boolean;
}

function readSheet(
  bytes: Uint8Array | undefined,
  { texts, formats, localDates, isFrom1904 }: WorkbookContext,
): Pick<Workbook, 'grid' | 'notes'> {
  const sheet: Sheet = { rows: [], lines: [], merged: [], hidden: [], uncomputed: [], localDates: [] };
  const { rows, lines } = sheet;
  let row: string[] = [];
  let isHidden = false;
  let isFormula = false;
  let cell: Attributes = {};
  let value = '';
  let isValue = false;
  const recordLine = (list: number[]): void => {
    const line = lines.at(-1)!;
    if (list.at(-1) !== line) list.push(line);
  };
  const textOfCell = (): string => {
    if (cell.t === 's') return written(texts[Number(value)] ?? '');
    if (cell.t === 'b') return value === '1' ? 'TRUE' : 'FALSE';
    return cell.t === undefined || cell.t === 'n'
      ? numberText(value, formats[Number(cell.s ?? 0)] ?? 'General', isFrom1904)
      : written(value);
  };
  readXml(bytes, {
    open(name, attributes) {
      if (name === 'row') {
        row = [];
        rows.push(row);
        lines.push(Number(attributes.r ?? (lines.at(-1) ?? 0) + 1));
        isHidden = ['1', 'true'].includes(attributes.hidden ?? '');
      } else if (name === 'c') {
        cell = attributes;
        value = '';
        isFormula = false;
      } else {
        isValue = name === 'v' || name === 't';
        isFormula ||= name === 'f';
        if (name === 'mergeCell') sheet.merged.push(attributes.ref ?? '');
      }
    },
    text(part) {
      if (isValue) value += part;
    },
    close(name) {
      isValue = false;
      if (name === 'row' && isHidden && row.some((text) => text !== '')) recordLine(sheet.hidden);
      if (name !== 'c') return;
      if (isFormula && value === '' && cell.t !== 'str') recordLine(sheet.uncomputed);
      if (value !== '' && localDates.has(Number(cell.s ?? 0))) recordLine(sheet.localDates);
      const column = cell.r === undefined ? row.length : columnOf(cell.r);
      if (column >= COLUMNS_MAX) throw new Error(`it has more than ${COLUMNS_MAX} columns`);
      while (row.length < column) row.push('');
      row[column] = textOfCell();
    },
  });
  fillMerged(sheet);
  const width = rows.reduce((max, each) => Math.max(max, each.length), 0);
  const cellAt = (at: number, column: number): string => trimCell(rows[at]?.[column] ?? '');
  const grid: TextGrid = {
    height: rows.length,
    widthOf: () => width,
    filledWidthOf: (at) => (rows[at] ?? []).findLastIndex((cell) => trimCell(cell) !== '') + 1,
    cell: cellAt,
    isEmpty: (at, column) => cellAt(at, column) === '',
    lineOf: (at) => lines[at] ?? 1,
  };
  return { grid, notes: notesOf(sheet) };
}

interface SheetPart {
  readonly name: string;
  readonly part: string;
  readonly isHidden: boolean;
}

function sheetsOf(parts: Readonly<Record<string, Uint8Array>>): { sheets: SheetPart[]; isFrom1904: boolean } {
  const targets = new Map<string, string>();
  readXml(parts['xl/_rels/workbook.xml.rels'], {
    open(name, attributes) {
      if (name === 'Relationship') targets.set(attributes.Id ?? '', (attributes.Target ?? '').replace(/^\/?(xl\/)?/, 'xl/'));
    },
  });
  const sheets: SheetPart[] = [];
  let isFrom1904 = false;
  readXml(parts['xl/workbook.xml'], {
    open(tag, attributes) {
      if (tag === 'workbookPr') isFrom1904 = ['1', 'true'].includes(attributes.date1904 ?? '');
      if (tag !== 'sheet') return;
      const { name = '', state = 'visible', ...others } = attributes;
      const id = Object.entries(others).find(([key]) => /(^|:)id$/.test(key))?.[1] ?? '';
      sheets.push({ name, part: targets.get(id) ?? '', isHidden: state !== 'visible' });
    },
  });
  return { sheets, isFrom1904 };
}

/** `sheetName` defaults to the first visible sheet. */
export function readWorkbook(bytes: Uint8Array, sheetName?: string): Result<Workbook> {
  const problem = (message: string, hint: string): ReturnType<typeof fail> => fail({ code: 'QUILT_DATA', line: 1, message, hint });
  try {
    let isTooLarge = false;
    const parts = unzipSync(bytes, {
      filter({ name, originalSize }) {
        isTooLarge ||= originalSize > PART_BYTES_MAX;
        return !isTooLarge && PARTS.test(name);
      },
    });
    if (isTooLarge) return problem(`is larger than ${PART_BYTES_MAX / 1024 / 1024} MiB when decompressed`, 'save the sheet as "CSV UTF-8"');
    if (parts['xl/workbook.xml'] === undefined)
      return problem('is a zip archive, but not an .xlsx workbook', 'save the sheet as "CSV UTF-8"');
    const { sheets, isFrom1904 } = sheetsOf(parts);
    const visible = sheets.filter(({ isHidden, part }) => !isHidden && parts[part] !== undefined);
    const names = visible.map(({ name }) => name);
    const sheet = sheetName === undefined ? visible[0] : sheets.find(({ name }) => name === sheetName);
    if (sheet === undefined) return problem(`has no sheet ${sheetName ?? ''}`.trim(), `its sheets are ${names.join(', ')}`);
    const context = { texts: readSharedStrings(parts['xl/sharedStrings.xml']), ...formatsOf(parts['xl/styles.xml']), isFrom1904 };
    return ok({ ...readSheet(parts[sheet.part], context), sheet: sheet.name, sheets: names });
  } catch (error) {
    return problem(`cannot be read as a workbook: ${(error as Error).message}`, 'save the sheet as "CSV UTF-8"');
  }
}
