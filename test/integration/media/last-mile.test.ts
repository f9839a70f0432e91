// Tests impairments and connection cuts from the scenario down to the wire, with a real worker against the embedded target.

import { expect, it, onTestFinished } from 'vitest';
import type { ClientFault } from '../../../node/plan/client-fault.ts';
import { impairmentOf } from '../../../node/plan/impairment.ts';
import { SESSION_ROW } from '../../../node/stats/session-rows.ts';
import { startTarget, type Target } from '../../../node/target/target.ts';
import { counterOf, startWorkerHarness, trendOf } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';

const again = { attempts: 5, wait: '20ms' };
const phone = ({ sipPort }: Target, transport = 'udp') => ({
  server: `sip:127.0.0.1:${sipPort};transport=${transport}`,
  call: 'sip:echo@127.0.0.1',
  joinedWhen: 'media',
  redial: again,
});
const watcher = ({ url }: Target) => ({ whep: { url: `${url}/whep/stage` }, subscribe: { only: 'audio' }, reconnect: again });

async function start(groupsAt: (target: Target) => Record<string, object>) {
  const target = await startTarget({ sipAnswerDelayMs: 1 });
  onTestFinished(async () => void (await target.stop()));
  const load = { endpoints: 2, shape: [{ step: '100%', for: '2m' }] };
  const groups = Object.fromEntries(Object.entries(groupsAt(target)).map(([name, group]) => [name, { load, ...group }]));
  const lab = await startWorkerHarness({ scenario: JSON.stringify({ name: 'mile', groups }), targets: ['127.0.0.1:*'] });
  onTestFinished(lab.close);
  lab.grant(120_000);
  for (const shard of lab.shards) lab.load(shard);
  const names = Object.keys(groups);
  await until('all endpoints have joined', () => trendOf(lab.metric('ep_join_duration')).count === 2 * names.length);
  const injectFault = (what: ClientFault['what']): void =>
    lab.host.handle({
      type: 'client-fault',
      trouble: { id: 'a', groups: names, share: 1, what, seed: 1, atMs: lab.nowMs(), untilMs: lab.nowMs() + 60_000 },
    });
  return { lab, target, injectFault };
}

it('applies a group delay under its tag, and applies a fault to established calls', async () => {
  const impairment = { name: 'far', delay: '100ms' };
  const { lab, injectFault } = await start((target) => ({
    phones: { type: 'sip', behavior: phone(target), impairment },
    watchers: { type: 'webrtc', behavior: watcher(target), impairment },
  }));
  for (const group of ['phones', 'watchers'])
    expect(trendOf(lab.metric('ep_join_duration', { group, network: 'far' })).min).toBeGreaterThan(199);
  injectFault(impairmentOf({ down: { duplicate: 1 } }));
  await until('packets are duplicated', () => counterOf(lab.metric('sip_rtp_duplicates', { network: 'far' })) > 0);
  expect(lab.errors().filter(({ side }) => side === 'generator')).toEqual([]);
});

it('cuts the connections of every connection-oriented type, and all reconnect', async () => {
  const { lab, injectFault } = await start((target) => {
    const socket = { url: `${target.wsUrl}/`, reconnect: again };
    return {
      udp: { type: 'sip', behavior: phone(target) },
      tcp: { type: 'sip', behavior: { ...phone(target, 'tcp'), localPort: 'own', register: {} } },
      webrtc: { type: 'webrtc', behavior: watcher(target) },
      websocket: { type: 'websocket', behavior: socket },
      viewer: { type: 'viewer', behavior: { stream: { url: `${target.url}/live/master.m3u8`, quality: 'lowest' }, socket } },
      http: { type: 'http', behavior: { requests: [{ url: `${target.url}/` }], think: '100ms' } },
    };
  });
  injectFault('cut');
  const countOf = (metric: string, group: string): number => trendOf(lab.metric(metric, { group })).count;
  for (const group of ['udp', 'tcp', 'webrtc', 'websocket'])
    await until(`${group} has reconnected`, () => countOf(SESSION_ROW.reconnect, group) >= 2);
  await until('phones have registered again', () => countOf('sip_register_duration', 'tcp') >= 4);
  await until('requests have new connections', () => countOf('http_req_connecting', 'http') >= 4);
  expect(lab.errors().map(({ group, cause }) => `${group} ${cause}`)).toEqual(
    expect.arrayContaining(['udp ended-cut', 'tcp ended-cut', 'webrtc cut', 'websocket cut', 'viewer cut']),
  );
  expect(lab.errors().filter(({ side }) => side === 'generator')).toEqual([]);
});

it('rejects an impairment for a type that does not support it', async () => {
  const started = start(({ wsUrl }) => ({ chat: { type: 'websocket', behavior: { url: wsUrl }, impairment: 'bad-wifi' } }));
  await expect(started).rejects.toThrow('support impairment, but this group is websocket');
});
