// Tests that workbook cells are read as the user sees them, with a file saved by LibreOffice and with the XML parts
// that Excel writes.

import { readFileSync } from 'node:fs';
import { strToU8, zipSync } from 'fflate';
import { describe, expect, it } from 'vitest';
import { readWorkbook } from '../../../../node/scenario/data/workbook.ts';

const MAIN = 'http://schemas.openxmlformats.org/spreadsheetml/2006/main';
const RELATIONS = 'http://schemas.openxmlformats.org/officeDocument/2006/relationships';

/** `cells` is the row XML of the second sheet. The first sheet is hidden. */
function workbook(cells: string, options: { readonly properties?: string } = {}): Uint8Array {
  const sheet = (rows: string): Uint8Array => strToU8(`<worksheet xmlns="${MAIN}"><sheetData>${rows}</sheetData></worksheet>`);
  const relation = (id: number): string => `<Relationship Id="rId${id}" Type="${RELATIONS}/worksheet" Target="worksheets/sheet${id}.xml"/>`;
  return zipSync({
    'xl/workbook.xml': strToU8(
      `<workbook xmlns="${MAIN}" xmlns:r="${RELATIONS}">${options.properties ?? ''}<sheets><sheet name="Lists" sheetId="1" state="hidden" r:id="rId1"/>` +
        '<sheet name="Users &amp; more" sheetId="2" r:id="rId2"/><sheet name="Old" sheetId="3" r:id="rId3"/></sheets></workbook>',
    ),
    'xl/_rels/workbook.xml.rels': strToU8(`<Relationships>${[1, 2, 3].map(relation).join('')}</Relationships>`),
    'xl/sharedStrings.xml': strToU8(
      `<sst xmlns="${MAIN}"><si><t>user</t></si><si><r><t>J&#252;r</t></r><r><rPr><b/></rPr><t>gen</t></r></si>` +
        '<si><t>\u6771</t><rPh sb="0" eb="1"><t>\u3072\u304c\u3057</t></rPh></si></sst>',
    ),
    'xl/styles.xml': strToU8(
      `<styleSheet xmlns="${MAIN}"><numFmts><numFmt numFmtId="164" formatCode="0000"/></numFmts><cellStyleXfs><xf numFmtId="9"/></cellStyleXfs>` +
        '<cellXfs><xf numFmtId="0"/><xf numFmtId="164"/><xf numFmtId="14"/><xf numFmtId="4"/><xf numFmtId="2"/></cellXfs></styleSheet>',
    ),
    'xl/worksheets/sheet1.xml': sheet('<row r="1"><c r="A1"><v>1</v></c></row>'),
    'xl/worksheets/sheet2.xml': sheet(cells),
    'xl/worksheets/sheet3.xml': sheet('<row r="1"><c r="A1"><v>3</v></c></row>'),
  });
}

const cellsOf = (bytes: Uint8Array, sheet?: string): string[][] => {
  const book = readWorkbook(bytes, sheet);
  if (!book.ok) throw new Error(book.problems[0]?.message);
  const { grid } = book.value;
  return Array.from({ length: grid.height }, (_, row) => Array.from({ length: grid.widthOf(row) }, (__, column) => grid.cell(row, column)));
};
const cellOf = (xml: string, options?: Parameters<typeof workbook>[1]): string | undefined =>
  cellsOf(workbook(`<row r="1">${xml}</row>`, options))[0]?.[0];

it('reads a workbook saved by LibreOffice', () => {
  expect(cellsOf(readFileSync(new URL('../../../golden/tables/libreoffice.xlsx', import.meta.url)))).toEqual([
    ['user', 'pin', 'phone', 'born', 'price', 'ok'],
    ['ann', '0471', '+49301234567', '2026-03-01', '1234.5', 'yes'],
    ['Jürgen', '0007', '00493012345678901234', expect.any(String), '0.1', 'no'],
  ]);
});

describe('a cell is read as displayed', () => {
  it.each([
    ['a shared string', '<c r="A1" t="s"><v>0</v></c>', 'user'],
    ['rich text', '<c r="A1" t="s"><v>1</v></c>', 'Jürgen'],
    ['text with a phonetic guide', '<c r="A1" t="s"><v>2</v></c>', '東'],
    ['an escaped carriage return', '<c r="A1" t="inlineStr"><is><t>a_x000D_ _x005F_x_</t></is></c>', 'a\r _x_'],
    ['an inline string', '<c r="A1" t="inlineStr"><is><t>a &lt; b</t></is></c>', 'a < b'],
    ['a formula', '<c r="A1" t="str"><f>"a"&amp;"b"</f><v>ab</v></c>', 'ab'],
    ['a boolean', '<c r="A1" t="b"><v>1</v></c>', 'TRUE'],
    ['a PIN', '<c r="A1" s="1"><v>471</v></c>', '0471'],
    ['a date', '<c r="A1" s="2"><v>46000</v></c>', '12/9/2025'],
    ['an amount', '<c r="A1" s="3"><v>1234.5</v></c>', '1234.5'],
    ['two decimal places', '<c r="A1" s="4"><v>1.1</v></c>', '1.10'],
    ['more decimal places than displayed', '<c r="A1" s="4"><v>1.234</v></c>', '1.234'],
    ['a long number', '<c r="A1"><v>493012345678</v></c>', '493012345678'],
    ['a floating-point result', '<c r="A1"><v>0.30000000000000004</v></c>', '0.3'],
  ])('%s', (_, xml, text) => {
    expect(cellOf(xml)).toBe(text);
  });

  it('a date in the 1904 date system', () => {
    expect(cellOf('<c r="A1" s="2"><v>44538</v></c>', { properties: '<workbookPr date1904="1"/>' })).toBe('12/9/2025');
  });
});

it('repeats a merged cell in all of its rows, but not across columns', () => {
  const rows =
    '<row r="1"><c r="A1" t="str"><v>Users</v></c></row><row r="2"><c r="A2" t="str"><v>red</v></c><c r="B2"><v>1</v></c></row>' +
    '<row r="3"><c r="B3"><v>2</v></c></row><row r="5"><c r="A5"/><c r="B5"><v>3</v></c></row><row r="6"><c r="B6"><v>4</v></c></row>';
  const merged = ['A1:B1', 'A2:A5'].map((range) => `<mergeCell ref="${range}"/>`).join('');
  expect(cellsOf(workbook(`${rows}<mergeCells>${merged}</mergeCells>`))).toEqual([
    ['Users', ''],
    ['red', '1'],
    ['red', '2'],
    ['red', '3'],
    ['', '4'],
  ]);
});

it('notes hidden rows, uncalculated formulas and locale-dependent dates', () => {
  const cells =
    '<row r="1"><c r="A1"><v>1</v></c></row><row r="2" hidden="1"><c r="A2"><v>2</v></c></row><row r="3" hidden="1"><c r="A3"/></row>' +
    '<row r="4"><c r="A4"><f>A1+1</f><v></v></c><c r="B4" t="str"><f>""</f><v></v></c></row>' +
    '<row r="5"><c r="A5" s="2"><v>46000</v></c><c r="B5" s="2"><v>46001</v></c></row>';
  const book = readWorkbook(workbook(cells));
  expect(book.ok && book.value.notes.map(({ line, message }) => `${line}: ${message}`)).toEqual([
    '2: the row is hidden, but is read like any other',
    '4: a formula has not been calculated, and is read as empty',
    '5: a date is read as month/day/year, and may be displayed differently in the sheet',
  ]);
});

it('reads the first visible sheet, or the named one', () => {
  const book = workbook('<row r="2"><c r="B2"><v>2</v></c></row>');
  expect(readWorkbook(book)).toMatchObject({ ok: true, value: { sheet: 'Users & more', sheets: ['Users & more', 'Old'] } });
  expect(cellsOf(book)).toEqual([['', '2']]);
  expect(cellsOf(book, 'Lists')).toEqual([['1']]);
  expect(readWorkbook(book, 'New')).toMatchObject({
    ok: false,
    problems: [{ message: 'has no sheet New', hint: 'its sheets are Users & more, Old' }],
  });
});

it('stores neither empty cells nor empty rows', () => {
  const rows = '<row r="1"><c r="A1"><v>1</v></c><c r="XFD1" s="1"/></row><row r="2"><c r="B2" t="str"><v> </v></c></row>';
  const book = readWorkbook(workbook(`${rows}<row r="1048576"><c r="A1048576"><v>2</v></c></row>`));
  expect(book.ok && [book.value.grid.height, book.value.grid.widthOf(0), book.value.grid.lineOf(1)]).toEqual([2, 1, 1_048_576]);
});

/** Changes the uncompressed size that the archive's directory declares for a part. */
function withDeclaredSize(book: Uint8Array, part: string, sizeBytes: number): Uint8Array {
  const bytes = Buffer.from(book);
  bytes.writeUInt32LE(sizeBytes, bytes.lastIndexOf(part) - 46 + 24);
  return bytes;
}
const ONE_CELL = workbook('<row><c><v>1</v></c></row>');

it('does not unpack a sheet that is not read', () => {
  expect(cellsOf(withDeclaredSize(ONE_CELL, 'xl/worksheets/sheet3.xml', 1e9))).toEqual([['1']]);
});

it.each([
  ['a sheet that is too large', withDeclaredSize(ONE_CELL, 'xl/worksheets/sheet2.xml', 1e9), 'larger than 64 MiB'],
  ['a sheet that is larger than declared', withDeclaredSize(ONE_CELL, 'xl/worksheets/sheet2.xml', 20), 'larger than the archive declares'],
  ['a cell that is too long', workbook(`<row><c><v>${'1'.repeat(1_100_000)}</v></c></row>`), 'more than 1048576 characters'],
  ['another archive', zipSync({ 'word/document.xml': strToU8('<a/>') }), 'not an .xlsx workbook'],
  ['a truncated workbook', workbook('').slice(0, 400), 'cannot be read as a workbook'],
])('rejects %s', (_, bytes, expected) => {
  expect(readWorkbook(bytes)).toMatchObject({ ok: false, problems: [{ message: expect.stringContaining(expected) }] });
});
