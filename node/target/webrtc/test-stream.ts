// The test stream that viewers receive when a room has no publisher: a tone, and a gray 360p video at 25 frames per
// second and 400 kbit/s. All rooms share one stream, and it pauses while it has no viewers.

import type { Clock } from '../../base/clock.ts';
import { OPUS_TONE, writeOpus } from '../../protocols/media/codec/opus.ts';
import { VIDEO_PAYLOAD_FORMATS } from '../../protocols/media/codec/video/formats.ts';
import type { VideoPayloadFormat } from '../../protocols/media/codec/video/types.ts';
import { SKIP_MS } from '../../protocols/media/pacer.ts';
import type { TargetOptions } from '../options.ts';
import { MediaFeed, type MediaFeeds, TICKS_PER_MS } from './feed.ts';

/** Every step sends an audio packet, and every second step a video frame. */
const STEP_MS = 20;
const AUDIO_BYTES = 80;
const FRAME_BYTES = 2_000;

export class TestStream {
  readonly #clock: Clock;
  readonly #feeds: Required<MediaFeeds>;
  readonly #format: VideoPayloadFormat;
  readonly #frame = { height: 360 as const, bytes: FRAME_BYTES, number: 0, sinceKey: 0, isLayered: false, baseNumber: 0 };
  #steps = 0;
  #videoSequence = 0;
  #isPlaying = false;

  constructor(clock: Clock, options: TargetOptions) {
    this.#clock = clock;
    this.#feeds = { audio: new MediaFeed('audio', options), video: new MediaFeed('video', options) };
    this.#format = VIDEO_PAYLOAD_FORMATS[options.webrtcCodec];
  }

  /** Starts the stream and returns its feeds. The caller must subscribe to them immediately. */
  ensureStarted(): MediaFeeds {
    if (!this.#isPlaying) this.#stepAt(this.#clock.nowMs());
    this.#isPlaying = true;
    return this.#feeds;
  }

  #stepAt(dueMs: number): void {
    this.#clock.at(dueMs, () => {
      const { audio, video } = this.#feeds;
      this.#isPlaying = audio.subscribers.size + video.subscribers.size > 0;
      if (!this.#isPlaying) return;
      const packet = audio.claim(this.#steps, Math.round(dueMs) * TICKS_PER_MS.audio, false);
      audio.publish(packet, writeOpus(OPUS_TONE, AUDIO_BYTES, packet.bytes, 0), dueMs);
      if (this.#steps++ % 2 === 0) this.#sendFrame(dueMs);
      const nowMs = this.#clock.nowMs();
      this.#stepAt(nowMs - dueMs > SKIP_MS ? nowMs : dueMs + STEP_MS);
    });
  }

  #sendFrame(dueMs: number): void {
    const { video } = this.#feeds;
    const frame = this.#frame;
    frame.baseNumber = ++frame.number;
    frame.sinceKey = video.takeKeyFrameRequest(dueMs) ? 0 : frame.sinceKey + 1;
    const count = this.#format.packetCount(frame);
    for (let index = 0; index < count; index++) {
      const packet = video.claim(this.#videoSequence++, Math.round(dueMs) * TICKS_PER_MS.video, index === count - 1);
      video.publish(packet, this.#format.write(frame, index, packet.bytes, 0), dueMs);
    }
  }
}
