// Reads the signals through which endpoints experience a fault from the timeline, once for all faults of a run. For
// each group these are delivery, drops, errors, latencies, throughput and media quality; for each region, the data that
// results/measure/traces.ts keeps. Metrics are classified by their declaration, so a new endpoint type needs no
// change here.

import { CONNECTION_CUT } from '../../../base/network-cause.ts';
import { UNITS_PER_VALUE, valueAtPercentile } from '../../../stats/histogram.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { MEETING_METRIC } from '../../../stats/metrics/meeting-metrics.ts';
import { VIDEO_METRIC } from '../../../stats/metrics/meeting-video-metrics.ts';
import { SESSION_ROW } from '../../../stats/session-rows.ts';
import type { MeasuredQuantity, MetricDeclaration, MetricUnit } from '../../../stats/stats-types.ts';
import type { EndpointDeviation } from '../../schemas/impact-types.ts';
import type { Aggregate } from '../aggregate.ts';
import { latencyMetrics } from '../locations.ts';
import { overloadedPoints } from '../outages.ts';
import type { SummaryFacts } from '../summary-facts.ts';
import { cellAt, rollupKey, type Timeline, type TimelinePoint } from '../timeline.ts';
import { mergedRate, readTrend } from '../timeline-merged.ts';
import { CUT_ERRORS_KEY, deliveryKey, regionScope } from '../traces.ts';
import { hasFailedChecks, isMediaStream, longestWaitsOf, type ReadSample, streamsOf, undeliveredSignal } from './delivery-signals.ts';
import type { NormalRangeRule, SignalSample } from './normal-range.ts';

export interface ImpactSignal {
  readonly figure: string;
  readonly unit: MetricUnit;
  readonly rule: NormalRangeRule;
  readonly stepMs: number;
  readonly samples: readonly SignalSample[];
}

export interface EndpointSignal extends ImpactSignal {
  /** The name of a group or a region. */
  readonly of: string;
  /** Present for a signal of one request of the group. */
  readonly request?: string;
  readonly kind: EndpointDeviation['kind'];
}

/** A point of the timeline under load. */
export interface LoadedPoint {
  readonly atMs: number;
  readonly point: TimelinePoint;
  readonly load: number;
  /** The generator was overloaded at this point, so it may have caused any slowness itself. */
  readonly isOverloaded: boolean;
}

const NEVER = Number.POSITIVE_INFINITY;
export const NORMAL_RANGE_RULES = {
  /** If there were no drops before, a single one is damage. */
  drops: { worse: 'more', widthMin: 0.3, widthFractionMin: 0.5, outlierWidths: 3, isCount: true },
  waiting: { worse: 'more', widthMin: 0.1, widthFractionMin: 1, outlierWidths: NEVER },
  /** If there were no errors before, three in one point are damage. */
  errors: { worse: 'more', widthMin: 0.9, widthFractionMin: 0.5, outlierWidths: 3, isCount: true },
  latency: { worse: 'more', widthMin: 20, widthFractionMin: 0.5, outlierWidths: 10 },
  /** A single request can take a second longer because one packet was lost. */
  longestWait: { worse: 'more', widthMin: 2000, widthFractionMin: 1, outlierWidths: NEVER },
  /** A worker's second can fall into the next window, so one empty point is not damage. */
  throughput: { worse: 'less', widthMin: 0, widthFractionMin: 0.3, outlierWidths: NEVER, isCount: true },
  score: { worse: 'less', widthMin: 0.3, widthFractionMin: 0, outlierWidths: 3 },
  loss: { worse: 'more', widthMin: 0.01, widthFractionMin: 0.5, outlierWidths: 4 },
  /** All listeners of a meeting hear the same speaker mark, so one point with a bad mark is not damage. */
  heard: { worse: 'less', widthMin: 0.05, widthFractionMin: 0, outlierWidths: NEVER },
  dropouts: { worse: 'more', widthMin: 0.05, widthFractionMin: 0.5, outlierWidths: NEVER },
  /** The buffers of a healthy mixer vary by a few packets. */
  mouthToEar: { worse: 'more', widthMin: 60, widthFractionMin: 0.5, outlierWidths: 10 },
} as const satisfies Record<string, NormalRangeRule>;

export const LONGEST_WAIT_FIGURE = 'longest wait';

const CONCLUSIVE_SAMPLES_MIN = 5;
/** A request that took this long was pending for a whole window. */
const PENDING_MS_MIN = 1000;
const LOSS: readonly (MeasuredQuantity | undefined)[] = ['loss', 'freezes', 'stalls'];
/** A call that requests no keyframes stays frozen after the target has recovered. The delivery of `video-in` covers the others. */
const CALL_FREEZES = /^(sip|h323|rtp)_frozen$/;
const MEETING_RULES = new Map<string, Source['rule']>([
  [VIDEO_METRIC.seen, NORMAL_RANGE_RULES.heard],
  [VIDEO_METRIC.delay, NORMAL_RANGE_RULES.mouthToEar],
  [MEETING_METRIC.heard, NORMAL_RANGE_RULES.heard],
  [MEETING_METRIC.delay, NORMAL_RANGE_RULES.mouthToEar],
  [MEETING_METRIC.dropouts, NORMAL_RANGE_RULES.dropouts],
]);

/** Returns the sum of a counter, or the sample count of any other metric. */
export function countAt(point: TimelinePoint, key: string): number {
  const cell = cellAt(point, key);
  if (cell === undefined) return 0;
  if (cell.kind === 'trend') return cell.open?.count ?? cell.packed.reduce((count, { extremes }) => count + extremes.count, 0);
  return cell.kind === 'counter' ? cell.sum : cell.total;
}

export const countOfAll = (point: TimelinePoint, keys: readonly string[]): number =>
  keys.reduce((sum, key) => sum + countAt(point, key), 0);

export const errorKeys = ({ causes }: Timeline, group: string, side: 'target' | 'generator' = 'target'): string[] =>
  [...causes].filter((key) => key.startsWith(`\u001f${side}\u001f${group}\u001f`));

/** Returns the points in time order. */
export function loadedPointsOf(aggregate: Aggregate, fromMs: number, toMs: number): LoadedPoint[] {
  const stepMs = aggregate.timeline.stepS * 1000;
  const overloaded = overloadedPoints(aggregate);
  return [...aggregate.timeline.points]
    .filter(([key]) => key * stepMs >= fromMs && (key + 1) * stepMs <= toMs)
    .sort(([left], [right]) => left - right)
    .map(([key, point]) => {
      const ownedMs = [...point.load.values()].reduce((sum, load) => sum + load.ownedMs, 0);
      return { atMs: key * stepMs, point, load: ownedMs / stepMs, isOverloaded: overloaded.has(key) };
    });
}

type Source = Omit<EndpointSignal, 'of' | 'stepMs' | 'samples'> & { readonly read: ReadSample };

function signalsOf(scopeName: string, sources: readonly Source[], points: readonly LoadedPoint[], { stepS }: Timeline): EndpointSignal[] {
  return sources.map(({ read, ...source }) => {
    const isTimingSensitive = source.kind === 'latency' || source.kind === 'media' || source.kind === 'delivery';
    const samples = points.flatMap(({ atMs, point, load, isOverloaded }) => {
      const found = read(point);
      return found === null ? [] : [{ ...found, atMs, load, isSparse: found.isSparse === true || (isOverloaded && isTimingSensitive) }];
    });
    return { ...source, of: scopeName, stepMs: stepS * 1000, samples };
  });
}

const percentileReader =
  (key: string, rank: number, samplesMin: number): ReadSample =>
  (point) =>
    readTrend(point, [key], (found) =>
      found.count === 0 ? null : { value: valueAtPercentile(found, rank), isSparse: found.count < samplesMin },
    );

const ratioReader =
  (key: string, divisor = 1): ReadSample =>
  (point) => {
    const found = mergedRate(point, [key]);
    return found === null || found.total === 0
      ? null
      : { value: found.pass / found.total / divisor, isSparse: found.total < CONCLUSIVE_SAMPLES_MIN };
  };

/** Returns the sources for drops and errors. A point without errors counts only if one of `activityKeys` shows activity. */
function failureSources(scope: string, errors: readonly string[], activityKeys: readonly string[]): Source[] {
  const dropped = rollupKey(SESSION_ROW.dropped, scope);
  const readErrors: ReadSample = (point) => {
    const value = countOfAll(point, errors);
    return value + countOfAll(point, activityKeys) === 0 ? null : { value };
  };
  return [
    {
      kind: 'sessions',
      figure: 'drops/s',
      unit: 'count',
      rule: NORMAL_RANGE_RULES.drops,
      read: (point) => ({ value: countAt(point, dropped) }),
    },
    { kind: 'errors', figure: 'errors/s', unit: 'count', rule: NORMAL_RANGE_RULES.errors, read: readErrors },
  ];
}

/**
 * Only a fault cuts connections, so one such error is damage regardless of the usual errors. Cuts that are also drops
 * are reported as drops.
 */
function cutSource(scope: string, cuts: readonly string[]): Source {
  const dropped = rollupKey(SESSION_ROW.dropped, scope);
  const read: ReadSample = (point) => ({ value: Math.max(0, countOfAll(point, cuts) - countAt(point, dropped)) });
  return { kind: 'errors', figure: 'cuts/s', unit: 'count', rule: NORMAL_RANGE_RULES.drops, read };
}

/** Returns the latency, score and loss metrics, sorted by name and without duplicates. */
function qualityMetricsOf({ types }: SummaryFacts): (MetricDeclaration & { readonly is: Pick<Source, 'kind' | 'rule'> })[] {
  const main = new Set(latencyMetrics(types));
  const declared = new Map(types.flatMap(({ metrics }) => metrics.map((declaration) => [declaration.name, declaration] as const)));
  return [...declared.keys()].sort().flatMap((name): ReturnType<typeof qualityMetricsOf> => {
    const metric = declared.get(name)!;
    const meetingRule = MEETING_RULES.get(name);
    if (meetingRule !== undefined) return [{ ...metric, is: { kind: 'media', rule: meetingRule } }];
    if (metric.kind === 'rate')
      return LOSS.includes(metric.measures) && !CALL_FREEZES.test(name)
        ? [{ ...metric, is: { kind: 'media', rule: NORMAL_RANGE_RULES.loss } }]
        : [];
    if (metric.unit === 'mos') return [{ ...metric, is: { kind: 'media', rule: NORMAL_RANGE_RULES.score } }];
    const isLatency = metric.kind === 'trend' && (metric.requests !== undefined || main.has(name) || metric.measures === 'round-trips');
    return isLatency ? [{ ...metric, is: { kind: 'latency', rule: NORMAL_RANGE_RULES.latency } }] : [];
  });
}

/** Returns the sorted names of the metrics that a group recorded and that measure one of these quantities. */
function metricsMeasuring(
  { rollups }: Timeline,
  { types }: SummaryFacts,
  group: string,
  quantities: readonly MeasuredQuantity[],
): string[] {
  const declared = types.flatMap(({ metrics }) => metrics).filter(({ measures }) => quantities.some((each) => each === measures));
  return [...new Set(declared.map(({ name }) => name))].filter((name) => rollups.has(rollupKey(name, group))).sort();
}

/** Returns the keys of the cells that have data when the target has responded to a group. */
export function activityKeysOf(timeline: Timeline, facts: SummaryFacts, group: string): string[] {
  const latencies = qualityMetricsOf(facts).flatMap(({ name, is }) => (is.kind === 'latency' ? name : []));
  const recorded = latencies.filter((name) => timeline.rollups.has(rollupKey(name, group)));
  const received = metricsMeasuring(timeline, facts, group, ['messages', 'packets']);
  return [...recorded, ...received, METRIC.joinDuration, SESSION_ROW.up].map((name) => rollupKey(name, group));
}

function throughputSources({ groups }: Aggregate, group: string, counted: readonly string[], responses: readonly string[]): Source[] {
  return counted.map((name) => {
    // Received data can come from any group.
    const senders = responses.includes(name) ? [group] : [group, ...[...groups.keys()].sort()];
    const read: ReadSample = (point) => {
      const sources = senders.map((sender) => point.load.get(sender)?.activeMs ?? 0);
      return sources[0] === 0 ? null : { value: countAt(point, rollupKey(name, group)), sources };
    };
    return {
      kind: 'throughput',
      figure: `${name.replace('_req_duration', ' answers')}/s`,
      unit: 'count',
      rule: NORMAL_RANGE_RULES.throughput,
      read,
    };
  });
}

/** Returns the undelivered fraction of each stream, and for requests also the longest wait. */
function deliverySources(timeline: Timeline, group: string, streams: readonly string[], responses: readonly string[]): Source[] {
  if (streams.length === 0) return [];
  const durationKeys = responses.map((name) => rollupKey(name, group));
  const waits = longestWaitsOf(timeline, durationKeys);
  const errors = errorKeys(timeline, group);
  // The account holds a failure until the endpoint's next request, but its think time is not the target's recovery time.
  const isOnlyThinking = (point: TimelinePoint): boolean =>
    durationKeys.length > 0 &&
    (waits.get(point) ?? 0) < PENDING_MS_MIN &&
    countOfAll(point, errors) === 0 &&
    !hasFailedChecks(point, group);
  const undelivered = streams.map((stream): Source => {
    const { rule, read } = undeliveredSignal(timeline, deliveryKey(stream, group), isMediaStream(stream));
    const readResponses: ReadSample = (point) => (isOnlyThinking(point) ? read(point) && { value: 0 } : read(point));
    return { kind: 'delivery', figure: `${stream} undelivered`, unit: 'percent', rule, read: stream === 'response' ? readResponses : read };
  });
  const read: ReadSample = (point) => (waits.has(point) ? { value: waits.get(point) ?? 0 } : null);
  return [...undelivered, { kind: 'latency', figure: LONGEST_WAIT_FIGURE, unit: 'ms', rule: NORMAL_RANGE_RULES.longestWait, read }];
}

export function groupSignals(aggregate: Aggregate, facts: SummaryFacts, points: readonly LoadedPoint[], group: string): EndpointSignal[] {
  const { timeline } = aggregate;
  // A stream of the account replaces the signal for the same thing, which serves groups without that stream, as in stored runs.
  const streams = streamsOf(timeline, group);
  const qualities = qualityMetricsOf(facts).flatMap(({ name, kind, unit, measures, is }): Source[] => {
    const key = rollupKey(name, group);
    if (!timeline.rollups.has(key) || (kind === 'rate' && measures === 'stalls' && streams.includes('playback'))) return [];
    if (kind === 'rate') return [{ ...is, unit, figure: name, read: ratioReader(key) }];
    // A score already summarizes hundreds of packets.
    const [rank, samplesMin] = unit === 'mos' ? [5, 1] : [95, CONCLUSIVE_SAMPLES_MIN];
    return [{ ...is, unit, figure: `${name} p${rank}`, read: percentileReader(key, rank, samplesMin) }];
  });
  const waiting: ReadSample = (point) => ({
    value: Math.round(countAt(point, rollupKey(SESSION_ROW.out, group)) / (timeline.stepS * 1000)),
  });
  const errors = errorKeys(timeline, group);
  const cuts = errors.filter((key) => key.endsWith(`\u001f${CONNECTION_CUT.cause}`));
  const waitingSource: Source = {
    kind: 'sessions',
    figure: 'waiting to be back',
    unit: 'count',
    rule: NORMAL_RANGE_RULES.waiting,
    read: waiting,
  };
  const responses = metricsMeasuring(timeline, facts, group, ['responses']);
  const packets = streams.some((stream) => stream.endsWith('-in')) ? [] : (['packets'] as const);
  const counted = metricsMeasuring(timeline, facts, group, ['responses', 'messages', ...packets]);
  const sources: Source[] = [
    ...failureSources(group, errors, activityKeysOf(timeline, facts, group)),
    cutSource(group, cuts),
    ...(streams.includes('connection') ? [] : [waitingSource]),
    ...qualities,
    ...throughputSources(aggregate, group, counted, responses),
    ...deliverySources(timeline, group, streams, responses),
  ];
  return signalsOf(group, sources, points, timeline);
}

export function regionSignals(
  { timeline }: Aggregate,
  facts: SummaryFacts,
  points: readonly LoadedPoint[],
  region: string,
): EndpointSignal[] {
  const scope = regionScope(region);
  const qualities = qualityMetricsOf(facts).flatMap(({ name, kind, unit, is }): Source[] => {
    const key = rollupKey(name, scope);
    return timeline.traces.has(key) ? [{ ...is, unit, figure: name, read: ratioReader(key, kind === 'rate' ? 1 : UNITS_PER_VALUE) }] : [];
  });
  const active = rollupKey(METRIC.active, scope);
  // A region that receives no responses has no latency samples, so its throughput is watched too.
  const responseKeys = qualityMetricsOf(facts).flatMap(({ name, measures }) => (measures === 'responses' ? rollupKey(name, scope) : []));
  const read: ReadSample = (point) => ({ value: countOfAll(point, responseKeys), sources: [countAt(point, active)] });
  const responses: Source = { kind: 'throughput', figure: 'answers/s', unit: 'count', rule: NORMAL_RANGE_RULES.throughput, read };
  const failures = failureSources(scope, [rollupKey(METRIC.errors, scope)], [active]);
  const cuts = cutSource(scope, [rollupKey(CUT_ERRORS_KEY, scope)]);
  const undelivered = undeliveredSignal(timeline, rollupKey(METRIC.delivered, scope), true);
  const delivery: Source = { kind: 'delivery', figure: 'undelivered', unit: 'percent', ...undelivered };
  return signalsOf(region, [...failures, cuts, ...qualities, responses, delivery], points, timeline);
}
