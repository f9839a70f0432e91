// Computes which segments exist at a given time. Segment numbers depend only on the wall clock, so several targets
// serve the same live stream, like the servers of a CDN. An event stream starts with the target and has an end; a VOD
// stream is always complete.

import type { HlsStream } from './paths.ts';
import { FRAME_MS, type Segmentation } from './renditions.ts';

/** The start of all live streams: 2026-01-01T00:00Z. */
const ORIGIN_MS = 1_767_225_600_000;

export interface StreamLengths {
  /** Segments in a live playlist. */
  readonly window: number;
  readonly event: number;
  readonly vod: number;
}

export interface SegmentRange {
  /** The first segment in the playlist. */
  readonly first: number;
  /** The segment in progress, which is the first unavailable one. */
  readonly end: number;
  /** Number of complete parts of that segment. */
  readonly parts: number;
  readonly isEnded: boolean;
  /** The oldest segment that is still served, because older playlists may list it. */
  readonly oldest: number;
}

export interface HlsTimeline {
  readonly segmentation: Segmentation;
  readonly lengths: StreamLengths;
  /** The wall-clock time at which the target started. */
  readonly startedAtMs: number;
}

const segmentMs = ({ segmentation }: HlsTimeline): number => segmentation.segmentFrames * FRAME_MS;

/** Returns the wall-clock start of segment 0. An event starts one playlist window before the target. */
function streamStartMs(timeline: HlsTimeline, { kind }: HlsStream): number {
  if (kind !== 'event') return ORIGIN_MS;
  const length = segmentMs(timeline);
  return ORIGIN_MS + length * (Math.floor((timeline.startedAtMs - ORIGIN_MS) / length) - timeline.lengths.window);
}

export const segmentStartMs = (timeline: HlsTimeline, stream: HlsStream, number: number): number =>
  streamStartMs(timeline, stream) + number * segmentMs(timeline);

/** Returns the time at which this part, or the whole segment, becomes available. */
export function availableAtMs(timeline: HlsTimeline, stream: HlsStream, number: number, part: number | null): number {
  const { segmentFrames, partFrames } = timeline.segmentation;
  const frames = part === null ? segmentFrames : Math.min(segmentFrames, (part + 1) * partFrames);
  return segmentStartMs(timeline, stream, number) + frames * FRAME_MS;
}

export function segmentRangeAt(timeline: HlsTimeline, stream: HlsStream, wallMs: number): SegmentRange {
  const { segmentation, lengths } = timeline;
  if (stream.kind === 'vod') return { first: 0, end: lengths.vod, parts: 0, isEnded: true, oldest: 0 };
  const frames = Math.max(0, Math.floor((wallMs - streamStartMs(timeline, stream)) / FRAME_MS));
  const end = Math.floor(frames / segmentation.segmentFrames);
  const parts = Math.floor((frames % segmentation.segmentFrames) / segmentation.partFrames);
  if (stream.kind === 'live') {
    const first = Math.max(0, end - lengths.window);
    return { first, end, parts, isEnded: false, oldest: Math.max(0, first - lengths.window) };
  }
  const isEnded = end >= lengths.event;
  return { first: 0, end: isEnded ? lengths.event : end, parts: isEnded ? 0 : parts, isEnded, oldest: 0 };
}
