// Varies a drawn spec to exercise the committee and the start: other coordinator timeouts, non-voting nodes, a minimum
// node count, the large-swarm protocol, and one of three fault schedules with a known outcome.

import { COORDINATOR_TIMEOUT_MS, timingFor } from '../../node/core/config.ts';
import { type Chance, createChance, PURPOSE } from './chance.ts';
import { drawCosts } from './costs.ts';
import { ALL, drawFaults } from './draw-faults.ts';
import { type FaultKind, type FaultSpec, founderOf, type NodeSpec, type SimSpec, type Target } from './spec.ts';

/** In a seed without faults, every node has joined and the committee is in place by this time. */
const FORMED_MS = 20_000;
/** The default would keep a coordinator ticking for ten minutes in every seed that loses its observer. */
const OBSERVER_WAIT_MS = 40_000;
/** With more than 50 expected nodes, a swarm of any actual size uses the large-swarm protocol. */
const LARGE_EXPECT_NODES = 60;

const fault = (kind: FaultKind, atMs: number, target: Target, durationMs: number): FaultSpec => ({
  kind,
  atMs: Math.round(atMs),
  target,
  durationMs: Math.round(durationMs),
  amount: 0,
});

function withTiming(chance: Chance, spec: SimSpec): SimSpec {
  const { min, default: usual } = COORDINATOR_TIMEOUT_MS;
  // Short timeouts let leases expire during the faults of a short run.
  const coordinatorTimeoutMs = chance.yes(0.5) ? usual : Math.round(chance.mostlyLow(min, 1.5 * usual));
  const timing = { ...timingFor({ expectNodes: spec.expectNodes, coordinatorTimeoutMs }), observerWaitMs: OBSERVER_WAIT_MS };
  return { ...spec, timing };
}

function withMinNodes(chance: Chance, spec: SimSpec): SimSpec {
  const present = spec.nodes.filter(({ role, bornMs }) => role === 'load' && bornMs < 5000).length;
  const expectNodes = chance.yes(0.6) ? LARGE_EXPECT_NODES : spec.expectNodes + chance.whole(0, 3);
  return { ...spec, expectNodes, minNodes: chance.whole(1, Math.max(1, Math.min(present, spec.expectNodes))) };
}

function withSpares(chance: Chance, spec: SimSpec): SimSpec {
  const isSpare = ({ id, role }: NodeSpec): boolean => role === 'load' && id !== founderOf(spec) && chance.yes(0.6);
  return { ...spec, nodes: spec.nodes.map((node) => (isSpare(node) ? { ...node, voter: false } : node)) };
}

/** The founder hands over to dedicated voters. In a seed without other faults, it then disconnects for up to a minute. */
function withObserver(chance: Chance, spec: SimSpec): SimSpec {
  const first = spec.nodes[0]!;
  const nodes = [...spec.nodes];
  const expectWitnesses = 1 + chance.pick([3, 3, 5]);
  for (let count = spec.expectWitnesses; count < expectWitnesses; count++) {
    const capabilities = { ...first.capabilities, capacityMillicores: 0 };
    const clock = { ...first.clock, offsetMs: chance.whole(0, 1e7) };
    nodes.push({ ...first, index: nodes.length, id: `w${count}`, role: 'witness', bornMs: chance.whole(0, 4000), clock, capabilities });
  }
  const observer = nodes.find(({ role }) => role === 'witness')!;
  nodes[observer.index] = { ...observer, voter: false };
  const observed = { ...spec, nodes, expectWitnesses };
  if (!spec.isHarmless) return { ...observed, faults: drawFaults(spec.seed, nodes.length, spec.healMs, ALL) };
  const away = fault(chance.pick(['sigstop', 'isolate']), chance.between(FORMED_MS, 30_000), observer.index, chance.between(1000, 60_000));
  return { ...observed, faults: [away], healMs: away.atMs + away.durationMs, isFaultFree: false };
}

/** The coordinator is paused or isolated for at most the coordinator timeout, which must have no effect on the run. */
function withStall(chance: Chance, spec: SimSpec): SimSpec {
  const durationMs = spec.timing.coordinatorTimeoutMs * (chance.yes(0.3) ? 1 : chance.between(0.1, 1));
  const atMs = chance.between(2000, 10_000 + spec.plan.durationMs);
  const stall = fault(chance.pick(['sigstop', 'outage']), atMs, 'coordinator', durationMs);
  const manifest = { ...spec.manifest, onCoordinatorLoss: chance.yes(0.7) ? ('terminate' as const) : ('reelect' as const) };
  return { ...spec, manifest, faults: [stall], healMs: stall.atMs + stall.durationMs, isFaultFree: false };
}

/** Each original node is lost in turn, after its replacement has joined. The first node is lost last, because joiners dial it. */
function withTurnover(chance: Chance, spec: SimSpec): SimSpec {
  const { ownerLeaseMs, leaseMs } = spec.timing;
  // A successor must be elected, find a voter silent for an owner lease, and replace it.
  const gapMs = ownerLeaseMs + 4 * leaseMs;
  const count = chance.whole(3, 5);
  const first = spec.nodes[0]!;
  const capacityMillicores = spec.plan.shards.reduce((sum, shard) => sum + shard.costMillicores, 0);
  const nodes = Array.from({ length: 2 * count }, (_, index): NodeSpec => {
    const isOriginal = index < count;
    return {
      ...first,
      index,
      id: `${isOriginal ? 'n' : 'x'}${index}`,
      bornMs: isOriginal ? chance.whole(0, 2000) : FORMED_MS + (index - count) * gapMs - chance.whole(4000, 8000),
      clock: { ...first.clock, offsetMs: chance.whole(0, 1e7) },
      capabilities: { ...first.capabilities, capacityMillicores },
    };
  });
  const faults = Array.from({ length: count }, (_, turn) => fault('crash-for-good', FORMED_MS + turn * gapMs, count - 1 - turn, 0));
  const healMs = faults.at(-1)!.atMs + 1;
  const durationMs = healMs + 2 * gapMs;
  const shards = spec.plan.shards.map((shard) => ({ ...shard, stopMs: durationMs }));
  return {
    ...spec,
    nodes,
    expectNodes: count,
    expectWitnesses: 0,
    minNodes: count,
    plan: { ...spec.plan, shards, durationMs },
    manifest: { ...spec.manifest, onNodeLoss: { kind: 'reassign' }, onCoordinatorLoss: 'reelect' },
    faults,
    healMs,
    isFaultFree: false,
    isHarmless: false,
    mustComplete: true,
  };
}

export function withVariants(drawn: SimSpec): SimSpec {
  const chance = createChance(drawn.seed, PURPOSE.variants);
  let spec = withTiming(chance, chance.yes(0.2) ? withMinNodes(chance, drawn) : drawn);
  if (spec.isFaultFree && chance.yes(0.15)) spec = withTurnover(chance, spec);
  else {
    if (chance.yes(0.15)) spec = withSpares(chance, spec);
    if (chance.yes(0.12)) spec = withObserver(chance, spec);
    else if (spec.isHarmless && chance.yes(0.4)) spec = withStall(chance, spec);
  }
  return { ...spec, ...drawCosts(spec.seed, spec.nodes.length) };
}
