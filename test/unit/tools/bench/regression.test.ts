// Tests the decisions of the regression benchmark: which runs count, and which changes of a cost exceed the noise.

import { describe, expect, it } from 'vitest';
import { compareCosts, isRejected } from '../../../../tools/bench/swarm/regression/decision.ts';
import { findRunProblem } from '../../../../tools/bench/swarm/regression/run-validity.ts';

describe('compareCosts', () => {
  /** The speed of the machine changes far more between rounds than the builds differ. */
  const earlier = [100, 140, 90, 125, 105];
  const noise = [1.08, 0.93, 1, 0.91, 1.09];

  it.each([
    ['18 % more', noise.map((each) => each * 1.18), 'worse'],
    ['20 % more with one lucky round', [1.25, 1.3, 0.99, 1.22, 1.26], 'worse'],
    ['noise alone', noise, 'not worse'],
    ['an improvement', noise.map((each) => each / 2), 'not worse'],
    ['a certain but small change', [1.03, 1.03, 1.03], 'not worse'],
    ['one disturbed round', [1, 1, 2, 1, 1], 'inconclusive'],
    ['a single round', [1.5], 'inconclusive'],
  ])('judges %s', (_title, ratios, verdict) => {
    const current = ratios.map((ratio, round) => ratio * earlier[round]!);
    expect(compareCosts(current, earlier).verdict).toBe(verdict);
  });

  it('gives the geometric mean with its 90 % interval', () => {
    expect(compareCosts([1, 2, 4], [1, 1, 1])).toMatchObject({
      ratio: expect.closeTo(2),
      low: expect.closeTo(0.622),
      high: expect.closeTo(6.435),
    });
  });
});

describe('findRunProblem', () => {
  it.each([
    [{}, null],
    [{ exitCode: 116 }, null],
    [{ exitCode: 99 }, 'exited with 99'],
    [{ exitCode: null }, 'exited with a signal'],
    [{ failures: 2 }, 'had 2 failed sessions, requests or thresholds'],
    [{ exitCode: 116, delivered: 80 }, 'delivered 80 of 100 requests or packets'],
  ])('judges %j', (change, problem) => {
    expect(findRunProblem({ exitCode: 0, failures: 0, delivered: 98, planned: 100, ...change })).toBe(problem);
  });
});

it('rejects a large increase even if it is too noisy to prove', () => {
  expect(isRejected(compareCosts([1.1, 1.3, 1.6], [1, 1, 1]))).toBe(true);
  expect(isRejected(compareCosts([0.8, 1, 1.25], [1, 1, 1]))).toBe(false);
});
