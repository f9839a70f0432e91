// Computes what the main charts of the HTML report and the console have in common: their titles, the requests per second, and
// the throughput and latency of a ramp against its load.

import { mean, median } from '../../../stats/numbers.ts';
import { formatRate, plural } from '../../../stats/units.ts';
import type { RequestSeries } from '../../measure/request-series.ts';
import type { Ramp } from '../../schemas/incidents.ts';
import type { Summary } from '../../schemas/summary-types.ts';

/** Null and NaN mean that nothing was recorded. */
type Column = ArrayLike<number | null> | null | undefined;

/** Access to a timeline, which the report and the console store differently. */
export interface TimelineColumns {
  readonly atMs: ArrayLike<number>;
  readonly stepMs: number;
  /** The end of the load, or infinity while the run lasts. */
  readonly untilMs: number;
  readonly requests: readonly RequestSeries[];
  readonly load: (group: string, column: 'owned' | 'started') => Column;
  readonly metric: (metric: string, group: string, column: 'perS' | 'share' | 'p50' | 'p95') => Column;
  readonly request: (type: string, name: string, column: 'perS' | 'failedPerS' | 'p50' | 'p95') => Column;
}

export interface RequestRates {
  readonly requests: Float32Array;
  readonly failed: Float32Array;
}

/** Each column has one value for each level of load. */
export interface RampCurve extends Record<'loads' | 'p50' | 'p95', (number | null)[]> {
  readonly loads: number[];
  /** Successful requests per second. Null for calls, whose setup rate follows the slope of the ramp instead of its level. */
  readonly perS: number[] | null;
  /** The unit of the load, and the group or request if the run has others. */
  readonly label: string;
  readonly knee: { readonly at: number; readonly text: string } | undefined;
}

const RAMP_LEVELS = 25;
/** The rise and the hold after it end when the load falls below this fraction of its peak. */
const HELD_LOAD_FRACTION = 0.9;
/** Random arrivals are averaged over this many steps on each side. */
const ARRIVAL_STEPS = 2;
const LOAD_LABELS = { users: 'users', calls: 'calls', arrivals: 'arrivals per second' } as const;

const PROTOCOLS = new Map(Object.entries({ http: 'HTTP', hls: 'HLS', ws: 'WebSocket', webrtc: 'WebRTC', sip: 'SIP', h323: 'H.323' }));
const QUANTITIES = new Map(
  Object.entries({
    req_duration: 'requests',
    request_duration: 'requests',
    call_setup: 'call setup',
    rtt: 'replies',
    mos: 'audio',
    video_score: 'video',
  }),
);

/** Returns plain words for a metric, such as "SIP call setup", or its name if there are none. */
export function metricLabel(metric: string): string {
  const [prefix = '', ...rest] = metric.split('_');
  const [protocol, quantity] = [PROTOCOLS.get(prefix), QUANTITIES.get(rest.join('_'))];
  return protocol === undefined || quantity === undefined ? metric : `${protocol} ${quantity}`;
}

export function loadTitle(timeline: TimelineColumns, groups: readonly string[]): string {
  const setups = timeline.requests.filter(({ latency }) => latency.endsWith('_call_setup'));
  const hasCalls = (group: string): boolean =>
    setups.some(({ latency, failed = latency }) => timeline.metric(latency, group, 'perS') ?? timeline.metric(failed, group, 'perS'));
  if (!groups.some(hasCalls)) return 'Users';
  return groups.every(hasCalls) ? 'Calls' : 'Users and calls';
}

const valueAt = (column: Column, index: number): number => column?.[index] || 0;

/** The step in which the load ends has only a part of its requests, and would look like a collapse. */
const isWithinLoad = ({ atMs, stepMs, untilMs }: TimelineColumns, index: number): boolean => valueAt(atMs, index) + stepMs <= untilMs;

/** Sums all kinds of requests, or of received messages. Returns null if the groups recorded none. */
export function requestRates(timeline: TimelineColumns, groups: readonly string[], isReceived = false): RequestRates | null {
  const { length } = timeline.atMs;
  let rates: RequestRates | null = null;
  for (const series of timeline.requests.filter((each) => (each.isReceived ?? false) === isReceived)) {
    for (const group of groups) {
      const column = (metric: string | undefined, name: 'perS' | 'share' = 'perS'): Column =>
        metric === undefined ? null : timeline.metric(metric, group, name);
      const outcome = series.failed ?? series.passed;
      const [responses, outcomes, fraction] = [column(series.latency), column(outcome), column(outcome, 'share')];
      const attempts = column(series.sharedWith) ? outcomes : column(series.attempts);
      if (!responses && !attempts && !outcomes) continue;
      rates ??= { requests: new Float32Array(length).fill(Number.NaN), failed: new Float32Array(length).fill(Number.NaN) };
      for (let index = 0; index < length && isWithinLoad(timeline, index); index++) {
        const trueFraction = fraction ? valueAt(fraction, index) : 1;
        const failed = valueAt(outcomes, index) * (series.passed === undefined ? trueFraction : 1 - trueFraction);
        rates.failed[index] = valueAt(rates.failed, index) + failed;
        rates.requests[index] = valueAt(rates.requests, index) + Math.max(valueAt(responses, index), valueAt(attempts, index), failed);
      }
    }
  }
  return rates;
}

/** Returns the steps of the rise and of the hold after it, grouped by their load in ascending order. */
function levelsOf(timeline: TimelineColumns, { group, unit }: Ramp): { index: number; load: number }[][] {
  const { atMs, stepMs } = timeline;
  const indexes = Array.from(atMs, (_, index) => index).filter((index) => valueAt(atMs, index) >= 0 && isWithinLoad(timeline, index));
  const values = timeline.load(group, unit === 'arrivals' ? 'started' : 'owned');
  const steps = indexes.map((index, position) => {
    if (unit !== 'arrivals') return { index, load: valueAt(values, index) };
    const nearby = indexes.slice(Math.max(0, position - ARRIVAL_STEPS), position + ARRIVAL_STEPS + 1);
    return { index, load: mean(nearby.map((each) => valueAt(values, each))) / (stepMs / 1000) };
  });
  const peak = steps.reduce((highest, { load }) => Math.max(highest, load), 0);
  const rise = steps.slice(0, steps.findLastIndex(({ load }) => load >= HELD_LOAD_FRACTION * peak) + 1).filter(({ load }) => load > 0);
  rise.sort((left, right) => left.load - right.load);
  return [...Map.groupBy(rise, ({ load }) => Math.ceil((load / peak) * RAMP_LEVELS)).values()];
}

/** Returns the columns of the group's requests, with the latency of its most frequent kind. */
function groupColumns(timeline: TimelineColumns, group: string): Record<'perS' | 'failedPerS' | 'p50' | 'p95', Column> {
  const countOf = (metric: string): number => mean(Array.from(timeline.metric(metric, group, 'perS') ?? [], (perS) => perS || 0));
  const latencies = timeline.requests.flatMap(({ latency, isReceived }) => (isReceived ? [] : latency));
  const [metric = ''] = latencies.sort((left, right) => countOf(right) - countOf(left));
  const rates = requestRates(timeline, [group]);
  const [p50, p95] = [timeline.metric(metric, group, 'p50'), timeline.metric(metric, group, 'p95')];
  return { perS: rates?.requests, failedPerS: rates?.failed, p50, p95 };
}

/** Percentiles cannot be averaged, so a level has the median of those of its steps. */
export function rampCurves(timeline: TimelineColumns, summary: Pick<Summary, 'ramps' | 'incidents' | 'load'>): RampCurve[] {
  return (summary.ramps ?? []).flatMap((ramp) => {
    const { group, unit } = ramp;
    const knee = summary.incidents?.find((incident) => incident.knee?.group === group)?.knee;
    const request = knee?.throughput?.request;
    const type = summary.load.groups.find((each) => each.group === group)?.type ?? '';
    const columns = groupColumns(timeline, group);
    const column = (name: keyof typeof columns): Column => (request === undefined ? columns[name] : timeline.request(type, request, name));
    const [perS, failedPerS] = [column('perS'), column('failedPerS')];
    const levels = levelsOf(timeline, ramp);
    if (!perS || levels.length < 2) return [];
    const latencyOf = (values: Column): (number | null)[] =>
      levels.map((steps) => {
        const known = steps.map(({ index }) => values?.[index] ?? Number.NaN).filter(Number.isFinite);
        return known.length === 0 ? null : median(known);
      });
    const kneeText = (load: number): string => (unit === 'arrivals' ? `${formatRate(load)} arrivals/s` : plural(load, unit.slice(0, -1)));
    const succeededPerS = levels.map((steps) => mean(steps.map(({ index }) => valueAt(perS, index) - valueAt(failedPerS, index))));
    return {
      label: LOAD_LABELS[unit] + (summary.load.groups.length > 1 ? ` of group ${group}` : '') + (request ? ` (only ${request})` : ''),
      knee: knee && { at: knee.load, text: `knee at ${kneeText(knee.load)}${knee.isUpperBound ? ' or below' : ''}` },
      loads: levels.map((steps) => mean(steps.map(({ load }) => load))),
      perS: unit === 'calls' ? null : succeededPerS,
      p50: latencyOf(column('p50')),
      p95: latencyOf(column('p95')),
    };
  });
}
