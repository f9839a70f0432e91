// Tests valid but rare behavior of third-party phones and servers: SDP with host names, `PORT/1` and multipart bodies,
// media from an unsignaled address, required session timers, and registrars that are temporarily down.

import { describe, expect, it } from 'vitest';
import type { EndpointContext } from '../../../../node/api/endpoint.ts';
import { createRng } from '../../../../node/base/rng.ts';
import type { SipGroup } from '../../../../node/endpoints/sip/group.ts';
import { SipPhone } from '../../../../node/endpoints/sip/phone.ts';
import { findSdpHostName, replaceSdpHostName } from '../../../../node/endpoints/sip/sdp-hostnames.ts';
import { compileTemplate } from '../../../../node/plan/template.ts';
import { Demux, type DemuxStream, UNBOUND } from '../../../../node/protocols/media/demux.ts';
import { parseSdp } from '../../../../node/protocols/media/sdp/sdp.ts';
import { makeOffer } from '../../../../node/protocols/media/sdp/sdp-offer.ts';
import { sdpOf } from '../../../../node/protocols/sip/body.ts';
import type { SipRequest } from '../../../../node/protocols/sip/codec/message.ts';
import { parseSip } from '../../../../node/protocols/sip/codec/parse.ts';
import { negotiateSessionTimer } from '../../../../node/protocols/sip/session-timer.ts';
import type { SipRegisterInit, SipRegistrationEvent } from '../../../../node/protocols/sip/types.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';
import { clockOf } from '../../../support/media/call-harness.ts';
import { createSessionAccount } from '../../../support/session-account.ts';

function requestWith(headers: Readonly<Record<string, string>>, body = ''): SipRequest {
  const lines = {
    Via: 'SIP/2.0/UDP h;branch=z9hG4bK1',
    From: '<sip:a@h>;tag=1',
    To: '<sip:b@h>',
    'Call-ID': '1',
    CSeq: '1 INVITE',
    ...headers,
    'Content-Length': String(Buffer.byteLength(body)),
  };
  const head = Object.entries(lines).map(([name, value]) => `${name}: ${value}\r\n`);
  const parsed = parseSip(Buffer.from(`INVITE sip:b@h SIP/2.0\r\n${head.join('')}\r\n${body}`));
  if (!parsed.ok || parsed.message.kind !== 'request') throw new Error('expected a request');
  return parsed.message;
}

const sdp = (host: string, port: string): string =>
  `v=0\r\no=- 1 1 IN IP4 10.0.0.1\r\ns=-\r\nc=IN IP4 ${host}\r\nt=0 0\r\nm=audio ${port} RTP/AVP 0\r\n`;

describe('a session description', () => {
  it('may contain host names, which are resolved', () => {
    const description = sdp('media.example.com', '4000');
    expect([findSdpHostName(description), findSdpHostName(sdp('10.0.0.1', '4000'))]).toEqual(['media.example.com', null]);
    expect(replaceSdpHostName(description, 'media.example.com', '10.0.0.9')).toBe(sdp('10.0.0.9', '4000'));
  });

  it('may specify a port count of one', () => {
    const parsed = parseSdp(sdp('10.0.0.1', '25070/1'));
    expect(parsed.ok && parsed.description.media[0]?.port).toBe(25070);
  });

  it('may be one part of a multipart body', () => {
    const parts = ['--b', 'Content-Type: application/isup', '', 'x', '--b', 'Content-Type: application/sdp', '', 'v=0', '--b--', ''].join(
      '\r\n',
    );
    const message = requestWith({ 'Content-Type': 'multipart/mixed; boundary="b"' }, parts);
    expect(sdpOf(message)?.trim()).toBe('v=0');
  });

  it('repeats the RTCP port in later offers, for peers that do not multiplex', () => {
    const media = {
      kind: 'audio' as const,
      codecs: [{ payloadType: 0, name: 'PCMU', clockRateHz: 8000 }],
      port: 4000,
      rtcpPort: 4100,
      isMuxed: true,
    };
    const local = {
      sessionId: '1',
      host: '10.0.0.1',
      media: [{ ...media, direction: 'sendrecv', ssrc: 1, srtp: null, dtmf: false } as const],
    };
    const first = makeOffer(local);
    expect(makeOffer(local, first).media[0]?.rtcp).toEqual({ port: 4100, host: null });
  });
});

describe('media from an unsignaled address', () => {
  const stream = (id: number, address: number): DemuxStream => ({
    id,
    port: 1,
    ownSsrc: 100 + id,
    payloadTypes: [0],
    address,
    rtcpAddress: address,
    signaledSsrc: null,
    remoteSsrc: null,
    flowAddress: UNBOUND,
    isGuessed: false,
    candidate: null,
    silentMs: 200,
  });
  const UNSIGNALED_ADDRESS = 77;

  it('is assigned to the only stream that awaits its source, until that source sends', () => {
    const demux = new Demux(() => 0);
    demux.add(stream(3, 10), true);
    expect(demux.learn(1, UNSIGNALED_ADDRESS, 5, 0, 0)).toBe(3);
    expect(demux.learn(1, 10, 6, 0, 0)).toBe(3);
    expect([demux.learn(1, UNSIGNALED_ADDRESS, 8, 0, 0), demux.dropReason]).toEqual([-1, 'stranger']);
  });

  it('is rejected if two streams are waiting', () => {
    const demux = new Demux(() => 0);
    demux.add(stream(3, 10), true);
    demux.add(stream(4, 11), true);
    expect([demux.learn(1, UNSIGNALED_ADDRESS, 5, 0, 0), demux.dropReason]).toEqual([-1, 'stranger']);
    // The other stream now has its source, so the assignment is unambiguous.
    demux.learn(1, 10, 6, 0, 0);
    expect(demux.learn(1, UNSIGNALED_ADDRESS, 5, 0, 0)).toBe(4);
  });
});

it('a required session timer is accepted even if none is configured', () => {
  expect(negotiateSessionTimer(requestWith({ 'Session-Expires': '1800' }), null)).toEqual({ kind: 'none' });
  const required = { 'Session-Expires': '1800;refresher=uac', Require: 'timer' };
  expect(negotiateSessionTimer(requestWith(required), null)).toEqual({ kind: 'agreed', intervalS: 1800, refresher: 'uac' });
});

describe('a phone whose registrar is down', () => {
  const silent = {
    kind: 'failed',
    isRefresh: true,
    cause: 'timeout',
    status: null,
    reason: '',
    retryAfterMs: null,
    responseMs: 0,
  } as const;

  async function start() {
    const hand = createManualRuntimeClock();
    const causes: string[] = [];
    const recovered: number[] = [];
    let refreshes = 0;
    let emit: (event: SipRegistrationEvent) => void = () => {};
    const binding = { state: () => 'failed', refresh: () => refreshes++, unregister() {} };
    const agent = {
      register(init: SipRegisterInit) {
        emit = init.onState;
        return binding;
      },
    };
    const series = {
      registerFailed: { add: () => {} },
      failure: (cause: string) => causes.push(cause),
      registerDuration: { record() {} },
      registerRecovery: { record: (ms: number) => recovered.push(ms) },
    };
    const text = compileTemplate('sip:x');
    const group = {
      options: { register: { expires: 60_000 }, localPort: 'shared', userAgent: 'x' },
      compiled: { registrar: text, from: text, displayName: text, auth: null },
      series,
      clock: clockOf(hand),
      stack: { createAgent: () => Promise.resolve(agent) },
      media: { openPorts: () => Promise.resolve({ close() {} }) },
    } as unknown as SipGroup;
    const context = {
      values: {},
      sessionIndex: 0,
      dueMs: hand.nowMs(),
      rng: createRng(1),
      signal: new AbortController().signal,
      expect: createSessionAccount(hand.nowMs).expect,
      fail() {},
      reportGeneratorError() {},
    } as unknown as EndpointContext;
    const phone = new SipPhone(group, context);
    await phone.open(null, () => false);
    const registered = phone.registration!.register();
    const at = () => ({ atMs: hand.nowMs() });
    return {
      hand,
      registered,
      told: causes,
      recovered,
      refreshes: () => refreshes,
      say: (event: object) => emit({ ...event, ...at() } as SipRegistrationEvent),
    };
  }

  it('retries with backoff as real phones do, and records the recovery time', async () => {
    const harness = await start();
    harness.say(silent);
    await harness.hand.advance(14_999);
    expect(harness.refreshes()).toBe(0);
    await harness.hand.advance(15_001);
    expect(harness.refreshes()).toBe(1);
    harness.say(silent);
    await harness.hand.advance(60_000);
    expect(harness.refreshes()).toBe(2);
    harness.say({ kind: 'registered', responseMs: 5, expiresS: 60, isRefresh: false, challenges: 0 });
    expect(await harness.registered).toBe(true);
    expect([harness.told, harness.recovered]).toEqual([['register-timeout', 'register-timeout'], [90_000]]);
  });

  it('does not retry after a rejection', async () => {
    const harness = await start();
    harness.say({ ...silent, cause: 'auth-rejected', status: 403 });
    expect(await harness.registered).toBe(false);
    await harness.hand.advance(3_600_000);
    expect(harness.refreshes()).toBe(0);
  });
});
