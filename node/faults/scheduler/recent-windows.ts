// Keeps the windows of the last seconds, reduced to the required series, and aggregates any interval of them with the
// same code as a whole run.

import type { NodeId } from '../../core/messages.ts';
import { type Aggregate, addWindowToAggregate, createAggregate } from '../../results/measure/aggregate.ts';
import { isHostSeries } from '../../results/measure/host-tracks.ts';
import { recordedNames } from '../../stats/call-metric-aliases.ts';
import { matchesTags } from '../../stats/series.ts';
import type { MetricDeclaration, Window } from '../../stats/stats-types.ts';
import type { MetricSelector } from '../../stats/threshold-syntax.ts';

/** An interval of swarm time. It covers the windows that start within it. */
export interface SwarmInterval {
  readonly fromMs: number;
  readonly untilMs: number;
}

export type RecentWindows = ReturnType<typeof createRecentWindows>;

/** A node whose last window ended longer than this before an interval's end was already waited for. */
const REPORTING_MS = 2000;

export function createRecentWindows(selectors: readonly MetricSelector[], metrics: readonly MetricDeclaration[], retentionMs: number) {
  const names = new Set(selectors.flatMap(({ metric }) => recordedNames(metric, metrics)));
  const windowsByNode = new Map<NodeId, Window[]>();
  const scouts = new Set<NodeId>();
  return {
    add(node: NodeId, window: Window, nowSwarmMs: number): void {
      const isRecent = ({ startMs }: Window): boolean => Math.abs(nowSwarmMs - startMs) <= retentionMs;
      if (names.size === 0 || !isRecent(window)) return;
      if (window.series.some(isHostSeries)) scouts.add(node);
      const series = window.series.filter(({ metric }) => names.has(metric));
      windowsByNode.set(node, [...(windowsByNode.get(node) ?? []).filter(isRecent), { ...window, series }]);
    },
    aggregate({ fromMs, untilMs }: SwarmInterval): Aggregate {
      const aggregate = createAggregate({
        isWinner: () => true,
        isScout: (node) => scouts.has(node),
        selectors: () => selectors,
        metrics: () => metrics,
      });
      for (const [node, windows] of windowsByNode)
        for (const window of windows)
          if (window.startMs >= fromMs && window.startMs < untilMs) addWindowToAggregate(aggregate, node, window);
      return aggregate;
    },
    /** Returns true if windows up to this time have arrived from every node that was reporting just before it. */
    hasArrived(untilMs: number): boolean {
      const endsMs = [...windowsByNode.values()]
        .map((windows) => Math.max(...windows.map(({ startMs, durationMs }) => startMs + durationMs)))
        .filter((endMs) => endMs >= untilMs - REPORTING_MS);
      return endsMs.length > 0 && endsMs.every((endMs) => endMs >= untilMs);
    },
    /** Returns a host whose last windows had the selected metric, but had all ended by this time. */
    silentHost: ({ metric, tags }: MetricSelector, fromMs: number): string | undefined =>
      [...windowsByNode.values()]
        .filter((windows) => windows.every(({ startMs, durationMs }) => startMs + durationMs <= fromMs))
        .flatMap((windows) => windows.flatMap(({ series }) => series))
        .find((series) => isHostSeries(series) && series.metric === metric && matchesTags(series.tags, tags))?.tags.host,
  };
}
