// Computes which segments exist at a given time. Segment numbers depend only on the wall clock, so several targets
// serve the same live stream, like the servers of a CDN. An event stream starts with the target and has an end; a VOD
// stream is always complete.

import type { TargetOptions } from '../options.ts';
import type { HlsStream } from './paths.ts';
import { FRAME_MS, type Segmentation, segmentationOf } from './renditions.ts';

/** The start of all live streams: 2026-01-01T00:00Z. */
const ORIGIN_MS = 1_767_225_600_000;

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

export class HlsTimeline {
  readonly segmentation: Segmentation;
  readonly segmentMs: number;
  readonly #options: TargetOptions;
  /** The wall-clock start of segment 0 of an event, one playlist window before the target's start. */
  readonly #eventStartMs: number;

  constructor(options: TargetOptions, startedAtMs: number) {
    this.segmentation = segmentationOf(options.hlsSegmentMs, options.hlsPartMs);
    this.segmentMs = this.segmentation.segmentFrames * FRAME_MS;
    this.#options = options;
    this.#eventStartMs = ORIGIN_MS + this.segmentMs * (Math.floor((startedAtMs - ORIGIN_MS) / this.segmentMs) - options.hlsWindow);
  }

  segmentStartMs({ kind }: HlsStream, number: number): number {
    return (kind === 'event' ? this.#eventStartMs : ORIGIN_MS) + number * this.segmentMs;
  }

  /** Returns the time at which this part, or the whole segment, becomes available. */
  availableAtMs(stream: HlsStream, number: number, part: number | null): number {
    const { segmentFrames, partFrames } = this.segmentation;
    const frames = part === null ? segmentFrames : Math.min(segmentFrames, (part + 1) * partFrames);
    return this.segmentStartMs(stream, number) + frames * FRAME_MS;
  }

  rangeAt(stream: HlsStream, wallMs: number): SegmentRange {
    const { segmentFrames, partFrames } = this.segmentation;
    const { hlsVodSegments, hlsEventSegments, hlsWindow } = this.#options;
    if (stream.kind === 'vod') return { first: 0, end: hlsVodSegments, parts: 0, isEnded: true, oldest: 0 };
    const frames = Math.max(0, Math.floor((wallMs - this.segmentStartMs(stream, 0)) / FRAME_MS));
    const end = Math.floor(frames / segmentFrames);
    if (stream.kind === 'event' && end >= hlsEventSegments) return { first: 0, end: hlsEventSegments, parts: 0, isEnded: true, oldest: 0 };
    const first = stream.kind === 'live' ? Math.max(0, end - hlsWindow) : 0;
    const parts = Math.floor((frames % segmentFrames) / partFrames);
    return { first, end, parts, isEnded: false, oldest: Math.max(0, first - hlsWindow) };
  }
}
