// Scripted call flows, keyed by transcript file and title: 2xx responses and their ACKs, CANCEL races, forking, and BYE.

import { answer, answering, inDialog, peerByeTo, type Scene, scene } from './sipstack-calls.ts';
import type { Stories } from './sipstack-stories.ts';
import { SDP } from './sipstack-wire.ts';

const callsOut: Stories = {
  'a normal call': scene((s) => {
    s.onSent = answering(s, { INVITE: [100, 180, 200], BYE: [200] });
    const call = s.invite();
    s.advanceTo(1000);
    call.hangUp();
    s.advanceTo(50_000);
  }),
  'the ACK is lost: each retransmitted 200 is acknowledged': scene((s) => {
    const call = s.invite();
    s.advanceTo(10);
    const invite = s.lastSent('INVITE');
    for (const atMs of [10, 510, 1510]) {
      s.advanceTo(atMs);
      s.reply(invite, 200, answer);
    }
    s.advanceTo(2000);
    s.onSent = answering(s, { BYE: [200] });
    call.hangUp();
    s.advanceTo(50_000);
  }),
  '180 after 200': scene((s) => {
    s.invite();
    s.advanceTo(10);
    const invite = s.lastSent('INVITE');
    s.reply(invite, 200, answer);
    s.reply(invite, 180);
    s.advanceTo(50_000);
  }),
  'no response to the INVITE': scene((s) => {
    s.invite();
    s.advanceTo(50_000);
  }),
  'hung up while it rings: CANCEL, and the 487 is acknowledged': scene((s) => {
    s.onSent = answering(s, { INVITE: [180], CANCEL: [200] });
    const call = s.invite();
    s.advanceTo(1000);
    call.hangUp();
    s.advanceTo(1010);
    s.reply(s.lastSent('INVITE'), 487);
    s.advanceTo(50_000);
  }),
  'hung up before any response: the CANCEL waits for one (9.1)': scene((s) => {
    const call = s.invite();
    s.advanceTo(10);
    call.hangUp();
    s.advanceTo(400);
    s.onSent = answering(s, { CANCEL: [200] });
    s.reply(s.lastSent('INVITE'), 100);
    s.advanceTo(410);
    s.reply(s.lastSent('INVITE'), 487);
    s.advanceTo(50_000);
  }),
  'hung up before any response, and none arrives': scene((s) => {
    s.invite().hangUp();
    s.advanceTo(50_000);
  }),
  'the 200 crosses the CANCEL: acknowledged, then BYE': scene((s) => {
    s.onSent = answering(s, { INVITE: [180], CANCEL: [200], BYE: [200] });
    const call = s.invite();
    s.advanceTo(1000);
    s.reply(s.lastSent('INVITE'), 200, answer);
    call.hangUp();
    s.advanceTo(50_000);
  }),
  'the CANCEL gets a response but the INVITE does not: ends after 64 * T1': scene((s) => {
    s.onSent = answering(s, { INVITE: [180], CANCEL: [200] });
    const call = s.invite();
    s.advanceTo(1000);
    call.hangUp();
    s.advanceTo(50_000);
  }),
  'two branches of a fork answer: the second is acknowledged and gets a BYE (13.2.2.4)': scene((s) => {
    s.onSent = answering(s, { BYE: [200] });
    s.invite();
    s.advanceTo(10);
    const invite = s.lastSent('INVITE');
    s.reply(invite, 200, { ...answer, tag: 'one' });
    s.advanceTo(20);
    s.reply(invite, 200, { ...answer, tag: 'two' });
    s.advanceTo(50_000);
  }),
  'a 200 after the call has failed is acknowledged and gets a BYE': scene((s) => {
    s.onSent = answering(s, { INVITE: [180], CANCEL: [200], BYE: [200] });
    const call = s.invite();
    s.advanceTo(1000);
    s.reply(s.lastSent('INVITE'), 200, { headers: ['Contact: <sip:peer@10.0.0.2>'] });
    s.advanceTo(2000);
    s.reply(s.lastSent('INVITE'), 200, { ...answer, tag: 'late' });
    call.hangUp();
    s.advanceTo(50_000);
  }),
  'no response to the BYE': scene((s) => {
    s.onSent = answering(s, { INVITE: [200] });
    const call = s.invite();
    s.advanceTo(100);
    call.hangUp();
    s.advanceTo(50_000);
  }),
  'both sides hang up simultaneously': scene((s) => {
    s.onSent = answering(s, { INVITE: [200] });
    const call = s.invite();
    s.advanceTo(100);
    call.hangUp();
    const invite = s.lastSent('INVITE');
    s.send(peerByeTo(invite));
    s.advanceTo(110);
    s.reply(s.lastSent('BYE'), 200);
    s.advanceTo(50_000);
  }),
};

const callsIn: Stories = {
  'a normal call': scene((s) => {
    s.request('INVITE', { body: SDP });
    s.advanceTo(1000);
    s.incoming().answer(SDP);
    s.advanceTo(1010);
    s.request('ACK', { ...inDialog(s, 1), branch: 'z9hG4bK-ack' });
    s.advanceTo(2000);
    s.request('BYE', inDialog(s, 2));
    s.advanceTo(50_000);
  }),
  'no ACK: the 200 is retransmitted from T1 up to T2, then BYE (13.3.1.4)': scene((s) => {
    s.onSent = answering(s, { BYE: [200] });
    s.request('INVITE', { body: SDP });
    s.advanceTo(100);
    s.incoming().answer(SDP);
    s.advanceTo(50_000);
  }),
  'a retransmitted INVITE gets the last response and starts no second call': scene((s) => {
    const invite = s.request('INVITE', { body: SDP });
    s.advanceTo(500);
    s.send(invite);
    s.advanceTo(600);
    s.incoming().answer(SDP);
    s.advanceTo(1100);
    s.send(invite);
    s.advanceTo(1200);
    s.request('ACK', { ...inDialog(s, 1), branch: 'z9hG4bK-ack' });
    s.advanceTo(3000);
  }),
  'the caller gives up: 200 to the CANCEL, 487 to the INVITE': scene((s) => {
    const invite = s.request('INVITE', { body: SDP });
    s.advanceTo(1000);
    s.request('CANCEL', { branch: branchOf(invite) });
    s.advanceTo(1010);
    s.request('ACK', { branch: branchOf(invite), toTag: 'x' });
    s.advanceTo(50_000);
  }),
  'a CANCEL after our 200 gets a response and has no effect (9.2)': scene((s) => {
    const invite = s.request('INVITE', { body: SDP });
    s.advanceTo(1000);
    s.incoming().answer(SDP);
    s.request('CANCEL', { branch: branchOf(invite) });
    s.advanceTo(1010);
    s.request('ACK', { ...inDialog(s, 1), branch: 'z9hG4bK-ack' });
    s.advanceTo(2000);
    s.request('BYE', inDialog(s, 2));
    s.advanceTo(50_000);
  }),
  'a CANCEL without a matching transaction': scene((s) => {
    s.request('CANCEL');
    s.advanceTo(50_000);
  }),
  'a merged request gets 482 (8.2.2.2)': scene((s) => {
    s.request('INVITE', { body: SDP });
    s.advanceTo(10);
    s.request('INVITE', { body: SDP, branch: 'z9hG4bK-elsewhere' });
    s.advanceTo(20);
    s.request('ACK', { branch: 'z9hG4bK-elsewhere', toTag: 'x' });
    s.advanceTo(30);
    s.incoming().reject(486);
    s.advanceTo(40);
    s.request('ACK', { branch: 'z9hG4bK-call-1-INVITE', toTag: 'x' });
    s.advanceTo(50_000);
  }),
  'hung up before the ACK: the BYE waits for it (15)': scene((s) => {
    s.onSent = answering(s, { BYE: [200] });
    s.request('INVITE', { body: SDP });
    s.advanceTo(10);
    s.incoming().answer(SDP);
    s.incoming().hangUp();
    s.advanceTo(500);
    s.request('ACK', { ...inDialog(s, 1), branch: 'z9hG4bK-ack' });
    s.advanceTo(50_000);
  }),
  'the caller hangs up during its re-INVITE, which gets 487 (15.1.2)': scene(
    (s) => {
      establish(s);
      s.request('INVITE', { ...inDialog(s, 2), body: SDP });
      s.advanceTo(1000);
      s.request('BYE', inDialog(s, 3));
      s.advanceTo(1010);
      s.request('ACK', { ...inDialog(s, 2), branch: 'z9hG4bK-call-2-INVITE' });
      s.advanceTo(50_000);
    },
    { onEvent: () => {} },
  ),
  'a re-INVITE is canceled: 487, and the call continues': scene(
    (s) => {
      establish(s);
      s.request('INVITE', { ...inDialog(s, 2), body: SDP });
      s.advanceTo(1000);
      s.request('CANCEL', { ...inDialog(s, 2), branch: 'z9hG4bK-call-2-INVITE' });
      s.advanceTo(1010);
      s.request('ACK', { ...inDialog(s, 2), branch: 'z9hG4bK-call-2-INVITE' });
      s.advanceTo(2000);
      s.request('BYE', inDialog(s, 3));
      s.advanceTo(50_000);
    },
    { onEvent: () => {} },
  ),
  'a second re-INVITE before the first is answered: 500 with Retry-After (14.2)': scene(
    (s) => {
      establish(s);
      s.request('INVITE', { ...inDialog(s, 2), body: SDP });
      s.advanceTo(200);
      s.request('INVITE', { ...inDialog(s, 3), body: SDP });
      s.advanceTo(210);
      s.request('ACK', { ...inDialog(s, 3), branch: 'z9hG4bK-call-3-INVITE' });
      s.request('BYE', inDialog(s, 4));
      s.advanceTo(220);
      s.request('ACK', { ...inDialog(s, 2), branch: 'z9hG4bK-call-2-INVITE' });
      s.advanceTo(50_000);
    },
    { onEvent: () => {} },
  ),
};

const branchOf = (request: string): string => /branch=([^;\r]+)/.exec(request)?.[1] ?? '';

/** Establishes an incoming call, answered and acknowledged by 100 ms. */
function establish(s: Scene): void {
  s.request('INVITE', { body: SDP });
  s.advanceTo(10);
  s.incoming().answer(SDP);
  s.advanceTo(20);
  s.request('ACK', { ...inDialog(s, 1), branch: 'z9hG4bK-ack' });
  s.advanceTo(100);
}

export const callStories: Readonly<Record<string, Stories>> = { 'calls-out': callsOut, 'calls-in': callsIn };
