// Builds the notes that are printed at the end of a run but do not fail it. They cover counters that their endpoint
// type flags as a significant fraction of another counter, failed checks that no threshold covers, and redirects that
// caused a different page to be measured.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { ITERATIONS_LEFT } from '../../../stats/metrics/journey-metrics.ts';
import { isUsedBy, type TypeMetrics } from '../../../stats/stats-types.ts';
import type { Threshold } from '../../../stats/threshold-syntax.ts';
import { formatCount, formatPercent } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { counterSum, counterSumsBy, selectMetric, tagValuesOf } from '../../measure/aggregate-query.ts';
import { pictureNotes } from '../../measure/sections/pictures.ts';
import type { GroupFacts } from '../../measure/summary-facts.ts';
import { callNotes } from './call-notes.ts';
import { httpNotes, newConnectionNotes } from './http-notes.ts';
import { redirectNotes } from './redirect-notes.ts';
import { scriptNotes } from './script-notes.ts';
import { audienceNotes, transportNotes } from './websocket-notes.ts';

const FRACTION_MIN = 0.01;

function iterationNotes(aggregate: Aggregate, group: string): string[] {
  const left = selectMetric(aggregate, ITERATIONS_LEFT, { group });
  if (left?.kind !== 'gauge' || left.value === 0) return [];
  return [`the load ended before ${formatCount(left.value)} of the iterations had started; make it longer or add users (${group})`];
}

/** For `h323`, the kinds also show what calls were missing, such as video. The summary has only their sum. */
function unexpectedNotes(aggregate: Aggregate, group: string): string[] {
  const metric = 'h323_unexpected';
  const kinds = counterSumsBy(aggregate, metric, 'kind', { group }).map(([kind, count]) => `${kind} ${formatCount(count)}`);
  return kinds.length === 0 ? [] : [`${metric}: ${kinds.join(', ')} (${group})`];
}

function undecidedStepNotes(aggregate: Aggregate, group: string): string[] {
  const interrupted = tagValuesOf(aggregate, 'ws_interrupted', 'name', { group, attempt: 'step' }).sort();
  return interrupted
    .filter((name) => selectMetric(aggregate, 'ws_step_failed', { group, name }) === null)
    .map((name) => `the step ${name} never got its message, and every user left before its timeout; shorten the timeout (${group})`);
}

export function runNotesOf(
  aggregate: Aggregate,
  groups: readonly (Pick<GroupFacts, 'group' | 'type'> & Partial<Pick<GroupFacts, 'sessionsDue'>>)[],
  types: readonly TypeMetrics[],
  thresholds: readonly Pick<Threshold, 'metric'>[],
): string[] {
  const hasChecksThreshold = thresholds.some(({ metric }) => metric === METRIC.checks);
  return groups.flatMap(({ group, type, sessionsDue = 0 }) => {
    const checks = selectMetric(aggregate, METRIC.checks, { group });
    const failedFraction = checks?.kind === 'rate' && !hasChecksThreshold ? (checks.total - checks.pass) / Math.max(1, checks.total) : 0;
    const sum = (metric: string): number => counterSum(aggregate, metric, { group });
    const metrics = types.flatMap((used) => (isUsedBy(used, { group, type }) ? used.metrics : []));
    const typeNotes = metrics.flatMap(({ name, remark }) => {
      if (remark === undefined) return [];
      const fraction = sum(name) / Math.max(1, sum(remark.of));
      const [reason] = tagValuesOf(aggregate, name, 'reason', { group }).sort();
      const text = reason === undefined ? remark.text : `${remark.text}: ${reason}`;
      return fraction > FRACTION_MIN ? [`${formatPercent(fraction)} of the ${text} (${group})`] : [];
    });
    const checksNote = `${formatPercent(failedFraction)} of the checks failed, but no threshold covers them (${group})`;
    return [
      ...redirectNotes(aggregate, group),
      ...httpNotes(aggregate, group),
      ...(type === 'http' ? newConnectionNotes(aggregate, group, sessionsDue) : []),
      ...audienceNotes(aggregate, group),
      ...transportNotes(aggregate, group),
      ...(failedFraction > 0 ? [checksNote] : []),
      ...typeNotes,
      ...scriptNotes(aggregate, group),
      ...undecidedStepNotes(aggregate, group),
      ...iterationNotes(aggregate, group),
      ...callNotes(aggregate, group),
      ...pictureNotes(aggregate, group),
      ...unexpectedNotes(aggregate, group),
    ];
  });
}
