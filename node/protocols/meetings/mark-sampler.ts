// Reads the visual marks in one viewer's composed video from time to time. It waits for its turn at the decoder, records an
// excerpt, and has it decoded while the senders' reports arrive. Times are milliseconds from the start of the run.

import type { DecodableCodec } from '../media/codec/video/depacketize.ts';
import type { DecoderQueue } from '../media/pictures/decoder-queue.ts';
import { Excerpt, type ExcerptLimits, type TimedFrame } from '../media/pictures/excerpt.ts';
import type { Decoding } from '../media/pictures/ffmpeg.ts';
import type { ColorFrame } from '../media/pictures/mark-reader.ts';
import type { WatchedVideo } from '../media/pictures/watched-video.ts';
import type { Membership } from './types.ts';
import { lastSlotOf, type Period, type VideoRoster, videoRosterOf } from './video-roster.ts';

/** An excerpt has eleven colors, at up to 60 frames a second and 15 Mbit/s. */
export const MARK_EXCERPT_LIMITS: ExcerptLimits = { lengthMs: 4_400, spanMsMin: 3_800, framesMax: 265, packetsMax: 7_000 };
/** With fewer frames, a color does not last for two of them. */
const FRAMES_MIN = 20;
/** A frame that gives no picture, such as a hidden one, shifts the times of the others. */
const BAD_FRAMES_MAX = 2;
const KEYFRAME_REQUEST_INTERVAL_MS = 3_000;
const PROMPT_RETRIES = 2;
const PAUSE_MS = 10_000;

export interface MarkSample {
  readonly roster: VideoRoster;
  /** Null if the excerpt did not decode. */
  readonly frames: readonly ColorFrame[] | null;
}

type State =
  | { readonly name: 'idle'; readonly untilMs: number }
  | { readonly name: 'reserved'; readonly startMs: () => number }
  | { readonly name: 'recording'; readonly excerpt: Excerpt; requestDueMs: number }
  | { readonly name: 'decoding'; readonly period: Period; roster?: VideoRoster; frames?: MarkSample['frames'] };

export function colorFramesOf(result: Decoding['result'], frames: readonly TimedFrame[], runStartMs: number): MarkSample['frames'] {
  if (result === null || result === 'no-decoder') return null;
  const skipped = frames.length - result.thumbnails.length;
  if (skipped < 0 || Math.max(skipped, result.errors) > BAD_FRAMES_MAX) return null;
  return result.thumbnails.map((pixels, index) => ({ pixels, arrivalMs: (frames[skipped + index] as TimedFrame).arrivalMs - runStartMs }));
}

export class MarkSampler {
  /** Its codec is a decodable one. */
  readonly video: WatchedVideo;
  readonly #membership: Membership;
  readonly #queue: DecoderQueue;
  readonly #closing = new AbortController();
  #state: State = { name: 'idle', untilMs: 0 };
  #failedExcerpts = 0;

  constructor(video: WatchedVideo, membership: Membership, queue: DecoderQueue) {
    this.video = video;
    this.#membership = membership;
    this.#queue = queue;
  }

  /** Call it in every slot. Returns a sample when one is ready. */
  advance(knownSlot: number): MarkSample | null {
    const nowMs = this.#membership.nowMs();
    if (this.#state.name === 'idle' && nowMs >= this.#state.untilMs)
      this.#state = { name: 'reserved', startMs: this.#queue.reserveInLine(nowMs) };
    if (this.#state.name === 'reserved' && nowMs >= this.#state.startMs()) this.#record();
    const state = this.#state;
    if (state.name === 'recording') this.#continueRecording(state, nowMs);
    if (state.name !== 'decoding' || knownSlot < lastSlotOf(state.period)) return null;
    // A busy decoder can take longer than the reports are kept.
    state.roster ??= videoRosterOf(this.#membership, state.period, 'marksVideo');
    if (state.frames === undefined) return null;
    this.#state = { name: 'idle', untilMs: nowMs + PAUSE_MS };
    return { roster: state.roster, frames: state.frames };
  }

  /** Skips the pause after a sample. A confirmation does not wait for its turn either, which delays later turns instead. */
  repeat(isConfirmation: boolean): void {
    const startMs = this.#queue.reserve(this.#membership.nowMs());
    this.#state = { name: 'reserved', startMs: () => startMs };
    if (isConfirmation) this.#record();
  }

  close(): void {
    if (this.#state.name === 'reserved' || this.#state.name === 'recording') this.#queue.cancel();
    this.video.excerpt = null;
    this.#closing.abort();
  }

  #record(): void {
    const excerpt = new Excerpt(this.video.codec as DecodableCodec, MARK_EXCERPT_LIMITS);
    this.video.excerpt = excerpt;
    this.#state = { name: 'recording', excerpt, requestDueMs: 0 };
  }

  #continueRecording(state: Extract<State, { name: 'recording' }>, nowMs: number): void {
    if (this.video.excerpt === null) return this.#decode(state.excerpt);
    if (state.excerpt.hasKeyframe || nowMs < state.requestDueMs) return;
    state.requestDueMs = nowMs + KEYFRAME_REQUEST_INTERVAL_MS;
    this.video.requestKeyframe();
  }

  /** Each attempt asks for a keyframe, which burdens a bridge that already loses packets. */
  #retry(): void {
    if (++this.#failedExcerpts <= PROMPT_RETRIES) return this.#record();
    this.#queue.cancel();
    this.#state = { name: 'idle', untilMs: this.#membership.nowMs() + PAUSE_MS };
  }

  #decode(excerpt: Excerpt): void {
    const { runStartMs } = this.#membership.session;
    const frames = excerpt.timedFrames() ?? [];
    if (frames.length < FRAMES_MIN) return this.#retry();
    this.#failedExcerpts = 0;
    const arrivalsMs = frames.map(({ arrivalMs }) => arrivalMs - runStartMs);
    const state: State = { name: 'decoding', period: { fromMs: Math.min(...arrivalsMs), toMs: Math.max(...arrivalsMs) } };
    this.#state = state;
    const encoded = frames.map(({ data }) => data);
    void this.#queue.decode(excerpt.codec, encoded, this.#closing.signal).then((result) => {
      // A decoder that timed out or could not start says nothing about the video.
      if (result === null) this.#state = { name: 'idle', untilMs: this.#membership.nowMs() + PAUSE_MS };
      else state.frames = colorFramesOf(result, frames, runStartMs);
    });
  }
}
