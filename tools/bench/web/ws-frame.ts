// Measures the CPU time per received frame in a worker whose viewers measure delivery, against a bare `ws` client that
// only counts, with the same connections and messages. Both include one ping and pong per message. Rounds alternate,
// and the medians are compared.

import { out } from '../../../node/adapters/terminal.ts';
import { type BenchOptions, type BenchResult, quantile } from '../../bench-helpers.ts';
import { describeCores, withBenchHarness } from '../media/harness/harness.ts';
import { type Audience, holdByWorker, holdByWs } from './websocket/audience.ts';

export const about = 'CPU time per frame that a viewer receives, against a bare client on the ws package';

const GOAL_RATIO = 0.7;
const INIT = { viewers: 4_000, everyMs: 2_000, joinPerS: 1_000 };

const microsecondsPerFrame = ({ cpuSeconds, received }: Audience): number => (cpuSeconds * 1e6) / received;

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const [rounds, seconds] = quick ? [1, 5] : [3, 10];
  out(`${describeCores()}; ${INIT.viewers} connections, a message every ${INIT.everyMs / 1000} s each`);
  return withBenchHarness(async (harness) => {
    const init = { ...INIT, settleS: quick ? 0 : 10 };
    const workerUs: number[] = [];
    const baselineUs: number[] = [];
    for (let round = 0; round < rounds; round++) {
      workerUs.push(microsecondsPerFrame(await holdByWorker(harness, init, seconds)));
      baselineUs.push(microsecondsPerFrame(await holdByWs(harness, init, seconds)));
      out(`  worker ${workerUs.at(-1)?.toFixed(1)} µs per frame, bare ws ${baselineUs.at(-1)?.toFixed(1)}`);
    }
    const [figure, baseline] = [quantile(workerUs, 0.5), quantile(baselineUs, 0.5)];
    return { figure, unit: 'us/frame', baseline, reach: GOAL_RATIO, reachIs: 'ratio', better: 'lower' };
  });
}
