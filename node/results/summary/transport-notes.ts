// Builds the summary note on the transports that a group's sockets opened, for protocols such as SockJS. Their messages
// are broken down in the table of requests.

import { formatCount } from '../../stats/units.ts';
import type { Aggregate } from '../aggregate/aggregate.ts';
import { selectMetric } from '../aggregate/aggregate-query.ts';
import { tagValuesOf } from './redirect-notes.ts';

export function transportNotes(aggregate: Aggregate, group: string): string[] {
  const countsOf = (metric: string, preposition: string): string[] =>
    tagValuesOf(aggregate, metric, 'transport', { group })
      .sort()
      .flatMap((transport) => {
        const found = selectMetric(aggregate, metric, { group, transport });
        return found?.kind === 'counter' && found.sum > 0 ? `${formatCount(found.sum)} ${preposition} ${transport}` : [];
      });
  const sessions = countsOf('ws_sessions', 'opened over');
  const counts = [...sessions, ...countsOf('ws_fallbacks', 'fell back from'), ...countsOf('ws_upgrades', 'upgraded to')];
  return sessions.length === 0 ? [] : [`connections: ${counts.join(', ')} (${group})`];
}
