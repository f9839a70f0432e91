// Chooses the received videos of a group that a worker decodes: the 1st, 2nd, 4th, 8th and so on, because a server that
// runs out of encoders fails only those who join late. When a sampled stream ends, the next new one replaces it.

import type { GroupContext } from '../../../api/endpoint.ts';
import type { Clock } from '../../../base/clock.ts';
import { findExecutable } from '../../../base/programs/find-executable.ts';
import { PICTURE_METRIC, type UncheckedReason } from '../../../stats/metrics/picture-metrics.ts';
import { isDecodableCodec } from '../codec/video/depacketize.ts';
import { DecoderQueue } from './decoder-queue.ts';
import { decodeWithFfmpeg } from './ffmpeg.ts';
import type { PicturesOption } from './options.ts';
import { PictureCheck, type PictureViewer } from './picture-check.ts';

/** With more, one faulty stream would stay within the 10% of lost streams that the verdict allows. */
const STREAMS_MAX = 9;

/** Called at the first packet of a video. Returns null if the stream is not in the sample. */
export type SampleVideo = (codecName: string, requestKeyframe: () => void) => PictureCheck | null;

/** Keyed by the worker's clock, because tests run several workers in one process. Null without ffmpeg. */
const queues = new WeakMap<Clock, DecoderQueue | null>();

function sharedQueue(clock: Clock): DecoderQueue | null {
  if (!queues.has(clock)) queues.set(clock, findExecutable('ffmpeg') ? new DecoderQueue(decodeWithFfmpeg) : null);
  return queues.get(clock) ?? null;
}

type SampleContext = Pick<GroupContext<unknown>, 'clock' | 'recorder'>;

export class PictureSample {
  readonly #context: SampleContext;
  readonly #required: PicturesOption;
  readonly #queue: DecoderQueue | null;
  #started = 0;
  #sampled = 0;

  constructor(context: SampleContext, required: PicturesOption, queue = sharedQueue(context.clock)) {
    this.#context = context;
    this.#required = required;
    this.#queue = queue;
  }

  /** Whether the scenario says what the video must show. */
  get isRequired(): boolean {
    return Boolean(this.#required);
  }

  of(viewer: PictureViewer): SampleVideo {
    return (codecName, requestKeyframe) => this.#sample(viewer, codecName.toUpperCase(), requestKeyframe);
  }

  #sample(viewer: PictureViewer, codec: string, requestKeyframe: () => void): PictureCheck | null {
    const size = Math.min(STREAMS_MAX, 1 + Math.floor(Math.log2(++this.#started)));
    if (this.#required === false || this.#sampled >= size) return null;
    this.#sampled++;
    const queue = this.#queue;
    if (queue === null || !isDecodableCodec(codec)) {
      this.#countUnchecked(queue === null ? 'no-ffmpeg' : 'no-decoder');
      return null;
    }
    return new PictureCheck({
      codec,
      viewer,
      queue,
      requestKeyframe,
      required: this.#required,
      nowMs: this.#context.clock.nowMs,
      onContent: (picture) => this.#context.recorder.counter(PICTURE_METRIC.excerpts, { picture }).add(1),
      onClosed: (unchecked) => {
        this.#sampled--;
        if (unchecked !== null) this.#countUnchecked(unchecked);
      },
    });
  }

  #countUnchecked(reason: UncheckedReason): void {
    this.#context.recorder.counter(PICTURE_METRIC.unchecked, { reason }).add(1);
  }
}
