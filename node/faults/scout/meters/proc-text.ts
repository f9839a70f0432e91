// Pure parsers for the files of /proc and cgroups. See proc(5), and iostats.rst and psi.rst in the kernel
// documentation. Missing values are NaN or omitted, because kernels differ and a container may hide a file.

import { sum } from '../../../stats/numbers.ts';

const columnsOf = (line: string): string[] => line.trim().split(/\s+/);
const linesOf = (text: string): string[] => text.split('\n').filter((line) => line !== '');
const sumAt = (row: readonly string[], ...columns: number[]): number => sum(columns.map((column) => Number(row[column])));

/** Returns the number after `prefix` in the line that begins with it, such as 'MemTotal:' or 'pswpin '. */
export function numberAfter(text: string, prefix: string): number {
  const offset = text.startsWith(prefix) ? 0 : text.indexOf(`\n${prefix}`) + 1;
  return text.startsWith(prefix, offset) ? Number.parseFloat(text.slice(offset + prefix.length)) : Number.NaN;
}

export interface CoreTicks {
  /** Empty for the total of all cores. */
  readonly core: string;
  readonly busy: number;
  /** Includes `iowait`, which on its own can decrease. */
  readonly idle: number;
  readonly iowait: number;
  readonly steal: number;
}

/** Parses /proc/stat. Guest time is already included in the first two columns. */
export const parseCoreTicks = (text: string): CoreTicks[] =>
  (text.match(/^cpu.*/gm) ?? []).map(columnsOf).map((row) => ({
    core: (row[0] ?? '').slice('cpu'.length),
    busy: sumAt(row, 1, 2, 3, 6, 7),
    idle: sumAt(row, 4, 5),
    iowait: Number(row[5]),
    steal: Number(row[8]),
  }));

/** Parses a file in /proc/pressure. */
export const parseStalledUs = (text: string): number => Number(/^some .*total=(\d+)/.exec(text)?.[1]);

/** Parses /proc/diskstats, omitting devices that were never used. */
export const parseDiskStats = (text: string) =>
  linesOf(text)
    .filter((line) => !/^ *\d+ +\d+ \S+ 0 0 0 0 0 /.test(line))
    .map(columnsOf)
    .map((row) => ({
      disk: row[2] ?? '',
      requests: sumAt(row, 3, 7),
      readSectors: Number(row[5]),
      writtenSectors: Number(row[9]),
      readMs: Number(row[6]),
      writeMs: Number(row[10]),
      busyMs: Number(row[12]),
    }));

/** Parses /proc/net/dev. */
export const parseInterfaceStats = (text: string) =>
  linesOf(text)
    .slice(2)
    .map((line) => columnsOf(line.replace(':', ' ')))
    .map((row) => ({ name: row[0] ?? '', inBytes: Number(row[1]), outBytes: Number(row[9]), drops: sumAt(row, 3, 4, 11, 12) }));

/** Returns the sum of these counters from /proc/net/snmp or netstat, where each protocol has a line of names and a line of values. */
export function protocolCount(text: string, protocol: string, ...counters: string[]): number {
  const lines = text.split('\n').filter((line) => line.startsWith(`${protocol}:`));
  const [names = [], values = []] = lines.map((line) => line.split(' '));
  return sumAt(values, ...counters.map((counter) => names.indexOf(counter)));
}

export interface Mount {
  readonly device: string;
  /** The folder within the file system that is mounted. */
  readonly root: string;
  readonly path: string;
  readonly type: string;
  readonly isReadOnly: boolean;
  /** The superblock options. */
  readonly options: readonly string[];
}

const unescapePath = (path: string): string => path.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)));

/** Parses /proc/self/mountinfo. */
export const parseMounts = (text: string): Mount[] =>
  linesOf(text).map((line) => {
    const row = line.split(' ');
    const [, , device = '', root = '', path = '', access = ''] = row;
    const [type = '', , options = ''] = row.slice(row.indexOf('-') + 1);
    return {
      device,
      root: unescapePath(root),
      path: unescapePath(path),
      type,
      isReadOnly: /^ro\b/.test(access),
      options: options.split(','),
    };
  });

export interface ProcessCounts {
  readonly busyTicks: number;
  readonly threads: number;
  readonly isStopped: boolean;
  /** Start time, in ticks since boot. */
  readonly startTicks: number;
}

/** Parses /proc/PID/stat, where the name may contain spaces and parentheses. Returns null for a process that has exited. */
export function parseProcessStat(text: string): ProcessCounts | null {
  const row = text.slice(text.lastIndexOf(')') + 2).split(' ', 20);
  if (row.length < 20 || row[0] === 'Z' || row[0] === 'X') return null;
  return { busyTicks: sumAt(row, 11, 12), threads: Number(row[17]), isStopped: row[0] === 'T', startTicks: Number(row[19]) };
}
