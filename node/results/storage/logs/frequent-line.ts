// Finds the line that a server log repeated most during a period. Lines that differ only in their numbers and in one word
// count as one. A line that is just as common at other times says nothing about the period, and is left out.

import { STAMP_LENGTH, stampOf, textAfterStamp } from './log-format.ts';

/** Further kinds of lines are not counted, so that a log of random text cannot fill the memory. */
const PATTERNS_MAX = 10_000;
const COMPARED_CHARACTERS = 200;
const QUOTED_CHARACTERS = 140;
/** A line must be this many times as frequent during the period as outside it. */
const RATE_RATIO_MIN = 5;
/** In a shorter line, one word is most of the message. */
const WORDS_MIN = 4;
const WORD_WITH_DIGIT = /[a-z]*\d[\w.:-]*/gi;
const LEADING_TIME = /^\[?\d{4}[-/]\d\d[-/]\d\d[T ][\d:.,]+(Z|[+-][\d:]+| UTC)?\]?\s*/;

interface LineCounts {
  firstLine?: string | undefined;
  inside: number;
  outside: number;
}

/** Returns the pattern, and its variants with one word left open, such as the name of a user. */
function variantsOf(pattern: string): string[] {
  const words = pattern.split(' ');
  return words.length < WORDS_MIN ? [pattern] : [pattern, ...words.map((_, index) => words.with(index, '\0').join(' '))];
}

export class FrequentLineFinder {
  readonly #from: string;
  readonly #to: string;
  readonly #patterns = new Map<string, LineCounts>();
  readonly #seconds = { inside: new Set<string>(), outside: new Set<string>() };

  constructor({ fromUnixMs, toUnixMs }: { readonly fromUnixMs: number; readonly toUnixMs: number }) {
    this.#from = stampOf(fromUnixMs);
    this.#to = stampOf(toUnixMs);
  }

  /** `block` consists of whole lines. */
  count(block: Buffer): void {
    for (const line of block.toString().split('\n')) {
      const text = textAfterStamp(line).slice(0, COMPARED_CHARACTERS).replace(LEADING_TIME, '').trim();
      if (text === '') continue;
      const stamp = line.slice(0, STAMP_LENGTH);
      const side = stamp >= this.#from && stamp < this.#to ? 'inside' : 'outside';
      this.#seconds[side].add(stamp.slice(0, stamp.indexOf('.')));
      // The limit on the length can cut a line at a different place for each length of its numbers.
      const pattern = text.replace(WORD_WITH_DIGIT, '#').slice(0, COMPARED_CHARACTERS / 2);
      if (!this.#patterns.has(pattern) && this.#patterns.size >= PATTERNS_MAX) continue;
      const counts = this.#patterns.get(pattern) ?? { inside: 0, outside: 0 };
      counts[side]++;
      if (side === 'inside') counts.firstLine ??= Buffer.from(text).toString();
      this.#patterns.set(pattern, counts);
    }
  }

  result(): { readonly text: string; readonly count: number } | undefined {
    const { inside: insideSeconds, outside: outsideSeconds } = this.#seconds;
    const families = new Map<string, LineCounts>();
    const mostFrequentFirst = [...this.#patterns].sort(([, left], [, right]) => right.inside - left.inside);
    for (const [pattern, { firstLine, inside, outside }] of mostFrequentFirst)
      for (const variant of variantsOf(pattern)) {
        const family = families.get(variant) ?? { firstLine, inside: 0, outside: 0 };
        families.set(variant, { ...family, inside: family.inside + inside, outside: family.outside + outside });
      }
    const unusual = [...families.values()].filter(
      ({ inside, outside }) => inside > 0 && inside * outsideSeconds.size >= RATE_RATIO_MIN * outside * insideSeconds.size,
    );
    const [{ firstLine, inside: count } = { inside: 0 }] = unusual.sort((left, right) => right.inside - left.inside);
    if (firstLine === undefined) return undefined;
    return { text: firstLine.length > QUOTED_CHARACTERS ? `${firstLine.slice(0, QUOTED_CHARACTERS).toWellFormed()}…` : firstLine, count };
  }
}
