// ws-hold: runs a webcast with 100,000 viewers from one machine, with `quilt-swarm run`. They join within a minute and stay for
// another. Each viewer keeps its own connection open and responds to pings, and a speaker broadcasts a message every ten seconds.
// The server is a C program on the same machine, and the counts are its own.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { withSwarmHarness } from '../../lab/swarm-harness.ts';
import { type BenchProcess, withBenchHarness } from '../media/harness/harness.ts';
import { countsOf, type WebcastCounts } from './websocket/audience.ts';
import { startRelayWebcast, webcastOf } from './websocket/webcast-run.ts';

export const about = 'webcast viewers that one machine keeps connected, each on its own connection, with the server on the same machine';
export const minutesMax = 30;

/** Collects the server's per-second counts until it is stopped. */
function collectCounts(server: BenchProcess): { readonly seconds: WebcastCounts[] } {
  const seconds: WebcastCounts[] = [];
  const next = (): unknown =>
    countsOf(server).then(
      (counts) => seconds.push(counts) && next(),
      () => {},
    );
  next();
  return { seconds };
}

export async function bench({ quick }: BenchOptions): Promise<BenchResult> {
  const size = quick ? { viewers: 10_000, joinS: 6, holdS: 8 } : { viewers: 100_000, joinS: 60, holdS: 60 };
  return withBenchHarness((harness) =>
    withSwarmHarness(async (swarm) => {
      const server = await startRelayWebcast(harness, size.viewers);
      const { seconds } = collectCounts(server);
      const run = swarm.start(['run', swarm.writeScenario(webcastOf('ws-hold', size)), '--quiet', '--run-folder', swarm.folder]);
      await run.ended;
      const summary = JSON.parse(readFileSync(join(swarm.folder, 'latest', 'summary.json'), 'utf8')) as Summary;
      for (const line of run.text().trim().split('\n')) out(`  ${line}`);
      const peakCounts = seconds.reduce((peak, sample) => (sample.open > peak.open ? sample : peak));
      const last = seconds.at(-1) as WebcastCounts;
      const joins = Math.max(...seconds.map((sample, index) => sample.accepted - (seconds[index - 1]?.accepted ?? 0)));
      out(`server: ${JSON.stringify(last)}; ${peakCounts.open} concurrent, ${joins} joined in the busiest second`);
      publish('Concurrent viewers with one connection each', `${amount(peakCounts.open - 1)}, with ${amount(last.lost)} lost`);
      const decidingReason = summary.verdict.reasons.find(({ level }) => level !== 'note');
      publish('Verdict of the run', `${summary.verdict.verdict}${decidingReason === undefined ? '' : ` (${decidingReason.message})`}`);
      for (const { message } of summary.verdict.reasons) out(message);
      // Subtract lost viewers, because they reconnected and would be counted twice.
      return {
        figure: Math.max(0, peakCounts.open - 1 - last.lost),
        unit: 'viewers',
        baseline: null,
        reach: size.viewers,
        better: 'higher',
      };
    }),
  );
}
