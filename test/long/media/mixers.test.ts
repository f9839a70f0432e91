// Verifies meetings through the built program on Asterisk ConfBridge, Janus AudioBridge and the test target. To save
// time, the states of one mixer are the meetings of one run. The benchmark `mixer-faults` gives each state its own run.

import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import { readWav } from '../../../node/protocols/media/codec/wav.ts';
import { sampleLevel } from '../../../node/protocols/media/marks/level.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { exampleFilesIn, readExampleFiles } from '../../../node/runtime/examples/read-examples.ts';
import type { Example } from '../../../node/stats/examples/example-types.ts';
import { SPEAKERS_STREAM } from '../../../node/stats/metrics/meeting-metrics.ts';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { type MixerLab, startMixerLab } from '../../../tools/lab/mixers/lab.ts';
import { BROKEN_STATES, HEALTHY_STATES, statesByMeeting } from '../../../tools/lab/mixers/states.ts';
import { needsVethPair } from '../../support/faults/network-namespace.ts';
import { needsAsterisk } from '../../support/peers/asterisk.ts';
import { needsAll } from '../../support/prerequisites.ts';
import { exitCodeFor, expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';

const need = needsAll(needsAsterisk(), needsVethPair('janus', 'nft'));

/** A node takes seconds of CPU time to start, so only one healthy run and one broken run have two. */
const TWO_NODES = ['--nodes', '2'];

function targetScenario({ url, wsUrl, sipPort, h323Port }: Target): object {
  const membership = { perMeeting: 1, load: { shape: [{ step: '100%', for: '18s' }] } };
  const answer = {
    when: { json: '$.type', equals: 'offer' },
    captures: { offer: '$.sdp' },
    json: { type: 'answer', sdp: '${sdp.answer}' },
  };
  const behaviors = {
    sip: { server: `sip:127.0.0.1:${sipPort}`, call: 'sip:${meeting.id}@127.0.0.1' },
    h323: { server: `h323:127.0.0.1:${h323Port}`, call: '${meeting.id}', media: { audio: { codec: 'G722' } } },
    webrtc: { publish: 'audio', custom: { socket: { url: `${wsUrl}/sfu/\${meeting.id}` }, replies: [answer] } },
  };
  const provision = { url: `${url}/api/meetings`, json: { title: 'Mixed', mix: true }, captures: { id: '$.id' } };
  return {
    name: 'mixer',
    meetings: { count: 2, verify: true, provision },
    groups: Object.fromEntries(Object.entries(behaviors).map(([type, behavior]) => [type, { type, behavior, ...membership }])),
  };
}

const speakersRowsOf = ({ delivery = [] }: Summary) => delivery.filter(({ stream }) => stream === SPEAKERS_STREAM);

/** Returns null without a clip. */
function hasSound(example: Example | undefined): boolean | null {
  const wav = readWav(Buffer.from(example?.audio?.base64 ?? '', 'base64'));
  return wav.ok ? sampleLevel(wav.samples, wav.samples.length) !== 'silent' : null;
}

function expectMutedRoomSystem(examples: readonly Example[], index: number): void {
  const { hearing } =
    examples.find(({ group, meeting, reason }) => group === 'phones' && meeting?.index === index && reason.kind === 'error') ?? {};
  expect(hearing?.participants).toEqual(['phones', 'softphones', 'rooms'].map((group) => `${group}-${index}`));
  expect(hearing?.heard.map((row) => row.map((fraction) => fraction && Math.ceil(fraction)))).toEqual([
    [null, 1, 0],
    [1, null, 0],
    [1, 1, null],
  ]);
}

describe.skipIf(need.isMissing)(need.title('verified meetings'), { timeout: SWARM_TIMEOUT_MS }, () => {
  let harness: SwarmHarness;
  let lab: MixerLab;
  let target: Target;
  beforeAll(async () => {
    [harness, lab, target] = await Promise.all([createSwarmHarness(), startMixerLab(), startTarget({ h323Port: 0 })]);
  }, SWARM_TIMEOUT_MS);
  afterAll(() => Promise.all([harness.close(), lab.stop(), target.stop()]));

  async function run(scenario: object, flags: readonly string[]) {
    const folder = mkdtempSync(join(harness.folder, 'run-'));
    writeFileSync(`${folder}.yaml`, JSON.stringify({ ...scenario, examples: { audio: true } }));
    const { code, out, err } = await harness.run('run', `${folder}.yaml`, ...flags, '--run-folder', folder, '--json');
    expect(out(), err()).toContain('"verdict"');
    const { examples } = readExampleFiles(exampleFilesIn(join(folder, 'latest')));
    return { code, examples, json: out(), summary: JSON.parse(out()) as Summary };
  }

  async function expectAllHeard(scenario: object, flags: readonly string[] = []): Promise<void> {
    const { code, json, summary, examples } = await run(scenario, flags);
    expect(summary.errors.causes).toEqual([]);
    expectPassed(code, json);
    expect(speakersRowsOf(summary).map(({ delivered }) => delivered)).toEqual(summary.load.groups.map(({ livesDue }) => livesDue));
    const audible = examples.filter((example) => example.quality?.length && hasSound(example));
    expect(new Set(audible.map(({ group }) => group)).size).toBe(summary.load.groups.length);
  }

  async function expectCauses(name: string, flags: readonly string[] = []): Promise<void> {
    const states = BROKEN_STATES.filter(({ mixer }) => mixer === name);
    // Marks that leave late prove nothing, and random loss spares some, so these runs need spare marks on a slow machine.
    const talkSeconds = name === 'AudioBridge' ? undefined : 32;
    const { code, json, summary, examples } = await run(await lab.scenario(states, harness.folder, talkSeconds), flags);
    // Every meeting has one phone, and every state affects what that phone hears.
    const errors = summary.errors.causes.filter(({ group }) => group === 'phones');
    const explanation = JSON.stringify([summary.errors.causes, speakersRowsOf(summary)], null, 1);
    for (const [cause, meetings] of Map.groupBy(statesByMeeting(states), (state) => state.cause)) {
      const count = errors.find((error) => error.cause === cause)?.count ?? 0;
      expect(count, `${cause} in ${explanation}`).toBeGreaterThanOrEqual(meetings.length);
    }
    expect(speakersRowsOf(summary).find(({ group }) => group === 'phones')?.delivered, explanation).toBe(0);
    expect(code).toBe(exitCodeFor(json, EXIT.thresholdFailed, ['stream-lost']));
    for (const { meeting } of examples) expect(meeting?.name).toMatch(/2\d{3}(@127.0.0.1)?$/);
    if (name === 'ConfBridge')
      expectMutedRoomSystem(
        examples,
        statesByMeeting(states).findIndex(({ h323Mode }) => h323Mode === 'muted'),
      );
    if (name === 'AudioBridge')
      expect(hasSound(examples.find(({ reason, audio }) => reason.kind === 'error' && reason.cause === 'audio-silent' && audio))).toBe(
        false,
      );
  }

  const healthyScenarioOf = (name: string) =>
    lab.scenario(
      HEALTHY_STATES.filter(({ mixer }) => mixer === name),
      harness.folder,
    );

  // Each pair of runs has a similar length. A third run would overload two slow cores, and marks that leave late prove nothing.
  describe('pass', () => {
    test.concurrent('on a healthy ConfBridge', async () => expectAllHeard(await healthyScenarioOf('ConfBridge')));

    test.concurrent('on the test target, across SIP, H.323 and WebRTC', () => expectAllHeard(targetScenario(target), TWO_NODES));
  });

  describe('on AudioBridge', () => {
    test.concurrent('pass if it is healthy', async () => expectAllHeard(await healthyScenarioOf('AudioBridge')));

    test.concurrent('fail with the cause of each broken state', () => expectCauses('AudioBridge'));
  });

  describe('fail with the cause of each broken state', () => {
    // This run has 27 callers. Beside another, it would overload two slow cores, and marks that leave late prove nothing.
    test('on ConfBridge', () => expectCauses('ConfBridge', TWO_NODES));

    test('on a lossy ConfBridge', () => expectCauses('lossy ConfBridge'));
  });
});
