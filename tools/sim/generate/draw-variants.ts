// Varies a drawn spec to exercise the committee and the start: other coordinator timeouts, non-voting nodes, a minimum
// node count, the large-swarm protocol, and one of three fault schedules with a known outcome.

import { COORDINATOR_TIMEOUT_MS, timingFor } from '../../../node/core/config.ts';
import { drawCosts } from '../costs.ts';
import { createSimRandom, RANDOM_STREAM, type SimRandom } from '../random.ts';
import { type FaultKind, type FaultSpec, founderOf, type NodeSpec, type SimFaultTarget, type SimSpec } from '../spec.ts';
import { withDefects } from './draw-defects.ts';
import { ALL_FAULTS, drawFaults } from './draw-faults.ts';

/** In a seed without faults, every node has joined and the committee is in place by this time. */
const FORMED_MS = 20_000;
/** The default would keep a coordinator ticking for ten minutes in every seed that loses its observer. */
const OBSERVER_WAIT_MS = 40_000;
/** With more than 50 expected nodes, a swarm of any actual size uses the large-swarm protocol. */
const LARGE_EXPECT_NODES = 60;

const fault = (kind: FaultKind, atMs: number, target: SimFaultTarget, durationMs: number): FaultSpec => ({
  kind,
  atMs: Math.round(atMs),
  target,
  durationMs: Math.round(durationMs),
  amount: 0,
});

function withTiming(random: SimRandom, spec: SimSpec): SimSpec {
  const { min, default: defaultMs } = COORDINATOR_TIMEOUT_MS;
  // Short timeouts let leases expire during the faults of a short run.
  const coordinatorTimeoutMs = random.bernoulli(0.5) ? defaultMs : Math.round(random.skewedLow(min, 1.5 * defaultMs));
  const timing = { ...timingFor({ expectNodes: spec.expectNodes, coordinatorTimeoutMs }), observerWaitMs: OBSERVER_WAIT_MS };
  return { ...spec, timing };
}

function withMinNodes(random: SimRandom, spec: SimSpec): SimSpec {
  const earlyNodeCount = spec.nodes.filter(({ role, bornMs }) => role === 'load' && bornMs < 5000).length;
  const expectNodes = random.bernoulli(0.6) ? LARGE_EXPECT_NODES : spec.expectNodes + random.integer(0, 3);
  return { ...spec, expectNodes, minNodes: random.integer(1, Math.max(1, Math.min(earlyNodeCount, spec.expectNodes))) };
}

function withSpares(random: SimRandom, spec: SimSpec): SimSpec {
  const isSpare = ({ id, role }: NodeSpec): boolean => role === 'load' && id !== founderOf(spec) && random.bernoulli(0.6);
  return { ...spec, nodes: spec.nodes.map((node) => (isSpare(node) ? { ...node, voter: false } : node)) };
}

/** The founder hands over to dedicated voters. In a seed without other faults, it then disconnects for up to a minute. */
function withObserver(random: SimRandom, spec: SimSpec): SimSpec {
  const first = spec.nodes[0]!;
  const nodes = [...spec.nodes];
  const expectWitnesses = 1 + random.pick([3, 3, 5]);
  for (let count = spec.expectWitnesses; count < expectWitnesses; count++) {
    const capabilities = { ...first.capabilities, capacityMillicores: 0 };
    const clock = { ...first.clock, offsetMs: random.integer(0, 1e7) };
    const bornMs = random.integer(0, 4000);
    nodes.push({ ...first, index: nodes.length, id: `w${count}`, role: 'witness', voter: true, bornMs, clock, capabilities });
  }
  const observer = nodes.find(({ role }) => role === 'witness')!;
  nodes[observer.index] = { ...observer, voter: false };
  const observed = { ...spec, nodes, expectWitnesses };
  if (!spec.isHarmless) return { ...observed, faults: drawFaults(spec.seed, nodes.length, spec.healMs, ALL_FAULTS) };
  const absence = fault(
    random.pick(['sigstop', 'isolate']),
    random.between(FORMED_MS, 30_000),
    observer.index,
    random.between(1000, 60_000),
  );
  return { ...observed, faults: [absence], healMs: absence.atMs + absence.durationMs, isFaultFree: false };
}

/** The coordinator is paused or isolated for at most the coordinator timeout, which must have no effect on the run. */
function withStall(random: SimRandom, spec: SimSpec): SimSpec {
  const durationMs = spec.timing.coordinatorTimeoutMs * (random.bernoulli(0.3) ? 1 : random.between(0.1, 1));
  const atMs = random.between(2000, 10_000 + spec.plan.durationMs);
  const stall = fault(random.pick(['sigstop', 'outage']), atMs, 'coordinator', durationMs);
  const manifest = { ...spec.manifest, onCoordinatorLoss: random.bernoulli(0.7) ? ('terminate' as const) : ('reelect' as const) };
  return { ...spec, manifest, faults: [stall], healMs: stall.atMs + stall.durationMs, isFaultFree: false };
}

/** Each original node is lost in turn, after its replacement has joined. The first node is lost last, because joiners dial it. */
function withTurnover(random: SimRandom, spec: SimSpec): SimSpec {
  const { ownerLeaseMs, leaseMs } = spec.timing;
  // A successor must be elected, find a voter silent for an owner lease, and replace it.
  const gapMs = ownerLeaseMs + 4 * leaseMs;
  const count = random.integer(3, 5);
  const first = spec.nodes[0]!;
  const capacityMillicores = spec.plan.shards.reduce((sum, shard) => sum + shard.costMillicores, 0);
  const nodes = Array.from({ length: 2 * count }, (_, index): NodeSpec => {
    const isOriginal = index < count;
    return {
      ...first,
      index,
      id: `${isOriginal ? 'n' : 'x'}${index}`,
      bornMs: isOriginal ? random.integer(0, 2000) : FORMED_MS + (index - count) * gapMs - random.integer(4000, 8000),
      clock: { ...first.clock, offsetMs: random.integer(0, 1e7) },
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

/** A third of the seeds have a setup, most of them with a teardown. */
function withSetup(spec: SimSpec): SimSpec {
  const random = createSimRandom(spec.seed, RANDOM_STREAM.setup);
  return random.bernoulli(0.33)
    ? { ...spec, plan: { ...spec.plan, setup: { teardownMsMax: random.pick([0, 6000, 6000, 20_000]) } } }
    : spec;
}

export function withVariants(drawn: SimSpec): SimSpec {
  const random = createSimRandom(drawn.seed, RANDOM_STREAM.variants);
  let spec = withTiming(random, random.bernoulli(0.2) ? withMinNodes(random, drawn) : drawn);
  if (spec.isFaultFree && random.bernoulli(0.15)) spec = withTurnover(random, spec);
  else {
    if (random.bernoulli(0.15)) spec = withSpares(random, spec);
    if (random.bernoulli(0.12)) spec = withObserver(random, spec);
    else if (spec.isHarmless && random.bernoulli(0.4)) spec = withStall(random, spec);
  }
  return { ...withDefects(withSetup(spec)), ...drawCosts(spec.seed, spec.nodes.length) };
}
