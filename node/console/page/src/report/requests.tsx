// The table of requests in the live view and in the report. A run whose endpoints make no requests has no such table.

import { latencyText, requestExamples, requestTable } from '../../../../results/render/view/requests.ts';
import { buildTable, EMPTY_CELL } from '../../../../results/render/view/table.ts';
import { type DashboardView, RECENT_S, type Summary } from '../../../../results/schemas/summary-types.ts';
import { formatCount, formatPercent, formatRate } from '../../../../stats/units.ts';
import { TableCard } from '../components/grid.tsx';

const INITIAL_ROWS = 12;

export function LiveRequests({ requests = [] }: Pick<DashboardView, 'requests'>) {
  const table = buildTable(requests, [
    { title: 'request', kind: 'text', cell: ({ name }) => name },
    { title: 'type', kind: 'text', isNote: true, cell: ({ type }) => type },
    { title: 'per second', cell: ({ ratePerS }) => formatRate(ratePerS) },
    {
      title: 'failed',
      cell: ({ name, type, ratePerS, failedPerS }) => ({
        text: ratePerS === 0 ? EMPTY_CELL : formatPercent(Math.min(1, failedPerS / ratePerS)),
        tone: failedPerS > 0 ? 'bad' : undefined,
        // Earlier failures have examples too, and a link that came and went would lose the keyboard's focus.
        examples: ratePerS > 0 ? requestExamples('error', { name, type }) : undefined,
      }),
    },
    {
      title: 'p95',
      cell: ({ name, type, p95Ms }) => ({
        text: latencyText(p95Ms),
        examples: p95Ms === null ? undefined : requestExamples('slow', { name, type }),
      }),
    },
  ]);
  return <TableCard section={{ title: 'Requests', note: `last ${RECENT_S} s`, ...table }} id="requests" initialRows={INITIAL_ROWS} />;
}

export function ReportRequests({ requests }: Pick<Summary, 'requests'>) {
  if (requests === undefined) return null;
  return (
    <TableCard section={requestTable(requests.rows)} id="requests" initialRows={INITIAL_ROWS}>
      {requests.leftOut > 0 && <p class="dim">The "others" row holds {formatCount(requests.leftOut)} more names.</p>}
    </TableCard>
  );
}
