// Tests the target's H.323 server on real sockets. H.323 callers share meetings, media, PINs and faults with SIP
// callers. h323-oracle.test.ts validates the wire format.

import { expect, onTestFinished, test } from 'vitest';
import type { LogicalChannel } from '../../../node/protocols/h323/control/types.ts';
import type { TargetOptions } from '../../../node/target/options.ts';
import { startTarget } from '../../../node/target/target.ts';
import { dial, HOST, mediaAt, openTerminal, TUNNELLED } from '../../support/h323/target-h323-client.ts';
import { establishSipCall, type MediaSocket, mediaSocket, udpClient } from '../../support/sip/target-sip-client.ts';
import { dtmfPackets, rtp } from '../../support/sip/target-sip-messages.ts';
import { until } from '../../support/until.ts';

async function openMediaSocket(): Promise<MediaSocket> {
  const rtpSocket = await mediaSocket();
  onTestFinished(() => void rtpSocket.socket.close());
  return rtpSocket;
}

async function start(options: Partial<TargetOptions> = {}) {
  const target = await startTarget({ h323Port: 0, sipAnswerDelayMs: 0, drainMsMax: 20_000, ...options });
  onTestFinished(async () => void (await target.stop()));
  const { terminal, close } = await openTerminal({ procedures: TUNNELLED });
  onTestFinished(close);
  const api = (method: string, path: string, body = {}) =>
    fetch(`${target.url}/api/${path}`, { method, body: JSON.stringify(body), headers: { 'content-type': 'application/json' } });
  const meeting = (await (await api('POST', 'meetings', { title: 'x', passcode: '4711' })).json()) as Record<
    'id' | 'sipUri' | 'h323Uri',
    string
  >;
  const sharedSocket = await openMediaSocket();
  const ring = (to = meeting.id, rtpSocket = sharedSocket, video?: string) =>
    dial(terminal, to, { host: HOST, port: target.h323Port! }, mediaAt(rtpSocket.port, 'PCMU', video));

  /** Joins the meeting, and resolves once the bridge also considers the channels open. */
  async function joinMeeting(rtpSocket = sharedSocket, video?: string) {
    const watched = ring(meeting.id, rtpSocket, video);
    const [audio] = await Promise.all([watched.channel('audio', 'send'), watched.channel('audio', 'receive')]);
    watched.call.roundTrip();
    await watched.response('round-trip');
    const send = ({ rtp: to, payloadType }: LogicalChannel, bytes = rtp({ sequence: 1, payloadType })) =>
      rtpSocket.socket.send(bytes, to.port, HOST);
    return { ...watched, rtpSocket, audio, send };
  }
  return { target, api, meeting, ring, enter: joinMeeting };
}

test("H.323 and SIP callers join one meeting and receive each other's media", async () => {
  const { target, meeting, enter: joinMeeting } = await start({ sipMedia: 'forward' });
  expect(meeting.h323Uri).toBe(`h323:${meeting.id}@${HOST}:${target.h323Port}`);
  const [room, phone, rtpSocket] = await Promise.all([joinMeeting(), udpClient(target.sipPort!), openMediaSocket()]);
  onTestFinished(() => phone.close());
  const { mediaPort, toTag } = await establishSipCall(phone, meeting.sipUri, 'c1', rtpSocket.port);
  room.send(room.audio);
  rtpSocket.socket.send(rtp({ sequence: 2 }), mediaPort, HOST);
  await until('both have received media', () => rtpSocket.received.length + room.rtpSocket.received.length === 2);
  expect([rtpSocket.received, room.rtpSocket.received]).toEqual([[rtp({ sequence: 1 })], [rtp({ sequence: 2 })]]);
  room.call.hangUp();
  phone.request('BYE', { uri: meeting.sipUri, callId: 'c1', toTag, cseq: 2 });
  await until('both have left', () => target.stats().participants.active === 0);
  const each = { calls: { active: 0, answered: 1, ended: { caller: 1 } }, rtp: { in: 1, out: 1 } };
  expect(target.stats()).toMatchObject({ participants: { peak: 2 }, sip: each, h323: each });
});

test('accepts the PIN as user input or RTP events; ends calls on a wrong PIN, participant removal, meeting deletion and shutdown', async () => {
  const { target, api, meeting, ring, enter: joinMeeting } = await start({ sipPin: 'required', sipPinMs: 600_000 });
  const [byInput, byEvents, wrong] = await Promise.all([joinMeeting(), joinMeeting(), joinMeeting()]);
  wrong.call.sendInput('1#');
  await wrong.event('ended');
  byInput.call.sendInput('4711#');
  await until('one caller has joined', () => target.stats().participants.active === 1);
  for (const packet of [...'4711#'].flatMap((key, index) => dtmfPackets(key, 3 * index, 800 * index)))
    byEvents.send(byEvents.audio, packet);
  await until('two callers have joined', () => target.stats().participants.active === 2);
  await api('DELETE', `meetings/${meeting.id}/participants/p1`);
  await byInput.event('ended');
  await api('DELETE', `meetings/${meeting.id}`);
  await byEvents.event('ended');
  const last = ring('h323:echo@bridge');
  await last.event('opened');
  await target.stop();
  expect(await last.event('ended')).toMatchObject({ by: 'remote' });
  const ended = { 'wrong-pin': 1, participant: 1, meeting: 1, stopped: 1 };
  expect(target.stats().h323).toMatchObject({ calls: { active: 0, ended }, digits: { event: 5, input: 7 } });
});

test('rejections and faults', async () => {
  const { target, api, ring, enter: joinMeeting } = await start({ participantsMax: 1 });
  await joinMeeting();
  expect(await ring().event('failed')).toMatchObject({ cause: 'busy' });
  expect(await ring('404').event('failed')).toMatchObject({ cause: 'not-found' });
  await api('PATCH', 'settings', { sipDropAfterMs: 0 });
  await ring('echo').event('ended');
  await api('PATCH', 'settings', { sipAnswerDelayMs: 600_000 });
  const impatient = ring('echo');
  await impatient.event('alerting');
  impatient.call.hangUp();
  await api('PATCH', 'settings', { sipRejectRate: 1 });
  expect(await ring().event('failed')).toMatchObject({ cause: 'unavailable' });
  await api('PATCH', 'settings', { sipRejectRate: 0, sipSilentRate: 1 });
  ring();
  await until('all calls are counted', () => target.stats().h323.injected.silent + target.stats().h323.calls.cancelled === 2);
  const calls = { active: 1, rejected: { busy: 1, 'not-found': 1, unavailable: 1 }, ended: { dropped: 1 } };
  expect(target.stats()).toMatchObject({ participants: { active: 1 }, h323: { calls, injected: { reject: 1, drop: 1 } } });
  await expect(startTarget({ h323Port: target.h323Port })).rejects.toMatchObject({ code: 'EADDRINUSE' });
});

test('forwards content to the others, including late joiners, and a new presenter replaces the previous one', async () => {
  const { target, enter: joinMeeting } = await start();
  const [first, second] = await Promise.all([
    joinMeeting(await openMediaSocket(), 'H264'),
    joinMeeting(await openMediaSocket(), 'H264'),
    joinMeeting(),
  ]);
  first.call.setContent(true);
  const slides = await first.channel('content', 'send');
  const late = await joinMeeting(await openMediaSocket(), 'H264');
  await until('the others receive content', () => {
    first.send(slides);
    return second.rtpSocket.received.length > 0 && late.rtpSocket.received.length > 0;
  });
  expect(first.rtpSocket.received).toEqual([]);
  second.call.setContent(true);
  await first.channel('content', 'receive');
  expect(first.channelNow('content', 'send')).toBeUndefined();
  second.call.hangUp();
  await until('the presentation has ended', () => [first, late].every((each) => each.channelNow('content', 'receive') === undefined));
  expect(target.stats().h323).toMatchObject({ presentations: 2, calls: { active: 3 } });
});

test('calls from one port reuse ports that other calls hold but do not use, until none is left', async () => {
  const { target, ring, enter: joinMeeting } = await start({ sipPortsMax: 5 });
  for (let count = 1; count <= 5; count += 1) {
    const { send, audio, rtpSocket } = await joinMeeting();
    send(audio);
    await until('it is echoed', () => rtpSocket.received.length === count);
  }
  await ring().event('ended');
  expect(target.stats().h323.calls).toMatchObject({ active: 5, ended: { 'no-port': 1 } });
});
