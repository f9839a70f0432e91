// Benchmark `h323-density`: H.323 calls of 230 kbit/s each way per generator core, compared with `sip`. For both, the
// result is extrapolated as calls divided by cores used, at a load that the echo on the other core can sustain.

import { out } from '../../../node/adapters/terminal.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { CALL_TYPES, holdCalls } from './h323/held-calls.ts';
import { describeCores, withBenchHarness } from './harness/harness.ts';
import { alternate, type Contender } from './harness/rounds.ts';

export const about = 'H.323 calls with audio and video per core, compared with SIP';

const CALLS = 800;

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const [rounds, seconds] = quick ? [1, 4] : [5, 6];
  out(describeCores());
  return withBenchHarness(async (harness) => {
    const contenders = CALL_TYPES.map(
      (type): Contender => ({
        name: type,
        async run() {
          const { cores, words } = await holdCalls(harness, { type, calls: CALLS, video: 'video-150k', seconds });
          return { figure: CALLS / cores, words };
        },
      }),
    );
    const [figure, baseline] = (await alternate(contenders, rounds, 'calls/core')) as [number, number];
    return { figure, unit: 'calls/core', baseline, reach: 1, reachIs: 'ratio', better: 'higher' };
  });
}
