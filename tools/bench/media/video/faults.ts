// The video rows of the benchmark `mixer-faults`: one run on two nodes for each state of the video lab.

import { EXIT } from '../../../../node/base/errors.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { VIDEO_CAUSES } from '../../../../node/stats/metrics/meeting-video-metrics.ts';
import { sum } from '../../../../node/stats/numbers.ts';
import { publish } from '../../../bench-helpers.ts';
import { withSwarmHarness } from '../../../lab/swarm-harness.ts';
import { startVideoLab } from '../../../lab/video/lab.ts';
import { BROKEN_VIDEO_STATES, HEALTHY_VIDEO_STATES, type VideoState } from '../../../lab/video/states.ts';
import { type Judgment, reportVerdict } from '../../shared/report-verdict.ts';
import { runOnTwoNodes } from '../../shared/run-scenario.ts';

function judge({ cause }: VideoState, { verdict, errors, conversation, load }: Summary): Judgment {
  const causes = new Set(errors.causes.map((error) => error.cause));
  const verified = sum(conversation?.video?.map((row) => row.verified) ?? []);
  const { livesDue } = load.total;
  const hasPassed = verdict.exitCode === EXIT.pass && causes.size === 0 && verified === livesDue;
  const hasFailed = verdict.exitCode === EXIT.thresholdFailed && VIDEO_CAUSES.every((each) => causes.has(each) === (each === cause));
  return {
    isCorrect: cause === null ? hasPassed : hasFailed,
    outcome: `exit ${verdict.exitCode}: ${[...causes].join(', ') || 'no errors'}; ${verified} of ${livesDue} viewers verified`,
  };
}

/** Returns whether each verdict was correct. `rows` selects states by name, or all of them with `video`. */
export async function runVideoTrials(rows: readonly string[]): Promise<boolean[]> {
  const states = [...BROKEN_VIDEO_STATES, ...HEALTHY_VIDEO_STATES].filter(({ name }) => rows.includes('video') || rows.includes(name));
  if (states.length === 0) return [];
  const lab = await startVideoLab();
  return withSwarmHarness(async (harness) => {
    const verdicts: boolean[] = [];
    for (const state of states) {
      const summary = await runOnTwoNodes(harness, await lab.scenario([state], harness.folder));
      const judgment = judge(state, summary);
      reportVerdict(state.name, judgment, summary);
      verdicts.push(judgment.isCorrect);
    }
    publish('Video states with the right verdict and cause', `${verdicts.filter(Boolean).length} of ${verdicts.length}`);
    return verdicts;
  }).finally(lab.stop);
}
