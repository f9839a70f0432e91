// Runs members that do not talk all the time, and the default check for silence, through the built program against the
// mixer of the test target.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';

const load = { shape: [{ step: '100%', for: '15s' }] };
const phoneOf = ({ sipPort }: Target): object => ({ server: `sip:127.0.0.1:${sipPort}`, call: 'sip:${meeting.id}@127.0.0.1' });
const provisionOf = ({ url }: Target): object => ({
  url: `${url}/api/meetings`,
  json: { title: 'Mixed', mix: true },
  captures: { id: '$.id' },
});

const MUTING_SCRIPT = `
export default async function (user) {
  const call = user.sip('phone');
  await call.joined();
  await user.sleep('4s');
  call.mute();
  await user.sleep('1m');
}`;

describe.concurrent('members of meetings', { timeout: SWARM_TIMEOUT_MS }, () => {
  let harness: SwarmHarness;
  let healthy: Target;
  let silent: Target;
  beforeAll(async () => {
    [harness, healthy, silent] = await Promise.all([createSwarmHarness(), startTarget({}), startTarget({ mixFault: 'silence' })]);
  }, SWARM_TIMEOUT_MS);
  afterAll(() => Promise.all([harness.close(), healthy.stop(), silent.stop()]));

  async function run(name: string, scenario: object): Promise<Summary> {
    const folder = join(harness.folder, name);
    writeFileSync(`${folder}.yaml`, JSON.stringify({ name, ...scenario }));
    const { out, err } = await harness.run('run', `${folder}.yaml`, '--run-folder', folder, '--json');
    expect(out(), err()).toContain('"verdict"');
    return JSON.parse(out()) as Summary;
  }

  test('a healthy mixer passes although members mute themselves, hold, take turns and leave', async () => {
    writeFileSync(join(harness.folder, 'muting.js'), MUTING_SCRIPT);
    const phones = (perMeeting: number, options: object): object => ({
      type: 'sip',
      perMeeting,
      load,
      behavior: { ...phoneOf(healthy), ...options },
    });
    const summary = await run('healthy', {
      meetings: { count: 1, verify: true, provision: provisionOf(healthy) },
      groups: {
        scripted: {
          type: 'script',
          perMeeting: 1,
          load,
          behavior: { file: 'muting.js', clients: { phone: { type: 'sip', ...phoneOf(healthy) } } },
        },
        panel: phones(2, { turns: { every: '3s' } }),
        restless: phones(1, { do: [{ talk: '2s' }, { hold: '2s' }, { talk: '7s' }, { leave: true }] }),
      },
    });
    expectPassed(summary.verdict.exitCode, JSON.stringify(summary));
    const verified = summary.delivery?.filter(({ stream, delivered }) => stream === 'speakers' && delivered > 0);
    expect(verified?.map(({ group }) => group)).toEqual(['scripted', 'panel', 'restless']);
  });

  test('a silent mixer fails without any option, unless silence is declared', async () => {
    const phones = { type: 'sip', perMeeting: 2, load, behavior: phoneOf(silent) };
    const { verdict, delivery } = await run('silent', {
      meetings: { count: 1, provision: provisionOf(silent) },
      groups: { phones, tolerant: { ...phones, streams: { 'audio-in': 'optional' } } },
    });
    expect(verdict.reasons.map(({ code }) => code)).toContain('stream-lost');
    expect(delivery?.filter(({ stream }) => stream === 'audio-in').map(({ never, stopped }) => never + stopped)).toEqual([2, 0]);
  });
});
