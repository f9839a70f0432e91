// Tests the parsers of the media benchmarks: CPU lists, and the output of the C baselines.

import { describe, expect, it } from 'vitest';
import { cpuListOf, parseNumbers, shellTimesOf } from '../../../../../../tools/bench/media/harness/parse.ts';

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
