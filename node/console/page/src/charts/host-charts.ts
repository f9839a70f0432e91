// The charts of the hosts under test: one per scout metric, with a line per host, process or log. If there are too many
// lines, those with the largest range are drawn, because a host that went idle matters as much as an overloaded one.
// Metrics that are always zero get no chart.

import type { HostMetricInfo } from '../../../../results/schemas/impact-types.ts';
import { ALL_GROUPS_KEY, hostKey, type TimelineStore } from '../state/history.ts';
import { displayValue } from '../state/text.ts';
import { seriesColors } from './chart-list.ts';
import type { ChartSpec } from './chart-spec.ts';

const TITLES: Readonly<Record<string, string>> = {
  host_cpu: 'CPU',
  host_memory: 'Memory',
  host_pressure: 'Highest pressure',
  host_cgroup_cpu: 'Container CPU limit usage',
  host_cgroup_memory: 'Container memory limit usage',
  host_disk_busy: 'Busiest disk',
  host_disk_used: 'Fullest file system',
  host_net_in: 'Received, bit/s',
  host_net_out: 'Sent, bit/s',
  host_tcp_retransmits: 'TCP retransmits per second',
  host_udp_drops: 'UDP drops per second',
  process_count: 'Processes running',
  process_cpu: 'Cores by process',
  process_memory: 'Memory by process',
  host_log_lines: 'Log lines per second',
};

export const hostNames = (history: TimelineStore): string[] => [...new Set(history.hosts.map(({ host }) => host))].sort();

function extentOf(history: TimelineStore, series: HostMetricInfo): { readonly high: number; readonly swing: number } {
  let low = Number.POSITIVE_INFINITY;
  let high = 0;
  for (const value of history.column(hostKey(series)) ?? []) {
    if (value < low) low = value;
    if (value > high) high = value;
  }
  return { high, swing: Math.max(0, high - low) };
}

/** The series of exporters are unrelated to each other, so each gets its own chart. */
const titleOf = ({ metric, service, kind }: HostMetricInfo): string =>
  TITLES[metric] ?? `${service}${kind === 'counter' ? ' per second' : ''}`;
const labelOf = ({ metric, host, service }: HostMetricInfo): string => (metric in TITLES ? `${host} ${service}`.trimEnd() : host);

export function hostCharts(history: TimelineStore, host: string): ChartSpec[] {
  const statistics = history.hosts.filter((series) => host === ALL_GROUPS_KEY || series.host === host);
  return [...new Set([...Object.values(TITLES), ...statistics.map(titleOf)])].flatMap((title): ChartSpec[] => {
    const candidates = statistics
      .filter((series) => titleOf(series) === title)
      .map((series) => ({ ...series, ...extentOf(history, series) }));
    const unit = candidates.find(({ high }) => high > 0)?.unit;
    if (unit === undefined) return [];
    const lines = candidates
      .sort((left, right) => right.swing - left.swing)
      .slice(0, seriesColors.length)
      .map((series) => ({ label: labelOf(series), read: () => history.column(hostKey(series)) }))
      // Sort by name, so that lines keep their colors.
      .sort((left, right) => (left.label < right.label ? -1 : 1))
      .map((line, index) => ({ ...line, tone: seriesColors[index] ?? 'dim' }));
    return [
      {
        title: lines.length < candidates.length ? `${title}: the ${lines.length} of ${candidates.length} that vary most` : title,
        // The axis has no room for "bit/s".
        format: (value) => displayValue(value, unit === 'bps' ? 'count' : unit),
        ...(unit === 'percent' ? { range: [0, 1] } : {}),
        lines,
      },
    ];
  });
}
