// Tests runs with nodes that cannot do some of the work or that crash and restart, and that their checker can fail.

import { describe, expect, it } from 'vitest';
import { HOOK_WORK } from '../../node/core/trouble/work.ts';
import type { NodeLossPolicy } from '../../node/plan/plan-types.ts';
import { runSeed } from '../../tools/sim/run-seed.ts';
import type { NodeDefect, SimSpec } from '../../tools/sim/spec.ts';
import type { Sabotage } from '../../tools/sim/world.ts';
import { fault, faultFreeSpec } from './fault-free-spec.ts';

const base = faultFreeSpec();
const everyNode = base.nodes.map(({ index }) => index);
const { shards } = base.plan;
const plan = { ...base.plan, setup: { teardownMsMax: 10_000 } };
const MAY_FAIL = { isFaultFree: false, isHarmless: false };

function withDefect(indexes: readonly number[], changes: Partial<NodeDefect>, rest: Partial<SimSpec> = {}): SimSpec {
  const defect: NodeDefect = { work: 'all', lacksPlan: false, checkMs: 2000, when: 'always', ...changes };
  const spec = faultFreeSpec({ plan, ...rest });
  return { ...spec, nodes: spec.nodes.map((node) => (indexes.includes(node.index) ? { ...node, defect } : node)) };
}

function observe(spec: SimSpec) {
  const groupsByNode = spec.nodes.map(() => new Set<number>());
  const troubles: string[] = [];
  let end = { reason: '', message: '', atMs: 0, owners: [] as readonly (string | null)[] };
  const { failure } = runSeed(spec.seed, {
    spec,
    watch: (world) => ({
      runBegins: ({ index }, { shard }) => void groupsByNode[index]!.add(shards[shard]!.groupIndex),
      afterStep({ index }, _event, { report }) {
        for (const each of report) if (index === 0 && each.event === 'trouble') troubles.push(`${each.node} ${each.message}`);
      },
      judges({ state }, { reason, message }) {
        end = { reason, message, atMs: world.eventQueue.nowMs, owners: state!.assignment!.owners };
      },
    }),
  });
  expect(failure).toBeNull();
  return { ...end, troubles, groupsByNode };
}

describe('a node with a defect', () => {
  it('is named, and leaves the load to the others if it lacks the plan', () => {
    const { reason, troubles } = observe(withDefect([1], { lacksPlan: true }));
    expect([reason, troubles]).toEqual(['completed', ['n01 cannot load the scenario: hashes differ']]);
  });

  it('is excluded together with others in a large swarm', () => {
    const nodes = Array.from({ length: 12 }, (_, index) => ({
      ...base.nodes[0]!,
      index,
      id: `n${index}`,
      ...(index > 1 && { defect: { work: 'all', lacksPlan: false, checkMs: 300 * index, when: 'always' } as const }),
    }));
    const decidedMs: number[] = [];
    // The size in the ticket makes a swarm large, and few nodes keep the test short.
    const event: Sabotage['event'] = (event, { state }) => {
      if (state!.chain.phase === 'claiming') Object.assign(state!.config, { expectNodes: 100 });
      return event;
    };
    const { failure } = runSeed(base.seed, {
      spec: faultFreeSpec({ nodes, expectNodes: nodes.length }),
      sabotage: { event },
      watch: ({ eventQueue }) => ({
        afterStep(_node, _event, { persist }) {
          if (persist.some(({ kind, body }) => kind === 'roster' && body.manifest === null)) decidedMs.push(eventQueue.nowMs);
        },
      }),
    });
    expect(failure?.message).toBeUndefined();
    expect(decidedMs.length).toBeOneOf([2, 3]);
  });

  it('gives up the setup and one group, and runs the other', () => {
    const { reason, groupsByNode } = observe(withDefect(everyNode.slice(0, -1), { work: [0, HOOK_WORK] }));
    expect(reason).toBe('completed');
    expect(new Set(groupsByNode.slice(0, -1).flatMap((groups) => [...groups]))).toEqual(new Set([1]));
  });

  it.each([0, HOOK_WORK])('ends the run at once if no other node can do work %i', (part) => {
    const { reason, message, atMs } = observe(withDefect(everyNode, { work: [part] }, MAY_FAIL));
    expect([reason, message]).toEqual(['setup-failed', expect.stringMatching(/^no usable node: n00, n01.* cannot find a program$/)]);
    expect(atMs).toBeLessThan(base.manifest.setupMsMax);
  });

  it('gets no shard of a leaving node while its late preflight is in progress', () => {
    const late = { ...base.nodes[0]!, index: base.nodes.length, id: 'late', bornMs: 9000 };
    const rest = { nodes: [...base.nodes, late], faults: [fault('signal-leave', 14_000, 1, 0)], healMs: 15_000 };
    const { reason, owners } = observe(withDefect([late.index], { checkMs: 600_000 }, rest));
    expect(reason).toBe('completed');
    expect(owners).not.toContain('late');
  });

  it('loses its shards if the defect appears with a restart', () => {
    const rest = { faults: [fault('crash-restart', 12_000, 1, 500)], healMs: 13_000 };
    const { reason, owners } = observe(withDefect([1], { when: 'after-restart' }, rest));
    expect([reason, owners.filter((owner) => owner === 'n01' || owner === null)]).toEqual(['completed', []]);
  });

  it('ends the run when the last healthy node leaves', () => {
    const rest = { faults: [fault('signal-leave', 14_000, 1, 0)], healMs: 15_000 };
    const spec = withDefect(everyNode.toSpliced(1, 1), { work: [0] }, rest);
    expect(observe(spec)).toMatchObject({ reason: 'node-lost', message: expect.stringContaining('cannot find a program') });
  });

  it('raises the alarm if it conceals the defect', () => {
    const spec = withDefect([1], {});
    const event: Sabotage['event'] = (each) => (each.type === 'preflight-finished' ? { ...each, troubles: [] } : each);
    expect(runSeed(spec.seed, { spec, sabotage: { event } }).failure?.message).toContain('for work that it cannot do');
  });
});

it.each<[NodeLossPolicy, string]>([
  [{ kind: 'fail' }, 'node-lost'],
  [{ kind: 'tolerate', percent: 1 }, 'node-lost'],
  [{ kind: 'tolerate', percent: 60 }, 'completed'],
  [{ kind: 'reassign' }, 'completed'],
])('a crash with a quick restart is named, and under %o the run ends with %s', (onNodeLoss, reason) => {
  const spec = faultFreeSpec({
    manifest: { ...base.manifest, onNodeLoss },
    faults: [fault('crash-restart', 12_000, 1, 500)],
    healMs: 13_000,
  });
  expect(observe(spec)).toMatchObject({ reason, troubles: ['n01 crashed and restarted'] });
});
