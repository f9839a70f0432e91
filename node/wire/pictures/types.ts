// Video for WebRTC without an encoder: a still picture, filled up to any size, in the RTP payloads of each codec. Writing
// has no state, so a packet that is asked for again is written again and need not be kept. Reading looks at the payload's
// first bytes only, and takes anybody's.

export type VideoCodec = 'VP8' | 'VP9' | 'H264' | 'AV1';
/** Pictures are 16 to 9. */
export type PictureHeight = 180 | 360 | 720 | 1080;

/** With RTP's header, extensions, a retransmission's number, SRTP and TURN still below 1,280 bytes on the wire. */
export const PICTURE_PAYLOAD_BYTES = 1_130;

export interface Picture {
  readonly height: PictureHeight;
  /** Wanted of all its payloads together; it gets more where the codec needs more. */
  readonly bytes: number;
  /** Counts the pictures of its stream; formats take it modulo what they have room for. */
  readonly number: number;
  /** 0: a key frame. */
  readonly sinceKey: number;
  /** Three temporal layers (L1T3): by `sinceKey` modulo 4 a picture is of layer 0, 2, 1, 2. Else all are of layer 0. */
  readonly isLayered: boolean;
  /** Counts the pictures of layer 0 (TL0PICIDX). */
  readonly baseNumber: number;
}

export interface PictureFormat {
  /** Format parameters that an offer names (a=fmtp). */
  readonly fmtp?: string;
  packetCount(picture: Picture): number;
  /** Writes the payload of packet `index` at `at`, over whatever is there, and returns its end. */
  write(picture: Picture, index: number, into: Uint8Array, at: number): number;
  /**
   * Of the payload in bytes[start, end): -1 unless a key frame begins with it; else the height of its picture (of the
   * highest spatial layer), or 0 where it does not say. Never throws.
   */
  keyHeight(bytes: Uint8Array, start: number, end: number): number;
}
