// Tests which listeners have their Opus audio decoded.

import { expect, it } from 'vitest';
import { isInOpusSample } from '../../../../node/protocols/meetings/opus-sample.ts';

const sampleOf = (count: number, sample: number, planned = count) =>
  Array.from({ length: count }, (_, index) => index).filter((index) => isInOpusSample(index, planned, sample));

it('selects every endpoint of a small group', () => {
  for (let count = 1; count <= 10; count++) expect(sampleOf(count, 0.05)).toHaveLength(count);
});

it.each([0, 0.05, 0.3, 1])('selects the fraction %d, or about ten endpoints if that is more', (sample) => {
  for (let count = 11; count < 3000; count += 7) {
    expect(Math.abs(sampleOf(count, sample).length - Math.max(10, sample * count))).toBeLessThan(3);
  }
});

it('spreads the sample over the meetings and over the positions in them', () => {
  const meetings = sampleOf(100, 0.05).map((index) => Math.floor(index / 5));
  expect(new Set(meetings).size).toBe(meetings.length);
  expect(new Set(sampleOf(1000, 0.05).map((index) => index % 5)).size).toBe(5);
});

it('does not select everyone after a small group has been scaled up', () => {
  expect(sampleOf(1000, 0.05, 10).length).toBeLessThan(100);
});
