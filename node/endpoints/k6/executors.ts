// Computes the times, virtual users and arrival rates of k6's scenarios from their options, for the whole test and for
// one execution segment.

import type { EndpointPartition } from '../../api/endpoint.ts';
import { parseDuration } from '../../base/duration.ts';

/** k6 writes null for an option that the script does not set. */
export interface K6Scenario {
  readonly executor: string;
  readonly startTime?: string | null;
  readonly gracefulStop?: string | null;
  readonly duration?: string | null;
  readonly maxDuration?: string | null;
  readonly stages?: readonly { readonly duration: string; readonly target: number }[];
  readonly vus?: number | null;
  readonly startVUs?: number | null;
  readonly preAllocatedVUs?: number | null;
  readonly maxVUs?: number | null;
  readonly rate?: number | null;
  readonly startRate?: number | null;
  readonly timeUnit?: string | null;
  readonly [name: string]: unknown;
}

const K6_DEFAULTS = { maxDuration: '10m', gracefulStop: '30s', timeUnit: '1s' } as const;

export const msOf = (duration?: string | null): number => parseDuration(duration ?? '') ?? 0;

const hasArrivalRate = ({ executor }: K6Scenario): boolean => executor.endsWith('-arrival-rate');
const targetsOf = ({ stages = [] }: K6Scenario): number[] => stages.map(({ target }) => target);

/** Returns when the scenario starts no more iterations. */
export function endMsOf({ startTime, duration, stages, maxDuration }: K6Scenario): number {
  const stagesMs = stages?.reduce((sum, stage) => sum + msOf(stage.duration), 0);
  return msOf(startTime) + (stagesMs ?? msOf(duration ?? maxDuration ?? K6_DEFAULTS.maxDuration));
}

function vusMaxOf(scenario: K6Scenario): number {
  const { vus, startVUs, preAllocatedVUs, maxVUs } = scenario;
  return hasArrivalRate(scenario) ? Math.max(preAllocatedVUs ?? 0, maxVUs ?? 0) : Math.max(vus ?? startVUs ?? 1, ...targetsOf(scenario));
}

/** Returns the highest sum of an amount over the scenarios that run at the same time. */
function peakOf(scenarios: readonly K6Scenario[], amountOf: (scenario: K6Scenario) => number): number {
  const spans = scenarios.map((scenario) => ({
    fromMs: msOf(scenario.startTime),
    untilMs: endMsOf(scenario) + msOf(scenario.gracefulStop ?? K6_DEFAULTS.gracefulStop),
    amount: amountOf(scenario),
  }));
  const sumAt = (atMs: number): number =>
    spans.reduce((sum, { fromMs, untilMs, amount }) => sum + (fromMs <= atMs && atMs < untilMs ? amount : 0), 0);
  return Math.max(0, ...spans.map(({ fromMs }) => sumAt(fromMs)));
}

/** k6 divides each scenario separately, and gives the remainder to the first segments. */
export const segmentVusOf = (
  scenarios: readonly K6Scenario[],
  { stripe, stripes }: Pick<EndpointPartition, 'stripe' | 'stripes'>,
): number => peakOf(scenarios, (scenario) => Math.ceil((vusMaxOf(scenario) - stripe) / stripes));

/** Returns how many virtual users the load is worth. One arrival a second counts as one user, however many are in reserve. */
export const busyVusOf = (scenarios: readonly K6Scenario[]): number =>
  peakOf(scenarios, (scenario) => {
    if (!hasArrivalRate(scenario)) return vusMaxOf(scenario);
    const peakRate = Math.max(scenario.rate ?? scenario.startRate ?? 0, ...targetsOf(scenario));
    return (peakRate * 1000) / Math.max(1, msOf(scenario.timeUnit ?? K6_DEFAULTS.timeUnit));
  });

/** A segment without a virtual user would skip its part of the arrivals, and would not even report them as dropped. */
export function withVuInEachSegment(scenario: K6Scenario, segments: number): K6Scenario {
  if (!hasArrivalRate(scenario) || !scenario.preAllocatedVUs || scenario.preAllocatedVUs >= segments) return scenario;
  return { ...scenario, preAllocatedVUs: segments, maxVUs: Math.max(scenario.maxVUs ?? 0, segments) };
}
