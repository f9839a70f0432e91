// One participant's connection to the mixer. It decodes and buffers what the participant says, and encodes what it
// hears.

import { MIX_FRAME_SAMPLES, type MixerCodec, type MixerCodecName, openMixerCodec } from './codecs.ts';
import { PlayoutBuffer } from './playout-buffer.ts';

export interface MixerChannelInit {
  readonly meetingId: string;
  /** Null if the participant only listens. */
  readonly codecIn: MixerCodecName | null;
  /** Null if the participant only speaks. */
  readonly codecOut: MixerCodecName | null;
  /** Sends one frame of the mix. `frameMs` is its nominal time on the target's clock. */
  send(payload: Uint8Array, frameMs: number): void;
}

export class MixerChannel {
  readonly meetingId: string;
  /** What the participant says in the current frame, and its energy. */
  readonly frame: Int16Array = new Int16Array(MIX_FRAME_SAMPLES);
  energy = 0;
  /** Resolves when the codecs are ready. Until then, no audio passes. */
  readonly opened: Promise<void>;
  readonly #send: MixerChannelInit['send'];
  readonly #delayedFrames: Int16Array[] = [];
  #input: { readonly codec: MixerCodec; readonly buffer: PlayoutBuffer } | null = null;
  #output: MixerCodec | null = null;

  constructor(init: MixerChannelInit) {
    this.meetingId = init.meetingId;
    this.#send = init.send;
    this.opened = this.#open(init);
  }

  receive(payload: Uint8Array, timestamp: number, nowMs: number): void {
    this.#input?.buffer.write(this.#input.codec.decode(payload), timestamp, nowMs);
  }

  readFrame(): void {
    this.energy = this.#input?.buffer.read(this.frame) ?? 0;
  }

  /** Sends the frame that was passed `delayFrames` calls earlier, or silence if there is none yet. */
  play(frame: Int16Array, frameMs: number, delayFrames: number): void {
    if (this.#output === null) return;
    this.#send(this.#output.encode(this.#delay(frame, delayFrames)), frameMs);
  }

  async close(): Promise<void> {
    await this.opened;
    for (const codec of new Set([this.#input?.codec, this.#output])) codec?.close();
    this.#input = null;
    this.#output = null;
  }

  #delay(frame: Int16Array, delayFrames: number): Int16Array {
    if (delayFrames === 0) {
      this.#delayedFrames.length = 0;
      return frame;
    }
    this.#delayedFrames.push(frame.slice());
    return this.#delayedFrames.length > delayFrames ? this.#delayedFrames.shift()! : new Int16Array(MIX_FRAME_SAMPLES);
  }

  async #open({ codecIn, codecOut }: MixerChannelInit): Promise<void> {
    const codec = codecIn === null ? null : await openMixerCodec(codecIn);
    if (codec !== null) this.#input = { codec, buffer: new PlayoutBuffer(codec.ticksPerSample) };
    if (codecOut !== null) this.#output = codecOut === codecIn ? codec : await openMixerCodec(codecOut);
  }
}
