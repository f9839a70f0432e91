// Helpers for comparing two runs: they pair the requests, check whether both runs applied the same load, and order the
// runs.

import { formatElapsed } from '../../../stats/units.ts';
import { rowsWithBlocks } from '../../measure/request-tally.ts';
import { planIdentityOf } from '../../schemas/plan-identity.ts';
import type { RequestSummary, Summary } from '../../schemas/summary-types.ts';

/** The same request in both runs. An element is undefined if that run did not make the request. */
export type RequestPair = readonly [first: RequestSummary | undefined, second: RequestSummary | undefined];

const keyOf = ({ type, name }: RequestSummary): string => `${type}\u001f${name}`;

/** Returns the rows over all groups, without the "others" row, which covers different requests in each run. */
const namedRows = ({ requests }: Summary): RequestSummary[] =>
  rowsWithBlocks(requests).filter(({ group, type, count }) => group === null && type !== '' && count > 0);

/** Returns the pairs in the order of the second run. */
export function requestPairs(first: Summary, second: Summary): RequestPair[] {
  const before = new Map(namedRows(first).map((row) => [keyOf(row), row]));
  const after = new Map(namedRows(second).map((row) => [keyOf(row), row]));
  return [...new Set([...after.keys(), ...before.keys()])].map((key) => [before.get(key), after.get(key)]);
}

/** Two runs count as equally long above this ratio of their durations, because the end of a run is only detected to the second. */
const DURATION_RATIO_MIN = 0.95;

/**
 * Returns true if both runs planned the same number of endpoints at the same times. The sample times of the curves
 * depend on the run's duration, so neighboring samples also match. The plan hash is not suitable: it includes
 * thresholds and descriptions, but not operator commands.
 */
function hadSamePlan(first: Summary, second: Summary): boolean {
  const current = first.load.curve;
  const other = second.load.curve;
  const mayBeSameScenario = planIdentityOf(first, second) !== 'different';
  if (current.planned.length === 0 || other.planned.length === 0) return mayBeSameScenario;
  const kindsOf = ({ load }: Summary): string => load.groups.map(({ group, type }) => `${group} ${type}`).join('\u001f');
  const tolerance = Math.max(1, ...current.planned) / 100;
  // Two runs can record the same plan at different resolutions, of which the coarsest for a short run is one second.
  const radius = mayBeSameScenario ? Math.max(1, Math.ceil(1000 / other.stepMs)) : 1;
  return (
    kindsOf(first) === kindsOf(second) &&
    current.planned.every((level, sample) => {
      const index = Math.floor(((sample + 0.5) * current.stepMs) / other.stepMs);
      const neighbors = Array.from({ length: 2 * radius + 1 }, (_, offset) => other.planned[index - radius + offset] ?? 0);
      return level >= Math.min(...neighbors) - tolerance && level <= Math.max(...neighbors) + tolerance;
    })
  );
}

/** Compares the load of each group in two equally long runs. Their total curves can match even if the groups differ. */
const hadSameGroups = (first: Summary, second: Summary): boolean =>
  first.load.groups.every(({ livesDue, activePeakPlanned }, index) => {
    const other = second.load.groups[index];
    return other?.livesDue === livesDue && other.activePeakPlanned === activePeakPlanned;
  });

/** Returns null if both runs applied the same load. */
export function planWarning(first: Summary, second: Summary): string | null {
  const lengths = [first, second].map(({ run }) => run.durationMs);
  const isAlike = (spansMs: readonly number[]): boolean => Math.min(...spansMs) >= Math.max(...spansMs) * DURATION_RATIO_MIN;
  // A run ends with its last endpoint, so a slower target takes longer for the same complete plan.
  const areComplete = first.run.end === 'completed' && second.run.end === 'completed';
  const isSameLength = isAlike(lengths) || (areComplete && isAlike([first, second].map(({ run }) => run.plannedDurationMs)));
  if (!hadSamePlan(first, second) || (isSameLength && !hadSameGroups(first, second)))
    return 'the plans differ: these runs did not apply the same load';
  if (isSameLength) return null;
  return `the load lasted ${lengths.map(formatElapsed).join(' in one run and ')} in the other: compare percentages and rates, not counts`;
}

export interface StoredSummary {
  /** Name of the run folder, which begins with the start time. */
  readonly id: string;
  readonly summary: Summary;
}

/** Orders two runs by start time, or by folder name if one of them never started. */
export function olderFirst(current: StoredSummary, other: StoredSummary): readonly [StoredSummary, StoredSummary] {
  const [left, right] = [current, other].map(({ summary }) => summary.run.startedWallMs);
  const isNewer = left == null || right == null || left === right ? current.id > other.id : left > right;
  return isNewer ? [other, current] : [current, other];
}
