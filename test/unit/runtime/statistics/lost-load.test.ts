// Tests which sessions of a lost node count as not resumed, from the part of the log that the statistics thread has.

import { expect, it } from 'vitest';
import { swarmNow } from '../../../../node/core/state.ts';
import { createAggregate, isWinner } from '../../../../node/results/measure/aggregate.ts';
import { lostLoadOf } from '../../../../node/runtime/statistics/lost-load.ts';
import { nodeFacts } from '../../../../node/runtime/statistics/run-facts.ts';
import { logSnapshotOf } from '../../../../node/runtime/statistics/statistics-messages.ts';
import { scenarioOf } from '../../../../tools/sim/final-report.ts';
import { runSeed } from '../../../../tools/sim/run-seed.ts';
import { fault, faultFreeSpec } from '../../../sim/fault-free-spec.ts';

it('counts sessions as resumed once the new owners of their shards have reported them', () => {
  const spec = faultFreeSpec({ faults: [fault('spot-notice', 10_000, 3, 1, 2000)], healMs: 40_000 });
  const run = { plan: spec.plan, scenario: scenarioOf(spec.plan) };
  const counts: number[] = [];
  runSeed(spec.seed, {
    spec,
    watch: () => ({
      judges(coordinator) {
        const state = coordinator.state!;
        const aggregate = createAggregate({ isWinner: () => true });
        const lostNodes = nodeFacts({ state, aggregate, lostAtMs: new Map() }).filter((node) => node.state === 'lost');
        const init = { state: logSnapshotOf(state), run, aggregate, scales: [], lostNodes, endSwarmMs: swarmNow(state) };
        const countNotResumed = (): number =>
          run.scenario.groups.reduce((sum, group) => sum + (lostLoadOf(init, group).lostLoad?.sessionsNotResumed ?? 0), 0);
        counts.push(countNotResumed());
        for (const [claimId, holder] of state.assignmentState!.holders) isWinner(aggregate, claimId, holder);
        counts.push(countNotResumed());
      },
    }),
  });
  expect(counts[0]).toBeGreaterThan(0);
  expect(counts[1]).toBe(0);
});

it('does not count the shards that a node had yielded before it was lost', () => {
  const base = faultFreeSpec({ faults: [fault('scale-order', 16_000, 1, 0, 3), fault('crash-for-good', 20_000, 1)], healMs: 40_000 });
  const nodes = base.nodes.map((node) => (node.index < 3 ? node : { ...node, bornMs: 10_000 }));
  const spec = { ...base, nodes, expectNodes: 3 };
  const run = { plan: spec.plan, scenario: scenarioOf(spec.plan) };
  const counts = { yielded: 0, all: 0, withoutYielded: 0 };
  runSeed(spec.seed, {
    spec,
    watch: () => ({
      judges(coordinator) {
        const state = coordinator.state!;
        const aggregate = createAggregate({ isWinner: () => true });
        const lostNodes = nodeFacts({ state, aggregate, lostAtMs: new Map() }).filter(({ node }) => node === nodes[1]!.id);
        const countLost = (holders: Map<string, string>): number => {
          const snapshot = { ...state, assignmentState: { ...state.assignmentState!, holders } };
          const init = { state: snapshot, run, aggregate, scales: [], lostNodes, endSwarmMs: swarmNow(state) };
          return run.scenario.groups.reduce((sum, group) => sum + (lostLoadOf(init, group).lostLoad?.endpoints ?? 0), 0);
        };
        const { holders } = state.assignmentState!;
        const kept = new Map(holders.entries().filter(([key]) => !state.facts.yields.has(`${key}/${nodes[1]!.id}`)));
        Object.assign(counts, { yielded: holders.size - kept.size, all: countLost(holders), withoutYielded: countLost(kept) });
      },
    }),
  });
  expect(Math.min(counts.yielded, counts.all)).toBeGreaterThan(0);
  expect(counts.all).toBe(counts.withoutYielded);
});
