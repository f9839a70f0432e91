// Runs the contenders of a benchmark in alternating rounds and takes the median of each, so that a temporary slowdown
// of the machine affects all of them.

import { out } from '../../../../node/adapters/terminal.ts';
import { quantile } from '../../../bench-helpers.ts';

export interface Contender {
  readonly name: string;
  /** Takes one measurement. Returns the value to compare and a short description. */
  readonly run: () => Promise<{ readonly figure: number; readonly words: string }>;
}

/** Returns the median of each contender, in order. Prints every round. */
export async function alternate(contenders: readonly Contender[], rounds: number, unit: string): Promise<number[]> {
  const width = Math.max(...contenders.map(({ name }) => name.length));
  const values: number[][] = contenders.map(() => []);
  for (let round = 0; round < rounds; round++) {
    for (const [index, { name, run }] of contenders.entries()) {
      const { figure, words: detail } = await run();
      values[index]?.push(figure);
      out(`  ${name.padEnd(width)} ${Math.round(figure).toString().padStart(9)} ${unit}; ${detail}`);
    }
  }
  const medians = values.map((each) => quantile(each, 0.5));
  for (const [index, { name }] of contenders.entries()) {
    const ratio = (medians[index] as number) / (medians[0] as number);
    out(
      `  ${name.padEnd(width)} ${Math.round(medians[index] as number)
        .toString()
        .padStart(9)} ${unit}, median of ${rounds}; ${ratio.toFixed(2)} times the first`,
    );
  }
  return medians;
}
