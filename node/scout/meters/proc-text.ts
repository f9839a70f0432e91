// Pure parsers for the files of /proc and cgroups. See proc(5), and iostats.rst and psi.rst in the kernel
// documentation. Missing values are NaN or omitted, because kernels differ and a container may hide a file.

import { sumOf } from './meter.ts';

const wordsOf = (line: string): string[] => line.trim().split(/\s+/);
const linesOf = (text: string): string[] => text.split('\n').filter((line) => line !== '');
const sumAt = (words: readonly string[], ...columns: number[]): number => sumOf(columns.map((column) => Number(words[column])));

/** Returns the number after `start` in the line that begins with it, such as 'MemTotal:' or 'pswpin '. */
export function numberAfter(text: string, start: string): number {
  const at = text.startsWith(start) ? 0 : text.indexOf(`\n${start}`) + 1;
  return text.startsWith(start, at) ? Number.parseFloat(text.slice(at + start.length)) : Number.NaN;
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
export const coresIn = (text: string): CoreTicks[] =>
  (text.match(/^cpu.*/gm) ?? []).map(wordsOf).map((words) => ({
    core: (words[0] ?? '').slice('cpu'.length),
    busy: sumAt(words, 1, 2, 3, 6, 7),
    idle: sumAt(words, 4, 5),
    iowait: Number(words[5]),
    steal: Number(words[8]),
  }));

/** Parses a file in /proc/pressure. */
export const stalledUsIn = (text: string): number => Number(/^some .*total=(\d+)/.exec(text)?.[1]);

export interface DiskCounts {
  readonly disk: string;
  readonly requests: number;
  readonly readSectors: number;
  readonly writtenSectors: number;
  readonly readMs: number;
  readonly writeMs: number;
  readonly busyMs: number;
}

/** Parses /proc/diskstats, omitting devices that were never used. */
export const disksIn = (text: string): DiskCounts[] =>
  linesOf(text)
    .filter((line) => !/^ *\d+ +\d+ \S+ 0 0 0 0 0 /.test(line))
    .map(wordsOf)
    .map((words) => ({
      disk: words[2] ?? '',
      requests: sumAt(words, 3, 7),
      readSectors: Number(words[5]),
      writtenSectors: Number(words[9]),
      readMs: Number(words[6]),
      writeMs: Number(words[10]),
      busyMs: Number(words[12]),
    }));

export interface InterfaceCounts {
  readonly name: string;
  readonly inBytes: number;
  readonly outBytes: number;
  readonly drops: number;
}

/** Parses /proc/net/dev. */
export const interfacesIn = (text: string): InterfaceCounts[] =>
  linesOf(text)
    .slice(2)
    .map((line) => wordsOf(line.replace(':', ' ')))
    .map((words) => ({ name: words[0] ?? '', inBytes: Number(words[1]), outBytes: Number(words[9]), drops: sumAt(words, 3, 4, 11, 12) }));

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

const unescaped = (path: string): string => path.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)));

/** Parses /proc/self/mountinfo. */
export const mountsIn = (text: string): Mount[] =>
  linesOf(text).map((line) => {
    const words = line.split(' ');
    const [, , device = '', root = '', path = '', access = ''] = words;
    const [type = '', , options = ''] = words.slice(words.indexOf('-') + 1);
    return { device, root: unescaped(root), path: unescaped(path), type, isReadOnly: /^ro\b/.test(access), options: options.split(',') };
  });

export interface ProcessCounts {
  readonly busyTicks: number;
  readonly threads: number;
  /** Start time, in ticks since boot. */
  readonly startTicks: number;
}

/** Parses /proc/PID/stat, where the name may contain spaces and parentheses. Returns null for a process that has exited. */
export function processIn(text: string): ProcessCounts | null {
  const words = text.slice(text.lastIndexOf(')') + 2).split(' ', 20);
  if (words.length < 20 || words[0] === 'Z' || words[0] === 'X') return null;
  return { busyTicks: sumAt(words, 11, 12), threads: Number(words[17]), startTicks: Number(words[19]) };
}
