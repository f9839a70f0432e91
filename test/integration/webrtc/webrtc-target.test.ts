// Tests the `webrtc` endpoint type against the embedded target in one process, by comparing the target's counts with
// the measured ones.

import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import type { TargetOptions } from '../../../node/target/options.ts';
import { startTarget } from '../../../node/target/target.ts';
import { until } from '../../support/until.ts';
import { startParticipants } from '../../support/webrtc/webrtc-participants.ts';

async function start(options: Partial<TargetOptions> = {}) {
  const target = await startTarget({ sip: 'off', ...options });
  onTestFinished(async () => void (await target.stop()));
  const change = (settings: object) =>
    fetch(`${target.url}/api/settings`, {
      method: 'PATCH',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(settings),
    });
  return { ...target, change, seen: () => target.stats().webrtc };
}

it("viewers receive the target's stream and then a publisher's; loss is repaired, and both sides count the same", async () => {
  const { url, seen, change } = await start();
  const viewers = await startParticipants({ whep: { url: `${url}/whep/stage` }, ice: { trickle: true, restartEvery: '1s' } }, 2, 'viewers');
  const waitForPackets = (packets: number) => {
    const goal = viewers.sum('packets_received:audio') + packets;
    return viewers.waitUntil('more packets have arrived', () => viewers.sum('packets_received:audio') >= goal);
  };
  await viewers.waitForSamples('first_key_frame', 2);
  const presenter = await startParticipants({ whip: { url: `${url}/whip/stage` }, publish: 'camera-720p-simulcast' }, 1, 'presenter');
  await presenter.waitUntilJoined();
  await waitForPackets(50);
  await change({ rtpLossRate: 0.1 });
  await viewers.waitUntil('retransmissions were requested', () => seen().nacks.in >= 3);
  await change({ rtpLossRate: 0 });
  await waitForPackets(60);
  await viewers.waitUntil('ICE was restarted', () => seen().paths >= 5);
  await viewers.waitUntil('all sent packets have arrived', () => viewers.sum('packets_received') === seen().rtp.out);
  await presenter.waitUntil('all published packets have arrived', () => presenter.sum('packets_sent') === seen().rtp.in);
  await viewers.leaveCleanly();
  await presenter.leaveCleanly();
  expect(viewers.values('frame_height').at(-1)).toBe(180);
  expect([viewers.sum('lost:video') > 0, viewers.sum('unrepaired:video'), viewers.sum('rejected')]).toEqual([true, 0, 0]);
  expect(seen()).toMatchObject({ connections: { active: 0, secured: 3, ended: { left: 3 } }, nacks: { in: viewers.sum('nacks:us') } });
});

it('in the room of sfu.yaml, each participant receives the set number of others, a vacated slot is refilled, and the speaker is reported', async () => {
  const { wsUrl, seen } = await start();
  const { custom } = parse(readFileSync(new URL('../../../scenarios/sfu.yaml', import.meta.url), 'utf8')).groups.people.behavior;
  const behavior = { custom: { ...custom, socket: { url: `${wsUrl}/sfu/a?name=\${endpoint.id}&others=1` } }, turns: { every: '1s' } };
  const host = await startParticipants(behavior, 1, 'host');
  await host.waitUntilJoined();
  const people = await startParticipants(behavior, 2);
  await people.waitForSamples('first_key_frame', 2);
  await host.waitForSamples('first_key_frame');
  await host.leaveCleanly();
  await people.waitForSamples('first_key_frame', 4);
  await people.waitForSamples('speaker_switch');
  await people.leaveCleanly();
  await until('all have left', () => seen().connections.active === 0);
  expect([host, people].map((participants) => participants.values('first_packet:video').length)).toEqual([1, 4]);
  expect(seen().connections.ended).toEqual({ left: 3 });
});

it('rejects unsupported requests and applies its error rate, with CORS headers that let a page read the status', async () => {
  const { url, change } = await start({ webrtcConnectionsMax: 1 });
  const post = async (type: string) => {
    const { status, headers } = await fetch(`${url}/whip/a`, { method: 'POST', headers: { 'content-type': type }, body: 'hello' });
    return `${status} ${headers.get('access-control-allow-origin')}`;
  };
  const causesOf = async (publish: unknown) => {
    const participants = await startParticipants({ whip: { url: `${url}/whip/a` }, publish });
    await until('it has joined or failed', () => participants.joined() + participants.failures.length > 0);
    return participants.causes();
  };
  expect([await post('application/sdp'), await post('text/plain')]).toEqual(['400 *', '415 *']);
  expect(await causesOf({ audio: false, video: { codec: 'AV1' } })).toEqual(['status-422']);
  expect([await causesOf('audio'), await causesOf('audio')]).toEqual([[], ['status-503']]);
  await change({ errorRate: 1 });
  expect(await post('application/sdp')).toBe('503 *');
});
