// The rows of the `peers` benchmark, and their Markdown table.

import { quantile, type ResultRow } from '../../../bench-helpers.ts';

export interface Row {
  /** What was measured, with its unit. */
  readonly work: string;
  /** The result of each round. */
  readonly ours: readonly number[];
  readonly peer: { readonly name: string; readonly values: readonly number[] } | null;
  /** A ratio to the peer, or a value if there is no peer. Null if the row is only shown for comparison. */
  readonly goal: number | null;
  readonly isLowerBetter?: boolean;
  /** The result in each round of a program that does only the I/O. */
  readonly bound?: readonly number[] | undefined;
}

const median = (values: readonly number[]): number => quantile(values, 0.5);

/** Returns what is compared with the goal, for each round. A ratio within one round cancels the drift of the machine's speed. */
const scoresOf = ({ ours, peer }: Row): number[] =>
  ours.map((value, round) => value / (peer === null ? 1 : (peer.values[round] ?? Number.NaN)));

export const isMissed = (row: Row): boolean =>
  row.goal !== null && !(row.isLowerBetter ? median(scoresOf(row)) <= row.goal : median(scoresOf(row)) >= row.goal);

export const formatValue = (value: number): string => (value < 10 ? value.toFixed(2) : Number(value.toPrecision(3)).toLocaleString('en'));

const withRange = (values: readonly number[]): string =>
  `${formatValue(median(values))} (${formatValue(Math.min(...values))} to ${formatValue(Math.max(...values))})`;

export function resultRowOf(row: Row): ResultRow {
  const { work: measurement, ours, peer, bound, isLowerBetter } = row;
  const result = withRange(ours);
  if (peer === null) return { measurement, result };
  const boundScore = bound === undefined ? '' : `; I/O only: ${withRange(scoresOf({ ...row, ours: bound }))}`;
  const ratio = `${withRange(scoresOf(row))}${boundScore}`;
  return { measurement, result, baseline: `${peer.name}: ${withRange(peer.values)}`, ratio, isLowerBetter };
}

/** Replaces the stored rows of the parts that were measured again. `order` lists all parts. */
export const mergeRows = (stored: readonly ResultRow[], measured: readonly ResultRow[], order: readonly string[]): ResultRow[] =>
  order.flatMap((name) => (measured.some(({ part }) => part === name) ? measured : stored).filter(({ part }) => part === name));

/** A result that misses its goal is bold. */
export function tableOf(rows: readonly Row[]): string {
  const lines = rows.map((row) => {
    const { work, ours, peer, goal, isLowerBetter, bound } = row;
    const boundScore = bound === undefined ? '–' : withRange(scoresOf({ ...row, ours: bound }));
    const score = isMissed(row) ? `**${withRange(scoresOf(row))}**` : withRange(scoresOf(row));
    const results = peer === null ? [score, '–', '–'] : [withRange(ours), `${peer.name}: ${withRange(peer.values)}`, score];
    return `| ${[work, ...results, `${isLowerBetter ? 'At most ' : ''}${goal?.toLocaleString('en') ?? '–'}`, boundScore].join(' | ')} |`;
  });
  return ['| Measurement | quilt-swarm | Peer | Ratio | Goal | I/O only |', '|---|---|---|---|---|---|', ...lines].join('\n');
}
