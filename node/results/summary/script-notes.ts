// Describes what the scripts of a run did wrong or logged. An exception fails the run, unless a failure of the target came
// before it: the script then most likely read a response that was not what it expected, and the target is to blame.

import { SCRIPT_ERROR, SCRIPT_METRIC } from '../../stats/metrics/journey-metrics.ts';
import type { ErrorCount, Tags } from '../../stats/stats-types.ts';
import { plural } from '../../stats/units.ts';
import type { Aggregate } from '../aggregate/aggregate.ts';
import { selectMetric } from '../aggregate/aggregate-query.ts';
import { tagValuesOf } from './redirect-notes.ts';

const SHOWN_MAX = 3;

export const isScriptError = ({ side, cause }: Pick<ErrorCount, 'side' | 'cause'>): boolean =>
  side === 'generator' && cause.startsWith(`${SCRIPT_ERROR}:`);

/** `errors` are ordered by frequency. Returns an empty text if there are none. */
export function scriptErrorsText(errors: readonly Pick<ErrorCount, 'count' | 'example'>[]): string {
  const total = errors.reduce((sum, { count }) => sum + count, 0);
  const examples = new Set(errors.slice(0, SHOWN_MAX).map(({ example }) => example));
  return total === 0 ? '' : `${plural(total, 'error')} in the script, not in the target: ${[...examples].join('; ')}`;
}

export function scriptNotes(aggregate: Aggregate, group: string): string[] {
  const noteOf = (metric: string, tags: Tags, textOf: (count: number, valuesOf: (tag: string) => string[]) => string): string[] => {
    const found = selectMetric(aggregate, metric, { group, ...tags });
    const valuesOf = (tag: string): string[] => tagValuesOf(aggregate, metric, tag, { group, ...tags }).slice(0, SHOWN_MAX);
    return found?.kind === 'counter' && found.sum > 0 ? [textOf(found.sum, valuesOf)] : [];
  };
  return [
    ...noteOf(
      SCRIPT_METRIC.exceptions,
      { after: 'target-failure' },
      (count, valuesOf) =>
        `${plural(count, 'exception')} at ${valuesOf('location').join(', ')} followed a failure of the target (${group})`,
    ),
    ...noteOf(
      SCRIPT_METRIC.namesDropped,
      {},
      (count) =>
        `${plural(count, 'request')} had no row of their own, because there were too many names: give similar requests one \`name\` (${group})`,
    ),
    ...noteOf(
      SCRIPT_METRIC.oddSleeps,
      { kind: 'short' },
      (count) => `${plural(count, 'sleep')} took a few milliseconds: for seconds, write user.sleep('1s') (${group})`,
    ),
    ...noteOf(
      SCRIPT_METRIC.oddSleeps,
      { kind: 'unawaited' },
      (count) => `${plural(count, 'iteration')} did not wait for user.sleep, which needs await (${group})`,
    ),
    ...noteOf(SCRIPT_METRIC.logLines, {}, (count, valuesOf) => {
      const lines = valuesOf('line').map((line) => `"${line}"`);
      return `the script logged ${plural(count, 'line')} to the node logs: ${lines.join(', ')}${count > lines.length ? ', ...' : ''}`;
    }),
  ];
}
