// The ways in which users, Windows and spreadsheets save files. Each content type has a table of variants that encode
// the same content. A file kind (file-kinds.ts) lists its content types, and is tested with all their variants.

import { gzipSync } from 'node:zlib';
import { strToU8, zipSync } from 'fflate';
import { buildPcap, buildPcapng, callFrames } from '../support/media/captures.ts';
import { chunk, type WavOptions, wav } from '../support/media/wav-files.ts';

/** The first row names the columns. */
export type Rows = readonly (readonly string[])[];

/** The sample of each content type, from which its variants are generated. */
export interface Samples {
  /** Text with LF line endings, including a final one. */
  readonly text: string;
  readonly csv: Rows;
  readonly workbook: Rows;
  /** A scenario, for the spellings of its numbers and durations. */
  readonly words: string;
  /** The frequency of a tone. */
  readonly speech: number;
  /** Sequence numbers of RTP packets. */
  readonly capture: readonly number[];
}

type Variants<Sample> = Readonly<Record<string, (sample: Sample) => Uint8Array>>;

const utf8 = (text: string): Uint8Array => Buffer.from(text);
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');

const text: Variants<string> = {
  'byte order mark': (text) => utf8(`\ufeff${text}`),
  'two byte order marks': (text) => utf8(`\ufeff\ufeff${text}`),
  'UTF-16': (text) => utf16(`\ufeff${text}`),
  'UTF-16, big-endian': (text) => utf16(`\ufeff${text}`).swap16(),
  'UTF-16 without a byte order mark': utf16,
  'windows-1252': (text) => Buffer.from(text, 'latin1'),
  CRLF: (text) => utf8(text.replaceAll('\n', '\r\n')),
  CR: (text) => utf8(text.replaceAll('\n', '\r')),
  'no final line ending': (text) => utf8(text.trimEnd()),
  'empty lines at the end': (text) => utf8(`${text}\n\n`),
  'a final Ctrl-Z': (text) => utf8(`${text}\u001a`),
  'CRLF and Ctrl-Z': (text) => utf8(`${text.replaceAll('\n', '\r\n')}\u001a`),
};

/** Extra content that spreadsheets have around and inside a table, in any file format. */
const sheetEdits: Readonly<Record<string, (rows: Rows) => Rows>> = {
  'a title above': (rows) => [['Users of March'], [], ...rows],
  'empty rows': ([header = [], ...rows]) => [header, [], ...rows.flatMap((row) => [row, header.map(() => '')]), []],
  'empty columns on both sides': (rows) => rows.map((row) => ['', ...row, '', '']),
};

const quoted = (cell: string): string => `"${cell.replaceAll('"', '""')}"`;
const quotedIfNeeded = (cell: string): string => (/[",;\t|\n]/.test(cell) ? quoted(cell) : cell);
export const csvText = (rows: Rows, separator = ',', quote = quotedIfNeeded): string =>
  rows.map((row) => `${row.map(quote).join(separator)}\n`).join('');

/** Adds padding around each cell, outside any quotes. */
const padded =
  (before: string, after: string) =>
  (rows: Rows): Uint8Array =>
    utf8(csvText(rows, ',', (cell) => `${before}${quotedIfNeeded(cell)}${after}`));

const csv: Variants<Rows> = {
  'surrounding spaces': padded(' ', '  '),
  'surrounding no-break spaces': padded('\u00a0', '\u202f'),
  'invisible characters': padded('\u200b', '\ufeff'),
  ...Object.fromEntries(Object.entries(sheetEdits).map(([name, edit]) => [name, (rows: Rows) => utf8(csvText(edit(rows)))])),
  semicolons: (rows) => utf8(csvText(rows, ';')),
  tabs: (rows) => utf8(csvText(rows, '\t')),
  bars: (rows) => utf8(csvText(rows, '|')),
  'a sep= line': (rows) => utf8(`sep=;\r\n${csvText(rows, ';').replaceAll('\n', '\r\n')}`),
  'a sep= line after a byte order mark': (rows) => utf8(`\ufeffsep=\t\n${csvText(rows, '\t')}`),
  'quotes everywhere': (rows) => utf8(csvText(rows, ',', quoted)),
  'quotes and spaces': (rows) => utf8(csvText(rows, ', ', quoted)),
  "Excel's Unicode text": (rows) => utf16(`\ufeff${csvText(rows, '\t').replaceAll('\n', '\r\n')}`),
};

const MAIN = 'http://schemas.openxmlformats.org/spreadsheetml/2006/main';
const RELATIONS = 'http://schemas.openxmlformats.org/officeDocument/2006/relationships';
const xmlText = (cell: string): string => cell.replaceAll('&', '&amp;').replaceAll('<', '&lt;');

/** `prefix` is the XML namespace prefix in the sheet; some programs write `x:row`. */
function workbook(rows: Rows, { prefix = '', isShared = false, sheet = 'Sheet1', before = '' } = {}): Uint8Array {
  const texts = [...new Set(rows.flat())];
  const tag = (name: string, inner: string, attributes = ''): string => `<${prefix}${name}${attributes}>${inner}</${prefix}${name}>`;
  const cellOf = (cell: string, row: number, column: number): string => {
    const at = ` r="${String.fromCharCode(65 + column)}${row + 1}"`;
    if (cell === '') return tag('c', '', at);
    if (isShared) return tag('c', tag('v', String(texts.indexOf(cell))), `${at} t="s"`);
    return tag('c', tag('is', tag('t', xmlText(cell), ' xml:space="preserve"')), `${at} t="inlineStr"`);
  };
  const lines = rows.map((row, at) => tag('row', row.map((cell, column) => cellOf(cell, at, column)).join(''), ` r="${at + 1}"`));
  const namespaceAttribute = prefix === '' ? 'xmlns' : `xmlns:${prefix.slice(0, -1)}`;
  return zipSync({
    'xl/workbook.xml': strToU8(
      `<workbook xmlns="${MAIN}" xmlns:r="${RELATIONS}"><sheets>${before}<sheet name="${sheet}" sheetId="1" r:id="rId1"/></sheets></workbook>`,
    ),
    'xl/_rels/workbook.xml.rels': strToU8(
      `<Relationships><Relationship Id="rId1" Type="${RELATIONS}/worksheet" Target="worksheets/sheet1.xml"/></Relationships>`,
    ),
    'xl/sharedStrings.xml': strToU8(
      `<sst xmlns="${MAIN}">${texts.map((sharedText) => `<si><t>${xmlText(sharedText)}</t></si>`).join('')}</sst>`,
    ),
    'xl/worksheets/sheet1.xml': strToU8(tag('worksheet', tag('sheetData', lines.join('')), ` ${namespaceAttribute}="${MAIN}"`)),
  });
}

const workbooks: Variants<Rows> = {
  ...Object.fromEntries(Object.entries(sheetEdits).map(([name, edit]) => [name, (rows: Rows) => workbook(edit(rows))])),
  plain: (rows) => workbook(rows),
  'surrounding spaces and invisible characters': (rows) => workbook(rows.map((row) => row.map((cell) => `\u200b\u00a0 ${cell}\u202f `))),
  'shared strings': (rows) => workbook(rows, { isShared: true }),
  'namespace prefixes': (rows) => workbook(rows, { prefix: 'x:' }),
  'a hidden first sheet': (rows) => workbook(rows, { before: '<sheet name="Lists" sheetId="2" state="hidden" r:id="rId1"/>' }),
};

const respelled =
  (from: string | RegExp, to: string) =>
  (text: string): Uint8Array => {
    const changed = text.replace(from, to);
    if (changed === text) throw new Error(`the sample has no ${from}`);
    return utf8(changed);
  };

const words: Variants<string> = {
  'spaces before units': respelled(/\b(\d+)(s|%)/g, '$1 $2'),
  'long units': respelled(/\b(\d+)s\b/g, '$1sec'),
  'units in capitals': respelled(/\b(\d+)s\b/g, '$1S'),
  'numbers in quotes': respelled(/: (\d+)([, \n])/g, ": '$1'$2"),
  'thousands as 1k': respelled(/\b(\d)000\b/g, '$1k'),
  'thousands with underscores': respelled(/\b(\d)000\b/g, '$1_000'),
  'thousands with apostrophes': respelled(/: (\d)000\b/g, ": '$1''000'"),
  'thousands with spaces': respelled(/: (\d)000\b/g, ': $1 000'),
  'yes for true': respelled(/\btrue\b/g, 'yes'),
  'off for false': respelled(/\bfalse\b/g, 'Off'),
  'no-break spaces after colons': respelled(/: (?=\w)/g, ':\u00a0'),
  'no-break spaces in the indentation': respelled(/^ {2}/gm, '\u00a0\u00a0'),
  'Markdown code fences': respelled(/^[\s\S]*$/, '```yaml\n$&```\n'),
};

/** Returns one second of a tone, with the same amplitude in every format. */
function tone(
  frequency: number,
  recipe: WavOptions & { readonly write: (bytes: DataView, at: number, level: number) => void },
): Uint8Array {
  const { rateHz = 8000, bits = 16, channels = 1, write } = recipe;
  const data = new DataView(new ArrayBuffer((rateHz * channels * bits) / 8));
  for (let n = 0; n < rateHz * channels; n++) {
    write(data, (n * bits) / 8, 0.3 * Math.sin((2 * Math.PI * frequency * Math.floor(n / channels)) / rateHz));
  }
  return wav({ ...recipe, data: new Uint8Array(data.buffer) });
}
const writeInt16 = (view: DataView, at: number, level: number): void => view.setInt16(at, level * 32_767, true);

const speech: Variants<number> = {
  ...Object.fromEntries(
    [8000, 11_025, 16_000, 22_050, 44_100, 48_000, 96_000].map((rateHz) => [
      `${rateHz} Hz`,
      (hz: number) => tone(hz, { rateHz, write: writeInt16 }),
    ]),
  ),
  '8 bits': (hz) => tone(hz, { bits: 8, write: (view, at, level) => view.setUint8(at, 128 + level * 127) }),
  '24 bits': (hz) =>
    tone(hz, {
      bits: 24,
      write(view, at, level) {
        view.setUint8(at, 0);
        view.setInt16(at + 1, level * 32_767, true);
      },
    }),
  '32 bits': (hz) => tone(hz, { bits: 32, write: (view, at, level) => view.setInt32(at, level * 2_147_483_647, true) }),
  floats: (hz) => tone(hz, { code: 3, bits: 32, write: (view, at, level) => view.setFloat32(at, level, true) }),
  '64-bit floats': (hz) => tone(hz, { code: 3, bits: 64, write: (view, at, level) => view.setFloat64(at, level, true) }),
  stereo: (hz) => tone(hz, { channels: 2, rateHz: 44_100, write: writeInt16 }),
  'the extensible header': (hz) => tone(hz, { code: 0xfffe, write: writeInt16 }),
  'a header without a data size': (hz) => tone(hz, { dataSize: 0, write: writeInt16 }),
  'a leading LIST chunk': (hz) => tone(hz, { before: chunk('LIST', utf8('INFOISFT')), write: writeInt16 }),
};

const NANOSECONDS = { magic: 0xa1b23c4d };
const capture: Variants<readonly number[]> = {
  pcap: (packets) => buildPcap(callFrames(packets)),
  'pcap, big-endian': (packets) => buildPcap(callFrames(packets), { isLittle: false }),
  'pcap in nanoseconds': (packets) => buildPcap(callFrames(packets, undefined, 1_000_000), NANOSECONDS),
  pcapng: (packets) => buildPcapng(callFrames(packets)),
  'pcapng, big-endian, in nanoseconds': (packets) =>
    buildPcapng(callFrames(packets, undefined, 1_000_000), { isLittle: false, resolution: 9 }),
  'pcap.gz': (packets) => gzipSync(buildPcap(callFrames(packets))),
  'pcapng.gz': (packets) => gzipSync(buildPcapng(callFrames(packets))),
};

export const VARIANTS: { readonly [Nature in keyof Samples]: Variants<Samples[Nature]> } = {
  text,
  csv,
  workbook: workbooks,
  words,
  speech,
  capture,
};
