// A Janus plugin handle and its peer connection. Offers and answers travel with plugin requests, while candidates and
// hang-ups use the core API.

import type { Peer } from '../../../../webrtc/types.ts';
import { described, targetFault } from '../../fault.ts';
import { Trickle } from '../../trickle.ts';
import type { PeerWish, SignallingGroup, Stage } from '../../types.ts';
import type { Gateway, Terms } from './gateway.ts';
import { descriptionIn, type Message, type PluginData } from './messages.ts';

/** Inputs of a plugin client. */
export interface PluginInit {
  readonly stage: Stage;
  readonly group: SignallingGroup;
  readonly gateway: Gateway;
  readonly plugin: string;
  readonly room: string | number | undefined;
  readonly pin: string | undefined;
}

/** Joins, and resolves to a function that restarts ICE. */
export type Plugin = (init: PluginInit) => Promise<() => Promise<unknown>>;

type Wish = Pick<PeerWish, 'isSending' | 'isLate' | 'receives'>;
type Listener = (data: PluginData, message: Message) => void;

export class Handle {
  readonly #init: PluginInit;
  readonly #wish: Wish;
  readonly #trickle: Trickle;
  #id: number | undefined;
  #peer: Peer | null = null;

  constructor(init: PluginInit, wish: Wish) {
    this.#init = init;
    this.#wish = wish;
    this.#trickle = new Trickle((found) => {
      const candidates = found.map(({ line, mid }) =>
        line === null ? { completed: true } : { candidate: line, sdpMid: mid, sdpMLineIndex: 0 },
      );
      init.gateway.tell({ janus: 'trickle', handle_id: this.#id, candidates });
    });
  }

  /** The peer connection, opened on first use. */
  get peer(): Peer {
    const { stage, gateway, group } = this.#init;
    this.#peer ??= stage.openPeer({ ...this.#wish, url: gateway.url, onCandidate: group.isTrickling ? this.#trickle.add : undefined });
    return this.#peer;
  }

  async attach(listener?: Listener): Promise<void> {
    const { gateway, plugin } = this.#init;
    this.#id = await gateway.attach(plugin, (message) => {
      const { janus, reason = janus, candidate, plugindata } = message;
      if (janus === 'hangup' || janus === 'detached') throw targetFault('hung-up', `Janus hung up: ${reason}`);
      if (janus === 'trickle') this.peer.addCandidate(candidate?.candidate ?? null);
      if (plugindata !== undefined) listener?.(plugindata.data, message);
    });
  }

  request(name: string, body: object, terms?: Terms): Promise<Message> {
    return this.#init.gateway.request(name, { janus: 'message', handle_id: this.#id, body }, terms);
  }

  async offer(name: string, body: object, restartsIce = false): Promise<void> {
    this.#trickle.hold();
    const reply = await this.#describe(name, body, 'offer', await described(this.peer.offer({ restartsIce })));
    this.peer.takeAnswer(descriptionIn(reply, 'answer'));
  }

  async answer(offering: Message): Promise<void> {
    this.#trickle.hold();
    await this.#describe('start', { request: 'start' }, 'answer', await described(this.peer.answer(descriptionIn(offering, 'offer'))));
  }

  #describe(name: string, body: object, type: string, sdp: string): Promise<Message> {
    const { gateway, group } = this.#init;
    // Without rid_order, Janus assumes that the first layer is the largest.
    const jsep = { type, sdp, trickle: group.isTrickling, rid_order: 'lmh' };
    const reply = gateway.request(name, { janus: 'message', handle_id: this.#id, body, jsep });
    this.#trickle.release();
    return reply;
  }
}
