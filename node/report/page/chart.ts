// Draws lines, points and intervals over any x axis. A null value breaks its line, and a value between two gaps is
// drawn as a dot. Long lines are downsampled, so the size of a chart does not grow with its data.

import { type ChartPoint, downsampleLine } from '../view/downsample.ts';
import { type Axis, type Scale, scaleOf } from './axis.ts';
import { across, type Backdrop, down, figure, legendKey, type Mark, SIDE } from './figure.ts';
import { type Html, html } from './html.ts';

export type Column = readonly (number | null)[];

export interface Line {
  /** A line with an empty name is left out of the legend. */
  readonly name: string;
  /** In ascending order. */
  readonly x: readonly number[];
  readonly y: Column;
  /** With `high`, an interval that is drawn as an area around a line or as whiskers on points. */
  readonly low?: Column;
  readonly high?: Column;
  readonly style?: 'line' | 'dashed' | 'points';
  /** Defaults to the index of the line. */
  readonly color?: number;
}

export interface ChartInit extends Backdrop {
  readonly title: string;
  readonly x: Axis;
  /** Includes 0 unless it has a `min`. */
  readonly y: Axis;
  readonly lines: readonly Line[];
  /** Horizontal lines that mark limits. */
  readonly levels?: readonly Mark[];
}

export const COLORS = 6;

const place = ({ x, y }: ChartPoint): string => `${across(x)} ${down(y)}`;
const through = (dots: readonly ChartPoint[]): string => `M${dots.map(place).join(' ')}`;
const path = (look: string, parts: readonly string[]): Html | false => parts.length > 0 && html`<path class="${look}" d="${parts}"/>`;

function drawLine(line: Line, x: Scale, y: Scale): Html {
  const dotsOf = (column: Column = []): (ChartPoint | null)[] =>
    column.map((value, index) =>
      value === null || !Number.isFinite(value) ? null : { x: x.shareOf(line.x[index] ?? 0), y: y.shareOf(value) },
    );
  const spots = (dots: readonly ChartPoint[]): string[] => dots.map((dot) => `M${place(dot)}h.1`);
  const pieces = downsampleLine(dotsOf(line.y));
  const lows = dotsOf(line.low);
  const highs = dotsOf(line.high);
  if (line.style === 'points') {
    const whiskers = lows.flatMap((low, index) => (low && highs[index] ? [through([low, highs[index]])] : []));
    return html`${path('line', whiskers)}${path('points', spots(pieces.flat()))}`;
  }
  const floors = downsampleLine(lows.map((low, index) => (highs[index] ? low : null)));
  const roofs = downsampleLine(highs.map((high, index) => (lows[index] ? high : null)));
  const areas = roofs.map((roof, index) => `${through([...roof, ...(floors[index] ?? []).toReversed()])}z`);
  const strokes = pieces.filter(({ length }) => length > 1).map(through);
  const alone = pieces.filter(({ length }) => length === 1).flat();
  return html`${path('area', areas)}${path(line.style ?? 'line', strokes)}${path('alone', spots(alone))}`;
}

export function chart({ lines, levels = [], ...init }: ChartInit): Html {
  const joined = (columns: readonly Column[]): Column => ([] as Column).concat(...columns);
  const x = scaleOf(init.x, joined([...new Set(lines.map((line) => line.x))]));
  const y = scaleOf(
    init.y,
    joined([[0], levels.map(({ at }) => at), ...lines.flatMap((line) => [line.y, line.low ?? [], line.high ?? []])]),
  );
  const colorOf = (line: Line, index: number): string => `c${(line.color ?? index) % COLORS}`;
  const drawing = [
    lines.map((line, index) => html`<g class="${colorOf(line, index)}">${drawLine(line, x, y)}</g>`),
    levels.map(({ at }) => path('dashed bad', [`M0 ${down(y.shareOf(at))}H${SIDE}`])),
  ];
  const legend = [
    lines.map((line, index) => line.name !== '' && legendKey(`${line.style ?? 'line'} ${colorOf(line, index)}`, line.name)),
    levels.map(({ text }) => legendKey('dashed bad', text)),
  ];
  return figure({ ...init, x, y, drawing, legend });
}
