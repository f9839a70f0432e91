// Draws the ratios of the `peers` benchmark as an SVG bar chart on a logarithmic scale. A bar to the right of the axis
// means that quilt-swarm is ahead, and a whisker shows the range of the rounds.

import type { ResultRow } from '../../../bench-helpers.ts';
import { formatValue } from './table.ts';

const WIDTH = 900;
const ROW_HEIGHT = 26;
const TOP = 34;
const AXIS_X = 620;
const PIXELS_PER_DOUBLING = 70;
const TICKS = [0.5, 1, 2, 4, 8];

const xOf = (ratio: number): number => Math.round(AXIS_X + PIXELS_PER_DOUBLING * Math.log2(ratio));

function barOf(row: ResultRow, index: number): string {
  // A stored ratio begins with its median, minimum and maximum.
  const scores = (row.ratio?.match(/[\d.]+/g) ?? []).slice(0, 3).map(Number);
  const ratios = scores.map((score) => (row.isLowerBetter ? 1 / score : score));
  const [ratio = 1] = ratios;
  const y = TOP + ROW_HEIGHT * (index + 0.5);
  const [left, right] = [xOf(Math.min(ratio, 1)), xOf(Math.max(ratio, 1))];
  return [
    `<text x="12" y="${y + 4}">${row.measurement}, against ${row.baseline?.split(':')[0]}</text>`,
    `<rect x="${left}" y="${y - 8}" width="${right - left}" height="16" fill="${ratio >= 1 ? '#2f7ed8' : '#e08a1e'}"/>`,
    `<path d="M${xOf(Math.min(...ratios))} ${y}H${xOf(Math.max(...ratios))}" stroke="#222"/>`,
    `<text x="${xOf(Math.max(...ratios, 1)) + 6}" y="${y + 4}">${formatValue(ratio)}×</text>`,
  ].join('');
}

export function chartOf(rows: readonly ResultRow[]): string {
  const compared = rows.filter(({ ratio }) => ratio !== undefined);
  const height = TOP + ROW_HEIGHT * compared.length + 8;
  const ticks = TICKS.map(
    (tick) =>
      `<path d="M${xOf(tick)} ${TOP - 4}V${height - 4}" stroke="${tick === 1 ? '#222' : '#ddd'}"/>` +
      `<text x="${xOf(tick)}" y="${TOP - 12}" text-anchor="middle">${tick}×</text>`,
  );
  return `${[
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" font-family="sans-serif" font-size="13" role="img">`,
    `<rect width="${WIDTH}" height="${height}" fill="#fff"/>`,
    `<text x="12" y="${TOP - 12}" font-weight="bold">Efficiency of quilt-swarm relative to each peer (higher is better)</text>`,
    ...ticks,
    ...compared.map(barOf),
    '</svg>',
  ].join('\n')}\n`;
}
