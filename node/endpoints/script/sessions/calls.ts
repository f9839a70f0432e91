// The call and player objects that a script gets. Each checks its arguments and delegates to the controls of its session.

import type { CallControls, PhoneControls, PlayerControls, WebrtcControls } from '../../../protocols/clients/types.ts';
import type { ScriptSession } from '../session.ts';
import { DataChannel } from './data-channel.ts';
import { ClientHandle } from './handle.ts';
import type { Call, ClientParams, PhoneCall, Player, WebrtcCall } from './types.ts';

function callOf(handle: ClientHandle<CallControls>): Call {
  return {
    joined: () => handle.joined(),
    mute: () => handle.controls.setMuted(true),
    unmute: () => handle.controls.setMuted(false),
    stats: () => handle.controls.stats(),
    ended: () => handle.ended(),
    hangUp: () => handle.stop(),
  };
}

export function startPhoneCall(session: ScriptSession, type: 'sip' | 'h323', name: string, params?: ClientParams): PhoneCall {
  const handle = new ClientHandle<PhoneControls>(session, type, name, params);
  return {
    ...callOf(handle),
    async answer() {
      if (handle.client?.controls.isCalling) throw new TypeError(`client ${name} places calls: remove its option call to answer one`);
      await handle.expect('it had answered a call', ({ controls }) => controls.answer());
    },
    hold: () => handle.request((phone) => phone.setHeld(true)),
    resume: () => handle.request((phone) => phone.setHeld(false)),
    sendDtmf(digits) {
      // The digits are not quoted, because they are often a PIN.
      if (typeof digits !== 'string' || !/^[\d*#A-D]+$/i.test(digits)) throw new TypeError('sendDtmf takes a string of 0-9, *, # and A-D');
      return handle.request((phone) => phone.sendDtmf(digits));
    },
  };
}

export function startWebrtcCall(session: ScriptSession, name: string, params?: ClientParams): WebrtcCall {
  const handle = new ClientHandle<WebrtcControls>(session, 'webrtc', name, params);
  const channel = new DataChannel(handle);
  return { ...callOf(handle), send: (text) => channel.send(text), next: (match, options) => channel.next(match, options) };
}

export function startPlayer(session: ScriptSession, name: string, params?: ClientParams): Player {
  const handle = new ClientHandle<PlayerControls>(session, 'hls', name, params);
  return { playing: () => handle.joined(), stats: () => handle.controls.stats(), ended: () => handle.ended(), stop: () => handle.stop() };
}
