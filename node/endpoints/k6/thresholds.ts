// Converts `options.thresholds` of a k6 script. k6 has already validated them against the script's metrics. Its selectors
// differ from a scenario's: a value ends only at a comma, and may contain braces.

import { parseDuration } from '../../base/duration.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { MetricKind } from '../../stats/stats-types.ts';
import { parseExpression, satisfiesThreshold, type Threshold } from '../../stats/threshold-syntax.ts';
import { metricNameOf, tagNameOf } from './metrics.ts';

type K6Threshold = string | { readonly threshold: string; readonly abortOnFail?: boolean; readonly delayAbortEval?: string | null };
export type K6Thresholds = Readonly<Record<string, readonly K6Threshold[] | null>>;

const unquoted = (text: string): string => text.trim().replace(/^['"]+|['"]+$/g, '');

function selectorOf(text: string): Pick<Threshold, 'metric' | 'tags'> {
  const [, name = '', inner] = /^([^{]*)(?:\{(.*)\})?/s.exec(text) ?? [];
  const tags = (inner?.split(',') ?? []).map((pair) => {
    const [tag = '', ...value] = pair.split(':');
    return [tagNameOf(unquoted(tag)), unquoted(value.join(':'))];
  });
  return { metric: metricNameOf(name.trim()), tags: Object.fromEntries(tags) };
}

/** A trend counts a negative value as 0. That only makes an upper limit above 0 stricter. */
export const needsNegativeValues = ({ aggregation, operator, limit }: Threshold): boolean =>
  aggregation.name !== 'count' && (limit <= 0 || (aggregation.name === 'avg' && !operator.startsWith('<')));

/** Whether the threshold fails whatever other samples there are. `value` is one sample, or for a counter, the sum of some. */
export function isBrokenBy({ aggregation: { name }, operator, limit }: Threshold, kind: MetricKind, value: number): boolean {
  const [isUpper, isLower] = [['<', '<=', '=='].includes(operator), ['>', '>=', '=='].includes(operator)];
  if (kind === 'rate') return value === 0 ? isLower && limit >= 1 : isUpper && limit <= 0;
  if (satisfiesThreshold(operator, value, limit)) return false;
  if (name === 'min') return isLower && value <= limit;
  return (name === 'max' || (name === 'count' && kind === 'counter')) && isUpper && value >= limit;
}

export function convertThresholds(thresholds: K6Thresholds): Result<Threshold[]> {
  const problems: Problem[] = [];
  const converted = Object.entries(thresholds).flatMap(([selectorText, list]) =>
    (list ?? []).flatMap((item): Threshold[] => {
      const { threshold, abortOnFail = false, delayAbortEval } = typeof item === 'string' ? { threshold: item } : item;
      const expression = parseExpression(threshold);
      if (!expression.ok) {
        problems.push(...expression.problems.map((each) => ({ ...each, message: `${selectorText}: ${each.message}`, key: 'script' })));
        return [];
      }
      const abort = { abortOnFail, delayAbortEvalMs: parseDuration(delayAbortEval ?? '') ?? 0 };
      return [{ ...selectorOf(selectorText), ...expression.value, selectorText, expressionText: threshold, ...abort, isK6: true }];
    }),
  );
  return problems.length > 0 ? fail(...problems) : ok(converted);
}
