// Describes what the scripts of a run did wrong or logged. An exception fails the run, unless a failure of the target came
// before it: the script then most likely read a response that was not what it expected, and the target is to blame.

import { PLUGIN_ERROR, SCRIPT_ERROR, SCRIPT_METRIC, SCRIPT_MISTAKES } from '../../../stats/metrics/journey-metrics.ts';
import type { ErrorCount, Tags } from '../../../stats/stats-types.ts';
import { plural } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { counterSum, tagValuesOf } from '../../measure/aggregate-query.ts';

const SHOWN_MAX = 3;

/** An error of a plug-in fails the run in the same way. */
export const isScriptError = ({ side, cause }: Pick<ErrorCount, 'side' | 'cause'>): boolean =>
  side === 'generator' && (cause.startsWith(`${SCRIPT_ERROR}:`) || cause === PLUGIN_ERROR);

/** `errors` are ordered by frequency. Returns an empty text if there are none. */
export function scriptErrorsText(errors: readonly Pick<ErrorCount, 'cause' | 'count' | 'example'>[]): string {
  const total = errors.reduce((sum, { count }) => sum + count, 0);
  const examples = new Set(errors.slice(0, SHOWN_MAX).map(({ example }) => example));
  const places = new Set(errors.map(({ cause }) => (cause === PLUGIN_ERROR ? 'the plug-in' : 'the script')));
  return total === 0 ? '' : `${plural(total, 'error')} in ${[...places].join(' and ')}, not in the target: ${[...examples].join('; ')}`;
}

/** A script has these metrics whatever it does. */
const BOOKKEEPING = /^(?:ep_\w+|script_\w+|iterations|iterations_left|iteration_duration)$/;

/** Describes the scripts that completed iterations without one measurement, so that the target's state is unknown. */
export function unmeasuredScriptsText(aggregate: Aggregate, groups: readonly { readonly group: string; readonly type: string }[]): string {
  const series = [...aggregate.series.values()];
  const names = groups.flatMap(({ group, type }) => {
    const metrics = type === 'script' ? series.flatMap(({ metric, tags }) => (tags.group === group ? metric : [])) : [];
    return metrics.includes('iterations') && metrics.every((metric) => BOOKKEEPING.test(metric)) ? group : [];
  });
  const advice = 'make requests with user.fetch, time other clients with user.measure, and do not catch mistakes of the script';
  return names.length === 0 ? '' : `the script of group ${names.join(', ')} recorded no request, check or metric: ${advice}`;
}

export function scriptNotes(aggregate: Aggregate, group: string): string[] {
  const noteOf = (metric: string, tags: Tags, textOf: (count: number, valuesOf: (tag: string) => string[]) => string): string[] => {
    const count = counterSum(aggregate, metric, { group, ...tags });
    const valuesOf = (tag: string): string[] => tagValuesOf(aggregate, metric, tag, { group, ...tags }).slice(0, SHOWN_MAX);
    return count > 0 ? [textOf(count, valuesOf)] : [];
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
    ...Object.entries(SCRIPT_MISTAKES).flatMap(([kind, [noun, text]]) =>
      noteOf(SCRIPT_METRIC.mistakes, { kind }, (count) => `${plural(count, noun)} ${text} (${group})`),
    ),
    ...noteOf(SCRIPT_METRIC.logLines, {}, (count, valuesOf) => {
      const lines = valuesOf('line').map((line) => `"${line}"`);
      return `the script logged ${plural(count, 'line')} to the node logs: ${lines.join(', ')}${count > lines.length ? ', ...' : ''}`;
    }),
  ];
}
