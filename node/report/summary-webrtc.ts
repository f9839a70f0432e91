// The WebRTC part of a summary: the worst pairs, and whether protocol-level participants measured the same as real
// browsers in the same run. All groups of a type are combined. A difference produces a note and does not affect the
// verdict.

import type { Aggregate } from './aggregate.ts';
import { createHistogram, merge, valueAtPercentile } from './histogram.ts';
import type { MetricUnit } from './stats-types.ts';
import type { GroupFacts } from './summary-facts.ts';
import type { BesideBrowsers, WebrtcSummary } from './summary-types.ts';

/** Allowed difference: `absolute`, or the `relative` fraction of the browsers' value if that is larger. */
const BOUNDS: readonly { metric: string; unit: MetricUnit; by: number; share: number }[] = [
  { metric: 'webrtc_mos', unit: 'mos', by: 0.3, share: 0 },
  { metric: 'webrtc_video_score', unit: 'mos', by: 0.5, share: 0 },
  { metric: 'webrtc_frozen', unit: 'percent', by: 0.02, share: 0.5 },
  { metric: 'webrtc_lost', unit: 'percent', by: 0.01, share: 0.5 },
  { metric: 'webrtc_frame_rate', unit: 'count', by: 2, share: 0.25 },
  { metric: 'webrtc_frame_height', unit: 'count', by: 0, share: 0.25 },
  { metric: 'webrtc_rtt', unit: 'ms', by: 20, share: 0.5 },
  { metric: 'webrtc_first_key_frame', unit: 'ms', by: 500, share: 0.5 },
];
/** The median of fewer samples is mostly noise. */
const SAMPLES_MIN = 3;

/** Returns the median of a trend, or the value of a rate. */
function figureOf(aggregate: Aggregate, metric: string, groups: ReadonlySet<string | undefined>): number | null {
  const histogram = createHistogram();
  let pass = 0;
  let total = 0;
  for (const fold of aggregate.series.values()) {
    if (fold.metric !== metric || !groups.has(fold.tags.group)) continue;
    if (fold.kind === 'trend') merge(histogram, fold.histogram);
    if (fold.kind !== 'rate') continue;
    pass += fold.pass;
    total += fold.total;
  }
  if (total > 0) return pass / total;
  return histogram.count < SAMPLES_MIN ? null : valueAtPercentile(histogram, 50);
}

/** Returns null if there is nothing to report. */
export function webrtcSummary(aggregate: Aggregate, groups: readonly Pick<GroupFacts, 'group' | 'type'>[]): WebrtcSummary | null {
  const groupsOf = (wanted: string): Set<string> => new Set(groups.filter(({ type }) => type === wanted).map(({ group }) => group));
  const besideBrowsers = BOUNDS.flatMap(({ metric, unit, by, share }): BesideBrowsers[] => {
    const browsers = figureOf(aggregate, metric, groupsOf('browser'));
    const light = figureOf(aggregate, metric, groupsOf('webrtc'));
    if (browsers === null || light === null) return [];
    const differenceMax = Math.max(by, share * browsers);
    return [{ metric, unit, browsers, light, differenceMax, isAlike: Math.abs(light - browsers) <= differenceMax }];
  });
  return aggregate.worstPairs.length + besideBrowsers.length === 0 ? null : { worstPairs: [...aggregate.worstPairs], besideBrowsers };
}

export function browserRemarks(webrtc: WebrtcSummary | null): string[] {
  const unlike = webrtc?.besideBrowsers.filter(({ isAlike }) => !isAlike).map(({ metric }) => metric) ?? [];
  return unlike.length === 0
    ? []
    : [`results of the simulated WebRTC participants are unreliable: real browsers differ in ${unlike.join(', ')}`];
}
