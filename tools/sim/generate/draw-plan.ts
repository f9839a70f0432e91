// Draws a random plan: some meeting shards, then stripes of endpoint groups with start and stop times, costs, types and
// constraints. It does not come from a scenario, and only has to satisfy the contract of plan-types.ts.

import { hashInts } from '../../../node/base/rng.ts';
import type { Plan, Shard } from '../../../node/plan/plan-types.ts';
import { createSimRandom, RANDOM_STREAM, type SimRandom } from '../random.ts';

const MEETINGS_PER_SHARD = 4;

function drawMeetingShards(random: SimRandom, durationMs: number): Shard[] {
  const shardCount = random.bernoulli(0.5) ? random.integer(1, 5) : 0;
  return Array.from(
    { length: shardCount },
    (_, index): Shard => ({
      id: index,
      kind: 'meetings',
      type: 'http',
      groupIndex: -1,
      stripe: 0,
      stripes: 1,
      meetingFirst: index * MEETINGS_PER_SHARD,
      meetingCount: MEETINGS_PER_SHARD,
      count: MEETINGS_PER_SHARD,
      activeMax: 0,
      costMillicores: 1,
      startMs: 0,
      stopMs: durationMs,
      needsMeetings: false,
      constraints: {},
    }),
  );
}

function drawEndpointShards(random: SimRandom, firstId: number, durationMs: number): Shard[] {
  const total = Math.round(random.skewedLow(5, 200));
  const shards: Shard[] = [];
  for (let groupIndex = 0; shards.length < total; groupIndex++) {
    const stripes = Math.min(total - shards.length, random.integer(1, 40));
    const type = random.pick(['http', 'http', 'websocket', 'exec']);
    const startMs = random.bernoulli(0.4) ? 0 : Math.round(random.between(0, durationMs * 0.7));
    const stopMs = random.bernoulli(0.5) ? durationMs : Math.round(random.between(startMs + 1000, durationMs));
    const count = random.integer(1, 200);
    const needsMeetings = firstId > 0 && random.bernoulli(0.5);
    const constraints: Record<string, string> = random.bernoulli(0.1) ? { region: 'eu' } : {};
    for (let stripe = 0; stripe < stripes; stripe++) {
      shards.push({
        id: firstId + shards.length,
        kind: 'endpoints',
        type,
        groupIndex,
        stripe,
        stripes,
        meetingFirst: 0,
        meetingCount: 0,
        count,
        activeMax: count,
        costMillicores: random.integer(1, 60),
        startMs,
        stopMs: Math.max(startMs + 1000, stopMs),
        needsMeetings,
        constraints,
      });
    }
  }
  return shards;
}

export function drawPlan(seed: number): Plan {
  const random = createSimRandom(seed, RANDOM_STREAM.plan);
  const durationMs = Math.round(random.skewedLow(10_000, 60_000));
  const meetings = drawMeetingShards(random, durationMs);
  const endpoints = drawEndpointShards(random, meetings.length, durationMs);
  let endpointCount = 0;
  for (const shard of endpoints) endpointCount += shard.count;
  return {
    hash: `plan-${hashInts(seed, endpoints.length)}`,
    shards: [...meetings, ...endpoints],
    meetingCount: meetings.length * MEETINGS_PER_SHARD,
    endpointCount,
    activeMax: endpointCount,
    durationMs: Math.max(...endpoints.map((shard) => shard.stopMs)),
    gracefulStopMs: random.integer(0, 2000),
    restartRatePerS: random.integer(1, 500),
  };
}
