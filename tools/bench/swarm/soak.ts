// Benchmark `soak`: whether the memory and the file descriptors of nodes and workers stay flat over three hours of
// scenarios/conference.yaml on two nodes. Every endpoint leaves after five seconds and is replaced, so that a leak per
// call shows. `--minutes` sets another duration, and `--meetings` another load.
//
// The first third is a warm-up, in which the heaps reach their size. Growth is the median of the last third of the
// samples relative to the median of the middle third. The result is the largest growth of any process.

import { out } from '../../../node/adapters/terminal.ts';
import { type BenchOptions, type BenchResult, publish, quantile } from '../../bench-helpers.ts';
import { sleep, withSwarmHarness } from '../../lab/swarm-harness.ts';
import { describeOutcome, ENDPOINTS_PER_MEETING, type ProcessSample, startConference } from './conference/conference-run.ts';

export const about = 'growth of the memory and descriptors of nodes and workers over three hours of SIP, H.323 and WebRTC calls with churn';
export const minutesMax = 200;

const MEETINGS = 5;
const STAY_S = 5;
const SAMPLES = 180;
const SAMPLES_PER_LINE = 10;
const GROWTH_PERCENT_MAX = 5;

const describeSample = ({ role, residentBytes, descriptors }: ProcessSample): string =>
  `${role} ${(residentBytes / 1e6).toFixed(0)} MB, ${descriptors} descriptors`;

/** Prints the medians of the middle and the last third, and returns the growth between them in percent. */
function growthOf(samples: readonly ProcessSample[], key: 'residentBytes' | 'descriptors'): number {
  const third = Math.floor(samples.length / 3);
  const values = samples.map((sample) => sample[key]);
  const [middle, last] = [quantile(values.slice(third, -third), 0.5), quantile(values.slice(-third), 0.5)];
  const percent = 100 * (last / middle - 1);
  const change =
    key === 'descriptors' ? `${middle} to ${last} descriptors` : `${(middle / 1e6).toFixed(1)} to ${(last / 1e6).toFixed(1)} MB`;
  publish(`Growth of a ${samples[0]?.role}`, `${change}, ${percent.toFixed(1)} %`);
  return percent;
}

export const bench = ({ quick, minutes = quick ? 0.1 : 180, meetings = MEETINGS }: BenchOptions): Promise<BenchResult> =>
  withSwarmHarness(async (harness) => {
    // The hold outlasts the sampling, so that no sample sees the end of the run.
    const variables = { meetings, stay: `${STAY_S}s`, hold: `${minutes * 61 + 8}s` };
    out(`${meetings * ENDPOINTS_PER_MEETING} endpoints that stay for ${STAY_S} s, for ${minutes} minutes`);
    const conference = await startConference(harness, { variables, rampS: 3, nodes: 2, isPinned: false });
    const samples: ProcessSample[] = [];
    for (let index = 1; index <= SAMPLES; index++) {
      await sleep((minutes * 60_000) / SAMPLES);
      const processes = conference.sample();
      samples.push(...processes);
      if (index % SAMPLES_PER_LINE === 0)
        out(`${((index * minutes) / SAMPLES).toFixed(1)} min: ${processes.map(describeSample).join('; ')}`);
    }
    const summary = await conference.finish();
    out(describeOutcome(summary));
    if (summary.thresholds.some(({ state }) => state !== 'pass')) throw new Error('the calls failed, so flat memory would prove nothing');
    const histories = [...Map.groupBy(samples, ({ pid }) => pid).values()];
    if (histories.some(({ length }) => length < SAMPLES)) throw new Error('a process exited or was replaced during the run');
    const growths = histories.flatMap((history) => [growthOf(history, 'residentBytes'), growthOf(history, 'descriptors')]);
    return { figure: Math.max(...growths), unit: '%', baseline: null, reach: GROWTH_PERCENT_MAX, better: 'lower' };
  });
