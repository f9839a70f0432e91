// Compares the servers of two runs. Their values have a significance level of their own, so that adding a scout changes
// no verdict on a request, and they never decide a gate unless a budget names them (server-budgets.ts).

import { truncatedList } from '../../../stats/units.ts';
import { measuredMsOf } from '../../measure/sections/warm-up.ts';
import type { ConfidenceInterval } from './interval.ts';
import { statisticKey } from './profile.ts';
import { commonSelector, type SelectedSeries, type ServerRun, selectInRuns, serverLabel, serverSelectorsOf } from './server-selection.ts';
import { NEVER_RECOVERED } from './server-series.ts';
import {
  ignoredChangeOf,
  isLessBetter,
  SERVER_CHANGE_MIN,
  serverEstimate,
  serverInterval,
  serverStatisticsOf,
} from './server-statistics.ts';

type LabeledRun = ServerRun & { readonly label: string };

interface Rules {
  /** The significance level of all values together. */
  readonly alpha: number;
  /** The verdict is `same` if the whole interval lies within this relative change. */
  readonly sameMax: number;
  readonly isTainted: boolean;
}

const NAMES_SHOWN = 3;

function verdictOf(series: SelectedSeries, first: number, second: number, { low, high }: ConfidenceInterval, sameMax: number) {
  const ignored = ignoredChangeOf(series);
  const isRelevant = Math.abs(second - first) >= Math.max(ignored, Math.abs(first) * SERVER_CHANGE_MIN);
  // On a nearly idle server, the ignored CPU time or cost can be several times the value itself.
  const isRelative = series.costFactor !== undefined || series.metric === 'process_cpu';
  const sameWithin = Math.max(isRelative ? Math.min(ignored, Math.abs(first) * SERVER_CHANGE_MIN) : ignored, Math.abs(first) * sameMax);
  if (!isRelevant || (low <= 0 && high >= 0)) return Math.max(-low, high) <= sameWithin ? 'same' : 'cannot tell';
  if (!isLessBetter(series)) return 'changed';
  return low > 0 ? 'worse' : 'better';
}

function differenceOf(first: ServerRun, second: ServerRun, before: SelectedSeries, after: SelectedSeries, rules: Rules) {
  const [statistic] = serverStatisticsOf(after);
  const [left, right] = [serverEstimate(before, statistic, first), serverEstimate(after, statistic, second)];
  const name = serverLabel(after);
  const base = {
    key: statisticKey(name, statistic),
    of: 'metric',
    isServer: true,
    name,
    statistic,
    unit: after.unit,
    first: before.gap === undefined ? left.value : null,
    second: after.gap === undefined ? right.value : null,
    method: left.pulls === undefined || right.pulls === undefined ? 'counts' : 'windows',
  } as const;
  if (base.first === null || base.second === null) {
    const isLost = base.first !== null && after.gap === NEVER_RECOVERED && !rules.isTainted;
    return { ...base, ...(isLost && { gap: NEVER_RECOVERED }), interval: null, verdict: isLost ? 'worse' : 'cannot tell' } as const;
  }
  const [firstMs, secondMs] = [measuredMsOf(first.summary), measuredMsOf(second.summary)];
  const [durationMs, longerMs] = [Math.min(firstMs, secondMs), Math.max(firstMs, secondMs)];
  const intervalFor = (showsChange: boolean) => serverInterval(left, right, { alpha: rules.alpha, durationMs, showsChange });
  const changeInterval = intervalFor(true);
  const claimed = verdictOf(after, left.value, right.value, changeInterval, rules.sameMax);
  const { low, high } = claimed === 'same' ? intervalFor(false) : changeInterval;
  const verdict = verdictOf(after, left.value, right.value, { low, high }, rules.sameMax);
  // A longer run counts more events.
  const isUnfair = statistic === 'count' && verdict !== 'same' && longerMs > durationMs * (1 + rules.sameMax);
  const interval = { low: Math.min(left.value, right.value) < 0 ? low : Math.max(low, -left.value), high };
  return { ...base, interval, verdict: rules.isTainted || isUnfair ? 'cannot tell' : verdict } as const;
}

/** It has the form of a `Difference` of runs.ts. */
type ServerDifference = ReturnType<typeof differenceOf>;

function absenceNote({ label, servers = [] }: LabeledRun, names: readonly string[]): string[] {
  if (names.length === 0) return [];
  if (servers.length === 0) return [`${label} has no metrics of scouts, sources or faults, so the servers are not compared`];
  return [`${label} has no samples of ${truncatedList(names, NAMES_SHOWN)}`];
}

export function compareServers(first: LabeledRun, second: LabeledRun, rules: Rules): { differences: ServerDifference[]; notes: string[] } {
  const runs = [first, second];
  const selectors = runs.flatMap(serverSelectorsOf).map((selector) => commonSelector(selector, runs));
  const pairs = [...new Map(selectors.map((selector) => [serverLabel(selector), selector])).values()]
    .map((selector) => selectInRuns(runs, selector))
    .filter((pair) => pair.some((series) => series !== null && (series.max !== 0 || series.gap !== undefined)));
  const ownRules = { ...rules, alpha: rules.alpha / Math.max(1, pairs.length) };
  const absentFrom = (side: number): string[] => pairs.flatMap((pair) => (pair[side] ? [] : serverLabel(pair[1 - side]!)));
  return {
    differences: pairs.flatMap(([before, after]) => (before && after ? differenceOf(first, second, before, after, ownRules) : [])),
    notes: runs.flatMap((run, side) => absenceNote(run, absentFrom(side))),
  };
}
