// Tests the facts that the verdict gets from a coordinator, by varying the final state of one simulated run.

import { beforeAll, expect, it } from 'vitest';
import { type NodeState, swarmNow } from '../../../../node/core/state.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import type { LoadedRun } from '../../../../node/runtime/load-run.ts';
import {
  createPlannedAt,
  loadEndMs,
  type RunFactsInit,
  silentVotersOf,
  summaryFacts,
} from '../../../../node/runtime/statistics/run-facts.ts';
import { scenarioOf } from '../../../../tools/sim/final-report.ts';
import { runSeed } from '../../../../tools/sim/run-seed.ts';
import { faultFreeSpec } from '../../../sim/fault-free-spec.ts';
import { makeWindow } from '../../../support/results/windows.ts';

const spec = faultFreeSpec();
const run = {
  manifest: spec.manifest,
  plan: spec.plan,
  scenario: scenarioOf(spec.plan),
  bundle: { tags: {} },
  types: [],
} as unknown as LoadedRun;
let state: NodeState;

beforeAll(() => {
  runSeed(spec.seed, {
    spec,
    watch: () => ({
      judges(coordinator) {
        // The simulation goes on to seal the run, and changes these parts in place.
        const { facts, chain } = coordinator.state!;
        state = { ...coordinator.state!, ...structuredClone({ facts, chain }) };
      },
    }),
  });
});

const emptyAggregate = () => createAggregate({ isWinner: () => true });
const stateWith = (facts: object, chain: object = {}): NodeState => ({
  ...state,
  facts: { ...state.facts, ...facts },
  chain: { ...state.chain, ...chain },
});
const runWith = (scenario: object, bundle: object = {}): LoadedRun => ({
  ...run,
  scenario: { ...run.scenario, ...scenario },
  bundle: { ...run.bundle, ...bundle },
});
const drainedAfter = (elapsedMs: number): NodeState =>
  stateWith({}, { t0SwarmMs: 1000, decisions: [{ kind: 'phase', body: { phase: 'draining', atSwarmMs: 1000 + elapsedMs } }] });

function factsOf(changes: Partial<RunFactsInit>) {
  const rest = { version: '', wallMs: 0, endMessage: '', missing: [], notes: [], lostAtMs: new Map(), files: [] };
  return summaryFacts({ state, run, aggregate: emptyAggregate(), end: 'completed', ...rest, ...changes });
}

it('lists a node that is silent for more than 5 s as lost unless it has finished', () => {
  const done = new Map([...state.facts.done].filter(([node]) => node === 'n03'));
  const aggregate = emptyAggregate();
  for (const [node, silentMs] of Object.entries({ n01: 5001, n02: 4999, n03: 12_000 }))
    addWindowToAggregate(aggregate, node, makeWindow({ number: 1, startMs: swarmNow(state) - silentMs }));
  const { nodes } = factsOf({ state: stateWith({ done }), aggregate });
  expect(nodes.flatMap((each) => (each.state === 'lost' ? each.node : []))).toEqual(['n01']);
});

it.each([
  [['down'], 'lost'],
  [['silent'], 'lost'],
  [['down', 'leaving'], 'left'],
  [['bye'], 'left'],
  [['bye', 'done'], 'finished'],
])('lists a node with the signs %j as %s', (signs, expected) => {
  const entriesOf = (sign: string) => new Map(signs.includes(sign) ? [['n01', {}]] : []);
  const changed = stateWith(
    { done: entriesOf('done'), leaving: entriesOf('leaving'), byes: entriesOf('bye') },
    { down: entriesOf('down') },
  );
  const { nodes } = factsOf({ state: changed, silentVoters: [...entriesOf('silent').keys()] });
  expect(nodes.find(({ node }) => node === 'n01')?.state).toBe(expected);
});

it.each([
  ['running', ['late', 'never']],
  ['sealed', []],
])('in the phase %s, finds the silent voters %j', (phase, silent) => {
  const voters = new Set([state.config.self, 'recent', 'late', 'never']);
  const leader = { sinceMs: 0, ackedMs: new Map(Object.entries({ recent: 5000, late: 4999 })) } as never;
  expect(silentVotersOf({ ...stateWith({}, { phase, voters }), leader, nowMs: 10_000 })).toEqual(silent);
});

it.each([undefined, true])('passes on that strict taint is %s', (isTaintStrict) => {
  expect(factsOf({ run: runWith({}, { isTaintStrict }) }).isTaintStrict).toBe(isTaintStrict);
});

it('passes on what the scenario declares', () => {
  const declared = { warmUpMs: 3000, thresholds: [{ metric: 'checks' }], defaultThresholds: [{ name: 'downtime' }] };
  const streams = { response: 'may-end' };
  const scenario = { ...declared, groups: [{ ...run.scenario.groups[0], streams }], tags: { build: 'file', team: 'shop' } };
  const facts = factsOf({ run: runWith(scenario, { scenarioFile: 'test.mts', tags: { build: 'flag' } }) });
  expect(facts).toMatchObject({ ...declared, groups: [{ streams }], isScript: true, tags: { build: 'flag', team: 'shop' } });
});

it.each([
  ['completed', 1000, 7, 4],
  ['stopped', 2000, 3, 3],
  ['stopped', 2001, 7, 4],
] as const)('a run that %s after %i ms had %i sessions due, and %i at once', (end, elapsedMs, sessionsDue, activePeakPlanned) => {
  const segments = [3, 0, 4].map((level, second) => ({
    fromMs: second * 1000,
    toMs: (second + 1) * 1000,
    fromLevel: level,
    toLevel: level,
  }));
  const group = run.scenario.groups[0]!;
  const facts = factsOf({
    end,
    state: drainedAfter(elapsedMs),
    run: runWith({ groups: [{ ...group, load: { ...group.load, segments } }] }),
  });
  expect(facts).toMatchObject({ endSwarmMs: 1000 + elapsedMs, groups: [{ sessionsDue, activePeakPlanned }] });
});

it('plans load only between the start and the drain', () => {
  const plannedAt = createPlannedAt(drainedAfter(2000), run);
  expect([-1, 0, 1999, 2000].map((atMs) => plannedAt(run.scenario.groups[0]!.name, atMs) > 0)).toEqual([false, true, true, false]);
});

it('ends the load with the last lease if no coordinator drained it', () => {
  const config = { timing: { ownerLeaseMs: 5000 } };
  const orphan = { chain: { decisions: [] }, config, orphanSinceMs: 1000, clock: { offsetMs: 10 } };
  expect([2000, 9000].map((nowMs) => loadEndMs({ ...orphan, nowMs } as never))).toEqual([2010, 6010]);
});

it('adds up the teardown failures of members only', () => {
  const done = new Map(['n01', 'n02', 'stranger'].map((node) => [node, { teardownFailures: 2 }]));
  expect(factsOf({ state: stateWith({ done }) }).teardownFailures).toBe(4);
});

it("counts only the generator's contract errors as violations", () => {
  const kinds = [
    ['generator', 'contract-broken'],
    ['generator', 'simulator-crashed'],
    ['generator', 'too-large'],
    ['target', 'contract-broken'],
  ] as const;
  const errors = kinds.map(([side, cause], index) => ({ side, cause, group: 'users', count: 10 ** index, example: '' }));
  const aggregate = emptyAggregate();
  addWindowToAggregate(aggregate, 'n01', makeWindow({ number: 1, errors }));
  expect(factsOf({ aggregate }).contractBreaks).toBe(11);
});

it.each([
  ['stopped', {}, true],
  ['completed', {}, undefined],
  ['stopped', { endReason: 'node-lost' }, undefined],
  ['stopped', { down: new Set(spec.nodes.map(({ id }) => id)) }, undefined],
] as const)('marks a report as partial only if its node leaves a run that the others can finish (%#)', (end, chain, isPartial) => {
  expect(factsOf({ end, state: stateWith({}, chain) }).isPartial).toBe(isPartial);
});
