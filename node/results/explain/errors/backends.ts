// Builds the summary's table of backends, and its notes. common-factors.ts decides which backends have most of the
// failures, and slow-backends.ts which are slow.

import { OTHER_BACKENDS } from '../../../stats/attempt-rows.ts';
import { percentileOrNull } from '../../../stats/histogram.ts';
import { formatCount, formatMs, plural } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import type { GroupAttempts } from '../../measure/attempts.ts';
import { type BackendTotals, backendEntriesOf, mergeBackendTotals } from '../../measure/backends.ts';
import type { BackendSummary, ErrorsSummary } from '../../schemas/summary-types.ts';
import { slowBackendsOf } from './slow-backends.ts';

/** Per group. The others are added to the row of the overflow. */
const ROWS_MAX = 100;
const SLOW_NOTES_MAX = 3;

function figuresOf(parts: readonly BackendTotals[]): Pick<BackendSummary, 'requests' | 'failures' | 'p50' | 'p95'> {
  const { attempts, failures, durations } = mergeBackendTotals(parts);
  return { requests: attempts, failures, p50: percentileOrNull(durations, 50), p95: percentileOrNull(durations, 95) };
}

const rankOf = ({ hasMostFailures, slow }: BackendSummary): number => (hasMostFailures ? 0 : slow ? 1 : 2);

function rowsOfGroup({ group, attempts, failures, backends }: GroupAttempts, failing: readonly string[]): BackendSummary[] {
  if (backends === undefined) return [];
  const entries = backendEntriesOf(backends);
  const slow = slowBackendsOf(backends);
  const named = [...Map.groupBy(entries, ([backend]) => backend)]
    .filter(([backend]) => backend !== OTHER_BACKENDS)
    .map(([backend, parts]): BackendSummary => {
      const slowness = slow.get(backend);
      const marks = { ...(failing.includes(backend) && { hasMostFailures: true as const }), ...(slowness && { slow: slowness }) };
      return { group, backend, ...figuresOf(parts.map(([, totals]) => totals)), ...marks };
    })
    .sort((left, right) => rankOf(left) - rankOf(right) || left.backend.localeCompare(right.backend, 'en', { numeric: true }));
  const rows = named.slice(0, ROWS_MAX);
  const shown = new Set(rows.map(({ backend }) => backend));
  const others = entries.filter(([backend]) => !shown.has(backend)).map(([, totals]) => totals);
  if (others.length > 0) rows.push({ group, backend: '', rest: 'overflow', ...figuresOf(others) });
  const sum = (field: 'requests' | 'failures'): number => rows.reduce((total, row) => total + row[field], 0);
  const unnamed = { requests: attempts - sum('requests'), failures: Math.max(0, failures - sum('failures')), p50: null, p95: null };
  return unnamed.requests > 0 ? [...rows, { group, backend: '', rest: 'unnamed', ...unnamed }] : rows;
}

/** Returns the backends of each group, first those that have most of the failures (`hasMostFailures`) or are slow (`slow`). */
export function summarizeBackends(
  { attempts }: Pick<Aggregate, 'attempts'>,
  { commonFactors = [] }: Pick<ErrorsSummary, 'commonFactors'>,
): BackendSummary[] {
  const groups = [...(attempts?.values() ?? [])].sort((left, right) => (left.group < right.group ? -1 : 1));
  return groups.flatMap((totals) => {
    const factor = commonFactors.find(({ group, unit }) => group === totals.group && unit === totals.unit);
    return rowsOfGroup(totals, factor?.dimension === 'backend-name' ? factor.values : []);
  });
}

export function backendNotes(rows: readonly BackendSummary[]): string[] {
  const slowNotes = rows.flatMap(({ group, backend, slow }) => {
    if (slow === undefined) return [];
    const figures = `p${slow.percentile} of ${slow.request} was ${formatMs(slow.ms)} there and ${formatMs(slow.peersMs)} elsewhere`;
    const others = slow.requests.length > 1 ? `, and it was also slower for ${plural(slow.requests.length - 1, 'other request')}` : '';
    return `backend ${backend} was slower than its peers: ${figures}${others} (${group})`;
  });
  const omitted = slowNotes.length - SLOW_NOTES_MAX;
  const overflowNotes = rows
    .filter(({ rest }) => rest === 'overflow')
    .map(({ group, requests }) => {
      const remedy = 'if the header does not name a server, set `backendHeader` to another one or to false';
      return `there are too many backends to list those of ${formatCount(requests)} requests; ${remedy} (${group})`;
    });
  const omittedNotes = omitted > 0 ? [`the table of backends marks ${formatCount(omitted)} more as slow`] : [];
  return [...slowNotes.slice(0, SLOW_NOTES_MAX), ...omittedNotes, ...overflowNotes];
}
