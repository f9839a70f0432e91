// Counts the journeys of each group. The endpoints decide which journeys count (`mustFinish` in api/endpoint.ts).

import { JOURNEYS_COMPLETED } from '../../../stats/metrics/journey-metrics.ts';
import type { GroupJourneys, Summary } from '../../schemas/summary-types.ts';
import type { Aggregate } from '../aggregate.ts';
import { counterSum, selectMetric } from '../aggregate-query.ts';
import type { GroupFacts, SummaryFacts } from '../summary-facts.ts';

function journeysOf(aggregate: Aggregate, { group, type, requestNames }: GroupFacts, { types }: SummaryFacts): GroupJourneys[] {
  if (type === 'k6') return [{ group, completed: counterSum(aggregate, 'iterations', { group }) }];
  // The request table already describes a journey of one request, such as that of a URL run.
  const hasJourney = type === 'script' || (type === 'http' && (requestNames?.length ?? 0) > 1);
  const isCounted = types.some(({ metrics }) => metrics.some(({ name }) => name === JOURNEYS_COMPLETED));
  if (!hasJourney || !isCounted) return [];
  const rate = selectMetric(aggregate, JOURNEYS_COMPLETED, { group });
  return [rate?.kind === 'rate' ? { group, completed: rate.pass, total: rate.total } : { group, completed: 0, total: 0 }];
}

export function journeysSummary(aggregate: Aggregate, facts: SummaryFacts): Pick<Summary, 'journeys'> {
  const journeys = facts.t0SwarmMs === null ? [] : facts.groups.flatMap((group) => journeysOf(aggregate, group, facts));
  return journeys.length === 0 ? {} : { journeys };
}
