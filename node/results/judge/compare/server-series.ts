// Brings what is known about the servers into one form: the metrics of scouts, of monitoring sources and of faults. A
// series is small enough to store in a baseline. Comparisons, budgets, trends and capacity searches all read this form.
// Spans are relative to T0.

import { FAULT_METRIC } from '../../../stats/metrics/fault-metrics.ts';
import { HOST_METRICS, SCOUT_WINDOWS_TRACK } from '../../../stats/metrics/host-metrics.ts';
import { mean, sum } from '../../../stats/numbers.ts';
import type { MetricUnit, Tags } from '../../../stats/stats-types.ts';
import { type HostTracks, meanOfTrack, SERVICE_TAGS, sortedTracks } from '../../measure/host-tracks.ts';
import { measuredMsOf } from '../../measure/sections/warm-up.ts';
import type { TimeSpan } from '../../measure/signals/deviations.ts';
import type { ExternalSeries, MetricSourceData } from '../../schemas/analysis-types.ts';
import type { HostMetricInfo, Impact } from '../../schemas/impact-types.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { PROFILE_BLOCKS } from './profile.ts';

/** A `duration` is timed once for each injection of a fault. */
export const SERVER_KINDS = ['level', 'counter', 'rate', 'duration'] as const;

export type Curve = readonly (number | null)[];

/** This type is part of the baseline format. */
export interface ServerSeries {
  readonly metric: string;
  /** The tags that identify the series. The series of a monitoring source has the tag `source`. */
  readonly tags: Tags;
  /** The labels of the scout, which selectors can use too. */
  readonly labels?: Tags | undefined;
  readonly unit: MetricUnit;
  readonly kind: (typeof SERVER_KINDS)[number];
  /** For a counter, both are per second. */
  readonly mean: number;
  readonly max: number;
  /** The mean of each time block. Absent if only a summary is available, or if there are too few samples. */
  readonly curve?: Curve | undefined;
  /** The number of injections or sessions behind a metric of faults. */
  readonly samples?: number | undefined;
  /** The accuracy of a duration. */
  readonly resolution?: number | undefined;
  /** Set if the series has no value, and says why. */
  readonly gap?: string | undefined;
}

export interface ScoutTracks {
  readonly tracks: HostTracks;
  readonly t0SwarmMs: number;
}

export const NEVER_RECOVERED = 'never recovered';

/** The variation of fewer samples cannot be estimated. */
const CURVE_SAMPLES_MIN = 10;

export const knownValues = (curve: Curve): number[] => curve.filter((value) => value !== null);
const rounded = (value: number | null): number | null => (value === null ? null : Number(value.toPrecision(5)));

export function curveOver({ fromMs, toMs }: TimeSpan, meanOver: (fromMs: number, toMs: number) => number | null): Curve {
  const blockMs = (toMs - fromMs) / PROFILE_BLOCKS;
  return Array.from({ length: PROFILE_BLOCKS }, (_, block) => rounded(meanOver(fromMs + block * blockMs, fromMs + (block + 1) * blockMs)));
}

/** A track joins the tags of its service with spaces, in the order of their declaration. */
function identityOf({ host, service, metric, unit, kind }: HostMetricInfo, { hosts }: Summary): Omit<ServerSeries, 'mean' | 'max'> {
  const names = HOST_METRICS.find(({ name }) => name === metric)?.tags?.filter((tag) => SERVICE_TAGS.includes(tag)) ?? [];
  const values = names.length === 1 ? [service] : service.split(' ');
  const { host: _, ...labels } = hosts?.find((entry) => entry.host === host)?.labels ?? {};
  const tags = { host, ...Object.fromEntries(names.map((name, index) => [name, values[index] ?? ''])) };
  return { metric, tags, ...(Object.keys(labels).length > 0 && { labels }), unit, kind };
}

/** Without the tracks, the series come from the summary, and cover the whole run. */
export function scoutSeriesOf(summary: Summary, scouts: ScoutTracks | undefined, span: TimeSpan): ServerSeries[] {
  if (scouts === undefined)
    return (summary.hosts ?? []).flatMap(({ host, figures }) =>
      figures.map((figure) => ({ ...identityOf({ ...figure, host }, summary), mean: figure.mean, max: figure.max })),
    );
  const { tracks, t0SwarmMs } = scouts;
  const [firstKey, endKey] = [span.fromMs, span.toMs].map((atMs) => Math.round((t0SwarmMs + atMs) / tracks.stepMs)) as [number, number];
  const pointStarts = Array.from({ length: Math.max(0, endKey - firstKey) }, (_, index) => (firstKey + index) * tracks.stepMs);
  return sortedTracks(tracks).flatMap((track) => {
    const points = knownValues(pointStarts.map((atMs) => meanOfTrack(tracks, track, atMs, atMs + tracks.stepMs)));
    if (points.length === 0 || track.metric === SCOUT_WINDOWS_TRACK) return [];
    const meanOver = (fromMs: number, toMs: number): number | null => meanOfTrack(tracks, track, t0SwarmMs + fromMs, t0SwarmMs + toMs);
    const curve = curveOver(span, meanOver);
    // A counter includes the partial seconds at both ends, because a step of the load causes many events in the first one.
    const rate = track.kind === 'counter' ? meanOver(span.fromMs, span.toMs) : null;
    const statistics = { mean: rate ?? mean(points), max: Math.max(...points), ...(points.length >= CURVE_SAMPLES_MIN && { curve }) };
    return { ...identityOf(track, summary), ...statistics };
  });
}

function sourceSeries(source: string, { name, tags, unit, atMs, values }: ExternalSeries, span: TimeSpan): ServerSeries[] {
  const between = (fromMs: number, toMs: number): number[] =>
    knownValues(values.filter((_, index) => atMs[index]! >= fromMs && atMs[index]! <= toMs));
  const samples = between(span.fromMs, span.toMs);
  if (samples.length === 0) return [];
  const curve = curveOver(span, (fromMs, toMs) => {
    const inBlock = between(fromMs, toMs);
    // A value holds until the next sample, or until the null that marks a gap.
    return inBlock.length > 0 ? mean(inBlock) : (values[atMs.findLastIndex((sampleMs) => sampleMs < fromMs)] ?? null);
  });
  // The name of a query is free text, and the title of a source ends in its address, which can differ between runs.
  const identity = { metric: name.replace(/\W+/g, '_').replace(/^\d/, '_$&'), tags: { ...tags, source: source.split(' ')[0]! }, unit };
  const statistics = { mean: mean(knownValues(curve)), max: Math.max(...samples), ...(samples.length >= CURVE_SAMPLES_MIN && { curve }) };
  return [{ ...identity, kind: 'level', ...statistics }];
}

export const sourceSeriesOf = (readings: readonly MetricSourceData[], span: TimeSpan): ServerSeries[] =>
  readings.flatMap(({ source, series }) => series.flatMap((each) => sourceSeries(source, each, span)));

/** Follows the rules for thresholds on the same metrics (impact/samples.ts). */
function seriesOfFault(fault: string, impacts: readonly Impact[], summary: Summary): ServerSeries[] {
  const tags = { fault };
  const total = (field: 'up' | 'dropped' | 'attempts' | 'failedStarts'): number => sum(impacts.map(({ sessions }) => sessions[field]));
  const duration = (metric: string, times: readonly number[], resolution: number, gap?: string): ServerSeries => {
    const statistics = { mean: mean(times), max: Math.max(...times), samples: times.length, resolution };
    return { metric, tags, unit: 'ms', kind: 'duration', ...statistics, ...(gap !== undefined && { gap }) };
  };
  const rate = (metric: string, events: number, samples: number): ServerSeries[] =>
    samples === 0 ? [] : [{ metric, tags, unit: 'percent', kind: 'rate', mean: events / samples, max: events / samples, samples }];
  const hasOutcome = (wanted: Impact['outcome']): boolean => impacts.some(({ outcome }) => outcome === wanted);
  const gap = hasOutcome('not-recovered') ? NEVER_RECOVERED : hasOutcome('unknown') ? 'too little load to measure' : undefined;
  const timeOf = (metric: string, field: 'recoveryMs' | 'damageMs'): ServerSeries =>
    duration(
      metric,
      impacts.map((impact) => impact[field] ?? 0),
      (summary.faults?.stepMs ?? 0) + 1000,
      gap,
    );
  const reconnects = impacts.map(({ sessions }) => sessions.reconnectMs?.max ?? 0);
  const isStranded = impacts.some(({ sessions }) => sessions.dropped > 0 && sessions.reconnected === 0);
  const hasSessions = total('up') + total('attempts') > 0;
  const errorsPerS = sum(impacts.map(({ errors }) => errors)) / (Math.max(1, measuredMsOf(summary)) / 1000);
  return [
    timeOf(FAULT_METRIC.recovery, 'recoveryMs'),
    timeOf(FAULT_METRIC.damage, 'damageMs'),
    { metric: FAULT_METRIC.errors, tags, unit: 'count', kind: 'counter', mean: errorsPerS, max: errorsPerS },
    ...rate(FAULT_METRIC.droppedCalls, total('dropped'), total('up')),
    ...rate(FAULT_METRIC.failedStarts, total('failedStarts'), hasSessions ? Math.max(1, total('attempts')) : 0),
    ...(hasSessions ? [duration(FAULT_METRIC.reconnect, reconnects, 1000, isStranded ? NEVER_RECOVERED : undefined)] : []),
  ];
}

function faultSeries(summary: Summary): ServerSeries[] {
  const byName = Map.groupBy(summary.faults?.plays ?? [], ({ name }) => name);
  return [...byName].flatMap(([name, injections]) => {
    const impacts = injections.flatMap(({ impact }) => impact ?? []);
    return impacts.length === 0 ? [] : seriesOfFault(name, impacts, summary);
  });
}

/** The time after the warm-up. */
export const measuredSpanOf = (summary: Summary): TimeSpan => ({
  fromMs: summary.run.durationMs - measuredMsOf(summary),
  toMs: summary.run.durationMs,
});

/** Returns the series that the run itself recorded, which are those of scouts and faults. */
export const serverSeriesOf = (summary: Summary, scouts?: ScoutTracks): ServerSeries[] => [
  ...scoutSeriesOf(summary, scouts, measuredSpanOf(summary)),
  ...faultSeries(summary),
];
