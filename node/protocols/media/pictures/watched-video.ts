// One received video of a member of a verified meeting. The packet path notes here what arrives and which frames can be
// decoded, and the member's viewer reads it. A sender is seen only in a stamped frame that is shown. Times are those of the clock.

import { FLOAT_ZERO } from '../float-zero.ts';
import { NO_DELAY, type SendStamps } from '../send-stamp.ts';
import type { Excerpt } from './excerpt.ts';

/** Called at the first packet of a video. The caller must close the result. */
export type WatchVideo = (codecName: string, requestKeyframe: () => void) => WatchedVideo;

/** Enough stamps for the frames that wait for a retransmission. */
const WAITING_STAMPS_MAX = 4;

export class WatchedVideo {
  readonly codec: string;
  readonly requestKeyframe: () => void;
  lastPacketMs = Number.NEGATIVE_INFINITY;
  /** Both describe the last stamp that arrived, whether or not its frame was shown. */
  lastStampMs = Number.NEGATIVE_INFINITY;
  lastSender: number | null = null;
  /** What the playback model has reported since the last `takeSenders`. */
  undecodableMs = FLOAT_ZERO;
  isClosed = false;
  /** While it is set, `record` needs every packet. It is cleared when it is complete. */
  excerpt: Excerpt | null = null;
  readonly #waiting: { readonly timestamp: number; readonly sender: number; readonly delayMs: number }[] = [];
  /** The sender of the frames since the last keyframe. Null until one of them has had a stamp. */
  #decodedSender: number | null = null;
  #delaysMs = new Map<number, number>();

  constructor(codecName: string, requestKeyframe: () => void) {
    this.codec = codecName.toUpperCase();
    this.requestKeyframe = requestKeyframe;
  }

  /** Takes the payload in bytes[start, end), which need not have a stamp, before the playback model does. */
  readStamp(stamps: SendStamps, bytes: Uint8Array, start: number, end: number, timestamp: number, atMs: number): void {
    this.lastPacketMs = atMs;
    const delayMs = stamps.delayMs(bytes, start, end, atMs);
    const sender = delayMs === NO_DELAY ? null : stamps.senderOf(bytes, end);
    if (sender === null) return;
    this.lastStampMs = atMs;
    this.lastSender = sender;
    if (this.#waiting.push({ timestamp, sender, delayMs }) > WAITING_STAMPS_MAX) this.#waiting.shift();
  }

  /** The frame with this RTP timestamp is complete, and so are all frames since the last keyframe. */
  showFrame(timestamp: number, isKey: boolean): void {
    if (isKey) this.#decodedSender = null;
    if (this.#waiting.length === 0) return;
    const index = this.#waiting.findIndex((stamp) => stamp.timestamp === timestamp);
    const stamp = this.#waiting.splice(0, index + 1).at(-1);
    if (stamp === undefined) return;
    // A bridge that switches senders without a keyframe loses no packet, but the new frames refer to pictures that never came.
    this.#decodedSender ??= stamp.sender;
    if (stamp.sender === this.#decodedSender) this.#delaysMs.set(stamp.sender, stamp.delayMs);
  }

  /** Returns the senders that were seen since the last call, each with its latest delay, or none if too much was undecodable. */
  takeSenders(undecodableMsMax: number): ReadonlyMap<number, number> {
    const delaysMs = this.#delaysMs;
    if (this.undecodableMs > undecodableMsMax) delaysMs.clear();
    this.#delaysMs = new Map();
    this.undecodableMs = 0;
    return delaysMs;
  }

  record(sequence: number, timestamp: number, payload: Uint8Array, atMs: number): void {
    if (this.excerpt?.add(sequence, timestamp, payload, atMs)) this.excerpt = null;
  }

  close(): void {
    this.isClosed = true;
  }
}
