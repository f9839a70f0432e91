// Tests that the simulator's checkers can fail. For each guarantee, a bug that violates it is injected into an
// otherwise correct cluster, and exactly that alarm is expected. Without the bug, the same cluster is clean.

import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it } from 'vitest';
import type { NodeConfig } from '../../node/core/config.ts';
import type { NodeEvent } from '../../node/core/events.ts';
import type { Entry } from '../../node/core/messages.ts';
import { type Checkpoint, UNKNOWN_PROGRESS } from '../../node/plan/checkpoint.ts';
import type { Summary } from '../../node/results/schemas/summary-types.ts';
import { type SingleLoss, singleLossSpec } from '../../tools/sim/generate/draw-single-loss.ts';
import { checkpointAt, positionOf } from '../../tools/sim/progress.ts';
import { simulateOnce } from '../../tools/sim/run-seed.ts';
import type { SimSpec } from '../../tools/sim/spec.ts';
import type { Sabotage, SimNode, SimWorld } from '../../tools/sim/world.ts';
import { fault, faultFreeSpec } from './fault-free-spec.ts';

interface Bug {
  readonly name: string;
  readonly spec: SimSpec;
  readonly sabotage: Sabotage;
  readonly alarm: RegExp;
}

const withTiming = (config: NodeConfig, timing: Partial<NodeConfig['timing']>): NodeConfig => ({
  ...config,
  timing: { ...config.timing, ...timing },
});
const isPast = (world: SimWorld, ms: number): boolean => world.eventQueue.nowMs > ms;

/** Keeps the header and hash but changes the content, so that the state depends on more than the set of entries. */
function withoutClaims(entry: Entry, world: SimWorld): Entry {
  if (entry.kind !== 'claim') return entry;
  const changed = { ...entry, body: { ...entry.body, claims: [] } } as Entry;
  world.sealed.add(changed);
  return changed;
}

const crashed = faultFreeSpec({ faults: [fault('crash-for-good', 12_000, 3)], healMs: 30_000 });
/** The node's last seconds were recorded but never delivered. */
const cutOffAndCrashed = faultFreeSpec({
  faults: [fault('isolate', 9_000, 3, 10_000), fault('crash-for-good', 12_500, 3)],
  healMs: 30_000,
});
const seedLostIn = (layout: SingleLoss['layout']): SimSpec =>
  singleLossSpec(faultFreeSpec(), { layout, seeds: 1, loadNodes: 4, lost: 0, kind: 'crash-for-good', isStopped: true });
const stopped = faultFreeSpec({ faults: [fault('sigstop', 12_000, 3, 20_000)], healMs: 34_000 });
const isolated = faultFreeSpec({ faults: [fault('isolate', 12_000, 3, 20_000)], healMs: 34_000 });

/** The founder hands over to three dedicated voters, and sleeps until long after the end. */
function withSleepingObserver(): SimSpec {
  const spec = faultFreeSpec({ faults: [fault('sigstop', 20_000, 0, 60_000)], healMs: 80_000 });
  const first = spec.nodes[0]!;
  const witnesses = [0, 1, 2, 3].map((index) => ({ ...first, id: `w${index}`, role: 'witness' as const, voter: index > 0 }));
  const nodes = [...witnesses, ...spec.nodes].map((node, index) => ({ ...node, index }));
  return { ...spec, nodes, expectWitnesses: witnesses.length };
}

/** A coordinator that treats silence as acknowledgment: on every tick, some node appears to have responded to its last heartbeat. */
function fakeAcknowledgment(event: NodeEvent, node: SimNode, world: SimWorld): NodeEvent {
  const leader = node.state?.leader ?? null;
  if (event.type !== 'tick' || leader === null || !isPast(world, 12_000)) return event;
  const others = world.nodes.map(({ id }) => id).filter((id) => id !== node.id);
  const from = others.sort((a, b) => (leader.ackedMs.get(a) ?? 0) - (leader.ackedMs.get(b) ?? 0))[0]!;
  return {
    type: 'message',
    nowMs: 0,
    from,
    message: { type: 'status-report', term: leader.term, heartbeat: leader.heartbeat, sentMs: 0 },
  };
}

/** Two nodes leave together, and a third leaves with shards that it has taken from them. */
const handedOver = faultFreeSpec({
  faults: [fault('signal-leave', 12_000, 3), fault('signal-leave', 12_200, 4), fault('signal-leave', 18_000, 5)],
  healMs: 30_000,
});

const resumingFrom = (change: (checkpoint: Checkpoint) => Checkpoint): Sabotage => ({
  effects: (effects) => ({
    ...effects,
    start: effects.start.map((start) =>
      start.what === 'load' && start.fromMs > 0 ? { ...start, checkpoint: change(start.checkpoint!) } : start,
    ),
  }),
});

/** The last endpoint shard of the plan. */
const lastShard = (world: SimWorld): number => world.spec.plan.shards.length - 1;

const withReasons = (summary: Summary, reasons: Summary['verdict']['reasons']): Summary => ({
  ...summary,
  verdict: { ...summary.verdict, reasons },
});
const withoutReasons = (summary: Summary): Summary =>
  withReasons(
    summary,
    summary.verdict.reasons.filter(({ code }) => !code.endsWith('load-missing') && code !== 'generator-errors'),
  );

function withFalseReason(summary: Summary): Summary {
  const message = `no node ran 9 % of the planned load of ${summary.load.groups[0]!.group} (up to 2 users, 9 seconds)`;
  return withReasons(summary, [...summary.verdict.reasons, { code: 'some-load-missing', level: 'note', message }]);
}

function withoutSeconds(summary: Summary): Summary {
  const gaps = summary.integrity.gaps.map((gap) => ({ ...gap, seconds: 0 }));
  return { ...summary, integrity: { ...summary.integrity, gaps } };
}

function withStarted(summary: Summary, delta: number): Summary {
  const groups = summary.load.groups.map((group, index) => (index === 0 ? { ...group, started: group.started + delta } : group));
  return { ...summary, load: { ...summary.load, groups } };
}

/** A shard cannot begin before its node is instructed to run it, which happens only moments before T0. */
const withLateShards = (spec: ReturnType<typeof faultFreeSpec>) => ({
  ...spec,
  plan: { ...spec.plan, shards: spec.plan.shards.map((shard) => ({ ...shard, startMs: shard.startMs + 3_000 })) },
});

const BUGS: readonly Bug[] = [
  {
    name: 'every node considers itself the founder',
    spec: faultFreeSpec(),
    sabotage: { config: (config) => ({ ...config, founder: config.self }) },
    alarm: /^P1: .* both act in term 1/,
  },
  {
    name: 'a coordinator trusts its lease ten times too long',
    spec: faultFreeSpec({ faults: [fault('isolate', 12_000, 'coordinator', 20_000)], healMs: 34_000 }),
    sabotage: { config: (config) => withTiming(config, { leaseMs: 25_000, graceMs: 60_000 }) },
    alarm: /^P1: .*acknowledgements within the lease/,
  },
  {
    name: 'a coordinator treats silence as acknowledgment',
    spec: faultFreeSpec({ faults: [fault('isolate', 12_000, 'coordinator', 20_000)], healMs: 34_000 }),
    sabotage: { event: fakeAcknowledgment },
    alarm: /^P1: .* act at the same time/,
  },
  {
    name: 'one node applies an entry differently',
    spec: faultFreeSpec(),
    sabotage: {
      event: (event, node, world) => {
        if (node.index !== 2) return event;
        if (event.type === 'gossip' && event.gossip.type === 'entries')
          return { ...event, gossip: { ...event.gossip, entries: event.gossip.entries.map((entry) => withoutClaims(entry, world)) } };
        if (event.type === 'message' && event.message.type === 'entries')
          return { ...event, message: { ...event.message, entries: event.message.entries.map((entry) => withoutClaims(entry, world)) } };
        return event;
      },
    },
    alarm: /^P2: .*differ in their view/,
  },
  {
    name: "one node permanently loses another's later entries",
    spec: faultFreeSpec({ healMs: 5_000 }),
    sabotage: {
      event: (event, node) => {
        const strip = (entries: readonly Entry[]): Entry[] => entries.filter((entry) => entry.author !== 'n03' || entry.seq < 3);
        if (node.index !== 2) return event;
        if (event.type === 'gossip' && event.gossip.type === 'entries')
          return { ...event, gossip: { ...event.gossip, entries: strip(event.gossip.entries) } };
        if (event.type === 'message' && event.message.type === 'entries')
          return { ...event, message: { ...event.message, entries: strip(event.message.entries) } };
        return event;
      },
    },
    alarm: /^P2: .*holds n03's entries up to/,
  },
  {
    name: 'an owner assumes a longer lease than it has',
    spec: isolated,
    sabotage: {
      config: (config, node) => (node.index === 3 ? withTiming(config, { ownerLeaseMs: config.timing.ownerLeaseMs + 3_500 }) : config),
    },
    alarm: /^P3: shard \d+ runs on n03 .* and on /,
  },
  {
    name: 'workers of a stopped node ignore that their lease has expired',
    spec: stopped,
    sabotage: { workersIgnoreGrant: true },
    alarm: /^P3: shard \d+ runs on n03 .* and on /,
  },
  {
    name: 'a shard is claimed twice',
    spec: faultFreeSpec(),
    sabotage: {
      effects: (effects, _event, node) => {
        const claim = effects.persist.find((entry) => entry.kind === 'claim');
        if (node.index === 1 && claim?.kind === 'claim')
          (claim.body as { claims: unknown }).claims = [...claim.body.claims, ...claim.body.claims];
        return effects;
      },
    },
    alarm: /^P3: shard \d+ was claimed 2 times/,
  },
  {
    name: 'a shard is handed over without its progress',
    spec: handedOver,
    sabotage: resumingFrom(() => UNKNOWN_PROGRESS),
    alarm: /^P4: .* repeats .* after a graceful handover/,
  },
  {
    name: 'the last checkpoint of a crashed node is taken as final',
    spec: crashed,
    sabotage: resumingFrom((checkpoint) => ({ ...checkpoint, isFinal: true })),
    alarm: /^P4: .* repeats [12]?\d{1,3} ms .* without reporting it/,
  },
  {
    name: 'the last checkpoint of a restarted node is taken as final',
    spec: faultFreeSpec({ faults: [fault('crash-restart', 14_000, 3, 1000)], healMs: 30_000 }),
    sabotage: resumingFrom((checkpoint) => ({ ...checkpoint, isFinal: true })),
    alarm: /^P4: .* repeats [12]?\d{1,3} ms .* without reporting it/,
  },
  {
    name: 'a shard resumes beyond its checkpoint',
    spec: handedOver,
    sabotage: resumingFrom((checkpoint) => checkpointAt(positionOf(checkpoint) + 500, checkpoint.atMs, true)),
    alarm: /^P4: .* skips 50\d ms/,
  },
  {
    name: 'one shard is silently never started',
    spec: faultFreeSpec(),
    sabotage: {
      effects: (effects, _event, _node, world) => ({
        ...effects,
        start: effects.start.filter((start) => start.what !== 'load' || start.claim.shard !== lastShard(world)),
      }),
    },
    alarm: /^P4: shard \d+ ran 0 times/,
  },
  {
    name: 'a run starts three seconds early on one node',
    spec: withLateShards(faultFreeSpec()),
    sabotage: {
      effects: (effects, _event, node) => {
        for (const start of effects.start) if (start.what === 'load' && node.index === 1) (start as { t0Ms: number }).t0Ms -= 3_000;
        return effects;
      },
    },
    alarm: /^P4: shard \d+ began -/,
  },
  {
    name: 'a lease is shorter than the stall that it must outlast',
    spec: faultFreeSpec({ faults: [fault('sigstop', 12_000, 'coordinator', 9_000)], healMs: 21_000, isHarmless: true }),
    sabotage: { config: (config) => withTiming(config, { ownerLeaseMs: 6_000 }) },
    alarm: /^P4: shard \d+ stopped early on n\d+, and all that happened was sigstop/,
  },
  {
    name: 'a run ends although it has enough nodes',
    spec: { ...crashed, mustComplete: true },
    sabotage: {
      event: (event, _node, world) =>
        event.type === 'tick' && isPast(world, 20_000) ? { type: 'abort-wanted', nowMs: 0, reason: 'node-lost', message: '' } : event,
    },
    alarm: /^P4: the run ended with node-lost, although/,
  },
  {
    name: 'a connection through the seed counts as direct',
    spec: seedLostIn('seed-port-only'),
    sabotage: { event: (event) => (event.type === 'peer-up' ? { ...event, isRelayed: false } : event) },
    alarm: /^P4: the run ended with no verdict after the loss of w0, without a warning before the load/,
  },
  {
    name: 'a direct connection counts as relayed',
    spec: seedLostIn('open'),
    sabotage: { event: (event) => (event.type === 'peer-up' ? { ...event, isRelayed: true } : event) },
    alarm: /^P4: a swarm with enough open ports was warned/,
  },
  {
    name: 'only the seed accepts commands',
    spec: seedLostIn('open'),
    sabotage: { event: (event, node) => (event.type === 'order' && node.index > 0 ? null : event) },
    alarm: /^P4: the run ended with completed after the loss of w0/,
  },
  {
    name: 'a node never exits',
    spec: faultFreeSpec(),
    sabotage: {
      effects: (effects, _event, node) => {
        if (node.index !== 2 || node.state === null || !node.state.exited) return effects;
        node.state.wakeAtMs = Number.POSITIVE_INFINITY;
        return { ...effects, exit: null };
      },
    },
    alarm: /^P5: n02 is still running \d+ ms after the run was sealed/,
  },
  {
    name: 'no node gives up without a coordinator',
    spec: faultFreeSpec({ faults: [fault('isolate', 12_000, 3, 80_000)], healMs: 90_000 }),
    sabotage: { config: (config) => withTiming(config, { graceMs: 300_000 }) },
    alarm: /^P5: n03 is still running \d+ ms after its last contact with a coordinator/,
  },
  {
    name: 'load continues with no node to stop it',
    spec: { ...stopped, manifest: { ...stopped.manifest, onNodeLoss: { kind: 'tolerate', percent: 100 } } },
    sabotage: { workersIgnoreGrant: true },
    alarm: /^P5: load of n03 runs/,
  },
  {
    name: 'no node waits for the verdict',
    spec: faultFreeSpec({ healMs: 5_000 }),
    sabotage: { event: (event) => (event.type === 'evaluated' ? null : event) },
    alarm: /^P5: .*the run ended without a verdict/,
  },
  {
    name: 'workers outlive their node',
    spec: crashed,
    sabotage: { workersOutliveNode: true },
    alarm: /^P5: load of n03 runs \d+ ms after its node died/,
  },
  {
    name: 'windows are acknowledged and not stored',
    spec: faultFreeSpec(),
    sabotage: {
      replica: (effects, world) =>
        isPast(world, 12_000) ? { ...effects, write: effects.write.map((batch) => ({ ...batch, groups: [] })) } : effects,
    },
    alarm: /^P6: .* acknowledges .* but has stored them up to/,
  },
  {
    name: 'windows are stored and not counted',
    spec: faultFreeSpec(),
    sabotage: { replica: (effects) => ({ ...effects, count: effects.count.filter(([window]) => window?.frame.number !== 15) }) },
    alarm: /^P6: window \d+ of .* neither in the report/,
  },
  {
    name: 'windows are counted twice',
    spec: faultFreeSpec(),
    sabotage: { replica: (effects) => ({ ...effects, count: [...effects.count, ...effects.count] }) },
    alarm: /^P6: .* counts window \d+ of .* twice/,
  },
  {
    name: 'a node deletes windows that it never delivered',
    spec: faultFreeSpec(),
    sabotage: {
      event: (event) => (event.type === 'windows-confirmed' ? { ...event, upTo: Number.POSITIVE_INFINITY } : event),
      effects: (effects, _event, node) => {
        if (effects.exit !== null) node.state!.owner.windowLast += 10;
        return effects;
      },
    },
    alarm: /^P6: .* deletes its windows up to \d+, but a report holds them only up to/,
  },
  {
    name: 'the committee takes the report with it while the operator sleeps',
    spec: withSleepingObserver(),
    sabotage: { config: (config) => (config.voter ? withTiming(config, { observerWaitMs: 0 }) : config) },
    alarm: /^P6: .* exits with the report after \d+ ms, although the observer has not collected it/,
  },
  {
    name: 'the gap of a lost node is not reported',
    spec: cutOffAndCrashed,
    sabotage: {
      effects: (effects) => {
        for (const start of effects.start) if (start.what === 'evaluate') (start as { missing: unknown }).missing = [];
        return effects;
      },
    },
    alarm: /^P6: window \d+ of n03 is neither in the report of .* nor listed as missing/,
  },
  {
    name: 'the report omits load that was missing',
    spec: crashed,
    sabotage: { summary: withoutReasons },
    alarm: /^P4: load of group-\d+ was absent for \d+ ms, and no reason names it/,
  },
  {
    name: 'the report omits a worker that died just before the end',
    spec: faultFreeSpec({ faults: [fault('worker-crash', 35_000, 3, 1_400)], healMs: 37_500 }),
    sabotage: { summary: withoutReasons },
    alarm: /^P4: \d+ endpoints were lost with their worker, and no reason reports it/,
  },
  {
    name: 'the report lists load as missing that ran',
    spec: faultFreeSpec(),
    sabotage: { summary: withFalseReason },
    alarm: /^P4: the report shows missing load of group-\d+ for 9 s, but it was absent for only \d+ ms/,
  },
  {
    name: 'the report counts one endpoint too many',
    spec: faultFreeSpec(),
    sabotage: { summary: (summary) => withStarted(summary, 1) },
    alarm: /^P4: the report has \d+ endpoints of group-\d+ started, and \d+ were/,
  },
  {
    name: 'the report counts one endpoint too few',
    spec: faultFreeSpec(),
    sabotage: { summary: (summary) => withStarted(summary, -1) },
    alarm: /^P4: 1 endpoints that were started are neither in the report nor discarded/,
  },
  {
    name: 'the report omits a gap',
    spec: cutOffAndCrashed,
    sabotage: { summary: (summary) => ({ ...summary, integrity: { ...summary.integrity, gaps: [] } }) },
    alarm: /^P6: window \d+ of n03 is in no gap of the report/,
  },
  {
    name: 'the report understates a gap',
    spec: cutOffAndCrashed,
    sabotage: { summary: withoutSeconds },
    alarm: /^P6: \d+ windows with load of n03 are lost, and the report says at most 0 s/,
  },
  {
    name: 'unsigned commands are accepted',
    spec: faultFreeSpec({ faults: [fault('forged-order', 12_000, 2)], healMs: 20_000 }),
    sabotage: { config: (config) => ({ ...config, verifyCommand: () => true }) },
    alarm: /^P7: n02 accepted a command that the operator did not sign/,
  },
  {
    name: 'entries are accepted under the name of a node that did not write them',
    spec: faultFreeSpec(),
    sabotage: {
      event: (event, node) => {
        if (node.index !== 2 || event.type !== 'message' || event.message.type !== 'entries') return event;
        return { ...event, message: { ...event.message, entries: event.message.entries.map((entry) => ({ ...entry })) } };
      },
    },
    alarm: /^P7: n02 keeps .*which its author never sealed/,
  },
];

describe('checkers raise the alarm', () => {
  it.each(BUGS)('$name', ({ spec, sabotage, alarm }) => {
    expect(simulateOnce(spec, { sabotage }, 0).failure?.message ?? 'no alarm').toMatch(alarm);
  });
});

describe('checkers raise no false alarm', () => {
  /** Many bugs are injected into the same cluster, and a cluster always runs in the same way. */
  const distinctClusters = BUGS.filter((bug) => BUGS.find(({ spec }) => isDeepStrictEqual(spec, bug.spec)) === bug);

  it.each(distinctClusters)('is clean without: $name', ({ spec }) => {
    expect(simulateOnce(spec, {}, 0).failure?.message ?? 'clean').toBe('clean');
  });
});
