// Draws lines, points and intervals over any x axis. A null value breaks its line, and a value between two gaps is
// drawn as a dot. Long lines are downsampled, so the size of a chart does not grow with its data.

import { type ChartPoint, downsampleLine } from '../view/downsample.ts';
import { type Axis, type Scale, scaleOf } from './axis.ts';
import { type ChartAnnotation, type ChartBackground, chartFrame, legendKey, toSvgX, toSvgY, VIEW_BOX_SIZE } from './chart-frame.ts';
import { type Html, html } from './html.ts';

export type ChartValues = readonly (number | null)[];

export interface ChartLine {
  /** A line with an empty name is left out of the legend. */
  readonly name: string;
  /** In ascending order. */
  readonly x: readonly number[];
  readonly y: ChartValues;
  /** With `high`, an interval that is drawn as an area around a line or as whiskers on points. */
  readonly low?: ChartValues;
  readonly high?: ChartValues;
  readonly style?: 'line' | 'dashed' | 'points';
  /** Defaults to the index of the line. */
  readonly color?: number;
}

export interface ChartInit extends ChartBackground {
  readonly title: string;
  readonly x: Axis;
  /** Includes 0 unless it has a `min`. */
  readonly y: Axis;
  readonly lines: readonly ChartLine[];
  /** Horizontal lines that mark limits. */
  readonly levels?: readonly ChartAnnotation[];
}

export const CHART_COLOR_COUNT = 6;

const coordinates = ({ x, y }: ChartPoint): string => `${toSvgX(x)} ${toSvgY(y)}`;
const polyline = (dots: readonly ChartPoint[]): string => `M${dots.map(coordinates).join(' ')}`;
const path = (className: string, parts: readonly string[]): Html | false =>
  parts.length > 0 && html`<path class="${className}" d="${parts}"/>`;

function drawLine(line: ChartLine, x: Scale, y: Scale): Html {
  const pointsOf = (column: ChartValues = []): (ChartPoint | null)[] =>
    column.map((value, index) =>
      value === null || !Number.isFinite(value) ? null : { x: x.positionOf(line.x[index] ?? 0), y: y.positionOf(value) },
    );
  const dotPaths = (dots: readonly ChartPoint[]): string[] => dots.map((dot) => `M${coordinates(dot)}h.1`);
  const segments = downsampleLine(pointsOf(line.y));
  const lows = pointsOf(line.low);
  const highs = pointsOf(line.high);
  if (line.style === 'points') {
    const whiskers = lows.flatMap((low, index) => (low && highs[index] ? [polyline([low, highs[index]])] : []));
    return html`${path('line', whiskers)}${path('points', dotPaths(segments.flat()))}`;
  }
  const lowerEdges = downsampleLine(lows.map((low, index) => (highs[index] ? low : null)));
  const upperEdges = downsampleLine(highs.map((high, index) => (lows[index] ? high : null)));
  const areas = upperEdges.map((upperEdge, index) => `${polyline([...upperEdge, ...(lowerEdges[index] ?? []).toReversed()])}z`);
  const strokes = segments.filter(({ length }) => length > 1).map(polyline);
  const isolated = segments.filter(({ length }) => length === 1).flat();
  return html`${path('area', areas)}${path(line.style ?? 'line', strokes)}${path('alone', dotPaths(isolated))}`;
}

const colorOf = (line: ChartLine, index: number): string => `c${(line.color ?? index) % CHART_COLOR_COUNT}`;
export const lineKey = (line: ChartLine, index: number): Html => legendKey(`${line.style ?? 'line'} ${colorOf(line, index)}`, line.name);

export function chart({ lines, levels = [], ...init }: ChartInit): Html {
  const concatColumns = (columns: readonly ChartValues[]): ChartValues => ([] as ChartValues).concat(...columns);
  const x = scaleOf(init.x, concatColumns([...new Set(lines.map((line) => line.x))]));
  const y = scaleOf(
    init.y,
    concatColumns([[0], levels.map(({ at }) => at), ...lines.flatMap((line) => [line.y, line.low ?? [], line.high ?? []])]),
  );
  const drawing = [
    lines.map((line, index) => html`<g class="${colorOf(line, index)}">${drawLine(line, x, y)}</g>`),
    levels.map(({ at }) => path('dashed bad', [`M0 ${toSvgY(y.positionOf(at))}H${VIEW_BOX_SIZE}`])),
  ];
  const legend = [
    lines.map((line, index) => line.name !== '' && lineKey(line, index)),
    levels.map(({ text }) => legendKey('dashed bad', text)),
  ];
  return chartFrame({ ...init, x, y, drawing, legend });
}
