// Points out HTTP results that may hide a failure of the target, but that a scenario can also intend. Each note names the
// option that would settle it.

import { EMPTY_LISTS, STREAM_ENDS } from '../../../stats/metrics/journey-metrics.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import { formatCount } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { counterSum, ratioIn, selectMetric, tagValuesOf } from '../../measure/aggregate-query.ts';

/** Fewer interrupted requests are normal at the end of a run. */
const INTERRUPTED = { fractionMin: 0.1, countMin: 10 } as const;

export function httpNotes(aggregate: Aggregate, group: string): string[] {
  const sum = (metric: string, tags: Tags = {}): number => counterSum(aggregate, metric, { ...tags, group });
  const notes: string[] = [];
  for (const list of tagValuesOf(aggregate, EMPTY_LISTS, 'list', { group }).sort()) {
    if (ratioIn(selectMetric(aggregate, EMPTY_LISTS, { group, list })) === 1)
      notes.push(`${list} was always empty, so its forEach sent no request; to require items, add a check such as json: '$.items[0]'`);
  }
  for (const name of tagValuesOf(aggregate, STREAM_ENDS, 'name', { group }).sort()) {
    const earlyCount = sum(STREAM_ENDS, { name, end: 'early' });
    if (earlyCount > 0)
      notes.push(`${formatCount(earlyCount)} of the streams of ${name} lacked the usual final event; to require it, set \`until\``);
    if (sum(STREAM_ENDS, { name, end: 'empty' }) > 0 && sum('http_stream_events', { name }) === 0)
      notes.push(`no stream of ${name} sent an event; to require events, add the threshold http_stream_events: count>0`);
  }
  const interrupted = sum('http_req_interrupted');
  if (interrupted >= Math.max(INTERRUPTED.countMin, INTERRUPTED.fractionMin * (interrupted + sum('http_reqs'))))
    notes.push(`${formatCount(interrupted)} requests have no result, because their users left first; to await them, raise gracefulStop`);
  return notes.map((note) => `${note} (${group})`);
}

/** Not every request has a sample of its connection, which may have failed. A few requests show no pattern. */
const NEW_CONNECTIONS = { fractionMin: 0.9, countMin: 10 } as const;

/** Explains the latency of users that each connect for one request, as with --rate. Most other tools reuse connections there. */
export function newConnectionNotes(aggregate: Aggregate, group: string, sessionsDue: number): string[] {
  const countOf = (metric: string): number => {
    const found = selectMetric(aggregate, metric, { group });
    return found?.kind === 'trend' ? found.histogram.count : 0;
  };
  const requests = countOf('http_req_duration');
  const firstConnections = Math.min(sessionsDue, countOf('http_req_connecting'));
  const failures = selectMetric(aggregate, 'http_req_failed', { group });
  // A user whose first request hangs sends no second one.
  if (failures?.kind === 'rate' && failures.pass * 2 > failures.total) return [];
  if (requests < NEW_CONNECTIONS.countMin || firstConnections < NEW_CONNECTIONS.fractionMin * requests) return [];
  const remedy = '--reuse-connections (`connections: shared` in a scenario) avoids this, unless the target closes them';
  return [`each request opened a new connection, so its duration includes the handshake; ${remedy} (${group})`];
}
