// The table of requests in the live view, and the panel of charts that the name of a request opens in the report.

import { useState } from 'preact/hooks';
import { latencyText, overallRequests, requestExamples } from '../../../../results/present/view/requests.ts';
import { buildTable, EMPTY_CELL } from '../../../../results/present/view/table.ts';
import { type DashboardView, RECENT_S, type RequestSummary, type Summary } from '../../../../results/schemas/summary-types.ts';
import { formatPercent, formatRate } from '../../../../stats/units.ts';
import { Chart } from '../charts/chart.tsx';
import type { ChartSeries } from '../charts/chart-spec.ts';
import { TableCard } from '../components/grid.tsx';
import { type RequestColumn, requestKey } from '../state/history.ts';
import { history } from '../state/model.ts';
import { displayCount, displayMs, displayText } from '../state/text.ts';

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

function RequestCharts({ request }: { request: RequestSummary }) {
  const line = (label: string, tone: string, column: RequestColumn, isFilled = false): ChartSeries => ({
    label,
    tone,
    isFilled,
    read: () => history.column(requestKey(request, column)),
  });
  const rates = [line('all', 'series-1', 'perS', true), line('failed', 'bad', 'failedPerS', true)];
  return (
    <>
      <Chart title="Per second" format={displayCount} lines={rates} />
      <Chart title="Latency" format={displayMs} lines={[line('p95', 'latency-2', 'p95'), line('p50', 'latency-1', 'p50')]} />
    </>
  );
}

/** Its content exists only while it is open, because a chart needs its width. */
export function RequestPanel({ id, request }: { id: string; request: RequestSummary }) {
  const [isOpen, setOpen] = useState(false);
  const name = displayText(request.name);
  return (
    <div
      id={id}
      class="ex-panel"
      popover="auto"
      role="dialog"
      aria-label={`Charts: ${name}`}
      onToggle={({ newState }) => setOpen(newState === 'open')}
    >
      <div class="ex-title">
        <h3>{isOpen && name}</h3>
        <button type="button" popovertarget={id} popovertargetaction="hide" autofocus>
          Close
        </button>
      </div>
      {isOpen && <RequestCharts request={request} />}
    </div>
  );
}

export function requestPanelIds(summary: Summary): Map<RequestSummary, string> {
  const charted = overallRequests(summary).filter((request) => history.column(requestKey(request, 'perS')) !== null);
  return new Map(charted.map((request, index) => [request, `request-${index}`]));
}
