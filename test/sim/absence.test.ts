// Tests nodes that return after an absence. A stalled process rejoins under the current coordinator, however long it
// stalled. A seed that was cut off waits longer than the paid load instances. The node that wrote the verdict waits for
// a seed that missed the end.

import { expect, it } from 'vitest';
import { runSeed } from '../../tools/sim/run-seed.ts';
import type { FaultSpec } from '../../tools/sim/spec.ts';
import type { SimWorld } from '../../tools/sim/world.ts';
import { fault, faultFreeSpec } from './fault-free-spec.ts';

const LOAD_MS = 10_000;
const AWAY_MS = 20_000;
/** T0 is at about 6 s, and the plan lasts 30 s. */
const NEAR_END_MS = 32_000;

interface SimulationResult {
  readonly exits: readonly (string | null)[];
  readonly failure: string | null;
  readonly elections: number;
}

/** Simulates an otherwise fault-free cluster whose first node carries no load, like a seed. */
function simulate(injected: FaultSpec, seed: number, { isLedBySeed = false } = {}): SimulationResult {
  const faultFree = faultFreeSpec({ faults: [injected], healMs: injected.atMs + injected.durationMs });
  const nodes = faultFree.nodes.map((node, index) =>
    index === 0 ? { ...node, role: 'witness' as const } : { ...node, voter: !isLedBySeed },
  );
  const spec = { ...faultFree, seed, nodes, expectNodes: faultFree.expectNodes - 1, expectWitnesses: 1, isLedBySeed };
  let world: SimWorld | undefined;
  const observer = {
    event: <Event>(event: Event, _node: unknown, current: SimWorld): Event => {
      world = current;
      return event;
    },
  };
  const { failure, counts } = runSeed(seed, { spec, sabotage: observer });
  return { exits: world?.nodes.map(({ exit }) => exit) ?? [], failure: failure?.message ?? null, elections: counts.elections };
}

it('a busy machine causes no election if the seed leads: the run is slower, and ends as planned', () => {
  for (let seed = 1; seed <= 12; seed++) {
    const { exits, failure, elections } = simulate(fault('sigstop', LOAD_MS, 0, 5_000), seed, { isLedBySeed: true });
    expect(failure, `seed ${seed}`).toBeNull();
    expect(new Set(exits), `seed ${seed}`).toEqual(new Set(['pass']));
    expect(elections, `seed ${seed}`).toBe(1);
  }
});

it.each<[string, FaultSpec]>([
  ['a stalled seed', fault('sigstop', LOAD_MS, 0, AWAY_MS)],
  ['a stalled load node', fault('sigstop', LOAD_MS, 3, AWAY_MS)],
  ['a seed that was cut off', fault('isolate', LOAD_MS, 0, AWAY_MS)],
  ['a seed that was stalled when the run ended', fault('sigstop', NEAR_END_MS, 0, 9_000)],
])('%s returns and receives the verdict', (_, injected) => {
  for (let seed = 1; seed <= 12; seed++) {
    const { exits, failure } = simulate(injected, seed);
    expect(failure, `seed ${seed}`).toBeNull();
    expect(new Set(exits), `seed ${seed}`).toEqual(new Set(['pass']));
  }
});
