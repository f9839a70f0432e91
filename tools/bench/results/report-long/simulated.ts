// Simulates the control plane of the long run. The simulator runs a seed and seven load nodes for the whole duration
// with the real protocol: forming, claims, clock drift, and the permanent loss of a node near the end with the takeover
// of its shards. Each of the seven is then copied many times, with the same window times and load, so the protocol of
// 700 nodes is not simulated.

import { createHash } from 'node:crypto';
import type { NodeId } from '../../../../node/core/messages.ts';
import type { NodeState } from '../../../../node/core/state.ts';
import type { Shard } from '../../../../node/plan/plan-types.ts';
import type { EvaluationInput } from '../../../../node/runtime/statistics/collector.ts';
import type { Window } from '../../../../node/stats/stats-types.ts';
import { countedNumbers } from '../../../sim/disk.ts';
import { drawPlainSpec } from '../../../sim/generate/draw-spec.ts';
import { loadWindows } from '../../../sim/load-windows.ts';
import { runSeed } from '../../../sim/run-seed.ts';
import type { NodeSpec, SimSpec } from '../../../sim/spec.ts';
import type { SimNode, SimWorld } from '../../../sim/world.ts';

export const SIMULATED_NODES = 7;
const SHARDS = 4 * SIMULATED_NODES;
const SHARD_ENDPOINTS = 25;
const REGIONS = ['eu-west', 'us-east', 'us-west', 'ap-south'];

export interface SimulatedRun extends Pick<SimSpec, 'plan' | 'manifest'> {
  /** The coordinator's state when it evaluated the run. */
  readonly state: NodeState;
  readonly end: EvaluationInput;
  readonly lostAtMs: ReadonlyMap<NodeId, number>;
  /** Windows in time order, without series, each with the nodes that send it. */
  readonly windows: readonly { readonly window: Window; readonly nodes: readonly NodeId[] }[];
}

function nodeSpec(index: number): NodeSpec {
  const isSeed = index === SIMULATED_NODES;
  return {
    index,
    id: isSeed ? 'seed' : `n${index}`,
    role: isSeed ? 'witness' : 'load',
    voter: isSeed,
    bornMs: isSeed ? 0 : 130 * (index + 1),
    clock: { offsetMs: 0, rate: 1 + (index - SIMULATED_NODES) * 1e-5 },
    capabilities: { types: ['http'], cores: 2, memoryMb: 4096, capacityMillicores: isSeed ? 0 : 2000, labels: {} },
  };
}

function specOf(durationMs: number): SimSpec {
  const drawn = drawPlainSpec(1);
  const shards = Array.from(
    { length: SHARDS },
    (_, id): Shard => ({
      id,
      kind: 'endpoints',
      type: 'http',
      groupIndex: 0,
      stripe: id,
      stripes: SHARDS,
      meetingFirst: 0,
      meetingCount: 0,
      count: SHARD_ENDPOINTS,
      activeMax: SHARD_ENDPOINTS,
      costMillicores: 200,
      startMs: 0,
      stopMs: durationMs,
      needsMeetings: false,
      constraints: {},
    }),
  );
  const endpointCount = SHARDS * SHARD_ENDPOINTS;
  const lossMs = durationMs - 20_000;
  return {
    ...drawn,
    isLedBySeed: true,
    nodes: Array.from({ length: SIMULATED_NODES + 1 }, (_, index) => nodeSpec(index)),
    expectNodes: SIMULATED_NODES,
    expectWitnesses: 1,
    plan: { ...drawn.plan, shards, meetingCount: 0, endpointCount, activeMax: endpointCount, durationMs },
    manifest: { ...drawn.manifest, onNodeLoss: { kind: 'reassign' }, wallMsMax: durationMs + 300_000, setupMsMax: 60_000 },
    network: { ...drawn.network, loss: 0 },
    failureRates: { provisionFails: 0, prepareFails: 0, loadPlanFails: 0, teardownFails: 0 },
    faults: [{ kind: 'crash-for-good', atMs: lossMs, durationMs: 0, target: 3, amount: 0 }],
    healMs: lossMs + 1000,
    isFaultFree: false,
    isHarmless: false,
  };
}

function runSimulation(spec: SimSpec): { world: SimWorld; judge: SimNode; state: NodeState; end: EvaluationInput } {
  let evaluated: ReturnType<typeof runSimulation> | undefined;
  const { failure } = runSeed(spec.seed, {
    spec,
    sabotage: {
      // Only observes the effects.
      effects(effects, _event, evaluator, world) {
        const end = effects.start.find((start) => start.what === 'evaluate');
        if (end !== undefined) evaluated = { world, judge: evaluator, state: evaluator.state!, end };
        return effects;
      },
    },
  });
  if (failure !== null || evaluated?.end.reason !== 'completed')
    throw new Error(`the simulated run failed: ${(failure ?? evaluated?.end)?.message}`);
  return evaluated;
}

export function simulate(copies: number, seconds: number): SimulatedRun {
  const spec = specOf(seconds * 1000);
  const { world, judge: evaluator, state, end } = runSimulation(spec);
  // The same length as real node IDs.
  const idOf = (name: string): NodeId => createHash('sha256').update(name).digest('hex').slice(0, 52);
  const copiesOf = (node: NodeId): NodeId[] =>
    node === 'seed' ? [node] : Array.from({ length: copies }, (_, copy) => idOf(`${node} ${copy}`));
  const replicate = <T>(byNode: ReadonlyMap<NodeId, T>, change = (value: T, _node: NodeId, _copy: number): T => value): Map<NodeId, T> =>
    new Map([...byNode].flatMap(([node, value]) => copiesOf(node).map((id, copy) => [id, change(value, id, copy)] as const)));
  const withRegion = <T extends Pick<NodeSpec, 'capabilities'>>(member: T, copy: number): T => ({
    ...member,
    capabilities: { ...member.capabilities, labels: { region: REGIONS[copy % REGIONS.length]! } },
  });
  const roster = replicate(state.chain.roster, (member, node, copy) => ({ ...withRegion(member, copy), node }));
  const hellos = replicate(state.facts.hellos, (hello, _node, copy) => ({ ...hello, body: withRegion(hello.body, copy) }));
  const windows = world.nodes.flatMap((node) => {
    const [windowOf, nodes] = [loadWindows(world, node), copiesOf(node.id)];
    return [...countedNumbers(evaluator.disk, node.id)].map((number) => ({ window: windowOf(number), nodes }));
  });
  return {
    plan: { ...spec.plan, shards: spec.plan.shards.map((shard) => ({ ...shard, count: shard.count * copies })) },
    manifest: spec.manifest,
    state: {
      ...state,
      chain: { ...state.chain, phase: 'running', roster, down: new Set([...state.chain.down.keys()].flatMap(copiesOf)) },
      // Copies share their claims. With no known author, all their windows count.
      facts: { ...state.facts, hellos, done: replicate(state.facts.done), claims: new Map() },
    },
    end: { ...end, missing: end.missing.flatMap((gap) => copiesOf(gap.node).map((node) => ({ ...gap, node }))) },
    lostAtMs: replicate(evaluator.ghost.lostAtMs),
    windows: windows.sort((left, right) => left.window.startMs - right.window.startMs),
  };
}
