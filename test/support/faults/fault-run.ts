// Generates seeded runs with known effects for the fault impact tests. A run has a scout and two nodes in two regions,
// each with its own group. Arrivals are Poisson distributed; latencies are log-normal with outliers.

import { createRng, type Rng } from '../../../node/base/rng.ts';
import type { Injection, InjectionHost } from '../../../node/core/fault-injection.ts';
import { addWindowToAggregate, createAggregate } from '../../../node/results/measure/aggregate.ts';
import type { NodeFacts, SummaryFacts } from '../../../node/results/measure/summary-facts.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { summarize } from '../../../node/results/summarize.ts';
import { createStatistics, type Statistics } from '../../../node/stats/stats.ts';
import type { Series, TypeMetrics, Window } from '../../../node/stats/stats-types.ts';
import { parseExpression, parseSelector, type Threshold } from '../../../node/stats/threshold-syntax.ts';
import { sampleFacts } from '../results/sample-run.ts';
import { CLEAN_HEALTH } from '../results/windows.ts';

export const T0_MS = 1_000_000;
export const SECONDS = 70;

export interface TrafficSecond {
  readonly endpoints?: number;
  readonly active?: number;
  readonly perS?: number;
  readonly latencyMs?: number;
  readonly errorRate?: number;
  readonly mos?: number;
}

export interface ReportedWindow {
  readonly node: string;
  readonly window: Window;
}

/** Returns the windows of a node. `fill` records one second and returns any additional window fields. */
export function windowsOf(
  node: string,
  fill: (second: number, statistics: Statistics) => Partial<Window> & { rows?: Series[] },
): ReportedWindow[] {
  const statistics = createStatistics();
  return Array.from({ length: SECONDS }, (_, second) => {
    const { rows = [], ...rest } = fill(second, statistics);
    const { series, errors } = statistics.snapshot();
    const frame = { number: second + 1, startMs: T0_MS + second * 1000, durationMs: 1000, health: CLEAN_HEALTH, load: [] };
    return { node, window: { ...frame, series: [...series, ...rows], errors, ...rest } };
  });
}

export const loadOf = (group: string, owned: number, active = owned): Window['load'] => [
  { group, owned, active, started: 0, finished: 0, failed: 0, claims: [] },
];

const exponential = ({ float }: Rng): number => -Math.log(1 - float());
const normal = (rng: Rng): number => Math.sqrt(2 * exponential(rng)) * Math.cos(2 * Math.PI * rng.float());

/** Generates traffic for a group. The node and its region have the same name as the group. */
export function traffic(group: 'east' | 'west', seed: number, at: (second: number) => TrafficSecond = () => ({})): ReportedWindow[] {
  const rng = createRng(seed);
  return windowsOf(group, (second, statistics) => {
    const { endpoints = 40, active = endpoints, perS = active, latencyMs = 50, errorRate = 0, mos } = at(second);
    const latency = statistics.trend('http_req_duration', { group });
    for (let time = exponential(rng); time < perS; time += exponential(rng)) {
      if (rng.float() < errorRate) statistics.error('target', group, 'reset', 'reset');
      else latency.record(latencyMs * Math.exp(0.4 * normal(rng)) * (rng.float() < 0.002 ? 5 : 1));
    }
    if (mos !== undefined) statistics.trend('sip_mos', { group }).record(mos + 0.03 * normal(rng));
    return { load: loadOf(group, endpoints, active) };
  });
}

export function injectionOf(
  name: string,
  fromS: number,
  toS: number,
  overrides: Partial<Injection> = {},
  host: Partial<InjectionHost> = {},
): Injection {
  const times = { appliedSwarmMs: T0_MS + fromS * 1000, healedSwarmMs: T0_MS + toS * 1000 };
  return {
    id: `${name}-${fromS}`,
    name,
    type: 'dependency',
    text: 'redis does not answer',
    isByHand: false,
    round: null,
    dueSwarmMs: times.appliedSwarmMs,
    forMs: (toS - fromS) * 1000,
    skipped: null,
    hosts: [{ node: 'db', name: 'db', labels: { host: 'db' }, state: 'healed', ...times, touched: [], why: '', commands: [], ...host }],
    settled: null,
    relapses: [],
    ...overrides,
  };
}

export function thresholdOf(selectorText: string, expressionText: string): Threshold {
  const [selector, expression] = [parseSelector(selectorText), parseExpression(expressionText)];
  if (!selector.ok || !expression.ok) throw new Error(`invalid threshold: ${selectorText} ${expressionText}`);
  return { ...selector.value, ...expression.value, selectorText, expressionText, abortOnFail: false, delayAbortEvalMs: 0 };
}

const TYPES: TypeMetrics[] = [
  {
    type: 'http',
    metrics: [
      { name: 'http_req_duration', kind: 'trend', unit: 'ms', help: '', measures: 'responses' },
      { name: 'sip_mos', kind: 'trend', unit: 'mos', help: '' },
    ],
  },
];

export function nodeOf(node: string, state: NodeFacts['state'] = 'finished'): NodeFacts {
  const common = { node, name: node, state, isCoordinator: false, cores: 1, windowLast: 0 };
  return node === 'db'
    ? { ...common, role: 'witness', isScout: true, labels: { host: node } }
    : { ...common, role: 'load', labels: { region: node } };
}

export const factsOf = (overrides: Partial<SummaryFacts>): SummaryFacts =>
  sampleFacts({
    t0SwarmMs: T0_MS,
    endSwarmMs: T0_MS + SECONDS * 1000,
    groups: [],
    types: TYPES,
    thresholds: [],
    nodes: ['east', 'west', 'db'].map((node) => nodeOf(node)),
    missing: [],
    events: [],
    ...overrides,
  });

export function summaryOf(windows: readonly ReportedWindow[], overrides: Partial<SummaryFacts>, pointsMax = 3600): Summary {
  const locations = { labelsOf: (node: string) => nodeOf(node).labels, isKept: (metric: string) => /^(http|sip)_/.test(metric) };
  const facts = factsOf(overrides);
  const aggregate = createAggregate({ isWinner: () => true, types: () => facts.types, places: locations, pointsMax });
  for (const { node, window } of windows) addWindowToAggregate(aggregate, node, window);
  return summarize(aggregate, facts);
}

/** Traffic profiles in which no fault affects the target. */
export const UNAFFECTED_PROFILES: Readonly<Record<string, (second: number) => TrafficSecond>> = {
  steady: () => ({ mos: 4.3 }),
  'usual errors': () => ({ errorRate: 0.02 }),
  'rare errors': () => ({ errorRate: 0.001 }),
  sparse: () => ({ perS: 0.5 }),
  'ramp up': (second) => ({ endpoints: 1 + second, latencyMs: 30 + second, errorRate: 0.02 }),
  'ramp down': (second) => ({ endpoints: Math.min(80, 2 * (SECONDS - second)) }),
};
