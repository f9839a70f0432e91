// What two runs have in common, for whoever lays them side by side: which requests belong together, and whether the runs
// can be compared at all. Pure: the console's page takes it to the browser.

import type { RequestSummary, Summary } from '../summary-types.ts';
import { formatDuration } from '../units.ts';

/** The same request of both runs; undefined = that run did not make it. */
export type RequestPair = readonly [first: RequestSummary | undefined, second: RequestSummary | undefined];

const keyOf = ({ type, name }: RequestSummary): string => `${type}\u001f${name}`;

/** Of all groups; what stands for several requests is not the same ones in both runs. */
const wholeRows = ({ requests }: Summary): RequestSummary[] =>
  (requests?.rows ?? []).filter(({ group, type }) => group === null && type !== '');

/** In the second run's order, which is the one that people ask about. Runs of earlier versions know no requests. */
export function requestPairs(first: Summary, second: Summary): RequestPair[] {
  const before = new Map(wholeRows(first).map((row) => [keyOf(row), row]));
  const after = new Map(wholeRows(second).map((row) => [keyOf(row), row]));
  return [...new Set([...after.keys(), ...before.keys()])].map((key) => [before.get(key), after.get(key)]);
}

/** Below this, two runs of one plan are equally long: ends are told and noticed by the second. */
const LENGTH_SHARE_MIN = 0.95;

/**
 * Whether both runs were to have the same number of endpoints at the same times. The curves are samples at moments that
 * depend on the length of the run, so a value may also be that of a moment beside it. The hash of the plan does not
 * tell: it is also of thresholds and descriptions, and not of what an operator ordered.
 */
function hadSamePlan(first: Summary, second: Summary): boolean {
  const one = first.load.curve;
  const other = second.load.curve;
  if (one.planned.length === 0 || other.planned.length === 0) return first.run.planHash === second.run.planHash;
  const kindsOf = ({ load }: Summary): string => load.groups.map(({ group, type }) => `${group} ${type}`).join('\u001f');
  const tolerance = Math.max(1, ...one.planned) / 100;
  // Releases record the same plan at different resolutions, of which the coarsest for a short run is one second.
  const reach = first.run.planHash === second.run.planHash ? Math.max(1, Math.ceil(1000 / other.stepMs)) : 1;
  return (
    kindsOf(first) === kindsOf(second) &&
    one.planned.every((level, sample) => {
      const at = Math.floor(((sample + 0.5) * one.stepMs) / other.stepMs);
      const near = Array.from({ length: 2 * reach + 1 }, (_, offset) => other.planned[at - reach + offset] ?? 0);
      return level >= Math.min(...near) - tolerance && level <= Math.max(...near) + tolerance;
    })
  );
}

/** Which groups got another load than in the other run, where both were equally long: their curves together may be alike. */
const hadSameGroups = (first: Summary, second: Summary): boolean =>
  first.load.groups.every(({ livesDue, activePeakPlanned }, index) => {
    const other = second.load.groups[index];
    return other?.livesDue === livesDue && other.activePeakPlanned === activePeakPlanned;
  });

/** Null = both had the same load. */
export function planWarning(first: Summary, second: Summary): string | null {
  const lengths = [first, second].map(({ run }) => run.durationMs);
  const isSameLength = Math.min(...lengths) >= Math.max(...lengths) * LENGTH_SHARE_MIN;
  if (!hadSamePlan(first, second) || (isSameLength && !hadSameGroups(first, second)))
    return 'the plans differ: these runs did not put the same load on';
  if (isSameLength) return null;
  return `the load lasted ${lengths.map(formatDuration).join(' in one run and ')} in the other: compare shares and rates, not counts`;
}

export interface StoredSummary {
  /** Name of the run folder, which begins with the start time. */
  readonly id: string;
  readonly summary: Summary;
}

/** Orders two runs by start time, or by folder name if one of them never started. */
export function olderFirst(one: StoredSummary, other: StoredSummary): readonly [StoredSummary, StoredSummary] {
  const [left, right] = [one, other].map(({ summary }) => summary.run.startedWallMs);
  const isNewer = left == null || right == null || left === right ? one.id > other.id : left > right;
  return isNewer ? [other, one] : [one, other];
}
