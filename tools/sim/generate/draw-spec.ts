// Derives a SimSpec from a seed: cluster size, clocks, machines, network, manifest and failures. The ranges favor
// coverage over realism: from two to thirty nodes, with missing machines, uneven machines and tight deadlines in a
// small fraction of seeds.

import { DEFAULT_TIMING } from '../../../node/core/config.ts';
import type { Manifest } from '../../../node/core/messages.ts';
import type { NodeLossPolicy, Plan } from '../../../node/plan/plan-types.ts';
import { DRIFT_MAX } from '../clock.ts';
import { createSimRandom, RANDOM_STREAM, type SimRandom } from '../random.ts';
import type { NetworkSpec, NodeSpec, SimSpec } from '../spec.ts';
import { ALL_FAULTS, drawFaults, HARMLESS_FAULTS } from './draw-faults.ts';
import { withOperations } from './draw-operations.ts';
import { drawPlan } from './draw-plan.ts';
import { drawSingleLoss } from './draw-single-loss.ts';
import { withVariants } from './draw-variants.ts';

interface ClusterSizes {
  readonly loadNodes: number;
  readonly witnesses: number;
  readonly late: number;
  readonly hasAbsentee: boolean;
}

function drawSizes(random: SimRandom, isFaultFree: boolean): ClusterSizes {
  const loadNodes = random.bernoulli(0.12) ? random.integer(2, 4) : Math.round(random.skewedLow(5, 30));
  const witnesses = random.pick([0, 0, 1, 1, 1, 2]);
  const late = isFaultFree || random.bernoulli(0.5) ? 0 : random.integer(1, 3);
  return { loadNodes, witnesses, late, hasAbsentee: !isFaultFree && random.bernoulli(0.03) };
}

function drawCapacity(random: SimRandom, plan: Plan, loadNodes: number): number {
  let cost = 0;
  for (const shard of plan.shards) cost += shard.costMillicores;
  const fairShare = cost / loadNodes;
  return Math.ceil(fairShare * random.between(2.2, 6) + 120);
}

type Role = 'load' | 'witness' | 'late';

function drawNode(random: SimRandom, index: number, id: string, role: Role, bornMs: number, capacity: number): NodeSpec {
  const isWitness = role === 'witness';
  const types = index > 1 && random.bernoulli(0.2) ? ['http', 'websocket'] : ['http', 'websocket', 'exec'];
  const region = index < 2 || random.bernoulli(0.6) ? 'eu' : 'us';
  const cores = isWitness ? 1 : random.integer(1, 16);
  return {
    index,
    id,
    role: isWitness ? 'witness' : 'load',
    voter: true,
    bornMs,
    clock: { offsetMs: Math.round(random.between(0, 1e7)), rate: 1 + random.between(-DRIFT_MAX, DRIFT_MAX) },
    capabilities: {
      types,
      cores,
      memoryMb: cores * 1024,
      capacityMillicores: isWitness ? 0 : Math.round(capacity * random.between(0.8, 1.5)),
      labels: { region },
    },
  };
}

/** Witnesses get later indexes, so that load nodes 0 and 1, which can run any shard, always exist. */
function drawNodes(random: SimRandom, plan: Plan, sizes: ClusterSizes, isFaultFree: boolean): NodeSpec[] {
  const capacity =
    isFaultFree || !random.bernoulli(0.03) ? drawCapacity(random, plan, sizes.loadNodes) * (sizes.loadNodes < 5 ? 3 : 1) : 10;
  const nodes: NodeSpec[] = [];
  const spreadMs = random.skewedLow(100, 4000);
  const bornMs = (): number => Math.round(random.between(0, spreadMs));
  for (let index = 0; index < sizes.loadNodes; index++) {
    const isAbsent = sizes.hasAbsentee && index === sizes.loadNodes - 1;
    nodes.push(
      drawNode(random, index, `n${String(index).padStart(2, '0')}`, 'load', isAbsent ? Number.POSITIVE_INFINITY : bornMs(), capacity),
    );
  }
  for (let index = 0; index < sizes.witnesses; index++) nodes.push(drawNode(random, nodes.length, `w${index}`, 'witness', bornMs(), 0));
  for (let index = 0; index < sizes.late; index++) {
    const lateMs = Math.round(random.bernoulli(0.2) ? bornMs() : random.between(5_000, 40_000));
    nodes.push(drawNode(random, nodes.length, `x${index}`, 'late', lateMs, capacity));
  }
  return nodes;
}

function drawNetwork(random: SimRandom, isFaultFree: boolean): NetworkSpec {
  const isClean = isFaultFree || random.bernoulli(0.3);
  return {
    loss: isClean ? 0 : random.skewedLow(0, 0.05),
    duplicates: isClean ? 0 : random.skewedLow(0, 0.03),
    overtaking: isClean ? 0 : random.skewedLow(0, 0.02),
    gossipLoss: isFaultFree ? 0.005 : random.skewedLow(0, 0.1),
    gossipLossJoining: isFaultFree ? 0.1 : random.between(0, 0.6),
    delayMsMin: random.skewedLow(0.2, 40),
    delayMsMax: random.skewedLow(41, 150),
  };
}

function drawManifest(random: SimRandom, seed: number, plan: Plan, isFaultFree: boolean): Manifest {
  const lossPolicy = random.between(0, 1);
  const onNodeLoss: NodeLossPolicy =
    lossPolicy < 0.65 ? { kind: 'reassign' } : lossPolicy < 0.85 ? { kind: 'tolerate', percent: random.integer(5, 60) } : { kind: 'fail' };
  const isTight = !isFaultFree && random.bernoulli(0.07);
  return {
    runId: `run-${seed}`,
    scenarioName: 'simulated',
    bundleHash: `bundle-${seed}`,
    planHash: plan.hash,
    targets: ['127.0.0.1:*'],
    onNodeLoss,
    onCoordinatorLoss: random.bernoulli(0.65) ? 'reelect' : 'terminate',
    wallMsMax: isTight ? random.integer(15_000, 60_000) : 300_000,
    setupMsMax: isTight ? random.integer(3_000, 15_000) : 60_000,
    submittedWallMs: 0,
  };
}

export function drawSpec(seed: number): SimSpec {
  const spec = drawOpenNetworkSpec(seed);
  return drawSingleLoss(spec) ?? withOperations(spec);
}

/** Draws a spec in which every node can dial every other, except during a fault. */
export const drawOpenNetworkSpec = (seed: number): SimSpec => withVariants(drawPlainSpec(seed));

/** Draws a spec with the default timing, every node eligible to vote, and no cost model. */
export function drawPlainSpec(seed: number): SimSpec {
  const random = createSimRandom(seed, RANDOM_STREAM.draw);
  const isFaultFree = random.bernoulli(0.2);
  const hasHarmlessFaults = isFaultFree && random.bernoulli(0.4);
  const plan = drawPlan(seed);
  const sizes = drawSizes(random, isFaultFree);
  const nodes = drawNodes(random, plan, sizes, isFaultFree);
  const healMs = Math.round(random.between(6_000, 25_000 + plan.durationMs));
  const failureRate = (p: number): number => (!isFaultFree && random.bernoulli(0.08) ? p : 0);
  return {
    seed,
    nodes,
    expectNodes: sizes.loadNodes,
    expectWitnesses: sizes.witnesses,
    timing: DEFAULT_TIMING,
    plan,
    manifest: drawManifest(random, seed, plan, isFaultFree),
    submitMs: Math.round(random.between(100, 6_000)),
    submitTo: random.integer(0, Math.min(sizes.loadNodes, 3) - 1),
    network: drawNetwork(random, isFaultFree),
    failureRates: {
      provisionFails: failureRate(0.3),
      prepareFails: failureRate(0.05),
      loadPlanFails: failureRate(0.05),
      teardownFails: failureRate(0.3),
    },
    faults:
      isFaultFree && !hasHarmlessFaults ? [] : drawFaults(seed, nodes.length, healMs, hasHarmlessFaults ? HARMLESS_FAULTS : ALL_FAULTS),
    healMs,
    isFaultFree: isFaultFree && !hasHarmlessFaults,
    isHarmless: isFaultFree,
  };
}
