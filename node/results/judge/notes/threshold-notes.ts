// Finds thresholds and stop conditions that did not do what their author probably meant.

import { metricsNamed, recordedNames } from '../../../stats/call-metric-aliases.ts';
import { explainObservedScale } from '../../../stats/percent-limit.ts';
import type { MetricDeclaration } from '../../../stats/stats-types.ts';
import type { Threshold } from '../../../stats/threshold-syntax.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { selectMetric } from '../../measure/aggregate-query.ts';
import type { ThresholdResult } from '../../schemas/summary-types.ts';

/** A counter without samples is 0, so a condition on one did guard the run. */
export function idleStopConditionNotes(
  aggregate: Aggregate,
  conditions: readonly Threshold[],
  metrics: readonly MetricDeclaration[],
): string[] {
  return conditions.flatMap(({ metric, tags, selectorText, expressionText }) => {
    if (selectMetric(aggregate, metric, tags, [metric, ...recordedNames(metric, metrics)]) !== null) return [];
    const isCounter = metricsNamed(metric, metrics)[0]?.kind === 'counter';
    const effect = isCounter ? 'so its count was always 0' : 'so it could not have stopped the run';
    return `the stop condition ${selectorText} ${expressionText} selected no samples, ${effect}`;
  });
}

export function guessedScaleNotes(
  thresholds: readonly Threshold[],
  results: readonly ThresholdResult[],
  metrics: readonly MetricDeclaration[],
): string[] {
  return thresholds.flatMap((threshold, index) => {
    const [metric] = metricsNamed(threshold.metric, metrics);
    const explanation = metric && !threshold.isK6 ? explainObservedScale(metric, threshold, results[index]!.limit) : null;
    return explanation === null ? [] : `the threshold ${threshold.selectorText} ${threshold.expressionText} ${explanation}`;
  });
}
