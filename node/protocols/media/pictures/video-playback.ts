// Models what a viewer would see of one video, without a jitter buffer. A frame is displayable if it and all frames
// back to a keyframe are complete. Packets after a gap wait for its repair, and an unrepaired gap blocks the video
// until the next keyframe. As in W3C's `freezeCount`, a freeze is a frame interval at least three times the expected
// one, and at least 150 ms longer.

import { FLOAT_ZERO } from '../float-zero.ts';

const TICKS_PER_MS = 90;
const FREEZE_MS_MIN = 150;
/** An ongoing freeze counts only after this long, because the publisher may have left and the notification may still be in flight. */
export const ONGOING_FREEZE_MS_MIN = 1_000;
const BUFFERED_PACKETS_MAX = 2_000;
/** How long a receiver waits for a missing packet that it cannot request. */
export const REORDER_MS = 200;
export const KEY_REQUEST_INTERVAL_MS = 500;
/** LiveKit ends a video with black keyframes of 8 or 2 lines, which do not reflect its resolution. */
export const BLANK_HEIGHT_MAX = 16;

/** Sentinel values for a keyframe's height. */
export const NOT_KEY_FRAME = -1;
export const NO_PAYLOAD = -2;

export interface VideoPlaybackListener {
  firstFrame(atMs: number): void;
  frame(timestamp: number, isKey: boolean): void;
  freeze(durationMs: number): void;
  isAwaited(sequence: number): boolean;
}

export interface PlaybackStats {
  readonly spanMs: number;
  readonly frames: number;
  /** For portrait video, the mean width. */
  readonly meanHeight: number;
  readonly frozenMs: number;
}

export class VideoPlayback {
  /** Height from the last keyframe that specified one. */
  height = 0;
  /** The picture's shorter side relative to its height, which is below 1 for portrait video. */
  shortSideRatio = 1;
  needsKeyFrame = true;
  readonly #listener: VideoPlaybackListener;
  /** False only if `#buffered` is empty, which saves most packets from fetching it from memory. */
  #hasBuffered = false;
  readonly #buffered = new Map<number, { readonly timestamp: number; readonly isLast: boolean; readonly keyHeight: number }>();
  /** Sequence number of the next packet to decode. */
  #nextSequence = -1;
  #timestamp = 0;
  #isInFrame = false;
  #isInKeyFrame = false;
  #packetMs = Number.NaN;
  /** NaN before the first frame. `#frameIntervalMs` is NaN before the second. */
  #shownMs = Number.NaN;
  #shownTimestamp = 0;
  #frameIntervalMs = Number.NaN;
  #spanStartMs = 0;
  #frames = 0;
  #heightSum = 0;
  #frozenMs = FLOAT_ZERO;
  #frozenUntilMs = FLOAT_ZERO;
  /** Frozen time that `takeStats` has already returned. */
  #earlierFrozenMs = FLOAT_ZERO;

  constructor(listener: VideoPlaybackListener) {
    this.#listener = listener;
  }

  get hasShownFrame(): boolean {
    return !Number.isNaN(this.#shownMs);
  }

  /**
   * Accepts each packet once, in any order. Returns the time since the previous one if the video was undecodable in it, because
   * it waited for a keyframe or a repair, and otherwise 0. Unlike a freeze, that is never caused by a late sender.
   */
  onPacket(sequence: number, timestamp: number, isLast: boolean, keyHeight: number, atMs: number): number {
    if (sequence < this.#nextSequence) return 0;
    const pauseMs = atMs - this.#packetMs;
    this.#packetMs = atMs;
    const isUndecodable = (this.needsKeyFrame || this.#hasBuffered) && pauseMs > 0;
    if (sequence === this.#nextSequence) this.#decode(timestamp, isLast, keyHeight, atMs);
    else {
      // A keyframe does not depend on earlier packets, except for its own first packets.
      const isNewKey = keyHeight >= 0 && (timestamp !== this.#timestamp || this.needsKeyFrame);
      if (isNewKey || this.#buffered.size >= BUFFERED_PACKETS_MAX) this.#skipTo(sequence);
      this.#buffered.set(sequence, { timestamp, isLast, keyHeight });
      this.#hasBuffered = true;
    }
    this.drain(atMs);
    return isUndecodable ? Math.min(pauseMs, ONGOING_FREEZE_MS_MIN) : 0;
  }

  /** Decodes held packets up to the next awaited one. Must be called after giving up on a packet. */
  drain(atMs: number): void {
    while (this.#hasBuffered) {
      const packet = this.#buffered.get(this.#nextSequence);
      if (packet !== undefined) {
        this.#buffered.delete(this.#nextSequence);
        this.#decode(packet.timestamp, packet.isLast, packet.keyHeight, atMs);
      } else if (this.#buffered.size === 0) this.#hasBuffered = false;
      else if (this.#listener.isAwaited(this.#nextSequence)) return;
      else this.#skipTo(Math.min(...this.#buffered.keys()));
    }
  }

  /** Leaves a pause that has just ended out of the statistics. */
  skipPause(pauseMs: number): void {
    this.#shownMs += pauseMs;
    this.#spanStartMs += pauseMs;
  }

  /** The frame in progress lacks a part, although no sequence number is missing. */
  discardFrame(): void {
    this.#isInFrame = false;
    this.needsKeyFrame = true;
  }

  /** Restarts for a new SSRC. */
  restart(): void {
    this.#buffered.clear();
    this.#packetMs = Number.NaN;
    this.#skipTo(-1);
  }

  #skipTo(sequence: number): void {
    for (const each of this.#buffered.keys()) if (each < sequence) this.#buffered.delete(each);
    this.#nextSequence = sequence;
    this.discardFrame();
  }

  #decode(timestamp: number, isLast: boolean, keyHeight: number, atMs: number): void {
    this.#nextSequence++;
    if (keyHeight === NO_PAYLOAD) return;
    // A server that drops upper layers may drop the marker bit with them.
    if (this.#isInFrame && timestamp !== this.#timestamp) this.#show(atMs);
    if (keyHeight >= 0) [this.needsKeyFrame, this.#isInKeyFrame] = [false, true];
    if (keyHeight > (this.height === 0 ? 0 : BLANK_HEIGHT_MAX)) this.height = keyHeight;
    this.#timestamp = timestamp;
    this.#isInFrame = !isLast;
    if (isLast) this.#show(atMs);
  }

  #show(atMs: number): void {
    if (this.needsKeyFrame) return;
    this.#listener.frame(this.#timestamp, this.#isInKeyFrame);
    this.#isInKeyFrame = false;
    if (this.hasShownFrame) {
      const stepMs = ((this.#timestamp - this.#shownTimestamp) | 0) / TICKS_PER_MS;
      if (stepMs === 0) return;
      this.#frames++;
      this.#heightSum += this.height * this.shortSideRatio;
      if (Number.isNaN(this.#frameIntervalMs)) this.#frameIntervalMs = Math.min(Math.abs(stepMs), ONGOING_FREEZE_MS_MIN);
      if (this.#maybeFreeze(atMs, 0)) this.#listener.freeze(atMs - this.#shownMs);
      // One long interval barely changes the expected interval, but a lower frame rate does within a few frames.
      this.#frameIntervalMs += (Math.min(Math.abs(stepMs), this.#freezeThresholdMs()) - this.#frameIntervalMs) / 8;
    } else {
      this.#spanStartMs = atMs;
      this.#listener.firstFrame(atMs);
    }
    this.#shownMs = atMs;
    this.#shownTimestamp = this.#timestamp;
  }

  #freezeThresholdMs(): number {
    return Number.isNaN(this.#frameIntervalMs)
      ? ONGOING_FREEZE_MS_MIN
      : Math.max(3 * this.#frameIntervalMs, this.#frameIntervalMs + FREEZE_MS_MIN);
  }

  #maybeFreeze(atMs: number, minMs: number): boolean {
    if (atMs - this.#shownMs < Math.max(minMs, this.#freezeThresholdMs())) return false;
    this.#frozenMs += Math.max(0, atMs - Math.max(this.#shownMs, this.#frozenUntilMs));
    this.#frozenUntilMs = atMs;
    return true;
  }

  /** Returns all frozen time since the first frame, including an ongoing freeze. */
  totalFrozenMs(nowMs: number): number {
    const isFrozen = nowMs - this.#shownMs >= Math.max(ONGOING_FREEZE_MS_MIN, this.#freezeThresholdMs());
    return this.#earlierFrozenMs + this.#frozenMs + (isFrozen ? nowMs - Math.max(this.#shownMs, this.#frozenUntilMs) : 0);
  }

  /**
   * Returns the statistics since the last call, or null if no frame was ever shown. With `isEnd`, an ongoing freeze is
   * reported with its duration so far.
   */
  takeStats(nowMs: number, isEnd: boolean): PlaybackStats | null {
    if (!this.hasShownFrame) return null;
    const isFrozen = this.#maybeFreeze(nowMs, ONGOING_FREEZE_MS_MIN);
    if (isFrozen && isEnd) this.#listener.freeze(nowMs - this.#shownMs);
    // The time after the last frame belongs to the next interval, which can determine whether it was a freeze.
    const untilMs = Math.max(this.#spanStartMs, isFrozen ? nowMs : this.#shownMs);
    const meanHeight = this.#heightSum / Math.max(1, this.#frames);
    const stats = { spanMs: untilMs - this.#spanStartMs, frames: this.#frames, meanHeight, frozenMs: this.#frozenMs };
    this.#spanStartMs = untilMs;
    this.#frames = 0;
    this.#heightSum = 0;
    this.#earlierFrozenMs += this.#frozenMs;
    this.#frozenMs = 0;
    return stats;
  }
}
