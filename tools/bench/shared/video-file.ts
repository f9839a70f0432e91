// Writes encoded frames as a file that ffmpeg reads: Annex B for H.264, and IVF at 30 frames per second for the others.

import type { ClipVideoCodec } from '../../../node/protocols/media/clip/types.ts';

const FOURCC = { VP8: 'VP80', VP9: 'VP90', AV1: 'AV01' } as const;
const TEMPORAL_DELIMITER = Buffer.of(0x12, 0);

export function videoFileOf(codec: ClipVideoCodec, frames: readonly Uint8Array[]): Buffer {
  if (codec === 'H264') return Buffer.concat(frames);
  const header = Buffer.alloc(32);
  header.write(`DKIF\0\0\x20\0${FOURCC[codec]}`, 'latin1');
  header.writeUInt32LE(30, 16);
  header.writeUInt32LE(1, 20);
  const records = frames.flatMap((frame, index) => {
    const data = codec === 'AV1' ? Buffer.concat([TEMPORAL_DELIMITER, frame]) : frame;
    const frameHeader = Buffer.alloc(12);
    frameHeader.writeUInt32LE(data.length);
    frameHeader.writeUInt32LE(index, 4);
    return [frameHeader, data];
  });
  return Buffer.concat([header, ...records]);
}
