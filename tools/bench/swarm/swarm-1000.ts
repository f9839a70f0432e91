// swarm-1000: simulates 1,000 load nodes in six regions with the real protocol code, so all times and utilizations come from the
// simulator's cost model. An observer founds the swarm and hands over to five dedicated voters in different regions. The swarm gets
// three hours of history, then loses a region with one of its voters, and 20 s later its coordinator. The first swarm runs until
// every node has exited, and the others until the verdict.

// `--trials` sets the number of swarms. `npm run sim:swarm -- --seed S` prints the events of one, and can change its size.

import { availableParallelism } from 'node:os';
import { out } from '../../../node/adapters/terminal.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { describeSwarm, missedGoals, SWARM_1000, type SwarmResult } from '../../sim/swarm-run.ts';
import { runSwarmInThread } from '../../sim/swarm-thread.ts';

export const about = 'simulated 1,000-node swarms, out of 20, that miss a goal after losing a region and their coordinator';
export const minutesMax = 90;

const QUICK = { nodes: 100, seeds: 2 };
const FULL = { nodes: SWARM_1000.loadNodes, seeds: 20 };
/** Each swarm takes a few gigabytes of memory. */
const THREADS_MAX = 2;

function publishRanges(results: readonly SwarmResult[]): void {
  const range = (pick: (result: SwarmResult) => number | null, scale: number, unit: string): string => {
    const values = results.map((result) => (pick(result) ?? Number.POSITIVE_INFINITY) * scale);
    const ends = [Math.min(...values), Math.max(...values)].map((value) => Number(value.toFixed(1)));
    return `${[...new Set(ends)].join(' to ')}${unit}`;
  };
  publish(
    'The load runs after the last join',
    range((result) => result.startMs, 1e-3, ' s'),
  );
  publish(
    'The load runs after the last boot',
    range((result) => result.startAfterBootMs, 1e-3, ' s'),
  );
  publish(
    'A successor leads after',
    range((result) => result.successorMs, 1e-3, ' s'),
  );
  publish(
    'Connections of a load node, median',
    range((result) => result.connectionsMedian, 1, ''),
  );
  publish(
    'Connections of a load node, maximum',
    range((result) => result.connectionsMax, 1, ''),
  );
  publish(
    'The seed sends while the swarm forms',
    range((result) => result.seedSentBytes, 1e-6, ' MB'),
  );
  publish(
    "Utilization of the coordinator's event loop",
    range((result) => result.loopUtilization, 100, ' %'),
  );
  publish(
    'Utilization of the busiest statistics thread',
    range((result) => result.statisticsUtilization, 100, ' %'),
  );
}

export async function bench({ quick, trials }: BenchOptions): Promise<BenchResult> {
  const { nodes: loadNodes, seeds: defaultTrials } = quick ? QUICK : FULL;
  const seeds = Array.from({ length: trials ?? defaultTrials }, (_, index) => index + 1);
  const results: SwarmResult[] = [];
  const runSeeds = async (): Promise<void> => {
    for (let seed = seeds.shift(); seed !== undefined; seed = seeds.shift()) {
      const result = await runSwarmInThread({ ...SWARM_1000, seed, loadNodes, stopsAtVerdict: seed > 1 });
      results.push(result);
      out(`seed ${seed}: ${describeSwarm(result)}`);
      for (const goal of missedGoals(result)) out(`seed ${seed} misses a goal: ${goal}`);
    }
  };
  await Promise.all(Array.from({ length: Math.min(THREADS_MAX, availableParallelism()) }, runSeeds));
  out(`${results.length} seeds of ${loadNodes} load nodes and ${SWARM_1000.dedicatedVoters} dedicated voters`);
  publishRanges(results);
  const failedSeeds = results.filter((result) => missedGoals(result).length > 0).length;
  publish(`Simulated swarms of ${amount(loadNodes)} nodes that fail a check or exceed a time limit`, `${failedSeeds} of ${results.length}`);
  return { figure: failedSeeds, unit: 'seeds', baseline: null, reach: 0, better: 'lower' };
}
