// The renditions with their bitrates, and the lengths of segments and parts in frames. All segments of a rendition have
// the same size, so byte ranges can be computed.

import type { SolidFrame } from './h264-frames.ts';

/** 25 frames per second. */
export const FRAME_MS = 40;

export type RenditionName = 'low' | 'mid' | 'high' | 'sound';

export interface Rendition {
  readonly name: RenditionName;
  readonly kbps: number;
  /** Null for an audio-only rendition. */
  readonly video: SolidFrame | null;
}

/** The video renditions are blue, green and red, so that a player visibly shows which one it plays. */
export const RENDITIONS: readonly Rendition[] = [
  { name: 'low', kbps: 300, video: { width: 320, height: 180, color: [80, 190, 100] } },
  { name: 'mid', kbps: 1_000, video: { width: 640, height: 360, color: [130, 80, 90] } },
  { name: 'high', kbps: 3_000, video: { width: 1280, height: 720, color: [110, 100, 200] } },
  { name: 'sound', kbps: 96, video: null },
];

export type Container = 'ts' | 'm4s';

/** Segment and part lengths, in frames. */
export interface Segmentation {
  readonly segmentFrames: number;
  /** The last part of a segment may be shorter. */
  readonly partFrames: number;
}

export const segmentationOf = (segmentMs: number, partMs: number): Segmentation => {
  const segmentFrames = Math.round(segmentMs / FRAME_MS);
  return { segmentFrames, partFrames: Math.min(segmentFrames, Math.round(partMs / FRAME_MS)) };
};

export const partsPerSegment = ({ segmentFrames, partFrames }: Segmentation): number => Math.ceil(segmentFrames / partFrames);

/** Size of an MPEG-TS packet. */
export const TS_PACKET_BYTES = 188;

/** Returns the size of a segment's first `frames` frames, rounded down to whole packets. */
export const bytesUntil = ({ kbps }: Rendition, frames: number): number =>
  Math.floor((kbps * frames * FRAME_MS) / 8 / TS_PACKET_BYTES) * TS_PACKET_BYTES;

/**
 * Returns the number of the first audio frame that starts at or after this video frame. An audio frame is 1,024 samples
 * at 48 kHz, or 64/3 ms.
 */
export const audioFrameAt = (frames: number): number => Math.ceil((frames * FRAME_MS * 3) / 64);

/** AAC-LC, stereo, 48 kHz: 1,024 samples of silence. */
export const SILENCE = Buffer.from('211004608c1c', 'hex');
