// Benchmark `h323-memory`: the memory of an established H.323 call with two-way audio, compared with `sip`. It is the
// difference in resident set size between a worker with few calls and one with many. Kernel memory for the call's
// connection is not included.

import { out } from '../../../node/adapters/terminal.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { CALL_TYPES, holdCalls } from './h323/held-calls.ts';
import { describeCores, withBenchHarness } from './harness/harness.ts';
import { alternate, type Contender } from './harness/rounds.ts';

export const about = 'resident memory per established H.323 call with audio in a worker, compared with SIP';

const FEW = 200;
const GOAL_KB = 40;

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const [rounds, seconds, calls] = quick ? [1, 1, 700] : [3, 6, 1_700];
  out(describeCores());
  return withBenchHarness(async (harness) => {
    const contenders = CALL_TYPES.map(
      (type): Contender => ({
        name: type,
        async run() {
          const few = await holdCalls(harness, { type, calls: FEW, video: false, seconds });
          const many = await holdCalls(harness, { type, calls, video: false, seconds });
          return { figure: (many.residentBytes - few.residentBytes) / (calls - FEW) / 1000, words: many.words };
        },
      }),
    );
    const [figure, baseline] = (await alternate(contenders, rounds, 'kB/call')) as [number, number];
    return { figure, unit: 'kB/call', baseline, reach: GOAL_KB, better: 'lower' };
  });
}
