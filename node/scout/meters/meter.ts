// What all meters share. A meter is asked once a second and says what it reads. What it cannot know (a file that this
// kernel lacks, the first look at a counter) is NaN: that spreads through arithmetic by itself, and never becomes a sample.

import type { HostCounter, HostLevel } from '../../report/host-metrics.ts';
import type { Tags } from '../../report/stats-types.ts';

export interface Readings {
  /** Since the last look. */
  readonly elapsedMs: number;
  level(metric: HostLevel, value: number, tags?: Tags): void;
  count(metric: HostCounter, amount: number, tags?: Tags): void;
  /** What the kernel's counter of this key grew by since the last look. */
  grown(key: string, value: number): number;
  /** Work for a later look, which never rejects. */
  meanwhile(work: Promise<void>): void;
}

export type Meter = (readings: Readings) => void;

/** Tells the person at the host what cannot be measured; the same sentence only once. */
export type Complain = (sentence: string) => void;

/** /proc and /sys. Nothing here throws or waits for a device. */
export interface Kernel {
  /** Empty when it cannot be read. */
  read(path: string): string;
  /** Share of a local file system that is full. */
  fullness(mount: string): number;
  descriptorCount(pid: number): number;
}

const WRAP = 2 ** 32;
/** A second of a link of 2 Gbit/s. With more, more resets would be taken for wraps. */
const WRAPPED_GROWTH_MAX = 2 ** 28;

/** Some counters have 32 bits also on today's kernels. One that fell otherwise was reset, at a value that nobody saw. */
export function growthOf(before: number, now: number): number {
  if (now >= before) return now - before;
  const wrapped = now + WRAP - before;
  return before < WRAP && wrapped <= WRAPPED_GROWTH_MAX ? wrapped : Number.NaN;
}

/** The kernel's clock and ours are not read at the same moment, so a part may seem larger than its whole. */
export const shareOf = (part: number, whole: number): number => (whole > 0 ? Math.min(1, Math.max(0, part / whole)) : Number.NaN);

export const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0);

/** The first `countMax` names that ask get series, for good: on a host of containers, interfaces come and go all day. */
export function createPlaces(what: string, countMax: number, complain: Complain): (name: string) => boolean {
  const placed = new Set<string>();
  return (name) => {
    if (placed.size < countMax) placed.add(name);
    if (!placed.has(name)) complain(`this host has more than ${countMax} ${what}: the others get no series of their own`);
    return placed.has(name);
  };
}
