// A small static SVG chart of planned load, optionally with the delivered load, and a data table.

import { displayCount, displayOffset } from '../state/text.ts';
import { type DataColumn, DataTable, TableOfChart } from './data-table.tsx';
import { timeTicks, valueTicks } from './ticks.ts';

const WIDTH = 640;
const HEIGHT = 160;
const LEFT = 64;
const BOTTOM = 24;
const TOP = 10;

interface SmallCurveProps {
  readonly label: string;
  readonly stepMs: number;
  readonly main: readonly number[];
  readonly other?: readonly number[];
  readonly mainName: string;
  readonly otherName?: string;
}

const TABLE_ROWS = 20;
/** A time label that is centered closer than this to the right edge would be cut off. */
const LABEL_HALF_WIDTH = 28;

const displayUsers = (count: number): string => displayCount(Math.round(count));

export function SmallCurve({ label, stepMs, main, other = [], mainName, otherName = '' }: SmallCurveProps) {
  const top = Math.max(1, ...main, ...other) * 1.05;
  const lastIndex = Math.max(1, main.length - 1);
  const x = (index: number): number => LEFT + (index / lastIndex) * (WIDTH - LEFT - 8);
  const y = (value: number): number => TOP + (1 - value / top) * (HEIGHT - TOP - BOTTOM);
  const path = (values: readonly number[]): string =>
    values.map((value, index) => `${index === 0 ? 'M' : 'L'}${x(index).toFixed(1)} ${y(value).toFixed(1)}`).join('');
  const baselineY = y(0).toFixed(1);
  const rowStep = Math.max(1, Math.ceil(main.length / TABLE_ROWS));
  const rows = [...main.keys()].filter((index) => index % rowStep === 0 || index === lastIndex);
  const columns: DataColumn<number>[] = [
    { title: 'Time', cell: (index) => displayOffset(index * stepMs) },
    { title: mainName, class: 'number', cell: (index) => displayCount(main[index]) },
  ];
  if (other.length > 0) columns.push({ title: otherName, class: 'number', cell: (index) => displayCount(other[index]) });
  return (
    <figure class="curve">
      <svg
        viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
        role="img"
        aria-label={`${label}: up to ${displayCount(Math.max(0, ...main))} in ${displayOffset(lastIndex * stepMs)}`}
      >
        {valueTicks(top, displayUsers).map((count) => (
          <g key={count}>
            <line class="curve-grid" x1={LEFT} x2={WIDTH - 8} y1={y(count)} y2={y(count)} />
            <text class="curve-text" x={LEFT - 8} y={y(count) + 4} text-anchor="end">
              {displayUsers(count)}
            </text>
          </g>
        ))}
        {timeTicks(lastIndex * stepMs).map((ms) => {
          const tickX = ms === 0 ? LEFT : x(ms / stepMs);
          return (
            <text class="curve-text" key={ms} x={tickX} y={HEIGHT - 6} text-anchor={tickX > WIDTH - LABEL_HALF_WIDTH ? 'end' : 'middle'}>
              {displayOffset(ms)}
            </text>
          );
        })}
        {main.length > 0 && <path class="curve-fill" d={`${path(main)}L${x(lastIndex).toFixed(1)} ${baselineY}L${LEFT} ${baselineY}Z`} />}
        <path class="curve-main" d={path(main)} />
        {other.length > 0 && <path class="curve-other" d={path(other)} />}
      </svg>
      <TableOfChart title={label}>
        <DataTable caption={label} columns={columns} rows={rows} />
      </TableOfChart>
    </figure>
  );
}
