// The user object that a script receives. Its methods are on the prototype and only delegate, and its members are
// created on first use, so that an idle user costs little memory.

import type { ScriptSession } from './session.ts';
import { startPhoneCall, startPlayer, startWebrtcCall } from './sessions/calls.ts';
import type { ClientParams, PhoneCall, Player, WebrtcCall } from './sessions/types.ts';
import { openSocket } from './sockets/open.ts';
import type { Socket, SocketOptions } from './sockets/types.ts';

export class ScriptUser {
  readonly #session: ScriptSession;

  constructor(session: ScriptSession) {
    this.#session = session;
  }

  get index(): number {
    return this.#session.context.endpointIndex;
  }

  get signal(): AbortSignal {
    return this.#session.context.signal;
  }

  // Sockets

  websocket(url: string | URL, options?: SocketOptions): Promise<Socket> {
    return openSocket(this.#session, url, options);
  }

  // Calls and players

  sip(client: string, params?: ClientParams): PhoneCall {
    return startPhoneCall(this.#session, 'sip', client, params);
  }

  h323(client: string, params?: ClientParams): PhoneCall {
    return startPhoneCall(this.#session, 'h323', client, params);
  }

  webrtc(client: string, params?: ClientParams): WebrtcCall {
    return startWebrtcCall(this.#session, client, params);
  }

  hls(client: string, params?: ClientParams): Player {
    return startPlayer(this.#session, client, params);
  }
}
