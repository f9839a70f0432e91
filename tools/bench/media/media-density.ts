// Measures how many endpoints at 230 kbit/s each way (audio-80k and video-150k, with all statistics) one generator core
// sustains: p99 send lateness within 5 ms, no drops at its sockets, and no tainted window. The peer is echo.c on the
// other core, and there is no signaling.
//
// The result is the largest count that was actually sustained, not an extrapolation.

import { out } from '../../../node/adapters/terminal.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { describeCores, withBenchHarness } from './harness/harness.ts';
import { isSaturated, isSustained, type LadderStep, ladderRow, ladderTitle, runStep } from './harness/ladder.ts';

export const about = 'endpoints at 230 kbit/s each way that one core sustains with statistics';

const GOAL = 2_500;
const STEPS = [500, 1_000, 1_500, 1_750, 2_000, 2_250, 2_500, 3_000];
const STEPS_QUICK = [750, 1_500];

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const seconds = quick ? 4 : 8;
  out(`${describeCores()}; media both ways against echo.c, one shared local port`);
  const steps = await withBenchHarness(async (harness) => {
    const results: LadderStep[] = [];
    out(ladderTitle());
    for (const endpoints of quick ? STEPS_QUICK : STEPS) {
      const step = await runStep(harness, endpoints, seconds, quick);
      results.push(step);
      out(ladderRow(step));
      if (isSaturated(step)) break;
    }
    return results;
  });
  const sustained = steps.filter(isSustained).at(-1);
  if (sustained === undefined) out('not even the first step was sustained');
  else
    out(
      `extrapolated from the CPU usage at ${sustained.endpoints} endpoints, a core would sustain ${(sustained.endpoints / sustained.cores).toFixed(0)}`,
    );
  return {
    figure: sustained?.endpoints ?? 0,
    unit: 'endpoints/core',
    baseline: null,
    reach: GOAL,
    better: 'higher',
  };
}
