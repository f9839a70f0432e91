// Draws a heat map of latency over time. It reveals what percentiles hide, such as a bimodal distribution or a few very
// slow responses. Adjacent time steps are summed, and the shading is logarithmic so that a single sample stays visible.

import { plural } from '../../../stats/units.ts';
import type { HeatColumns } from '../../measure/sections/timeline-report.ts';
import { SAMPLE_LAG_MS } from '../view/point-time.ts';
import { scaleOf, unitAxis } from './axis.ts';
import { chartFrame, legendKey, toSvgX, toSvgY } from './chart-frame.ts';
import { type Html, html } from './html.ts';
import type { ReportContext } from './report-context.ts';

/** With all 24 bands filled, the map takes 70 kB. */
const COLUMNS_MAX = 120;
const SHADES = 8;
const TICKS_MAX = 6;

function cellsOf({ timeline: { atMs, stepMs }, endMs }: ReportContext, groups: readonly HeatColumns[]) {
  const widthMs = Math.max(1, Math.ceil(endMs / stepMs / COLUMNS_MAX)) * stepMs;
  const points = atMs.map((startMs, index) => ({ startMs, index })).filter(({ startMs }) => startMs + stepMs > 0);
  return [...Map.groupBy(points, ({ startMs }) => Math.floor(startMs / widthMs)).values()].flatMap((column) => {
    const fromMs = (column[0]?.startMs ?? 0) + SAMPLE_LAG_MS;
    const toMs = (column.at(-1)?.startMs ?? 0) + stepMs + SAMPLE_LAG_MS;
    const sums = new Map<number, number>();
    for (const [first = 0, ...counts] of column.flatMap(({ index }) => groups.map(({ rows }) => rows[index] ?? []))) {
      for (const [offset, count] of counts.entries()) sums.set(first + offset, (sums.get(first + offset) ?? 0) + count);
    }
    return [...sums].filter(([, count]) => count > 0).map(([band, count]) => ({ band, fromMs, toMs, count }));
  });
}

/** Draws the heat map of a metric over all groups. */
export function heatMap(view: ReportContext, metric: string): Html | null {
  const groups = view.heat.filter((columns) => columns.metric === metric);
  const cells = cellsOf(view, groups);
  if (cells.length === 0) return null;
  const floorsMs = [0, ...(groups[0]?.boundsMs ?? [])];
  const min = Math.min(...cells.map(({ band }) => band));
  const max = Math.max(...cells.map(({ band }) => band)) + 1;
  const countMax = Math.max(...cells.map(({ count }) => count));
  const ticks = [...floorsMs.keys()].filter((band) => (band - min) % Math.ceil((max - min) / TICKS_MAX) === 0);
  const x = scaleOf(view.time.x, []);
  const y = scaleOf({ min, max, ticks, format: (band) => unitAxis('ms').format(floorsMs[band] ?? 0) }, []);
  const box = ({ band, fromMs, toMs }: (typeof cells)[number]): string => {
    const left = toSvgX(x.positionOf(fromMs));
    return `M${left} ${toSvgY(y.positionOf(band))}H${toSvgX(x.positionOf(toMs))}V${toSvgY(y.positionOf(band + 1))}H${left}z`;
  };
  const byShade = Map.groupBy(cells, ({ count }) => Math.ceil((Math.log1p(count) / Math.log1p(countMax)) * SHADES));
  const drawing = [...byShade].map(
    ([shade, shadeCells]) => html`<path class="heat" opacity="${shade / SHADES}" d="${shadeCells.map(box)}"/>`,
  );
  return chartFrame({
    title: 'Heat map',
    x,
    y,
    drawing,
    legend: legendKey('heat', `up to ${plural(countMax, 'sample')} per cell, logarithmic`),
  });
}
