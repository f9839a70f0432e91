// Shared benchmark helpers: the result type, the published rows, the machine description and the final JSON line. Each
// result is compared with a baseline from the same run and machine, so the ratio is meaningful where the absolute value
// is not. Whether the goal was reached is reported in the line, not in the exit code.

import { readFileSync } from 'node:fs';
import { arch, availableParallelism, cpus, freemem, loadavg, platform, release, totalmem } from 'node:os';
import { out } from '../node/adapters/terminal.ts';

export interface BenchOptions {
  /** Finishes in under 30 seconds, with a less precise result. */
  quick: boolean;
  /** The result replaces the stored one. */
  save?: boolean;
  /** The comma-separated rows to measure, and the number of rounds of each. */
  rows?: string;
  rounds?: number;
  /** For benchmarks with random trials: their number, their seed, and how many of them run at the same time. */
  trials?: number;
  seed?: number;
  concurrency?: number;
  minutes?: number;
  /** For `fault-safety`: comma-separated selections. */
  fault?: string;
  service?: string;
  interrupt?: string;
  /** For `conference-20k`: the size of the larger share, in place of a search for it. */
  meetings?: number;
  /** For `peers`: whether to install missing peers. */
  install?: boolean;
  /** For `latency-error`: whether to leave k6 out. */
  solo?: boolean;
  /** For `handover`: the dist folder of an earlier build to run instead. */
  before?: string;
  /** For `regression` and `jump-host`: the commit to compare with. */
  commit?: string;
  /** For `knee` and `planted-causes`: a folder in which to keep the runs, and one whose runs are scored again without load. */
  keep?: string;
  rescore?: string;
}

export interface BenchResult {
  figure: number;
  unit: string;
  /** The same quantity for the reference implementation in this run, or null if there is no fair comparison. */
  baseline: number | null;
  /** The goal, in `unit`, or as a ratio to the baseline if `reachIs` is 'ratio'. */
  reach: number;
  reachIs?: 'figure' | 'ratio';
  better: 'higher' | 'lower';
}

/** The exports of a file in tools/bench/. */
export interface BenchModule {
  /** One-line description of what is measured, and against what. */
  about: string;
  /** Time limit for the benchmark, if it needs more than 20 minutes. Beyond it, the benchmark counts as hung. */
  minutesMax?: number;
  /** The benchmark handles `--save` itself. */
  savesItself?: boolean;
  bench: (options: BenchOptions) => Promise<BenchResult>;
}

/** USER_HZ on every Linux that Node supports. */
export const TICKS_PER_S = 100;

/** Returns the user and system CPU seconds that a process has used (proc(5), stat). */
export const cpuSecondsOf = (pid: number): number => cpuSecondsAt(pid, 11);
/** The same for the children of the process that have ended. */
export const childCpuSecondsOf = (pid: number): number => cpuSecondsAt(pid, 13);

function cpuSecondsAt(pid: number, userField: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[userField]) + Number(fields[userField + 1])) / TICKS_PER_S;
}

const gibibyte = 1024 ** 3;

export function describeHardware(): string {
  const model = cpus()[0]?.model.trim() || 'unknown model';
  const system = `${platform()} ${release().replace(/[-+].*/, '')} ${arch()}`;
  return `${availableParallelism()} cores (${model}), ${(totalmem() / gibibyte).toFixed(0)} GiB, ${system}, Node ${process.version}`;
}

/** Describes the machine, including its load average, because a busy machine worsens every result. */
export function describeMachine(): string {
  const load = loadavg().map((each) => each.toFixed(1));
  return `${describeHardware()}, ${(freemem() / gibibyte).toFixed(0)} GiB free, load ${load.join(' ')}`;
}

/** One row of a benchmark's table in docs/benchmarks.md. */
export interface ResultRow {
  readonly measurement: string;
  readonly result: string;
  readonly baseline?: string | undefined;
  readonly ratio?: string | undefined;
  /** For a benchmark whose rows are saved separately: the name that `--rows` takes, and the number of rounds. */
  readonly part?: string;
  readonly rounds?: number;
  readonly isLowerBetter?: boolean | undefined;
}

/** Each benchmark has its own process, so these are the rows of one. */
export const publishedRows: ResultRow[] = [];

/** Prints a result, and adds it to the table that `--save` stores. */
export function publish(measurement: string, result: string, baseline?: string, ratio?: string): void {
  out(`${measurement}: ${result}${baseline === undefined ? '' : ` (${baseline})`}${ratio === undefined ? '' : `; ratio ${ratio}`}`);
  publishedRows.push({ measurement, result, baseline, ratio });
}

/** Formats a measured value with three significant digits. Whole numbers are kept, because they are usually counts. */
export const amount = (value: number, unit = ''): string =>
  `${value.toLocaleString('en', Number.isInteger(value) ? {} : { maximumSignificantDigits: 3 })} ${unit}`.trimEnd();

/** Rounds to four significant digits, because a shared machine gives no more precision. */
function rounded(value: number): number {
  return Number(value.toPrecision(4));
}

/** Returns the final JSON line. Throws if the result is not finite, which means that nothing was measured. */
export function resultLine(name: string, result: BenchResult): string {
  const { figure, unit, baseline, reach, better } = result;
  if (!Number.isFinite(figure)) throw new Error(`${name} measured ${figure} ${unit}`);
  const ratio = baseline === null || baseline === 0 ? null : figure / baseline;
  const compared = result.reachIs === 'ratio' ? ratio : figure;
  const isReached = compared !== null && (better === 'higher' ? compared >= reach : compared <= reach);
  return JSON.stringify({
    bench: name,
    figure: rounded(figure),
    unit,
    baseline: baseline === null ? null : rounded(baseline),
    ratio: ratio === null ? null : rounded(ratio),
    reach,
    ok: isReached,
  });
}

/** Returns the quantile at `fraction` (0 to 1), by nearest rank without interpolation. */
export function quantile(values: readonly number[], fraction: number): number {
  const sorted = [...values].sort((one, other) => one - other);
  return sorted[Math.min(sorted.length - 1, Math.max(0, Math.ceil(fraction * sorted.length) - 1))] ?? Number.NaN;
}
