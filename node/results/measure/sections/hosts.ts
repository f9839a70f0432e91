// Builds the summary and timeline data for the hosts that scouts monitored.

import { SCOUT_WINDOWS_TRACK } from '../../../stats/metrics/host-metrics.ts';
import { formatCount, plural } from '../../../stats/units.ts';
import type { HostColumn, HostSummary } from '../../schemas/impact-types.ts';
import type { Aggregate } from '../aggregate.ts';
import { counterSum, counterSumsBy } from '../aggregate-query.ts';
import { type HostTracks, meanOfTrack, secondsReported, sortedTracks } from '../host-tracks.ts';
import type { SummaryFacts } from '../summary-facts.ts';

const CHARTED =
  /^(host_(cpu|memory|pressure|cgroup_(cpu|memory)|net_(in|out)|disk_(busy|used)|exporter_(value|count)|tcp_retransmits|udp_drops|log_lines)|process_(cpu|memory|count))$/;
/** More chart lines than this are unreadable, and all of them are sent to the console. */
const HOSTS_CHARTED_MAX = 24;

export function hostsSummary(hostTracks: HostTracks, { t0SwarmMs, endSwarmMs, nodes }: SummaryFacts): HostSummary[] {
  if (t0SwarmMs === null || endSwarmMs === null) return [];
  const starts = [...hostTracks.points.keys()]
    .map((key) => key * hostTracks.stepMs)
    .filter((atMs) => atMs + hostTracks.stepMs > t0SwarmMs && atMs < endSwarmMs);
  return [...Map.groupBy(sortedTracks(hostTracks), ({ host }) => host)].map(([host, tracks]) => {
    const scouts = nodes.filter(({ isScout, labels }) => isScout === true && labels.host === host);
    const figures = tracks.flatMap((track) => {
      const { service, metric, unit, kind } = track;
      const mean = meanOfTrack(hostTracks, track, t0SwarmMs, endSwarmMs);
      if (mean === null || metric === SCOUT_WINDOWS_TRACK) return [];
      const max = Math.max(...starts.map((atMs) => meanOfTrack(hostTracks, track, atMs, atMs + hostTracks.stepMs) ?? 0));
      return [{ service, metric, unit, kind, mean, max }];
    });
    const isLost = scouts.length > 0 && scouts.every(({ state }) => state === 'lost');
    return {
      host,
      labels: scouts[0]?.labels ?? { host },
      isLost,
      seconds: secondsReported(hostTracks, host, t0SwarmMs, endSwarmMs),
      figures,
    };
  });
}

/** Returns the host metrics at these points of the load's timeline. */
export function hostColumns(hostTracks: HostTracks, keys: readonly number[], stepMs: number): HostColumn[] {
  const charted = sortedTracks(hostTracks).filter(({ metric }) => CHARTED.test(metric));
  const byHost = [...Map.groupBy(charted, ({ host }) => host).values()];
  return byHost
    .slice(0, HOSTS_CHARTED_MAX)
    .flat()
    .map((track) => {
      const { slot: _, ...statistic } = track;
      return { ...statistic, values: keys.map((key) => meanOfTrack(hostTracks, track, key * stepMs, (key + 1) * stepMs)) };
    });
}

const PROXY_ERRORS = [
  ['host_proxy_unreachable', 'could not reach its upstream for'],
  ['host_proxy_dropped', 'reached its own limits and dropped'],
] as const;

/** No fault asked for these resets, but clients cannot tell them from a failure of the target or from a fault. */
export function proxyErrorsText(aggregate: Aggregate): string {
  const texts = PROXY_ERRORS.flatMap(([metric, text]) =>
    counterSumsBy(aggregate, metric, 'proxy', {}).flatMap(([proxy, failed]) => {
      const total = Math.max(failed, counterSum(aggregate, 'host_proxy_accepted', { proxy }));
      return failed === 0 ? [] : `the proxy ${proxy} ${text} ${formatCount(failed)} of ${plural(total, 'connection')}`;
    }),
  );
  return texts.length === 0 ? '' : `${texts.join(', ')}; the output of the scout has the cause`;
}
