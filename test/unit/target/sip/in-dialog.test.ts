// Tests in-dialog requests of the target's SIP server: hold and resume, added video, UPDATE, crossing BYEs, reliable
// provisional responses and session timers. It uses handwritten messages and a fake clock.

import { afterEach, describe, expect, test } from 'vitest';
import { dismissParticipant } from '../../../../node/target/service.ts';
import { createTargetSipHarness, establishCall, type TargetSipHarness } from '../../../support/sip/target-sip-harness.ts';
import { header, sdpText, tagOf, withSdp } from '../../../support/sip/target-sip-messages.ts';

const openHarnesses: TargetSipHarness[] = [];

afterEach(() => {
  for (const harness of openHarnesses.splice(0)) harness.close();
});

function harness(...init: Parameters<typeof createTargetSipHarness>): TargetSipHarness {
  const created = createTargetSipHarness(...init);
  openHarnesses.push(created);
  return created;
}

const offer = withSdp(sdpText());
const sentSummaries = ({ sent }: TargetSipHarness): string[] =>
  sent.map(({ status, method }) => `${status === 0 ? 'request' : status} ${method}`);
const sip = ({ service }: TargetSipHarness) => service.counters.sip;

function endCalls({ bridge, service, meeting }: TargetSipHarness): void {
  for (const call of bridge.calls.values()) dismissParticipant(service, meeting.id, call.seat.participantId!);
}

describe('within a call', () => {
  test('hold, resume and legacy hold: directions are mirrored, the version increases, and media stops and resumes', async () => {
    const target = harness();
    const toTag = await establishCall(target, 'c1', offer);
    const [call] = target.bridge.calls.values();
    const plan = () => call!.rtp.lines[0]!.stream!.plan;
    const version = () => /^o=- \d+ (\d+) /m.exec(target.last().body)?.[1];
    const firstVersion = version();
    let cseq = 1;
    const reinvite = async (sdp: string): Promise<void> => {
      cseq += 1;
      await target.request('INVITE', { callId: 'c1', toTag, cseq, ...withSdp(sdp) });
      expect(target.last().status).toBe(200);
      const { body } = target.last();
      await target.request('ACK', { callId: 'c1', toTag, cseq });
      expect(body).toMatch(/m=audio 20000 /);
    };
    await reinvite(sdpText({ audio: ['a=sendonly'] }));
    expect(target.last().body).toMatch(/^a=recvonly\r$/m);
    expect(plan()).toMatchObject({ sends: false, receives: true });
    expect(version()).not.toBe(firstVersion);
    const held = version();
    await reinvite(sdpText({ audio: ['a=sendonly'] }));
    expect(version()).toBe(held);
    await reinvite(sdpText({ audio: ['a=inactive'] }));
    expect(plan()).toMatchObject({ sends: false, receives: false });
    await reinvite(sdpText());
    expect(plan()).toMatchObject({ sends: true, receives: true });
    await reinvite(sdpText({ host: '0.0.0.0' }));
    expect(plan()).toMatchObject({ sends: false, remote: { host: '127.0.0.1', port: 40_000 } });
    expect(sip(target).calls).toMatchObject({ total: 1, active: 1 });
    expect(target.network.openPorts()).toEqual([20_000, 20_001]);
  });

  test('a re-INVITE adds and removes video; an unacceptable offer is rejected and changes nothing', async () => {
    const target = harness();
    const toTag = await establishCall(target, 'c1', offer);
    const video = ['m=video 42000 RTP/AVP 97', 'a=rtpmap:97 VP8/90000'];
    await target.request('INVITE', { callId: 'c1', toTag, cseq: 2, ...withSdp(sdpText({ more: video })) });
    expect(target.last().body).toMatch(/m=video 20002 RTP\/AVP 97\r\n/);
    await target.request('ACK', { callId: 'c1', toTag, cseq: 2 });
    await target.request('INVITE', { callId: 'c1', toTag, cseq: 3, ...withSdp(sdpText({ more: ['m=video 0 RTP/AVP 97'] })) });
    expect(target.last().body).toMatch(/m=video 0 RTP\/AVP 97\r\n/);
    await target.request('ACK', { callId: 'c1', toTag, cseq: 3 });
    await target.request('INVITE', { callId: 'c1', toTag, cseq: 4, ...withSdp(sdpText({ formats: '18' })) });
    expect(target.last().status).toBe(488);
    const [call] = target.bridge.calls.values();
    expect(call!.rtp.lines.map(({ stream }) => stream?.plan.kind)).toEqual(['audio', undefined]);
  });

  test('UPDATE changes media without an ACK and refreshes without a body; an offer while ringing must be retried', async () => {
    const target = harness();
    const toTag = await establishCall(target, 'c1', offer);
    await target.request('UPDATE', { callId: 'c1', toTag, cseq: 2, ...withSdp(sdpText({ audio: ['a=sendonly'] })) });
    expect(target.last()).toMatchObject({ status: 200, method: 'UPDATE' });
    expect(target.last().body).toMatch(/^a=recvonly\r$/m);
    await target.request('UPDATE', { callId: 'c1', toTag, cseq: 3, headers: ['Contact: <sip:elsewhere@192.0.2.7:5066>'] });
    expect(target.last()).toMatchObject({ status: 200, body: '' });
    endCalls(target);
    expect(target.last().start).toBe('BYE sip:elsewhere@192.0.2.7:5066 SIP/2.0');
    const otherTarget = harness({ sipAnswerDelayMs: 1_000 });
    await otherTarget.request('INVITE', { callId: 'c2', ...offer });
    await otherTarget.request('UPDATE', { callId: 'c2', toTag: tagOf(otherTarget.last(), 'to'), cseq: 2, ...offer });
    expect(otherTarget.last()).toMatchObject({ status: 500, method: 'UPDATE' });
    expect(header(otherTarget.last(), 'retry-after')).toBe('1');
  });

  test('a BYE while ringing ends the call with 487; a crossing BYE gets 200', async () => {
    const target = harness({ sipAnswerDelayMs: 1_000 });
    await target.request('INVITE', { callId: 'c1', ...offer });
    await target.request('BYE', { callId: 'c1', toTag: tagOf(target.last(), 'to'), cseq: 2 });
    expect(sentSummaries(target)).toEqual(['180 INVITE', '200 BYE', '487 INVITE']);
    const otherTarget = harness();
    const toTag = await establishCall(otherTarget, 'c2', offer);
    endCalls(otherTarget);
    await otherTarget.request('BYE', { callId: 'c2', toTag, cseq: 2 });
    expect(sentSummaries(otherTarget).slice(-2)).toEqual(['request BYE', '200 BYE']);
    await otherTarget.request('INFO', { callId: 'c2', toTag, cseq: 3 });
    expect(sentSummaries(otherTarget).at(-1)).toBe('481 INFO');
  });

  test('100rel: the 180 is retransmitted until its PRACK, the answer waits for it, and a wrong PRACK gets 481', async () => {
    const target = harness();
    await target.request('INVITE', { callId: 'c1', ...withSdp(sdpText(), 'Require: 100rel') });
    expect(header(target.last(), 'rseq')).toBe('1');
    expect(header(target.last(), 'require')).toBe('100rel');
    const toTag = tagOf(target.last(), 'to');
    await target.clock.advance(1_500);
    expect(sentSummaries(target)).toEqual(['180 INVITE', '180 INVITE', '180 INVITE']);
    await target.request('PRACK', { callId: 'c1', toTag, cseq: 2, headers: ['RAck: 2 1 INVITE'] });
    await target.request('PRACK', { callId: 'c1', toTag, cseq: 3, headers: ['RAck: 1 1 INVITE'] });
    expect(sentSummaries(target).slice(3)).toEqual(['481 PRACK', '200 PRACK', '200 INVITE']);
    const unacknowledged = harness();
    await unacknowledged.request('INVITE', { callId: 'c1', ...withSdp(sdpText(), 'Require: 100rel') });
    await unacknowledged.clock.advance(32_000);
    expect(sentSummaries(unacknowledged).at(-1)).toBe('504 INVITE');
    expect(sip(unacknowledged).calls.active).toBe(0);
  });

  test('session timers: a caller that fails to refresh is disconnected, and one that refreshes is not', async () => {
    const target = harness();
    const toTag = await establishCall(target, 'c1', withSdp(sdpText(), 'Supported: timer', 'Session-Expires: 90'));
    expect(target.sent[1]!.text).toMatch(/^Session-Expires: 90;refresher=uac\r$/m);
    expect(target.sent[1]!.text).toMatch(/^Require: timer\r$/m);
    await target.clock.advance(50_000);
    await target.request('UPDATE', { callId: 'c1', toTag, cseq: 2, headers: ['Supported: timer', 'Session-Expires: 90;refresher=uac'] });
    await target.clock.advance(59_000);
    expect(sip(target).calls.active).toBe(1);
    await target.clock.advance(2_000);
    expect(sip(target).calls).toMatchObject({ active: 0, ended: { expired: 1 } });
    expect(header(target.last(), 'reason')).toContain('not refreshed');
  });

  test('session timers: with refresher=uas the server sends UPDATE at half the interval, until one fails', async () => {
    const target = harness();
    await establishCall(target, 'c1', withSdp(sdpText(), 'Supported: timer', 'Session-Expires: 120;refresher=uas'));
    const answerUpdate = (status: string): Promise<void> =>
      target.receive(`SIP/2.0 ${status}\r\n${target.last().text.split('\r\n').slice(1).join('\r\n')}`);
    await target.clock.advance(60_000);
    expect(target.last()).toMatchObject({ status: 0, method: 'UPDATE' });
    expect(header(target.last(), 'session-expires')).toBe('120;refresher=uac');
    await answerUpdate('200 OK');
    await target.clock.advance(60_000);
    expect(header(target.last(), 'cseq')).toBe('2 UPDATE');
    await answerUpdate('481 Gone');
    expect(sentSummaries(target).at(-1)).toBe('request BYE');
    expect(sip(target).calls.ended).toEqual({ expired: 1 });
  });
});
