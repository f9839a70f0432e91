// Determines the order in which hosts and their services reacted to a fault, each with its first metric that left the
// normal range. A service that becomes idle counts as much as one that becomes busy, and so does a host whose scout
// stops reporting.

import { type HostTrack, type HostTracks, meanOfTrack, SCOUT_WINDOWS_TRACK, sortedTracks } from '../aggregate/host-tracks.ts';
import type { CascadeStep } from '../schemas/impact-types.ts';
import { deviationOf, findingsOf, type ObservationPeriod } from './deviations.ts';
import type { NormalRangeRule } from './normal-range.ts';
import { type ImpactSignal, type LoadedPoint, NORMAL_RANGE_RULES } from './signals.ts';

const STEPS_MAX = 30;

export type HostSignal = ImpactSignal & Pick<CascadeStep, 'host' | 'service'>;

/** These metrics have no noise and are the most informative, so they are preferred among deviations that begin together. */
const DECISIVE_RULES: Readonly<Record<string, NormalRangeRule>> = {
  [SCOUT_WINDOWS_TRACK]: { worse: 'less', least: 0.5, leastShare: 0, far: Number.POSITIVE_INFINITY },
  process_count: { worse: 'less', least: 0.3, leastShare: 0, far: 3 },
  host_exporter_up: { worse: 'less', least: 0.3, leastShare: 0, far: 3 },
  process_restarts: NORMAL_RANGE_RULES.drops,
  host_oom_kills: NORMAL_RANGE_RULES.drops,
};

/** Smaller changes are normal on a host. */
const CHANGE_MIN: Readonly<Record<string, number>> = { percent: 0.15, bytes: 32e6, bps: 100_000, ms: 20, process_cpu: 0.1 };
const FALLS = /^(host_(cpu|net_in|net_out|exporter_value)|process_(cpu|descriptors))$/;

function rulesOf({ metric, kind, unit }: HostTrack): NormalRangeRule[] {
  const decisive = DECISIVE_RULES[metric];
  if (decisive !== undefined) return [decisive];
  // Occasional drops and retransmissions are normal on a busy network.
  if (/^host_(tcp|udp|net)_/.test(metric) && kind === 'counter') return [{ ...NORMAL_RANGE_RULES.errors, least: 1.5 }];
  if (kind === 'counter')
    return metric === 'host_exporter_count' ? [NORMAL_RANGE_RULES.errors, NORMAL_RANGE_RULES.throughput] : [NORMAL_RANGE_RULES.errors];
  const rule = { least: CHANGE_MIN[metric] ?? CHANGE_MIN[unit] ?? 5, leastShare: unit === 'percent' ? 0 : 0.4, far: 10 };
  return (FALLS.test(metric) ? (['more', 'less'] as const) : (['more'] as const)).map((worse) => ({ ...rule, worse }));
}

export function hostSignals(all: HostTracks, moments: readonly LoadedPoint[], stepMs: number): HostSignal[] {
  const tracks = sortedTracks(all).sort((left, right) => Number(right.metric in DECISIVE_RULES) - Number(left.metric in DECISIVE_RULES));
  const loads = moments.map(({ load }) => [load]);
  return tracks.flatMap((track) => {
    const { host, service, metric, unit, kind } = track;
    const [figure, per] = kind === 'counter' ? [`${metric}/s`, stepMs / 1000] : [metric, 1];
    return rulesOf(track).map((rule) => ({
      host,
      service,
      figure,
      unit,
      rule,
      stepMs,
      // Computed on demand, because all tracks together would have millions of samples.
      get samples() {
        return moments.flatMap(({ atMs, load }, at) => {
          const mean = meanOfTrack(all, track, atMs, atMs + stepMs) ?? (metric === SCOUT_WINDOWS_TRACK ? 0 : null);
          return mean === null ? [] : [{ atMs, value: mean * per, load, sources: metric in DECISIVE_RULES ? [] : loads[at]! }];
        });
      },
    }));
  });
}

export function cascadeOf(signals: readonly HostSignal[], watch: ObservationPeriod): CascadeStep[] {
  const byService = Map.groupBy(findingsOf(signals, watch), ({ signal }) => `${signal.host}\u001f${signal.service}`);
  return [...byService.values()].slice(0, STEPS_MAX).map((findings) => {
    const first = findings[0]!;
    return { host: first.signal.host, service: first.signal.service, ...deviationOf(first, watch) };
  });
}
