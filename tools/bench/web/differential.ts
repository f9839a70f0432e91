// differential: runs seeded combinations of load model, client, path and target behavior in the web lab, and counts those whose
// counts or verdict disagree with nginx's access log. `--seed N --trials 1` repeats one of them.

import { out } from '../../../node/adapters/terminal.ts';
import { limitConcurrency } from '../../../node/base/concurrency-limit.ts';
import { sum } from '../../../node/stats/numbers.ts';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { describeCombination, drawCombination } from '../../lab/differential/combination.ts';
import { runTrial, type Trial } from '../../lab/differential/trial.ts';
import { type WebLab, withWebLab } from '../../lab/web/lab.ts';

export const about = "combinations of load, client, path and target whose counts or verdict disagree with nginx's log, against plain k6";
export const minutesMax = 40;

async function runSeed(lab: WebLab, seed: number): Promise<Trial> {
  const combination = drawCombination(seed);
  const trial = await runTrial(lab, combination);
  for (const text of trial.mismatches) out(`${describeCombination(combination)}: ${text}`);
  for (const text of trial.k6Mismatches ?? []) out(`${describeCombination(combination)}: plain k6: ${text}`);
  return trial;
}

export async function bench({ quick, trials: count = quick ? 5 : 300, seed = 1, concurrency = 3 }: BenchOptions): Promise<BenchResult> {
  const limit = limitConcurrency(concurrency);
  const seeds = Array.from({ length: count }, (_, index) => seed + index);
  const trials = await withWebLab((lab) => Promise.all(seeds.map((each) => limit(() => runSeed(lab, each)))));
  const countOf = (matches: (trial: Trial) => unknown): number => trials.filter(matches).length;
  out(`${count} combinations with ${sum(trials.map(({ requests }) => requests))} requests`);
  out(
    `${countOf(({ k6Mismatches }) => k6Mismatches)} also ran in plain k6, and ${countOf(({ isOverloaded }) => isOverloaded)} were tainted`,
  );
  return {
    figure: countOf(({ mismatches }) => mismatches.length),
    unit: 'wrong combinations',
    baseline: countOf(({ k6Mismatches }) => k6Mismatches?.length),
    reach: 0,
    better: 'lower',
  };
}
