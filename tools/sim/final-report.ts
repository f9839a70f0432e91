// Builds the report of a simulated run with the product's own code, from the evaluating node's log state and counted
// windows, and from a scenario that expands to the seed's random plan.

import type { Plan } from '../../node/plan/plan-types.ts';
import type { ValidGroup, ValidScenario } from '../../node/plan/scenario-types.ts';
import { type Aggregate, addWindowToAggregate, createAggregate } from '../../node/results/measure/aggregate.ts';
import type { Summary } from '../../node/results/schemas/summary-types.ts';
import { summarize } from '../../node/results/summarize.ts';
import type { LoadedRun } from '../../node/runtime/load-run.ts';
import { isClaimWinner } from '../../node/runtime/statistics/claim-winner.ts';
import { summaryFacts } from '../../node/runtime/statistics/run-facts.ts';
import type { EvaluateEffect } from './checkers/checker.ts';
import { addRange } from './disk.ts';
import { groupName, loadWindows, skipHistory } from './load-windows.ts';
import type { SimNode, SimWorld } from './world.ts';

/** Builds a minimal scenario with only what a report needs: each group's endpoint count and time range. */
export function scenarioOf(plan: Plan): ValidScenario {
  const groups = new Map<number, ValidGroup>();
  for (const { kind, groupIndex, type, startMs, stopMs, count, stripes } of plan.shards) {
    if (kind !== 'endpoints' || groups.has(groupIndex)) continue;
    const level = count * stripes;
    const leadIn = startMs > 0 ? [{ fromMs: 0, toMs: startMs, fromLevel: 0, toLevel: 0 }] : [];
    const segments = [...leadIn, { fromMs: startMs, toMs: stopMs, fromLevel: level, toLevel: level }];
    const load = { unit: 'endpoints' as const, arrivals: 'even' as const, segments };
    groups.set(groupIndex, {
      name: groupName(groupIndex),
      index: groupIndex,
      type,
      load,
      stay: null,
      pause: null,
    } as unknown as ValidGroup);
  }
  return {
    name: 'simulated',
    seed: 1,
    tags: {},
    groups: [...groups.values()],
    thresholds: [],
    secrets: { values: [] },
  } as unknown as ValidScenario;
}

function aggregateAt(world: SimWorld, evaluator: SimNode): Aggregate {
  const aggregate = createAggregate({ isWinner: (claimId, node) => isClaimWinner(evaluator.state!, claimId, node) });
  for (const [id, { intervals }] of evaluator.disk.counted) {
    const node = world.nodeById.get(id);
    if (node === undefined || intervals.length === 0) continue;
    const windowOf = loadWindows(world, node);
    for (const { first, last } of intervals) {
      for (let number = skipHistory(world, node, first); number <= last; number = skipHistory(world, node, number + 1))
        addWindowToAggregate(aggregate, id, windowOf(number));
    }
    // Of the synthetic windows, only the numbers that the evaluator has counted enter the report.
    const numbers = aggregate.nodes.get(id)?.numbers;
    if (numbers !== undefined && world.history !== undefined) for (const range of intervals) addRange(numbers, range);
  }
  return aggregate;
}

/** Returns the summary that the coordinator would write now. */
export function finalReport(world: SimWorld, evaluator: SimNode, { reason, message, missing }: EvaluateEffect): Summary {
  const { plan, manifest } = world.spec;
  const run = { manifest, plan, scenario: scenarioOf(plan), bundle: { tags: {}, variables: {} }, types: [] } as unknown as LoadedRun;
  const aggregate = aggregateAt(world, evaluator);
  const endInfo = { version: 'sim', wallMs: 0, end: reason, endMessage: message };
  const { lostAtMs } = evaluator.ghost;
  const summaryInput = summaryFacts({ state: evaluator.state!, run, aggregate, ...endInfo, missing, notes: [], lostAtMs, files: [] });
  const summary = summarize(aggregate, summaryInput);
  return world.sabotage.summary?.(summary) ?? summary;
}
