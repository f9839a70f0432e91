// The WebRTC part of a summary: the worst pairs, the quality by transport, and whether protocol-level participants measured the same as real
// browsers in the same run. All groups of a type are combined. A difference produces a note and does not affect the
// verdict, but a transport on which a group never joined does.

import { valueAtPercentile } from '../../../stats/histogram.ts';
import { ICE_TRANSPORT_TAG } from '../../../stats/series.ts';
import type { MetricUnit } from '../../../stats/stats-types.ts';
import type { BrowserComparison, WebrtcSummary } from '../../schemas/summary-types.ts';
import type { Aggregate } from '../aggregate.ts';
import { mergeSeriesTotals, percentileIn, ratioIn } from '../aggregate-query.ts';
import type { GroupFacts } from '../summary-facts.ts';

/** Allowed difference: `absolute`, or the `relative` fraction of the browsers' value if that is larger. */
const TOLERANCES: readonly { metric: string; unit: MetricUnit; absolute: number; relative: number }[] = [
  { metric: 'webrtc_mos', unit: 'mos', absolute: 0.3, relative: 0 },
  { metric: 'webrtc_video_score', unit: 'mos', absolute: 0.5, relative: 0 },
  { metric: 'webrtc_frozen', unit: 'percent', absolute: 0.02, relative: 0.5 },
  { metric: 'webrtc_lost', unit: 'percent', absolute: 0.01, relative: 0.5 },
  { metric: 'webrtc_frame_rate', unit: 'count', absolute: 2, relative: 0.25 },
  { metric: 'webrtc_frame_height', unit: 'count', absolute: 0, relative: 0.25 },
  { metric: 'webrtc_rtt', unit: 'ms', absolute: 20, relative: 0.5 },
  { metric: 'webrtc_first_key_frame', unit: 'ms', absolute: 500, relative: 0.5 },
];
/** Fewer samples are mostly noise. */
const SAMPLES_MIN = 3;

/** Returns the median of a trend, or the value of a rate. */
function statisticOf(aggregate: Aggregate, metric: string, groups: ReadonlySet<string | undefined>): number | null {
  const series = [...aggregate.series.values()].filter((totals) => totals.metric === metric && groups.has(totals.tags.group));
  const merged = mergeSeriesTotals(aggregate, series);
  if (merged?.kind === 'rate') return ratioIn(merged);
  return merged?.kind === 'trend' && merged.histogram.count >= SAMPLES_MIN ? valueAtPercentile(merged.histogram, 50) : null;
}

/**
 * Lists the transports with the most joins first. Series without the tag are those of connections over UDP, except for
 * the failed joins that never had a connection, which get the row `none`.
 */
function transportsOf(aggregate: Aggregate, groups: ReadonlySet<string | undefined>): WebrtcSummary['transports'] {
  const series = [...aggregate.series.values()].filter(({ metric, tags }) => metric.startsWith('webrtc_') && groups.has(tags.group));
  if (series.every(({ tags }) => tags[ICE_TRANSPORT_TAG] === undefined)) return undefined;
  const byTransport = Map.groupBy(series, ({ metric, tags }) =>
    metric === 'webrtc_unconnected' ? 'none' : (tags[ICE_TRANSPORT_TAG] ?? 'udp'),
  );
  const unconnected = mergeSeriesTotals(aggregate, byTransport.get('none') ?? []);
  const unconnectedCount = unconnected?.kind === 'counter' ? unconnected.sum : 0;
  const movedFailures: Readonly<Record<string, number>> = { udp: -unconnectedCount, none: unconnectedCount };
  const rows = [...byTransport].map(([transport, own]) => {
    const select = (name: string) =>
      mergeSeriesTotals(
        aggregate,
        own.filter(({ metric }) => metric === `webrtc_${name}`),
      );
    const countsOf = (name: string): { pass: number; total: number } => {
      const selected = select(name);
      return selected?.kind === 'rate' ? selected : { pass: 0, total: 0 };
    };
    const joins = countsOf('join_failed');
    return {
      transport,
      joined: joins.total - joins.pass,
      failed: Math.max(0, joins.pass + (movedFailures[transport] ?? 0)),
      dropped: countsOf('dropped').pass,
      joinP95Ms: percentileIn(select('join'), 95),
      lostRatio: ratioIn(select('lost')),
      roundTripP95Ms: percentileIn(select('rtt'), 95),
      frozenRatio: ratioIn(select('frozen')),
      mosP50: percentileIn(select('mos'), 50),
      mosP5: percentileIn(select('mos'), 5),
    };
  });
  return rows
    .filter(({ joined, failed, joinP95Ms }) => joined + failed > 0 || joinP95Ms !== null)
    .sort((one, other) => other.joined + other.failed - one.joined - one.failed || (one.transport < other.transport ? -1 : 1));
}

/** Returns null if there is nothing to report. */
export function webrtcSummary(aggregate: Aggregate, groups: readonly Pick<GroupFacts, 'group' | 'type'>[]): WebrtcSummary | null {
  const groupsOf = (isBrowser: boolean): Set<string> =>
    new Set(groups.filter(({ type }) => (type === 'browser') === isBrowser).map(({ group }) => group));
  const besideBrowsers = TOLERANCES.flatMap(({ metric, unit, absolute, relative }): BrowserComparison[] => {
    const browsers = statisticOf(aggregate, metric, groupsOf(true));
    const light = statisticOf(aggregate, metric, groupsOf(false));
    if (browsers === null || light === null) return [];
    const differenceMax = Math.max(absolute, relative * browsers);
    return [{ metric, unit, browsers, light, differenceMax, isAlike: Math.abs(light - browsers) <= differenceMax }];
  });
  const transports = transportsOf(aggregate, groupsOf(false));
  if (aggregate.worstPairs.length + besideBrowsers.length === 0 && transports === undefined) return null;
  return { worstPairs: [...aggregate.worstPairs], besideBrowsers, ...(transports && { transports }) };
}

export function browserNotes(webrtc: WebrtcSummary | null): string[] {
  const differing = webrtc?.besideBrowsers.filter(({ isAlike }) => !isAlike).map(({ metric }) => metric) ?? [];
  return differing.length === 0
    ? []
    : [`results of the simulated WebRTC participants are unreliable: real browsers differ in ${differing.join(', ')}`];
}
