// Determines the order in which hosts and their services reacted to a fault, each with its first metric that left the
// normal range. A service that becomes idle counts as much as one that becomes busy, and so does a host whose scout
// stops reporting.

import type { Injection } from '../../../core/fault-injection.ts';
import { SCOUT_WINDOWS_TRACK } from '../../../stats/metrics/host-metrics.ts';
import type { CascadeStep } from '../../schemas/impact-types.ts';
import { type HostTrack, type HostTracks, meanOfTrack, sortedTracks } from '../host-tracks.ts';
import { damageFindingsOf, deviationOf, type ObservationPeriod } from '../signals/deviations.ts';
import type { NormalRangeRule } from '../signals/normal-range.ts';
import { type ImpactSignal, type LoadedPoint, NORMAL_RANGE_RULES } from '../signals/signals.ts';
import { TARGET_FIGURE } from './hits.ts';

const STEPS_MAX = 30;
/** More would push the reactions out of the printed cascade. */
const TARGET_STEPS_MAX = 3;

export type HostSignal = ImpactSignal & Pick<HostTrack, 'host' | 'service' | 'metric'>;

/** These metrics have no noise and are the most informative, so they are preferred among deviations that begin together. */
const DECISIVE_RULES: Readonly<Record<string, NormalRangeRule>> = {
  [SCOUT_WINDOWS_TRACK]: { worse: 'less', widthMin: 0.5, widthFractionMin: 0, outlierWidths: Number.POSITIVE_INFINITY },
  process_count: { worse: 'less', widthMin: 0.3, widthFractionMin: 0, outlierWidths: 3 },
  host_exporter_up: { worse: 'less', widthMin: 0.3, widthFractionMin: 0, outlierWidths: 3 },
  process_stopped: { worse: 'more', widthMin: 0.3, widthFractionMin: 0, outlierWidths: 3 },
  process_restarts: NORMAL_RANGE_RULES.drops,
  host_oom_kills: NORMAL_RANGE_RULES.drops,
};

/** Smaller changes are normal on a host. */
const CHANGE_MIN: Readonly<Record<string, number>> = { percent: 0.15, bytes: 32e6, bps: 100_000, ms: 20, process_cpu: 0.1 };
const COUNT_CHANGE_MIN = 5;
const TWO_SIDED_METRICS = /^(host_(cpu|net_in|net_out|exporter_value)|process_(cpu|descriptors))$/;

function rulesOf({ metric, kind, unit }: HostTrack, gaugeChangeMin: number): NormalRangeRule[] {
  const decisive = DECISIVE_RULES[metric];
  if (decisive !== undefined) return [decisive];
  // Occasional drops and retransmissions are normal on a busy network.
  if (/^host_(tcp|udp|net)_/.test(metric) && kind === 'counter') return [{ ...NORMAL_RANGE_RULES.errors, widthMin: 1.5 }];
  if (kind === 'counter')
    return metric === 'host_exporter_count' ? [NORMAL_RANGE_RULES.errors, NORMAL_RANGE_RULES.throughput] : [NORMAL_RANGE_RULES.errors];
  const widthMin = CHANGE_MIN[metric] ?? CHANGE_MIN[unit] ?? (metric === 'host_exporter_value' ? gaugeChangeMin : COUNT_CHANGE_MIN);
  const rule = { widthMin, widthFractionMin: unit === 'percent' ? 0 : 0.4, outlierWidths: 10 };
  return (TWO_SIDED_METRICS.test(metric) ? (['more', 'less'] as const) : (['more'] as const)).map((worse) => ({ ...rule, worse }));
}

export function hostSignals(
  hostTracks: HostTracks,
  points: readonly LoadedPoint[],
  stepMs: number,
  gaugeChangeMin = COUNT_CHANGE_MIN,
): HostSignal[] {
  const tracks = sortedTracks(hostTracks).sort(
    (left, right) => Number(right.metric in DECISIVE_RULES) - Number(left.metric in DECISIVE_RULES),
  );
  const loads = points.map(({ load }) => [load]);
  return tracks.flatMap((track) => {
    const { host, service, metric, unit, kind } = track;
    const [figure, scale] = kind === 'counter' ? [`${metric}/s`, stepMs / 1000] : [metric, 1];
    return rulesOf(track, gaugeChangeMin).map((rule) => ({
      host,
      service,
      metric,
      figure,
      unit,
      rule,
      stepMs,
      // Computed on demand, because all tracks together would have millions of samples.
      get samples() {
        return points.flatMap(({ atMs, load }, index) => {
          const mean = meanOfTrack(hostTracks, track, atMs, atMs + stepMs) ?? (metric === SCOUT_WINDOWS_TRACK ? 0 : null);
          return mean === null ? [] : [{ atMs, value: mean * scale, load, sources: metric in DECISIVE_RULES ? [] : loads[index]! }];
        });
      },
    }));
  });
}

/** Returns the steps with which a cascade begins: the hosts and processes that the fault itself hit hardest. */
export function targetStepsOf({ hosts }: Injection, faultFromMs: number): CascadeStep[] {
  return hosts
    .toSorted((left, right) => (right.hits?.count ?? 0) - (left.hits?.count ?? 0))
    .flatMap(({ name, labels, hits, appliedSwarmMs: fromMs, healedSwarmMs: toMs }): CascadeStep[] => {
      if (hits === undefined || fromMs === null || toMs === null) return [];
      if (hits.count === 0 || hits.unit === 'endpoints' || hits.unit === 'nodes') return [];
      const times = { afterMs: Math.round(fromMs - faultFromMs), forMs: Math.round(toMs - fromMs) };
      return [
        { host: labels.host ?? name, service: hits.process ?? '', figure: TARGET_FIGURE, unit: 'count', before: 0, worst: 1, ...times },
      ];
    })
    .slice(0, TARGET_STEPS_MAX);
}

export function cascadeOf(signals: readonly HostSignal[], period: ObservationPeriod): CascadeStep[] {
  const byService = Map.groupBy(damageFindingsOf(signals, period), ({ signal }) => `${signal.host}\u001f${signal.service}`);
  return [...byService.values()].slice(0, STEPS_MAX).map((findings) => {
    const first = findings[0]!;
    return { host: first.signal.host, service: first.signal.service, ...deviationOf(first, period) };
  });
}
