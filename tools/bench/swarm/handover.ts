// Benchmark `handover`: whether unique rows are sent exactly once while nodes leave gracefully, alone or in pairs, and others
// join. The figure is the number of rows that the target's own log has twice or not at all.

import { join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { withSwarmHarness } from '../../lab/swarm-harness.ts';
import { runDepartures } from './handover/departures.ts';

export const about = "unique rows that the target's log has twice or not at all after 30 random graceful departures of real nodes";

const VERDICT_LINES = 15;

export async function bench({ quick, seed = 1, trials: departures = quick ? 4 : 30, before }: BenchOptions): Promise<BenchResult> {
  const entry = before && join(before, 'quilt-swarm.mjs');
  const run = await withSwarmHarness((harness) => runDepartures(harness, { departures, nodes: 4, seed, isReplaced: true, entry }));
  for (const { group, rows, repeated, missing } of run.groups) out(`${group}: ${rows} rows, ${repeated} repeated, ${missing} missing`);
  out(`${departures} departures were planned with seed ${seed}; the run exited with ${run.seed.exitCode()}`);
  if (run.seed.exitCode() !== 0) out(run.seed.text().trimEnd().split('\n').slice(-VERDICT_LINES).join('\n'));
  const total = run.groups.reduce((sum, { rows }) => sum + rows, 0);
  const wrong = run.groups.reduce((sum, { repeated, missing }) => sum + repeated + missing, 0);
  publish(`Unique rows that are repeated or missing after ${departures} graceful departures`, `${wrong} of ${amount(total)}`);
  return { figure: wrong, unit: 'rows', baseline: null, reach: 0, better: 'lower' };
}
