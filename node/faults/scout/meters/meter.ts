// Types and helpers shared by all meters. A meter is called once per second and reports its readings. An unknown value,
// such as a file that this kernel lacks or the first reading of a counter, is NaN, which propagates through arithmetic
// and is never recorded.

import type { HostCounter, HostLevel } from '../../../stats/metrics/host-metrics.ts';
import type { Tags } from '../../../stats/stats-types.ts';

export interface MeterReadings {
  /** Time since the previous sample. */
  readonly elapsedMs: number;
  level(metric: HostLevel, value: number, tags?: Tags): void;
  count(metric: HostCounter, amount: number, tags?: Tags): void;
  /** Returns the increase of the kernel counter with this key since the previous sample. */
  delta(key: string, value: number): number;
  /** Registers background work whose result a later sample reports. The promise must not reject. */
  runInBackground(work: Promise<void>): void;
}

export type Meter = (readings: MeterReadings) => void;

/** Reports to the host's operator that something cannot be measured. Each distinct message is shown once. */
export type ReportMeterError = (message: string) => void;

/** Access to /proc and /sys. No method throws or waits for a device. */
export interface KernelReader {
  /** Returns '' if the file cannot be read. */
  read(path: string): string;
  /** Returns the used fraction of a local file system. */
  usedFraction(mount: string): number;
  descriptorCount(pid: number): number;
}

const WRAP = 2 ** 32;
/** One second of traffic on a 2 Gbit/s link. A larger value would mistake more resets for wraparounds. */
const WRAPPED_GROWTH_MAX = 2 ** 28;

/**
 * Returns the increase of a counter. Some counters still have 32 bits and wrap around. Any other decrease is a reset
 * from an unknown value, and yields NaN.
 */
export function counterIncrease(previous: number, current: number): number {
  if (current >= previous) return current - previous;
  const wrapped = current + WRAP - previous;
  return previous < WRAP && wrapped <= WRAPPED_GROWTH_MAX ? wrapped : Number.NaN;
}

/** Clamped to [0, 1], because the kernel's clock and ours are not read at the same instant. */
export const clampedRatio = (part: number, total: number): number => (total > 0 ? Math.min(1, Math.max(0, part / total)) : Number.NaN);

/**
 * Limits series cardinality: the first `countMax` names get series permanently. On a container host, interfaces are
 * created and removed constantly.
 */
export function createSeriesLimiter(noun: string, countMax: number, reportError: ReportMeterError): (name: string) => boolean {
  const tracked = new Set<string>();
  return (name) => {
    if (tracked.size < countMax) tracked.add(name);
    if (!tracked.has(name)) reportError(`this host has more than ${countMax} ${noun}: the rest get no separate series`);
    return tracked.has(name);
  };
}
