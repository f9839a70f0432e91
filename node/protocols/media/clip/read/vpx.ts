// Reads the frame headers of VP8 (RFC 6386, 9.1) and VP9 (section 6.2 and Annex B of its specification).

import { bufferOf } from '../../../../base/byte-source.ts';
import { ok } from '../../../../base/errors.ts';
import { BitReader } from '../../codec/video/bits.ts';
import { damaged, type FrameReader, NOT_8_BIT_420, type PictureFormat } from './track.ts';

const VP8_START_CODE = 0x9d012a;
const VP8_SIZE_MASK = 0x3fff;
const BAD_VP8_FRAME = damaged('has a damaged VP8 frame');

export const readVp8Frame: FrameReader = (packet) => {
  const data = bufferOf(packet);
  if (data.length < 3) return BAD_VP8_FRAME;
  const tag = data.readUIntLE(0, 3);
  const isKey = (tag & 1) === 0;
  const firstPartitionEnd = (isKey ? 10 : 3) + (tag >> 5);
  if (firstPartitionEnd > data.length || (isKey && data.readUIntBE(3, 3) !== VP8_START_CODE)) return BAD_VP8_FRAME;
  if (!isKey) return ok({ data });
  return ok({ data, key: { width: data.readUInt16LE(6) & VP8_SIZE_MASK, height: data.readUInt16LE(8) & VP8_SIZE_MASK } });
};

const VP9_FRAME_MARKER = 2;
const VP9_SYNC_CODE = 0x498342;
const SUPERFRAME_MARKER = 0xc0;
const SUPERFRAME_FRAMES_MAX = 8;
const BAD_VP9_FRAME = damaged('has a damaged VP9 frame');

/** Returns the frames of a superframe, or the packet itself if it has no index. Returns null if the index is wrong. */
function splitSuperframe(packet: Buffer): Buffer[] | null {
  const marker = packet.at(-1) ?? 0;
  const sizeBytes = ((marker >> 3) & 3) + 1;
  const indexAt = packet.length - 2 - sizeBytes * ((marker & 7) + 1);
  if ((marker & 0xe0) !== SUPERFRAME_MARKER || packet[indexAt] !== marker) return [packet];
  const frames: Buffer[] = [];
  for (let sizeAt = indexAt + 1, start = 0; sizeAt < packet.length - 1; sizeAt += sizeBytes) {
    const end = start + packet.readUIntLE(sizeAt, sizeBytes);
    if (end > indexAt) return null;
    frames.push(packet.subarray(start, end));
    start = end;
  }
  return frames;
}

function joinSuperframe(frames: readonly Buffer[]): Buffer {
  const index = Buffer.alloc(2 + 4 * frames.length, SUPERFRAME_MARKER | (3 << 3) | (frames.length - 1));
  for (const [position, { length }] of frames.entries()) index.writeUInt32LE(length, 1 + 4 * position);
  return Buffer.concat([...frames, index]);
}

/** Containers may store a hidden frame as a packet of its own. It joins the next shown frame, whose timestamp it needs. */
export function createVp9Reader(): FrameReader {
  let pending: Buffer[] = [];
  let key: PictureFormat | undefined;
  return (packet) => {
    const frames = splitSuperframe(bufferOf(packet));
    if (frames === null || pending.length + frames.length > SUPERFRAME_FRAMES_MAX) return BAD_VP9_FRAME;
    let isShown = false;
    for (const frame of frames) {
      const reader = new BitReader(frame);
      if (reader.bits(2) !== VP9_FRAME_MARKER) return BAD_VP9_FRAME;
      if (reader.bits(2) !== 0) return NOT_8_BIT_420;
      const showsExisting = reader.flag();
      const isKey = !showsExisting && !reader.flag();
      isShown = showsExisting || reader.flag();
      if (pending.push(frame) > 1 || !isKey) continue;
      reader.skip(1); // error_resilient_mode
      if (reader.bits(24) !== VP9_SYNC_CODE) return BAD_VP9_FRAME;
      reader.skip(4); // color_space, color_range
      key = { width: reader.bits(16) + 1, height: reader.bits(16) + 1 };
      if (reader.isOverrun) return BAD_VP9_FRAME;
    }
    if (!isShown) return ok(null);
    const frame = { data: pending.length === frames.length ? packet : joinSuperframe(pending), key };
    pending = [];
    key = undefined;
    return ok(frame);
  };
}
