// A Janus plugin handle and its peer connection. Offers and answers travel with plugin requests, while candidates and
// hang-ups use the core API.

import type { PeerConnection } from '../../../../protocols/webrtc/peer.ts';
import { TrickleBuffer } from '../../trickle.ts';
import type { OpenPeerOptions, SignalingGroup, SignalingHost } from '../../types.ts';
import { requireDescription, visitTargetError } from '../../visit-error.ts';
import type { JanusGateway, JanusRequestOptions } from './gateway.ts';
import { type JanusMessage, type JanusPluginData, jsepDescriptionOf } from './messages.ts';

/** Inputs of a plugin client. */
export interface JanusPluginInit {
  readonly host: SignalingHost;
  readonly group: SignalingGroup;
  readonly gateway: JanusGateway;
  readonly plugin: string;
  readonly room: string | number | undefined;
  readonly pin: string | undefined;
}

export interface JanusPluginSession {
  restartIce(): Promise<unknown>;
  /** Absent if a client of the plugin mutes only by sending silence. */
  setMuted?(isMuted: boolean): Promise<unknown>;
}

/** Resolves once the participant has joined. */
export type JanusPlugin = (init: JanusPluginInit) => Promise<JanusPluginSession>;

type HandleOptions = Pick<OpenPeerOptions, 'isSending' | 'isLate' | 'receives'>;
type Listener = (data: JanusPluginData, message: JanusMessage) => void;

export class JanusHandle {
  readonly #init: JanusPluginInit;
  readonly #options: HandleOptions;
  readonly #trickle: TrickleBuffer;
  #id: number | undefined;
  #peer: PeerConnection | null = null;

  constructor(init: JanusPluginInit, options: HandleOptions) {
    this.#init = init;
    this.#options = options;
    this.#trickle = new TrickleBuffer((gathered) => {
      const candidates = gathered.map(({ line, mid }) =>
        line === null ? { completed: true } : { candidate: line, sdpMid: mid, sdpMLineIndex: 0 },
      );
      init.gateway.send({ janus: 'trickle', handle_id: this.#id, candidates });
    });
  }

  /** The peer connection, opened on first use. */
  get peer(): PeerConnection {
    const { host, gateway, group } = this.#init;
    this.#peer ??= host.openPeer({ ...this.#options, url: gateway.url, onCandidate: group.isTrickling ? this.#trickle.add : undefined });
    return this.#peer;
  }

  async attach(listener?: Listener): Promise<void> {
    const { gateway, plugin } = this.#init;
    this.#id = await gateway.attach(plugin, (message) => {
      const { janus, reason = janus, candidate, plugindata } = message;
      if (janus === 'hangup' || janus === 'detached') throw visitTargetError('hung-up', `Janus hung up: ${reason}`);
      if (janus === 'trickle') this.peer.addCandidate(candidate?.candidate ?? null);
      if (plugindata !== undefined) listener?.(plugindata.data, message);
    });
  }

  request(name: string, body: object, options?: JanusRequestOptions): Promise<JanusMessage> {
    return this.#init.gateway.request(name, { janus: 'message', handle_id: this.#id, body }, options);
  }

  async offer(name: string, body: object, restartsIce = false): Promise<void> {
    this.#trickle.hold();
    const reply = await this.#sendDescription(name, body, 'offer', await requireDescription(this.peer.offer({ restartsIce })));
    this.peer.applyAnswer(jsepDescriptionOf(reply, 'answer'));
  }

  async answer(offerMessage: JanusMessage): Promise<void> {
    this.#trickle.hold();
    await this.#sendDescription(
      'start',
      { request: 'start' },
      'answer',
      await requireDescription(this.peer.answer(jsepDescriptionOf(offerMessage, 'offer'))),
    );
  }

  #sendDescription(name: string, body: object, type: string, sdp: string): Promise<JanusMessage> {
    const { gateway, group } = this.#init;
    // Without rid_order, Janus assumes that the first layer is the largest.
    const jsep = { type, sdp, trickle: group.isTrickling, rid_order: 'lmh' };
    const reply = gateway.request(name, { janus: 'message', handle_id: this.#id, body, jsep });
    this.#trickle.release();
    return reply;
  }
}
