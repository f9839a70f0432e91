// Tests every way in which the coordinator ends a run, including the end reason and the exit status of all nodes.

import { describe, expect, it } from 'vitest';
import { DEFAULT_TIMING } from '../../../node/core/config.ts';
import { nextHeader } from '../../../node/core/log.ts';
import type { EndReason, EntryOf, Manifest, NodeId } from '../../../node/core/messages.ts';
import type { Plan } from '../../../node/plan/plan-types.ts';
import {
  configOf,
  createStory,
  manifestOf,
  planOf,
  STORY_PLAN,
  type Story,
  sealForTests,
  shardOf,
  signedForTests,
} from '../../support/swarm/story.ts';

function submit(story: Story, overrides: Partial<Manifest> = {}): void {
  story.until(100);
  story.dispatch('seed', { type: 'order', order: signedForTests({ order: 'manifest', manifest: manifestOf(overrides) }) });
}

function started(overrides: Partial<Manifest> = {}, nodes = 3, plan: Plan = STORY_PLAN): Story {
  const story = createStory(nodes, plan);
  submit(story, overrides);
  story.until(5000);
  return story;
}

const chainOf = (story: Story, node: NodeId) => story.nodes.get(node)?.chain;
const exits = (story: Story): Record<string, string> =>
  Object.fromEntries(
    story.lines.flatMap((line) => {
      const [, node, exit] = /^ *\d+ (\S+) +exits (\w+)/.exec(line) ?? [];
      return node === undefined || exit === undefined ? [] : [[node, exit]];
    }),
  );
const phasesOf = (story: Story, node: NodeId): EntryOf<'phase'>[] =>
  (chainOf(story, node)?.decisions ?? []).filter((entry): entry is EntryOf<'phase'> => entry.kind === 'phase');

/** Returns the decision that ended the run. Later decisions only repeat its reason. */
function endingOf(story: Story): { reason: EndReason | null; message: string } {
  const { reason, message } = phasesOf(story, 'seed').find(({ body }) => body.reason !== null)?.body ?? { reason: null, message: '' };
  return { reason, message };
}

/** Runs to completion and returns the end reason and the distinct exit statuses. */
function endOf(story: Story): { reason: EndReason | null; message: string; exits: string[] } {
  story.until(150_000);
  expect(story.alive.size, 'all nodes have exited').toBe(0);
  const { reason, message } = endingOf(story);
  return { reason, message, exits: [...new Set(Object.values(exits(story)))] };
}

describe('a run whose endpoints finish early', () => {
  function finish(story: Story, nodes: readonly NodeId[], isComplete = true): void {
    for (const node of nodes) {
      const running = [...story.nodes.get(node)!.owner.owned.values()].filter(({ stage }) => stage === 'running');
      story.dispatch(node, { type: 'load-stopped', claims: running.map(({ claim }) => claim), finished: true, isComplete });
    }
    story.until(story.nowMs() + 500);
  }
  const plan = { ...STORY_PLAN, durationMs: 100_000 };
  const phaseOf = (story: Story) => chainOf(story, 'seed')?.phase;

  it('ends with the last of them', () => {
    const story = started({}, 3, plan);
    finish(story, ['n0', 'n1']);
    expect(phaseOf(story)).toBe('running');
    finish(story, ['n2']);
    expect(endOf(story)).toEqual({ reason: 'completed', message: 'every endpoint has finished', exits: ['pass'] });
  });

  it('lasts as planned if endpoints gave up', () => {
    const story = started({}, 3, plan);
    finish(story, ['n0', 'n1']);
    finish(story, ['n2'], false);
    expect(phaseOf(story)).toBe('running');
  });

  it('lasts as planned if it has faults', () => {
    const story = started({}, 3, plan);
    story.dispatch('seed', { type: 'order', order: signedForTests({ order: 'fault', runId: manifestOf().runId, fault: {} }) });
    finish(story, ['n0', 'n1', 'n2']);
    expect(phaseOf(story)).toBe('running');
  });

  it('waits for the nodes that take over from a lost one', () => {
    const story = started({}, 3, plan);
    story.kill('n2');
    finish(story, ['n0', 'n1']);
    story.until(40_000);
    expect(phaseOf(story)).toBe('running');
    finish(story, ['n0', 'n1']);
    expect(endingOf(story).message).toBe('every endpoint has finished');
  });
});

describe('a run ends', () => {
  it('when the plan has completed', () => {
    expect(endOf(started())).toMatchObject({ reason: 'completed', exits: ['pass'] });
  });

  it('when the expected nodes never join', () => {
    const story = createStory(3);
    story.kill('n2');
    submit(story);
    const message = '2 of 3 expected nodes joined';
    expect(endOf(story)).toEqual({ reason: 'capacity-never-reached', message, exits: ['capacityNeverReached'] });
    expect(story.nowMs()).toBeLessThan(DEFAULT_TIMING.formMsMax + DEFAULT_TIMING.graceMs);
  });

  it('when no scenario is submitted', () => {
    const story = createStory(2);
    expect(endOf(story)).toMatchObject({ reason: 'capacity-never-reached', message: 'no scenario was submitted' });
  });

  it('before it starts when a shard cannot be placed', () => {
    const plan = planOf([shardOf(0, { needsMeetings: false }), shardOf(1, { constraints: { region: 'ap' }, needsMeetings: false })]);
    const story = started({}, 2, plan);
    const message = "shard 1 cannot be placed: no node that runs 'http' has the label region=ap";
    expect(endOf(story)).toMatchObject({ reason: 'unplaceable', message });
    expect(phasesOf(story, 'seed').map(({ body }) => body.phase)).toEqual(['draining', 'sealed']);
    expect(story.lines.some((line) => /starts load \d/.test(line))).toBe(false);
  });

  it('as planned, after a warning, when the estimate exceeds the capacity', () => {
    const story = started({}, 2, planOf([shardOf(0, { needsMeetings: false, costMillicores: 9000 })]));
    expect(endOf(story)).toMatchObject({ reason: 'completed' });
    expect(story.lines.filter((line) => line.includes('may need 9.00 cores at its peak, and 2.00 are available'))).toHaveLength(1);
  });

  it('when setup times out, with the name of a node whose workers never start', () => {
    const story = createStory(3, STORY_PLAN, ['load-plan']);
    submit(story, { setupMsMax: 5000 });
    story.until(1000);
    for (const node of story.nodes.keys()) {
      story.dispatch(node, { type: 'plan-loaded', plan: STORY_PLAN });
      if (node !== 'n1') story.dispatch(node, { type: 'preflight-finished', troubles: [] });
    }
    expect(endOf(story).message).toBe('the nodes were not ready within 5 s: n1 did not finish loading the scenario and starting workers');
  });

  it('when setup times out, with the group that a node was still preparing', () => {
    const story = createStory(3, STORY_PLAN, ['load-plan']);
    submit(story, { setupMsMax: 5000 });
    story.until(1000);
    for (const node of story.nodes.keys()) story.dispatch(node, { type: 'plan-loaded', plan: STORY_PLAN });
    story.dispatch('n1', { type: 'incident', message: 'was still preparing group g' });
    expect(endOf(story).message).toMatch(/starting workers; n1 was still preparing group g$/);
  });

  it.each(['prepare', 'provision'] as const)('when setup times out: no response to %s', (what) => {
    const story = createStory(3, STORY_PLAN, [what]);
    submit(story, { setupMsMax: 5000 });
    expect(endOf(story)).toMatchObject({ reason: 'setup-failed', message: 'the nodes were not ready within 5 s' });
  });

  it('normally when waiting for nodes took longer than the setup timeout', () => {
    const story = createStory(3);
    story.kill('n2');
    submit(story, { setupMsMax: 5000 });
    story.until(20_000);
    story.join('n3');
    expect(endOf(story)).toMatchObject({ reason: 'completed', exits: ['pass'] });
  });

  it.each<[string, Parameters<Story['dispatch']>[1], string]>([
    ['a meeting that cannot be created', { type: 'provision-failed', claim: { shard: 0, epoch: 1 }, message: 'HTTP 503' }, 'HTTP 503'],
    ['workers that cannot run it', { type: 'prepared', claims: [], problem: 'no sipp here' }, 'no sipp here'],
  ])('when setup fails: %s', (_, event, message) => {
    const story = createStory(3, STORY_PLAN, ['prepare', 'provision']);
    submit(story);
    story.until(2000);
    story.dispatch('n1', event);
    story.until(4000);
    expect(endingOf(story)).toEqual({ reason: 'setup-failed', message });
  });

  it('when setup fails: a plan that no load node can load', () => {
    const story = createStory(3, STORY_PLAN, ['prepare', 'provision']);
    submit(story);
    story.until(2000);
    for (const node of ['n0', 'n1', 'n2']) story.dispatch(node, { type: 'plan-failed', message: 'no such bundle' });
    story.until(4000);
    expect(endingOf(story)).toEqual({
      reason: 'setup-failed',
      message: 'no usable node: n0, n1, n2 cannot load the scenario: no such bundle',
    });
  });

  it.each([
    ['target-unresolved', ['n0', 'n1', 'n2']],
    ['setup-failed', ['n0']],
  ])('with %s when no node is usable, and %j cannot resolve a target', (reason, unresolvedOn) => {
    const story = createStory(3, STORY_PLAN, ['prepare', 'provision']);
    submit(story);
    story.until(2000);
    for (const node of ['n0', 'n1', 'n2']) {
      const trouble = { work: 'all', message: 'cannot run the scenario', isUnresolvedTarget: unresolvedOn.includes(node) } as const;
      story.dispatch(node, { type: 'preflight-finished', troubles: [trouble] });
    }
    story.until(4000);
    expect(endingOf(story)).toMatchObject({ reason });
  });

  it('when its time limit has passed', () => {
    const story = started({ wallMsMax: 9000 });
    expect(endOf(story)).toMatchObject({ reason: 'wall-limit' });
    expect(phasesOf(story, 'seed').find(({ body }) => body.phase === 'draining')?.body.atSwarmMs).toBeLessThan(9200);
  });

  it('when a threshold or the scenario aborts it', () => {
    const story = started();
    story.dispatch('seed', { type: 'abort-wanted', reason: 'aborted-by-threshold', message: 'p95 over 1 s' });
    expect(endOf(story)).toMatchObject({ reason: 'aborted-by-threshold', message: 'p95 over 1 s' });
  });

  it.each(['drain', 'now'] as const)('when the operator stops it: %s', (mode) => {
    const story = started();
    story.dispatch('n1', { type: 'order', order: signedForTests({ order: 'stop', runId: 'run', mode, reason: 'enough' }) });
    expect(endOf(story)).toMatchObject({ reason: 'stopped' });
  });

  it('normally despite a stop command for another run or with an invalid signature', () => {
    const story = started();
    story.dispatch('n1', { type: 'order', order: signedForTests({ order: 'stop', runId: 'other', mode: 'now', reason: 'enough' }) });
    const forged = { ...signedForTests({ order: 'stop', runId: 'run', mode: 'now', reason: 'enough' }), signature: new Uint8Array([0]) };
    story.dispatch('n1', { type: 'order', order: forged });
    expect(story.nodes.get('n1')?.refused.get('order-without-operator-signature')).toBe(1);
    expect(endOf(story)).toMatchObject({ reason: 'completed' });
  });
});

it('a stop command ends the load although no coordinator can be elected', () => {
  const story = started({}, 2);
  const isRunning = (): boolean => [...story.nodes.get('n1')!.owner.owned.values()].some(({ stage }) => stage === 'running');
  for (const node of ['seed', 'n0']) story.kill(node);
  story.until(5000 + DEFAULT_TIMING.leaseMs);
  expect(isRunning()).toBe(true);
  story.dispatch('n1', { type: 'order', order: signedForTests({ order: 'stop', runId: 'run', mode: 'drain', reason: 'enough' }) });
  expect(isRunning()).toBe(false);
  story.until(10_000);
  expect(isRunning()).toBe(false);
});

it('a scout joins the run without a shard or a vote', () => {
  const story = createStory(3);
  story.join('scout');
  submit(story);
  story.until(5000);
  const { chain, assignment } = story.nodes.get('seed') ?? {};
  expect(chain?.phase).toBe('running');
  expect(chain?.roster.get('scout')).toMatchObject({ role: 'scout', voter: false });
  expect(new Set(assignment?.owners)).toEqual(new Set(['n0', 'n1', 'n2']));
  expect(endOf(story)).toMatchObject({ reason: 'completed', exits: ['pass'] });
});

describe('the scout of an enrolled host', () => {
  const phaseAt = (story: Story, atMs: number) => {
    story.until(atMs);
    return story.nodes.get('seed')?.chain.phase;
  };
  const invite = (areRequired: boolean): Story => {
    const story = createStory(2);
    submit(story, { enrolledHosts: { invited: ['db'], absent: [], areRequired } });
    return story;
  };

  it.each([true, false])('is awaited (required: %s)', (areRequired) => {
    const story = invite(areRequired);
    story.join('scout-of-another-host');
    expect(phaseAt(story, 10_000)).toBe('forming');
    story.join('scout', { capabilities: { ...configOf('scout', 2).capabilities, labels: { host: 'db' } } });
    expect(phaseAt(story, 15_000)).toBe('running');
  });

  it('is given up if it is optional', () => {
    expect(phaseAt(invite(false), 35_000)).toBe('running');
  });

  it('fails the run by its name if it is required and never joins', () => {
    const story = invite(true);
    expect(phaseAt(story, DEFAULT_TIMING.formMsMax + 5000)).toBe('sealed');
    expect(story.nodes.get('seed')?.chain).toMatchObject({ exit: 'capacityNeverReached', endMessage: expect.stringContaining('from db;') });
  });
});

describe('a node whose instance is reclaimed', () => {
  const reclaimNotice = { reason: 'the vendor takes the machine back', graceMsMax: 1000 };

  it.each<Partial<Manifest>>([{}, { onNodeLoss: { kind: 'fail' } }, { onNodeLoss: { kind: 'tolerate', percent: 1 } }])(
    'hands over its shards under any policy, and the run continues: %j',
    (overrides) => {
      const story = started(overrides);
      const ownedShards = (story.nodes.get('n1')?.assignment?.owners ?? []).filter((owner) => owner === 'n1').length;
      expect(ownedShards).toBeGreaterThan(0);
      story.dispatch('n1', { type: 'signal', mode: 'leave', why: reclaimNotice });
      story.until(15_000);
      expect(story.lines.some((line) => line.includes(`{event:left,node:n1,claims:${ownedShards},reason:${reclaimNotice.reason}}`))).toBe(
        true,
      );
      // The handover did not wait for a timeout, and every shard has an owner.
      expect(story.lines.some((line) => line.includes('event:down,node:n1'))).toBe(false);
      expect(story.nodes.get('n0')?.assignment?.owners.every((owner) => owner !== null && owner !== 'n1')).toBe(true);
      story.until(150_000);
      expect(endingOf(story).reason).toBe('completed');
      expect(exits(story)).toMatchObject({ n0: 'pass', n1: 'stoppedByOperator', n2: 'pass', seed: 'pass' });
    },
  );

  it('does not count as lost after it says hello again, before it is readmitted', () => {
    const story = started({ onNodeLoss: { kind: 'fail' } });
    story.dispatch('n1', { type: 'signal', mode: 'leave', why: reclaimNotice });
    // The node is marked down within one heartbeat and then exits.
    story.until(15_000);
    const { log, config } = story.nodes.get('n1')!;
    const { voter, role, capabilities, addresses, version } = config;
    const body = { incarnation: 2, voter, role, capabilities, addresses, version };
    const hello = sealForTests({ ...nextHeader(log, 'n1'), kind: 'hello', body });
    story.dispatch('seed', { type: 'message', from: 'n1', message: { type: 'entries', entries: [hello] } });
    expect(story.nodes.get('seed')?.facts.leaving.has('n1')).toBe(false);
    story.until(150_000);
    expect(endingOf(story).reason).toBe('completed');
  });

  it('ends the run if it was the only load node', () => {
    const story = started({}, 1);
    story.dispatch('n0', { type: 'signal', mode: 'leave', why: reclaimNotice });
    story.until(150_000);
    expect(endingOf(story)).toMatchObject({ reason: 'node-lost', message: 'every load node was lost' });
  });
});

it('a joiner admitted only by a deposed coordinator is reported as missing', () => {
  const story = started();
  const { config, coordinator } = story.nodes.get('n0')!;
  const { voter, role, capabilities, addresses, version } = config;
  const body = { incarnation: 1, voter, role, capabilities, addresses, version };
  const hello = sealForTests({ author: 'x0', seq: 1, prev: '', lamport: 1, kind: 'hello', body });
  const decision = { author: 'n2', seq: 99 };
  const claims = [{ shard: 1, epoch: 2 }];
  const claim = sealForTests({ author: 'x0', seq: 2, prev: hello.hash, lamport: 2, kind: 'claim', body: { decision, claims } });
  story.dispatch(coordinator!.node, { type: 'message', from: 'x0', message: { type: 'entries', entries: [hello, claim] } });
  expect(endOf(story).reason).toBe('completed');
  expect(story.lines.filter((line) => line.includes('starts evaluate'))).toEqual([expect.stringContaining('node:x0,from:1,to:null')]);
});

describe('a lost node', () => {
  it.each<[string, Partial<Manifest>, EndReason]>([
    ['has its load reassigned', {}, 'completed'],
    ['ends the run', { onNodeLoss: { kind: 'fail' } }, 'node-lost'],
    ['is tolerated up to a percentage of the load', { onNodeLoss: { kind: 'tolerate', percent: 90 } }, 'completed'],
    ['is not tolerated beyond that percentage', { onNodeLoss: { kind: 'tolerate', percent: 1 } }, 'node-lost'],
  ])('depending on the policy, %s', (_, overrides, reason) => {
    const story = started(overrides);
    story.kill('n1');
    expect(endOf(story)).toMatchObject({ reason });
    const moved = story.lines.some((line) => /starts load \d+\.2 /.test(line));
    expect(moved).toBe(overrides.onNodeLoss === undefined);
  });

  it('whose shards overload the others is reported once, by the coordinator', () => {
    const plan = planOf([0, 1].map((id) => shardOf(id, { costMillicores: 1200, needsMeetings: false })));
    const story = started({}, 2, plan);
    story.kill('n1');
    story.until(20_000);
    const warnings = story.lines.filter((line) => line.includes('may need 2.40 cores'));
    expect(warnings.map((line) => line.trim().split(/ +/)[1])).toEqual(['seed']);
  });

  it('ends the run under any policy if it was the last one', () => {
    const story = started({}, 2, { ...STORY_PLAN, durationMs: 40_000 });
    // A seed and two nodes keep quorum for only one loss, so the second node leaves gracefully.
    story.kill('n0');
    story.until(25_000);
    story.dispatch('n1', { type: 'signal', mode: 'leave' });
    story.until(30_000);
    expect(endingOf(story)).toEqual({ reason: 'node-lost', message: 'every load node was lost' });
  });
});
