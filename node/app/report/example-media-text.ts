// Formats what an example session received for the terminal: who heard and saw whom in its meeting, and its quality over time.

import type { QualityPoint } from '../../base/trace/session-history.ts';
import type { TerminalPage } from '../../results/present/terminal/page.ts';
import { tableLines } from '../../results/present/terminal/sections.ts';
import { gridTone } from '../../results/present/view/grid-tone.ts';
import { buildTable, EMPTY_CELL, type TableCell } from '../../results/present/view/table.ts';
import type { Example, HearingGrid } from '../../stats/examples/example-types.ts';
import { formatClock, formatMs, formatPercent } from '../../stats/units.ts';

const QUALITY_ROWS_MAX = 12;
const MEASURES = [
  { key: 'score', title: 'score', format: (score: number) => score.toFixed(2) },
  { key: 'lossFraction', title: 'loss', format: formatPercent },
  { key: 'jitterMs', title: 'jitter', format: formatMs },
  { key: 'delayMs', title: 'delay', format: formatMs },
] as const;

const headingLines = (title: string, note: string, { style }: TerminalPage): string[] => ['', `${style.bold(title)}  ${style.dim(note)}`];

const fractionCell = (fraction: number | null = null): TableCell =>
  fraction === null ? { text: EMPTY_CELL, tone: 'dim' } : { text: `${Math.round(fraction * 100)}%`, tone: gridTone(fraction) };

function gridLines({ participants, heard, isPartial }: HearingGrid, heading: string, axes: string, page: TerminalPage): string[] {
  const table = buildTable(
    [...participants.keys()],
    [
      { title: axes, kind: 'text', tone: 'name', cell: (row) => `${row + 1}. ${participants[row]}` },
      ...participants.map((_, column) => ({ title: `${column + 1}`, cell: (row: number) => fractionCell(heard[row]?.[column]) })),
    ],
  );
  const note = `a dash means not expected or not measured${isPartial ? '; the meeting had more participants' : ''}`;
  return [...headingLines(heading, note, page), ...tableLines(table, page)];
}

function qualityLines(points: readonly QualityPoint[], reasonAtMs: number, page: TerminalPage): string[] {
  const distanceMs = ({ atMs }: QualityPoint): number => Math.abs(atMs - reasonAtMs);
  const nearest = points.toSorted((left, right) => distanceMs(left) - distanceMs(right)).slice(0, QUALITY_ROWS_MAX);
  const shown = points.filter((point) => nearest.includes(point));
  const measures = MEASURES.filter(({ key }) => shown.some((point) => point[key] !== undefined));
  const table = buildTable(shown, [
    { title: 'time', kind: 'text', tone: 'dim', cell: ({ atMs }) => formatClock(atMs) },
    { title: 'media', kind: 'text', cell: ({ media }) => media },
    ...measures.map(({ key, title, format }) => ({
      title,
      cell: ({ [key]: value }: QualityPoint) => (value === undefined ? EMPTY_CELL : value === null ? 'missing' : format(value)),
    })),
  ]);
  const note =
    shown.length < points.length
      ? `around the time of the example; the report has all ${points.length} periods`
      : 'since the session began';
  return [...headingLines('Quality over time', note, page), ...tableLines(table, page)];
}

export const exampleMediaLines = ({ hearing, seeing, quality = [], atMs }: Example, page: TerminalPage): string[] => [
  ...(hearing === undefined ? [] : gridLines(hearing, 'Who heard whom', 'listener \\ speaker', page)),
  ...(seeing === undefined ? [] : gridLines(seeing, 'Who saw whom', 'viewer \\ sender', page)),
  ...(quality.length === 0 ? [] : qualityLines(quality, atMs, page)),
];
