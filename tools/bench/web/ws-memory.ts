// Measures the memory per idle webcast viewer: the growth of a worker's resident set from few to many viewers, each in
// a fresh worker and after garbage collection. It includes the endpoint, its session and its connection, but not the
// kernel's socket memory. A bare `ws` client and Tsung are measured the same way, with fewer viewers.

import { out } from '../../../node/adapters/terminal.ts';
import { findExecutable } from '../../../node/app/doctor/checks.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { describeCores, withBenchHarness } from '../media/harness/harness.ts';
import { growthKb, holdByWorker, holdByWs } from './websocket/audience.ts';
import { holdByTsung } from './websocket/tsung.ts';

export const about = 'resident memory per connected WebSocket viewer in a worker, against a bare client on the ws package';

const GOAL_KB = 6;
const JOIN_PER_S = 1_000;
const EVERY_MS = 10_000;

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const [few, many, manyWs] = quick ? [1_000, 8_000, 4_000] : [1_000, 16_000, 5_000];
  out(describeCores());
  return withBenchHarness(async (harness) => {
    const audienceOf = (viewers: number): { viewers: number; everyMs: number; joinPerS: number } => ({
      viewers,
      everyMs: EVERY_MS,
      joinPerS: JOIN_PER_S,
    });
    const figure = growthKb(await holdByWorker(harness, audienceOf(few), 1), await holdByWorker(harness, audienceOf(many), 1), many - few);
    publish(`Memory per viewer, from ${amount(few)} to ${amount(many)}`, amount(figure, 'kB'));
    const baseline = growthKb(await holdByWs(harness, audienceOf(few), 1), await holdByWs(harness, audienceOf(manyWs), 1), manyWs - few);
    publish(`The same for a bare \`ws\` client, up to ${amount(manyWs)}`, amount(baseline, 'kB'));
    if (quick || findExecutable('tsung') === undefined) out('  tsung: measured only in a full run, if it is installed');
    else {
      const tsung = growthKb(await holdByTsung(harness, audienceOf(few)), await holdByTsung(harness, audienceOf(manyWs)), manyWs - few);
      publish(`The same for Tsung, up to ${amount(manyWs)}`, amount(tsung, 'kB'));
    }
    return { figure, unit: 'kB/viewer', baseline, reach: GOAL_KB, better: 'lower' };
  });
}
