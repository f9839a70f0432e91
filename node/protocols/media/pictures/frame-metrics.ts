// The metrics of the playback model (video-playback.ts), which every endpoint type with video has under its own prefix.

import type { MetricDeclaration, Recorder } from '../../../stats/stats-types.ts';
import type { PlaybackStats } from './video-playback.ts';

/** A shorter span gives no meaningful frame rate. */
const SPAN_MS_MIN = 500;

export function frameMetrics(prefix: string): MetricDeclaration[] {
  const trend = (name: string, unit: MetricDeclaration['unit'], help: string): MetricDeclaration => ({
    name: `${prefix}_${name}`,
    kind: 'trend',
    unit,
    help,
    tags: [],
  });
  return [
    trend('first_key_frame', 'ms', 'time from when a video could start until its first complete keyframe'),
    { ...trend('frozen', 'percent', 'fraction of time that video was frozen'), kind: 'rate', measures: 'freezes', quality: 'frozen' },
    trend('freeze_duration', 'ms', 'duration of each video freeze'),
    trend('frame_rate', 'count', 'displayable frames per second'),
    trend('frame_height', 'count', 'height of received frames, which shows the layer that the server chose'),
  ];
}

export const createFrameSeries = (recorder: Recorder, prefix: string) => ({
  firstKeyFrameMs: recorder.trend(`${prefix}_first_key_frame`),
  frozen: recorder.rate(`${prefix}_frozen`),
  freezeMs: recorder.trend(`${prefix}_freeze_duration`),
  frameRate: recorder.trend(`${prefix}_frame_rate`),
  frameHeight: recorder.trend(`${prefix}_frame_height`),
});

export type FrameSeries = ReturnType<typeof createFrameSeries>;

/**
 * Records an interval of `intervalMs`, and returns its frame rate, or null if it is too short to have one. `shown` is null for a
 * video that should have begun, but has never shown a frame. A `height` of 0 is unknown.
 */
export function recordFrames(series: FrameSeries, shown: PlaybackStats | null, intervalMs: number, height: number): number | null {
  const { spanMs, frozenMs, frames } = shown ?? { spanMs: intervalMs, frozenMs: intervalMs, frames: 0 };
  const movingMs = Math.round(spanMs) - Math.round(frozenMs);
  if (Math.round(frozenMs) > 0) series.frozen.add(true, Math.round(frozenMs));
  if (movingMs > 0) series.frozen.add(false, movingMs);
  if (intervalMs < 2 * SPAN_MS_MIN || spanMs < SPAN_MS_MIN) return null;
  const framesPerSecond = (frames * 1000) / spanMs;
  series.frameRate.record(framesPerSecond);
  if (height > 0) series.frameHeight.record(height);
  return framesPerSecond;
}
