// Checks one sampled video: records an excerpt from time to time, has it decoded, and reports what it showed. One bad
// excerpt can be a fade or a camera that is starting, so a fault counts only if the next excerpt confirms it.

import type { EndpointContext } from '../../../api/endpoint.ts';
import type { Expectation } from '../../../stats/delivery-account.ts';
import { PICTURES_STREAM, type PictureContent, type UncheckedReason } from '../../../stats/metrics/picture-metrics.ts';
import type { DecodableCodec } from '../codec/video/depacketize.ts';
import { mediaHistoryOf } from '../history/media-history.ts';
import { contentOf } from './content.ts';
import type { DecoderQueue } from './decoder-queue.ts';
import { Excerpt } from './excerpt.ts';
import { extractJpeg } from './ffmpeg.ts';
import type { PicturesOption } from './options.ts';

/** The pause between two excerpts. It is long while nothing depends on the result. */
const PAUSE_MS = { short: 3_000, long: 30_000 };
/** Most senders with periodic keyframes send one within this time, so they get no request. */
const KEYFRAME_WAIT_MS = 3_000;
const CONFIRMING_EXCERPTS = 2;
/** When no excerpt can be recorded for this long, as without keyframes, the last one no longer says what the video shows. */
const STALE_MS = 15_000;
/** The time that a session needs to decode an excerpt, wait for a keyframe and confirm a fault. */
const CONFIRMATION_MS = 8_000;
/** Bad video has a good score until it is decoded, so an excerpt waits no longer than this. */
const WAIT_MS_MAX = 4_000;

const FAULTS = {
  black: ['video-black', 'is black'],
  undecodable: ['video-undecodable', 'arrives without loss, but does not decode'],
  still: ['video-frozen', 'keeps arriving, but its picture does not change'],
  gray: ['video-frozen', 'is a still gray image; senders in this run need a video file, such as `file: builtin`'],
} as const;

export type PictureViewer = Pick<EndpointContext, 'expect' | 'fail'> & Partial<Pick<EndpointContext, 'stopAtMs'>>;

export interface PictureCheckInit {
  readonly codec: DecodableCodec;
  readonly required: PicturesOption;
  readonly viewer: PictureViewer;
  readonly queue: DecoderQueue;
  readonly nowMs: () => number;
  readonly requestKeyframe: () => void;
  readonly onContent: (content: PictureContent) => void;
  /** `unchecked` is null if an excerpt was decoded. */
  readonly onClosed: (unchecked: UncheckedReason | null) => void;
}

export class PictureCheck {
  readonly #init: PictureCheckInit;
  readonly #closing = new AbortController();
  /** Packets are ignored until this time. */
  #idleUntilMs = Number.NEGATIVE_INFINITY;
  /** Null unless the stream has a reservation. */
  #excerpt: Excerpt | null = null;
  /** Null unless the excerpt is complete and waits for its decoding. */
  #recordedMs: number | null = null;
  #keyframeDueMs = 0;
  #staleAtMs = 0;
  #isStale = false;
  #badExcerpts = 0;
  #unchecked: UncheckedReason | null = 'no-excerpt';
  #expectation: Expectation | undefined;

  constructor(init: PictureCheckInit) {
    this.#init = init;
  }

  /** Whether the video has a confirmed fault. */
  get isFaulty(): boolean {
    return this.#badExcerpts >= CONFIRMING_EXCERPTS && !this.#isStale;
  }

  /** Takes every packet of the stream, in any order. The payload of a packet without video is empty. */
  onPacket(sequence: number, timestamp: number, payload: Uint8Array, atMs: number): void {
    if (atMs < this.#idleUntilMs) return;
    const excerpt = this.#excerpt ?? this.#reserve(atMs);
    if (atMs < this.#idleUntilMs) return;
    if (atMs >= this.#staleAtMs && !this.#isStale) {
      this.#isStale = true;
      this.#expectation?.suspend();
    }
    if (this.#recordedMs === null && excerpt.add(sequence, timestamp, payload, atMs)) this.#recordedMs = this.#init.nowMs();
    if (this.#recordedMs !== null) {
      if (this.#isUrgent(atMs) || this.#init.queue.tryStart(atMs)) void this.#decode(excerpt, this.#recordedMs);
    } else if (this.#init.required && !excerpt.hasKeyframe && atMs >= this.#keyframeDueMs) {
      this.#keyframeDueMs = atMs + KEYFRAME_WAIT_MS;
      this.#init.requestKeyframe();
    }
  }

  /** Whether a later decoding could change the verdict or miss a fault. */
  #isUrgent(atMs: number): boolean {
    const { required, viewer } = this.#init;
    const remainingMs = (viewer.stopAtMs ?? atMs) - atMs;
    const waitedMs = atMs - (this.#recordedMs ?? atMs);
    return waitedMs >= WAIT_MS_MAX || Boolean(required) || this.#badExcerpts > 0 || remainingMs <= CONFIRMATION_MS;
  }

  #isSuspect(): boolean {
    return this.#badExcerpts > 0 && this.#badExcerpts < CONFIRMING_EXCERPTS;
  }

  #reserve(atMs: number): Excerpt {
    const turnMs = this.#init.queue.reserve(atMs);
    // A confirmation does not wait, which delays later turns instead.
    this.#idleUntilMs = this.#isSuspect() ? atMs : turnMs;
    this.#keyframeDueMs = this.#idleUntilMs + KEYFRAME_WAIT_MS;
    this.#staleAtMs = this.#idleUntilMs + STALE_MS;
    this.#excerpt = new Excerpt(this.#init.codec);
    return this.#excerpt;
  }

  async #decode(excerpt: Excerpt, recordedMs: number): Promise<void> {
    const { codec, queue, required, nowMs } = this.#init;
    const { signal } = this.#closing;
    const frames = excerpt.frames();
    this.#recordedMs = null;
    this.#excerpt = frames === null ? new Excerpt(codec) : null;
    if (frames === null) return;
    this.#idleUntilMs = Number.POSITIVE_INFINITY;
    const result = await queue.decode(codec, frames, signal);
    if (signal.aborted) return;
    if (result === 'no-decoder') this.#unchecked &&= result;
    if (result === 'no-decoder' || result === null) {
      this.#idleUntilMs = nowMs() + PAUSE_MS.long;
      return;
    }
    const content = contentOf(result, frames.length);
    this.#report(content);
    const pauseMs = required || this.isFaulty ? PAUSE_MS.short : PAUSE_MS.long;
    this.#idleUntilMs = nowMs() + (this.#isSuspect() ? 0 : pauseMs);
    if (result.thumbnails.length > 0 && !this.#isSuspect()) await this.#keepPicture(frames, content, recordedMs);
  }

  async #keepPicture(frames: readonly Uint8Array[], content: PictureContent, atMs: number): Promise<void> {
    const { codec, queue, viewer } = this.#init;
    const { isFaulty } = this;
    const history = mediaHistoryOf(viewer);
    if (!history?.wantsPicture(isFaulty)) return;
    const jpeg = await queue.enqueue(() => extractJpeg(codec, frames, this.#closing.signal));
    if (jpeg !== null) history.addPicture({ atMs, jpeg, isFaulty, content });
  }

  #report(content: PictureContent): void {
    const { codec, required, viewer, onContent } = this.#init;
    this.#unchecked = null;
    this.#isStale = false;
    onContent(content);
    const isAllowedStill = required !== 'moving' && (content === 'still' || content === 'gray');
    const fault = content === 'moving' || isAllowedStill ? null : FAULTS[content];
    this.#badExcerpts = fault === null ? 0 : this.#badExcerpts + 1;
    if (!required || this.#isSuspect()) return;
    this.#expectation ??= viewer.expect(PICTURES_STREAM, { withinMs: 0 });
    this.#expectation.set(fault === null);
    if (fault === null || this.#badExcerpts > CONFIRMING_EXCERPTS) return;
    const [cause, description] = fault;
    viewer.fail(cause, `the received ${codec} video ${description}`);
  }

  close(): void {
    if (this.#recordedMs !== null) this.#init.queue.stopSpacing();
    if (this.#closing.signal.aborted) return;
    this.#closing.abort();
    this.#idleUntilMs = Number.POSITIVE_INFINITY;
    if (this.#excerpt !== null) this.#init.queue.cancel();
    this.#excerpt = null;
    this.#expectation?.close();
    this.#init.onClosed(this.#unchecked);
  }
}
