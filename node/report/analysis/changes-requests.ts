// The median latency of each request over time: one that is rare, or quicker than the rest, can become five times slower
// without moving its group. No aggregate or checkpoint keeps this, so it is gathered while windows are read, and given
// up in a large run.

import { valueAtPercentile } from '../histogram.ts';
import { requestName, requestRules } from '../request-tally.ts';
import type { TypeMetrics, Window } from '../stats-types.ts';
import type { TimelineMetric, TimelineReport } from '../summary-types.ts';
import { addToTimeline, createTimeline, packTimeline, type Timeline } from '../timeline.ts';
import { readTrend } from '../timeline-merged.ts';

/** Each costs a histogram a point. The first that are seen count. */
export const REQUESTS_WATCHED_MAX = 50;
/** Windows in another order than that of time would leave every histogram open. */
const PACK_EVERY_WINDOWS = 256;

export interface RequestMedians extends Pick<TimelineReport, 'atMs' | 'stepMs'> {
  readonly columns: readonly (Pick<TimelineMetric, 'metric' | 'p50'> & { readonly request: string })[];
}

export interface RequestWatch {
  onWindow(node: string, window: Window): void;
  /** Undefined when it was given up. */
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
      if (windows % PACK_EVERY_WINDOWS === 0) packTimeline(timeline);
    },
    finish: (t0SwarmMs) => timeline && mediansOf(timeline, t0SwarmMs),
  };
}
