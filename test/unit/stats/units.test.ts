import { describe, expect, it } from 'vitest';
import { scaleCommandText } from '../../../node/results/judge/notes/scale-command-text.ts';
import {
  formatBytes,
  formatClock,
  formatCount,
  formatElapsed,
  formatMeasured,
  formatMs,
  formatNumber,
  formatPercent,
  formatRate,
  plural,
} from '../../../node/stats/units.ts';

describe('human-readable numbers', () => {
  it.each([
    [formatCount, 1_234_567, '1,234,567'],
    [formatCount, -1234, '-1,234'],
    [formatNumber, 0.1234, '0.123'],
    [formatNumber, 12, '12'],
    [formatNumber, 12.34, '12.3'],
    [formatNumber, 1234.5, '1,235'],
    [formatRate, 0.004, '0'],
    [formatRate, 0.5, '0.5'],
    [formatRate, 9.96, '10'],
    [formatRate, 1234.4, '1,234'],
    [formatMs, 0, '0 ms'],
    [formatMs, 0.25, '0.250 ms'],
    [formatMs, 9.997, '10.0 ms'],
    [formatMs, 30, '30.0 ms'],
    [formatMs, 99.96, '100 ms'],
    [formatMs, 999.4, '999 ms'],
    [formatMs, 999.6, '1.00 s'],
    [formatMs, 12_345, '12.3 s'],
    [formatMs, 59_996, '1 m 00 s'],
    [formatMs, 3_600_000, '1 h 00 m'],
    [formatElapsed, 59_400, '59 s'],
    [formatElapsed, 125_000, '2 m 05 s'],
    [formatClock, 59_999, '00:59'],
    [formatClock, 3_723_000, '1:02:03'],
    [formatPercent, 0, '0 %'],
    [formatPercent, 1, '100 %'],
    [formatPercent, 0.99999, '>99.99 %'],
    [formatPercent, 0.00001, '<0.01 %'],
    [formatPercent, 0.125, '12.5 %'],
    [formatPercent, 0.9961, '99.61 %'],
    [formatBytes, 999, '999 B'],
    [formatBytes, 1830, '1.83 kB'],
    [formatBytes, 10_226_040, '10.2 MB'],
  ] as const)('%o of %d is %s', (format, value, text) => {
    expect(format(value)).toBe(text);
  });
});

describe('a measured value next to its limit', () => {
  it.each([
    [300.031, 300, 'ms', '300.03 ms'],
    [300.031, 250, 'ms', '300 ms'],
    [300, 300, 'ms', '300 ms'],
    [1004, 1000, 'ms', '1,004 ms'],
    [0.01004, 0.01, 'percent', '1.004 %'],
    [0.009_96, 0.01, 'percent', '0.996 %'],
    [5_000_001, 5_000_000, 'bytes', '5,000,001 B'],
    [1 / 3, 0.5, 'percent', '33.3 %'],
    [1 / 3, 0.333, 'count', '0.3333'],
  ] as const)('%d against %d %s is %s', (value, limit, unit, text) => {
    expect(formatMeasured(value, limit, unit)).toBe(text);
  });
});

it('pluralizes counts', () => {
  expect([0, 1, 2, 1200].map((count) => plural(count, 'more group'))).toEqual([
    '0 more groups',
    '1 more group',
    '2 more groups',
    '1,200 more groups',
  ]);
});

it('formats consecutive scale commands without floating-point noise', () => {
  expect([0.8 * 0.8, 1.1, 0.7 * 1.1 * (1 / 0.77), 0].map((factor) => scaleCommandText({ group: 'v', factor }))).toEqual([
    'v is scaled x0.64',
    'v is scaled x1.1',
    'v is back to the plan',
    'v is paused',
  ]);
});
