// Verifies who sees whom through the built program, on Janus VideoRoom, on ConfBridge following the talker, in live mosaics
// that ffmpeg composes, and over H.323. To save time, the states of one bridge are the meetings of one run, and the mosaics
// are small. The benchmark `mixer-faults` gives each state its own run.

import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { exampleFilesIn, readExampleFiles } from '../../../node/runtime/examples/read-examples.ts';
import { PARTICIPANTS_STREAM, VIDEO_CAUSES } from '../../../node/stats/metrics/meeting-video-metrics.ts';
import { sum } from '../../../node/stats/numbers.ts';
import { startVideoLab, type VideoLab } from '../../../tools/lab/video/lab.ts';
import { BROKEN_VIDEO_STATES, HEALTHY_VIDEO_STATES, type VideoState } from '../../../tools/lab/video/states.ts';
import { needsVethPair } from '../../support/faults/network-namespace.ts';
import { needsAsterisk } from '../../support/peers/asterisk.ts';
import { needsAll } from '../../support/prerequisites.ts';
import { exitCodeFor, expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';

const need = needsAll(needsAsterisk(), needsVethPair('janus', 'ffmpeg'));

/** These bridges play no prompts, and every viewer of a mosaic decodes it. */
const VERIFY = { joinWithin: '2s', sample: '100%' };

/**
 * A viewer of a mosaic takes two samples in this time. A run cannot be stopped once its causes have appeared, because only a
 * completed run is judged by its streams.
 */
const CALL_SECONDS = 34;
/** Each talker has two turns in this time. A viewer makes six observations of stamps, and no finding needs more than four. */
const HEALTHY_FORWARDING_SECONDS = 24;
/** A node takes seconds of CPU time to start, so only one run with stamps and one with marks have two. */
const TWO_NODES = ['--nodes', '2'];

const statesNamed = (names: readonly string[], changes: Partial<VideoState> = {}): VideoState[] =>
  [...HEALTHY_VIDEO_STATES, ...BROKEN_VIDEO_STATES].filter(({ name }) => names.includes(name)).map((state) => ({ ...state, ...changes }));

const HEALTHY = {
  VideoRoom: statesNamed(['videoroom-changing-layers']),
  ConfBridge: statesNamed(['talker-vp8']),
  'the test target': statesNamed(['h323-rooms']),
};
const BROKEN = {
  VideoRoom: statesNamed(['videoroom-late', 'videoroom-own-camera']),
  ConfBridge: statesNamed(['talker-shared-room']),
};
const HEALTHY_MOSAIC = statesNamed(['mosaic-name-labels'], { size: 3 });
const BROKEN_MOSAICS = statesNamed(['mosaic-frozen-tile', 'mosaic-foreign-tile', 'mosaic-only-a-clock'], { size: 2 });

describe.skipIf(need.isMissing)(need.title('meetings with verified video'), { timeout: SWARM_TIMEOUT_MS }, () => {
  let harness: SwarmHarness;
  let lab: VideoLab;
  beforeAll(async () => {
    [harness, lab] = await Promise.all([createSwarmHarness(), startVideoLab()]);
  }, SWARM_TIMEOUT_MS);
  afterAll(() => Promise.all([harness.close(), lab.stop()]));

  async function run(states: readonly VideoState[], seconds: number, flags: readonly string[] = []) {
    const folder = mkdtempSync(join(harness.folder, 'run-'));
    writeFileSync(`${folder}.yaml`, JSON.stringify(await lab.scenario(states, harness.folder, { seconds, verify: VERIFY })));
    const { code, out, err } = await harness.run('run', `${folder}.yaml`, ...flags, '--run-folder', folder, '--json');
    expect(out(), err()).toContain('"verdict"');
    const summary = JSON.parse(out()) as Summary;
    const { examples } = readExampleFiles(exampleFilesIn(join(folder, 'latest')));
    const explanation = JSON.stringify([summary.errors.causes, summary.conversation?.video, summary.verdict.reasons], null, 1);
    const causes = VIDEO_CAUSES.filter((cause) => summary.errors.causes.some((error) => error.cause === cause));
    return { code, json: out(), summary, examples, causes, explanation };
  }

  async function expectAllSeen(states: readonly VideoState[], seconds: number, flags: readonly string[]): Promise<void> {
    const { code, json, summary, causes, explanation } = await run(states, seconds, flags);
    expect(causes, explanation).toEqual([]);
    expectPassed(code, json, explanation);
    const rows = summary.delivery?.filter(({ stream }) => stream === PARTICIPANTS_STREAM) ?? [];
    expect(sum(rows.map(({ delivered }) => delivered)), explanation).toBe(summary.load.total.livesDue);
  }

  async function expectCauses(states: readonly VideoState[]) {
    const { code, json, summary, examples, causes, explanation } = await run(states, CALL_SECONDS);
    expect(new Set(causes), explanation).toEqual(new Set(states.map(({ cause }) => cause)));
    expect(code).toBe(exitCodeFor(json, EXIT.thresholdFailed, ['stream-lost'], explanation));
    return { summary, examples, explanation };
  }

  // The mosaics run alone. On a busy machine they stutter, and their viewers then remain unverified.
  describe('pass', () => {
    test.concurrent.each(Object.entries(HEALTHY))('on %s', (name, states) =>
      expectAllSeen(states, HEALTHY_FORWARDING_SECONDS, name === 'VideoRoom' ? TWO_NODES : []),
    );

    test('on a mosaic', () => expectAllSeen(HEALTHY_MOSAIC, CALL_SECONDS, TWO_NODES));
  });

  describe('fail with the cause of each broken state', () => {
    test.concurrent.each(Object.entries(BROKEN))('on %s', async (name, states) => {
      const { summary, examples, explanation } = await expectCauses(states);
      if (name !== 'VideoRoom') return;
      for (const { lipSyncMsP95 } of summary.conversation?.video ?? []) expect(lipSyncMsP95, explanation).toBeGreaterThan(2_000);
      const example = examples.find(({ reason }) => reason.kind === 'error' && reason.cause === 'participant-missing');
      expect(example?.seeing?.participants).toHaveLength(3);
    });

    test('on mosaics', async () => {
      await expectCauses(BROKEN_MOSAICS);
    });
  });
});
