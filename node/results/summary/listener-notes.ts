// Builds the notes about listeners that `meetings.verify` could not verify, so that a pass is not read as proof for them.

import { type ListenerOutcome, MEETING_METRIC } from '../../stats/metrics/meeting-metrics.ts';
import type { Tags } from '../../stats/stats-types.ts';
import { formatCount, plural } from '../../stats/units.ts';
import type { Aggregate } from '../aggregate/aggregate.ts';
import { selectMetric } from '../aggregate/aggregate-query.ts';

/** The sample of Opus listeners is the scenario's own choice, and needs no note. */
const REASONS: Readonly<Partial<Record<ListenerOutcome, string>>> = {
  codec: 'their codec cannot be decoded',
  impaired: 'the scenario impairs their links',
  'no-speaker': 'too few speaker marks were sent while they listened',
};

export function listenerNotes(aggregate: Aggregate): string[] {
  const countOf = (tags: Tags): number => {
    const found = selectMetric(aggregate, MEETING_METRIC.listeners, tags);
    return found?.kind === 'counter' ? found.sum : 0;
  };
  return Object.entries(REASONS).flatMap(([outcome, reason]) => {
    const count = countOf({ outcome });
    return count === 0 ? [] : `the audio of ${formatCount(count)} of ${plural(countOf({}), 'listener')} is unverified, because ${reason}`;
  });
}
