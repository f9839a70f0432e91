// Benchmark `seeds`: the number of whole-cluster simulator seeds (tools/sim) that violate an invariant or produce a
// report that does not match what ran. Each seed is a swarm with its own node losses, paused machines and impaired
// links. `--trials` sets the number of seeds.

import { availableParallelism } from 'node:os';
import { out } from '../../../node/adapters/terminal.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { runSeeds } from '../../sim/run-seeds.ts';
import { describeFailure } from '../../sim/summary.ts';

export const about = 'simulated swarms with node losses that violate an invariant or produce a wrong report, out of 100,000';
export const minutesMax = 180;

const SEEDS = { quick: 300, full: 100_000 } as const;

export async function bench({ quick, trials }: BenchOptions): Promise<BenchResult> {
  const count = trials ?? (quick ? SEEDS.quick : SEEDS.full);
  const { seeds, failures } = await runSeeds({
    from: 1,
    count,
    secondsMax: Number.POSITIVE_INFINITY,
    jobs: availableParallelism(),
    failuresMax: count,
    onFailure: (failure) => out(describeFailure(failure, false)),
  });
  if (seeds !== count) throw new Error(`only ${seeds} of ${count} seeds were run`);
  publish('Simulated swarms that violate a guarantee or misreport what ran', `${failures.length} of seeds 1 to ${amount(count)}`);
  return { figure: failures.length, unit: 'seeds', baseline: null, reach: 0, better: 'lower' };
}
