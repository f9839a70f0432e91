// Tests how the conference benchmark separates the costs of its runs.

import { expect, it } from 'vitest';
import { fitCosts } from '../../../../tools/bench/swarm/conference/cost-fit.ts';

const runOf = (meetings: number, decoded: number) => ({ meetings, decoded, cores: 0.2 + 0.012 * meetings + 0.003 * decoded });

it('counts neither the fixed cost nor the minimum sample as the cost of a meeting', () => {
  expect(fitCosts(runOf(3, 9), runOf(15, 11), runOf(15, 45))).toEqual({
    fixedCores: expect.closeTo(0.2, 9),
    meetingCores: expect.closeTo(0.012, 9),
    decodedCores: expect.closeTo(0.003, 9),
  });
});

it.each([
  ['the larger run used less CPU', { ...runOf(5, 10), cores: 1 }, runOf(15, 45)],
  ['the third run decoded no more listeners', runOf(5, 10), { ...runOf(15, 10), cores: 1 }],
])('gives no result if %s', (_name, small, allDecoded) => {
  expect(() => fitCosts(small, runOf(15, 10), allDecoded)).toThrow(/did not use more CPU/);
});
