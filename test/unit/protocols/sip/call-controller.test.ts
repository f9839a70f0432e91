// Tests which failed re-INVITEs a call survives (RFC 3261, 14.1).

import { expect, it } from 'vitest';
import { SipCallController } from '../../../../node/protocols/sip/endpoint/call-controller.ts';
import type { SipEventListener } from '../../../../node/protocols/sip/types.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const ACCEPTED = { status: 200, cause: null, sdp: 'v=0' };
const REJECTED = { status: 488, cause: 'rejected', sdp: null };

it.each([
  ['both are accepted', [ACCEPTED, ACCEPTED], ['done', 'done']],
  ['the hold is rejected', [REJECTED], ['rejected invite-status-488', 'done', 'done']],
  ['the resume is rejected', [ACCEPTED, REJECTED], ['done', 'unusable invite-status-488']],
  ['the resume gets no answer', [ACCEPTED, { ...ACCEPTED, sdp: null }], ['done', 'unusable sdp-missing']],
])('reports a hold and a resume if %s', async (_title, responses, expected) => {
  const clock = new ManualClock(0);
  const series = { requestFailed: () => ({ add() {} }), reinviteDuration: { record() {} } };
  const media = { setHeld() {}, createOffer: (send: (sdp: string) => void) => send('v=0'), acceptAnswer: () => null };
  const remaining = [...responses];
  const connect = (onEvent: SipEventListener) => {
    const respond = () => onEvent({ kind: 'response', method: 'INVITE', responseMs: 1, ...remaining.shift() } as never, {} as never);
    return { state: () => 'established', reinvite: () => clock.at(clock.nowMs() + 1, respond) } as never;
  };
  const controller = new SipCallController({ clock, series } as never, media as never, connect);
  const events: string[] = [];
  const report = (kind: string) => (cause: string) => events.push(`${kind} ${cause}`);
  controller.listener = { unusable: report('unusable'), requestRejected: report('rejected') } as never;
  for (const isHeld of [true, false]) {
    controller.hold(isHeld, () => events.push('done'));
    await clock.advance(1);
  }
  expect(events).toEqual(expected);
});
