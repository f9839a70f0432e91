// mixer-faults: runs meetings on two nodes, once in each broken and healthy state. The scenarios have `meetings.verify` and no
// thresholds. A broken run must exit with 99 and report the cause of its state, and a healthy run must exit with 0 and no error.
// The audio states use Asterisk ConfBridge, Janus AudioBridge, and a SIP bridge of the lab that adds RNNoise or static. The video
// states use Janus VideoRoom, ConfBridge, and a SIP bridge that switches video or composes a live mosaic with ffmpeg. Only wrong
// verdicts are listed by name. `--rows` selects `audio`, `video`, or video states by name. It needs root.

import { out } from '../../../node/adapters/terminal.ts';
import { EXIT } from '../../../node/base/errors.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { SPEAKERS_STREAM } from '../../../node/stats/metrics/meeting-metrics.ts';
import { type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { startMixerLab } from '../../lab/mixers/lab.ts';
import { BROKEN_STATES, HEALTHY_STATES, type MixerState, SEPARATE_STATES } from '../../lab/mixers/states.ts';
import { withSwarmHarness } from '../../lab/swarm-harness.ts';
import { runOnTwoNodes } from '../shared/run-scenario.ts';
import { runVideoTrials } from './video/faults.ts';

export const about = 'correct verdicts on healthy and broken meetings in Asterisk ConfBridge and Janus AudioBridge';
export const minutesMax = 40;

/** On two cores, swarms that run side by side taint each other. */
const CONCURRENT_RUNS = 1;
/** On slow cores, a node is late in the second in which it compiles the code of its first call. That would taint a run under 20 s. */
const TALK_SECONDS = 22;

interface Trial {
  readonly state: MixerState;
  readonly summary: Summary;
}

const causesOf = ({ errors }: Summary): string[] => [...new Set(errors.causes.map(({ cause }) => cause))];
const outcomeOf = (summary: Summary): string => `exit ${summary.verdict.exitCode}: ${causesOf(summary).join(', ') || 'no errors'}`;

function isCorrect({ state, summary }: Trial): boolean {
  const { verdict, delivery = [], load } = summary;
  if (state.cause !== null) return verdict.exitCode === EXIT.thresholdFailed && causesOf(summary).includes(state.cause);
  const verified = delivery.filter(({ stream }) => stream === SPEAKERS_STREAM).reduce((sum, { delivered }) => sum + delivered, 0);
  // A lecturer has nobody to hear.
  const listeners = load.total.livesDue - Number(state.form === 'lecture');
  return verdict.exitCode === EXIT.pass && causesOf(summary).length === 0 && verified === listeners;
}

function printTrial(trial: Trial): void {
  const { state, summary } = trial;
  out(`${isCorrect(trial) ? 'correct' : 'WRONG  '} ${state.mixer}, ${state.title}: ${outcomeOf(summary)}`);
  if (!isCorrect(trial)) for (const { message } of summary.verdict.reasons) out(`        ${message}`);
}

async function runTrials(states: readonly MixerState[], concurrency: number): Promise<Trial[]> {
  const lab = await startMixerLab();
  return withSwarmHarness(async (harness) => {
    const run = async (state: MixerState): Promise<Trial> => ({
      state,
      summary: await runOnTwoNodes(harness, await lab.scenario([state], harness.folder, TALK_SECONDS)),
    });
    const trials: Trial[] = [];
    // The runs of a batch start together, because the CPU time of a start would disturb a run that is under way.
    while (trials.length < states.length) {
      const batch = await Promise.all(states.slice(trials.length, trials.length + concurrency).map(run));
      batch.forEach(printTrial);
      trials.push(...batch);
    }
    return trials;
  }).finally(lab.stop);
}

/** `rows` selects the states of a mixer by its name, such as `lab bridge`, or all of them with `audio`. */
async function runAudioTrials({ quick, concurrency = CONCURRENT_RUNS }: BenchOptions, rows: readonly string[]): Promise<boolean[]> {
  const { healthy: moreHealthy = [], broken: moreBroken = [] } = Object.groupBy(SEPARATE_STATES, ({ cause }) =>
    cause ? 'broken' : 'healthy',
  );
  const isSelected = ({ mixer }: MixerState): boolean => rows.includes('audio') || rows.includes(mixer);
  const healthyStates = (quick ? HEALTHY_STATES.slice(0, 1) : [...HEALTHY_STATES, ...moreHealthy]).filter(isSelected);
  const brokenStates = (quick ? BROKEN_STATES.slice(-1) : [...BROKEN_STATES, ...moreBroken]).filter(isSelected);
  if (healthyStates.length + brokenStates.length === 0) return [];
  const trials = await runTrials([...brokenStates, ...healthyStates], concurrency);
  const broken = trials.slice(0, brokenStates.length);
  const healthy = trials.slice(brokenStates.length);
  const score = (some: readonly Trial[]): string => `${some.filter(isCorrect).length} of ${some.length}`;
  publish('Broken audio states that fail with the right cause', score(broken));
  publish('Healthy audio states that pass', score(healthy));
  for (const { state, summary } of trials.filter((trial) => !isCorrect(trial)))
    publish(`Wrong: ${state.mixer}, ${state.title}`, outcomeOf(summary));
  return trials.map(isCorrect);
}

export async function bench(options: BenchOptions): Promise<BenchResult> {
  const rows = options.rows?.split(',') ?? (options.quick ? ['audio'] : ['audio', 'video']);
  const audioVerdicts = await runAudioTrials(options, rows);
  const verdicts = [...audioVerdicts, ...(await runVideoTrials(rows))];
  if (verdicts.length === 0) throw new Error(`there is no row ${options.rows}`);
  return { figure: verdicts.filter(Boolean).length, unit: 'correct verdicts', baseline: null, reach: verdicts.length, better: 'higher' };
}
