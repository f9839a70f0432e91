// differential: runs seeded combinations of load model, client, path and target behavior, and counts those whose counts or verdict
// disagree with nginx's access log. Half of them add an incident: an outage, scattered failures or a rate limiter, with thresholds,
// client faults and impairments. Their verdict must be the one that an independent oracle derives from the scenario and the log, by
// the documented default thresholds.
//
// A k6 script with thresholds must get the exit code of plain k6. Counts are not compared after a fault that keeps requests from
// nginx, nor a verdict whose log is near a limit. A tainted run must still have the right counts and reasons.

// `--seed N --trials 1` repeats one combination. None starts after 38 minutes, or after `--minutes`.

import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { out } from '../../../node/adapters/terminal.ts';
import { limitConcurrency } from '../../../node/base/concurrency-limit.ts';
import { sum } from '../../../node/stats/numbers.ts';
import { amount, type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { FIRST_INCIDENT_SEED } from '../../lab/differential/incident-combination.ts';
import { describeSeed, isIncidentSeed, runSeed } from '../../lab/differential/suite.ts';
import type { Trial } from '../../lab/differential/trial.ts';
import { type WebLab, withWebLab } from '../../lab/web/lab.ts';

export const about = "combinations of load, client, path and target whose counts or verdict disagree with nginx's log, against plain k6";
export const minutesMax = 40;

/** A run without a summary is wrong, and must not end the benchmark. */
const trialWithoutSummary = (error: unknown): Trial => ({
  mismatches: [String(error)],
  k6Mismatches: null,
  requests: 0,
  isOverloaded: false,
  expected: 'unclear',
  evidence: 'nothing was compared',
});

async function runAndPrint(lab: WebLab, seed: number): Promise<Trial & { readonly seed: number }> {
  const trial = await runSeed(lab, seed).catch(trialWithoutSummary);
  for (const text of trial.mismatches) out(`${describeSeed(seed)}: ${text} (${trial.evidence})`);
  for (const text of trial.k6Mismatches ?? []) out(`${describeSeed(seed)}: plain k6: ${text}`);
  if (trial.expected === 'unclear') out(`${describeSeed(seed)}: too near a limit to judge (${trial.evidence})`);
  return { ...trial, seed };
}

/** Without a first seed, the two kinds of combinations alternate. */
function seedAt(index: number, firstSeed: number | undefined): number {
  if (firstSeed !== undefined) return firstSeed + index;
  return (index % 2 === 0 ? FIRST_INCIDENT_SEED : 1) + Math.floor(index / 2);
}

export async function bench(options: BenchOptions): Promise<BenchResult> {
  const { quick, trials: count = quick ? 4 : 300, seed, concurrency = 4, minutes = minutesMax - 2 } = options;
  const deadlineMs = monotonicNowMs() + minutes * 60_000;
  const limit = limitConcurrency(concurrency);
  const seeds = Array.from({ length: count }, (_, index) => seedAt(index, seed));
  const runInTime = async (lab: WebLab, each: number) => (monotonicNowMs() < deadlineMs ? [await runAndPrint(lab, each)] : []);
  const trials = (await withWebLab((lab) => Promise.all(seeds.map((each) => limit(() => runInTime(lab, each)))))).flat();
  const countOf = (matches: (trial: Trial) => unknown): number => trials.filter(matches).length;
  const wrong = countOf(({ mismatches }) => mismatches.length);
  const wrongInK6 = countOf(({ k6Mismatches }) => k6Mismatches?.length);
  const runInK6 = countOf(({ k6Mismatches }) => k6Mismatches);
  publish('Combinations with a wrong count or verdict', `${wrong} of ${trials.length}`, `plain k6: ${wrongInK6} of ${runInK6}`);
  const incidents = trials.filter((trial) => isIncidentSeed(trial.seed));
  const expecting = (outcome: Trial['expected']): Trial[] => incidents.filter(({ expected }) => expected === outcome);
  for (const outcome of ['pass', 'fail'] as const) {
    const wrongIncidents = expecting(outcome).filter(({ mismatches }) => mismatches.length > 0);
    publish(`Of these, incidents that must ${outcome}`, `${wrongIncidents.length} of ${expecting(outcome).length}`);
  }
  publish('Incidents too near a limit to judge', `${expecting('unclear').length} of ${incidents.length}`);
  if (trials.length < count) publish('Combinations that did not start in time', `${count - trials.length} of ${count}`);
  publish('Requests and handshakes compared', amount(sum(trials.map(({ requests }) => requests))));
  publish(`Runs that were tainted, with ${concurrency} running at a time`, amount(countOf(({ isOverloaded }) => isOverloaded)));
  return { figure: wrong, unit: 'wrong combinations', baseline: wrongInK6, reach: 0, better: 'lower' };
}
