// Test scenarios for in-dialog behavior, by transcript file and title: reliable provisional responses, session timers,
// new offers and glare.

import { answer, answering, inDialog, peerByeTo, type Scene, scene } from './sipstack-calls.ts';
import type { Stories } from './sipstack-stories.ts';
import { replyText, SDP } from './sipstack-wire.ts';

const reliable: Stories = {
  'UAC: sends one PRACK for each reliable response (RFC 3262, 4)': scene(
    (s) => {
      s.onSent = answering(s, { PRACK: [200], BYE: [200] });
      const call = s.invite();
      s.advanceTo(10);
      const invite = s.lastSent('INVITE');
      const ring = (rseq: number, status: number): void =>
        s.reply(invite, status, { headers: ['Contact: <sip:peer@10.0.0.2>', 'Require: 100rel', `RSeq: ${rseq}`] });
      ring(7, 183);
      s.advanceTo(20);
      ring(7, 183);
      ring(9, 180);
      s.advanceTo(30);
      ring(8, 180);
      s.advanceTo(100);
      s.reply(invite, 200, answer);
      s.advanceTo(200);
      call.hangUp();
      s.advanceTo(50_000);
    },
    { agent: { reliableProvisionals: 'supported' } },
  ),
  'UAC: resends a challenged PRACK with credentials': scene(
    (s) => {
      const call = s.invite();
      s.advanceTo(10);
      const invite = s.lastSent('INVITE');
      s.reply(invite, 183, { headers: ['Contact: <sip:peer@10.0.0.2>', 'Require: 100rel', 'RSeq: 1'] });
      s.advanceTo(20);
      s.reply(s.lastSent('PRACK'), 407, { headers: ['Proxy-Authenticate: Digest realm="r", nonce="n"'] });
      s.advanceTo(30);
      s.onSent = answering(s, { BYE: [200] });
      s.note(`  credentials: ${/^Proxy-Authorization: Digest/m.test(s.lastSent('PRACK'))}`);
      s.reply(s.lastSent('PRACK'), 200);
      s.reply(invite, 200, answer);
      s.advanceTo(100);
      call.hangUp();
      s.advanceTo(50_000);
    },
    { agent: { reliableProvisionals: 'supported', auth: { user: 'a', password: 'p' } } },
  ),
  'UAS: retransmits a reliable response until its PRACK, and delays the answer until then': scene(
    (s) => {
      s.request('INVITE', { body: SDP, headers: ['Supported: 100rel'] });
      s.advanceTo(100);
      s.incoming().answer(SDP);
      s.advanceTo(2000);
      s.request('PRACK', { ...inDialog(s, 2, '180 INVITE'), headers: [`RAck: ${rseqOf(s)} 1 INVITE`] });
      s.advanceTo(2010);
      s.request('ACK', { ...inDialog(s, 1), branch: 'z9hG4bK-ack' });
      s.advanceTo(2100);
      s.request('BYE', inDialog(s, 3));
      s.advanceTo(50_000);
    },
    { onInvite: (call) => call.ring(180, { isReliable: true }) },
  ),
  'UAS: rejects a mismatched PRACK, and ends the call if no valid one arrives': scene(
    (s) => {
      s.request('INVITE', { body: SDP, headers: ['Require: 100rel'] });
      s.advanceTo(100);
      s.request('PRACK', { ...inDialog(s, 2, '180 INVITE'), headers: [`RAck: ${Number(rseqOf(s)) + 1} 1 INVITE`] });
      s.advanceTo(36_000);
      s.request('ACK', { branch: 'z9hG4bK-call-1-INVITE', toTag: 'x' });
      s.advanceTo(80_000);
    },
    { onInvite: (call) => call.ring() },
  ),
};

const rseqOf = (s: Scene): string => /^RSeq: (\d+)/im.exec(s.lastSent('180 INVITE'))?.[1] ?? '';

const timerAnswer = (refresher: string, ...extraHeaders: string[]) => ({
  ...answer,
  headers: [...answer.headers, `Session-Expires: 90;refresher=${refresher}`, 'Require: timer', ...extraHeaders],
});

const sessions: Stories = {
  'refreshes with UPDATE at half of each interval': scene(
    (s) => {
      s.onSent = (text) => {
        if (/^(INVITE|UPDATE)/.test(text)) s.reply(text, 200, timerAnswer('uac', 'Allow: INVITE, UPDATE'));
        if (text.startsWith('BYE')) s.reply(text, 200);
      };
      const call = s.invite();
      s.advanceTo(100_000);
      call.hangUp();
      s.advanceTo(140_000);
    },
    { agent: { sessionExpiresMs: 90_000 } },
  ),
  'refreshes with re-INVITE if the peer does not allow UPDATE': scene(
    (s) => {
      s.onSent = (text) => {
        if (text.startsWith('INVITE')) s.reply(text, 200, timerAnswer('uac', 'Allow: INVITE'));
        if (text.startsWith('BYE')) s.reply(text, 200);
      };
      const call = s.invite();
      s.advanceTo(60_000);
      call.hangUp();
      s.advanceTo(100_000);
    },
    { agent: { sessionExpiresMs: 90_000 } },
  ),
  'retries with the required interval after 422 (7.4)': scene(
    (s) => {
      s.onSent = (text) => {
        if (!text.startsWith('INVITE')) return;
        if (text.includes('Session-Expires: 300')) s.reply(text, 200, answer);
        else s.reply(text, 422, { headers: ['Min-SE: 300'] });
      };
      s.invite();
      s.advanceTo(100);
      s.note(`  ${/^Session-Expires: .*(?=\r)/m.exec(s.lastSent('INVITE'))?.[0]}`);
    },
    { agent: { sessionExpiresMs: 90_000 } },
  ),
  'retries a refresh in time after glare': scene(
    (s) => {
      let refreshes = 0;
      s.onSent = (text) => {
        if (text.startsWith('INVITE')) s.reply(text, 200, timerAnswer('uac', 'Allow: UPDATE'));
        if (text.startsWith('UPDATE')) s.reply(text, ++refreshes === 1 ? 491 : 200, refreshes === 1 ? {} : timerAnswer('uac'));
        if (text.startsWith('BYE')) s.reply(text, 200);
      };
      const call = s.invite();
      s.advanceTo(70_000);
      call.hangUp();
      s.advanceTo(110_000);
    },
    { agent: { sessionExpiresMs: 90_000 } },
  ),
  'sends BYE before the session expires if every refresh is rejected (10)': scene(
    (s) => {
      s.onSent = (text) => {
        if (text.startsWith('INVITE')) s.reply(text, 200, timerAnswer('uac', 'Allow: UPDATE'));
        if (text.startsWith('UPDATE')) s.reply(text, 500);
        if (text.startsWith('BYE')) s.reply(text, 200);
      };
      s.invite();
      s.advanceTo(110_000);
    },
    { agent: { sessionExpiresMs: 90_000 } },
  ),
  'sends BYE before the session expires if the peer does not refresh (10)': scene(
    (s) => {
      s.onSent = (text) => {
        if (text.startsWith('INVITE')) s.reply(text, 200, timerAnswer('uas'));
        if (text.startsWith('BYE')) s.reply(text, 200);
      };
      s.invite();
      s.advanceTo(110_000);
    },
    { agent: { sessionExpiresMs: 90_000 } },
  ),
  'UAS: rejects a too short interval with 422': scene(
    (s) => {
      s.request('INVITE', { body: SDP, headers: ['Supported: timer', 'Session-Expires: 60'] });
      s.advanceTo(10);
      s.request('ACK', { branch: 'z9hG4bK-call-1-INVITE', toTag: 'x' });
      s.note(`  ${/^Min-SE: .*(?=\r)/im.exec(s.lastSent('422'))?.[0]}`);
      s.advanceTo(40_000);
    },
    { agent: { sessionExpiresMs: 90_000 } },
  ),
  'UAS: keeps the call while the caller refreshes, and ends it when the refreshes stop': scene(
    (s) => {
      s.onSent = answering(s, { BYE: [200] });
      const timer = ['Supported: timer', 'Session-Expires: 90;refresher=uac'];
      s.request('INVITE', { body: SDP, headers: timer });
      s.advanceTo(10);
      s.incoming().answer(SDP);
      s.advanceTo(20);
      s.request('ACK', { ...inDialog(s, 1), branch: 'z9hG4bK-ack' });
      s.advanceTo(45_000);
      s.request('UPDATE', { ...inDialog(s, 2), headers: timer });
      s.advanceTo(150_000);
    },
    { agent: { sessionExpiresMs: 90_000 } },
  ),
};

const offers: Stories = {
  'glare: responds 491 while its own re-INVITE is pending, and retries after 491 (14.1)': scene((s) => {
    s.onSent = answering(s, { 'INVITE 1': [200], BYE: [200] });
    const call = s.invite();
    s.advanceTo(100);
    call.reinvite(SDP);
    s.advanceTo(101);
    const ours = s.lastSent('INVITE 2');
    const theirs = peerByeTo(s.lastSent('INVITE 1')).replaceAll('BYE', 'INVITE');
    s.send(theirs);
    s.advanceTo(105);
    s.send(theirs.replace(/^INVITE/, 'ACK').replace('1 INVITE', '1 ACK'));
    s.reply(ours, 491);
    s.onSent = answering(s, { INVITE: [200], BYE: [200] });
    s.advanceTo(10_000);
    call.hangUp();
    s.advanceTo(50_000);
  }),
  'waits for Retry-After when a re-INVITE gets 500 (14.2)': scene((s) => {
    s.onSent = answering(s, { 'INVITE 1': [200], BYE: [200] });
    const call = s.invite();
    s.advanceTo(100);
    call.reinvite(SDP);
    s.advanceTo(101);
    s.reply(s.lastSent('INVITE 2'), 500, { headers: ['Retry-After: 3'] });
    s.onSent = answering(s, { INVITE: [200], BYE: [200] });
    s.advanceTo(10_000);
    call.hangUp();
    s.advanceTo(50_000);
  }),
  'reports a failure after ten consecutive 491 responses': scene((s) => {
    s.onSent = answering(s, { INVITE: [200] });
    const call = s.invite();
    s.advanceTo(100);
    s.onSent = answering(s, { INVITE: [491], BYE: [200] });
    call.reinvite(SDP);
    s.advanceTo(60_000);
    call.hangUp();
    s.advanceTo(100_000);
  }),
  'defers an UPDATE until the ACK of an incoming re-INVITE': scene(
    (s) => {
      s.onSent = answering(s, { UPDATE: [200] });
      s.request('INVITE', { body: SDP });
      s.advanceTo(10);
      s.request('ACK', { ...inDialog(s, 1), branch: 'z9hG4bK-ack' });
      s.advanceTo(100);
      s.request('INVITE', { ...inDialog(s, 2), body: SDP });
      s.advanceTo(110);
      s.incoming().update(SDP);
      s.advanceTo(200);
      s.request('ACK', { ...inDialog(s, 2), branch: 'z9hG4bK-ack-2' });
      s.advanceTo(300);
      s.request('BYE', inDialog(s, 3));
      s.advanceTo(50_000);
    },
    { onInvite: (call) => call.answer(SDP) },
  ),
  'resends the ACK when the 200 for a re-INVITE is retransmitted': scene((s) => {
    s.onSent = answering(s, { INVITE: [200], BYE: [200] });
    const call = s.invite();
    s.advanceTo(100);
    call.reinvite(SDP);
    s.advanceTo(600);
    s.send(replyText(s.lastSent('INVITE 2'), 200, answer));
    s.advanceTo(700);
    call.hangUp();
    s.advanceTo(50_000);
  }),
  'ends the call without BYE when a re-INVITE gets 481': scene((s) => {
    s.onSent = answering(s, { 'INVITE 1': [200], 'INVITE 2': [481] });
    const call = s.invite();
    s.advanceTo(100);
    call.reinvite(SDP);
    s.advanceTo(50_000);
  }),
  'sends BYE when an INFO gets no response': scene((s) => {
    s.onSent = answering(s, { INVITE: [200], BYE: [200] });
    const call = s.invite();
    s.advanceTo(100);
    call.info('application/dtmf-relay', 'Signal=1');
    s.advanceTo(80_000);
  }),
};

export const dialogStories: Readonly<Record<string, Stories>> = { reliable, sessions, offers };
