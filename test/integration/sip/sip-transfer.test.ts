// Tests transfers, planned rejections, keep-alives and muted phones of the sip endpoint type: between our phones through
// Kamailio, and against baresip and SIPp. The tests wait for metrics, and run concurrently.

import { createSocket } from 'node:dgram';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, type TestContext, vi } from 'vitest';
import { startBaresip } from '../../support/peers/baresip.ts';
import { type Kamailio, startKamailio } from '../../support/peers/kamailio.ts';
import { startSippUas } from '../../support/peers/sipp.ts';
import { needs } from '../../support/prerequisites.ts';
import { SIPP_PBX } from '../../support/sip/sipp-pbx.ts';
import { readHeader, readTag, replyText } from '../../support/sip/sipstack-wire.ts';
import { counterOf, rateOf, startWorkerHarness, trendOf } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';

const WAIT_MS = 25_000;
// The tests mostly wait for timers.
vi.setConfig({ maxConcurrency: 12 });
const scenarioFolder = mkdtempSync(join(tmpdir(), 'quilt-sip-transfer-'));
afterAll(() => rmSync(scenarioFolder, { recursive: true }));

/** Starts one phone for each behavior. The last one starts once the others have registered. */
async function startPhones({ onTestFinished }: TestContext, behaviors: Record<string, object>, streams?: object) {
  const load = { endpoints: 1, shape: [{ step: 1, for: '50s' }] };
  const groups = Object.entries(behaviors).map(([name, behavior]) => [
    name,
    { type: 'file' in behavior ? 'script' : 'sip', load, behavior, streams },
  ]);
  const scenario = JSON.stringify({ name: 'transfers', groups: Object.fromEntries(groups) });
  const harness = await startWorkerHarness({ scenario, scenarioFolder, targets: ['127.0.0.1:*'] });
  onTestFinished(() => harness.close());
  const rate = (name: string, tags?: Record<string, string>): string => {
    const { pass, total } = rateOf(harness.metric(name, tags));
    return `${pass}/${total}`;
  };
  const samples = (name: string, count: number): Promise<unknown> =>
    until(`${name} has ${count} samples`, () => rateOf(harness.metric(name)).total >= count, WAIT_MS);
  harness.grant(60_000);
  const names = Object.keys(behaviors);
  const start = (name: string): void => harness.load(harness.shards[names.indexOf(name)]!);
  for (const name of names.slice(0, -1)) start(name);
  await samples('sip_register_failed', names.length - 1);
  start(names.at(-1)!);
  return {
    ...harness,
    rate,
    samples,
    causes: () => [...new Set(harness.errors().map(({ cause }) => cause))].sort(),
    transfers: () => ['transferor', 'transferee', 'target'].map((role) => rate('sip_transfer_failed', { role })),
    streams: (stream: string, outcome: string) => counterOf(harness.metric('ep_streams', { stream, outcome })),
  };
}

const peers = needs('kamailio', 'baresip', 'sipp');
describe.skipIf(peers.isMissing).concurrent(peers.title('phones'), { timeout: 60_000 }, () => {
  let proxy: Kamailio;
  beforeAll(async () => {
    proxy = await startKamailio({ isDigest: true });
    return proxy.stop;
  });
  let serial = 0;
  /** Each test has its own users at the shared registrar. */
  function users() {
    const id = serial++;
    const uri = (name: string): string => `sip:${name}${id}@sut.test`;
    const caller = (name: string, behavior: object) => ({
      server: `sip:127.0.0.1:${proxy.port}`,
      from: uri(name),
      auth: { user: name, password: 'pw' },
      ...behavior,
    });
    return { uri, caller, callee: (name: string, behavior: object = {}) => caller(name, { register: {}, ...behavior }) };
  }

  it.for([
    ['blind', undefined, '0/0'],
    ['attended', '50ms', '0/1'],
  ] as const)('%s transfer connects the transferee to the target', async ([, consult, asTarget], test) => {
    const { uri, caller, callee } = users();
    const run = await startPhones(test, {
      bob: callee('bob'),
      carol: callee('carol'),
      ann: caller('ann', { call: uri('bob'), expectRejections: [486], do: [{ transfer: { to: uri('carol'), consult } }] }),
    });
    await run.samples('sip_call_failed', 1);
    const received = (): number => counterOf(run.metric('sip_rtp_packets_received'));
    const before = received();
    await until('the new call carries audio', () => received() > before + 20, WAIT_MS);
    expect([run.causes(), run.transfers(), run.rate('sip_call_failed')]).toEqual([[], ['0/1', '0/1', asTarget], '0/1']);
    expect(trendOf(run.metric('sip_transfer_duration', { role: 'transferor' })).count).toBe(1);
    expect([run.streams('transfer', 'never'), run.streams('conversation', 'delivered')]).toEqual([0, 1]);
  });

  it.for([
    ['a busy target', 'carol', undefined, ['referred-status-486', 'transfer-status-486'], 2],
    ['a busy target of a consultation', 'carol', '50ms', ['consult-status-486'], 1],
    ['a host outside the targets', 'outsider', undefined, ['refer-status-603', 'referred-target-refused'], 2],
  ] as const)('a transfer to %s fails, and the call continues', async ([, to, consult, causes, undelivered], test) => {
    const { uri, caller, callee } = users();
    const outsider = createSocket('udp4');
    test.onTestFinished(() => void outsider.close());
    await new Promise<void>((resolve) => outsider.bind(0, '127.0.0.2', resolve));
    const transfer = { to: to === 'carol' ? uri(to) : `sip:x@127.0.0.2:${outsider.address().port}`, consult };
    const run = await startPhones(test, {
      bob: callee('bob'),
      carol: callee('carol', { reject: [{ percentage: '100%' }] }),
      ann: caller('ann', { call: uri('bob'), do: [{ transfer }, { leave: true }] }),
    });
    await run.samples('sip_call_failed', 2);
    expect([run.causes(), run.transfers()[0], run.rate('sip_call_failed')]).toEqual([causes, '1/1', '0/2']);
    expect([trendOf(run.metric('sip_reinvite_duration')).count, run.streams('transfer', 'never')]).toEqual([2, undelivered]);
  });

  it('a script transfers its call, and continues it after a failure', async (test) => {
    const { uri, caller, callee } = users();
    const script = `export default async (user) => {
      const call = user.sip('phone');
      const code = await call.transfer('${uri('nobody')}').catch((error) => error.code);
      await call.transfer('${uri('carol')}', { consult: '20ms' });
      user.check(code, { 'the first transfer failed': code === 'transfer-status-404' });
    };`;
    writeFileSync(join(scenarioFolder, 'transfer.js'), script);
    const phone = { type: 'sip', ...caller('ann', { call: uri('bob') }) };
    const run = await startPhones(test, {
      bob: callee('bob'),
      carol: callee('carol'),
      ann: { file: 'transfer.js', repeat: 1, clients: { phone } },
    });
    await run.samples('checks', 1);
    expect([run.rate('checks'), run.transfers()]).toEqual(['1/1', ['1/2', '1/2', '0/1']]);
  });

  it.for([
    [486, [486], [], '0/1'],
    [603, [486], ['status-603'], '1/1'],
    ['no-answer', ['no-answer'], [], '0/1'],
    ['no-answer', [486], ['no-answer'], '1/1'],
  ] as const)('a callee refuses with %s, and the caller expects %j', async ([status, expectRejections, causes, failed], test) => {
    const { uri, caller, callee } = users();
    const run = await startPhones(test, {
      bob: callee('bob', {
        reject: [
          { percentage: '0%', status: 500 },
          { percentage: '100%', status },
        ],
      }),
      ann: caller('ann', { call: uri('bob'), expectRejections, answerTimeout: status === 'no-answer' ? '2s' : '30s' }),
    });
    await run.samples('sip_call_rejected', 2);
    expect([run.causes(), run.rate('sip_call_failed', { direction: 'out' })]).toEqual([causes, failed]);
    expect(run.rate('sip_call_rejected')).toBe(causes.length === 0 ? '2/2' : '1/2');
    expect([run.streams('conversation', 'waiting'), run.streams('conversation', 'delivered')]).toEqual([causes.length === 0 ? 1 : 0, 0]);
  });

  it('a phone that has placed a call is busy', async (test) => {
    const { uri, callee } = users();
    const run = await startPhones(test, { ann: callee('ann', { call: uri('ann') }) });
    await run.samples('sip_call_failed', 1);
    expect(run.causes()).toEqual(['status-486']);
  });

  it.for(['options', 'stun'])('Kamailio answers keep-alives by %s', async (method, test) => {
    const run = await startPhones(test, { ann: users().callee('ann', { register: { keepAlive: { method, every: '100ms' } } }) });
    await run.samples('sip_request_failed', 3);
    expect([run.causes(), rateOf(run.metric('sip_request_failed', { method: 'keep-alive' })).pass]).toEqual([[], 0]);
    expect(rateOf(run.metric('ep_delivered', { stream: 'keep-alive' })).pass).toBeGreaterThan(0);
  });

  it('muted phones that negotiated comfort noise keep their call', async (test) => {
    const { uri, caller, callee } = users();
    const muted = { media: { whenMuted: 'comfort-noise' }, do: [{ mute: '1500ms' }, { leave: true }], peerHangUp: 'normal' };
    const run = await startPhones(test, { bob: callee('bob', muted), ann: caller('ann', { call: uri('bob'), ...muted }) });
    await run.samples('sip_call_failed', 2);
    expect([run.causes(), rateOf(run.metric('sip_rtp_lost')).pass]).toEqual([[], 0]);
    // A comfort noise packet has 41 bytes, and one of silence 200.
    expect(counterOf(run.metric('sip_rtp_bytes_sent'))).toBeLessThan(200 * counterOf(run.metric('sip_rtp_packets_sent')));
  });

  const direct = (port: number, behavior: object) => ({ server: `sip:127.0.0.1:${port}`, call: `sip:bob@127.0.0.1:${port}`, ...behavior });

  it('baresip follows our REFER', async (test) => {
    const [bob, carol] = await Promise.all([startBaresip(), startBaresip()]);
    test.onTestFinished(async () => void (await Promise.all([bob.stop(), carol.stop()])));
    const run = await startPhones(test, { ann: direct(bob.port, { do: [{ transfer: { to: `sip:bob@127.0.0.1:${carol.port}` } }] }) });
    await run.samples('sip_call_failed', 1);
    expect([run.causes(), run.transfers()[0], run.rate('sip_call_failed')]).toEqual([[], '0/1', '0/1']);
  });

  it("we follow baresip's REFER through the proxy", async (test) => {
    const bob = await startBaresip();
    test.onTestFinished(bob.stop);
    const { uri, caller, callee } = users();
    const run = await startPhones(test, { carol: callee('carol'), ann: caller('ann', { call: `sip:bob@127.0.0.1:${bob.port}` }) });
    await until('the call is established', () => bob.output().includes('Call established'), WAIT_MS);
    bob.transfer(uri('carol'));
    await run.samples('sip_transfer_failed', 1);
    await until('baresip has hung up', () => bob.closeReasons.length > 0, WAIT_MS);
    expect(bob.closeReasons).toEqual([expect.stringMatching(/transfer/i)]);
    expect([run.causes(), run.transfers()[1], run.rate('sip_call_failed')]).toEqual([[], '0/1', '0/0']);
  });

  it('accepts a hang-up in place of the outcome if the transfer is declared optional', async (test) => {
    const uas = await startSippUas(SIPP_PBX.byeOnly, { calls: 1 });
    test.onTestFinished(uas.stop);
    const ann = direct(uas.port, { answerTimeout: '2s', do: [{ transfer: { to: 'tel:+15550100' } }] });
    const run = await startPhones(test, { ann }, { transfer: 'optional' });
    await run.samples('sip_call_failed', 1);
    expect([run.causes(), run.rate('sip_call_failed'), run.streams('transfer', 'never')]).toEqual([[], '0/1', 0]);
  });

  it('lets another party pick up its ringing call, and cancels the first INVITE (RFC 3891, 7.1)', async (test) => {
    const pbx = createSocket('udp4');
    test.onTestFinished(() => void pbx.close());
    await new Promise<void>((resolve) => pbx.bind(0, '127.0.0.1', resolve));
    const address = `127.0.0.1:${pbx.address().port}`;
    let [invite, isCanceled] = ['', false];
    pbx.on('message', (bytes, from) => {
      const text = String(bytes);
      const send = (message: string): void => pbx.send(message, from.port, from.address);
      const request = (method: string, to: string, headers: string[], body = ''): string => {
        const dialog = [`From: <sip:bob@${address}>;tag=desk`, `To: ${to}`, 'Call-ID: pickup', `Contact: <sip:bob@${address}>`];
        const via = `Via: SIP/2.0/UDP ${address};branch=z9hG4bK${method}`;
        const uri = /<(.*?)>/.exec(readHeader(invite, 'Contact'))![1];
        return [
          `${method} ${uri} SIP/2.0`,
          via,
          ...dialog,
          `CSeq: 1 ${method}`,
          ...headers,
          `Content-Length: ${body.length}`,
          '',
          body,
        ].join('\r\n');
      };
      isCanceled ||= text.startsWith('CANCEL');
      if (text.startsWith('SIP/2.0 200')) send(request('ACK', readHeader(text, 'To'), []));
      if (!text.startsWith('INVITE') || invite !== '') return;
      invite = text;
      const ringing = replyText(invite, 180);
      const replaces = `Replaces: ${readHeader(invite, 'Call-ID')};to-tag=${readTag(invite, 'From')};from-tag=${readTag(ringing, 'To')};early-only`;
      send(ringing);
      send(request('INVITE', '<sip:ann@sut.test>', [replaces, 'Content-Type: application/sdp'], invite.split('\r\n\r\n')[1]));
    });
    const run = await startPhones(test, { ann: direct(pbx.address().port, {}) }, { 'audio-in': 'optional' });
    await until('the call is set up', () => isCanceled && trendOf(run.metric('sip_call_setup')).count === 1, WAIT_MS);
    expect([run.causes(), run.transfers()[2]]).toEqual([[], '0/1']);
  });

  it.for([
    ['never reports it', 'silent', ['transfer-timeout'], '1/1', '0/1', 'never'],
    ['hangs up instead of reporting it', 'byeOnly', ['dropped', 'transfer-unconfirmed'], '1/1', '1/1', 'never'],
    ['lets its BYE overtake the success', 'byeThenSuccess', [], '0/1', '0/1', 'delivered'],
    ['lets its BYE overtake the failure', 'byeThenBusy', ['dropped', 'transfer-status-486'], '1/1', '1/1', 'never'],
  ] as const)('SIPp accepts a transfer and %s', async ([, name, causes, transfers, calls, outcome], test) => {
    const uas = await startSippUas(SIPP_PBX[name], { calls: 1 });
    test.onTestFinished(uas.stop);
    const answerTimeout = name.startsWith('byeThen') ? '30s' : '2s';
    const run = await startPhones(test, {
      ann: direct(uas.port, { answerTimeout, do: [{ transfer: { to: 'tel:+15550100' } }, { leave: true }] }),
    });
    await run.samples('sip_call_failed', 1);
    expect([run.causes(), run.transfers()[0], run.rate('sip_call_failed')]).toEqual([causes, transfers, calls]);
    expect([run.streams('transfer', outcome), await uas.ended]).toEqual([1, 0]);
  });

  it('a transfer whose call ends before the REFER has not failed, and is still awaited', async (test) => {
    const uas = await startSippUas(SIPP_PBX.byeOnHold, { calls: 1 });
    test.onTestFinished(uas.stop);
    const run = await startPhones(test, { ann: direct(uas.port, { peerHangUp: 'normal', do: [{ transfer: { to: 'tel:+15550100' } }] }) });
    await run.samples('sip_call_failed', 1);
    expect([run.causes(), run.transfers()[0], run.streams('transfer', 'waiting')]).toEqual([[], '0/0', 1]);
  });

  it("SIPp's INVITE with Replaces takes over a call", async (test) => {
    const uas = await startSippUas(SIPP_PBX.replaces, { calls: 1 });
    test.onTestFinished(uas.stop);
    const run = await startPhones(test, { ann: direct(uas.port, {}) });
    await run.samples('sip_transfer_failed', 1);
    expect([run.causes(), run.transfers()[2], await uas.ended]).toEqual([[], '0/1', 0]);
  });

  it('a keep-alive without a response is not delivered, even before it times out', async (test) => {
    const registrar = createSocket('udp4');
    test.onTestFinished(() => void registrar.close());
    await new Promise<void>((resolve) => registrar.bind(0, '127.0.0.1', resolve));
    let hasKeepAlive = false;
    registrar.on('message', (bytes, from) => {
      const text = String(bytes);
      hasKeepAlive ||= bytes[0] === 0;
      if (text.startsWith('REGISTER')) registrar.send(replyText(text, 200), from.port, from.address);
      // A retransmission of the INVITE ends the session once a keep-alive has been sent.
      if (text.startsWith('INVITE') && hasKeepAlive) registrar.send(replyText(text, 404), from.port, from.address);
    });
    const register = { keepAlive: { method: 'stun', every: '100ms' } };
    const server = `sip:127.0.0.1:${registrar.address().port}`;
    const run = await startPhones(test, { ann: { server, register, call: 'sip:x@127.0.0.1' } });
    const undelivered = (): number => run.streams('keep-alive', 'waiting') + run.streams('keep-alive', 'never');
    await until('the session has ended', () => undelivered() > 0, WAIT_MS);
    expect([undelivered(), run.streams('keep-alive', 'delivered')]).toEqual([1, 0]);
  });

  it('a phone declines the sixth REFER of a loop', async (test) => {
    const uas = await startSippUas(SIPP_PBX.loop);
    test.onTestFinished(uas.stop);
    const run = await startPhones(test, { ann: direct(uas.port, {}) });
    await run.samples('sip_transfer_failed', 6);
    expect([run.causes(), run.transfers()[1]]).toEqual([['referred-loop'], '1/6']);
  });
});
