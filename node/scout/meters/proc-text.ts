// The texts of /proc and of cgroups as numbers: proc(5), and iostats.rst and psi.rst of the kernel's documentation. Pure.
// What a text lacks is NaN or left out, since kernels differ and a file may be hidden in a container.

import { sumOf } from './meter.ts';

const wordsOf = (line: string): string[] => line.trim().split(/\s+/);
const linesOf = (text: string): string[] => text.split('\n').filter((line) => line !== '');
const sumAt = (words: readonly string[], ...columns: number[]): number => sumOf(columns.map((column) => Number(words[column])));

/** The number after `start` in the line that begins so: 'MemTotal:', 'pswpin '. */
export function numberAfter(text: string, start: string): number {
  const at = text.startsWith(start) ? 0 : text.indexOf(`\n${start}`) + 1;
  return text.startsWith(start, at) ? Number.parseFloat(text.slice(at + start.length)) : Number.NaN;
}

export interface CoreTicks {
  /** Empty for all together. */
  readonly core: string;
  readonly busy: number;
  /** With `iowait`, which alone may fall. */
  readonly idle: number;
  readonly iowait: number;
  readonly steal: number;
}

/** /proc/stat. The time of guests is part of the first two columns already. */
export const coresIn = (text: string): CoreTicks[] =>
  (text.match(/^cpu.*/gm) ?? []).map(wordsOf).map((words) => ({
    core: (words[0] ?? '').slice('cpu'.length),
    busy: sumAt(words, 1, 2, 3, 6, 7),
    idle: sumAt(words, 4, 5),
    iowait: Number(words[5]),
    steal: Number(words[8]),
  }));

/** A file of /proc/pressure. */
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

/** /proc/diskstats, without devices that were never used. */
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

/** /proc/net/dev */
export const interfacesIn = (text: string): InterfaceCounts[] =>
  linesOf(text)
    .slice(2)
    .map((line) => wordsOf(line.replace(':', ' ')))
    .map((words) => ({ name: words[0] ?? '', inBytes: Number(words[1]), outBytes: Number(words[9]), drops: sumAt(words, 3, 4, 11, 12) }));

/** /proc/net/snmp and netstat, where a protocol has a line of names and one of values: the sum of these counters. */
export function protocolCount(text: string, protocol: string, ...counters: string[]): number {
  const lines = text.split('\n').filter((line) => line.startsWith(`${protocol}:`));
  const [names = [], values = []] = lines.map((line) => line.split(' '));
  return sumAt(values, ...counters.map((counter) => names.indexOf(counter)));
}

export interface Mount {
  readonly device: string;
  /** The folder of the file system that is mounted. */
  readonly root: string;
  readonly path: string;
  readonly type: string;
  readonly isReadOnly: boolean;
  /** Those of the file system. */
  readonly options: readonly string[];
}

const unescaped = (path: string): string => path.replace(/\\([0-7]{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8)));

/** /proc/self/mountinfo */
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
  /** Since the host's start. */
  readonly startTicks: number;
}

/** /proc/PID/stat, in which the name may hold blanks and brackets. Null of a process that has ended. */
export function processIn(text: string): ProcessCounts | null {
  const words = text.slice(text.lastIndexOf(')') + 2).split(' ', 20);
  if (words.length < 20 || words[0] === 'Z' || words[0] === 'X') return null;
  return { busyTicks: sumAt(words, 11, 12), threads: Number(words[17]), startTicks: Number(words[19]) };
}
