// differential: runs seeded combinations of load model, client, path and target behavior in the web lab, and counts those whose
// counts or verdict disagree with nginx's access log. A tainted run must still have the right counts and reasons.
// `--seed N --trials 1` repeats one of them.

import { out } from '../../../node/adapters/terminal.ts';
import { limitConcurrency } from '../../../node/base/concurrency-limit.ts';
import { sum } from '../../../node/stats/numbers.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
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
  const wrong = countOf(({ mismatches }) => mismatches.length);
  const wrongInK6 = countOf(({ k6Mismatches }) => k6Mismatches?.length);
  const runInK6 = countOf(({ k6Mismatches }) => k6Mismatches);
  publish('Combinations with a wrong count or verdict', `${wrong} of ${count}`, `plain k6: ${wrongInK6} of ${runInK6}`);
  publish('Requests and handshakes compared', amount(sum(trials.map(({ requests }) => requests))));
  publish(`Runs that were tainted, with ${concurrency} running at a time`, amount(countOf(({ isOverloaded }) => isOverloaded)));
  return { figure: wrong, unit: 'wrong combinations', baseline: wrongInK6, reach: 0, better: 'lower' };
}
