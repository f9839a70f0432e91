// Plays one video of the packet engine through the playback model, as webrtc/track.ts does for WebRTC, and records its
// freezes and frames. Under a `FrameRule`, it also asks for a keyframe after a loss, and undecodable time is not usable.

import { DELIVERY_LIMITS } from '../../../stats/delivery-account.ts';
import { formatPercent } from '../../../stats/units.ts';
import { CONTINUES, IS_CONTINUED, type PictureWidth, type VideoPayloadFormat } from '../codec/video/types.ts';
import { FLOAT_ZERO } from '../float-zero.ts';
import { type FrameSeries, recordFrames } from '../pictures/frame-metrics.ts';
import { KEY_REQUEST_INTERVAL_MS, NO_PAYLOAD, REORDER_MS, VideoPlayback, type VideoPlaybackListener } from '../pictures/video-playback.ts';
import type { WatchedVideo } from '../pictures/watched-video.ts';
import { type PacketInterval, SILENCE_MS_MIN } from '../quality.ts';
import { DROPOUT_MAX, MISORDER_MAX } from '../receive-stats.ts';
import type { FrameRule } from './engine-types.ts';

const TICKS_PER_MS = 90;
/** A video that is joined between two keyframes may take this long to show its first frame. */
const FIRST_FRAME_MS_MAX = 3_000;
/** One unusable interval can be a single outage, which has a cause of its own. */
const CONFIRMING_INTERVALS = 2;

export interface VideoReceiverInit {
  readonly format: Pick<VideoPayloadFormat, 'keyHeight' | 'fragmentOf'>;
  readonly series: FrameSeries;
  readonly watched: WatchedVideo | undefined;
  readonly rule: FrameRule | undefined;
  readonly requestKeyframe: () => void;
}

const keySize: PictureWidth = { width: 0 };

export class VideoReceiver implements VideoPlaybackListener {
  readonly #init: VideoReceiverInit;
  readonly #playback: VideoPlayback = new VideoPlayback(this);
  readonly #firstMs: number;
  #ssrc: number | null = null;
  /** The newest packet. Its sequence number does not wrap. */
  #sequence = 0;
  #timestamp = 0;
  #lastMs: number;
  /** The newest payload needs the next packet. */
  #isContinued = false;
  /** The missing packets that may yet arrive out of order, the oldest first. */
  readonly #gaps: { readonly from: number; readonly to: number; readonly atMs: number }[] = [];
  /** The current silence has been counted as a freeze. */
  #isInOutage = false;
  #requestedMs = Number.NEGATIVE_INFINITY;
  #intervalStartMs: number;
  #undecodableMs = FLOAT_ZERO;
  #unusableIntervals = 0;
  /** They wait for the end of the interval, which tells whether the generator has dropped packets. */
  #freezesMs: number[] = [];

  /** `firstMs` is the arrival of the first packet. */
  constructor(init: VideoReceiverInit, firstMs: number) {
    this.#init = init;
    this.#firstMs = firstMs;
    this.#lastMs = firstMs;
    this.#intervalStartMs = firstMs;
  }

  /** Takes the RTP packet that `header` describes. Its payload in bytes[start, end) is empty unless it is video. */
  onPacket(header: RtpHeader, bytes: Uint8Array, start: number, end: number, atMs: number): void {
    const playback = this.#playback;
    const { format, watched, rule } = this.#init;
    const isNext = header.sequence === ((this.#sequence + 1) & 0xffff) && this.#gaps.length === 0;
    const isSameFrame = header.timestamp === this.#timestamp;
    const sequence = this.#place(header, atMs);
    if (start < end && format.fragmentOf !== undefined && sequence === this.#sequence) {
      // A bridge that numbers packets itself hides the losses before it, but the fragments that remain do not fit together.
      const fragment = format.fragmentOf(bytes, start, header.isLast);
      const fits = fragment & CONTINUES ? this.#isContinued && isSameFrame : !this.#isContinued;
      if (isNext && !fits) playback.discardFrame();
      this.#isContinued = (fragment & IS_CONTINUED) !== 0;
    }
    const keyHeight = start < end ? format.keyHeight(bytes, start, end, keySize) : NO_PAYLOAD;
    const isStarting = !playback.hasShownFrame && atMs - this.#firstMs < FIRST_FRAME_MS_MAX;
    const undecodableMs = playback.onPacket(sequence, header.timestamp, header.isLast, keyHeight, atMs);
    if (!isStarting) this.#undecodableMs += undecodableMs;
    if (watched !== undefined) watched.undecodableMs += undecodableMs;
    if (rule === undefined || !playback.needsKeyFrame || atMs - this.#requestedMs < KEY_REQUEST_INTERVAL_MS) return;
    // The packet by which a keyframe is recognized can follow others of the same frame, such as an H.264 delimiter.
    if (!header.isLast && atMs - this.#firstMs < REORDER_MS) return;
    this.#requestedMs = atMs;
    this.#init.requestKeyframe();
  }

  /** Returns the extended sequence number of a packet, and notes what is missing before it. */
  #place({ ssrc, sequence, timestamp }: RtpHeader, atMs: number): number {
    const step = ((sequence - this.#sequence) << 16) >> 16;
    const isNewSource = ssrc !== this.#ssrc || step >= DROPOUT_MAX || step < -MISORDER_MAX;
    const silentMs = atMs - this.#lastMs;
    this.#lastMs = atMs;
    if (silentMs >= SILENCE_MS_MIN && !this.#isInOutage) {
      // A sender that pauses skips timestamps, but no sequence numbers. Frames that were held up skip neither.
      const skippedMs = Math.abs((timestamp - this.#timestamp) | 0) / TICKS_PER_MS;
      if (isNewSource || (step === 1 && skippedMs > silentMs / 2)) this.#playback.skipPause(silentMs);
    }
    this.#isInOutage = false;
    if (!isNewSource && step <= 0) return this.#sequence + step;
    if (isNewSource) {
      this.#playback.restart();
      this.#gaps.length = 0;
      this.#ssrc = ssrc;
    } else if (step > 1) this.#gaps.push({ from: this.#sequence + 1, to: this.#sequence + step, atMs });
    // The offset keeps the numbers of reordered packets positive.
    this.#sequence = isNewSource ? 0x1_0000 + sequence : this.#sequence + step;
    this.#timestamp = timestamp;
    while (this.#gaps.length > 0 && atMs - (this.#gaps[0]?.atMs ?? 0) >= REORDER_MS) this.#gaps.shift();
    return this.#sequence;
  }

  /** Records the interval, and returns its usable fraction. */
  endInterval({ atMs, usableRatio, isInOutage, isEnd }: PacketInterval): number | null {
    const playback = this.#playback;
    const { series, rule } = this.#init;
    const intervalMs = atMs - this.#intervalStartMs;
    const hasPackets = this.#lastMs > this.#intervalStartMs;
    this.#intervalStartMs = atMs;
    this.#isInOutage ||= isInOutage;
    const shown = playback.takeStats(isInOutage ? atMs : this.#lastMs, isEnd);
    const freezesMs = this.#freezesMs.splice(0);
    const undecodableMs = this.#undecodableMs;
    this.#undecodableMs = 0;
    // What follows a hold does not continue the frames before it.
    if (isEnd) [this.#ssrc, this.#isInOutage] = [null, false];
    const isStarting = shown === null && undecodableMs === 0;
    if (isStarting || usableRatio === null || intervalMs <= 0) return usableRatio;
    for (const freezeMs of freezesMs) series.freezeMs.record(freezeMs);
    if (hasPackets || isInOutage) recordFrames(series, shown, intervalMs, playback.height);
    if (rule === undefined || !hasPackets || rule.isExcused()) return usableRatio;
    const decodableRatio = shown === null ? 0 : Math.max(0, 1 - undecodableMs / intervalMs);
    this.#confirm(decodableRatio, usableRatio, rule);
    return Math.min(usableRatio, decodableRatio);
  }

  #confirm(decodableRatio: number, packetRatio: number, rule: FrameRule): void {
    if (this.#unusableIntervals === CONFIRMING_INTERVALS) return;
    this.#unusableIntervals = decodableRatio < DELIVERY_LIMITS.usableRatioMin ? this.#unusableIntervals + 1 : 0;
    if (this.#unusableIntervals < CONFIRMING_INTERVALS) return;
    const symptom = this.#playback.hasShownFrame
      ? `could not be decoded for ${formatPercent(1 - decodableRatio)} of the time`
      : 'has had no complete keyframe';
    rule.onIncomplete(`the received video ${symptom}, with ${formatPercent(1 - packetRatio)} of its packets missing`);
  }

  firstFrame(atMs: number): void {
    this.#init.series.firstKeyFrameMs.record(atMs - this.#firstMs);
  }

  frame(timestamp: number, isKey: boolean): void {
    this.#init.watched?.showFrame(timestamp, isKey);
  }

  freeze(durationMs: number): void {
    this.#freezesMs.push(durationMs);
  }

  isAwaited(sequence: number): boolean {
    return this.#gaps.some(({ from, to }) => sequence >= from && sequence < to);
  }
}

/** The fields of an RTP header. The caller reuses the object. */
export interface RtpHeader {
  ssrc: number;
  sequence: number;
  timestamp: number;
  /** The marker bit. */
  isLast: boolean;
}
