// Tests the setup and teardown when their node is lost, and that their checker can fail.

import { describe, expect, it } from 'vitest';
import type { StartEffect } from '../../node/core/events.ts';
import { teardownProblem } from '../../node/core/provisioning.ts';
import type { Hook } from '../../node/plan/plan-types.ts';
import { runSeed } from '../../tools/sim/run-seed.ts';
import type { FaultKind, SimSpec } from '../../tools/sim/spec.ts';
import type { Sabotage, SimWorld } from '../../tools/sim/world.ts';
import { fault, faultFreeSpec } from './fault-free-spec.ts';

function withSetup(changes: Partial<SimSpec> = {}): SimSpec {
  const spec = faultFreeSpec(changes);
  return { ...spec, plan: { ...spec.plan, setup: { teardownMsMax: 10_000 } } };
}

function observe(spec: SimSpec, sabotage: Sabotage = {}) {
  const hooks: { hook: Hook; index: number; atMs: number }[] = [];
  let end = {};
  const { failure } = runSeed(spec.seed, {
    spec,
    sabotage,
    watch: (world: SimWorld) => ({
      afterStep({ index }, _event, { start }) {
        for (const each of start) if (each.what === 'run-hook') hooks.push({ hook: each.hook, index, atMs: world.eventQueue.nowMs });
      },
      judges({ state }, { reason, message }) {
        end = { reason, message, teardownProblem: teardownProblem(state!) };
      },
    }),
  });
  expect(failure).toBeNull();
  return { hooks, order: hooks.map(({ hook }) => hook), end };
}

const undisturbed = observe(withSetup());

/** The hook never finishes on its first node, which the fault strikes two seconds later. */
function losing(hook: Hook, kind: FaultKind, changes: Partial<SimSpec> = {}) {
  const { index, atMs } = undisturbed.hooks.find((each) => each.hook === hook)!;
  const spec = withSetup({ faults: [fault(kind, atMs + 2000, index, 1000)], healMs: atMs + 4000, ...changes });
  return observe(spec, {
    event: (event, node) => (event.type === 'hook-finished' && event.hook === hook && node.index === index ? null : event),
  });
}

describe('setup and teardown', () => {
  it('run once each', () => {
    expect(undisturbed).toMatchObject({ order: ['setup', 'teardown'], end: { reason: 'completed', teardownProblem: null } });
  });

  it('start only when the committee could replace the seed', () => {
    const spec = withSetup();
    const committees: number[][] = [];
    runSeed(spec.seed, {
      spec,
      watch: () => ({
        afterStep({ state }, _event, { start }) {
          const { voters, outgoing } = state!.chain.committee;
          if (start.some(({ what }) => what === 'run-hook')) committees.push([voters.length, outgoing.length]);
        },
      }),
    });
    expect(committees[0]).toEqual([5, 0]);
  });

  it.each([
    ['crash-for-good', 'was lost'],
    ['crash-restart', 'was restarted'],
  ] as const)('end the run after a %s during the setup, which is not repeated', (kind, cause) => {
    const { order, end } = losing('setup', kind);
    expect(order.filter((hook) => hook === 'setup')).toHaveLength(1);
    expect(end).toMatchObject({ reason: 'setup-failed', message: expect.stringContaining(`the node that ran the setup ${cause}`) });
  });

  it.each(['reassign', 'fail'] as const)('move the teardown to another node under the policy %s', (kind) => {
    const { hooks, order, end } = losing('teardown', 'crash-for-good', { manifest: { ...withSetup().manifest, onNodeLoss: { kind } } });
    expect(order).toEqual(['setup', 'teardown', 'teardown']);
    expect(hooks[2]?.index).not.toBe(hooks[1]?.index);
    expect(end).toMatchObject({ teardownProblem: null });
  });
});

describe('a measured teardown', () => {
  const spec = withSetup();
  const plan = {
    ...spec.plan,
    shards: spec.plan.shards.map((shard) => (shard.kind === 'endpoints' ? { ...shard, isSegment: true as const } : shard)),
  };

  it('ends before the last window of its node', () => {
    const wasDone: boolean[] = [];
    const { failure } = runSeed(spec.seed, {
      spec: { ...spec, plan },
      watch: () => ({
        afterStep({ state }, event) {
          if (event.type === 'hook-finished' && event.hook === 'teardown') wasDone.push(state!.owner.doneWritten);
        },
      }),
    });
    expect([failure, wasDone]).toEqual([null, [false]]);
  });

  it('moves to another node', () => {
    const { index, atMs } = observe({ ...spec, plan }).hooks[1]!;
    const faults = [fault('crash-for-good', atMs + 2000, index, 1000)];
    const event: Sabotage['event'] = (each, node) =>
      each.type === 'hook-finished' && each.hook === 'teardown' && node.index === index ? null : each;
    expect(observe({ ...spec, plan, faults, healMs: atMs + 4000 }, { event }).order).toEqual(['setup', 'teardown', 'teardown']);
  });
});

describe('the checker of setup and teardown', () => {
  const changing = (change: (start: StartEffect) => StartEffect[]): Sabotage => ({
    effects: (effects) => ({ ...effects, start: effects.start.flatMap(change) }),
  });
  const isHook = (start: StartEffect, hook: Hook): boolean => start.what === 'run-hook' && start.hook === hook;

  it.each<[string, (start: StartEffect) => StartEffect[]]>([
    ['repeats the setup', (start) => (isHook(start, 'setup') ? [start, start] : [start])],
    ['without the result of the setup', (start) => (start.what === 'share-setup' ? [] : [start])],
    ['repeats the teardown without a loss', (start) => (isHook(start, 'teardown') ? [start, start] : [start])],
    ['ends the run before its teardown', (start) => (isHook(start, 'teardown') ? [] : [start])],
  ])('raises the alarm: %s', (alarm, change) => {
    const spec = withSetup();
    expect(runSeed(spec.seed, { spec, sabotage: changing(change) }).failure?.message).toContain(alarm);
  });
});
