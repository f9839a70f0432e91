// A comparison in words, the same on the terminal, in Markdown and on the page.

import { type Comparison, type Difference, isLeading, VERDICTS } from './compare-runs.ts';
import { formatCount, formatRate, formatValue } from './units.ts';

export const DIFFERENCE_HEADS = ['first', 'second', 'change', '95 % interval'] as const;

export const differenceName = ({ of, name, statistic }: Difference): string =>
  `${name} ${of === 'request' && statistic === 'share' ? 'failed' : statistic}`;

/** One for each of DIFFERENCE_HEADS. Shares change by points, all else by per cent of the first, if that is anything. */
export function differenceCells({ first, second, interval, unit, statistic }: Difference): string[] {
  const text = (value: number): string => (statistic === 'per s' && unit === 'count' ? formatRate(value) : formatValue(value, unit));
  const values = [first, second].map((value) => (value === null ? '-' : text(value)));
  if (first === null || second === null) return [...values, first === null ? 'new' : 'gone', ''];
  const sizeOf = (change: number): string => {
    if (unit === 'percent') return (change * 100).toFixed(2);
    if (first === 0) return text(change);
    const percent = (change / Math.abs(first)) * 100;
    return percent < 10 ? percent.toFixed(1) : formatCount(percent);
  };
  const signed = (change: number): string => `${change < 0 ? '-' : '+'}${sizeOf(Math.abs(change))}`;
  const suffix = unit === 'percent' ? ' points' : first === 0 ? '' : ' %';
  return [
    ...values,
    first === second ? '' : `${signed(second - first)}${suffix}`,
    interval === null ? '' : `${signed(interval.low)} to ${signed(interval.high)}${suffix}`,
  ];
}

/** `2 worse, 5 cannot tell, 21 same`. */
export function comparisonSentence({ differences }: Comparison): string {
  const counted = VERDICTS.flatMap((verdict) => {
    const { length } = differences.filter((each) => each.verdict === verdict);
    return length === 0 ? [] : `${length} ${verdict}`;
  });
  return counted.join(', ') || 'nothing was measured';
}

export const isDifferent = ({ verdict }: Difference): boolean => verdict !== 'same' && verdict !== 'cannot tell';

/** For short forms: what differs, and the p95 of every request whatever it came to. */
export const leadingDifferences = ({ differences }: Comparison): Difference[] =>
  differences.filter((each) => isDifferent(each) || isLeading(each));
