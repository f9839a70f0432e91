// Builds the notes about name lookups that failed and addresses that were given up, which the resolver hides from the requests.

import { formatCount, plural } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { counterSumsBy, selectMetric } from '../../measure/aggregate-query.ts';

/** A server on localhost often listens on only one of these. */
const LOOPBACK_ADDRESSES: readonly string[] = ['::1', '127.0.0.1'];

export function lookupNotes(aggregate: Aggregate): string[] {
  const failovers = counterSumsBy(aggregate, 'dns_failovers', 'address', {})
    .filter(([address]) => !LOOPBACK_ADDRESSES.includes(address))
    .map(([address, count]) => `${plural(count, 'connection')} gave up on ${address} and tried another address of its host name`);
  const lookups = selectMetric(aggregate, 'dns_lookup_failed', {});
  if (lookups?.kind !== 'rate' || lookups.pass === 0) return failovers;
  return [`${formatCount(lookups.pass)} of ${plural(lookups.total, 'name lookup')} failed`, ...failovers];
}
