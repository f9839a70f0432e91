// Tests the target's media over an in-memory network: echo, forwarding, tone, RTCP, rejected packets, impairments and
// the port pool.

import { afterEach, describe, expect, test } from 'vitest';
import { decodeG711, encodeG711 } from '../../../../node/protocols/media/codec/g711.ts';
import { localHostToward } from '../../../../node/target/calls/local-host.ts';
import { MediaPorts } from '../../../../node/target/calls/media-ports.ts';
import { createReception, recordPacket, takeReport } from '../../../../node/target/calls/reception.ts';
import { readCompound } from '../../../../node/target/calls/rtcp-response.ts';
import { TONES } from '../../../../node/target/calls/tone-player.ts';
import { drawAt, RANDOM_STREAMS } from '../../../../node/target/random.ts';
import {
  createTargetSipHarness,
  createTargetTestNetwork,
  establishCall,
  type TargetSipHarness,
} from '../../../support/sip/target-sip-harness.ts';
import { header, rtp, sdpText, senderReport, withSdp } from '../../../support/sip/target-sip-messages.ts';

const openHarnesses: TargetSipHarness[] = [];

afterEach(() => {
  for (const harness of openHarnesses.splice(0)) harness.close();
});

function harness(...init: Parameters<typeof createTargetSipHarness>): TargetSipHarness {
  const created = createTargetSipHarness(...init);
  openHarnesses.push(created);
  return created;
}

/** Sets up a call from this port. `send` delivers packets to the bridge's port. */
async function call(target: TargetSipHarness, port: number, sdp: Parameters<typeof sdpText>[0] = {}) {
  const toTag = await establishCall(target, `c${port}`, withSdp(sdpText({ port, ...sdp })));
  const ok = target.sent.findLast(
    ({ status, method, headers }) => status === 200 && method === 'INVITE' && headers.get('call-id')?.[0] === `c${port}`,
  )!;
  const bridgePort = Number(/m=audio (\d+)/.exec(ok.body)?.[1]);
  const from = target.network.address('127.0.0.1', port);
  return {
    toTag,
    bridgePort,
    send: (bytes: Uint8Array, fromPort = port, toPort = bridgePort) =>
      target.network.deliver(bytes, target.network.address('127.0.0.1', fromPort), toPort),
    events: () => target.network.sent.filter(({ to }) => to === from).map(({ bytes }) => Buffer.from(bytes)),
  };
}

const media = ({ service }: TargetSipHarness) => service.counters.sip.rtp;
const sequenceOf = (packet: Buffer): number => packet.readUInt16BE(2);

describe('echo', () => {
  test('a packet is echoed unchanged', async () => {
    const target = harness();
    const caller = await call(target, 40_000);
    const packet = rtp({ sequence: 7, payload: Uint8Array.of(1, 2, 3) });
    caller.send(packet);
    expect(caller.events()).toEqual([packet]);
    expect(target.network.sent[0]!.fromPort).toBe(caller.bridgePort);
    expect(media(target)).toMatchObject({ in: 1, out: 1, rejected: {} });
  });

  test('rejected packets are counted by kind: unknown source, truncated, wrong version, wrong payload type, on hold, unexpected RTCP', async () => {
    const target = harness();
    const caller = await call(target, 40_000);
    caller.send(rtp({ sequence: 1 }), 40_002);
    caller.send(rtp({ sequence: 1 }).subarray(0, 11));
    caller.send(Buffer.alloc(0));
    caller.send(Buffer.from([0x8f, 0, ...new Uint8Array(40)]));
    caller.send(Buffer.from([0x90, 0, ...new Uint8Array(12), 0xff, 0xff]));
    caller.send(Buffer.from([0x40, 0, ...new Uint8Array(20)]));
    caller.send(rtp({ sequence: 1, payloadType: 96 }));
    caller.send(senderReport(1, 1, 1));
    await target.request('INVITE', { callId: 'c40000', toTag: caller.toTag, cseq: 2, ...withSdp(sdpText({ audio: ['a=inactive'] })) });
    caller.send(rtp({ sequence: 1 }));
    expect(media(target).rejected).toEqual({
      stranger: 1,
      truncated: 4,
      version: 1,
      'payload-type': 1,
      'rtcp-port': 1,
      'on-hold': 1,
    });
    expect(media(target)).toMatchObject({ in: 0, out: 0 });
  });

  test('nothing is sent on hold, after the call, or with sipMedia none', async () => {
    const target = harness();
    const caller = await call(target, 40_000);
    await target.request('INVITE', { callId: 'c40000', toTag: caller.toTag, cseq: 2, ...withSdp(sdpText({ audio: ['a=sendonly'] })) });
    await target.request('ACK', { callId: 'c40000', toTag: caller.toTag, cseq: 2 });
    caller.send(rtp({ sequence: 1 }));
    target.service.settings.sipMedia = 'none';
    caller.send(rtp({ sequence: 2 }));
    await target.request('BYE', { callId: 'c40000', toTag: caller.toTag, cseq: 3 });
    caller.send(rtp({ sequence: 3 }));
    expect(caller.events()).toEqual([]);
    expect(media(target)).toMatchObject({ in: 2, rejected: { stranger: 1 } });
  });
});

describe('impairments', () => {
  test('loss, duplication and reordering: the seed determines the outcome of the nth packet', async () => {
    const target = harness({ rtpLossRate: 0.2, rtpDuplicateRate: 0.2, rtpReorderRate: 0.2, seed: 3 });
    const caller = await call(target, 40_000);
    const expected: number[] = [];
    const fates = { rtpLoss: 0, rtpDuplicate: 0, rtpReorder: 0 };
    let held: number | null = null;
    for (let sequence = 0; sequence < 200; sequence += 1) {
      const draw = drawAt(3, RANDOM_STREAMS.rtpFate, sequence);
      const before: number | null = held;
      held = null;
      if (draw < 0.2) fates.rtpLoss += 1;
      else if (draw < 0.4) {
        fates.rtpDuplicate += 1;
        expected.push(sequence, sequence);
      } else if (draw < 0.6 && before === null) {
        fates.rtpReorder += 1;
        held = sequence;
      } else expected.push(sequence);
      if (before !== null) expected.push(before);
      caller.send(rtp({ sequence }));
    }
    expect(caller.events().map(sequenceOf)).toEqual(expected);
    expect(target.service.counters.sip.injected).toMatchObject(fates);
    for (const count of Object.values(fates)) expect(count).toBeGreaterThan(10);
  });

  test('delay: packets arrive late, in order and with their original contents', async () => {
    const target = harness({ rtpDelayMs: 40 });
    const caller = await call(target, 40_000);
    for (let sequence = 0; sequence < 3; sequence += 1) {
      caller.send(rtp({ sequence, payload: Uint8Array.of(sequence) }));
      await target.clock.advance(10);
    }
    expect(caller.events()).toEqual([]);
    await target.clock.advance(10);
    expect(caller.events().map(sequenceOf)).toEqual([0]);
    await target.clock.advance(100);
    expect(caller.events().map((packet) => [sequenceOf(packet), packet[12]])).toEqual([
      [0, 0],
      [1, 1],
      [2, 2],
    ]);
  });
});

describe('forwarding', () => {
  test('reaches all other participants with the same SSRC and their payload type, except those on hold or without the codec', async () => {
    const target = harness({ sipMedia: 'forward' });
    const caller = await call(target, 40_000, { formats: '111', audio: ['a=rtpmap:111 opus/48000/2'] });
    const secondCaller = await call(target, 40_100, { formats: '96', audio: ['a=rtpmap:96 opus/48000/2'] });
    const held = await call(target, 40_200, { formats: '111', audio: ['a=rtpmap:111 opus/48000/2', 'a=sendonly'] });
    const other = await call(target, 40_300, { formats: '0' });
    caller.send(rtp({ sequence: 5, ssrc: 77, payloadType: 111, marker: true }));
    expect(secondCaller.events()).toEqual([rtp({ sequence: 5, ssrc: 77, payloadType: 96, marker: true })]);
    expect([caller, held, other].map(({ events }) => events())).toEqual([[], [], []]);
  });

  test('allows three concurrent speakers; a slot is freed by silence or when its holder leaves', async () => {
    const target = harness({ sipMedia: 'forward' });
    const talkers = [];
    for (let index = 0; index < 5; index += 1) talkers.push(await call(target, 40_000 + 10 * index));
    const [first, second, third, fourth, listener] = talkers as [
      (typeof talkers)[0],
      (typeof talkers)[0],
      (typeof talkers)[0],
      (typeof talkers)[0],
      (typeof talkers)[0],
    ];
    const talk = (talker: typeof first, ssrc: number): void => talker!.send(rtp({ sequence: 1, ssrc }));
    for (const [index, talker] of [first, second, third, fourth].entries()) talk(talker, index + 1);
    const heard = () => listener!.events().map((packet) => packet.readUInt32BE(8));
    expect(heard()).toEqual([1, 2, 3]);
    await target.clock.advance(300);
    talk(first, 1);
    talk(second, 2);
    await target.clock.advance(200);
    talk(fourth, 4);
    expect(heard()).toEqual([1, 2, 3, 1, 2, 4]);
    talk(third, 3);
    expect(heard()).toHaveLength(6);
    await target.request('BYE', { callId: 'c40000', toTag: first!.toTag, cseq: 2 });
    talk(third, 3);
    expect(heard()).toEqual([1, 2, 3, 1, 2, 4, 3]);
  });
});

describe('mixing', () => {
  test('transcodes for the other callers until the setting changes, and sends nothing on hold', async () => {
    const target = harness({ sipMedia: 'mix' });
    const speaker = await call(target, 40_000, { formats: '0' });
    const listener = await call(target, 40_100, { formats: '8' });
    const held = await call(target, 40_200, { audio: ['a=sendonly'] });
    const packet = rtp({ sequence: 1, payload: TONES.get('PCMU')! });
    speaker.send(packet);
    await target.clock.advance(200);
    const sounds = ({ events }: typeof speaker) => events().filter((each) => new Set(each.subarray(12)).size > 1);
    const transcoded = Buffer.from(encodeG711('PCMA', decodeG711('PCMU', packet.subarray(12))));
    expect(sounds(listener).map((each) => [each[1], each.subarray(12)])).toEqual([[8, transcoded]]);
    expect([sounds(speaker), held.events()]).toEqual([[], []]);

    const mixedPackets = listener.events().length;
    target.service.settings.sipMedia = 'echo';
    speaker.send(packet);
    await target.clock.advance(200);
    expect(sounds(speaker)).toEqual([packet]);
    expect(listener.events()).toHaveLength(mixedPackets);
  });
});

describe('tone', () => {
  test('50 G.711 packets per second with advancing sequence numbers and timestamps, from the answer to the end', async () => {
    const target = harness({ sipMedia: 'tone' });
    const caller = await call(target, 40_000, { formats: '8' });
    await target.clock.advance(1_010);
    const heard = caller.events();
    expect(heard).toHaveLength(50);
    const first = heard[0]!;
    expect([first[0], first[1], heard[1]![1]]).toEqual([0x80, 0x88, 0x08]);
    for (const [index, packet] of heard.entries()) {
      expect((packet.readUInt16BE(2) - sequenceOf(first)) & 0xffff).toBe(index);
      expect(packet.readUInt32BE(4)).toBe(160 * index);
      expect(packet.readUInt32BE(8)).toBe(first.readUInt32BE(8));
      expect(packet.subarray(12)).toEqual(Buffer.from(TONES.get('PCMA')!));
    }
    await target.request('BYE', { callId: 'c40000', toTag: caller.toTag, cseq: 2 });
    await target.clock.advance(1_000);
    expect(caller.events()).toHaveLength(50);
  });
});

describe('RTCP', () => {
  test('a sender report gets an immediate reception report, with LSR for the round-trip time', async () => {
    const target = harness();
    const caller = await call(target, 40_000);
    for (const sequence of [65_534, 65_535, 1, 2]) caller.send(rtp({ sequence, ssrc: 0xcafe }));
    caller.send(senderReport(0xcafe, 0x11112222, 0x33334444), 40_001, caller.bridgePort + 1);
    const [answer] = target.network.sent.filter(({ to }) => to.port === 40_001).map(({ bytes }) => Buffer.from(bytes));
    expect(readCompound(answer!)).toEqual({ reportTime: null, hasBye: false });
    expect([answer![0], answer![1]]).toEqual([0x81, 201]);
    expect(answer!.readUInt32BE(8)).toBe(0xcafe);
    expect(answer![12]).toBe(Math.floor(256 / 5));
    expect(answer!.readUIntBE(13, 3)).toBe(1);
    expect(answer!.readUInt32BE(16)).toBe(65_536 + 2);
    expect(answer!.readUInt32BE(24)).toBe(0x22223333);
    expect(answer!.readUInt32BE(28)).toBe(0);
    expect(media(target)).toMatchObject({ rtcpIn: 1, rtcpOut: 1 });
  });

  test('is multiplexed on the RTP port if offered; a BYE gets no response, and invalid packets are counted', async () => {
    const target = harness();
    const caller = await call(target, 40_000, { audio: ['a=rtcp-mux'] });
    caller.send(senderReport(1, 2, 3));
    expect(caller.events().map((packet) => packet[1])).toEqual([201]);
    caller.send(Buffer.concat([senderReport(1, 2, 3), Buffer.from([0x81, 203, 0, 1, 0, 0, 0, 1])]));
    const invalidPackets = [
      senderReport(1, 2, 3).subarray(0, 20),
      Buffer.from([0x80, 202, 0, 0]),
      Buffer.from([0x80, 200, 0, 0]),
      Buffer.from([0x00, 200, 0, 0]),
    ];
    for (const bytes of invalidPackets) caller.send(bytes);
    expect(caller.events()).toHaveLength(1);
    expect(media(target)).toMatchObject({ rtcpIn: 2, rtcpOut: 1, rejected: { rtcp: 4 } });
  });

  test('jitter and loss follow RFC 3550; a sequence jump resets them', () => {
    const reception = createReception();
    expect(takeReport(reception, 0)).toBeNull();
    for (let index = 0; index < 200; index += 1) recordPacket(reception, 9, index, index * 160, index * 160 + (index % 2 === 0 ? 0 : 80));
    const report = takeReport(reception, 0)!;
    // |D| is 80 for every packet, so J converges to 80 (A.8).
    expect(report).toMatchObject({ fractionLost: 0, cumulativeLost: 0, highestSequence: 199, jitter: 80 });
    recordPacket(reception, 9, 30_000, 0, 0);
    expect(takeReport(reception, 0)).toMatchObject({ cumulativeLost: 0, highestSequence: 30_000, jitter: 0 });
  });
});

describe('the advertised address when the target listens on all interfaces', () => {
  const address = (text: string, internal = false) => ({ address: text.split('/')[0]!, family: 'IPv4' as const, internal, cidr: text });
  const machine = [address('127.0.0.1/8', true), address('10.1.0.5/16'), address('192.0.2.7/24')];

  test.each([
    ["the address in the caller's subnet", '192.0.2.200', '192.0.2.7'],
    ['loopback for a local caller', '127.0.0.9', '127.0.0.1'],
    ['the first non-loopback address for a remote caller', '203.0.113.1', '10.1.0.5'],
    ['loopback if the family has no other address', '2001:db8::1', '::1'],
  ])('%s', (_name, peer, expected) => {
    expect(localHostToward(peer, machine)).toBe(expected);
  });
});

describe('ports', () => {
  test('are dedicated and reused; above sipPortsMax, streams from different addresses share them', async () => {
    const target = harness({ sipPortsMax: 2 });
    const caller = await call(target, 40_000);
    const secondCaller = await call(target, 40_100);
    expect([caller.bridgePort % 2, secondCaller.bridgePort - caller.bridgePort]).toEqual([0, 2]);
    const thirdCaller = await call(target, 40_200);
    const fourthCaller = await call(target, 40_300);
    expect(target.network.openPorts()).toHaveLength(4);
    expect(new Set([thirdCaller.bridgePort, fourthCaller.bridgePort])).toEqual(new Set([caller.bridgePort, secondCaller.bridgePort]));
    for (const participant of [caller, secondCaller, thirdCaller, fourthCaller])
      participant.send(rtp({ sequence: participant.bridgePort }));
    for (const participant of [caller, secondCaller, thirdCaller, fourthCaller])
      expect(participant.events().map(sequenceOf)).toEqual([participant.bridgePort]);
    await target.request('BYE', { callId: 'c40000', toTag: caller.toTag, cseq: 2 });
    caller.send(rtp({ sequence: 1 }));
    expect(media(target).rejected).toEqual({ stranger: 1 });
    thirdCaller.send(rtp({ sequence: 2 }));
    expect(thirdCaller.events()).toHaveLength(2);
  });

  test('a shared port takes one stream per address, so a third call from it gets 503', async () => {
    const target = harness({ sipPortsMax: 2 });
    for (const callId of ['c1', 'c2', 'c3']) await target.request('INVITE', { callId, ...withSdp(sdpText()) });
    const finals = target.sent.filter(({ status }) => status >= 200);
    expect(finals.map(({ status }) => status)).toEqual([200, 200, 503]);
    expect(header(finals[2]!, 'warning')).toContain('every media port');
    expect(target.service.counters.participants.active).toBe(2);
  });

  test('another pair is tried if the adjacent port is taken, and none stays open after closing', async () => {
    const network = createTargetTestNetwork();
    await network.open({ host: '127.0.0.1', port: 20_001, onPacket: () => {} });
    const ports = new MediaPorts<string>({ network, host: '127.0.0.1', portsMax: 4, onPacket: () => {} });
    const [pair, other] = await Promise.all([ports.allocate('a', null), ports.allocate('b', null)]);
    expect(pair!.rtp.local.port % 2).toBe(0);
    expect(pair!.rtcp.local.port).toBe(pair!.rtp.local.port + 1);
    expect(other!.rtp.local.port).not.toBe(pair!.rtp.local.port);
    const late = ports.allocate('c', null);
    ports.close();
    expect(await late).toBeNull();
    expect(network.openPorts()).toEqual([20_001]);
  });
});
