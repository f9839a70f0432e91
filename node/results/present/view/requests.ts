// The table of requests: rate, failures and latency percentiles for each request name.

import { formatCount, formatMs, formatPercent, formatRate } from '../../../stats/units.ts';
import type { RequestSummary, Summary } from '../../schemas/summary-types.ts';
import { buildTable, type ColumnDefinition, EMPTY_CELL, type ExampleQuery, type Table, type TableCell } from './table.ts';

/** Returns null if the endpoint type does not report whether these requests failed. */
export const failureRate = ({ failed, count, judged = count }: Pick<RequestSummary, 'failed' | 'count' | 'judged'>): number | null =>
  judged === 0 && count > 0 ? null : failed / Math.max(1, judged);

/** Returns the rows that cover all groups. */
export const overallRequests = ({ requests }: Pick<Summary, 'requests'>): RequestSummary[] =>
  (requests?.rows ?? []).filter(({ group }) => group === null);

/** Compares by p95. Of equal requests, the first one wins. */
export const slowestRequest = (requests: readonly RequestSummary[]): RequestSummary | undefined =>
  requests.toSorted((left, right) => (right.p95 ?? 0) - (left.p95 ?? 0))[0];

export const latencyText = (ms: number | null): string => (ms === null ? EMPTY_CELL : formatMs(ms));

/** The errors of these types belong to a call and name no request, so a row offers all of them. */
const CALL_TYPES = ['sip', 'h323', 'webrtc', 'sipp'];
/** The examples of all call protocols use the same names for these requests. */
const CALL_PHASES = new Map(Object.entries({ INVITE: 'call setup', Setup: 'call setup', REGISTER: 'registration', RRQ: 'registration' }));

export const isCallSetup = ({ name }: RequestSummary): boolean => CALL_PHASES.get(name) === 'call setup';

export function requestExamples(
  kind: 'error' | 'slow',
  row: Pick<RequestSummary, 'name' | 'type'> & { readonly group?: string | null },
): ExampleQuery {
  const { name, type } = row;
  const group = row.group ?? undefined;
  if (CALL_TYPES.includes(type))
    return kind === 'error' ? { kind, group, type } : { kind, group, type, request: CALL_PHASES.get(name) ?? name };
  if (kind === 'slow') return { kind, group, request: name };
  // An error names its request without the transport. The errors of a connection name no request.
  const unnamed: ExampleQuery = { kind, group, type, request: '' };
  return { kind, group, request: name, otherwise: { kind, group, request: name.replace(/ \([\w.-]+\)$/, ''), otherwise: unnamed } };
}

function failureCell(request: RequestSummary, format: (rate: number) => string, unknown: string): TableCell {
  const rate = request.count === 0 ? null : failureRate(request);
  const text = rate === null ? unknown : format(rate);
  return request.failed > 0 ? { text, tone: 'bad', examples: requestExamples('error', request) } : { text, tone: 'dim' };
}

/** A row without a type sums up several requests. */
const nameCell = ({ name, type, group }: RequestSummary): TableCell =>
  group === null ? { text: name, tone: type === '' ? 'dim' : undefined } : { text: name, short: `${name} (${group})` };

const typeCell = ({ type, group }: RequestSummary): TableCell => ({ text: group === null ? type : `${type}, ${group}`, short: type });

const COLUMNS: readonly ColumnDefinition<RequestSummary>[] = [
  { title: 'type', kind: 'text', isNote: true, optional: 5, tone: 'dim', cell: typeCell },
  { title: 'count', cell: ({ count }) => formatCount(count) },
  { title: 'per second', short: 'per s', optional: 3, tone: 'dim', cell: ({ ratePerS }) => formatRate(ratePerS) },
  { title: 'failed', cell: (request) => failureCell(request, () => formatCount(request.failed), EMPTY_CELL) },
  { title: 'failure rate', isNote: true, optional: 4, cell: (request) => failureCell(request, formatPercent, '') },
  { title: 'p50', cell: ({ p50 }) => latencyText(p50) },
  { title: 'p95', isBold: true, cell: ({ p95 }) => latencyText(p95) },
  { title: 'p99', optional: 1, cell: ({ p99 }) => latencyText(p99) },
  { title: 'max', optional: 2, tone: 'dim', cell: (row) => ({ text: latencyText(row.max), examples: requestExamples('slow', row) }) },
];

/** `chartsIds` names the panels of the requests that have charts. */
export function requestTable(requests: readonly RequestSummary[], chartsIds?: ReadonlyMap<RequestSummary, string>): Table {
  const cell = (request: RequestSummary): TableCell => ({ ...nameCell(request), chartsId: chartsIds?.get(request) });
  return buildTable(requests, [{ title: 'request', short: '', kind: 'text', isFlexible: true, cell }, ...COLUMNS]);
}
