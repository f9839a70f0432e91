// The number of nodes and workers changes neither the extremes of a swarm-wide gauge nor whether they meet a threshold.

import { expect, it } from 'vitest';
import { evaluateThresholds } from '../../node/results/judge/threshold-eval.ts';
import { type Aggregate, addWindowToAggregate, createAggregate } from '../../node/results/measure/aggregate.ts';
import { selectMetric } from '../../node/results/measure/aggregate-query.ts';
import { loadNamedEndpointTypes } from '../../node/runtime/registry/endpoint-registry.ts';
import { createStatistics } from '../../node/stats/stats.ts';
import { mergeWorkerDeltas } from '../../node/stats/worker-deltas.ts';
import { cases, fc } from '../support/fast-check.ts';
import { thresholdOf } from '../support/results/scripted-run.ts';
import { CLEAN_HEALTH } from '../support/results/windows.ts';

const types = await loadNamedEndpointTypes(['sip', 'h323', 'sipp', 'http']);
const metrics = [...types.values()].flatMap((type) => type.metrics);
const GAUGES = ['sip_calls_active', 'h323_calls_active', 'sipp_calls_active', 'http_reqs_overdue', 'iterations_left'];

/** Each phase is long enough for the resolution of one second. Some calls start in it, and 3 s later some end. */
const PHASE_MS = 6000;
const HANG_UP_MS = 3000;
const PHASES = 4;
const END_MS = (PHASES + 1) * PHASE_MS;

const callSchema = fc
  .record({ group: fc.constantFrom('a', 'b'), first: fc.nat(PHASES - 1), phases: fc.nat(PHASES - 1), worker: fc.nat(59) })
  .map(({ first, phases, ...rest }) => ({
    ...rest,
    fromMs: (first + 1) * PHASE_MS - HANG_UP_MS / 2,
    toMs: Math.min(PHASES, first + 1 + phases) * PHASE_MS + HANG_UP_MS / 2,
  }));
type Call = typeof callSchema extends fc.Arbitrary<infer T> ? T : never;

/** The windows of each node have their own phase and length. */
const nodeSchema = fc.record({ workers: fc.integer({ min: 1, max: 3 }), offsetMs: fc.nat(999), driftMs: fc.integer({ min: -9, max: 9 }) });
type Node = typeof nodeSchema extends fc.Arbitrary<infer T> ? T : never;

function windowsOf(metric: string, calls: readonly Call[], nodes: readonly Node[]) {
  return nodes.flatMap(({ workers, offsetMs, driftMs }, nodeIndex) => {
    const recorders = Array.from({ length: workers }, () => createStatistics());
    const changes = calls
      .filter(({ worker }) => worker % nodes.length === nodeIndex)
      .flatMap((call) => [
        { ...call, atMs: call.fromMs, by: 1 },
        { ...call, atMs: call.toMs, by: -1 },
      ]);
    const durationMs = 1000 + driftMs;
    return Array.from({ length: END_MS / 1000 }, (_, index) => {
      const startMs = offsetMs + index * durationMs;
      for (const { group, worker, atMs, by } of changes)
        if (atMs >= startMs && atMs < startMs + durationMs) recorders[worker % workers]!.gauge(metric, { group }).add(by);
      const merged = mergeWorkerDeltas(recorders.map((recorder) => ({ ...recorder.snapshot(), load: [] })));
      return { node: `node-${nodeIndex}`, window: { number: index + 1, startMs, durationMs, ...merged, health: CLEAN_HEALTH } };
    });
  });
}

function aggregateOf(windows: ReturnType<typeof windowsOf>): Aggregate {
  const aggregate = createAggregate({ isWinner: () => true, metrics: () => metrics });
  for (const { node, window } of windows) addWindowToAggregate(aggregate, node, window);
  return aggregate;
}

const holds = (aggregate: Aggregate, line: string): boolean =>
  evaluateThresholds(aggregate, [thresholdOf(line)], { elapsedMs: END_MS, metrics })[0]?.state === 'pass';

const runs = fc.record({
  metric: fc.constantFrom(...GAUGES),
  calls: fc.array(callSchema, { minLength: 1, maxLength: 12 }),
  nodes: fc.array(nodeSchema, { minLength: 1, maxLength: 4 }),
  isReversed: fc.boolean(),
});

function levelsAt(calls: readonly Call[], timesMs: readonly number[]): number[] {
  return timesMs.map((atMs) => calls.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs).length);
}

it('reports the extremes of the swarm for any number of nodes and workers', async () => {
  const property = fc.property(runs, ({ metric, calls, nodes, isReversed }) => {
    const windows = windowsOf(metric, calls, nodes);
    const whole = aggregateOf(isReversed ? windows.toReversed() : windows);
    const peaksMs = Array.from({ length: PHASES }, (_, phase) => (phase + 1) * PHASE_MS);
    const peak = Math.max(...levelsAt(calls, peaksMs));
    expect(selectMetric(whole, metric, {})).toMatchObject({ value: 0, min: 0, max: peak });
    expect([`max>=${peak}`, `max==${peak}`, `max>${peak}`].map((text) => holds(whole, `${metric}: ${text}`))).toEqual([true, true, false]);

    const { group } = calls[0]!;
    const ofGroup = calls.filter((call) => call.group === group);
    expect(selectMetric(whole, metric, { group })).toMatchObject({ max: Math.max(...levelsAt(ofGroup, peaksMs)) });

    // A step of `size` or a stop condition sees only an interval, which here has the trough between two phases.
    const interval = aggregateOf(windows.filter(({ window }) => window.startMs >= 2 * PHASE_MS - 500 && window.startMs < 3 * PHASE_MS));
    const [before = 0, trough = 0, after = 0] = levelsAt(calls, [2 * PHASE_MS, 2.5 * PHASE_MS, 3 * PHASE_MS]);
    if (before > 0) expect(selectMetric(interval, metric, {})).toMatchObject({ min: trough, max: Math.max(before, after) });
  });
  await fc.assert(property, cases(150, 68));
});
