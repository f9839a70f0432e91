// Runs scripts with calls through the built program against targets that refuse, silence or drop calls,
// beside the same calls in groups of their own types.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import type { TargetOptions } from '../../../node/target/options.ts';
import { startTarget } from '../../../node/target/target.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { writeScenario } from '../../support/web/once-helpers.ts';

// A call expects `audio-out` only after the target has answered its first RTCP report, which is sent at a random time
// between 1.25 and 3.75 s. Calls break well after that, so that chance does not decide which streams they lose.
const CALL_BREAKS_AFTER_MS = 6000;

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

test('broken calls and players fail a run as they do in groups of their own types', { timeout: SWARM_TIMEOUT_MS }, async () => {
  const serve = async (options: Partial<TargetOptions>) => {
    const target = await startTarget({ h323Port: 0, ...options });
    onTestFinished(async () => void (await target.stop()));
    const media = { firstPacketTimeout: `${CALL_BREAKS_AFTER_MS}ms` };
    return {
      sip: { server: `sip:127.0.0.1:${target.sipPort}`, call: 'sip:echo@127.0.0.1', media },
      h323: { server: `h323:127.0.0.1:${target.h323Port}`, call: 'echo', media },
      webrtc: { whep: { url: `${target.url}/whep/stage` }, publish: 'viewer', timeout: '3s' },
      // The player retries a missing segment for 31 s. On a live stream, that time depends on the phase of the playlist.
      hls: { url: `${target.url}/vod/master.m3u8` },
    };
  };
  const { hls: _, ...silent } = await serve({ sipMedia: 'none', rtpLossRate: 1 });
  const { sip, h323 } = await serve({ sipDropAfterMs: CALL_BREAKS_AFTER_MS });
  const cases = { refused: await serve({ sipRejectRate: 1, errorRate: 1, hlsMissingRate: 1 }), silent, dropped: { sip, h323 } };
  const load = { endpoints: 1, shape: [{ step: 1, for: '12s' }] };
  const groups: Record<string, object> = {};
  for (const [name, behaviors] of Object.entries(cases)) {
    for (const [type, behavior] of Object.entries(behaviors)) {
      writeFileSync(join(harness.folder, `${type}.js`), `export default (user) => user.${type}('client').ended();`);
      groups[`${name}-${type}`] = { type, load, behavior };
      groups[`${name}-${type}-script`] = {
        type: 'script',
        load,
        behavior: { file: `${type}.js`, clients: { client: { type, ...behavior } } },
      };
    }
  }
  const result = await harness.run('run', writeScenario(harness, { groups }));
  expect(result.out(), result.err()).toMatch(/^ {2}(PASS|FAIL) /m);
  const summary: Summary = JSON.parse(readFileSync(join(harness.runFolder(), 'summary.json'), 'utf8'));
  const lostIn = (name: string): string[] =>
    (summary.delivery ?? []).flatMap(({ group, stream, never, stopped }) => (group === name && never + stopped > 0 ? stream : [])).sort();
  for (const name of Object.keys(groups).filter((each) => !each.endsWith('-script'))) {
    expect(lostIn(name), name).not.toEqual([]);
    expect(lostIn(`${name}-script`), name).toEqual(lostIn(name));
  }
  for (const name of ['silent-sip', 'silent-h323', 'dropped-sip', 'dropped-h323']) {
    expect(lostIn(name), name).toEqual(['audio-in', 'audio-out', 'connection']);
  }
  expect(lostIn('refused-hls')).toEqual(['playback']);
  expect(summary.verdict.reasons.map(({ code }) => code)).toContain('stream-lost');
  expect(summary.categories.map(({ category }) => category)).toEqual(expect.arrayContaining(['sip', 'h323', 'webrtc', 'hls']));
});
