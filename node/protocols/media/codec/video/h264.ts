// Packetizes the still image as H.264 (RFC 6184, packetization-mode 1), padded with filler NAL units as by a
// constant-bitrate encoder. A keyframe is a STAP-A of the parameter sets, its slice in FU-A fragments, and then
// fillers. Any other frame is a STAP-A of its slice and a filler, followed by fillers of the same size. As in SFUs, a
// keyframe is detected by its SPS.

import { keySlice, PICTURE_PARAMETERS, repeatSlice, SLICE_CYCLE, sequenceHeight, sequenceParameters } from './h264-units.ts';
import { aggregate, fragments } from './packetize-h264.ts';
import { byHeight, copyBytes } from './payload-helpers.ts';
import {
  CONTINUES,
  type FrameHeight,
  IS_CONTINUED,
  type PictureWidth,
  VIDEO_PAYLOAD_BYTES,
  type VideoFrameInfo,
  type VideoPayloadFormat,
} from './types.ts';

const NAL_TYPE_MASK = 0x1f;
const SPS = 7;
const FILLER = 12;
const STAP_A = 24;
const FU_A = 28;
const FU_START = 0x80;
const FU_END = 0x40;
const LENGTH_BYTES = 2;
const FILLER_BYTES_MIN = 3;

/** A frame without its fillers. */
interface Content {
  /** Payloads that are sent unchanged, and their total size. */
  readonly payloads: readonly Uint8Array[];
  readonly payloadBytes: number;
  /** A partial STAP-A that the first filler completes. */
  readonly partial: Uint8Array | null;
}

function keyContent(height: FrameHeight, parity: number): Content {
  const payloads = [
    aggregate([sequenceParameters(height), PICTURE_PARAMETERS]),
    ...fragments(keySlice(height, parity), VIDEO_PAYLOAD_BYTES),
  ];
  return { payloads, payloadBytes: payloads.reduce((sum, payload) => sum + payload.length, 0), partial: null };
}

/** Built on first use, because most processes never send H.264. */
const cache = byHeight((): Record<'key' | 'plain' | 'layered', Content[]> => ({ key: [], plain: [], layered: [] }));

function contentOf({ height, number, sinceKey, isLayered }: VideoFrameInfo): Content {
  const { key, plain, layered } = cache[height];
  if (sinceKey === 0) {
    key[number & 1] ??= keyContent(height, number & 1);
    return key[number & 1] as Content;
  }
  const cycle = isLayered ? layered : plain;
  const positionFlags = sinceKey % SLICE_CYCLE;
  cycle[positionFlags] ??= { payloads: [], payloadBytes: 0, partial: aggregate([repeatSlice(height, positionFlags, isLayered ? 4 : 1)]) };
  return cycle[positionFlags];
}

/** Returns the total size of the payloads that contain filler. */
function fillerPayloadBytes(frame: VideoFrameInfo, { payloadBytes, partial }: Content): number {
  return Math.max(Math.ceil(frame.bytes) - payloadBytes, FILLER_BYTES_MIN + (partial === null ? 0 : partial.length + LENGTH_BYTES));
}

function packetCount(frame: VideoFrameInfo): number {
  const content = contentOf(frame);
  return content.payloads.length + Math.ceil(fillerPayloadBytes(frame, content) / VIDEO_PAYLOAD_BYTES);
}

function write(frame: VideoFrameInfo, index: number, into: Uint8Array, at: number): number {
  const content = contentOf(frame);
  const { payloads, partial } = content;
  if (index < payloads.length) {
    const payload = payloads[index] as Uint8Array;
    into.set(payload, at);
    return at + payload.length;
  }
  const bytes = fillerPayloadBytes(frame, content);
  const partBytes = Math.ceil(bytes / Math.ceil(bytes / VIDEO_PAYLOAD_BYTES));
  const end = at + Math.max(FILLER_BYTES_MIN, Math.min(partBytes, bytes - (index - payloads.length) * partBytes));
  let filler = at;
  if (index === 0 && partial !== null) {
    filler = copyBytes(partial, 0, partial.length, into, at) + LENGTH_BYTES;
    into[filler - 2] = (end - filler) >> 8;
    into[filler - 1] = end - filler;
  }
  into[filler] = FILLER;
  into.fill(0xff, filler + 1, end - 1);
  into[end - 1] = 0x80;
  return end;
}

function unitHeight(bytes: Uint8Array, start: number, end: number, size?: PictureWidth): number {
  return start < end && ((bytes[start] as number) & NAL_TYPE_MASK) === SPS ? sequenceHeight(bytes.subarray(start + 1, end), size) : -1;
}

function keyHeight(bytes: Uint8Array, start: number, end: number, size?: PictureWidth): number {
  const type = (bytes[start] as number) & NAL_TYPE_MASK;
  if (type === FU_A) return (bytes[start + 1] as number) & FU_START ? unitHeight(bytes, start + 1, end, size) : -1;
  if (type !== STAP_A) return unitHeight(bytes, start, end, size);
  for (let at = start + 1 + LENGTH_BYTES; at < end;) {
    const until = at + (((bytes[at - 2] as number) << 8) | (bytes[at - 1] as number));
    const height = unitHeight(bytes, at, Math.min(until, end), size);
    if (height >= 0) return height;
    at = until + LENGTH_BYTES;
  }
  return -1;
}

function fragmentOf(bytes: Uint8Array, start: number): number {
  if (((bytes[start] as number) & NAL_TYPE_MASK) !== FU_A) return 0;
  const header = bytes[start + 1] as number;
  return (header & FU_START ? 0 : CONTINUES) | (header & FU_END ? 0 : IS_CONTINUED);
}

export const h264: VideoPayloadFormat = {
  fmtp: 'level-asymmetry-allowed=1;packetization-mode=1;profile-level-id=42e01f',
  packetCount,
  write,
  keyHeight,
  fragmentOf,
};
