// Tests the parsers and arithmetic of the media benchmarks: CPU lists, output of the C baselines, and linear regression.

import { describe, expect, it } from 'vitest';
import { cpuListOf, fitLine, parseNumbers, shellTimesOf } from '../../../../../../tools/bench/media/harness/parse.ts';

describe('cpuListOf', () => {
  it.each([
    ['0-1', [0, 1]],
    ['0-2,5', [0, 1, 2, 5]],
    ['3', [3]],
    ['', []],
  ])('parses %j', (text, cores) => {
    expect(cpuListOf(text)).toEqual(cores);
  });
});

describe('parseNumbers', () => {
  it('returns the requested values', () => {
    expect(parseNumbers('{"packets":12,"cpuSeconds":0.5,"drops":0}', ['packets', 'cpuSeconds'])).toMatchObject({
      packets: 12,
      cpuSeconds: 0.5,
    });
  });

  it('throws when a value is missing or not a number', () => {
    expect(() => parseNumbers('{"packets":"12"}', ['packets', 'drops'])).toThrow('no packets, drops in');
  });
});

describe('shellTimesOf', () => {
  it('adds user and system time', () => {
    expect(shellTimesOf('1m2.500s 0m0.250s')).toBeCloseTo(62.75);
    expect(() => shellTimesOf('exit 0')).toThrow('expected two times');
  });
});

describe('fitLine', () => {
  it('fits collinear points exactly', () => {
    const { slope, intercept, rSquared } = fitLine([
      [100, 12],
      [500, 52],
      [1000, 102],
    ]);
    expect([slope, intercept, rSquared]).toEqual([expect.closeTo(0.1), expect.closeTo(2), expect.closeTo(1)]);
  });

  it('has a lower R² for points on a curve', () => {
    const curvedFit = fitLine([
      [1, 1],
      [2, 4],
      [3, 9],
      [4, 16],
    ]);
    expect(curvedFit.slope).toBeCloseTo(5);
    expect(curvedFit.rSquared).toBeCloseTo(0.969, 3);
  });

  it('has an R² of 1 for a horizontal line, and rejects a single x value', () => {
    expect(
      fitLine([
        [1, 7],
        [2, 7],
      ]).rSquared,
    ).toBe(1);
    expect(() =>
      fitLine([
        [1, 7],
        [1, 9],
      ]),
    ).toThrow('two points');
  });
});
