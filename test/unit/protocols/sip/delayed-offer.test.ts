// Tests the ACK of an INVITE without SDP (RFC 3261, 13.2.1 and 13.2.2.4).

import { expect, it, onTestFinished } from 'vitest';
import type { SipOutgoingCall } from '../../../../node/protocols/sip/types.ts';
import { answer, createScene } from '../../../support/sip/sipstack-calls.ts';
import type { ReplyParts } from '../../../support/sip/sipstack-wire.ts';

const OFFER: ReplyParts = { ...answer, body: 'v=0\r\nm=audio 4000 RTP/AVP 0\r\n' };

async function offered() {
  const scene = await createScene();
  onTestFinished(async () => void (await scene.end()));
  const call = scene.invite({ sdp: '' }) as SipOutgoingCall;
  const settle = (): void => scene.advanceTo(scene.nowMs() + 10);
  const respond = (parts = OFFER): void => {
    settle();
    scene.reply(scene.lastSent('INVITE'), 200, parts);
    settle();
  };
  respond();
  return { scene, call, settle, respond, ackCount: () => scene.lines.filter((line) => line.includes('> ACK')).length };
}

it('waits for the answer, and repeats it for a retransmitted offer', async () => {
  const { scene, call, respond, ackCount } = await offered();
  respond();
  expect([ackCount(), /content-type/i.test(scene.lastSent('INVITE'))]).toEqual([0, false]);
  call.answerOffer('the answer');
  respond();
  expect([ackCount(), scene.lastSent('ACK')]).toEqual([2, expect.stringMatching(/application\/sdp.*the answer$/s)]);
});

it('declines the offer before a hang-up', async () => {
  const { scene, call, settle } = await offered();
  call.hangUp();
  settle();
  expect(scene.lastSent('ACK')).toContain('m=audio 0 RTP/AVP 0');
  expect(scene.lines.at(-1)).toContain('> BYE');
});

it('declines the offer of a second fork', async () => {
  const { scene, call, respond } = await offered();
  call.answerOffer('the answer');
  respond({ ...OFFER, tag: 'second' });
  expect(scene.lastSent('ACK')).toContain('m=audio 0 RTP/AVP 0');
});
