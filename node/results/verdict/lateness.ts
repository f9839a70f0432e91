// Decides whether the generator's lateness was too brief to cost the target its planned load. Lateness only makes the
// measurements worse, so a run that passes with such seconds included would also have passed without them.

import { sum } from '../../stats/numbers.ts';
import type { Aggregate, TaintedWindow } from '../aggregate/aggregate.ts';
import { outagesOf } from '../aggregate/outages.ts';
import type { SummaryFacts } from '../aggregate/summary-facts.ts';
import { REVISION, revisionOf } from '../schemas/revision.ts';
import { LATENESS, mostFrequentTaintCause, TAINT_CAUSES, type TaintCause } from '../schemas/taint-causes.ts';
import { VERDICT_LIMITS } from './limits.ts';

const WINDOW_MS = 1000;

/** A worker without spare CPU time also sends fewer requests, which no delay shows. */
const CPU_SHORTAGES: readonly string[] = [LATENESS.cpuLimit, TAINT_CAUSES.throttled.reason];
const CAUSES_OF_LATENESS = ['throttled', 'other-programs', 'saturated', 'burst', 'paused', 'cpu-steal'] as const;
/** Every other reason means that packets, checks or samples were lost. */
const LATENESS_REASONS: ReadonlySet<string> = new Set([
  ...Object.values(LATENESS),
  ...CAUSES_OF_LATENESS.map((cause) => TAINT_CAUSES[cause].reason),
]);

/** Nodes also close windows while they start and after the load. */
function taintedUnderLoad({ tainted }: Aggregate, { t0SwarmMs, endSwarmMs }: SummaryFacts): TaintedWindow[] {
  if (t0SwarmMs === null || endSwarmMs === null) return [];
  return tainted.filter(
    ({ startMs, durationMs = WINDOW_MS, hasLoad }) => hasLoad || (startMs + durationMs > t0SwarmMs && startMs < endSwarmMs),
  );
}

/** Returns the time in which the window's node may not have generated its load. */
function lostMsOf({ reasons, durationMs = WINDOW_MS, delayMs = 0 }: TaintedWindow): number {
  return reasons.some((reason) => CPU_SHORTAGES.includes(reason)) ? Math.max(durationMs, delayMs) : delayMs;
}

/** Returns the longest time for which one node was late without a break. */
function longestPeriodMs(windows: readonly TaintedWindow[]): number {
  const periodMsByEnd = new Map<string, number>();
  let longestMs = 0;
  for (const { node, number, durationMs = WINDOW_MS } of windows.toSorted((left, right) => left.number - right.number)) {
    const periodMs = durationMs + (periodMsByEnd.get(`${node} ${number - 1}`) ?? 0);
    periodMsByEnd.set(`${node} ${number}`, periodMs);
    longestMs = Math.max(longestMs, periodMs);
  }
  return longestMs;
}

/** Failures in late seconds do not count toward an outage, so those seconds could hide one that lasts until the end. */
function mayEndInOutage(aggregate: Aggregate, facts: SummaryFacts): boolean {
  const outages = outagesOf({ ...aggregate, tainted: [] }, facts);
  return outages.values().some((ofGroup) => ofGroup.at(-1)?.toMs === null);
}

export function wasOnlyBrieflyLate(aggregate: Aggregate, facts: SummaryFacts): boolean {
  if (revisionOf(facts) < REVISION.generatorIndependence || facts.isTaintStrict === true) return false;
  const windows = taintedUnderLoad(aggregate, facts);
  const areAllKnown = aggregate.tainted.length === aggregate.taintedCount;
  const isOnlyLateness = windows.every(({ reasons }) => reasons.every((reason) => LATENESS_REASONS.has(reason)));
  if (windows.length === 0 || !areAllKnown || !isOnlyLateness) return false;
  const loadWindows = sum([...aggregate.nodes.values()].map((totals) => totals.loadWindows));
  return (
    windows.length <= loadWindows * VERDICT_LIMITS.lateFractionMax &&
    // Windows are a few milliseconds longer or shorter than a second.
    Math.round(longestPeriodMs(windows) / WINDOW_MS) * WINDOW_MS <= VERDICT_LIMITS.latePeriodMsMax &&
    sum(windows.map(lostMsOf)) <= loadWindows * WINDOW_MS * VERDICT_LIMITS.missingLoadFractionMax &&
    !mayEndInOutage(aggregate, facts)
  );
}

/** Returns the cause that the nodes measured most often. What slowed their start does not explain anything under load. */
export function taintCauseOfRun(aggregate: Aggregate, facts: SummaryFacts): TaintCause | undefined {
  if (revisionOf(facts) < REVISION.generatorIndependence) return mostFrequentTaintCause(Object.fromEntries(aggregate.taintedReasons));
  const windowsByReason: Record<string, number> = {};
  for (const reason of taintedUnderLoad(aggregate, facts).flatMap(({ reasons }) => reasons))
    windowsByReason[reason] = (windowsByReason[reason] ?? 0) + 1;
  return mostFrequentTaintCause(windowsByReason);
}
