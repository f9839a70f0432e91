// lip-sync: delays the video of meetings on two nodes, and shows the median offset between audio and video that each group reports
// after 20 s. The bridge is Janus VideoRoom or a SIP bridge that switches video. Senders are recognized by stamps in the stream, or
// by visual marks in the picture. It needs root.

// `--rows` selects delays, such as `0,200`. The result is the largest error of any group.

import { type BenchOptions, type BenchResult, publish } from '../../bench-helpers.ts';
import { withSwarmHarness } from '../../lab/swarm-harness.ts';
import { startVideoLab } from '../../lab/video/lab.ts';
import { lipSyncStates } from '../../lab/video/states.ts';
import { runOnTwoNodes } from '../shared/run-scenario.ts';
import { selectRows } from '../shared/select-rows.ts';

export const about = 'error of the measured offset between audio and video, through bridges that delay the video';

const DELAYS_MS = { 0: 0, 200: 200, 3000: 3_000 };
const ERROR_MS_MAX = 80;
const CALL_SECONDS = 20;

export async function bench({ quick, rows }: BenchOptions): Promise<BenchResult> {
  const states = quick ? lipSyncStates(200).slice(-1) : selectRows(DELAYS_MS, rows).flatMap(([, delayMs]) => lipSyncStates(delayMs));
  const lab = await startVideoLab();
  const errorsMs: number[] = [];
  await withSwarmHarness(async (harness) => {
    for (const state of states) {
      const { name, videoDelayMs = 0 } = state;
      const { conversation } = await runOnTwoNodes(harness, await lab.scenario([state], harness.folder, { seconds: CALL_SECONDS }));
      const offsetsMs = conversation?.video?.map(({ lipSyncMsP50 }) => lipSyncMsP50) ?? [null];
      if (!offsetsMs.every((offsetMs) => offsetMs !== null)) throw new Error(`${name}: a group measured no offset`);
      const title = `\`${name}\`, video delayed by ${videoDelayMs} ms`;
      const measured = `${offsetsMs.map(Math.round).join(', ')} ms`;
      publish(title, measured);
      errorsMs.push(...offsetsMs.map((offsetMs) => Math.abs(offsetMs - videoDelayMs)));
    }
  }).finally(lab.stop);
  return { figure: Math.max(...errorsMs), unit: 'ms', baseline: null, reach: ERROR_MS_MAX, better: 'lower' };
}
