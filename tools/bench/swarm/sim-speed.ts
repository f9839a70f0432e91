// Benchmark `sim-speed`: how many clusters of 5 to 30 nodes the simulator runs per second on one core, including faults
// and invariant checks. The baseline is the same runs in real time, so the ratio is the simulator's speedup.

import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { drawSpec } from '../../sim/generate/draw-spec.ts';
import { runSeed } from '../../sim/run-seed.ts';

export const about = 'whole-cluster simulator: seeds of 5 to 30 nodes per second on one core, compared with real time';

const NODES_MIN = 5;
const NODES_MAX = 30;
/** An arbitrary range that the tests do not use. */
const FIRST_SEED = 500_000;
/** The first seeds warm up the JIT compiler. */
const WARM_UP_SEEDS = 15;

export async function bench(options: BenchOptions): Promise<BenchResult> {
  const untilS = options.quick ? 10 : 60;
  let seed = FIRST_SEED;
  const simulateNext = (): number => {
    for (;;) {
      const spec = drawSpec(seed++);
      if (spec.nodes.length < NODES_MIN || spec.nodes.length > NODES_MAX) continue;
      const outcome = runSeed(spec.seed, { spec });
      if (outcome.failure !== null) throw new Error(`seed ${spec.seed} failed: ${outcome.failure.message}`);
      return outcome.counts.virtualSeconds;
    }
  };
  for (let warm = 0; warm < WARM_UP_SEEDS; warm++) simulateNext();
  let seedCount = 0;
  let virtualS = 0;
  const startedMs = monotonicNowMs();
  while (monotonicNowMs() - startedMs < untilS * 1000) {
    virtualS += simulateNext();
    seedCount += 1;
  }
  const elapsedS = (monotonicNowMs() - startedMs) / 1000;
  process.stdout.write(`${seedCount} seeds, ${virtualS} s of cluster time in ${elapsedS.toFixed(1)} s\n`);
  return { figure: seedCount / elapsedS, unit: 'seeds/s', baseline: seedCount / virtualS, reach: 20, better: 'higher' };
}
