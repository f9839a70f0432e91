// Runs the contenders of a benchmark in alternating rounds and takes the median of each, so that a temporary slowdown
// of the machine affects all of them.

import { out } from '../../../../node/adapters/terminal.ts';
import { quantile } from '../../../bench-helpers.ts';

/** The value to compare, and a short description. */
export interface Measurement {
  readonly figure: number;
  readonly words: string;
}

export interface Contender {
  readonly name: string;
  readonly run: () => Promise<Measurement>;
}

/** The name of a contender that does only the I/O that the work cannot avoid, and thus shows how far faster protocol code could get. */
export const UPPER_BOUND = 'I/O only';

const widthOf = (contenders: readonly Contender[]): number => Math.max(...contenders.map(({ name }) => name.length));

/** Returns the values of each contender, in order. Prints every round. Another contender begins each round. */
export async function interleave(contenders: readonly Contender[], rounds: number, unit: string): Promise<number[][]> {
  const width = widthOf(contenders);
  const values: number[][] = contenders.map(() => []);
  for (let round = 0; round < rounds; round++) {
    for (let turn = 0; turn < contenders.length; turn++) {
      const index = (round + turn) % contenders.length;
      const contender = contenders[index] as Contender;
      const { figure, words: detail } = await contender.run();
      values[index]?.push(figure);
      out(`${`  ${contender.name.padEnd(width)} ${Math.round(figure).toString().padStart(9)} ${unit}`.trimEnd()}; ${detail}`);
    }
  }
  return values;
}

/** Like `interleave`, but prints and returns the medians. */
export async function alternate(contenders: readonly Contender[], rounds: number, unit: string): Promise<number[]> {
  const width = widthOf(contenders);
  const medians = (await interleave(contenders, rounds, unit)).map((each) => quantile(each, 0.5));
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
