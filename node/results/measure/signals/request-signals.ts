// Reads the failures and the latency of each request as signals, and says which requests an incident affected.

import { EVIDENCE } from '../../../stats/outage-evidence.ts';
import type { Incident } from '../../schemas/incidents.ts';
import { type RequestFigures, requestCauses, requestFigures, type TracedRequest, tracedRequests } from '../request-traces.ts';
import type { Timeline } from '../timeline.ts';
import { type EndpointSignal, type LoadedPoint, NORMAL_RANGE_RULES } from './signals.ts';

export type AffectedRequest = Incident['requests'][number];

/** A few failures among many requests can be chance. */
export const FAILURES = { countMin: EVIDENCE.failuresMin, fractionMin: 0.01 } as const;
/** Good responses show a recovery if they would be less probable than this during the incident. */
const RECOVERY_CHANCE_MAX = 0.01;
const CAUSES_MAX = 5;
const FAILURE_RATIO_MIN = 3;
const SLOWDOWN_RATIO_MIN = 2;
/** A percentile of fewer responses is mostly chance. */
const RESPONSES_MIN = { 50: 3, 95: 20 } as const;
/** A slowdown during a fault can fail a threshold, so it needs more. */
const FAULT_RESPONSES_MIN = { 50: 10, 95: 100 } as const;

const CONCLUSIVE_RESPONSES_MIN = 10;
/** A response that is this much slower counts as much as a failure. */
const FAILURE_MS = 2000;
const PERCENTILES = [50, 95] as const;

export const isMedianSignal = ({ figure }: EndpointSignal): boolean => figure.endsWith(' p50');

export const figuresOver = (requests: readonly TracedRequest[], points: readonly LoadedPoint[]): RequestFigures =>
  requestFigures(
    requests,
    points.map(({ point }) => point),
  );

export function requestSignals({ stepS }: Timeline, request: TracedRequest, points: readonly LoadedPoint[]): EndpointSignal[] {
  const readings = points.map((point) => ({ ...point, ...figuresOver([request], [point]) })).filter(({ count }) => count > 0);
  const common = { of: request.group, request: request.name, stepMs: stepS * 1000 };
  const failures = readings.map(({ atMs, load, failed }) => ({ atMs, load, value: failed }));
  const latencies = PERCENTILES.map((percentile): EndpointSignal => {
    const field = `p${percentile}Ms` as const;
    const samples = readings.flatMap(({ atMs, load, latency }) =>
      latency === null ? [] : { atMs, load, value: latency[field], isSparse: latency.count < CONCLUSIVE_RESPONSES_MIN },
    );
    return {
      ...common,
      kind: 'latency',
      figure: `${request.metric} p${percentile}`,
      unit: 'ms',
      rule: NORMAL_RANGE_RULES.latency,
      samples,
    };
  });
  return [{ ...common, kind: 'errors', figure: 'failed', unit: 'count', rule: NORMAL_RANGE_RULES.errors, samples: failures }, ...latencies];
}

function slowdownOf({ latency: before }: RequestFigures, { latency: during }: RequestFigures): AffectedRequest['slow'] {
  if (before === null || during === null) return undefined;
  const candidates = PERCENTILES.filter((percentile) => during.count >= RESPONSES_MIN[percentile]).map((percentile) => ({
    percentile,
    beforeMs: before[`p${percentile}Ms`],
    duringMs: during[`p${percentile}Ms`],
  }));
  return candidates.find(
    ({ beforeMs, duringMs }) => duringMs >= Math.max(SLOWDOWN_RATIO_MIN * beforeMs, beforeMs + NORMAL_RANGE_RULES.latency.widthMin),
  );
}

/**
 * Returns the latency signals of the requests that were slower `during` a fault. A group's percentiles miss a request that stays
 * faster than the slowest one. The responses of the whole fault decide first, because among many signals, some leave their range by chance.
 */
export function slowedRequestSignals(
  timeline: Timeline,
  { all, before, during }: Record<'all' | 'before' | 'during', readonly LoadedPoint[]>,
) {
  return tracedRequests(timeline).flatMap((request): EndpointSignal[] => {
    const usual = figuresOver([request], before);
    const now = figuresOver([request], during);
    const slowdown = slowdownOf(usual, now);
    if (slowdown === undefined || Math.min(usual.count, now.count) < FAULT_RESPONSES_MIN[slowdown.percentile === 50 ? 50 : 95]) return [];
    const signal = requestSignals(timeline, request, all).find(({ figure }) => figure.endsWith(` p${slowdown.percentile}`))!;
    // A cold start would widen the normal range of a short run until it includes the slowdown.
    const firstWarm = signal.samples.findIndex(({ value }) => value < SLOWDOWN_RATIO_MIN * slowdown.beforeMs);
    return [{ ...signal, samples: signal.samples.slice(Math.max(0, firstWarm)) }];
  });
}

/** Estimates the damage to a request, in failures. */
export function harmOf({ failed, count, slow }: AffectedRequest): number {
  if (slow === undefined) return failed;
  const slowCount = count * (slow.percentile === 50 ? 1 : 0.1);
  return failed + slowCount * Math.min(1, (slow.duringMs - slow.beforeMs) / FAILURE_MS);
}

/** A response with the wrong content counts as a failure here, although its status was right. */
function outcomesOver(timeline: Timeline, request: TracedRequest, loaded: readonly LoadedPoint[]) {
  const points = loaded.map(({ point }) => point);
  const figures = requestFigures([request], points);
  const causes = requestCauses(timeline, request, points);
  const failedChecks = causes.find(({ cause }) => cause.startsWith('check-failed'))?.count ?? 0;
  return { ...figures, failed: Math.max(figures.failed, Math.min(figures.count, failedChecks)), causes };
}

/** Returns the requests that failed more often or took longer than before, the worst first. */
export function affectedRequests(
  timeline: Timeline,
  requests: readonly TracedRequest[],
  before: readonly LoadedPoint[],
  during: readonly LoadedPoint[],
): AffectedRequest[] {
  const affected = requests.flatMap((request): AffectedRequest[] => {
    const [usual, now] = [outcomesOver(timeline, request, before), outcomesOver(timeline, request, during)];
    const usualRate = usual.failed / Math.max(1, usual.count);
    // A usual rate of a third or more cannot triple.
    const unusualRate = Math.min(FAILURE_RATIO_MIN * usualRate, (1 + usualRate) / 2);
    const isFailing = now.failed >= EVIDENCE.seriesMin && now.failed > Math.max(FAILURES.fractionMin, unusualRate) * now.count;
    const slow = slowdownOf(usual, now);
    const { group, name } = request;
    if (!isFailing && slow === undefined) return [];
    const causes = isFailing ? now.causes.slice(0, CAUSES_MAX) : [];
    return [{ group, name, count: now.count, failed: isFailing ? now.failed : 0, causes, ...(slow && { slow }) }];
  });
  return affected.sort((left, right) => harmOf(right) - harmOf(left));
}

/** Returns whether the points after an incident have too many good responses for it to be still going on. */
export function hasRecovered(
  timeline: Timeline,
  request: TracedRequest,
  { count, failed, slow }: AffectedRequest,
  after: readonly LoadedPoint[],
): boolean {
  const now = outcomesOver(timeline, request, after);
  const isStillSlow = slow !== undefined && (now.latency === null || now.latency.p95Ms * SLOWDOWN_RATIO_MIN > slow.duringMs);
  const goodFraction = Math.min(1 - failed / count, (slow?.percentile ?? 100) / 100);
  return now.failed === 0 && !isStillSlow && goodFraction ** now.count < RECOVERY_CHANCE_MAX;
}
