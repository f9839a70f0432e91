// Tests the sip endpoint type in a real worker host against the embedded target's meeting server, which shares no code
// with our user agent. Covers audio and video calls, in-call actions, digest challenges and PINs. A target that rejects
// calls, stays silent, hangs up or loses packets must be reported with the right cause.

import { afterEach, describe, expect, it } from 'vitest';
import type { TargetOptions } from '../../../node/target/options.ts';
import { startTarget } from '../../../node/target/target.ts';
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

const causesOf = (harness: WorkerHarness): string[] => [...new Set(harness.errors().map(({ side, cause }) => `${side} ${cause}`))].sort();

interface CallSetup {
  readonly settings?: Partial<TargetOptions>;
  readonly behavior?: object;
  readonly endpoints?: number;
  readonly stay?: string;
  readonly isDone?: (harness: WorkerHarness, target: Awaited<ReturnType<typeof startTarget>>) => boolean;
  readonly transport?: string;
}

/** Runs callers (by default six, in two meetings) until the condition holds or all have left. */
async function runCalls({ settings = {}, behavior = {}, endpoints = 6, stay = '50s', isDone, transport = 'udp' }: CallSetup) {
  const target = await startTarget({ serviceTimeMs: 1, serviceTimeJitterMs: 0, sipAnswerDelayMs: 5, ...settings });
  cleanups.push(() => target.stop());
  const meetings = {
    count: 2,
    provision: {
      url: `${target.url}/api/meetings`,
      json: { title: 'm' },
      expect: 201,
      captures: { id: '$.id', passcode: '$.passcode', uri: '$.sipUri' },
    },
  };
  const group = {
    type: 'sip',
    meetings: 'round-robin',
    load: { endpoints, shape: [{ step: endpoints, for: stay }] },
    gracefulStop: '10s',
    behavior: {
      server: `sip:127.0.0.1:${target.sipPort};transport=${transport}`,
      call: '${meeting.uri}',
      joinedWhen: 'media',
      ...behavior,
    },
  };
  const scenario = JSON.stringify({ name: 'calls', meetings, groups: { people: group } });
  const harness = await startWorkerHarness({ scenario, targets: [new URL(target.url).host, '127.0.0.1:*'] });
  cleanups.push(() => harness.close());
  const provisioning = harness.shards.filter(({ kind }) => kind === 'meetings');
  for (const shard of provisioning) {
    harness.host.handle({ type: 'provision', id: `${shard.id}.1`, shard, meetings: [0, 1] });
    const { facts } = await harness.waitForMessage('provisioned');
    harness.host.handle({ type: 'meetings', facts });
  }
  await (isDone === undefined ? harness.runAll() : harness.runUntil(() => isDone(harness, target)));
  return { lab: harness, target };
}

describe('calls into meetings', () => {
  it('carry and measure audio and video in both directions, and end gracefully', async () => {
    // Long enough for a quality sample, even if a busy machine takes seconds to set up the calls.
    const { lab: harness, target } = await runCalls({ stay: '4s', behavior: { media: { video: 'video-150k' } } });
    expect(harness.counts()).toEqual({ started: 6, finished: 6, failed: 0 });
    expect(causesOf(harness)).toEqual([]);
    expect(trendOf(harness.metric('sip_call_setup')).count).toBe(6);
    expect(trendOf(harness.metric('sip_rtp_first_packet', { media: 'audio' })).count).toBe(6);
    expect(trendOf(harness.metric('sip_rtp_first_packet', { media: 'video' })).count).toBe(6);
    expect(trendOf(harness.metric('sip_mos')).min).toBeGreaterThan(3);
    expect(rateOf(harness.metric('sip_rtp_lost')).total).toBeGreaterThan(6 * 50);
    expect(target.stats().sip.calls).toMatchObject({ active: 0, total: 6, answered: 6, ended: { caller: 6 } });
  });

  it.each(['tcp', 'udp'])('talk, mute, hold, send DTMF and OPTIONS, and rejoin over %s', async (transport) => {
    const steps = [{ talk: '100ms' }, { mute: '50ms' }, { hold: '50ms' }, { dtmf: '1#' }, { options: true }, { rejoin: '20ms' }];
    const { lab: harness, target } = await runCalls({
      transport,
      behavior: { do: steps, repeat: true },
      isDone: (_, server) => server.stats().sip.calls.answered >= 12,
    });
    expect(causesOf(harness)).toEqual([]);
    const { calls, digits, requests } = target.stats().sip;
    expect(calls.total).toBeGreaterThan(6);
    expect(digits.event).toBeGreaterThanOrEqual(12);
    expect(requests.OPTIONS).toBeGreaterThanOrEqual(6);
    expect(trendOf(harness.metric('sip_reinvite_duration')).count).toBeGreaterThanOrEqual(12);
    expect(calls.active).toBe(0);
  });

  it.each(['md5', 'sha-256'] as const)('authenticate with %s, register first and unregister last', async (sipAuth) => {
    const { lab: harness, target } = await runCalls({
      settings: { sipAuth },
      behavior: { auth: { user: '${endpoint.id}', password: 'secret' }, register: { expires: '2m' } },
      isDone: hasJoined(6),
    });
    expect(causesOf(harness)).toEqual([]);
    expect(trendOf(harness.metric('sip_register_duration')).count).toBeGreaterThanOrEqual(6);
    expect(target.stats().sip.bindings).toMatchObject({ active: 0, peak: 6 });
    expect(target.stats().sip.wrongCredentials).toBe(0);
  });

  it('enter the PIN that the meeting requires', async () => {
    const { lab: harness, target } = await runCalls({
      settings: { sipPin: 'required' },
      behavior: { pin: { digits: '${meeting.passcode}#', after: '50ms' } },
      endpoints: 2,
      isDone: (worker, server) => hasJoined(2)(worker) && server.stats().sip.digits.event >= 14,
    });
    expect(causesOf(harness)).toEqual([]);
    expect(target.stats().sip.digits.event).toBe(14);
    expect(trendOf(harness.metric('sip_rtp_first_packet')).count).toBe(2);
  });

  it('use a dedicated port pair each when configured', async () => {
    const { lab: harness } = await runCalls({
      behavior: { localPort: 'own', media: { ports: 'own', rtcpMux: false } },
      isDone: hasJoined(6),
    });
    expect(causesOf(harness)).toEqual([]);
    expect(harness.counts().finished).toBe(6);
    expect(trendOf(harness.metric('sip_rtp_first_packet')).count).toBe(6);
  });
});

describe('target failures', () => {
  const untilThreeFail = { endpoints: 3, isDone: hasErrors(3) };

  it('reports a 503 and honors Retry-After', async () => {
    const { lab: harness } = await runCalls({
      settings: { sipRejectRate: 1 },
      endpoints: 3,
      stay: '1800ms',
      behavior: { redial: { attempts: 5, wait: '1ms', factor: 1 } },
    });
    expect(causesOf(harness)).toEqual(['target status-503']);
    // The target requests a one-second wait. With only the `redial` delays, six attempts per endpoint would total 18.
    const { pass, total } = rateOf(harness.metric('sip_call_failed'));
    expect(pass).toBe(total);
    expect(total).toBeGreaterThanOrEqual(3);
    expect(total).toBeLessThanOrEqual(6);
  });

  it('reports no response as a timeout after 64*T1', async () => {
    const { lab: harness } = await runCalls({
      settings: { sipSilentRate: 1 },
      ...untilThreeFail,
      behavior: { t1: '20ms' },
    });
    expect(causesOf(harness)).toEqual(['target timeout']);
    expect(counterOf(harness.metric('sip_retransmissions'))).toBeGreaterThan(3);
  });

  it('gives up on an endless challenge loop', async () => {
    const { lab: harness, target } = await runCalls({
      settings: { sipAuth: 'md5', sipAuthLoop: 'on' },
      ...untilThreeFail,
      behavior: { auth: { user: 'x', password: 'secret' } },
    });
    expect(causesOf(harness)).toEqual(['target auth-rejected']);
    expect(target.stats().sip.requests.INVITE).toBeLessThanOrEqual(9);
  });

  it('reports a dropped call', async () => {
    const { lab: harness } = await runCalls({ settings: { sipDropAfterMs: 200 }, ...untilThreeFail });
    expect(causesOf(harness)).toEqual(['target dropped']);
  });

  it('detects a bridge that answers but sends no media', async () => {
    const { lab: harness } = await runCalls({
      settings: { sipMedia: 'none' },
      ...untilThreeFail,
      behavior: { joinedWhen: 'answered', media: { firstPacketTimeout: '300ms' } },
    });
    expect(causesOf(harness)).toEqual(['target media-silent']);
  });

  it('counts lost packets and lowers the MOS', async () => {
    const { lab: harness } = await runCalls({
      settings: { rtpLossRate: 0.1, seed: 7 },
      isDone: ({ metric }) => counterOf(metric('sip_rtp_packets_sent')) >= 6 * 125,
    });
    const { pass, total } = rateOf(harness.metric('sip_rtp_lost'));
    expect(pass / total).toBeGreaterThan(0.05);
    expect(pass / total).toBeLessThan(0.15);
    const mos = trendOf(harness.metric('sip_mos'));
    expect(mos.sum / mos.count).toBeLessThan(3.8);
  });

  it('sends no media to an address outside the targets', async () => {
    const target = await startTarget({ sipAnswerDelayMs: 5 });
    cleanups.push(() => target.stop());
    const behavior = { server: `sip:127.0.0.1:${target.sipPort}`, call: 'sip:100000000@127.0.0.1' };
    const scenario = JSON.stringify({
      name: 'x',
      groups: { people: { type: 'sip', load: { endpoints: 1, shape: [{ step: 1, for: '50s' }] }, behavior } },
    });
    await fetch(`${target.url}/api/meetings`, { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"title":"m"}' });
    const harness = await startWorkerHarness({ scenario, targets: [`127.0.0.1:${target.sipPort}`] });
    cleanups.push(() => harness.close());
    await harness.runUntil(hasErrors(1));
    expect(causesOf(harness)).toEqual(['target sdp-media-target-refused']);
    expect(target.stats().sip.rtp.in).toBe(0);
  });
});
