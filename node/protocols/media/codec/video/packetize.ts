// Splits encoded video frames into RTP payloads: H.264 (packetize-h264.ts), VP8 (RFC 7741), VP9 (RFC 9628) and AV1
// (packetize-av1.ts). A group packetizes its frames once, and all of its senders share the payloads. The last payload of
// a frame is sent with the marker bit.

import { av1Payloads } from './packetize-av1.ts';
import { annexBUnits, h264Payloads } from './packetize-h264.ts';
import { splitEvenly } from './payload-helpers.ts';
import type { RtcVideoCodec } from './types.ts';

export interface PayloadOptions {
  readonly codec: RtcVideoCodec;
  readonly width: number;
  readonly height: number;
  /** At least 64. */
  readonly payloadBytesMax: number;
  /**
   * VP8 and VP9 only: the descriptors get a picture ID, a temporal layer and a TL0PICIDX, which SFUs need in order to
   * switch between layers. The sender must then call `writePictureNumber` on its copy of each payload.
   */
  readonly hasPictureId: boolean;
  /** VP9 gets the picture ID alone. ffmpeg misreads the layer fields, which it takes from an early draft of RFC 9628. */
  readonly omitsLayers?: boolean;
}

/** H.264 frames are in Annex B format, and AV1 frames are temporal units. */
export interface EncodedFrame {
  readonly data: Uint8Array;
  readonly isKey: boolean;
}

/** Returns the payloads of one frame. H.264 uses packetization-mode 1. */
export function packetizeFrame(frame: EncodedFrame, options: PayloadOptions): Uint8Array[] {
  const { codec, payloadBytesMax } = options;
  if (codec === 'H264') return h264Payloads([...annexBUnits(frame.data)], payloadBytesMax);
  if (codec === 'AV1') return av1Payloads(frame.data, frame.isKey, payloadBytesMax);
  return codec === 'VP8' ? vp8Payloads(frame, options) : vp9Payloads(frame, options);
}

/**
 * Sets the picture ID and TL0PICIDX of the payload at offset `at`, which was made with `hasPictureId`. All frames are in
 * temporal layer 0, so both follow the sender's frame counter. Has no effect for H.264 and AV1.
 */
export function writePictureNumber(codec: RtcVideoCodec, frameNumber: number, into: Uint8Array, at: number): void {
  if (codec !== 'VP8' && codec !== 'VP9') return;
  const idAt = at + (codec === 'VP8' ? 2 : 1);
  into[idAt] = 0x80 | (frameNumber >> 8);
  into[idAt + 1] = frameNumber;
  if (codec === 'VP8' || ((into[at] as number) & VP9_HAS_LAYERS) !== 0) into[at + 4] = frameNumber;
}

const VP8_START = 0x10;
/** X; I, L and T; a 15-bit picture ID; TL0PICIDX; temporal layer 0. */
const VP8_NUMBERED = [0x80, 0xe0, 0x80, 0, 0, 0];
const VP8_LAYER_SYNC = 0x20;

function vp8Payloads({ data, isKey }: EncodedFrame, { payloadBytesMax, hasPictureId }: PayloadOptions): Uint8Array[] {
  const [first = 0, ...rest] = hasPictureId ? VP8_NUMBERED.with(-1, isKey ? VP8_LAYER_SYNC : 0) : [0];
  const parts = splitEvenly(data, payloadBytesMax - 1 - rest.length);
  return parts.map((part, index) => Buffer.concat([Uint8Array.of(first | (index === 0 ? VP8_START : 0), ...rest), part]));
}

// Flags of the VP9 descriptor's first byte.
const VP9_HAS_ID = 0x80;
const VP9_HAS_LAYERS = 0x20;
const VP9_PREDICTED = 0x40;
const VP9_START = 0x08;
const VP9_END = 0x04;
const VP9_HAS_STRUCTURE = 0x02;
const VP9_TOPMOST = 0x01;
/** It has 15 bits. */
const VP9_PICTURE_ID = [0x80, 0];
/** Temporal and spatial layer 0; TL0PICIDX. */
const VP9_LAYERS = [0, 0];

/** Uses non-flexible mode. A scalability structure requires picture IDs (RFC 9628, 4.2). */
function vp9Payloads({ data, isKey }: EncodedFrame, options: PayloadOptions): Uint8Array[] {
  const { width, height, payloadBytesMax, hasPictureId } = options;
  const hasLayers = hasPictureId && options.omitsLayers !== true;
  const numbers = [...(hasPictureId ? VP9_PICTURE_ID : []), ...(hasLayers ? VP9_LAYERS : [])];
  // One spatial layer with its size, and a group of one picture that refers to the previous one.
  const structure = hasLayers && isKey ? [0x18, width >> 8, width, height >> 8, height, 1, 0x04, 1] : [];
  const flags = (hasPictureId ? VP9_HAS_ID : 0) | (hasLayers ? VP9_HAS_LAYERS : 0) | (isKey ? 0 : VP9_PREDICTED) | VP9_TOPMOST;
  const startFlags = VP9_START | (structure.length > 0 ? VP9_HAS_STRUCTURE : 0);
  const parts = splitEvenly(Buffer.concat([Uint8Array.from(structure), data]), payloadBytesMax - 1 - numbers.length);
  return parts.map((part, index) => {
    const first = flags | (index === 0 ? startFlags : 0) | (index === parts.length - 1 ? VP9_END : 0);
    return Buffer.concat([Uint8Array.of(first, ...numbers), part]);
  });
}
