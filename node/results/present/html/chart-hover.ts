// Shows the values of stacked charts without a script. Invisible columns cover the time axis, and the style sheet reveals the
// rule and the values of the column that is under the pointer or was tapped.

import { lowerBound } from '../../../stats/numbers.ts';
import { formatOffset } from '../../../stats/units.ts';
import { SAMPLE_LAG_MS } from '../view/point-time.ts';
import { type ChartInit, type ChartLine, lineKey } from './chart.ts';
import { legendKey } from './chart-frame.ts';
import { type Html, html } from './html.ts';
import { formatPeriod, type ReportContext } from './report-context.ts';

/** A column takes about 100 bytes for each line. In a longer run, it covers several steps and shows their range. */
const COLUMNS_MAX = 90;

function rangeText({ x, y }: ChartLine, fromMs: number, toMs: number, format: (value: number) => string): string | null {
  const [start, end] = [lowerBound(x, fromMs), lowerBound(x, toMs)];
  // Media quality has longer steps, so a column may lie between two of its points.
  const isBetween = start === end && start > 0 && y[start - 1] !== null && (y[start] ?? null) !== null;
  const values = (isBetween ? y.slice(start - 1, start + 1) : y.slice(start, end)).filter((value) => value !== null);
  return values.length === 0 ? null : [...new Set([Math.min(...values), Math.max(...values)].map(format))].join(' to ');
}

export function hoverColumns({ timeline: { atMs, stepMs }, endMs, time }: ReportContext, charts: readonly ChartInit[]): Html {
  const axisMs = time.x.max ?? endMs;
  const widthMs = Math.ceil(axisMs / stepMs / COLUMNS_MAX) * stepMs;
  // The edges lie between the points of the lines.
  const firstMs = (atMs.find((startMs) => startMs + stepMs > 0) ?? 0) + SAMPLE_LAG_MS;
  const shareOf = (ms: number): string => (Math.max(0, Math.min(1, ms / axisMs)) * 100).toFixed(2);
  const columns = Array.from({ length: Math.min(COLUMNS_MAX + 1, Math.ceil((axisMs - firstMs) / widthMs)) }, (_, column) => {
    const fromMs = firstMs + column * widthMs;
    const [middleMs, toMs] = [fromMs + widthMs / 2, fromMs + widthMs];
    const values = charts.map(({ title, y, lines }) => {
      const rows = lines.flatMap((line, index) => {
        const text = rangeText(line, fromMs, toMs, y.format);
        return text === null ? [] : html`${lineKey(line, index)}<b>${text}</b>`;
      });
      return rows.length > 0 && html`<small>${title}</small>${rows}`;
    });
    const event = time.annotations?.find(({ at }) => at >= fromMs && at < toMs);
    const when = widthMs > stepMs ? formatPeriod(Math.max(0, fromMs), Math.min(axisMs, toMs)) : formatOffset(middleMs);
    return html`<div tabindex="-1" style="left:${shareOf(column === 0 ? 0 : fromMs)}%"></div>
<p style="--at:${shareOf(middleMs)}%"${middleMs > axisMs / 2 && html` class="late"`}><span><small>${when}</small>${values}${event && legendKey('mark', event.text)}</span></p>`;
  });
  return html`<div class="hover" aria-hidden="true">${columns}</div>`;
}
