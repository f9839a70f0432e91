// Tests impairments and connection cuts from the scenario down to the wire, with a real worker against the embedded target.

import { expect, it, onTestFinished } from 'vitest';
import type { ClientFault } from '../../../node/plan/client-fault.ts';
import { impairmentOf } from '../../../node/plan/impairment.ts';
import { ATTEMPT_ROW } from '../../../node/stats/attempt-rows.ts';
import { SESSION_ROW } from '../../../node/stats/session-rows.ts';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { counterOf, startWorkerHarness, trendOf } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';

const RETRY = { attempts: 5, wait: '20ms' };
const phoneBehavior = ({ sipPort }: Target, transport = 'udp') => ({
  server: `sip:127.0.0.1:${sipPort};transport=${transport}`,
  call: 'sip:echo@127.0.0.1',
  joinedWhen: 'media',
  redial: RETRY,
});
const viewerBehavior = ({ url }: Target) => ({ whep: { url: `${url}/whep/stage` }, subscribe: { only: 'audio' }, reconnect: RETRY });

async function start(groupsAt: (target: Target) => Record<string, object>) {
  const target = await startTarget({ sipAnswerDelayMs: 1 });
  onTestFinished(async () => void (await target.stop()));
  const load = { endpoints: 2, shape: [{ step: '100%', for: '2m' }] };
  const groups = Object.fromEntries(Object.entries(groupsAt(target)).map(([name, group]) => [name, { load, ...group }]));
  const harness = await startWorkerHarness({ scenario: JSON.stringify({ name: 'mile', groups }), targets: ['127.0.0.1:*'] });
  onTestFinished(harness.close);
  harness.grant(120_000);
  for (const shard of harness.shards) harness.load(shard);
  const names = Object.keys(groups);
  await until('all endpoints have joined', () => trendOf(harness.metric('ep_join_duration')).count === 2 * names.length);
  const injectFault = (effect: ClientFault['what']): void =>
    harness.host.handle({
      type: 'client-fault',
      fault: { id: 'a', groups: names, share: 1, what: effect, seed: 1, atMs: harness.nowMs(), untilMs: harness.nowMs() + 60_000 },
    });
  return { lab: harness, target, injectFault };
}

it('applies a group delay under its tag, and applies a fault to established calls', async () => {
  const impairment = { name: 'far', delay: '100ms' };
  const { lab: harness, injectFault } = await start((target) => ({
    phones: { type: 'sip', behavior: phoneBehavior(target), impairment },
    watchers: { type: 'webrtc', behavior: viewerBehavior(target), impairment },
  }));
  for (const group of ['phones', 'watchers'])
    expect(trendOf(harness.metric('ep_join_duration', { group, network: 'far' })).min).toBeGreaterThan(199);
  injectFault(impairmentOf({ down: { duplicate: 1 } }));
  await until('packets are duplicated', () => counterOf(harness.metric('sip_rtp_duplicates', { network: 'far' })) > 0);
  expect(harness.errors().filter(({ side }) => side === 'generator')).toEqual([]);
});

it('cuts the connections of every connection-oriented type, and all reconnect', async () => {
  const { lab: harness, injectFault } = await start((target) => {
    const socket = { url: `${target.wsUrl}/`, reconnect: RETRY };
    return {
      udp: { type: 'sip', behavior: phoneBehavior(target) },
      tcp: { type: 'sip', behavior: { ...phoneBehavior(target, 'tcp'), localPort: 'own', register: {} } },
      webrtc: { type: 'webrtc', behavior: viewerBehavior(target) },
      websocket: { type: 'websocket', behavior: socket },
      viewer: { type: 'viewer', behavior: { stream: { url: `${target.url}/live/master.m3u8`, quality: 'lowest' }, socket } },
      http: { type: 'http', behavior: { requests: [{ url: `${target.url}/` }], think: '100ms' } },
    };
  });
  injectFault('cut');
  const countOf = (metric: string, group: string): number => trendOf(harness.metric(metric, { group })).count;
  for (const group of ['udp', 'tcp', 'webrtc', 'websocket'])
    await until(`${group} has reconnected`, () => countOf(SESSION_ROW.reconnect, group) >= 2);
  await until('phones have registered again', () => countOf('sip_register_duration', 'tcp') >= 4);
  await until('requests have new connections', () => countOf('http_req_connecting', 'http') >= 4);
  expect(harness.errors().map(({ group, cause }) => `${group} ${cause}`)).toEqual(
    expect.arrayContaining(['udp ended-cut', 'tcp ended-cut', 'webrtc cut', 'websocket cut', 'viewer cut']),
  );
  for (const group of ['websocket', 'viewer'])
    expect(harness.metric(ATTEMPT_ROW.all, { group, unit: 'connection' })).toMatchObject({ pass: 2, total: 2 });
  expect(harness.errors().filter(({ side }) => side === 'generator')).toEqual([]);
});

it('rejects an impairment for a type that does not support it', async () => {
  const started = start(() => ({
    chat: { type: 'exec', behavior: { command: ['true'], targets: ['127.0.0.1:1'] }, impairment: 'bad-wifi' },
  }));
  await expect(started).rejects.toThrow('the type exec opens its own connections, which cannot be impaired');
});
