// Tracks the median latency of each request over time. A rare or fast request can become five times slower without
// affecting the median of its group. Neither the aggregate nor a checkpoint has this data, so it is collected while
// windows are read, and abandoned in a large run.

import { valueAtPercentile } from '../../stats/histogram.ts';
import type { TypeMetrics, Window } from '../../stats/stats-types.ts';
import { requestName, requestRules } from '../aggregate/request-tally.ts';
import { addToTimeline, compactTimeline, createTimeline, type Timeline } from '../aggregate/timeline.ts';
import { readTrend } from '../aggregate/timeline-merged.ts';
import type { TimelineMetric, TimelineReport } from '../schemas/summary-types.ts';

/** Each request costs one histogram per timeline point. The first requests that appear are the ones tracked. */
export const REQUESTS_WATCHED_MAX = 50;
/** Windows that are not in time order would otherwise leave every histogram uncompressed. */
const PACK_EVERY_WINDOWS = 256;

export interface RequestMedians extends Pick<TimelineReport, 'atMs' | 'stepMs'> {
  readonly columns: readonly (Pick<TimelineMetric, 'metric' | 'p50'> & { readonly request: string })[];
}

export interface RequestWatch {
  onWindow(node: string, window: Window): void;
  /** Returns undefined if tracking was abandoned. */
  finish(t0SwarmMs: number): RequestMedians | undefined;
}

function mediansOf({ points, rollups, stepS }: Timeline, t0SwarmMs: number): RequestMedians {
  const keys = [...points.keys()].sort((left, right) => left - right);
  const columns = [...rollups].sort().map((rollup) => {
    const [metric = '', request = ''] = rollup.split('\u001f');
    const p50 = keys.map((key) => readTrend(points.get(key), [rollup], (histogram) => valueAtPercentile(histogram, 50)));
    return { metric, request, p50 };
  });
  return { stepMs: stepS * 1000, atMs: keys.map((key) => Math.round(key * stepS * 1000 - t0SwarmMs)), columns };
}

export function watchRequests(types: readonly TypeMetrics[], windowsMax: number): RequestWatch {
  const rules = requestRules(types);
  let timeline: Timeline | undefined = createTimeline({ rollupsMax: REQUESTS_WATCHED_MAX });
  let windows = 0;
  return {
    onWindow(_node, { startMs, series }) {
      windows += 1;
      if (windows > windowsMax) timeline = undefined;
      if (timeline === undefined) return;
      for (const { metric, tags, data } of series) {
        const rule = rules.get(metric)?.find(({ part, rows }) => part === 'latency' && rows.by !== undefined);
        const name = rule && requestName(rule, tags);
        if (name) addToTimeline(timeline, startMs, metric, name, data);
      }
      if (windows % PACK_EVERY_WINDOWS === 0) compactTimeline(timeline);
    },
    finish: (t0SwarmMs) => timeline && mediansOf(timeline, t0SwarmMs),
  };
}
