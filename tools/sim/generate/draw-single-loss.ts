// Draws a run under `reelect` in a network with NAT or firewalls, which loses exactly one node, most often the seed. A
// new node then joins through the other members, and the operator sends commands through one of them.

import { timingFor } from '../../../node/core/config.ts';
import { createSimRandom, RANDOM_STREAM, type SimRandom } from '../random.ts';
import type { FaultKind, FaultSpec, NodeSpec, SimSpec } from '../spec.ts';

export const LAYOUTS = ['open', 'one-to-one-nat', 'seed-port-only', 'some-ports', 'shared-nats', 'random-pairs'] as const;

export interface SingleLoss {
  readonly layout: (typeof LAYOUTS)[number];
  readonly seeds: number;
  readonly loadNodes: number;
  /** A node index. The seeds come first. */
  readonly lost: number;
  readonly kind: Extract<FaultKind, 'crash-for-good' | 'signal-leave'>;
  readonly isStopped: boolean;
}

const SHARE_OF_SEEDS = 0.08;
/** The load has started by this time, even after a setup and a survey with failures. */
const LOSS_MS = 25_000;
/** By this time, a successor has been elected and has admitted the new node. */
const STOP_MS = LOSS_MS + 25_000;
const DURATION_MS = STOP_MS + 5000;

/** Returns the restrictions on inbound connections, by node. The first seed has none. */
function drawFirewalls(random: SimRandom, layout: SingleLoss['layout'], indexes: readonly number[]): Partial<NodeSpec>[] {
  const sites = indexes.map((index) => (index === 0 ? 0 : random.integer(1, 3)));
  const drawByLayout: Record<SingleLoss['layout'], (index: number) => Partial<NodeSpec>> = {
    open: () => ({}),
    'one-to-one-nat': () => ({ learnsAddressMs: random.between(50, 1500) }),
    'seed-port-only': () => ({ closedTo: indexes }),
    'some-ports': () => (random.bernoulli(0.3) ? {} : { closedTo: indexes }),
    'shared-nats': (index) => ({ closedTo: indexes.filter((other) => sites[other] !== sites[index]) }),
    'random-pairs': () => ({ closedTo: indexes.filter(() => random.bernoulli(0.4)) }),
  };
  return indexes.map((index) => (index === 0 ? {} : drawByLayout[layout](index)));
}

/** Takes the plan and the delays from `base`, and replaces its nodes and faults. */
export function singleLossSpec(base: SimSpec, loss: SingleLoss, random = createSimRandom(base.seed, RANDOM_STREAM.singleLoss)): SimSpec {
  const { seeds, loadNodes, lost } = loss;
  const indexes = Array.from({ length: seeds + loadNodes }, (_, index) => index);
  const { clock, capabilities } = base.nodes[0]!;
  const capacityMillicores = base.plan.shards.reduce((sum, shard) => sum + shard.costMillicores, 0);
  const drawNode = (index: number): NodeSpec => ({
    index,
    id: `${index < seeds ? 'w' : 'n'}${index}`,
    role: index < seeds ? 'witness' : 'load',
    voter: true,
    bornMs: index === 0 ? 0 : random.integer(1, 2000),
    clock: { ...clock, offsetMs: random.integer(0, 1e7) },
    capabilities: { ...capabilities, capacityMillicores: index < seeds ? 0 : capacityMillicores },
  });
  const originals = drawFirewalls(random, loss.layout, indexes).map((firewall, index) => ({ ...drawNode(index), ...firewall }));
  const survivors = indexes.filter((index) => index !== lost);
  const joiner = { ...drawNode(indexes.length), bornMs: LOSS_MS + random.integer(500, 12_000), ticketSeeds: survivors };
  const faults: FaultSpec[] = [
    { kind: loss.kind, atMs: LOSS_MS, target: lost, durationMs: 0, amount: 0 },
    { kind: 'scale-order', atMs: LOSS_MS + random.integer(0, 10_000), target: random.pick(survivors), durationMs: 0, amount: 1 },
  ];
  if (loss.isStopped) faults.push({ kind: 'stop-order', atMs: STOP_MS, target: random.pick(survivors), durationMs: 0, amount: 0 });
  const policies = { onNodeLoss: { kind: 'reassign' }, onCoordinatorLoss: 'reelect' } as const;
  return {
    seed: base.seed,
    nodes: [...originals, joiner],
    expectNodes: loadNodes,
    expectWitnesses: seeds,
    timing: timingFor({ expectNodes: loadNodes }),
    plan: { ...base.plan, shards: base.plan.shards.map((shard) => ({ ...shard, stopMs: DURATION_MS })), durationMs: DURATION_MS },
    manifest: { ...base.manifest, ...policies, wallMsMax: 300_000, setupMsMax: 60_000 },
    submitMs: 100,
    submitTo: 0,
    network: { ...base.network, loss: 0, gossipLoss: 0.005, gossipLossJoining: 0.1 },
    ticketSeeds: [0],
    failureRates: { provisionFails: 0, prepareFails: 0, loadPlanFails: 0, teardownFails: 0 },
    faults,
    healMs: faults.at(-1)!.atMs + 1,
    isFaultFree: false,
    isHarmless: false,
    onlyLoss: lost,
  };
}

/** Returns null for most seeds. */
export function drawSingleLoss(base: SimSpec): SimSpec | null {
  const random = createSimRandom(base.seed, RANDOM_STREAM.singleLoss);
  if (!random.bernoulli(SHARE_OF_SEEDS)) return null;
  const seeds = random.pick([1, 1, 1, 2, 3]);
  const loadNodes = random.integer(1, 9);
  const lost = random.bernoulli(0.6) ? 0 : random.integer(1, seeds + loadNodes - 1);
  const kind = random.bernoulli(0.6) ? 'crash-for-good' : 'signal-leave';
  return singleLossSpec(base, { layout: random.pick(LAYOUTS), seeds, loadNodes, lost, kind, isStopped: random.bernoulli(0.4) }, random);
}
