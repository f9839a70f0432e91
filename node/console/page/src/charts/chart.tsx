// A chart against time or load, drawn with uPlot. It has downsampled lines, a crosshair shared with the other charts, values in
// the legend, event annotations, and a data table for accessibility. The data is read from the history at draw time.

import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { pointOffsetMs } from '../../../../results/present/view/point-time.ts';
import { type DataColumn, DataTable, TableOfChart } from '../components/data-table.tsx';
import { observeAndRedraw } from '../components/redraw.ts';
import { valueTicks } from '../components/ticks.ts';
import { annotationsAt, kindNames } from '../state/annotations.ts';
import { chartedSummary, chartWindow, currentAnnotations, history } from '../state/model.ts';
import { displayCount, displayOffset, displayText, NONE, truncateText } from '../state/text.ts';
import { themeColor, toneStyle } from '../state/theme.ts';
import { paintAnnotations } from './annotation-paint.ts';
import { listenToPointer, onChartKey } from './chart-input.ts';
import { type ChartSpec, valueScale } from './chart-spec.ts';
import { downsampleColumns, isolatedIndexes } from './downsample-columns.ts';

const HEIGHT = 168;
const STACKED_HEIGHT_MIN = 64;
const STACKED_HEIGHT_MAX = 180;
const CAPTION_HEIGHT = 18;
/** The least distance between two value labels. */
const LABEL_HEIGHT = 16;
/** The part of the first screen that the header, the key metrics, the alerts and the toolbar take. */
const ABOVE_STACK_PX = 470;
/** Read once, because a plot keeps its height. */
const SCREEN_HEIGHT = innerHeight;
const TIME_AXIS_HEIGHT = 26;
/** Leaves room for the lowest value label in a chart without time labels. */
const BLANK_AXIS_HEIGHT = 6;
/** The pointer selects annotations within this distance. */
const NEAR_PX = 4;
const ANNOTATIONS_SHOWN = 3;
export const GUTTER = 58;
export const PADDING_RIGHT = 24;
export const TIME_STEPS_MS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800].map((seconds) => seconds * 1000);

interface ChartProps extends ChartSpec {
  /** The position in a stack of charts. Only the bottom one labels the time axis. */
  readonly stacked?: 'upper' | 'bottom';
  /** The number of charts in the stack, which share the rest of the first screen. */
  readonly stackSize?: number;
}

function heightOf({ stacked, stackSize = 1 }: ChartProps): number {
  if (stacked === undefined) return HEIGHT;
  const share = Math.floor((SCREEN_HEIGHT - ABOVE_STACK_PX) / stackSize) - CAPTION_HEIGHT;
  const height = Math.min(STACKED_HEIGHT_MAX, Math.max(STACKED_HEIGHT_MIN, share));
  return stacked === 'upper' ? height : height - BLANK_AXIS_HEIGHT + TIME_AXIS_HEIGHT;
}

const formatX = ({ ramp }: ChartSpec, x: number): string => (ramp === undefined ? displayOffset(x) : displayCount(x));

function axes(spec: ChartProps): uPlot.Axis[] {
  const { format, stacked, ramp } = spec;
  const hasTimeLabels = stacked !== 'upper';
  const common: uPlot.Axis = {
    stroke: () => themeColor('dim'),
    grid: { stroke: () => themeColor('grid'), width: 1 },
    ticks: { show: false },
    font: '11px system-ui, sans-serif',
  };
  return [
    {
      ...common,
      ...(ramp === undefined && { incrs: TIME_STEPS_MS }),
      size: hasTimeLabels ? TIME_AXIS_HEIGHT : BLANK_AXIS_HEIGHT,
      space: 64,
      values: (_plot, splits) => splits.map((x) => (hasTimeLabels ? formatX(spec, x) : '')),
    },
    {
      ...common,
      size: GUTTER,
      gap: 6,
      splits: ({ bbox }, _axis, bottom, top) => {
        const ticks = valueTicks(top, format).filter((value) => value >= bottom);
        const isCrowded = ticks.length > 4 && bbox.height / uPlot.pxRatio / ticks.length < LABEL_HEIGHT;
        return ticks.filter((_, index) => !isCrowded || index % 2 === 0);
      },
      values: (_plot, splits) => splits.map((value) => format(value)),
    },
  ];
}

function optionsOf(
  spec: ChartProps,
  width: number,
  onCursor: (plot: uPlot) => void,
  onScale: (isLimitOffScale: boolean) => void,
): uPlot.Options {
  const { lines, range, limit, ramp } = spec;
  return {
    width,
    height: heightOf(spec),
    padding: [6, PADDING_RIGHT, 0, 0],
    legend: { show: false },
    cursor: {
      sync: { key: ramp?.label ?? 'run', setSeries: false, scales: ['x', null] },
      drag: { x: false, y: false },
      y: false,
      points: { size: 6 },
    },
    scales: {
      x: {
        time: false,
        range: () => (ramp === undefined ? [chartWindow.range.fromMs, chartWindow.range.toMs] : [0, ramp.loads.at(-1) ?? 1]),
      },
      y: {
        range: (_plot, _low, high) => {
          if (range !== undefined) return [range[0], range[1]];
          const { top, isLimitOffScale } = valueScale(high, limit);
          onScale(isLimitOffScale);
          return [0, top];
        },
      },
    },
    axes: axes(spec),
    series: [
      {},
      ...lines.map(
        ({ label, tone: name, isDashed, isFilled }): uPlot.Series => ({
          label,
          stroke: () => themeColor(name),
          // Wider lines take three times as long to draw without a GPU.
          width: 1,
          ...(isDashed ? { dash: [5, 4] } : {}),
          ...(isFilled ? { fill: () => themeColor(name).replace(')', ', 0.12)') } : {}),
          points: {
            show: false,
            size: 4,
            fill: () => themeColor(name),
            filter: (plot, series) => isolatedIndexes(plot.data[series] ?? []),
          },
        }),
      ),
    ],
    hooks: {
      draw: [
        (plot) => {
          const { fromMs, toMs } = chartWindow.range;
          if (ramp === undefined) paintAnnotations(plot.ctx, plot.bbox, fromMs, toMs, uPlot.pxRatio);
          plot.ctx.fillStyle = themeColor('bad');
          if (ramp?.knee) plot.ctx.fillRect(plot.valToPos(ramp.knee.at, 'x', true), plot.bbox.top, uPlot.pxRatio, plot.bbox.height);
          if (limit === undefined || limit > (plot.scales.y?.max ?? 0)) return;
          plot.ctx.fillRect(plot.bbox.left, plot.valToPos(limit, 'y', true), plot.bbox.width, uPlot.pxRatio);
        },
      ],
      setCursor: [onCursor],
    },
  };
}

/** Returns the points of the visible range in uPlot's format. */
function dataOf({ lines, ramp }: ChartSpec, points: number): uPlot.AlignedData {
  if (ramp !== undefined) return [ramp.loads, ...lines.map(({ read }) => Array.from(read() ?? [], (y) => (Number.isNaN(y) ? null : y)))];
  const { fromMs, toMs } = chartWindow.range;
  const offsetMs = pointOffsetMs(history.stepMs);
  const from = Math.max(0, history.indexAt(fromMs - offsetMs));
  const { x, columns } = downsampleColumns(
    history.times,
    lines.map(({ read }) => read()),
    from,
    history.indexAt(toMs - offsetMs) + 1,
    points,
  );
  return [x.map((startMs) => startMs + offsetMs), ...columns];
}

/** Returns the time and, for the chart under the pointer, the annotations at that time. */
function cursorText(plot: uPlot, atMs: number): string {
  if (!plot.over.matches(':hover')) return displayOffset(atMs);
  const { fromMs, toMs } = chartWindow.range;
  const nearMs = ((toMs - fromMs) / Math.max(1, plot.over.clientWidth)) * NEAR_PX;
  const annotations = annotationsAt(currentAnnotations(), atMs, nearMs);
  const labels = annotations
    .slice(0, ANNOTATIONS_SHOWN)
    .map(({ kind, text }) => `${kindNames[kind]}: ${displayText(truncateText(text, 80) ?? text)}`);
  if (annotations.length > ANNOTATIONS_SHOWN) labels.push(`${annotations.length - ANNOTATIONS_SHOWN} more`);
  return [displayOffset(atMs), ...labels].join(' · ');
}

export function Chart(spec: ChartProps) {
  const container = useRef<HTMLDivElement>(null);
  const values = useRef<HTMLDListElement>(null);
  const cursorLabel = useRef<HTMLElement>(null);
  const [isLimitOffScale, setLimitOffScale] = useState(false);
  const latestSpec = useRef(spec);
  latestSpec.current = spec;
  const linesKey = `${spec.lines.map(({ label, tone: name }) => label + name).join('|')}|${spec.limit}|${spec.stacked}|${spec.stackSize}`;

  // Recreate the plot only when its set of lines changes. The data is read through `latestSpec`.
  useEffect(() => {
    const element = container.current;
    if (element === null) return;
    const showValues = (plot: uPlot): void => {
      if (chartWindow.isDragging) return;
      const index = plot.cursor.idx ?? plot.data[0].length - 1;
      const x = plot.data[0][index] ?? 0;
      const isPointedAt = plot.cursor.idx != null;
      if (cursorLabel.current !== null)
        cursorLabel.current.textContent = !isPointedAt ? '' : spec.ramp ? `at ${displayCount(x)}` : cursorText(plot, x);
      // The last second of a finished run would be mistaken for its result.
      const hasValues = isPointedAt || chartedSummary() === null;
      values.current?.querySelectorAll('dd').forEach((cell, line) => {
        let value: number | null | undefined = null;
        // The latest points of a line may still be empty, so fall back to its newest value.
        for (let earlierIndex = index; earlierIndex >= Math.max(0, index - (isPointedAt ? 0 : 6)) && value == null; earlierIndex--)
          value = plot.data[line + 1]?.[earlierIndex];
        cell.textContent = !hasValues ? '' : value == null ? '–' : latestSpec.current.format(value);
      });
    };
    const plot = new uPlot(
      optionsOf(latestSpec.current, Math.max(200, element.clientWidth), showValues, setLimitOffScale),
      [[], ...spec.lines.map(() => [])],
      element,
    );
    const stopPointer = spec.ramp ? undefined : listenToPointer(plot.over);
    let drawnWidth = element.clientWidth;
    const redrawer = observeAndRedraw(element, {
      draw(width) {
        if (width !== drawnWidth) plot.setSize({ width, height: plot.height });
        drawnWidth = width;
        plot.setData(dataOf(latestSpec.current, chartWindow.isDragging ? width / 2 : width * 2));
        showValues(plot);
      },
      onThemeChange: () => plot.redraw(false, true),
    });
    return () => {
      stopPointer?.();
      redrawer.stop();
      plot.destroy();
    };
  }, [linesKey]);

  return (
    <figure class={spec.stacked === undefined ? 'chart card' : 'chart'}>
      <figcaption>
        <h3>{displayText(spec.title)}</h3>
        <dl class="values" ref={values}>
          {spec.lines.map(({ label, tone: name }) => (
            <div key={label}>
              <dt class="key" style={toneStyle(name)}>
                {displayText(label)}
              </dt>
              <dd />
            </div>
          ))}
        </dl>
        {spec.limit !== undefined && (
          <p class="limit key">
            threshold {spec.format(spec.limit)}
            {isLimitOffScale && ' (above the chart)'}
          </p>
        )}
        {spec.ramp?.knee && <p class="limit key">{spec.ramp.knee.text}</p>}
        <small class="cursor" ref={cursorLabel} />
      </figcaption>
      <div
        class="plot"
        style={{ height: `${heightOf(spec)}px` }}
        ref={container}
        role="group"
        aria-roledescription="chart"
        aria-label={`${displayText(spec.title)}${spec.ramp ? '' : '; arrow keys pan, plus and minus zoom, End follows the run'}`}
        {...(spec.ramp === undefined && { tabIndex: 0, onKeyDown: onChartKey })}
      />
      {spec.ramp && <p class="axis-label dim">{displayText(spec.ramp.label)}</p>}
      <TableOfChart title={displayText(spec.title)}>
        <ChartTable {...spec} />
      </TableOfChart>
    </figure>
  );
}

const TABLE_ROWS = 24;

/** The visible range as a table. */
function ChartTable(spec: ChartSpec) {
  const [xs, ...values] = dataOf(spec, TABLE_ROWS);
  const format = (value: number | null | undefined): string => (value == null ? NONE : spec.format(value));
  const columns: DataColumn<number>[] = [
    { title: spec.ramp ? 'Load' : 'Time', cell: (row) => formatX(spec, xs[row]!) },
    ...spec.lines.map(({ label }, line) => ({
      title: displayText(label),
      class: 'number',
      cell: (row: number) => format(values[line]?.[row]),
    })),
  ];
  return <DataTable caption={displayText(spec.title)} columns={columns} rows={Array.from(xs, (_, row) => row)} />;
}
