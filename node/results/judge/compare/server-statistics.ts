// Estimates the statistics of a server's series, and the confidence interval of their change. The samples of a gauge are
// not independent, so its whole error counts as drift (autocorrelation.ts), and more samples alone do not narrow it.

import { FAULT_METRIC, isFaultMetric } from '../../../stats/metrics/fault-metrics.ts';
import { mean, sum } from '../../../stats/numbers.ts';
import type { MetricUnit } from '../../../stats/stats-types.ts';
import { measuredMsOf } from '../../measure/sections/warm-up.ts';
import { type BlockEstimate, type ConfidenceInterval, confidenceIntervalOf, confidenceOf } from './interval.ts';
import { countEstimate, exactEstimate, proportionEstimate, STANDARD_ERRORS, type StatisticEstimate } from './sampling-error.ts';
import { type SelectedSeries, type ServerRun, withoutCostSuffix } from './server-selection.ts';
import { knownValues } from './server-series.ts';

export type ServerStatistic = 'avg' | 'max' | 'count' | 'rate';

export interface ServerEstimate extends BlockEstimate {
  /** The standard deviation of the series over time. */
  readonly spread: number;
}

/** Smaller changes are normal between two runs of one build, such as those of a heap that has warmed up. */
export const SERVER_CHANGE_MIN = 0.2;
const IGNORED_BY_UNIT: Readonly<Record<MetricUnit, number>> = { percent: 0.15, bytes: 32e6, bps: 1e5, ms: 20, count: 5, mos: 0.1, usd: 0 };
const IGNORED_CORES = 0.05;
/** The other metrics of a host also depend on whatever else runs there, and those of the user have no known direction. */
const LESS_IS_BETTER = /^(process_(cpu|memory|threads|descriptors|descriptors_used|restarts)|host_oom_kills)$/;
/** The error of a change is at most this multiple of a run's spread. Half of it would double the false alarms of a slow drift. */
const SPREAD_MAX = 4;

/** The first statistic is the one that is compared without a budget. */
export function serverStatisticsOf({ metric, kind, costFactor }: SelectedSeries): readonly [ServerStatistic, ...ServerStatistic[]] {
  if (kind === 'rate') return ['rate'];
  if (kind === 'counter') return ['count', 'rate'];
  if (metric === FAULT_METRIC.reconnect) return ['max'];
  return costFactor === undefined ? ['avg', 'max'] : ['avg'];
}

export const isLessBetter = ({ metric, tags }: SelectedSeries): boolean =>
  tags.source === undefined && (isFaultMetric(metric) || LESS_IS_BETTER.test(withoutCostSuffix(metric)));

/** Returns the absolute change that is normal between two runs of one build. */
export function ignoredChangeOf({ parts: [part], costFactor = 1, kind, resolution }: SelectedSeries): number {
  const { metric, unit, tags } = part!;
  if (kind === 'rate') return 0.01;
  // The scale of the user's own counts is unknown.
  if (unit === 'count' && (tags.source !== undefined || metric === 'host_exporter_value')) return 0;
  return resolution ?? (metric === 'process_cpu' ? IGNORED_CORES : IGNORED_BY_UNIT[unit]) * costFactor;
}

function samplingEstimate(series: SelectedSeries, statistic: ServerStatistic, seconds: number): StatisticEstimate {
  const { kind, unit, max, curve, samples = 1, resolution = 0 } = series;
  const withMargin = (value: number, margin: number): StatisticEstimate => ({ value, below: margin, above: margin });
  if (kind === 'rate') return proportionEstimate(series.mean * samples, samples);
  if (kind === 'duration') return withMargin(statistic === 'max' ? max : series.mean, Math.hypot(resolution, max - series.mean));
  if (kind === 'counter') {
    const [count, scale] = [series.mean * seconds, statistic === 'count' ? 1 : 1 / seconds];
    return unit === 'count' ? countEstimate(count, scale) : exactEstimate(count * scale);
  }
  if (statistic !== 'max' || curve === undefined) return exactEstimate(statistic === 'max' ? max : series.mean);
  // A peak is one sample. It varies as much as successive blocks do, and by as much as it exceeds its own block.
  const blocks = knownValues(curve);
  const stepSize = Math.sqrt(mean(blocks.slice(1).map((value, block) => (value - blocks[block]!) ** 2)));
  const excess = series.parts.length === 1 ? max - Math.max(...blocks) : 0;
  return withMargin(max, STANDARD_ERRORS * Math.hypot(stepSize, excess));
}

export function serverEstimate(series: SelectedSeries, statistic: ServerStatistic, { summary }: ServerRun): ServerEstimate {
  const seconds = Math.max(1, measuredMsOf(summary)) / 1000;
  const estimate = samplingEstimate(series, statistic, seconds);
  const scale = statistic === 'count' ? seconds : 1;
  if (isFaultMetric(series.metric)) return { ...estimate, spread: 0 };
  // The peak of a series is about two standard deviations above its mean.
  if (series.curve === undefined) return { ...estimate, spread: (scale * (series.max - series.mean)) / 2 };
  const curve = series.curve.map((value) => (value === null ? null : value * scale));
  const blocks = knownValues(curve);
  const center = mean(blocks);
  const pulls = curve.map((value) => ((value ?? center) - center) / blocks.length);
  return { ...estimate, pulls, spread: Math.sqrt(sum(blocks.map((value) => (value - center) ** 2)) / Math.max(1, blocks.length)) };
}

/**
 * Two runs of one build drift alike. To show a change, the error is therefore limited by the spread of the steadier run, because
 * a leak would otherwise pass for drift. To show that there is none, the drift of both runs counts in full.
 */
export function serverInterval(
  first: ServerEstimate,
  second: ServerEstimate,
  { alpha, durationMs, showsChange }: { readonly alpha: number; readonly durationMs: number; readonly showsChange: boolean },
): ConfidenceInterval {
  const confidence = confidenceOf(alpha, durationMs);
  const rule = { ...confidence, isRate: false, isGate: false };
  const spread = (showsChange ? Math.min : Math.max)(first.spread, second.spread);
  if (first.pulls !== undefined && second.pulls !== undefined)
    return confidenceIntervalOf(first, second, { ...rule, ...(showsChange && { errorMax: SPREAD_MAX * spread }) });
  // Without its course over time, a run counts as a single observation.
  const { low, high } = confidenceIntervalOf(first, second, rule);
  const margin = confidence.normal * Math.SQRT2 * spread;
  return { low: low - margin, high: high + margin };
}
