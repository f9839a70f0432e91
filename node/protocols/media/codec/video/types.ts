// Types for generating WebRTC video without an encoder: a still image, padded to any size, in each codec's RTP payload
// format. Writing is stateless, so a packet can be regenerated for retransmission instead of being stored. Reading
// inspects only the first bytes of a payload, and works for any sender.

export type RtcVideoCodec = 'VP8' | 'VP9' | 'H264' | 'AV1';
/** The aspect ratio is 16:9. */
export type FrameHeight = 180 | 360 | 720 | 1080;

/** Stays below 1,280 bytes on the wire with the RTP header, extensions, an RTX sequence number, SRTP and TURN. */
export const VIDEO_PAYLOAD_BYTES = 1_130;

export interface VideoFrameInfo {
  readonly height: FrameHeight;
  /** Target size of all its payloads. The result is larger if the codec needs more. */
  readonly bytes: number;
  /** Frame counter of the stream. Each format truncates it to its field width. */
  readonly number: number;
  /** Frames since the last keyframe, or 0 for a keyframe. */
  readonly sinceKey: number;
  /** Uses three temporal layers (L1T3), in the order 0, 2, 1, 2 by `sinceKey` modulo 4. Otherwise all frames are in layer 0. */
  readonly isLayered: boolean;
  /** Counter of layer 0 frames (TL0PICIDX). */
  readonly baseNumber: number;
}

/** Receives a keyframe's width, so that no object is created for each packet. */
export interface PictureWidth {
  width: number;
}

export interface VideoPayloadFormat {
  /** Format parameters for an offer (a=fmtp). */
  readonly fmtp?: string;
  packetCount(frame: VideoFrameInfo): number;
  /** Writes the payload of packet `index` at offset `at`, and returns the end offset. */
  write(frame: VideoFrameInfo, index: number, into: Uint8Array, at: number): number;
  /**
   * Inspects the payload in bytes[start, end). Returns -1 unless it starts a keyframe, and otherwise the frame's height
   * (of the highest spatial layer), or 0 if that is unspecified. With a height, it sets `size.width`. Never throws.
   */
  keyHeight(bytes: Uint8Array, start: number, end: number, size?: PictureWidth): number;
  /** Returns `CONTINUES` if the payload needs the packet before it, plus `IS_CONTINUED` if it needs the next. `isLast` is the marker bit. */
  fragmentOf?(bytes: Uint8Array, start: number, isLast: boolean): number;
}

export const CONTINUES = 1;
export const IS_CONTINUED = 2;

/** What a peer has signaled about the video that it receives. An absent value is no limit. */
export interface ReceiverLimits {
  /** H.264 packetization-mode 0. */
  readonly isSingleNalUnit?: boolean | undefined;
  /** The H.264 profile_idc. */
  readonly profile?: number | undefined;
  /** The largest picture, in macroblocks of 16x16 pixels. */
  readonly macroblocksMax?: number | undefined;
}

/** The rates that a peer has signaled. Many peers accept more, so exceeding one is counted but does not fail a call. */
export interface RateLimits {
  readonly bitsPerSecondMax?: number | undefined;
  readonly framesPerSecondMax?: number | undefined;
  readonly macroblocksPerSecondMax?: number | undefined;
}
