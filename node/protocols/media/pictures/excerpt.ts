// Records a few seconds of a received video, beginning with a keyframe. Only the frames before the first missing packet
// are kept, so that packet loss is never mistaken for a stream that does not decode.

import { DEPACKETIZERS, type DecodableCodec } from '../codec/video/depacketize.ts';
import { RECEIVED_VIDEO_FORMATS } from '../codec/video/formats.ts';

export interface ExcerptLimits {
  readonly lengthMs: number;
  /** The intact frames must cover this time. */
  readonly spanMsMin: number;
  readonly packetsMax: number;
  readonly framesMax: number;
}

/** Less than a second cannot tell a still picture from a calm one. The packets are about 4 MB, which is one second at 30 Mbit/s. */
const PICTURE_CHECK_LIMITS: ExcerptLimits = { lengthMs: 2_000, spanMsMin: 1_000, packetsMax: 3_500, framesMax: 130 };
const TICKS_PER_MS = 90;

export interface TimedFrame {
  readonly data: Uint8Array;
  /** When its first packet arrived. */
  readonly arrivalMs: number;
}

interface Packet {
  readonly atMs: number;
  readonly timestamp: number;
  readonly payload: Uint8Array;
}

export class Excerpt {
  readonly codec: DecodableCodec;
  /** By 16-bit sequence number. */
  readonly #packets = new Map<number, Packet>();
  readonly #limits: ExcerptLimits;
  #firstSequence = 0;
  #keyframeMs: number | null = null;

  constructor(codec: DecodableCodec, limits = PICTURE_CHECK_LIMITS) {
    this.#limits = limits;
    this.codec = codec;
  }

  get hasKeyframe(): boolean {
    return this.#keyframeMs !== null;
  }

  /** Copies a payload, which is empty for padding. Returns true when the excerpt is complete. */
  add(sequence: number, timestamp: number, payload: Uint8Array, atMs: number): boolean {
    const { lengthMs, packetsMax } = this.#limits;
    if (this.#keyframeMs === null) {
      // Parameter sets can precede the packet by which a keyframe is recognized, so the current frame is kept.
      if (this.#packets.get(this.#firstSequence)?.timestamp !== timestamp || this.#packets.size >= packetsMax) {
        this.#packets.clear();
        this.#firstSequence = sequence & 0xffff;
      }
      if (payload.length > 0 && (RECEIVED_VIDEO_FORMATS[this.codec]?.keyHeight(payload, 0, payload.length) ?? -1) >= 0)
        this.#keyframeMs = atMs;
    }
    this.#packets.set(sequence & 0xffff, { atMs, timestamp, payload: Buffer.from(payload) });
    return this.#keyframeMs !== null && (atMs - this.#keyframeMs >= lengthMs || this.#packets.size >= packetsMax);
  }

  /** Returns the encoded frames, or null if too few arrived intact. */
  frames(): Uint8Array[] | null {
    return this.timedFrames()?.map(({ data }) => data) ?? null;
  }

  timedFrames(): TimedFrame[] | null {
    const { framesMax, spanMsMin } = this.#limits;
    const pictures: { timestamp: number; arrivalMs: number; payloads: Uint8Array[] }[] = [];
    for (let offset = 0; pictures.length <= framesMax; offset++) {
      const packet = this.#packets.get((this.#firstSequence + offset) & 0xffff);
      if (packet === undefined) break;
      if (packet.payload.length === 0) continue;
      if (packet.timestamp !== pictures.at(-1)?.timestamp)
        pictures.push({ timestamp: packet.timestamp, arrivalMs: packet.atMs, payloads: [] });
      pictures.at(-1)?.payloads.push(packet.payload);
    }
    // The last picture may be incomplete.
    const endTimestamp = pictures.pop()?.timestamp ?? 0;
    const spanTicks = (endTimestamp - (pictures[0]?.timestamp ?? endTimestamp)) | 0;
    if (spanTicks < spanMsMin * TICKS_PER_MS) return null;
    return pictures.flatMap(({ payloads, arrivalMs }) => DEPACKETIZERS[this.codec](payloads).map((data) => ({ data, arrivalMs })));
  }
}
