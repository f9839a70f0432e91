// Reads the cells of an .xlsx workbook (ECMA-376) as the text that the sheet displays, because a PIN such as 0471 and a
// date are stored as formatted numbers. Only amounts are read without their format, since 1,234.50 EUR is not a useful
// value to send. It uses saxes for streaming XML and numfmt for Excel's number formats, and unpacks only the sheet that
// is read.

import { format, getFormatFromId, getFormatInfo } from 'numfmt';
import { SaxesParser } from 'saxes';
import type { ByteSource } from '../../base/byte-source.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { COLUMNS_MAX, type TextGrid, trimCell } from './csv.ts';
import { GRID_ROWS_MAX, TOO_MANY_ROWS } from './data-table.ts';
import { type CellReader, SheetCells, TextList } from './sheet-cells.ts';
import { readZipDirectory, type ZipEntry } from './zip.ts';

/** Maximum uncompressed size of one workbook part, about half a million short rows. Larger tables should be CSV. */
const PART_BYTES_MAX = 64 * 1024 * 1024;
const CHUNK_BYTES = 65_536;
/** Maximum XML nesting depth. A sheet has six levels. */
const DEPTH_MAX = 100;
/** Maximum length of a cell, and of one piece of XML. Excel allows 32,767 characters in a cell. */
const TEXT_LENGTH_MAX = 1024 * 1024;
/** Maximum sheets and cell styles. Excel allows 65,490 styles. */
const DEFINITIONS_MAX = 250_000;
/** Maximum number formats in use, and the maximum length of one. Excel allows about 250 formats of 255 characters. */
const FORMATS_MAX = 1000;
const FORMAT_LENGTH_MAX = 1000;
const PARTS = /^xl\/(workbook\.xml|sharedStrings\.xml|styles\.xml|_rels\/workbook\.xml\.rels|worksheets\/[^/]+\.xml)$/;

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

function checkLimit(count: number, max: number, what: string): void {
  if (count > max) throw new Error(`it has more than ${max} ${what}`);
}

/** Element names are passed without their namespace prefix, because some programs write `x:row`. */
function readXml(part: ZipEntry | undefined, { open, text, close }: Hooks): void {
  if (part === undefined) return;
  const localName = (name: string): string => name.slice(name.indexOf(':') + 1);
  const parser = new SaxesParser();
  parser.on('error', (error) => {
    throw error;
  });
  let depth = 0;
  let tagAt = 0;
  parser.on('opentag', ({ name, attributes }) => {
    depth += 1;
    tagAt = parser.position;
    checkLimit(depth, DEPTH_MAX, 'levels of XML elements');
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
  let length = 0;
  part.read((bytes) => {
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      const chunk = decoder.decode(bytes.subarray(at, at + CHUNK_BYTES), { stream: true });
      parser.write(chunk);
      length += chunk.length;
      checkLimit(length - tagAt, TEXT_LENGTH_MAX, 'characters in one cell or XML element');
    }
  });
  parser.close();
}

function joined(text: string, more: string): string {
  checkLimit(text.length + more.length, TEXT_LENGTH_MAX, 'characters in one cell or XML element');
  return text + more;
}

/** Reads the shared strings, without the phonetic readings of Japanese text. */
function readSharedStrings(part: ZipEntry | undefined): TextList {
  const texts = new TextList(part?.sizeBytes ?? 0);
  let text = '';
  let isText = false;
  let isPhonetic = false;
  readXml(part, {
    open(name) {
      if (name === 'si') text = '';
      isText = name === 't';
      isPhonetic ||= name === 'rPh';
    },
    text(value) {
      if (isText && !isPhonetic) text = joined(text, value);
    },
    close(name) {
      isText = false;
      if (name === 'rPh') isPhonetic = false;
      if (name === 'si') texts.add(cellText(text));
    },
  });
  return texts;
}

/** Built-in date formats that depend on the locale: 01.03.2025 on one computer is 3/1/2025 on another. */
const LOCAL_DATES: ReadonlySet<number> = new Set([14, 22]);

/** Returns the number format of each cell style, and the styles with locale-dependent dates. */
function formatsOf(part: ZipEntry | undefined): Pick<WorkbookContext, 'formats' | 'localDates'> {
  const customFormats = new Map<number, string>();
  const formats: string[] = [];
  const localDates = new Set<number>();
  let isInCellXfs = false;
  readXml(part, {
    open(name, attributes) {
      checkLimit(customFormats.size + formats.length, DEFINITIONS_MAX, 'cell styles');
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

interface NumberFormat {
  readonly text: (written: string) => string;
  /** Whether a number can be displayed as nothing, as with `0;;;`. */
  readonly canHide: boolean;
}

function numberFormatOf(pattern: string, isFrom1904: boolean): NumberFormat {
  checkLimit(pattern.length, FORMAT_LENGTH_MAX, 'characters in a number format');
  const { type, isDate } = getFormatInfo(pattern);
  const isAmount = AMOUNT_FORMAT_TYPES.has(type);
  const text = (written: string): string => {
    const value = Number(written);
    if (!Number.isFinite(value)) return written;
    // Excel keeps and displays 15 significant digits.
    const exact = Number(value.toPrecision(15));
    if (isAmount) return String(exact);
    const displayed = trimCell(String(format(pattern, isDate && isFrom1904 ? exact + 1462 : exact)));
    const isShortened = type === 'number' && !Number.isInteger(exact) && Number(displayed) !== exact;
    return isShortened ? String(exact) : displayed;
  };
  return { text, canHide: !isAmount && (pattern.includes(';') || text('0') === '') };
}

/** Returns the zero-based column of a cell reference: 1 for `B3`. */
function columnOf(reference: string): number {
  let column = 0;
  for (let at = 0; reference.charCodeAt(at) > 64; at++) column = column * 26 + reference.charCodeAt(at) - 64;
  return column - 1;
}

/** Unescapes characters that XML cannot contain, such as `_x000D_` for the carriage return of a Windows line break. */
const written = (text: string): string =>
  text.includes('_x') ? text.replace(/_x([\dA-F]{4})_/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16))) : text;

const cellText = (text: string): string => trimCell(written(text));

/** Counts the rows that a note concerns. */
class RowTally {
  count = 0;
  firstLine = 0;
  #lastLine = 0;

  add(line: number): void {
    if (line === this.#lastLine) return;
    this.#lastLine = line;
    if (this.count++ === 0) this.firstLine = line;
  }
}

/** The rows that are hidden, that have formulas without a cached value, and that have locale-dependent dates. */
type Tallies = Readonly<Record<'hidden' | 'uncomputed' | 'localDates', RowTally>>;

function notesOf({ hidden, uncomputed, localDates }: Tallies): Workbook['notes'] {
  const note = ({ count, firstLine: line }: RowTally, one: string, many: string, hint: string): Workbook['notes'] =>
    count === 0 ? [] : [{ code: 'QUILT_DATA_READ', line, column: 1, message: count === 1 ? one : `${count} ${many}`, hint }];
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
  readonly formats: readonly string[];
  readonly localDates: ReadonlySet<number>;
  readonly isFrom1904: boolean;
}

/** The kinds of a stored cell. A lower kind is the index of a number format, which is applied when the cell is read. */
const SHARED_STRING = FORMATS_MAX;
const INLINE_STRING = FORMATS_MAX + 1;

/** Thrown so that the rest of a sheet with too many rows is not read. */
class TooManyRows extends Error {}

/** Stores the values of cells, and reads them back. */
function createCellValues(xmlBytes: number, { formats, isFrom1904 }: WorkbookContext) {
  const texts = new TextList(xmlBytes);
  const numberFormats: NumberFormat[] = [];
  const kindByPattern = new Map<string, number>();
  return {
    kindOf({ t: type = 'n', s: style = '0' }: Attributes): number {
      if (type !== 'n') return type === 's' ? SHARED_STRING : INLINE_STRING;
      const pattern = formats[Number(style)] ?? 'General';
      if (!kindByPattern.has(pattern)) kindByPattern.set(pattern, numberFormats.push(numberFormatOf(pattern, isFrom1904)) - 1);
      checkLimit(numberFormats.length, FORMATS_MAX, 'number formats');
      return kindByPattern.get(pattern)!;
    },
    add: ({ t: type }: Attributes, text: string): number =>
      type === 's' ? Number(text) : texts.add(type === 'b' ? (text === '1' ? 'TRUE' : 'FALSE') : text),
    readerOf(shared: TextList): CellReader {
      const text: CellReader['text'] = (kind, value, bytesMax) =>
        kind === SHARED_STRING ? shared.at(value, bytesMax) : (numberFormats[kind]?.text(texts.at(value)) ?? texts.at(value, bytesMax));
      const isEmpty: CellReader['isEmpty'] = (kind, value) =>
        kind === SHARED_STRING ? shared.isEmpty(value) : numberFormats[kind]?.canHide === true && text(kind, value) === '';
      return { text, isEmpty };
    },
  };
}

function readSheet(part: ZipEntry | undefined, strings: ZipEntry | undefined, context: WorkbookContext): Pick<Workbook, 'grid' | 'notes'> {
  const cells = new SheetCells(part?.sizeBytes ?? 0);
  const values = createCellValues(part?.sizeBytes ?? 0, context);
  const tallies: Tallies = { hidden: new RowTally(), uncomputed: new RowTally(), localDates: new RowTally() };
  const filledRows = new RowTally();
  let line = 0;
  let column = -1;
  let isHidden = false;
  let isFormula = false;
  let cell: Attributes = {};
  let value = '';
  let isValue = false;
  const endCell = (): void => {
    if (isFormula && value === '' && cell.t !== 'str') tallies.uncomputed.add(line);
    const text = cellText(value);
    value = '';
    if (text === '') return;
    checkLimit(column + 1, COLUMNS_MAX, 'columns');
    if (context.localDates.has(Number(cell.s ?? 0))) tallies.localDates.add(line);
    if (isHidden) tallies.hidden.add(line);
    filledRows.add(line);
    if (filledRows.count > GRID_ROWS_MAX) throw new TooManyRows();
    cells.addCell(column, values.kindOf(cell), values.add(cell, text));
  };
  readXml(part, {
    open(name, attributes) {
      isValue = name === 'v' || name === 't';
      if (name === 'c') {
        cell = attributes;
        column = cell.r === undefined ? column + 1 : Math.max(0, columnOf(cell.r));
        value = '';
        isFormula = false;
      } else if (name === 'row') {
        line = attributes.r === undefined ? line + 1 : Number(attributes.r);
        column = -1;
        cells.addRow(line);
        isHidden = attributes.hidden === '1' || attributes.hidden === 'true';
      } else if (name === 'f') isFormula = true;
      else if (name === 'mergeCell') {
        const [, letters = '', first = '', last = ''] = /^([A-Z]+)(\d+):[A-Z]+(\d+)$/.exec(attributes.ref ?? '') ?? [];
        cells.fillMerged(columnOf(letters), Number(first), Number(last));
      }
    },
    text(more) {
      if (isValue) value = joined(value, more);
    },
    close(name) {
      isValue = false;
      if (name === 'c') endCell();
    },
  });
  return { grid: cells.toGrid(values.readerOf(readSharedStrings(strings))), notes: notesOf(tallies) };
}

interface SheetPart {
  readonly name: string;
  readonly part: string;
  readonly isHidden: boolean;
}

function sheetsOf(partOf: (name: string) => ZipEntry | undefined): { sheets: SheetPart[]; isFrom1904: boolean } {
  const targets = new Map<string, string>();
  readXml(partOf('xl/_rels/workbook.xml.rels'), {
    open(name, attributes) {
      checkLimit(targets.size, DEFINITIONS_MAX, 'parts');
      if (name === 'Relationship') targets.set(attributes.Id ?? '', (attributes.Target ?? '').replace(/^\/?(xl\/)?/, 'xl/'));
    },
  });
  const sheets: SheetPart[] = [];
  let isFrom1904 = false;
  readXml(partOf('xl/workbook.xml'), {
    open(tag, attributes) {
      if (tag === 'workbookPr') isFrom1904 = ['1', 'true'].includes(attributes.date1904 ?? '');
      if (tag !== 'sheet') return;
      const { name = '', state = 'visible', ...others } = attributes;
      const id = Object.entries(others).find(([key]) => /(^|:)id$/.test(key))?.[1] ?? '';
      checkLimit(sheets.length, DEFINITIONS_MAX, 'sheets');
      sheets.push({ name, part: targets.get(id) ?? '', isHidden: state !== 'visible' });
    },
  });
  return { sheets, isFrom1904 };
}

/** `sheetName` defaults to the first visible sheet. */
export function readWorkbook(bytes: ByteSource, sheetName?: string): Result<Workbook> {
  const problem = (message: string, hint: string): ReturnType<typeof fail> => fail({ code: 'QUILT_DATA', line: 1, message, hint });
  try {
    const parts = readZipDirectory(bytes, (name) => PARTS.test(name));
    const partOf = (name: string): ZipEntry | undefined => {
      const part = parts.get(name);
      if ((part?.sizeBytes ?? 0) > PART_BYTES_MAX)
        throw new Error(`${name} is larger than ${PART_BYTES_MAX / 1024 / 1024} MiB when decompressed`);
      return part;
    };
    if (!parts.has('xl/workbook.xml')) return problem('is a zip archive, but not an .xlsx workbook', 'save the sheet as "CSV UTF-8"');
    const { sheets, isFrom1904 } = sheetsOf(partOf);
    const visible = sheets.filter(({ isHidden, part }) => !isHidden && parts.has(part));
    const names = visible.map(({ name }) => name);
    const sheet = sheetName === undefined ? visible[0] : sheets.find(({ name }) => name === sheetName);
    if (sheet === undefined) return problem(`has no sheet ${sheetName ?? ''}`.trim(), `its sheets are ${names.join(', ')}`);
    const [cells, strings, styles] = [sheet.part, 'xl/sharedStrings.xml', 'xl/styles.xml'].map(partOf);
    return ok({ ...readSheet(cells, strings, { ...formatsOf(styles), isFrom1904 }), sheet: sheet.name, sheets: names });
  } catch (error) {
    if (error instanceof TooManyRows) return fail(TOO_MANY_ROWS);
    return problem(`cannot be read as a workbook: ${(error as Error).message}`, 'save the sheet as "CSV UTF-8"');
  }
}
