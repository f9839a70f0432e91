// The call and player objects that a script gets. Each checks its arguments and delegates to the controls of its session.

import {
  type CallControls,
  ortcOf,
  type PhoneControls,
  type PlayerControls,
  type WebrtcControls,
} from '../../../protocols/clients/types.ts';
import { parseUri } from '../../../protocols/sip/codec/uri.ts';
import { durationMs, type ScriptSession } from '../session.ts';
import { DataChannel } from './data-channel.ts';
import { ClientHandle } from './handle.ts';
import type { Call, ClientParams, PhoneCall, Player, SipCall, WebrtcCall } from './types.ts';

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

function phoneCallOf(handle: ClientHandle<PhoneControls>): PhoneCall {
  const { name } = handle;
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
      if (typeof digits !== 'string' || !/^[\d*#A-D,]+$/i.test(digits))
        throw new TypeError('sendDtmf takes a string of 0-9, *, # and A-D, with commas for pauses');
      return handle.request((phone) => phone.sendDtmf(digits));
    },
  };
}

export const startH323Call = (session: ScriptSession, name: string, params?: ClientParams): PhoneCall =>
  phoneCallOf(new ClientHandle(session, 'h323', name, params));

export function startSipCall(session: ScriptSession, name: string, params?: ClientParams): SipCall {
  const handle = new ClientHandle<PhoneControls>(session, 'sip', name, params);
  return {
    ...phoneCallOf(handle),
    transfer(to, { consult } = {}) {
      if (typeof to !== 'string' || (parseUri(to)?.kind ?? 'other') === 'other')
        throw new TypeError('transfer takes a URI such as sip:USER@HOST');
      const consultMs = consult === undefined ? null : durationMs(consult as Parameters<typeof durationMs>[0]);
      return handle.request((phone) => phone.transfer(to, consultMs));
    },
  };
}

export function startWebrtcCall(session: ScriptSession, name: string, params?: ClientParams): WebrtcCall {
  const handle = new ClientHandle<WebrtcControls>(session, 'webrtc', name, params);
  const channel = new DataChannel(handle);
  const ortc = () => ortcOf(handle.controls, name).callFor((operation) => handle.expect('its signaling was complete', operation));
  return {
    ...callOf(handle),
    send: (text) => channel.send(text),
    next: (match, options) => channel.next(match, options),
    getCapabilities: (direction) => ortc().getCapabilities(direction),
    createTrack: (source) => ortc().createTrack(source),
    createTransport: (options) => ortc().createTransport(options),
  };
}

export function startPlayer(session: ScriptSession, name: string, params?: ClientParams): Player {
  const handle = new ClientHandle<PlayerControls>(session, 'hls', name, params);
  return { playing: () => handle.joined(), stats: () => handle.controls.stats(), ended: () => handle.ended(), stop: () => handle.stop() };
}
