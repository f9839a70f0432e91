// Tests the exits that a node takes on its own (P5): without any further messages, it still exits with the right status
// within the stated time limit.

import { describe, expect, it } from 'vitest';
import { DEFAULT_TIMING } from '../../../node/core/config.ts';
import type { Entry, Manifest } from '../../../node/core/messages.ts';
import { createLogBuilder, type LogBuilder } from '../../support/log-builder.ts';
import { createSingleNode, type SingleNode, VOTERS } from '../../support/swarm/single-node.ts';
import { createStory, manifestOf, STORY_PLAN, signedForTests } from '../../support/swarm/story.ts';

const { graceMs, formMsMax, leaseMs, stopMs, flushMs } = DEFAULT_TIMING;
const STEP_MS = 50;
const drainMsMax = STORY_PLAN.gracefulStopMs + stopMs + flushMs + graceMs;

interface World {
  readonly builder: LogBuilder;
  readonly subject: SingleNode;
  readonly roster: Entry;
}

/**
 * Returns node b in a swarm of five with a sealed roster. Node a is the coordinator, and the test controls how long it
 * sends heartbeats. The other nodes' entries arrive at `joinedMs`.
 */
function member(overrides: Partial<Manifest> = {}, joinedMs = 0): World {
  const builder = createLogBuilder();
  const subject = createSingleNode('b');
  const hello = subject.tick(0).persist;
  for (const node of VOTERS) if (node !== 'b') builder.hello(node);
  subject.receiveEntries(hello);
  const manifest = builder.manifest('a', overrides);
  const roster = builder.roster('a', 1, builder.found('a', VOTERS), manifest, VOTERS);
  for (let ms = STEP_MS; ms <= joinedMs; ms += STEP_MS) subject.tick(ms);
  subject.receiveEntries(builder.entries);
  subject.dispatch({ type: 'plan-loaded', plan: STORY_PLAN });
  return { builder, subject, roster };
}

/** Runs until the node exits. The coordinator's heartbeats arrive until `heartbeatsUntilMs`. */
function exitOf(subject: SingleNode, heartbeatsUntilMs: number, untilMs = 400_000): { atMs: number; exit: string; message: string } {
  for (let ms = subject.state.nowMs + STEP_MS; ms <= untilMs; ms += STEP_MS) {
    subject.at(ms);
    const heartbeat = { type: 'heartbeat', term: 1, heartbeat: ms, swarmMs: ms } as const;
    const heartbeatEffects =
      ms <= heartbeatsUntilMs && ms % 1000 === 0 ? subject.dispatch({ type: 'gossip', from: 'a', gossip: heartbeat }).exit : null;
    const exit = heartbeatEffects ?? subject.tick(ms).exit;
    if (exit !== null) return { atMs: ms, ...exit };
  }
  throw new Error('the node never exited');
}

const phase = ({ builder, subject, roster }: World, overrides: Parameters<LogBuilder['phase']>[3]): Entry => {
  const entry = builder.phase('a', 1, roster, overrides);
  subject.receiveEntries([entry]);
  return entry;
};

describe('a node exits on its own', () => {
  it('when it has received no coordinator heartbeat for the grace period', () => {
    const world = member();
    phase(world, { phase: 'running' });
    const { atMs, exit } = exitOf(world.subject, 20_000);
    expect(exit).toBe('quorumLost');
    expect(atMs).toBeGreaterThan(20_000 + graceMs);
    expect(atMs).toBeLessThanOrEqual(20_000 + leaseMs + graceMs + STEP_MS);
  });

  it('one grace period after it learned of the roster, however long it had waited for a coordinator', () => {
    const joinedMs = 2 * graceMs;
    const { subject } = member({}, joinedMs);
    expect(subject.state.exited).toBe(false);
    expect(exitOf(subject, 0)).toMatchObject({ exit: 'quorumLost', atMs: joinedMs + graceMs + STEP_MS });
  });

  it('with the end reason when the coordinator is lost while draining', () => {
    const world = member();
    phase(world, { phase: 'draining', reason: 'wall-limit' });
    expect(exitOf(world.subject, 2000).exit).toBe('budgetReached');
    const completed = member();
    phase(completed, { phase: 'draining', reason: 'completed' });
    expect(exitOf(completed.subject, 2000).exit, 'the run has no verdict').toBe('quorumLost');
  });

  it('when the swarm never formed', () => {
    const subject = createSingleNode('b');
    const { atMs, exit } = exitOf(subject, 0);
    expect(exit).toBe('capacityNeverReached');
    expect(atMs).toBe(Math.ceil((formMsMax + graceMs + 1) / STEP_MS) * STEP_MS);
  });

  it('when the time limit of the run has passed, although the coordinator keeps running', () => {
    const world = member({ wallMsMax: 30_000 });
    phase(world, { phase: 'running' });
    const { atMs, exit } = exitOf(world.subject, 400_000);
    expect(exit).toBe('budgetReached');
    expect(atMs).toBeLessThanOrEqual(30_000 + drainMsMax + STEP_MS);
  });

  it('at a limit that a restart does not reset: it had recorded 20 s', () => {
    const { builder } = member({ wallMsMax: 30_000 });
    const subject = createSingleNode('b', { incarnation: 2 }, { entries: builder.entries, windowLast: 20 });
    subject.dispatch({ type: 'plan-loaded', plan: STORY_PLAN });
    const { atMs, exit } = exitOf(subject, 400_000);
    expect(exit).toBe('budgetReached');
    expect(atMs).toBeLessThanOrEqual(10_000 + drainMsMax + STEP_MS);
  });

  it('at a limit that a restart does not reset: it has no spool, and most nodes in its batch log had recorded 20 s', () => {
    const { builder } = member({ wallMsMax: 30_000 });
    const subject = createSingleNode('b', { incarnation: 2 }, { entries: builder.entries, windowLast: 0 });
    subject.dispatch({ type: 'plan-loaded', plan: STORY_PLAN });
    const held = new Map([20, 20, 9000].map((last, index) => [`n${index}`, { intervals: [{ first: 1, last }] }]));
    subject.dispatch({ type: 'windows-held', held, isCaughtUp: true, handedOverTo: null });
    const { atMs, exit } = exitOf(subject, 400_000);
    expect(exit).toBe('budgetReached');
    expect(atMs).toBeGreaterThan(10_000);
    expect(atMs).toBeLessThanOrEqual(10_000 + drainMsMax + STEP_MS);
  });

  it('when a drain is never sealed, although the coordinator keeps running', () => {
    const world = member({ wallMsMax: 300_000 });
    phase(world, { phase: 'draining', reason: 'stopped' });
    const { atMs, exit } = exitOf(world.subject, 400_000);
    expect(exit).toBe('stoppedByOperator');
    expect(atMs).toBeLessThanOrEqual(drainMsMax + 2 * STEP_MS);
  });

  it("when the run is sealed, with the seal's exit status, after sending its bye entry", () => {
    const world = member();
    const draining = phase(world, { phase: 'draining', reason: 'completed' });
    const sealed = world.builder.phase('a', 1, draining, { phase: 'sealed', exit: 'thresholdFailed', message: 'p95' });
    expect(world.subject.receiveEntries([sealed]).persist.map(({ kind }) => kind)).toContain('bye');
    const { atMs, exit } = exitOf(world.subject, 0, 1500);
    expect(exit).toBe('thresholdFailed');
    expect(atMs).toBeGreaterThan(STEP_MS);
  });

  it.each<[string, Parameters<SingleNode['dispatch']>[0], string]>([
    ['a second signal', { type: 'signal', mode: 'now' }, 'stoppedByOperator'],
    ['the death of its parent process', { type: 'signal', mode: 'orphaned' }, 'quorumLost'],
    ['a disk failure', { type: 'storage-failed', message: 'no space' }, 'storageFailed'],
  ])('immediately on %s', (_, event, exit) => {
    const { subject } = member();
    subject.at(100);
    expect(subject.dispatch(event).exit).toMatchObject({ exit });
    expect(subject.tick(200).exit, 'once').toBeNull();
  });

  it('after a signal to leave, even if no node accepts its last windows', () => {
    const world = member();
    phase(world, { phase: 'running' });
    world.subject.at(10);
    world.subject.dispatch({ type: 'signal', mode: 'leave' });
    const { atMs, exit } = exitOf(world.subject, 60_000, 60_000);
    expect(exit).toBe('stoppedByOperator');
    expect(atMs).toBeLessThanOrEqual(flushMs + 3 * STEP_MS);
  });
});

describe('the coordinator', () => {
  it('exits after all nodes that still respond, and within half a grace period', () => {
    const story = createStory(3);
    story.until(100);
    story.dispatch('seed', { type: 'order', order: signedForTests({ order: 'manifest', manifest: manifestOf() }) });
    for (let ms = 200; ms < 60_000 && story.nodes.get('n0')?.chain.phase !== 'draining'; ms++) story.until(ms);
    expect(story.nodes.get('n0')?.chain.phase).toBe('draining');
    story.cut('n0', 'seed', true);
    story.until(60_000);
    const exitLines = story.lines.filter((line) => / exits /.test(line)).map((line) => line.trim().split(/ +/));
    expect(exitLines.map(([, node]) => node)).toEqual(['n1', 'n2', 'seed', 'n0']);
    expect(story.alive.size).toBe(0);
  });
});
