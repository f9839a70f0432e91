// States a threshold by its measured value and its limit. The author of a threshold reads its selector. Someone who gave
// only a URL has written none, and reads plain words.

import { parseSelector } from '../../../stats/threshold-syntax.ts';
import { formatMeasured, formatValue } from '../../../stats/units.ts';
import { unmetThresholds } from '../../judge/target-reasons.ts';
import type { Summary, ThresholdResult } from '../../schemas/summary-types.ts';
import { observedText } from './run.ts';

/** The thresholds of a URL run, by the end of their metric's name. */
const PLAIN_NAMES = Object.entries({
  _req_failed: 'failure rate',
  _req_duration: 'latency',
  _call_failed: 'rate of failed calls',
  _call_setup: 'call setup time',
  _mos: 'MOS',
  _connect_failed: 'rate of failed connections',
  _connecting: 'connection time',
  _join_failed: 'rate of failed joins',
  _join: 'join time',
  _first_frame: 'time to the first frame',
});
/** With more thresholds, a run that passed names only the one that came closest to its limit. */
const MET_NAMED_MAX = 2;

export const measuresFailures = ({ selector, state }: ThresholdResult): boolean => state === 'fail' && /^\w+_failed\b/.test(selector);

export function tagsOf({ selector }: { readonly selector: string }): Readonly<Record<string, string>> {
  const parsed = parseSelector(selector);
  return parsed.ok ? parsed.value.tags : {};
}

export const unmetThresholdsOf = ({ thresholds, run }: Summary): ThresholdResult[] => unmetThresholds({ thresholds, end: run.end });

export function thresholdText(threshold: ThresholdResult, { run }: Summary): string {
  const { selector, expression, observed, limit, unit } = threshold;
  const [, aggregation = '', operator = ''] = /^(.*?)\s*([<>=!]+)/.exec(expression) ?? [];
  const statistic = aggregation === 'rate' && unit === 'percent' && !selector.startsWith('checks') ? '' : aggregation.replace(/[()]/g, '');
  const plainName = run.source === 'url' ? PLAIN_NAMES.find(([ending]) => selector.endsWith(ending))?.[1] : undefined;
  const subject = (plainName === undefined ? `${selector} ${statistic}` : `${statistic} ${plainName}`).trim();
  if (observed === null) return `${subject} was not measured (${observedText(threshold)})`;
  const isRoundedAway = formatValue(limit, unit) === formatValue(observed, unit);
  const limitText = isRoundedAway ? formatMeasured(limit, observed, unit) : formatValue(limit, unit).replace(/\.0+\b/, '');
  const strictBound = observed === limit ? { '<': 'must be below', '>': 'must be above' }[operator] : undefined;
  const bound = strictBound ?? { '<': 'limit', '>': 'minimum', '=': 'expected', '!': 'must not be' }[operator.charAt(0)] ?? 'limit';
  return `${subject} is ${observedText(threshold)} (${bound} ${limitText})`;
}

/** Returns how much of its margin a threshold has used, which is 1 at its limit. `rate>0.98` has a margin of 2 %, like `rate<0.02`. */
export function usedMargin({ expression, observed, limit, unit }: ThresholdResult): number {
  if (observed === null) return 0;
  if (!expression.includes('>')) return observed / (Math.abs(limit) || 1);
  return unit === 'percent' && limit < 1 ? (1 - observed) / (1 - limit) : limit / Math.max(1e-12, observed);
}

export function metThresholdsText(summary: Summary): string {
  const { thresholds } = summary;
  if (thresholds.length <= MET_NAMED_MAX) return thresholds.map((threshold) => thresholdText(threshold, summary)).join('; ');
  // A value that equals its limit is usually the best one possible, as with `count==0`.
  const closeness = (threshold: ThresholdResult): number => (threshold.observed === threshold.limit ? 0 : usedMargin(threshold));
  const closest = thresholds.reduce((found, each) => (closeness(each) > closeness(found) ? each : found));
  return `all ${thresholds.length} thresholds are met; closest: ${thresholdText(closest, summary)}`;
}
