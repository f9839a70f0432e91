// Selects the rows of the table of requests. Requests that do not fit are summed in one row without percentiles, because
// percentiles cannot be merged.

import { plural } from '../../../stats/units.ts';
import { endpointNoun } from '../../measure/endpoint-noun.ts';
import { sentPartOf } from '../../measure/request-tally.ts';
import type { RequestSummary, Summary } from '../../schemas/summary-types.ts';
import { groupBlocks, omittedText, type SectionContent, tableBlocks } from './blocks.ts';
import { isCallSetup, overallRequests, requestTable, slowestRequest } from './requests.ts';
import { filterColumns } from './table.ts';

const ROWS_SHOWN = 20;
const BRIEF_ROWS_SHOWN = 9;
const GROUP_ROWS_SHOWN = 20;
/** A narrow terminal drops these columns of the brief table, starting with the last. It always keeps the request rate. */
const BRIEF_OPTIONAL: readonly string[] = ['failure rate', 'p50', 'type', 'p99'];

/** Sums the hidden rows. One of them can be the summary's "others" row, which already covers `leftOut` requests. */
function othersRow(hidden: readonly RequestSummary[], leftOut: number): RequestSummary {
  const sum = (read: (row: RequestSummary) => number): number => hidden.reduce((total, row) => total + read(row), 0);
  const longest = Math.max(...hidden.map(({ max }) => max ?? 0));
  return {
    name: plural(hidden.length + Math.max(0, leftOut - 1), 'other'),
    type: '',
    group: null,
    count: sum(({ count }) => count),
    ratePerS: sum(({ ratePerS }) => ratePerS),
    failed: sum(({ failed }) => failed),
    judged: sum(({ count, judged }) => judged ?? count),
    p50: null,
    p95: null,
    p99: null,
    max: longest === 0 ? null : longest,
  };
}

/** Returns at most `rowsMax` rows: the first of `ranked`, and the sum of all others. */
function withOthers(summary: Summary, ranked: readonly RequestSummary[], rowsMax: number): RequestSummary[] {
  const overall = overallRequests(summary);
  const named = ranked.filter(({ type }) => type !== '');
  const shown = overall.length > rowsMax ? named.slice(0, rowsMax - 1) : named;
  const hidden = overall.filter((request) => !shown.includes(request));
  return hidden.length === 0 ? shown : [...shown, othersRow(hidden, summary.requests?.leftOut ?? 0)];
}

/** The row of the request that sets up a call also counts the calls that failed later, for example without audio. */
const asCall = (row: RequestSummary): RequestSummary =>
  endpointNoun(row) === 'call' && isCallSetup(row) ? { ...row, name: `call (${row.name})` } : row;

/** The rows of blocks follow those of the requests, and of their total. */
const blockRowsOf = ({ requests }: Summary): RequestSummary[] =>
  (requests?.blocks ?? []).map((row) => ({ ...row, name: `${row.name} (block)` }));

/** Lists the requests that failed or were never reached, and then the busiest ones. The slowest one is never left out. */
export function briefRequestSection(summary: Summary): SectionContent {
  const overall = overallRequests(summary).filter(({ type }) => type !== '');
  const ranked = overall.toSorted(
    (left, right) => right.failed - left.failed || Number(right.count === 0) - Number(left.count === 0) || right.count - left.count,
  );
  const slowest = slowestRequest(ranked);
  const lastIndex = BRIEF_ROWS_SHOWN - 2;
  if (slowest !== undefined && ranked.indexOf(slowest) > lastIndex && ranked[lastIndex]?.failed === 0)
    ranked.splice(lastIndex, 0, ...ranked.splice(ranked.indexOf(slowest), 1));
  const rows = withOthers(summary, ranked, BRIEF_ROWS_SHOWN);
  const sent = summary.requests && sentPartOf(summary.requests);
  const total =
    sent === undefined || rows.length < 2
      ? []
      : [{ ...sent, name: summary.requests?.received ? 'all sent' : 'all', type: '', group: null }];
  const hasTypes = new Set(overall.map(({ type }) => type)).size > 1;
  const table = filterColumns(
    requestTable([...rows.map(asCall), ...total, ...blockRowsOf(summary)]),
    ({ title }) => title !== 'max' && (hasTypes || title !== 'type'),
  );
  const columns = table.columns.map((column) => {
    const rank = BRIEF_OPTIONAL.indexOf(column.title);
    return { ...column, optional: rank < 0 ? undefined : rank };
  });
  return { title: '', blocks: tableBlocks({ ...table, columns }) };
}

export function requestSection(summary: Summary, panelIds?: ReadonlyMap<RequestSummary, string>): SectionContent {
  const overall = overallRequests(summary);
  const blockRows = blockRowsOf(summary);
  const excerpt = { table: requestTable([...withOthers(summary, overall, ROWS_SHOWN), ...blockRows]), omitted: '' };
  const byGroup = summary.requests?.rows.filter(({ group }) => group !== null) ?? [];
  const groupExcerpt = {
    table: requestTable(byGroup.slice(0, GROUP_ROWS_SHOWN)),
    omitted: omittedText(byGroup.length - GROUP_ROWS_SHOWN, 'line'),
  };
  return {
    title: 'Requests',
    note: overall.length > 1 ? 'most failures first, then the most frequent' : '',
    blocks: [
      ...tableBlocks(requestTable([...overall, ...blockRows], panelIds), { excerpt }),
      ...groupBlocks('By group', tableBlocks(requestTable(byGroup), { excerpt: groupExcerpt })),
    ],
  };
}
