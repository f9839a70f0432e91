// Benchmark `report-time`: the time from the summary of a 30 s run of 50 HTTP users to the line that names its HTML report.
// This is an upper bound of what the report adds, because the nodes exit during that time too. The baseline is
// `quilt-swarm report` on the same folder. The demo, which has three nodes and media, is measured for information.

import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { median } from '../../../node/stats/numbers.ts';
import { startTarget } from '../../../node/target/target.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';

export const about = 'time that the HTML report adds to a run of 30 s, against a separate report command';

const POLL_MS = 2;
const GOAL_MS = 500;

async function measure(harness: SwarmHarness, args: readonly string[]): Promise<{ addedMs: number; separateMs: number }> {
  const run = harness.start([...args, '--json', '--quiet']);
  let [summaryAtMs, reportAtMs] = [Number.NaN, Number.NaN];
  const poll = (): void => {
    if (Number.isNaN(summaryAtMs) && run.text().includes('"summaryVersion"')) summaryAtMs = monotonicNowMs();
    if (Number.isNaN(reportAtMs) && run.text().includes('\nReport: ')) reportAtMs = monotonicNowMs();
  };
  const timer = setInterval(poll, POLL_MS);
  await run.ended;
  clearInterval(timer);
  poll();
  const addedMs = reportAtMs - summaryAtMs;
  if (Number.isNaN(addedMs)) throw new Error(`the run left no report:\n${run.text().slice(-1000)}`);
  const separate = harness.start(['report']);
  await separate.ended;
  const separateMs = monotonicNowMs() - separate.startedAtMs;
  publish(args.join(' '), amount(addedMs, 'ms'), `quilt-swarm report: ${amount(separateMs, 'ms')}`);
  return { addedMs, separateMs };
}

export function bench({ quick, rounds = quick ? 1 : 3 }: BenchOptions): Promise<BenchResult> {
  return withSwarmHarness(async (harness) => {
    const target = await startTarget({});
    const runs = [];
    try {
      const args = ['run', target.url, '--users', '50', '--for', quick ? '10s' : '30s'];
      for (let round = 0; round < rounds; round++) runs.push(await measure(harness, args));
    } finally {
      await target.stop();
    }
    if (!quick) await measure(harness, ['demo']);
    const [figure, baseline] = [median(runs.map(({ addedMs }) => addedMs)), median(runs.map(({ separateMs }) => separateMs))];
    return { figure, unit: 'ms', baseline, reach: GOAL_MS, better: 'lower' };
  });
}
