// The rows of the `peers` benchmark, and their Markdown table.

import { publish, quantile } from '../../../bench-helpers.ts';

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

export const median = (values: readonly number[]): number => quantile(values, 0.5);

/** Returns what is compared with the goal, for each round. A ratio within one round cancels the drift of the machine's speed. */
export const scoresOf = ({ ours, peer }: Row): number[] =>
  ours.map((value, round) => value / (peer === null ? 1 : (peer.values[round] ?? Number.NaN)));

export const isMissed = (row: Row): boolean =>
  row.goal !== null && !(row.isLowerBetter ? median(scoresOf(row)) <= row.goal : median(scoresOf(row)) >= row.goal);

export const formatValue = (value: number): string => (value < 10 ? value.toFixed(2) : Number(value.toPrecision(3)).toLocaleString('en'));

const withRange = (values: readonly number[]): string =>
  `${formatValue(median(values))} (${formatValue(Math.min(...values))} to ${formatValue(Math.max(...values))})`;

export function publishRow(row: Row): void {
  const { work, ours, peer, bound } = row;
  if (peer === null) return publish(work, withRange(ours));
  const boundScore = bound === undefined ? '' : `; I/O only: ${withRange(scoresOf({ ...row, ours: bound }))}`;
  publish(work, withRange(ours), `${peer.name}: ${withRange(peer.values)}`, `${withRange(scoresOf(row))}${boundScore}`);
}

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
