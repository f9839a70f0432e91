// Tests swarms under the cost model (tools/sim/costs.ts), in cases where the coordinator's event loop, the distance
// between regions or a long history decides the outcome. The swarm-1000 benchmark simulates the full size.

import { expect, it } from 'vitest';
import { DEFAULT_TIMING } from '../../node/core/config.ts';
import { type SeedOptions, simulateOnce } from '../../tools/sim/run-seed.ts';
import { missedGoals, runSwarm, SWARM_1000, type SwarmCase } from '../../tools/sim/swarm-run.ts';
import { swarmSpec } from '../../tools/sim/swarm-spec.ts';

/** One seed and four load nodes under the default policy. */
const SMALL: SwarmCase = { ...SWARM_1000, loadNodes: 4, dedicatedVoters: 0, onCoordinatorLoss: 'terminate', faults: [], historyS: 0 };

it.each([2000, 3000, 8000])('a coordinator that is paused for %i ms costs neither the run nor any load', (pauseMs) => {
  for (let seed = 1; seed <= 4; seed++) {
    const result = runSwarm({ ...SMALL, seed, faults: ['coordinator-pause'], pauseMs });
    expect(result, `seed ${seed}`).toMatchObject({ alarm: null, end: 'completed', hasVerdict: true, stoppedShards: 0, missingWindows: 0 });
  }
});

it('the report has every window of the survivors when the coordinator is lost after 35 minutes', () => {
  const result = runSwarm({ ...SMALL, faults: ['coordinator-loss'], historyS: 35 * 60 });
  expect(result).toMatchObject({ alarm: null, end: 'coordinator-lost', hasVerdict: true, missingWindows: 0 });
  expect(result.survivorWindows).toBeGreaterThan(4 * 35 * 60);
});

it('the first successor writes the verdict when 100 nodes lose their coordinator after 90 minutes', () => {
  const result = runSwarm({ ...SMALL, loadNodes: 100, faults: ['coordinator-loss'], historyS: 90 * 60, stopsAtVerdict: true });
  expect(result).toMatchObject({ alarm: null, end: 'coordinator-lost', hasVerdict: true, resignations: 0, missingWindows: 0 });
});

it('a swarm with dedicated voters meets the goals of swarm-1000, and its event loop has room for 1,000 nodes', () => {
  const loadNodes = 60;
  const result = runSwarm({ ...SWARM_1000, loadNodes, stopsAtVerdict: true });
  expect(missedGoals(result)).toEqual([]);
  expect(result.loopUtilization).toBeGreaterThan(0);
  expect((result.loopUtilization * 1000) / loadNodes).toBeLessThan(1);
});

it.each([1, 2, 3])('nodes that the seed refers to others do not wait an idle period for the log, with seed %i', (seed) => {
  const spec = swarmSpec({ ...SMALL, seed, loadNodes: 24, durationMs: 1000 });
  const connectedMs = new Map();
  const waitedMs = new Map();
  const watch: SeedOptions['watch'] = ({ eventQueue }) => ({
    afterStep({ id, state }, event) {
      if (event.type === 'peer-up' && !connectedMs.has(id)) connectedMs.set(id, eventQueue.nowMs);
      if (state?.sync.isServed && !waitedMs.has(id)) waitedMs.set(id, eventQueue.nowMs - connectedMs.get(id));
    },
  });
  expect(simulateOnce(spec, { watch }, 0).failure).toBeNull();
  expect(waitedMs.size).toBe(spec.nodes.length);
  expect(Math.max(...waitedMs.values())).toBeLessThan(DEFAULT_TIMING.syncIdleMs);
});

it('a large swarm starts only when every node is ready, without a log entry for each', () => {
  const spec = swarmSpec({ ...SMALL, loadNodes: 52, durationMs: 1000 });
  const readyNodes = new Set();
  let atStart: unknown;
  const watch: SeedOptions['watch'] = () => ({
    afterStep({ id, state }) {
      if (state?.owner.readyFor) readyNodes.add(id);
      if (state?.chain.phase === 'running') atStart ??= { readyNodes: readyNodes.size, readyEntries: state.facts.ready.size };
    },
  });
  expect(simulateOnce(spec, { watch }, 0).failure).toBeNull();
  expect(atStart).toEqual({ readyNodes: 52, readyEntries: 0 });
});
