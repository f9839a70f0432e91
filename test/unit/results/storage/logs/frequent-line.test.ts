// Tests which line of a server log is quoted for a period.

import { expect, it } from 'vitest';
import { FrequentLineFinder } from '../../../../../node/results/storage/logs/frequent-line.ts';
import { stampOf } from '../../../../../node/results/storage/logs/log-format.ts';

function frequentLineOf(linesAt: (second: number) => string[]) {
  const finder = new FrequentLineFinder({ fromUnixMs: 20_000, toUnixMs: 30_000 });
  for (let second = 0; second < 40; second++)
    finder.count(
      Buffer.from(
        linesAt(second)
          .map((line) => `${stampOf(second * 1000)} ${line}\n`)
          .join(''),
      ),
    );
  return finder.result();
}

const routine = (second: number): string[] => Array.from({ length: 5 }, (_, index) => `GET /items/${second * index} 200`);

it('prefers a line of the period to one that is always frequent, and ignores its numbers and its time', () => {
  const error = (second: number) => `2027/01/31 14:00:${second} [crit] 7#7: *${second ** 3} accept4() failed (24: Too many open files)`;
  expect(frequentLineOf((second) => [...routine(second), ...(second >= 22 && second < 30 ? [error(second)] : [])])).toEqual({
    text: '[crit] 7#7: *10648 accept4() failed (24: Too many open files)',
    count: 8,
  });
});

it('counts lines that differ in one word as one', () => {
  const linesAt = (second: number) => [
    `ERROR no order for ${['ann', 'bob', 'eve'][second % 3]}: deadlock`,
    second % 2 ? 'ERROR mail is slow' : '',
  ];
  expect(frequentLineOf((second) => (second >= 20 && second < 30 ? linesAt(second) : []))).toEqual({
    text: expect.stringContaining('deadlock'),
    count: 10,
  });
});

it('quotes nothing from a log that did not change', () => expect(frequentLineOf(routine)).toBeUndefined());

it('shortens a long line', () => expect(frequentLineOf((second) => (second === 25 ? ['x'.repeat(9000)] : []))?.text).toHaveLength(141));
