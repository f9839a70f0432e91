// Builds the summary note on sockets that fell back to another transport. They work, but load the target in another way
// than the scenario intends.

import { formatCount } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { selectMetric, tagValuesOf } from '../../measure/aggregate-query.ts';

export function transportNotes(aggregate: Aggregate, group: string): string[] {
  const fallbacks = tagValuesOf(aggregate, 'ws_fallbacks', 'transport', { group })
    .sort()
    .flatMap((transport) => {
      const found = selectMetric(aggregate, 'ws_fallbacks', { group, transport });
      const causes = tagValuesOf(aggregate, 'ws_fallbacks', 'cause', { group, transport }).sort();
      return found?.kind === 'counter' && found.sum > 0
        ? `${formatCount(found.sum)} from ${transport} with the cause ${causes.join(' or ')}`
        : [];
    });
  return fallbacks.length === 0 ? [] : [`connections fell back to another transport: ${fallbacks.join(', ')} (${group})`];
}
