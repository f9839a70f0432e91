// Test scenarios for in-dialog behavior, by transcript file and title: reliable provisional responses, session timers,
// new offers and glare.

import { answer, answering, peerByeTo, type Scene, scene, within } from './sipstack-calls.ts';
import type { Stories } from './sipstack-stories.ts';
import { replyText, SDP } from './sipstack-wire.ts';

const reliable: Stories = {
  'UAC: sends one PRACK for each reliable response (RFC 3262, 4)': scene(
    (s) => {
      s.onSent = answering(s, { PRACK: [200], BYE: [200] });
      const call = s.invite();
      s.to(10);
      const invite = s.lastSent('INVITE');
      const ring = (rseq: number, status: number): void =>
        s.reply(invite, status, { headers: ['Contact: <sip:peer@10.0.0.2>', 'Require: 100rel', `RSeq: ${rseq}`] });
      ring(7, 183);
      s.to(20);
      ring(7, 183);
      ring(9, 180);
      s.to(30);
      ring(8, 180);
      s.to(100);
      s.reply(invite, 200, answer);
      s.to(200);
      call.hangUp();
      s.to(50_000);
    },
    { agent: { reliableProvisionals: 'supported' } },
  ),
  'UAC: resends a challenged PRACK with credentials': scene(
    (s) => {
      const call = s.invite();
      s.to(10);
      const invite = s.lastSent('INVITE');
      s.reply(invite, 183, { headers: ['Contact: <sip:peer@10.0.0.2>', 'Require: 100rel', 'RSeq: 1'] });
      s.to(20);
      s.reply(s.lastSent('PRACK'), 407, { headers: ['Proxy-Authenticate: Digest realm="r", nonce="n"'] });
      s.to(30);
      s.onSent = answering(s, { BYE: [200] });
      s.note(`  credentials: ${/^Proxy-Authorization: Digest/m.test(s.lastSent('PRACK'))}`);
      s.reply(s.lastSent('PRACK'), 200);
      s.reply(invite, 200, answer);
      s.to(100);
      call.hangUp();
      s.to(50_000);
    },
    { agent: { reliableProvisionals: 'supported', auth: { user: 'a', password: 'p' } } },
  ),
  'UAS: retransmits a reliable response until its PRACK, and delays the answer until then': scene(
    (s) => {
      s.request('INVITE', { body: SDP, headers: ['Supported: 100rel'] });
      s.to(100);
      s.incoming().answer(SDP);
      s.to(2000);
      s.request('PRACK', { ...within(s, 2, '180 INVITE'), headers: [`RAck: ${rseqOf(s)} 1 INVITE`] });
      s.to(2010);
      s.request('ACK', { ...within(s, 1), branch: 'z9hG4bK-ack' });
      s.to(2100);
      s.request('BYE', within(s, 3));
      s.to(50_000);
    },
    { onInvite: (call) => call.ring(180, { isReliable: true }) },
  ),
  'UAS: rejects a mismatched PRACK, and ends the call if no valid one arrives': scene(
    (s) => {
      s.request('INVITE', { body: SDP, headers: ['Require: 100rel'] });
      s.to(100);
      s.request('PRACK', { ...within(s, 2, '180 INVITE'), headers: [`RAck: ${Number(rseqOf(s)) + 1} 1 INVITE`] });
      s.to(36_000);
      s.request('ACK', { branch: 'z9hG4bK-call-1-INVITE', toTag: 'x' });
      s.to(80_000);
    },
    { onInvite: (call) => call.ring() },
  ),
};

const rseqOf = (s: Scene): string => /^RSeq: (\d+)/im.exec(s.lastSent('180 INVITE'))?.[1] ?? '';

const timerOptions = { expiresS: 90, minS: 90, refresher: 'local', refreshBy: 'update' } as const;
const agreed = (refresher: string, ...more: string[]) => ({
  ...answer,
  headers: [...answer.headers, `Session-Expires: 90;refresher=${refresher}`, 'Require: timer', ...more],
});

const sessions: Stories = {
  'refreshes with UPDATE at half of each interval': scene(
    (s) => {
      s.onSent = (text) => {
        if (/^(INVITE|UPDATE)/.test(text)) s.reply(text, 200, agreed('uac', 'Allow: INVITE, UPDATE'));
        if (text.startsWith('BYE')) s.reply(text, 200);
      };
      const call = s.invite();
      s.to(100_000);
      call.hangUp();
      s.to(140_000);
    },
    { agent: { sessionTimer: timerOptions } },
  ),
  'refreshes with re-INVITE if the peer does not allow UPDATE': scene(
    (s) => {
      s.onSent = (text) => {
        if (text.startsWith('INVITE')) s.reply(text, 200, agreed('uac', 'Allow: INVITE'));
        if (text.startsWith('BYE')) s.reply(text, 200);
      };
      const call = s.invite();
      s.to(60_000);
      call.hangUp();
      s.to(100_000);
    },
    { agent: { sessionTimer: timerOptions } },
  ),
  'retries with the required interval after 422 (7.4)': scene(
    (s) => {
      s.onSent = (text) => {
        if (!text.startsWith('INVITE')) return;
        if (text.includes('Session-Expires: 300')) s.reply(text, 200, answer);
        else s.reply(text, 422, { headers: ['Min-SE: 300'] });
      };
      s.invite();
      s.to(100);
      s.note(`  ${/^Session-Expires: .*(?=\r)/m.exec(s.lastSent('INVITE'))?.[0]}`);
    },
    { agent: { sessionTimer: timerOptions } },
  ),
  'retries a refresh in time after glare': scene(
    (s) => {
      let refreshes = 0;
      s.onSent = (text) => {
        if (text.startsWith('INVITE')) s.reply(text, 200, agreed('uac', 'Allow: UPDATE'));
        if (text.startsWith('UPDATE')) s.reply(text, ++refreshes === 1 ? 491 : 200, refreshes === 1 ? {} : agreed('uac'));
        if (text.startsWith('BYE')) s.reply(text, 200);
      };
      const call = s.invite();
      s.to(70_000);
      call.hangUp();
      s.to(110_000);
    },
    { agent: { sessionTimer: timerOptions } },
  ),
  'sends BYE before the session expires if every refresh is rejected (10)': scene(
    (s) => {
      s.onSent = (text) => {
        if (text.startsWith('INVITE')) s.reply(text, 200, agreed('uac', 'Allow: UPDATE'));
        if (text.startsWith('UPDATE')) s.reply(text, 500);
        if (text.startsWith('BYE')) s.reply(text, 200);
      };
      s.invite();
      s.to(110_000);
    },
    { agent: { sessionTimer: timerOptions } },
  ),
  'sends BYE before the session expires if the peer does not refresh (10)': scene(
    (s) => {
      s.onSent = (text) => {
        if (text.startsWith('INVITE')) s.reply(text, 200, agreed('uas'));
        if (text.startsWith('BYE')) s.reply(text, 200);
      };
      s.invite();
      s.to(110_000);
    },
    { agent: { sessionTimer: timerOptions } },
  ),
  'UAS: rejects a too short interval with 422': scene(
    (s) => {
      s.request('INVITE', { body: SDP, headers: ['Supported: timer', 'Session-Expires: 60'] });
      s.to(10);
      s.request('ACK', { branch: 'z9hG4bK-call-1-INVITE', toTag: 'x' });
      s.note(`  ${/^Min-SE: .*(?=\r)/im.exec(s.lastSent('422'))?.[0]}`);
      s.to(40_000);
    },
    { agent: { sessionTimer: timerOptions } },
  ),
  'UAS: keeps the call while the caller refreshes, and ends it when the refreshes stop': scene(
    (s) => {
      s.onSent = answering(s, { BYE: [200] });
      const timer = ['Supported: timer', 'Session-Expires: 90;refresher=uac'];
      s.request('INVITE', { body: SDP, headers: timer });
      s.to(10);
      s.incoming().answer(SDP);
      s.to(20);
      s.request('ACK', { ...within(s, 1), branch: 'z9hG4bK-ack' });
      s.to(45_000);
      s.request('UPDATE', { ...within(s, 2), headers: timer });
      s.to(150_000);
    },
    { agent: { sessionTimer: timerOptions } },
  ),
};

const offers: Stories = {
  'glare: responds 491 while its own re-INVITE is pending, and retries after 491 (14.1)': scene((s) => {
    s.onSent = answering(s, { 'INVITE 1': [200], BYE: [200] });
    const call = s.invite();
    s.to(100);
    call.reinvite(SDP);
    s.to(101);
    const ours = s.lastSent('INVITE 2');
    const theirs = peerByeTo(s.lastSent('INVITE 1')).replaceAll('BYE', 'INVITE');
    s.send(theirs);
    s.to(105);
    s.send(theirs.replace(/^INVITE/, 'ACK').replace('1 INVITE', '1 ACK'));
    s.reply(ours, 491);
    s.onSent = answering(s, { INVITE: [200], BYE: [200] });
    s.to(10_000);
    call.hangUp();
    s.to(50_000);
  }),
  'waits for Retry-After when a re-INVITE gets 500 (14.2)': scene((s) => {
    s.onSent = answering(s, { 'INVITE 1': [200], BYE: [200] });
    const call = s.invite();
    s.to(100);
    call.reinvite(SDP);
    s.to(101);
    s.reply(s.lastSent('INVITE 2'), 500, { headers: ['Retry-After: 3'] });
    s.onSent = answering(s, { INVITE: [200], BYE: [200] });
    s.to(10_000);
    call.hangUp();
    s.to(50_000);
  }),
  'reports a failure after ten consecutive 491 responses': scene((s) => {
    s.onSent = answering(s, { INVITE: [200] });
    const call = s.invite();
    s.to(100);
    s.onSent = answering(s, { INVITE: [491], BYE: [200] });
    call.reinvite(SDP);
    s.to(60_000);
    call.hangUp();
    s.to(100_000);
  }),
  'defers an UPDATE until the ACK of an incoming re-INVITE': scene(
    (s) => {
      s.onSent = answering(s, { UPDATE: [200] });
      s.request('INVITE', { body: SDP });
      s.to(10);
      s.request('ACK', { ...within(s, 1), branch: 'z9hG4bK-ack' });
      s.to(100);
      s.request('INVITE', { ...within(s, 2), body: SDP });
      s.to(110);
      s.incoming().update(SDP);
      s.to(200);
      s.request('ACK', { ...within(s, 2), branch: 'z9hG4bK-ack-2' });
      s.to(300);
      s.request('BYE', within(s, 3));
      s.to(50_000);
    },
    { onInvite: (call) => call.answer(SDP) },
  ),
  'resends the ACK when the 200 for a re-INVITE is retransmitted': scene((s) => {
    s.onSent = answering(s, { INVITE: [200], BYE: [200] });
    const call = s.invite();
    s.to(100);
    call.reinvite(SDP);
    s.to(600);
    s.send(replyText(s.lastSent('INVITE 2'), 200, answer));
    s.to(700);
    call.hangUp();
    s.to(50_000);
  }),
  'ends the call without BYE when a re-INVITE gets 481': scene((s) => {
    s.onSent = answering(s, { 'INVITE 1': [200], 'INVITE 2': [481] });
    const call = s.invite();
    s.to(100);
    call.reinvite(SDP);
    s.to(50_000);
  }),
  'sends BYE when an INFO gets no response': scene((s) => {
    s.onSent = answering(s, { INVITE: [200], BYE: [200] });
    const call = s.invite();
    s.to(100);
    call.info('application/dtmf-relay', 'Signal=1');
    s.to(80_000);
  }),
};

export const dialogStories: Readonly<Record<string, Stories>> = { reliable, sessions, offers };
