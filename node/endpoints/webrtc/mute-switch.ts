// Sits between a participant's speaker turns and its microphone, so that a turn does not end a mute. A muted participant
// sends silence, as a browser does for a disabled track.

import type { PeerConnection } from '../../protocols/webrtc/peer.ts';

type Talker = Pick<PeerConnection, 'setTalking'>;

export class MuteSwitch implements Talker {
  #microphone: Talker | null = null;
  #isMuted = false;
  #isTalking = true;

  connect(microphone: Talker): this {
    this.#microphone = microphone;
    this.setTalking(true);
    return this;
  }

  setMuted(isMuted: boolean): void {
    this.#isMuted = isMuted;
    this.setTalking(this.#isTalking);
  }

  setTalking(isTalking: boolean): void {
    this.#isTalking = isTalking;
    this.#microphone?.setTalking(isTalking && !this.#isMuted);
  }
}
