// Converts `options.thresholds` of a k6 script. k6 has already validated them against the script's metrics.

import { parseDuration } from '../../base/duration.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { parseExpression, type Threshold } from '../../stats/threshold-syntax.ts';
import { selectorOf } from './metrics.ts';

type K6Threshold = string | { readonly threshold: string; readonly abortOnFail?: boolean; readonly delayAbortEval?: string | null };
export type K6Thresholds = Readonly<Record<string, readonly K6Threshold[] | null>>;

/** A trend counts a negative value as 0. That only makes an upper limit above 0 stricter. */
export const needsNegativeValues = ({ aggregation, operator, limit }: Threshold): boolean =>
  aggregation.name !== 'count' && (limit <= 0 || (aggregation.name === 'avg' && !operator.startsWith('<')));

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
