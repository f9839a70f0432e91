// Requests a second, failures and latency by request: what most people look for first, so it stands above everything
// that tells how the load came about, live and in the report. Runs whose endpoints make no requests have no such table.

import { useState } from 'preact/hooks';
import { type BoardView, RECENT_S, type RequestSummary, type Summary } from '../../../../node/report/summary-types.ts';
import { failedShare } from '../../../scoreboard/two-runs.ts';
import { Card, Text } from './parts.tsx';
import { formatCount, formatMs, formatShare, NONE, nameLengthOf, shown } from './text.ts';

interface Row {
  readonly name: string;
  readonly type: string;
  readonly group: string | null;
  /** As long as the head; the second is about failures. */
  readonly figures: readonly string[];
  readonly hasFailed: boolean;
}

/** On a phone the first three figures are in sight. */
const FIGURES = ['Per second', 'Failed', 'p95'] as const;
const ROWS_FIRST = 12;

interface TableInit {
  readonly head: readonly string[];
  readonly rows: readonly Row[];
  readonly leftOut: number;
  /** Of which time the figures are, where it is not the run. */
  readonly span?: string;
}

function RequestTable({ head, rows, leftOut, span }: TableInit) {
  const [isAll, setAll] = useState(false);
  const shownRows = isAll ? rows : rows.slice(0, ROWS_FIRST);
  const nameLength = nameLengthOf(rows);
  return (
    <Card title="Requests" class="requests" aside={span === undefined ? undefined : <span class="dim">{span}</span>}>
      <div class="scroll">
        <table aria-label="Requests">
          <thead>
            <tr>
              <th scope="col">Request</th>
              {head.map((name) => (
                <th scope="col" class="number" key={name}>
                  {name}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {shownRows.map(({ name, type, group, figures, hasFailed }) => (
              <tr key={`${group} ${type} ${name}`}>
                <th scope="row">
                  <Text text={name} max={nameLength} /> <span class="dim">{shown(group === null ? type : `${type}, ${group}`, 48)}</span>
                </th>
                {figures.map((figure, column) => (
                  <td key={head[column]} class={`number ${hasFailed && column === 1 ? 'bad' : ''}`}>
                    {figure}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {rows.length > shownRows.length && (
        <button type="button" class="link" onClick={() => setAll(true)}>
          Show all {rows.length}
        </button>
      )}
      {leftOut > 0 && <p class="dim">The row of the others holds {formatCount(leftOut)} more names.</p>}
    </Card>
  );
}

export function RequestsNow({ requests }: Pick<BoardView, 'requests'>) {
  if (requests === undefined || requests.length === 0) return null;
  const rows = requests.map(({ name, type, ratePerS, failedPerS, p95Ms }): Row => {
    const failed = ratePerS === 0 ? NONE : formatShare(Math.min(1, failedPerS / ratePerS));
    const figures = [formatCount(ratePerS), failed, formatMs(p95Ms)];
    return { name, type, group: null, figures, hasFailed: failedPerS > 0 };
  });
  return <RequestTable head={FIGURES} rows={rows} leftOut={0} span={`last ${RECENT_S} s`} />;
}

/** Of a whole run: how many failed, and which share of all that is. */
function failedOf(request: RequestSummary): string {
  const share = failedShare(request);
  return share === null ? NONE : request.failed === 0 ? '0' : `${formatCount(request.failed)} (${formatShare(share)})`;
}

export function RequestsOfRun({ requests }: Pick<Summary, 'requests'>) {
  if (requests === undefined || requests.rows.length === 0) return null;
  const rows = requests.rows.map((request): Row => {
    const { name, type, group, count, ratePerS, failed, p50, p95, p99, max } = request;
    const figures = [formatCount(ratePerS), failedOf(request), formatMs(p95), formatCount(count), ...[p50, p99, max].map(formatMs)];
    return { name, type, group, figures, hasFailed: failed > 0 };
  });
  return <RequestTable head={[...FIGURES, 'Requests', 'p50', 'p99', 'Max']} rows={rows} leftOut={requests.leftOut} />;
}
