// Finds the marks that fit the tones heard in eight consecutive symbols, where a symbol may hold several tones and one
// symbol may be wrong (list decoding). Any three symbols determine a mark, and one of two disjoint triples is intact.

import { MEETING_CODES, SLOT_CODES, SYMBOL_COUNT, TONE_COUNT, toneOf } from './format.ts';

const MARK_COUNT = MEETING_CODES * SLOT_CODES;
const NO_MARK = -1;
const TRIPLE_STARTS = [0, 3] as const;

const keyOf = (first: number, second: number, third: number): number => (first * TONE_COUNT + second) * TONE_COUNT + third;
const highestTone = (set: number): number => 31 - Math.clz32(set);
const withoutHighest = (set: number): number => set ^ (1 << highestTone(set));

export class Codebook {
  /** SYMBOL_COUNT tones for each mark. */
  readonly tones = Uint8Array.from({ length: MARK_COUNT * SYMBOL_COUNT }, (_, at) =>
    toneOf(Math.floor(at / SYMBOL_COUNT), at % SYMBOL_COUNT),
  );
  readonly #triples = TRIPLE_STARTS.map((start) => {
    const marks = new Int16Array(TONE_COUNT ** 3).fill(NO_MARK);
    for (let mark = 0; mark < MARK_COUNT; mark++)
      marks[keyOf(toneOf(mark, start), toneOf(mark, start + 1), toneOf(mark, start + 2))] = mark;
    return { start, marks };
  });

  /** `toneSets` has a bit for each tone of each symbol. Returns the indexes of the marks that fit, or null. */
  match(toneSets: Uint16Array): number[] | null {
    let found: number[] | null = null;
    for (const { start, marks } of this.#triples)
      for (let first = toneSets[start] as number; first !== 0; first = withoutHighest(first))
        for (let second = toneSets[start + 1] as number; second !== 0; second = withoutHighest(second))
          found = this.#matchThird(
            toneSets,
            toneSets[start + 2] as number,
            marks,
            keyOf(highestTone(first), highestTone(second), 0),
            found,
          );
    return found;
  }

  #matchThird(toneSets: Uint16Array, thirds: number, marks: Int16Array, key: number, earlier: number[] | null): number[] | null {
    let found = earlier;
    for (let third = thirds; third !== 0; third = withoutHighest(third)) {
      const mark = marks[key + highestTone(third)] as number;
      if (mark !== NO_MARK && !found?.includes(mark) && this.#fits(mark, toneSets)) found = found === null ? [mark] : [...found, mark];
    }
    return found;
  }

  #fits(mark: number, toneSets: Uint16Array): boolean {
    let matches = 0;
    for (let symbol = 0; symbol < SYMBOL_COUNT; symbol++)
      matches += ((toneSets[symbol] as number) >> (this.tones[mark * SYMBOL_COUNT + symbol] as number)) & 1;
    return matches >= SYMBOL_COUNT - 1;
  }
}
