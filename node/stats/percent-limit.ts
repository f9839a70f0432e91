// Interprets a threshold limit above 1 that has no `%`, on a metric whose unit is percent. Such metrics are recorded as
// fractions, so `rate<5` can only mean 5%. The number is ambiguous on metrics that can exceed 1 (`max<1.2` on a bit
// rate) and on those whose scale an external program chooses. A limit that is written with `%` is never reinterpreted.

import type { MetricDeclaration } from './stats-types.ts';
import type { ThresholdExpression } from './threshold-syntax.ts';

type Metric = Pick<MetricDeclaration, 'kind' | 'unit' | 'percentScale'>;

/** On a metric near 100%, "less than 9%" would fail every healthy run, and so would "more than twice". */
const FACTOR_BELOW = { upperLimit: 10, lowerLimit: 2 };
/**
 * A program that reports a value above this may count from 0 to 100. It may also report fractions that far exceed the
 * limit, so the stricter reading applies: a lower limit is the plain number, and an upper limit stays a percentage.
 */
const FRACTION_MAX = 2;

function isBarePercent({ kind, unit }: Metric, expression: ThresholdExpression): boolean {
  const isPercent = kind === 'rate' || (unit === 'percent' && !(kind === 'trend' && expression.aggregation.name === 'count'));
  return isPercent && expression.unit === undefined && expression.limit > 1;
}

const isUpperLimit = ({ operator }: ThresholdExpression): boolean => operator.startsWith('<');

const isFactor = ({ percentScale }: Metric, expression: ThresholdExpression): boolean =>
  percentScale === 'factor' && expression.limit < (isUpperLimit(expression) ? FACTOR_BELOW.upperLimit : FACTOR_BELOW.lowerLimit);

/** Returns the limit in the scale of the metric's values. `observedMax` is the largest of them, or null without samples. */
export function effectiveLimit(metric: Metric, expression: ThresholdExpression, observedMax: number | null): number {
  const isOutOfHundred = metric.percentScale === 'unknown' && !isUpperLimit(expression) && (observedMax ?? 0) > FRACTION_MAX;
  const isLiteral = !isBarePercent(metric, expression) || isFactor(metric, expression) || isOutOfHundred;
  return isLiteral ? expression.limit : expression.limit / 100;
}

/** Explains for `validate` how such a limit is read; null for every other limit. */
export function explainLimit(metric: Metric, expression: ThresholdExpression): { message: string; hint: string } | null {
  if (!isBarePercent(metric, expression)) return null;
  const { limit } = expression;
  const asFactor = `${Number((limit * 100).toPrecision(12))}%`;
  if (isFactor(metric, expression)) return { message: `the limit is read as ${asFactor}`, hint: `write ${asFactor} to make that explicit` };
  if (metric.percentScale !== 'unknown')
    return { message: `the limit is read as ${limit}%`, hint: `write ${limit}% to make that explicit` };
  const exception = `, but as the plain number ${limit} if the program reports any value above ${FRACTION_MAX}`;
  return {
    message: `the limit is read as ${limit}%${isUpperLimit(expression) ? '' : exception}`,
    hint: `write ${limit}% if the program reports fractions (0.75 is 75%), or declare unit: count if it reports 0 to 100`,
  };
}

/** Explains for the summary how a limit was read whose scale depends on the data; null for every other limit. */
export function explainObservedScale(metric: Metric, expression: ThresholdExpression, effective: number): string | null {
  if (metric.percentScale !== 'unknown' || !isBarePercent(metric, expression) || isUpperLimit(expression)) return null;
  const { limit } = expression;
  const reading = effective === limit ? `the plain number ${limit}, because a value` : `${limit}%, because no value`;
  return `was read as ${reading} was above ${FRACTION_MAX}; write ${limit}% for fractions, or declare unit: count for values from 0 to 100`;
}
