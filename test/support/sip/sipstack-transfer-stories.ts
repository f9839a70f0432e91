// Test scenarios for the transcripts of call transfer: REFER, its NOTIFY requests, and Replaces.

import { answer, answering, inDialog, type Scene, scene } from './sipstack-calls.ts';
import type { Stories } from './sipstack-stories.ts';
import { peerRequest, type RequestParts, readHeader, readTag, SDP } from './sipstack-wire.ts';

/** Answers a call from the peer, which ends at 20 ms. Returns the fields of the peer's requests in its dialog. */
function establish(s: Scene): (cseq: number, ...headers: string[]) => RequestParts {
  s.request('INVITE', { body: SDP });
  s.advanceTo(10);
  const { toTag } = inDialog(s, 1);
  s.request('ACK', { toTag: toTag as string });
  s.advanceTo(20);
  return (cseq, ...headers) => ({ cseq, toTag: toTag as string, headers });
}

let notify: (status: number) => void;

export const transferStories: Stories = {
  'transferee: sends one NOTIFY at a time, also after the BYE (RFC 3515, 2.4.4)': scene(
    (s) => {
      const dialog = establish(s);
      const noteNotify = (): void => {
        const text = s.lastSent('NOTIFY');
        s.note(`  ${readHeader(text, 'Event')} ${readHeader(text, 'Subscription-State')} ${text.split('\r\n\r\n')[1]?.trim()}`);
        s.reply(text, 200);
      };
      s.request('REFER', dialog(2, 'Refer-To: <sip:c@10.0.0.3?Replaces=x%3Bto-tag%3D1%3Bfrom-tag%3D2&Route=y>'));
      s.request('BYE', dialog(3));
      s.advanceTo(30);
      notify(180);
      notify(486);
      noteNotify();
      s.advanceTo(40);
      noteNotify();
      s.advanceTo(50_000);
    },
    {
      onInvite: (call) => call.answer(SDP),
      onEvent(event) {
        if (event.kind === 'refer' && event.target.headers.join() === 'Replaces,x;to-tag=1;from-tag=2,Require,replaces')
          notify = event.accept();
      },
    },
  ),
  'transferee: rejects a REFER that is malformed, is not for a call, or is not accepted': scene(
    (s) => {
      const dialog = establish(s);
      const targets = ['sip:c@h?Replaces=x%0D%0AVia:y', 'sip:c@h;method=BYE', 'http://h/', 'sip:c@h'];
      for (const [index, target] of targets.entries()) s.request('REFER', dialog(2 + index, `Refer-To: <${target}>`));
      s.request('REFER', dialog(6));
      s.request('NOTIFY', dialog(7, 'Event: presence'));
      s.advanceTo(50_000);
    },
    { onInvite: (call) => call.answer(SDP) },
  ),
  'transferor: names the consultation dialog, and takes a NOTIFY before the 202': scene((s) => {
    s.onSent = answering(s, { INVITE: [200] }, answer);
    const call = s.invite();
    s.advanceTo(10);
    const consultation = s.invite();
    s.advanceTo(20);
    const consultationTag = readTag(s.lastSent('INVITE'), 'From');
    call.refer('sip:c@10.0.0.3', consultation);
    s.advanceTo(30);
    const refer = s.lastSent('REFER');
    s.note(`  ${decodeURIComponent(readHeader(refer, 'Refer-To')).replace(consultation.callId, 'ID').replace(consultationTag, 'OURS')}`);
    const parts = { callId: call.callId, toTag: readTag(refer, 'From'), headers: ['Event: refer'], body: 'SIP/2.0 200 OK\r\n' };
    s.send(peerRequest('NOTIFY', parts).replace('application/sdp', 'message/sipfrag;version=2.0'));
    s.reply(refer, 202);
    s.advanceTo(50_000);
  }),
  'target: accepts Replaces only for a confirmed dialog of its own (RFC 3891, 3)': scene(
    (s) => {
      const { toTag } = establish(s)(1);
      const id = `call;to-tag=${toTag};from-tag=peer`;
      for (const [index, replaces] of ['call', `${id}x`, `x${id}`, `${id};early-only`, id].entries())
        s.request('INVITE', {
          callId: `new${index}`,
          cseq: 10 + index,
          headers: [`Replaces: ${replaces}`, 'Require: replaces'],
          body: SDP,
        });
      s.advanceTo(30);
    },
    { onInvite: (call) => call.answer(SDP), onEvent: (event) => (event.kind === 'replace' ? event.call.answer(SDP) : undefined) },
  ),
};
