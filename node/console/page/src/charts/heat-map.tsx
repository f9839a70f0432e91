// The latency heat map of a metric: time on the x axis, latency on the y axis, and sample count as intensity. It is
// drawn on a canvas aligned with the charts, shows the counts under the pointer, and has a data table.

import { useEffect, useRef, useState } from 'preact/hooks';
import { SAMPLE_LAG_MS } from '../../../../results/present/view/point-time.ts';
import { type DataColumn, DataTable, TableOfChart } from '../components/data-table.tsx';
import { observeAndRedraw } from '../components/redraw.ts';
import { ALL_GROUPS_KEY } from '../state/history.ts';
import { chartWindow, history } from '../state/model.ts';
import { displayCount, displayMs, displayOffset, displayText } from '../state/text.ts';
import { themeColor } from '../state/theme.ts';
import { type PlotBox, paintAnnotations } from './annotation-paint.ts';
import { GUTTER, PADDING_RIGHT, TIME_STEPS_MS } from './chart.tsx';
import { listenToPointer, onChartKey } from './chart-input.ts';
import { bandLabel, computeHeatGrid, type HeatGrid } from './heat-bands.ts';

const HEIGHT = 168;
const BOTTOM = 26;
const TOP = 10;
/** Minimum column width that is still distinguishable. */
const COLUMN_PX = 3;

function paint(canvas: HTMLCanvasElement, metric: string, group: string, width: number): void {
  const pixelRatio = devicePixelRatio;
  if (canvas.width !== Math.round(width * pixelRatio)) canvas.width = Math.round(width * pixelRatio);
  if (canvas.height !== Math.round(HEIGHT * pixelRatio)) canvas.height = Math.round(HEIGHT * pixelRatio);
  const context = canvas.getContext('2d');
  if (context === null) return;
  context.setTransform(1, 0, 0, 1, 0, 0);
  context.clearRect(0, 0, canvas.width, canvas.height);
  const plot = { left: GUTTER, top: TOP, width: width - GUTTER - PADDING_RIGHT, height: HEIGHT - TOP - BOTTOM };
  const heat = history.heat(metric, group);
  if (heat === null || plot.width <= 0) return;
  const { fromMs, toMs } = chartWindow.range;
  const source = { ...heat, times: history.times, stepMs: history.stepMs, lagMs: SAMPLE_LAG_MS };
  const grid = computeHeatGrid(source, fromMs, toMs, plot.width / (chartWindow.isDragging ? 2 * COLUMN_PX : COLUMN_PX));
  context.scale(pixelRatio, pixelRatio);
  const bandHeight = plot.height / grid.bandCount;
  context.save();
  context.beginPath();
  context.rect(plot.left, plot.top, plot.width, plot.height);
  context.clip();
  context.fillStyle = themeColor('heat');
  grid.columns.forEach(({ left, width: widthRatio }, column) => {
    const x = plot.left + left * plot.width;
    for (let band = 0; band < grid.bandCount; band++) {
      const intensity = grid.intensity[column * grid.bandCount + band] as number;
      if (intensity === 0) continue;
      context.globalAlpha = intensity;
      context.fillRect(x, plot.top + plot.height - (band + 1) * bandHeight, widthRatio * plot.width + 0.4, bandHeight - 0.5);
    }
  });
  context.restore();
  paintAxes(context, plot, grid, heat.boundsMs);
  context.setTransform(1, 0, 0, 1, 0, 0);
  const box = {
    left: plot.left * pixelRatio,
    top: plot.top * pixelRatio,
    width: plot.width * pixelRatio,
    height: plot.height * pixelRatio,
  };
  paintAnnotations(context, box, fromMs, toMs, pixelRatio);
}

function paintAxes(
  context: CanvasRenderingContext2D,
  plot: PlotBox,
  { bandFirst, bandCount }: HeatGrid,
  boundsMs: readonly number[],
): void {
  const { fromMs, toMs } = chartWindow.range;
  context.fillStyle = themeColor('dim');
  context.font = '11px system-ui, sans-serif';
  context.textAlign = 'right';
  context.textBaseline = 'middle';
  const labelStep = Math.max(1, Math.ceil(bandCount / 5));
  for (let band = labelStep - 1; band < bandCount; band += labelStep) {
    const bound = boundsMs[bandFirst + band];
    if (bound !== undefined) context.fillText(displayMs(bound), plot.left - 8, plot.top + plot.height * (1 - (band + 1) / bandCount) + 1);
  }
  const stepMs = TIME_STEPS_MS.find((ms) => (ms / (toMs - fromMs)) * plot.width >= 64) ?? TIME_STEPS_MS.at(-1)!;
  context.textAlign = 'center';
  for (let ms = Math.ceil(fromMs / stepMs) * stepMs; ms <= toMs; ms += stepMs)
    context.fillText(displayOffset(ms), plot.left + ((ms - fromMs) / (toMs - fromMs)) * plot.width, plot.top + plot.height + 15);
}

/** `group` is a group name or `ALL_GROUPS_KEY`. */
export function HeatChart({ metric, group, title }: { metric: string; group: string; title: string }) {
  const container = useRef<HTMLDivElement>(null);
  const canvas = useRef<HTMLCanvasElement>(null);
  const [readout, setReadout] = useState('');
  useEffect(() => {
    const element = container.current;
    const canvasElement = canvas.current;
    if (element === null || canvasElement === null) return;
    const stopPointer = listenToPointer(canvasElement);
    const redrawer = observeAndRedraw(element, { draw: (width) => paint(canvasElement, metric, group, width) });
    return () => {
      stopPointer();
      redrawer.stop();
    };
  }, [metric, group]);
  const onPointerMove = (event: PointerEvent): void =>
    setReadout(readoutAt(metric, group, event.offsetX, canvas.current?.clientWidth ?? 1));
  return (
    <figure class="chart card">
      <figcaption>
        <h3>{displayText(title)}</h3>
        <p class="dim told">
          {readout === '' ? `${group === ALL_GROUPS_KEY ? 'all groups' : displayText(group)}; stronger color = more samples` : readout}
        </p>
      </figcaption>
      <div
        class="plot"
        ref={container}
        tabIndex={0}
        role="group"
        aria-roledescription="heat map"
        aria-label={`${displayText(title)}; arrow keys pan, plus and minus zoom, End follows the run`}
        onKeyDown={onChartKey}
      >
        <canvas
          class="heat"
          ref={canvas}
          onPointerDown={onPointerMove}
          onPointerMove={onPointerMove}
          // Lifting a finger also fires pointerleave, so keep the readout for touch input.
          onPointerLeave={(event) => event.pointerType !== 'touch' && setReadout('')}
        />
      </div>
      <TableOfChart title={displayText(title)}>
        <HeatTable metric={metric} group={group} title={title} />
      </TableOfChart>
    </figure>
  );
}

function readoutAt(metric: string, group: string, x: number, width: number): string {
  const { fromMs, toMs } = chartWindow.range;
  const widthRatio = (x - GUTTER) / Math.max(1, width - GUTTER - PADDING_RIGHT);
  const heat = history.heat(metric, group);
  const atMs = fromMs + widthRatio * (toMs - fromMs);
  const index = history.indexAt(atMs - SAMPLE_LAG_MS);
  if (heat === null || widthRatio < 0 || widthRatio > 1 || index < 0) return '';
  const counts = heat.counts.subarray(index * heat.bands, (index + 1) * heat.bands);
  const total = counts.reduce((sum, count) => sum + count, 0);
  const top = counts.reduce((best, count, band) => (count > (counts[best] ?? 0) ? band : best), 0);
  return `${displayOffset(atMs)} · ${displayCount(total)} samples, most ${bandLabel(heat.boundsMs, top, displayMs)}`;
}

function HeatTable({ metric, group, title }: { metric: string; group: string; title: string }) {
  const heat = history.heat(metric, group);
  const { fromMs, toMs } = chartWindow.range;
  if (heat === null) return <p class="dim">nothing recorded</p>;
  const sums = new Array<number>(heat.bands).fill(0);
  for (let index = Math.max(0, history.indexAt(fromMs)); index <= history.indexAt(toMs); index++)
    for (let band = 0; band < heat.bands; band++) sums[band] = (sums[band] as number) + (heat.counts[index * heat.bands + band] as number);
  const rows = sums.map((sum, band) => ({ sum, label: bandLabel(heat.boundsMs, band, displayMs) })).filter(({ sum }) => sum > 0);
  const columns: DataColumn<(typeof rows)[number]>[] = [
    { title: 'Latency', cell: ({ label }) => label },
    { title: 'Samples', class: 'number', cell: ({ sum }) => displayCount(sum) },
  ];
  return <DataTable caption={displayText(title)} columns={columns} rows={rows} />;
}
