// Tests real-world SIPp files: how the rows of an injection file are partitioned, and what an XML scenario requires.

import { describe, expect, it } from 'vitest';
import { normalizeSippXml, sippRequirementsOf } from '../../../../node/base/programs/sipp-scenario.ts';
import { type InjectionFile, readInjection, renderInjectionPartition } from '../../../../node/endpoints/sipp/injection.ts';

function parseInjection(text: string): InjectionFile {
  const parsed = readInjection(Buffer.from(text));
  if (!parsed.ok) throw new Error(parsed.problems[0]?.message);
  return parsed.value;
}
const rowsOf = (text: string): readonly string[] => [...parseInjection(text).rows()];

describe('injection files', () => {
  const users = parseInjection(`SEQUENTIAL\n${Array.from({ length: 10 }, (_, index) => `u${index};p${index}`).join('\n')}\n`);
  const usersOf = (part: number, parts: number, used = 0): string[] =>
    renderInjectionPartition(users, part, parts, used).trim().split('\n').slice(1);

  it('are partitioned so that every row is in exactly one part', () => {
    const parts = [0, 1, 2].map((part) => usersOf(part, 3));
    expect(parts.flat().sort()).toEqual([...users.rows()].sort());
    expect(parts.map((rows) => rows.length)).toEqual([4, 3, 3]);
    expect(renderInjectionPartition(users, 0, 3, 0)).toMatch(/^SEQUENTIAL\n/);
  });

  it('resume where an earlier process of the part stopped, and give each part at least one row', () => {
    expect(usersOf(0, 3, 5)).toEqual(['u3;p3', 'u6;p6', 'u9;p9', 'u0;p0']);
    expect(usersOf(11, 12)).toEqual(['u1;p1']);
  });

  it.each([
    ['CRLF and empty lines', 'SEQUENTIAL\r\nann;one\r\n\r\nbob;two\r\n'],
    ['a byte order mark', '\ufeffSEQUENTIAL\nann;one\nbob;two\n'],
    ['commas', 'SEQUENTIAL\nann,one\nbob,two\n'],
    ['comments', 'SEQUENTIAL\n# all of them\nann;one\nbob;two'],
    ['quotes everywhere', '"SEQUENTIAL"\n"ann","one"\n"bob","two"\n'],
    ['quotes and semicolons everywhere', '"SEQUENTIAL";""\r\n"ann";"one"\r\n"bob";"two"\r\n"";""\r\n'],
    ['empty fields and rows, as spreadsheets leave them', 'SEQUENTIAL;\nann;one\n;\nbob;two\n;\n'],
    ['a sep= line', 'sep=;\nSEQUENTIAL;\nann;one\nbob;two\n'],
  ])('with %s yield the same rows', (_, text) => {
    expect(rowsOf(text)).toEqual(['ann;one', 'bob;two']);
  });

  it('are unquoted if a spreadsheet quoted them, and otherwise read as SIPp does', () => {
    expect(rowsOf('SEQUENTIAL;;\r\n"1001";"say ""hi""";0049\r\n1002;b;0050\r\n')).toEqual(['1001;say "hi";0049', '1002;b;0050']);
    expect(rowsOf('SEQUENTIAL\n"Ann Lee";1001\n')).toEqual(['"Ann Lee";1001']);
    expect(parseInjection('SEQUENTIAL\nann;one\nbob;two;\n').fieldCount).toBe(3);
  });

  it.each([
    ['SEQUENTIAL;\r\nann;"a;b"\r\n', 'has a field that contains a semicolon'],
    ['SEQUENTIAL,\r\nann,a;b\r\n', 'has a field that contains a semicolon'],
    ['ann;one\nbob;two\n', "begins with 'ann;one'"],
    ['SEQUENTIAL\n;;\n', 'has no rows'],
  ])('%j is rejected', (text, message) => {
    expect(readInjection(Buffer.from(text))).toMatchObject({ ok: false, problems: [{ message }] });
  });

  it('are not partitioned if they use PRINTF', () => {
    const printfFile = parseInjection('SEQUENTIAL,PRINTF=1000\nu%06d;\n');
    expect(renderInjectionPartition(printfFile, 3, 4, 0)).toBe('SEQUENTIAL,PRINTF=1000\nu%06d;\n');
  });
});

describe('a scenario', () => {
  const xml = (actions: string): string => `<?xml version="1.0" encoding="ISO-8859-1"?><scenario name="x"><nop>${actions}</nop></scenario>`;

  it('lists the media files that it plays', () => {
    const text = xml(
      '<action><exec play_pcap_audio="media/a.pcap"/><exec rtp_stream="b.wav,-1"/><exec rtp_stream="pause"/><exec int_cmd="stop_now"/></action>',
    );
    expect(sippRequirementsOf(Buffer.from(text))).toMatchObject({ ok: true, value: { media: ['media/a.pcap', 'b.wav'] } });
  });

  it('reports whether it places calls, and how many injection fields it uses', () => {
    const requirementsOf = (text: string): unknown => sippRequirementsOf(Buffer.from(`<scenario><nop/>${text}</scenario>`));
    const calling = '<!-- <recv request="BYE"/> --><send>INVITE sip:[field0]@h [field2] [field7 file="b.csv"]</send><recv request="BYE"/>';
    expect(requirementsOf(calling)).toMatchObject({ value: { isServer: false, fields: 3 } });
    expect(requirementsOf('<recv crlf="true" request="INVITE"></recv><send>200</send>')).toMatchObject({
      value: { isServer: true, fields: 0 },
    });
  });

  it('may contain a bare ampersand and comments; other files are rejected', () => {
    const text = xml('<!-- <exec play_pcap_audio="old.pcap"/> --><action><ereg regexp="a&b<c" assign_to="1"/></action>');
    expect(sippRequirementsOf(Buffer.from(text))).toMatchObject({ ok: true, value: { media: [] } });
    expect(sippRequirementsOf(Buffer.from('user;password'))).toMatchObject({
      ok: false,
      problems: [{ message: 'contains no <scenario> element' }],
    });
  });

  it.each(['latin1', 'utf8'] as const)('may be saved as %s if it declares ISO-8859-1', (encoding) => {
    const bytes = Buffer.from(xml('<exec play_pcap_audio="grüße.pcap"/>'), encoding);
    expect(sippRequirementsOf(bytes)).toMatchObject({ ok: true, value: { media: ['grüße.pcap'] } });
  });

  it('is converted to UTF-8 without a byte order mark for SIPp', () => {
    expect(normalizeSippXml(Buffer.from(xml('')))).toBeNull();
    expect(normalizeSippXml(Buffer.from(`\ufeff${xml('')}`))).toBe(xml('').replace('ISO-8859-1', 'UTF-8'));
    expect(normalizeSippXml(Buffer.from(`\ufeff${xml('')}`, 'utf16le'))).toContain('<scenario');
  });
});
