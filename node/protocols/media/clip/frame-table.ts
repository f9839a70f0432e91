// The derived file of a clip: the length of a JSON header, the header (ClipInfo), one row for each frame, and the frames'
// bytes. Reading it copies nothing, so a worker holds each clip once.

import { bufferOf } from '../../../base/byte-source.ts';
import { CLIP_CLOCK_HZ, type Clip, type ClipFrame, type ClipInfo, kindOfCodec } from './types.ts';

const LENGTH_BYTES = 4;
/** The timestamp, and the size with KEY_FLAG. */
const ROW_BYTES = 8;
const KEY_FLAG = 0x8000_0000;

export type ClipContent = Pick<Clip, 'codec' | 'width' | 'height' | 'cycleTicks' | 'profileLevelId' | 'frames'>;

/** Adds the figures that follow from the frames. */
export function clipOf(content: ClipContent): Clip {
  const { codec, frames, cycleTicks } = content;
  const clockRateHz = CLIP_CLOCK_HZ[kindOfCodec(codec)];
  const seconds = cycleTicks / clockRateHz;
  const keyTicks = frames.filter(({ isKey }) => isKey).map(({ ticks }) => ticks);
  const keyTicksMax = keyTicks.reduce((longest, ticks, index) => Math.max(longest, (keyTicks[index + 1] ?? cycleTicks) - ticks), 0);
  return {
    ...content,
    clockRateHz,
    frameCount: frames.length,
    framesPerSecond: Math.round((100 * frames.length) / seconds) / 100,
    rateBps: Math.round((8 * frames.reduce((sum, { data }) => sum + data.length, 0)) / seconds),
    frameBytesMax: frames.reduce((largest, { data }) => Math.max(largest, data.length), 0),
    keyIntervalMsMax: Math.round((1000 * keyTicksMax) / clockRateHz),
  };
}

export function encodeClip({ frames, ...info }: Clip): Uint8Array {
  const header = Buffer.from(JSON.stringify(info));
  const table = Buffer.alloc(LENGTH_BYTES + header.length + ROW_BYTES * frames.length);
  let at = table.writeUInt32BE(header.length);
  at += header.copy(table, at);
  for (const { data, isKey, ticks } of frames)
    at = table.writeUInt32BE(data.length + (isKey ? KEY_FLAG : 0), table.writeUInt32BE(ticks, at));
  return Buffer.concat([table, ...frames.map(({ data }) => data)]);
}

const headerEndOf = (bytes: Buffer): number => LENGTH_BYTES + bytes.readUInt32BE(0);

export function decodeClipInfo(encoded: Uint8Array): ClipInfo {
  const bytes = bufferOf(encoded);
  return JSON.parse(bytes.toString('utf8', LENGTH_BYTES, headerEndOf(bytes)));
}

/** The frames are views of `encoded`. */
export function decodeClip(encoded: Uint8Array): Clip {
  const bytes = bufferOf(encoded);
  const info = decodeClipInfo(bytes);
  const tableAt = headerEndOf(bytes);
  let end = tableAt + ROW_BYTES * info.frameCount;
  const frames = Array.from({ length: info.frameCount }, (_, index): ClipFrame => {
    const size = bytes.readUInt32BE(tableAt + ROW_BYTES * index + 4);
    const start = end;
    end += size % KEY_FLAG;
    return { data: bytes.subarray(start, end), isKey: size >= KEY_FLAG, ticks: bytes.readUInt32BE(tableAt + ROW_BYTES * index) };
  });
  return { ...info, frames };
}
