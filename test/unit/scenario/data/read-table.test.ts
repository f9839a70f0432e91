// Tests reading data tables in the variants that users and programs save.

import { describe, expect, it } from 'vitest';
import { canonicalJson } from '../../../../node/base/canonical-json.ts';
import { readTable, type TableFile } from '../../../../node/scenario/data/read-table.ts';
import { cases, fc } from '../../../support/fast-check.ts';
import { filesOf } from '../../../support/scenarios.ts';

const read = (content: string | Uint8Array, overrides: Partial<TableFile> = {}) =>
  readTable({ name: 't', file: 't.csv', unique: false, ...overrides }, filesOf({ 't.csv': content }));

function tableOf(
  content: string | Uint8Array,
  overrides: Partial<TableFile> = {},
): { columns: readonly string[]; rows: string[][]; notes: string[] } {
  const result = read(content, overrides);
  if (!result.ok) throw new Error(result.problems.map(({ line, message }) => `${line}: ${message}`).join('\n'));
  const { table, notes } = result.value;
  return { columns: table.columns, rows: [...table.rows].map((row) => [...row]), notes: notes.map(({ message }) => message) };
}

const USERS = [
  ['ann', 'one'],
  ['bob', 'two'],
];
const latin1 = (text: string): Uint8Array => Buffer.from(text, 'latin1');
const utf16 = (text: string, isBig = false): Uint8Array => {
  const bytes = Buffer.from(text, 'utf16le');
  return isBig ? bytes.swap16() : bytes;
};

describe('reads the same users and passwords from', () => {
  it.each([
    ['a plain file', 'user,password\nann,one\nbob,two\n'],
    ['no final line break', 'user,password\nann,one\nbob,two'],
    ['byte order mark, CRLF', '\ufeffuser,password\r\nann,one\r\nbob,two\r\n'],
    ['CR', 'user,password\rann,one\rbob,two\r'],
    ['semicolons', 'user;password\r\nann;one\r\nbob;two\r\n'],
    ['tabs', 'user\tpassword\nann\tone\nbob\ttwo\n'],
    ['bars', 'user|password\nann|one\nbob|two\n'],
    ['sep= line', 'sep=;\r\nuser;password\r\nann;one\r\nbob;two\r\n'],
    ['everything quoted', '"user","password"\n"ann","one"\n"bob","two"\n'],
    ['blanks', 'user , password\nann, "one"\n bob , two \n'],
    ['no-break and zero-width spaces', 'user,\u200bpassword\nann,one\u00a0\n\u00a0bob,two\u200b\n'],
    [
      'bidirectional marks from the Windows clipboard',
      '\u202auser\u202c,password\n\u2066ann\u2069,"\u202aone\u202c"\n\u202dbob\u202c,two\n',
    ],
    ['text written as formulas', 'user,password\nann,="one"\n"=""bob""",two\n'],
    ['empty rows', 'user,password\n,\nann,one\n\n   \nbob,two\n,\n,\n'],
    ['an empty column', 'user,password,\nann,one,\nbob,two,\n'],
    ['an empty first column', ',user,password\n,ann,one\n,bob,two\n'],
    ['psql output', ' user | password \n------+----------\n ann  | one\n bob  | two\n(2 rows)\n\n'],
    [
      'mysql output',
      '+------+-----+\n| user | password |\n+------+-----+\n| ann | one |\n| bob | two |\n+------+-----+\n2 rows in set (0.00 sec)\n',
    ],
    ['sqlcmd output', 'user,password\n----,--------\nann,one\nbob,two\n\n(2 rows affected)\n'],
    ['a PowerShell export', '#TYPE Selected.ADUser\r\n"user","password"\r\n"ann","one"\r\n"bob","two"\r\n'],
    ['a pandas index column', ',user,password\n0,ann,one\n1,bob,two\n'],
    ['Ctrl-Z', 'user,password\r\nann,one\r\nbob,two\r\n\u001a'],
  ])('%s', (_, text) => {
    expect(tableOf(text)).toEqual({ columns: ['user', 'password'], rows: USERS, notes: [] });
  });

  it.each([
    ['UTF-16 with a byte order mark', utf16('\ufeffuser\tpassword\r\nann\tone\r\nbob\ttwo\r\n')],
    ['UTF-16, big-endian', utf16('\ufeffuser\tpassword\r\nann\tone\r\nbob\ttwo\r\n', true)],
  ])('%s', (_, bytes) => {
    expect(tableOf(bytes)).toEqual({ columns: ['user', 'password'], rows: USERS, notes: [] });
  });

  it('a file with metadata rows above the header', () => {
    const { columns, rows, notes } = tableOf('Users;\r\nAs of;01.03.2026;\r\n;;\r\nuser;password;city\r\nann;one;Bonn\r\nbob;two;Ulm\r\n');
    expect(columns).toEqual(['user', 'password', 'city']);
    expect(rows.map(([user, password]) => [user, password])).toEqual(USERS);
    expect(notes).toEqual(["this row is used as the header; the row above ('Users') is treated as a title"]);
    expect(read('user,password\nann,one\nbob,two,x\ncyd,three,y\n').ok).toBe(false);
  });

  it('a file with a title above the header', () => {
    const { rows, notes } = tableOf('Users of March\n\nuser,password\nann,one\nbob,two\n');
    expect(rows).toEqual(USERS);
    expect(notes).toEqual(["this row is used as the header; the row above ('Users of March') is treated as a title"]);
  });
});

describe('values', () => {
  it.each([
    ['quotes', 'a,b\n"1,5","say ""hi"""\n', [['1,5', 'say "hi"']]],
    ['lines', 'a,b\n"two\nlines",\n', [['two\nlines', '']]],
    ['spelling', 'a,b\n0471,1.10\n+49301234567,1e3\n', [['0471', '1.10'], ['+49301234567', '1e3']]], // biome-ignore format: a row a line
    ['decimal commas between semicolons', 'a;b\n1,5;2,5\n2,5;3,5\n', [['1,5', '2,5'], ['2,5', '3,5']]], // biome-ignore format: a row a line
    ['semicolons between commas', 'a,b\nx;y;z,1\nx;y;z,2\n', [['x;y;z', '1'], ['x;y;z', '2']]], // biome-ignore format: a row a line
    ['one column', 'url\nhttp://a/?x=1;y\nhttp://b/\n', [['http://a/?x=1;y'], ['http://b/']]],
    ['unquoted inch mark', 'a,b\n12" disk,1\n', [['12" disk', '1']]],
  ])('keep their %s', (_, text, rows) => {
    expect(tableOf(text).rows).toEqual(rows);
  });

  it.each([
    ['windows-1252', latin1('a\r\nb\r\nL\u0092\u00c9tang \u0080\r\n'), 3, 'L’Étang €'],
    ['windows-1250', latin1('a\nb\n\u00a3ukasz\n'), 3, 'Łukasz'],
    ['windows-1251', latin1('a\n\u00c8\u00e2\u00e0\u00ed\n'), 2, 'Иван'],
    ['macintosh', latin1('a\rb\rc\rJ\u009frgen\r'), 4, 'Jürgen'],
    ['shift_jis', latin1('a\n\u008eR\u0093c\n'), 2, '山田'],
    ['utf-16le', utf16('a\r\nann\r\n'), 1, 'ann'],
  ])('in %s are refused with their line, unless the encoding is set', (encoding, bytes, line, cell) => {
    const hint = expect.stringMatching(/CSV UTF-8.*encoding/);
    expect(read(bytes)).toMatchObject({ ok: false, problems: [{ line, message: 'is not UTF-8 text', hint }] });
    expect(tableOf(bytes, { encoding }).rows.at(-1)).toEqual([cell]);
  });

  it.each([
    ['UTF-8 with one line in another encoding', latin1('a\nJ\u00c3\u00bcrgen\nJ\u00fcrgen\n'), undefined, 3, 'UTF-8'],
    ['UTF-8 that ends within a character', latin1('a\nJ\u00c3'), undefined, 2, 'UTF-8'],
    ['UTF-16 with half a character', utf16('\ufeffa\nb\n\ud83d\n'), undefined, 3, 'UTF-16LE'],
    ['UTF-32', utf16('\ufeff\0a\0\n\0'), undefined, 1, 'UTF-16LE'],
    ['another encoding than the one that is set', latin1('a\n\u00fc\n'), 'shift_jis', 2, 'shift_jis'],
    ['code page 850, which is set as windows-1252', latin1('a\nb\nJ\u0081rgen\n'), 'windows-1252', 3, 'windows-1252'],
  ])('in %s are refused', (_, bytes, encoding, line, name) => {
    expect(read(bytes, { encoding })).toMatchObject({ ok: false, problems: [{ line, message: `is not ${name} text` }] });
  });

  it('that were saved as UTF-8 after their encoding was set are refused, unless they are ASCII', () => {
    const problems = [{ message: 'is UTF-8, not windows-1252', hint: "remove the table's encoding" }];
    expect(read('a\nKöln\n', { encoding: 'windows-1252' })).toMatchObject({ ok: false, problems });
    expect(tableOf('a\nBonn\n', { encoding: 'windows-1252' }).rows).toEqual([['Bonn']]);
    expect(tableOf('a\nKöln\n', { encoding: 'UTF8' }).rows).toEqual([['Köln']]);
  });

  it('follow their byte order mark, even if another encoding is set', () => {
    expect(tableOf('\ufeffa\nKöln\n', { encoding: 'windows-1252' })).toEqual({ columns: ['a'], rows: [['Köln']], notes: [] });
  });

  it.each(['ID3', 'RIFF'])('may begin with a column %s, as a media file does', (name) => {
    expect(tableOf(`${name},b\n1,2\n`).columns).toEqual([name, 'b']);
  });
});

it.each([
  ['4,91711E+11', 'lost digits'],
  ['4.91711E+11', 'lost digits'],
  ['#N/A', 'is a spreadsheet error value'],
  ['########', 'is a spreadsheet error value'],
  ['\\N', 'read as literal text'],
  ['nan', 'read as literal text'],
  ["'+49171", 'apostrophe'],
  ['491711234567.0', 'was treated as a number'],
  ['JÃ¼rgen', 'corrupted by an earlier encoding'],
  ['J?rgen', 'corrupted by an earlier encoding'],
  ['J\ufffdrgen', 'corrupted by an earlier encoding'],
  ['bob@x\u200b.test', 'invisible characters'],
])('%j is kept unchanged, with a note', (value, expectedText) => {
  const { rows, notes } = tableOf(`user;phone\nann;1\nbob;${value}\ncyd;${value}\n`);
  expect(rows[1]).toEqual(['bob', value]);
  expect(notes).toEqual([expect.stringMatching(new RegExp(`^phone: .*${expectedText}`))]);
});

it.each(['1e3', '12E4', '+49171', '0.5', "rock'n'roll", "'quoted'", 'Zoë', 'why?', 'a?b=c', 'none', '#1', 'نام', '👩\u200d💻'])(
  '%j gets no note',
  (value) => {
    expect(tableOf(`user;x\nann;${value}\n`).notes).toEqual([]);
  },
);

it.each([
  ['user,password', 3, 'the header is repeated here, and is read as a data row'],
  [',Total', 3, "'Total' is read as a data row"],
  ['"as of March, confidential",', 3, "'as of March, confidential' is read as a data row"],
])('%j below the data gets a note', (row, line, message) => {
  const result = read(`user,password\nann,one\n${row}\n`);
  expect(result.ok && result.value.notes).toMatchObject([{ line, message }]);
});

it('column names are converted to valid reference names', () => {
  const { columns, notes } = tableOf('First Name,Straße,1st,E-Mail (work)\nann,A,1,x\n');
  expect(columns).toEqual(['First_Name', 'Straße', '_1st', 'E-Mail_work']);
  expect(notes).toEqual([
    "'First Name' is available as ${data.First_Name}",
    "'1st' is available as ${data._1st}",
    "'E-Mail (work)' is available as ${data.E-Mail_work}",
  ]);
});

it.each([
  ['', 1, 'is empty'],
  ['a\n', 1, 'no rows'],
  ['a,a\n1,2\n', 1, 'column 2 has a duplicate'],
  ['a,,c\n1,2,3\n', 1, 'column 2 has no name'],
  ['a\n1\n2,3\n4\n', 3, 'has 2 fields, but the header has 1'],
  ['a,b\n1,2\n3\n', 3, 'has 1 field, but the header has 2'],
  ['a\n"x\ny', 2, 'not closed'],
  ['a\n"x"y\n', 2, 'unexpected text after a quoted field'],
  ['a,b\n"1\n2",x\n3,4,5', 4, 'has 3 fields'],
  ['sep=,\na,b\n1,2,3\n', 3, 'has 3 fields'],
  ['[{"user": "ann"}]', 1, 'is JSON'],
  ['\u001f\u008b\u0008', 1, 'is not UTF-8 text'],
  ['\u00d0\u00cf\u0011\u00e0', undefined, 'is an .xls file or a workbook with a password'],
])('rejects %j', (text, line, expectedText) => {
  const result = read(latin1(text));
  expect(result.ok ? [] : result.problems).toMatchObject([
    { message: expect.stringContaining(expectedText), ...(line === undefined ? {} : { line }) },
  ]);
});

it('has the same canonical JSON as its rows of strings, whatever the cells contain', async () => {
  const edges = fc.constantFrom('', 'ann', ' b', 'c ', 'd e', 'Jürgen', '\u00a0f', '"g"', 'h\\', 'i;j', 'k,l', 'm\tn', 'o\np', '😀');
  const csv = (cell: string): string => (/[",\n]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell);
  await fc.assert(
    fc.property(fc.array(fc.tuple(edges, edges), { minLength: 1, maxLength: 8 }), fc.constantFrom('\n', '\r\n'), (cells, end) => {
      const result = read(['user,x', 'first,1', ...cells.map((row) => row.map(csv).join(','))].join(end));
      if (!result.ok) return;
      const { rows } = result.value.table;
      expect(canonicalJson(rows)).toBe(JSON.stringify([...rows]));
    }),
    cases(300),
  );
});

it.each([
  [',,$', true],
  ['(text),,[EUR]', true],
  [',secret,USD', true],
  ['bob,,', false],
  [',pw,3', false],
])('notes whether the first row %s holds units', (row, isNoted) => {
  const { rows, notes } = tableOf(`user,password,price\n${row}\nann,one,2\n`);
  expect([rows.length, notes.some((note) => note.includes('looks like units'))]).toEqual([2, isNoted]);
});

it.each([0, 1, 2, 3])('reads UTF-8 whose characters cross chunks, shifted by %i', (shift) => {
  const value = `${'a'.repeat(shift)}${'\u{1f600}'.repeat(20_000)}`;
  expect(tableOf(`user\n${value}\n`)).toMatchObject({ rows: [[value]], notes: [] });
});

it('locates a letter that is not UTF-8 far down in a file', () => {
  const result = read(latin1(`user\r\n${'ann\r\n'.repeat(30_000)}J\u00fcrgen\r\n`));
  expect(result).toMatchObject({ ok: false, problems: [{ line: 30_002, message: 'is not UTF-8 text' }] });
});
