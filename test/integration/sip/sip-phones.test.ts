// Tests the sip endpoint type in both call directions against the softphones baresip and linphone. The tests mostly
// wait, so they run concurrently.

import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it, type TestContext } from 'vitest';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { dropDatagrams } from '../../../tools/lab/nft-loss.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { selfSigned } from '../../../tools/self-signed.ts';
import { startBaresip } from '../../support/peers/baresip.ts';
import { startKamailio } from '../../support/peers/kamailio.ts';
import { startLinphone } from '../../support/peers/linphone.ts';
import type { Phone } from '../../support/peers/phone.ts';
import { startCapture } from '../../support/peers/tshark.ts';
import { needs, needsRoot } from '../../support/prerequisites.ts';
import { stallFreeNowMs } from '../../support/stall-free-clock.ts';
import { counterOf, rateOf, startWorkerHarness, trendOf, type WorkerHarness } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';

type Test = Pick<TestContext, 'onTestFinished'>;

async function stopAfterTest<T extends { stop: () => Promise<void> }>({ onTestFinished }: Test, peer: Promise<T>): Promise<T> {
  const { stop } = await peer;
  onTestFinished(stop);
  return peer;
}

async function startHarness({ onTestFinished }: Test, behavior: object, nowMs = monotonicNowMs): Promise<WorkerHarness> {
  const load = { endpoints: 1, shape: [{ step: 1, for: '50s' }] };
  const groups = { people: { type: 'sip', load, gracefulStop: '10s', behavior } };
  const harness = await startWorkerHarness({
    scenario: JSON.stringify({ name: 'phones', groups }),
    targets: ['127.0.0.1:*'],
    nowMs,
  });
  onTestFinished(() => harness.close());
  return harness;
}

const callTo = ({ port }: Phone, overrides: object = {}) => ({
  server: `sip:127.0.0.1:${port}`,
  call: `sip:bob@127.0.0.1:${port}`,
  joinedWhen: 'media',
  ...overrides,
});
const reachableAt = (port: number, overrides: object = {}) => ({
  server: `sip:127.0.0.1:${port}`,
  from: 'sip:ann@sut.test',
  register: { registrar: 'sip:sut.test', expires: '1m' },
  ...overrides,
});
const registrationsOf = (harness: WorkerHarness): number => trendOf(harness.metric('sip_register_duration')).count;
const packetsOf = (harness: WorkerHarness, direction: 'sent' | 'received', media = 'audio'): number =>
  counterOf(harness.metric(`sip_rtp_packets_${direction}`, { media }));

const softphones = needs('baresip', 'linphone-daemon', 'kamailio');
const captureTools = needsRoot('tshark', 'nft');
describe.skipIf(softphones.isMissing).concurrent(softphones.title('telephones'), { timeout: 60_000 }, () => {
  describe.each([
    ['baresip', () => startBaresip()],
    ['linphone', startLinphone],
  ])('%s', (_, start) => {
    it('answers a call, receives DTMF and is put on hold', async (test) => {
      const phone = await stopAfterTest(test, start());
      // At a re-INVITE, baresip loses the digits that it has not yet processed, so audio separates them from the hold.
      // Its first RTCP report, which gives the round-trip time, comes five seconds after the last re-INVITE.
      const steps = [{ talk: '1s' }, { dtmf: '42#' }, { talk: '1s' }, { hold: '500ms' }, { talk: '1m' }];
      const harness = await startHarness(test, callTo(phone, { do: steps }));
      await harness.runUntil(({ metric }) => packetsOf(harness, 'received') > 350 && trendOf(metric('sip_rtp_rtt')).count > 0);
      expect(harness.errors()).toEqual([]);
      await until('the phone reports the digits', () => phone.digits().length >= 3);
      expect(phone.digits()).toBe('42#');
      expect(trendOf(harness.metric('sip_reinvite_duration')).count).toBe(2);
      expect(rateOf(harness.metric('sip_rtp_lost')).pass).toBe(0);
      expect(packetsOf(harness, 'received')).toBeGreaterThan(350);
      expect(trendOf(harness.metric('sip_rtp_rtt')).count).toBeGreaterThan(0);
    });

    it('places a call, holds, resumes and hangs up', async (test) => {
      const kamailio = await stopAfterTest(test, startKamailio());
      const phone = await stopAfterTest(test, start());
      const harness = await startHarness(test, reachableAt(kamailio.port));
      const stop = await harness.startUntil(() => registrationsOf(harness) === 1);
      const calledMs = harness.nowMs();
      phone.call(`sip:ann@127.0.0.1:${kamailio.port}`);
      await harness.waitUntil(() => packetsOf(harness, 'received') > 25);
      phone.hold();
      await sleep(1000);
      const packetsBeforeResume = packetsOf(harness, 'received');
      phone.resume();
      await harness.waitUntil(() => packetsOf(harness, 'received') > packetsBeforeResume + 25);
      phone.hangUp();
      await harness.waitUntil(({ metric }) => trendOf(metric('sip_call_duration')).count > 0);
      const observedMs = harness.nowMs() - calledMs;
      await stop();
      expect(harness.errors()).toEqual([]);
      expect(rateOf(harness.metric('sip_call_failed'))).toMatchObject({ pass: 0, total: 1 });
      expect(packetsOf(harness, 'received')).toBeGreaterThan(50);
      expect(trendOf(harness.metric('sip_call_duration')).max).toBeLessThan(observedMs);
    });
  });

  it('use TLS with encrypted audio and video', async (test) => {
    const { key, cert } = selfSigned();
    const file = join(mkdtempSync(join(tmpdir(), 'quilt-baresip-')), 'both.pem');
    writeFileSync(file, key + cert);
    const phone = await stopAfterTest(test, startBaresip({ account: ['mediaenc=srtp'], config: [`sip_certificate ${file}`] }));
    const server = `sip:127.0.0.1:${phone.port + 1};transport=tls`;
    const tls = { groups: ['P-256'] };
    const harness = await startHarness(
      test,
      callTo(phone, { server, insecureTls: true, tls, media: { video: 'video-150k', srtp: 'sdes' } }),
    );
    await harness.runUntil(() => packetsOf(harness, 'received', 'audio') > 50 && packetsOf(harness, 'received', 'video') > 20);
    expect(harness.errors()).toEqual([]);
    expect(packetsOf(harness, 'received', 'audio')).toBeGreaterThan(50);
    expect(packetsOf(harness, 'received', 'video')).toBeGreaterThan(20);
    expect(phone.output()).toContain('video: SRTP is Enabled');
    expect(harness.metric('ep_tls_handshakes', { key_exchange: 'P-256', handshake: 'full' })).toMatchObject({ sum: 1 });
  });

  it('receive the requested packet time in the negotiated codec', async (test) => {
    const phone = await stopAfterTest(test, startBaresip({ account: ['ptime=40', 'audio_codecs=G722/16000/1'] }));
    // On the real clock, the packets that are due during a stall are skipped.
    const harness = await startHarness(test, callTo(phone, { media: { audio: { codec: 'PCMU', accept: ['G722'] } } }), stallFreeNowMs);
    const stop = await harness.startUntil(() => packetsOf(harness, 'sent') > 0);
    const firstPacketMs = harness.nowMs();
    await harness.waitUntil(() => packetsOf(harness, 'sent') > 50);
    const sendingMs = harness.nowMs() - firstPacketMs;
    await stop();
    expect(harness.errors()).toEqual([]);
    // Three seconds of the call have more than 50 packets and fewer than 80.
    expect(sendingMs).toBeLessThan(3000);
    expect((3000 * packetsOf(harness, 'sent')) / trendOf(harness.metric('sip_call_duration')).max).toBeLessThan(80);
    expect(phone.output()).toContain('Set audio decoder: G722');
  });

  it.skipIf(captureTools.isMissing)(captureTools.title('show the same loss and jitter in tshark as in our metrics'), async (test) => {
    const first = await freePort();
    const ports = `${first}-${first + 11}`;
    const phone = await stopAfterTest(test, startBaresip({ config: [`rtp_ports ${first}-${first + 10}`] }));
    const capture = await stopAfterTest(test, startCapture(`udp portrange ${ports}`));
    const loss = dropDatagrams(ports, 5, 'from');
    test.onTestFinished(loss.stop);
    const harness = await startHarness(test, callTo(phone));
    await harness.runUntil(({ metric }) => packetsOf(harness, 'received') > 350 && rateOf(metric('sip_rtp_lost')).pass > 5);
    await capture.stop();
    expect(harness.errors()).toEqual([]);
    const capturedStream = await capture.streamFrom((port) => port >= first && port <= first + 11);
    const { pass: lost, total } = rateOf(harness.metric('sip_rtp_lost'));
    expect(lost).toBeGreaterThan(5);
    // The last packets may have arrived after we hung up.
    expect(Math.abs((capturedStream?.lost ?? 0) - lost)).toBeLessThanOrEqual(1);
    expect(Math.abs((capturedStream?.packets ?? 0) - (total - lost))).toBeLessThanOrEqual(3);
    const jitter = trendOf(harness.metric('sip_rtp_jitter'));
    const [jitterMinMs, jitterMaxMs] = capturedStream?.jitterMs ?? [0, 0];
    expect(jitter.min).toBeGreaterThan(jitterMinMs * 0.9);
    expect(jitter.max).toBeLessThan(jitterMaxMs * 1.1);
  });

  it('reach us again after a registrar outage', async (test) => {
    const kamailio = await startKamailio();
    const harness = await startHarness(
      test,
      reachableAt(kamailio.port, { register: { registrar: 'sip:sut.test', expires: '5s' }, t1: '20ms' }),
    );
    void harness.runAll();
    await until('we are registered', () => registrationsOf(harness) === 1);
    await kamailio.stop();
    await until('the refresh has failed', () => harness.errors().length === 1, 10_000);
    await stopAfterTest(test, startKamailio({ port: kamailio.port }));
    await until('we are registered again', () => trendOf(harness.metric('sip_register_recovery')).count === 1, 35_000);
    const phone = await stopAfterTest(test, startBaresip());
    phone.call(`sip:ann@127.0.0.1:${kamailio.port}`);
    await until('the call arrives', () => counterOf(harness.metric('sip_calls', { direction: 'in' })) === 1);
  });
});
