// A script's control of a WebRTC participant: its microphone, its data channel and its statistics. The controls outlive
// a visit, so that they apply again after a reconnection.

import { callStatsOf } from '../../protocols/clients/call-stats.ts';
import type { CallStats, DataControls, WebrtcControls } from '../../protocols/clients/types.ts';
import type { PeerConnection } from '../../protocols/webrtc/peer.ts';
import type { DataListener } from './data-messages.ts';
import { MuteSwitch } from './mute-switch.ts';
import type { OrtcSession } from './ortc/call.ts';

type Send = (text: string) => boolean;

export class VisitControls implements WebrtcControls, DataListener {
  readonly data: DataControls | null;
  readonly ortc: OrtcSession | null;
  /** The connections of the current visit, or of the latest one until the next has any. */
  #peers: PeerConnection[] = [];
  #hasVisitEnded = false;
  readonly #mute = new MuteSwitch();
  #channel = Promise.withResolvers<Send>();
  #isChannelOpen = false;
  #mos: number | null = null;

  constructor(hasData: boolean, ortc: OrtcSession | null = null) {
    this.ortc = ortc;
    this.data = hasData ? { send: async (text) => (await this.#channel.promise)(text), onMessage: null } : null;
  }

  setMuted(isMuted: boolean): void {
    this.#mute.setMuted(isMuted);
  }

  stats(): CallStats {
    return callStatsOf(
      this.#peers.map((peer) => peer.totals()),
      this.#mos,
    );
  }

  peerOpened(peer: PeerConnection): void {
    if (this.#hasVisitEnded) this.#peers = [];
    this.#hasVisitEnded = false;
    this.#peers.push(peer);
  }

  /** Takes the sending connection. Speaker turns use the result, so that a turn does not end a mute. */
  microphoneOf(peer: Pick<PeerConnection, 'setTalking'>): Pick<PeerConnection, 'setTalking'> {
    return this.#mute.connect(peer);
  }

  scored(mos: number): void {
    this.#mos = mos;
  }

  channelOpened(send: Send): void {
    this.#isChannelOpen = true;
    this.#channel.resolve(send);
  }

  received(text: string): void {
    this.data?.onMessage?.(text);
  }

  visitEnded(hasFailed = false): void {
    this.ortc?.end(hasFailed);
    this.#hasVisitEnded = true;
    if (this.#isChannelOpen) this.#channel = Promise.withResolvers();
    this.#isChannelOpen = false;
  }

  close(): void {
    this.ortc?.end(false);
    this.#channel.resolve(() => false);
  }
}
