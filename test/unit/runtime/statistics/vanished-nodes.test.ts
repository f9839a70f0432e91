// Tests the final state of a node that was never declared down.

import { expect, it } from 'vitest';
import { swarmNow } from '../../../../node/core/state.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/aggregate/aggregate.ts';
import type { LoadedRun } from '../../../../node/runtime/load-run.ts';
import { summaryFacts } from '../../../../node/runtime/statistics/run-facts.ts';
import { scenarioOf } from '../../../../tools/sim/final-report.ts';
import { runSeed } from '../../../../tools/sim/run-seed.ts';
import { faultFreeSpec } from '../../../sim/fault-free-spec.ts';
import { makeWindow } from '../../../support/results/windows.ts';

it('lists a silent node as lost unless it has finished', () => {
  const spec = faultFreeSpec();
  const { plan, manifest } = spec;
  const run = { manifest, plan, scenario: scenarioOf(plan), bundle: { tags: {} }, types: [] } as unknown as LoadedRun;
  let lost: string[] = [];
  runSeed(spec.seed, {
    spec,
    watch: () => ({
      judges(coordinator) {
        const done = new Map([...coordinator.state!.facts.done].filter(([node]) => node === 'n03'));
        const state = { ...coordinator.state!, facts: { ...coordinator.state!.facts, done } };
        const aggregate = createAggregate({ isWinner: () => true });
        for (const [node, silentMs] of Object.entries({ n01: 12_000, n02: 1000, n03: 12_000 }))
          addWindowToAggregate(aggregate, node, makeWindow({ number: 1, startMs: swarmNow(state) - silentMs }));
        const rest = { version: '', wallMs: 0, endMessage: '', missing: [], notes: [], lostAtMs: new Map(), files: [] };
        lost = summaryFacts({ state, run, aggregate, end: 'completed', ...rest }).nodes.flatMap((each) =>
          each.state === 'lost' ? each.node : [],
        );
      },
    }),
  });
  expect(lost).toEqual(['n01']);
});
