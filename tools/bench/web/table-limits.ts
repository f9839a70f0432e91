// Benchmark `table-limits`: runs `validate` on the workbooks and CSV files that cost the most within the limits of a
// data table, and on files beyond each limit. It measures the peak memory and the CPU time of each process. The result
// is whichever came closer to its goal: the highest memory, or the slowest refusal. The baseline is a table of one row.

import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { zipSync } from 'fflate';
import { out } from '../../../node/adapters/terminal.ts';
import { EXIT } from '../../../node/base/errors.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';

export const about = 'peak memory and CPU time of validate for the costliest tables within the limits, and for tables beyond them';

const MEMORY_MB_GOAL = 500;
const REFUSAL_S_GOAL = 5;
const MIB = 1024 * 1024;
/** Just within the limits of a workbook part and of a file from --with. */
const PART_BYTES = 64 * MIB - 1000;
const FILE_BYTES = 256 * MIB - 100_000;

const MAIN = fileURLToPath(new URL('../../../node/main.ts', import.meta.url));
const REPORT_USAGE = `data:text/javascript,process.on('exit',()=>console.log(JSON.stringify(process.resourceUsage())))`;

const SCENARIO = `name: table-limits
targets: { api: 'http://127.0.0.1:9' }
data: { people: { file: ./extras/data/table } }
groups:
  people: { type: http, data: people, load: { endpoints: 1, shape: [{ step: 100%, for: 1s }] }, behavior: { requests: [{ url: '\${targets.api}/' }] } }
`;

const concat = (...parts: (string | Uint8Array)[]): Buffer =>
  Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(part) : part)));

/** Repeats `unit` as often as it fits. */
function fill(unit: string, bytes: number, encoding: BufferEncoding = 'latin1'): Buffer {
  const unitBytes = Buffer.from(unit, encoding);
  return Buffer.alloc(bytes - (bytes % unitBytes.length), unitBytes);
}

const text = (value: string): string => `<c t="str"><v>${value}</v></c>`;
const namesOf = (count: number): string[] => Array.from({ length: count }, (_, index) => `c${index}`);
const headerRow = (count: number): string => `<row>${namesOf(count).map(text).join('')}</row>`;
const NUMBER = '<c><v>1</v></c>';
const SHARED = '<c t="s"><v>0</v></c>';

interface Parts {
  readonly strings?: string | Uint8Array;
  readonly unused?: readonly Uint8Array[];
  readonly after?: string;
}

function workbook(columns: number, rows: string | Uint8Array, { strings = '', unused = [], after = '' }: Parts = {}): Uint8Array {
  const sheets = [concat('<worksheet><sheetData>', headerRow(columns), rows, '</sheetData>', after, '</worksheet>'), ...unused];
  const list = (item: (id: number) => string): string => sheets.map((_, id) => item(id)).join('');
  const files = {
    'xl/workbook.xml': concat(`<workbook><sheets>${list((id) => `<sheet name="s${id}" id="r${id}"/>`)}</sheets></workbook>`),
    'xl/_rels/workbook.xml.rels': concat(`<r>${list((id) => `<Relationship Id="r${id}" Target="worksheets/${id}.xml"/>`)}</r>`),
    'xl/sharedStrings.xml': concat('<sst>', strings, '</sst>'),
    ...Object.fromEntries(sheets.map((sheet, id) => [`xl/worksheets/${id}.xml`, sheet])),
  };
  return zipSync(files, { level: 1 });
}

const csvHeader = (columns: number): string => `${namesOf(columns).join(',')}\n`;

interface TableCase {
  readonly name: string;
  readonly make: () => Uint8Array;
  readonly isQuick?: true;
  /** Part of the expected message, for a table beyond a limit. */
  readonly refusal?: string;
}

const CASES: readonly TableCase[] = [
  { name: 'one row', isQuick: true, make: () => concat('a,b\n1,2\n') },
  {
    name: 'xlsx, an empty cell in the last column',
    isQuick: true,
    make: () => workbook(1, `<row>${NUMBER}<c r="XFD1" s="1"/></row>`.repeat(200_000)),
  },
  { name: 'xlsx, 4 million tiny cells', make: () => workbook(4, fill(`<row>${NUMBER.repeat(4)}</row>`, PART_BYTES)) },
  { name: 'xlsx, 16,384 columns', make: () => workbook(16_384, fill(`<row>${NUMBER.repeat(16_384)}</row>`, PART_BYTES - MIB)) },
  {
    name: 'xlsx, 11 million empty rows',
    make: () => workbook(1, concat(fill('<row/>', PART_BYTES), `<row r="4000000000">${NUMBER}</row>`)),
  },
  {
    name: 'xlsx, full sheet and 13 million shared strings',
    make: () =>
      workbook(2, fill(`<row>${SHARED}${NUMBER}</row>`, PART_BYTES), { strings: concat('<si><t>a</t></si>', fill('<si/>', PART_BYTES)) }),
  },
  {
    name: 'xlsx, one long string in every cell',
    make: () =>
      workbook(16_384, `<row>${SHARED.repeat(16_384)}</row>`.repeat(150), { strings: `<si><t>${'é'.repeat(1_000_000)}</t></si>` }),
  },
  {
    name: 'xlsx, a million merged cells',
    make: () => workbook(2, `<row>${NUMBER}${NUMBER}</row>`.repeat(1_000_000), { after: '<mergeCell ref="A2:A1000001"/>' }),
  },
  {
    name: 'xlsx, unused sheets of 70 MiB',
    make: () => workbook(1, `<row>${NUMBER}</row>`, { unused: Array(6).fill(fill('<row/>', 70 * MIB)) }),
  },
  { name: 'CSV, 256 MiB in 2 million rows', make: () => concat(csvHeader(2), fill(`${'a'.repeat(67)},${'b'.repeat(66)}\n`, FILE_BYTES)) },
  { name: 'CSV, 256 MiB of tiny cells', make: () => concat(csvHeader(16_384), fill(`${'1,'.repeat(16_383)}1\n`, FILE_BYTES - MIB)) },
  { name: 'CSV, 256 MiB in one cell', make: () => concat(csvHeader(2), 'a,', fill('b', FILE_BYTES)) },
  { name: 'CSV, 16,383 empty columns', isQuick: true, make: () => concat(`a${','.repeat(16_383)}\n`, 'x\n'.repeat(1_000_000)) },
  { name: 'CSV, 250 MiB in windows-1252', make: () => concat(csvHeader(2), fill(`Jürgen,${'b'.repeat(130)}\n`, 250 * MIB)) },
  {
    name: 'CSV, 256 MiB in UTF-16',
    make: () => concat(Buffer.from('\ufeffa,b\n', 'utf16le'), fill(`Jürgen,${'b'.repeat(80)}\n`, FILE_BYTES, 'utf16le')),
  },
  { name: 'xlsx, a sheet of 200 MiB', refusal: '64 MiB', make: () => workbook(1, fill('<row/>', 200 * MIB)) },
  { name: 'xlsx, too many rows', refusal: '2000000 rows', make: () => workbook(1, fill(`<row>${NUMBER}</row>`, PART_BYTES)) },
  {
    name: 'xlsx, a cell of 60 MiB',
    refusal: '1048576 characters',
    make: () => workbook(1, concat('<row><c><v>', fill('&amp;', 60 * MIB), '</v></c></row>')),
  },
  { name: 'CSV, too many rows', refusal: '2000000 rows', make: () => concat(csvHeader(64), fill(`${'1,'.repeat(63)}1\n`, FILE_BYTES)) },
  { name: 'CSV, too many columns', isQuick: true, refusal: '16384 fields', make: () => fill('a,', 48 * MIB) },
  {
    name: 'CSV, over 256 MiB as UTF-8',
    refusal: 'when converted',
    make: () => concat(csvHeader(2), fill(`Jürgen,${'b'.repeat(200)}\n`, FILE_BYTES)),
  },
  { name: 'CSV, 257 MiB', refusal: '256 MiB', make: () => fill('a,b\n', 257 * MIB) },
  { name: 'JSON, 256 MiB', refusal: 'is JSON', make: () => concat('[', fill('{"a":1},', FILE_BYTES), '{}]') },
];

function measure(folder: string, { name, make, refusal }: TableCase): { memoryMb: number; cpuS: number } {
  writeFileSync(join(folder, 'data', 'table'), make());
  // The shell forks, so that the child does not inherit the peak memory of this process.
  const args = [
    '-c',
    '"$@"; exit $?',
    'sh',
    process.execPath,
    '--import',
    REPORT_USAGE,
    MAIN,
    'validate',
    'scenario.yaml',
    '--with',
    'data=data',
  ];
  const { status, stdout, stderr } = spawnSync('sh', args, { cwd: folder, encoding: 'utf8' });
  if (status !== (refusal === undefined ? EXIT.pass : EXIT.badConfiguration) || !stderr.includes(refusal ?? 'valid'))
    throw new Error(`${name}: validate exited with ${status}: ${stderr.slice(0, 1000)}`);
  const usage: NodeJS.ResourceUsage = JSON.parse(stdout);
  const [memoryMb, cpuS] = [(usage.maxRSS * 1024) / 1e6, (usage.userCPUTime + usage.systemCPUTime) / 1e6];
  out(
    `${name.padEnd(50)}${refusal === undefined ? 'valid  ' : 'refused'} ${memoryMb.toFixed(0).padStart(5)} MB ${cpuS.toFixed(1).padStart(5)} s`,
  );
  return { memoryMb, cpuS };
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-table-limits-'));
  try {
    mkdirSync(join(folder, 'data'));
    writeFileSync(join(folder, 'scenario.yaml'), SCENARIO);
    const results = CASES.filter(({ isQuick }) => isQuick || !quick).map((each) => ({ ...each, ...measure(folder, each) }));
    const memoryMb = Math.max(...results.map((each) => each.memoryMb));
    const refusalS = Math.max(...results.map(({ refusal, cpuS }) => (refusal === undefined ? 0 : cpuS)));
    publish('Peak memory of `validate` for the costliest table', amount(memoryMb, 'MB'), `One row: ${amount(results[0]!.memoryMb, 'MB')}`);
    publish('Most CPU time to refuse a table', amount(refusalS, 's'), `One row: ${amount(results[0]!.cpuS, 's')}`);
    if (refusalS / REFUSAL_S_GOAL > memoryMb / MEMORY_MB_GOAL)
      return { figure: refusalS, unit: 's', baseline: results[0]!.cpuS, reach: REFUSAL_S_GOAL, better: 'lower' };
    return { figure: memoryMb, unit: 'MB', baseline: results[0]!.memoryMb, reach: MEMORY_MB_GOAL, better: 'lower' };
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
