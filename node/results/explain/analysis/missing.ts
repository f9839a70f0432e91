// Describes what a report lacks, with times where they are known: missing or unreadable windows, windows of another
// run, wrong clocks, and data beyond a limit. The window reader records the data problems, and the summary has the
// gaps.

import { highestNumber } from '../../../base/number-set.ts';
import type { Window } from '../../../stats/stats-types.ts';
import { formatBytes, formatCount, formatElapsed, plural } from '../../../stats/units.ts';
import { type Aggregate, hasWindow } from '../../measure/aggregate.ts';
import { windowCountOf } from '../../measure/sections/run.ts';
import type { MissingData } from '../../schemas/analysis-types.ts';
import type { IntegritySummary, Summary } from '../../schemas/summary-types.ts';

export interface DataProblems {
  /** Bytes that belong to no valid record. */
  damagedBytes: number;
  /** Numbers of unreadable windows, and of windows from another run. */
  unreadable: number;
  foreign: number;
  /** For each node, the number of windows with load at a time when the run had none. */
  readonly untimely: Map<string, number>;
  /** For each node, the largest jump in swarm time between the end of a window and the start of the next. */
  readonly leaps: Map<string, { readonly atMs: number; readonly byMs: number }>;
  /** For each node and window number, the end time of a window without a successor. Gaps begin at these times. */
  readonly ends: Map<string, Map<number, number>>;
}

/** Regular corrections of swarm time are smaller than this. */
export const CLOCK_SLACK_MS = 2000;
const ENTRIES_MAX = 200;

export const createDataProblems = (): DataProblems => ({
  damagedBytes: 0,
  unreadable: 0,
  foreign: 0,
  untimely: new Map(),
  leaps: new Map(),
  ends: new Map(),
});

export const hasClockProblems = ({ untimely, leaps }: DataProblems): boolean => untimely.size + leaps.size > 0;

/** Call this only for windows with load, because a node can still be using its own clock before the load. */
export function recordWindowTimes(flaws: DataProblems, aggregate: Aggregate, node: string, { number, startMs, durationMs }: Window): void {
  const ends = flaws.ends.getOrInsertComputed(node, () => new Map<number, number>());
  const atMs = ends.get(number - 1) ?? startMs;
  const byMs = startMs - atMs;
  if (Math.abs(byMs) > Math.abs(flaws.leaps.get(node)?.byMs ?? CLOCK_SLACK_MS)) flaws.leaps.set(node, { atMs, byMs });
  ends.delete(number - 1);
  if (!hasWindow(aggregate, node, number + 1)) ends.set(number, startMs + durationMs);
}

export interface RunForAnalysis {
  readonly summary: Summary;
  readonly aggregate: Aggregate;
  readonly flaws: DataProblems;
  /** Describes what is wrong with facts.json or summary.json, and what replaces it; null if both are intact. */
  readonly factsFlaw: string | null;
  readonly t0SwarmMs: number;
}

const withoutTime = (text: string): MissingData => ({ text, fromMs: null, toMs: null });

function gapOf(
  { summary, aggregate, flaws, t0SwarmMs }: RunForAnalysis,
  { node, name, from, seconds, isPart }: IntegritySummary['gaps'][number],
): MissingData {
  const length = seconds === null ? 'from its last window on' : `for ${formatElapsed(seconds * 1000)}`;
  const text = `${isPart ? 'some' : 'the'} measurements of ${name} are missing ${length}`;
  const totals = aggregate.nodes.get(node);
  if (totals === undefined || summary.run.durationMs === 0) return withoutTime(text);
  const startMs = flaws.ends.get(node)?.get(from - 1) ?? totals.newestStartMs + (from - highestNumber(totals.numbers)) * 1000;
  const fromMs = Math.round(startMs - t0SwarmMs);
  return { text, fromMs, toMs: seconds === null ? null : fromMs + seconds * 1000 };
}

/** Returns the problems with the stored files, which the summary does not report. */
export function describeDataProblems({ summary, aggregate, flaws, factsFlaw, t0SwarmMs }: RunForAnalysis): MissingData[] {
  const nameOf = (node: string): string => summary.nodes.find((entry) => entry.node === node)?.name ?? node;
  const { damagedBytes, unreadable, foreign, untimely, leaps } = flaws;
  const windows = windowCountOf(aggregate);
  const texts = [
    factsFlaw !== null && factsFlaw,
    windows !== summary.integrity.windows &&
      `the stored summary covers ${plural(summary.integrity.windows, 'window')}, but the charts show the ${formatCount(windows)} that this copy of the run has`,
    damagedBytes > 0 && `${formatBytes(damagedBytes)} of the stored windows are corrupt or truncated`,
    unreadable > 0 && `${unreadable} windows could not be read`,
    foreign > 0 && `ignored because they belong to another run: ${plural(foreign, 'window')}`,
    ...[...untimely]
      .sort()
      .map(
        ([node, count]) =>
          `the clock of ${nameOf(node)} was wrong for ${formatElapsed(count * 1000)}: that data is in the totals, but not in the charts`,
      ),
  ];
  const jumps = [...leaps].sort().map(([node, { atMs, byMs }]) => ({
    text: `the clock of ${nameOf(node)} jumped ${byMs > 0 ? 'ahead' : 'back'} by ${formatElapsed(Math.abs(byMs))}`,
    fromMs: Math.round(atMs + Math.min(0, byMs) - t0SwarmMs),
    toMs: Math.round(atMs + Math.max(0, byMs) - t0SwarmMs),
  }));
  return [...texts.filter((text) => text !== false).map(withoutTime), ...jumps];
}

export function missingDataOf(run: RunForAnalysis): MissingData[] {
  const { integrity, artifacts, run: runInfo } = run.summary;
  const texts = [
    runInfo.madeAloneBy !== undefined && `these are only the measurements of ${runInfo.madeAloneBy}`,
    integrity.overflow.timeline > 0 && 'the run has more metrics and groups than the timeline keeps: some have totals only',
    integrity.windowsTainted > run.aggregate.tainted.length &&
      `only ${plural(run.aggregate.tainted.length, 'tainted window')} are shown on the timeline`,
  ];
  const entries = [
    ...texts.filter((text) => text !== false).map(withoutTime),
    ...describeDataProblems(run),
    ...integrity.gaps.map((gap) => gapOf(run, gap)),
    ...(artifacts?.gaps ?? []).map(({ name, what, detail }) => withoutTime(`artifacts of ${name}, ${what}: ${detail}`)),
  ];
  const moreCount = entries.length - ENTRIES_MAX;
  return moreCount > 0 ? [...entries.slice(0, ENTRIES_MAX), withoutTime(`and ${plural(moreCount, 'more gap')}`)] : entries;
}
