// Tests how quickly a swarm starts and ends. Both are event-driven, and the full lead time before T0 applies only when
// nodes need it.

import { describe, expect, it } from 'vitest';
import { DEFAULT_TIMING } from '../../../node/core/config.ts';
import { createStory, manifestOf, STORY_PLAN, type Story, signedForTests } from '../../support/swarm/story.ts';

function submitted(plan = STORY_PLAN): Story {
  const story = createStory(3, plan);
  story.dispatch('seed', { type: 'order', order: signedForTests({ order: 'manifest', manifest: manifestOf() }) });
  return story;
}

/** Advances the simulation until the condition holds, and returns that time. */
function runUntil(story: Story, condition: () => boolean): number {
  let ms = story.nodes.get('seed')?.nowMs ?? 0;
  while (!condition() && ms < 60_000) story.until(++ms);
  return ms;
}

const seedOf = (story: Story) => story.nodes.get('seed')!;

function leadMsOf(story: Story): number {
  const decidedMs = runUntil(story, () => seedOf(story).chain.phase === 'running');
  return seedOf(story).chain.t0SwarmMs! - decidedMs;
}

describe('the start of a run', () => {
  it('happens within half a second when all nodes respond within milliseconds', () => {
    const story = submitted();
    leadMsOf(story);
    expect(seedOf(story).chain.t0SwarmMs).toBeLessThan(500);
  });

  it('uses the full lead time when a node does not echo the heartbeat', () => {
    const story = submitted();
    runUntil(story, () => seedOf(story).leader?.probe?.round === 1);
    story.cut('n1', 'seed', true);
    expect(leadMsOf(story)).toBe(DEFAULT_TIMING.startLeadMs);
  });

  it('gives the workers more time for a large plan', () => {
    const shards = STORY_PLAN.shards.map((shard) => (shard.kind === 'endpoints' ? { ...shard, count: 20_000 } : shard));
    expect(leadMsOf(submitted({ ...STORY_PLAN, shards })) - leadMsOf(submitted())).toBeGreaterThan(400);
  });
});

describe('the end of a run', () => {
  it('is sealed without waiting for the next window or heartbeat', () => {
    const story = submitted();
    const sealedMs = runUntil(story, () => seedOf(story).chain.phase === 'sealed');
    expect(sealedMs - (seedOf(story).chain.t0SwarmMs! + STORY_PLAN.durationMs)).toBeLessThan(250);
  });
});
