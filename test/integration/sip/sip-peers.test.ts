// Tests the sip endpoint type against third-party software: SIPp as caller and callee, Kamailio as registrar and proxy
// between our endpoints, and tshark as packet validator. Also uses a network that drops, duplicates and reorders
// datagrams.

import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterEach, describe, expect, it } from 'vitest';
import { startKamailio } from '../../support/peers/kamailio.ts';
import { type LossyProxyFaults, startLossyProxy } from '../../support/peers/lossy-proxy.ts';
import { runSippUac, startSippUas } from '../../support/peers/sipp.ts';
import { startCapture } from '../../support/peers/tshark.ts';
import { needs, needsRoot } from '../../support/prerequisites.ts';
import {
  counterOf,
  hasErrors,
  hasJoined,
  rateOf,
  startWorkerHarness,
  trendOf,
  type WorkerHarness,
} from '../../support/swarm/worker-harness.ts';

const cleanups: (() => Promise<unknown> | unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

const xml = (name: string): string => readFileSync(fileURLToPath(new URL(`../../support/sip/sipp/${name}`, import.meta.url)), 'utf8');
const causesOf = (harness: WorkerHarness): string[] => [...new Set(harness.errors().map(({ side, cause }) => `${side} ${cause}`))].sort();
const countOf = (harness: WorkerHarness, trend: string): number => trendOf(harness.metric(trend)).count;
const constantLoad = (count: number, ms = 50_000) => ({ endpoints: count, shape: [{ step: count, for: `${ms}ms` }] });

async function startHarness(groups: object, host = '127.0.0.1'): Promise<WorkerHarness> {
  const harness = await startWorkerHarness({
    scenario: JSON.stringify({ name: 'peers', groups }),
    targets: [`${host}:*`],
  });
  cleanups.push(() => harness.close());
  return harness;
}

const callerGroups = (port: number, behavior: object = {}, load: object = constantLoad(10)) => ({
  people: {
    type: 'sip',
    load,
    gracefulStop: '2s',
    behavior: { server: `sip:127.0.0.1:${port}`, call: `sip:uas@127.0.0.1:${port}`, ...behavior },
  },
});

const sipp = needs('sipp');
describe.skipIf(sipp.isMissing)(sipp.title('SIPp'), () => {
  it('accepts ten calls, echoes their audio and reports no error', async () => {
    const uas = await startSippUas();
    cleanups.push(uas.stop);
    const harness = await startHarness(callerGroups(uas.port, { joinedWhen: 'media' }));
    await harness.runUntil(() => hasJoined(10)(harness) && counterOf(harness.metric('sip_rtp_packets_received')) >= 10 * 60);
    expect(causesOf(harness)).toEqual([]);
    expect(harness.counts()).toEqual({ started: 10, finished: 10, failed: 0 });
    expect(trendOf(harness.metric('sip_call_setup')).count).toBe(10);
    expect(rateOf(harness.metric('sip_rtp_lost')).pass).toBe(0);
    expect(uas.output()).not.toMatch(/Unexpected|Dead call/i);
  });

  it('sends a ringing response after answering, and modifies the session in the call', async () => {
    const uas = await startSippUas(xml('uas-late-ringing.xml'), { calls: 3 });
    cleanups.push(uas.stop);
    const harness = await startHarness(callerGroups(uas.port, {}, constantLoad(3, 2500)));
    await harness.runAll();
    expect(causesOf(harness)).toEqual([]);
    const code = await uas.ended;
    expect([code, code === 0 ? '' : uas.output()]).toEqual([0, '']);
  });

  it('sends early media', async () => {
    const uas = await startSippUas(xml('uas-early.xml'), { calls: 1 });
    cleanups.push(uas.stop);
    const harness = await startHarness(callerGroups(uas.port, { joinedWhen: 'media' }, constantLoad(1)));
    await harness.runUntil(() => hasJoined(1)(harness) && countOf(harness, 'sip_call_setup') === 1);
    expect(causesOf(harness)).toEqual([]);
    const [early, setup] = [trendOf(harness.metric('sip_early_media')), trendOf(harness.metric('sip_call_setup'))];
    expect([early.count, setup.count]).toEqual([1, 1]);
    expect(early.max).toBeLessThan(setup.min);
    expect(await uas.ended).toBe(0);
  });

  it.each([
    { seed: 1, loss: 0.1 },
    { seed: 2, repeat: 0.3 },
    { seed: 3, swap: 0.3 },
  ] satisfies LossyProxyFaults[])('is reachable over an unreliable network: %o', async (faults) => {
    const uas = await startSippUas('uas', { isEchoing: false });
    cleanups.push(uas.stop);
    const proxy = await startLossyProxy(uas.port, faults);
    cleanups.push(proxy.close);
    // Media would bypass the proxy, so SIPp is expected to send none.
    const noMediaExpected = { media: { firstPacketTimeout: '60s' } };
    const harness = await startHarness(
      callerGroups(proxy.port, { ...noMediaExpected, t1: '100ms', call: `sip:uas@127.0.0.1:${proxy.port}` }, constantLoad(20)),
    );
    await harness.runUntil(() => hasJoined(20)(harness) && counterOf(harness.metric('sip_rtp_packets_sent')) >= 20 * 50);
    expect(harness.counts().failed).toBe(0);
    expect(trendOf(harness.metric('sip_call_setup')).count).toBe(20);
    expect(proxy.counts.lost + proxy.counts.repeated + proxy.counts.swapped).toBeGreaterThan(0);
    if (faults.seed === 1) expect(counterOf(harness.metric('sip_retransmissions'))).toBeGreaterThan(0);
  });
});

const kamailioAndSipp = needs('kamailio', 'sipp');
describe.skipIf(kamailioAndSipp.isMissing)(kamailioAndSipp.title('Kamailio'), () => {
  const calleeGroup = (port: number, count: number, srtp = 'off') => ({
    type: 'sip',
    load: constantLoad(count),
    gracefulStop: '10s',
    behavior: {
      server: `sip:127.0.0.1:${port}`,
      from: 'sip:a${endpoint.index}@sut.test',
      auth: { user: 'a${endpoint.index}', password: 'pw' },
      register: { registrar: 'sip:sut.test', expires: '1m' },
      media: { ports: 'own', srtp },
    },
  });

  it.each(['off', 'sdes'])('registers our endpoints with digest authentication and record-routes their calls, srtp %s', async (srtp) => {
    const kamailio = await startKamailio({ isDigest: true });
    cleanups.push(kamailio.stop);
    const harness = await startHarness({
      called: calleeGroup(kamailio.port, 5, srtp),
      calling: {
        type: 'sip',
        load: constantLoad(5),
        gracefulStop: '10s',
        behavior: {
          server: `sip:127.0.0.1:${kamailio.port}`,
          from: 'sip:c${endpoint.index}@sut.test',
          auth: { user: 'c${endpoint.index}', password: 'pw' },
          call: 'sip:a${endpoint.index}@sut.test',
          joinedWhen: 'media',
          media: { ports: 'own', srtp },
          do: [{ talk: '300ms' }, { hold: '200ms' }, { talk: '200ms' }],
        },
      },
    });
    const stopCallees = await harness.startUntil(() => countOf(harness, 'sip_register_duration') >= 5, 'called');
    const hasTalkedAfterHold = (): boolean =>
      countOf(harness, 'sip_reinvite_duration') >= 10 && counterOf(harness.metric('sip_rtp_packets_received')) >= 10 * 60;
    await harness.runUntil(hasTalkedAfterHold, 'calling');
    await stopCallees();
    expect(causesOf(harness)).toEqual([]);
    expect(harness.counts()).toEqual({ started: 10, finished: 10, failed: 0 });
    expect(trendOf(harness.metric('sip_register_duration')).count).toBeGreaterThanOrEqual(5);
    expect(trendOf(harness.metric('sip_reinvite_duration')).count).toBe(10);
    expect(trendOf(harness.metric('sip_rtp_first_packet')).count).toBe(10);
    expect(rateOf(harness.metric('sip_rtp_lost')).pass).toBe(0);
  });

  it('rejects an unknown callee and a wrong password', async () => {
    const kamailio = await startKamailio({ isDigest: true });
    cleanups.push(kamailio.stop);
    const behavior = { server: `sip:127.0.0.1:${kamailio.port}`, from: 'sip:c@sut.test', call: 'sip:nobody@sut.test' };
    const harness = await startHarness({
      lost: { type: 'sip', load: constantLoad(1), behavior: { ...behavior, auth: { user: 'c', password: 'pw' } } },
      wrong: { type: 'sip', load: constantLoad(1), behavior: { ...behavior, auth: { user: 'c', password: 'no' } } },
    });
    await harness.runUntil(hasErrors(2));
    expect(causesOf(harness)).toEqual(['target auth-rejected', 'target status-404']);
  });

  it('routes calls from a third-party phone to our endpoints', async () => {
    const kamailio = await startKamailio();
    cleanups.push(kamailio.stop);
    const harness = await startHarness({ called: calleeGroup(kamailio.port, 1) });
    const stop = await harness.startUntil(() => countOf(harness, 'sip_register_duration') === 1);
    const { code, output } = await runSippUac(xml('uac-call.xml'), { port: kamailio.port, user: 'a0' });
    expect([code, code === 0 ? '' : output]).toEqual([0, '']);
    await stop();
    expect(causesOf(harness)).toEqual([]);
  });
});

const tshark = needsRoot('tshark', 'sipp');
describe.skipIf(tshark.isMissing)(tshark.title('tshark'), () => {
  it('decodes a call with audio, video, DTMF and RTCP without errors', { timeout: 90_000 }, async () => {
    const { startTarget } = await import('../../../node/target/target.ts');
    // A dedicated loopback address, because other tests and benchmarks also send on loopback.
    const host = '127.0.77.1';
    const target = await startTarget({ host, sipAnswerDelayMs: 5 });
    cleanups.push(() => target.stop());
    const headers = { 'content-type': 'application/json' };
    await fetch(`${target.url}/api/meetings`, { method: 'POST', headers, body: '{"title":"m"}' });
    const capture = await startCapture(`udp and host ${host}`);
    cleanups.push(capture.stop);
    const behavior = {
      server: `sip:${host}:${target.sipPort}`,
      call: `sip:100000000@${host}:${target.sipPort}`,
      media: { audio: { codec: 'PCMU' }, video: { codec: 'H264', bitrate: '300k' } },
      do: [{ talk: '300ms' }, { dtmf: '42#' }, { hold: '200ms' }, { talk: '300ms' }],
    };
    const harness = await startHarness({ one: { type: 'sip', load: constantLoad(1), gracefulStop: '10s', behavior } }, host);
    await harness.runUntil(() => countOf(harness, 'sip_reinvite_duration') >= 2 && counterOf(harness.metric('sip_rtp_packets_sent')) > 150);
    expect(causesOf(harness)).toEqual([]);
    await capture.stop();
    const asSip = [`udp.port==${target.sipPort},sip`];
    const methods = capture.decode('sip.Method', ['sip.Method'], asSip);
    expect(methods).toEqual(['INVITE', 'ACK', 'INVITE', 'ACK', 'INVITE', 'ACK', 'BYE']);
    expect(capture.decode('rtp', ['rtp.p_type'], asSip).length).toBeGreaterThan(150);
    expect(new Set(capture.decode('rtpevent', ['rtpevent.event_id'], asSip))).toEqual(new Set(['4', '2', '11']));
    expect(capture.decode('rtcp', ['rtcp.pt'], asSip).length).toBeGreaterThan(1);
    // Warnings are ignored, because tshark emits one for each H.264 slice that it does not decode.
    const decodeErrors = capture.decode('_ws.malformed or _ws.expert.severity == error', ['frame.number', '_ws.expert.message'], asSip);
    expect(decodeErrors).toEqual([]);
  });
});
