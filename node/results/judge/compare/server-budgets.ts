// Looks up the values for a budget on a metric of scouts, monitoring sources or faults. A metric that the first run lacks is a
// usage error, which a gate reports before its run starts. One that the second run lacks, wholly or in large part, fails the budget.

import { ok, type Result } from '../../../base/errors.ts';
import { metricsNamed } from '../../../stats/call-metric-aliases.ts';
import { BUILTIN_METRICS } from '../../../stats/metrics/builtin-metrics.ts';
import { isFaultMetric } from '../../../stats/metrics/fault-metrics.ts';
import { isHostMetric } from '../../../stats/metrics/host-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import type { TypeMetrics } from '../../../stats/stats-types.ts';
import { truncatedList } from '../../../stats/units.ts';
import { measuredMsOf } from '../../measure/sections/warm-up.ts';
import { type Budget, budgetProblem } from './budget.ts';
import type { ConfidenceInterval } from './interval.ts';
import { statisticKey } from './profile.ts';
import { type SelectedSeries, type ServerRun, selectInRuns, serverLabel, withoutCostSuffix } from './server-selection.ts';
import { knownValues } from './server-series.ts';
import { serverEstimate, serverInterval, serverStatisticsOf } from './server-statistics.ts';
import type { BudgetEstimates } from './statistics.ts';

export interface ServerBudgetEstimates extends BudgetEstimates {
  /** Why a run has no value. */
  readonly gap?: string | undefined;
  readonly intervalAt?: (alpha: number, showsChange: boolean) => ConfidenceInterval;
}

/** The second run needs this fraction of the first one's coverage. A scout that is lost, or a process that dies, looks thrifty. */
const COVERAGE_MIN = 0.75;
const NAMES_SHOWN = 5;

/** A metric of the load with the same name takes precedence, unless the budget has the tag `source`. */
export function isServerBudget({ metric, tags }: Budget, runs: readonly ServerRun[], types: readonly TypeMetrics[]): boolean {
  const names = [metric, withoutCostSuffix(metric)];
  const isMeasured = runs.some(({ servers }) => servers?.some((series) => names.includes(series.metric)));
  if (isMeasured && tags.source !== undefined) return true;
  const recorded = runs.flatMap(({ summary }) => summary.categories.flatMap(({ metrics }) => metrics));
  const declared = [...BUILTIN_METRICS, ...types.flatMap(({ metrics }) => metrics)];
  if (recorded.some((entry) => entry.metric === metric) || metricsNamed(metric, declared).length > 0) return false;
  return isMeasured || names.some((name) => isHostMetric(name) || isFaultMetric(name));
}

/** Says which series the user could have meant. */
export function serverSeriesHint(metric: string, { servers = [] }: Pick<ServerRun, 'servers'>): string {
  const namesakes = servers.filter((series) => series.metric === withoutCostSuffix(metric)).map(serverLabel);
  if (namesakes.length > 0) return `the series are ${truncatedList(namesakes, NAMES_SHOWN)}`;
  if (servers.length > 0) return `the metrics are ${[...new Set(servers.map((series) => series.metric))].join(', ')}`;
  return 'use a run with scouts, sources or faults; if a baseline lacks their metrics, save it again';
}

/** Returns the number of series, each weighted by the fraction of the run in which it has samples. */
const coverageOf = ({ parts }: SelectedSeries): number =>
  sum(parts.map(({ curve }) => (curve === undefined ? 1 : knownValues(curve).length / curve.length)));

export function serverBudgetEstimates(budget: Budget, first: ServerRun, second: ServerRun): Result<ServerBudgetEstimates> {
  const { metric, aggregation, selectorText, changeUnit } = budget;
  const [before = null, after = null] = selectInRuns([first, second], budget);
  if (before === null) return budgetProblem(`the first run has no samples of ${selectorText}`, serverSeriesHint(metric, first));
  const statistics = serverStatisticsOf(before);
  const statistic = statistics.find((name) => name === aggregation.name);
  if (statistic === undefined)
    return budgetProblem(`${selectorText} cannot be compared by this statistic`, `use ${statistics.join(' or ')}`);
  if (changeUnit !== undefined && changeUnit !== before.unit)
    return budgetProblem(`${metric} is not measured in ${changeUnit}`, 'write a percentage, or the number alone');
  const isIncomplete = after !== null && coverageOf(after) < COVERAGE_MIN * coverageOf(before);
  const afterGap = after?.gap ?? (isIncomplete ? 'fewer hosts or seconds were measured than in the first run' : undefined);
  const left = before.gap === undefined ? serverEstimate(before, statistic, first) : null;
  const right = after !== null && afterGap === undefined ? serverEstimate(after, statistic, second) : null;
  const subject = after?.parts.length === 1 ? serverLabel({ metric, tags: after.parts[0]!.tags }) : serverLabel(budget);
  const durationMs = Math.min(measuredMsOf(first.summary), measuredMsOf(second.summary));
  return ok({
    kind: before.kind === 'rate' ? 'rate' : 'trend',
    unit: before.unit,
    key: statisticKey(subject, statistic),
    before: left,
    after: right,
    gap: before.gap === undefined ? afterGap : `${before.gap} in the first run`,
    ...(left && right && { intervalAt: (alpha, showsChange) => serverInterval(left, right, { alpha, durationMs, showsChange }) }),
  });
}
