// Turns one track of a media file into a clip: verifies that RTP peers can decode it, drops what precedes the first key
// frame, and converts its timing to RTP timestamps.

import { bufferOf } from '../../../../base/byte-source.ts';
import { ok, type Result } from '../../../../base/errors.ts';
import { clipOf } from '../frame-table.ts';
import { CLIP_CLOCK_HZ, CLIP_VIDEO_CODECS, type Clip, type ClipFrame, type ClipVideoCodec } from '../types.ts';
import { createAv1Reader } from './av1.ts';
import { type Demuxer, readTrack, type TrackRequest } from './containers.ts';
import { createH264Reader } from './h264.ts';
import { opusClip } from './opus.ts';
import {
  CLIP_BYTES_MAX,
  CLIP_SECONDS_MAX,
  damaged,
  FRAMES_PER_SECOND_MAX,
  type FrameReader,
  missing,
  type PictureFormat,
  TOO_LARGE,
  TOO_LONG,
  type Track,
  unsupported,
} from './track.ts';
import { createVp9Reader, readVp8Frame } from './vpx.ts';

const FRAME_READERS: Readonly<Record<ClipVideoCodec, (configuration: Uint8Array | undefined) => FrameReader>> = {
  H264: createH264Reader,
  VP8: () => readVp8Frame,
  VP9: createVp9Reader,
  AV1: createAv1Reader,
};

/** Allows for timestamps in whole milliseconds, and for the frame or two by which an encoder overshoots `-t`. */
const LIMIT_TOLERANCE = 1.01;

function medianStep(frames: readonly ClipFrame[]): number {
  const steps = frames.slice(1).map(({ ticks }, index) => ticks - (frames[index] as ClipFrame).ticks);
  return steps.sort((a, b) => a - b)[steps.length >> 1] ?? 0;
}

/** Receivers count a freeze when a frame is 150 ms later than they expect. This leaves a third of that to the network. */
const STEP_SPREAD_TICKS_MAX = CLIP_CLOCK_HZ.video / 10;

/** Spaces the frames evenly if they have pauses, for which receivers would blame the target. The mean rates stay the same. */
function withoutPauses(frames: readonly ClipFrame[], cycleTicks: number): readonly ClipFrame[] {
  const steps = frames.map(({ ticks }, index) => (frames[index + 1]?.ticks ?? cycleTicks) - ticks).sort((a, b) => a - b);
  if ((steps.at(-1) as number) - (steps[0] as number) <= STEP_SPREAD_TICKS_MAX) return frames;
  return frames.map((frame, index) => ({ ...frame, ticks: Math.round((index * cycleTicks) / frames.length) }));
}

function videoClip({ codec: name, configuration, packets, endSeconds }: Track): Result<Clip> {
  const codec = CLIP_VIDEO_CODECS.find((each) => each === name);
  if (codec === undefined) return unsupported(`has ${name} video, and not H.264, VP8, VP9 or AV1`);
  const readFrame = FRAME_READERS[codec](configuration);
  const frames: ClipFrame[] = [];
  let first: { readonly format: PictureFormat; readonly seconds: number } | undefined;
  let previousSeconds = -Infinity;
  let sizeBytes = 0;
  for (const { data, seconds } of packets) {
    // An empty packet stands for a frame that the encoder dropped.
    const frame = data.length === 0 ? ok(null) : readFrame(data);
    if (!frame.ok) return frame;
    if (frame.value === null) continue;
    const { key } = frame.value;
    first ??= key && { format: key, seconds };
    if (first === undefined) continue;
    if (seconds < previousSeconds) return unsupported('has timestamps that go backward, as those of B-frames do');
    previousSeconds = seconds;
    sizeBytes += frame.value.data.length;
    if (sizeBytes > CLIP_BYTES_MAX) return TOO_LARGE;
    // A hidden VP8 frame may have the time of its neighbor, but RTP tells frames apart by their timestamps.
    const ticks = Math.max(Math.round((seconds - first.seconds) * CLIP_CLOCK_HZ.video), (frames.at(-1)?.ticks ?? -1) + 1);
    frames.push({ data: frame.value.data, isKey: key !== undefined, ticks });
  }
  if (packets.length === 0) return missing('has no video frames');
  if (first === undefined) return unsupported('has no key frame, so no receiver could start to decode it');
  if (first.format.width <= 0 || first.format.height <= 0) return damaged('has a key frame without a valid size');
  const lastTicks = (frames.at(-1) as ClipFrame).ticks;
  const endTicks = Math.round(((endSeconds ?? first.seconds) - first.seconds) * CLIP_CLOCK_HZ.video);
  if (frames.length === 1) return missing('has only one frame that can be decoded');
  const cycleTicks = endTicks > lastTicks ? endTicks : lastTicks + medianStep(frames);
  const clip = clipOf({ codec, ...first.format, frames: withoutPauses(frames, cycleTicks), cycleTicks });
  const rate = `has ${clip.framesPerSecond} frames per second`;
  if (clip.framesPerSecond > FRAMES_PER_SECOND_MAX * LIMIT_TOLERANCE)
    return unsupported(`${rate}, and the limit is ${FRAMES_PER_SECOND_MAX}`);
  return clip.framesPerSecond * LIMIT_TOLERANCE < 1 ? unsupported(`${rate}, and receivers take fewer than 1 for an outage`) : ok(clip);
}

/** The message of a problem continues a sentence whose subject is the file. */
export function readClip(bytes: Uint8Array, request: TrackRequest, demux: Demuxer): Result<Clip> {
  const track = readTrack(bufferOf(bytes), request, demux);
  if (!track.ok) return track;
  const clip = request.kind === 'video' ? videoClip(track.value) : opusClip(track.value);
  return !clip.ok || clip.value.cycleTicks <= CLIP_SECONDS_MAX * LIMIT_TOLERANCE * clip.value.clockRateHz ? clip : TOO_LONG;
}
