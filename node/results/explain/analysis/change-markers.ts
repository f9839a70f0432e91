// Finds the events to show next to a change: the run's own events, and the corners of the planned load curve
// (Douglas-Peucker simplification). An event is only reported as near in time, not as the cause.

import { formatCount } from '../../../stats/units.ts';
import { alignedWithFaults } from '../../measure/notes.ts';
import type { Marker } from '../../schemas/analysis-types.ts';
import type { Summary, TimelineReport } from '../../schemas/summary-types.ts';

/** A curve with more corners is a wave or random arrivals, and some corner would be near every change. */
const CORNERS_MAX = 40;
/** Maximum delay between an event and its effect. */
const LAG_MS_MAX = 30_000;
/** Distance penalty for ramp steps. A fault or a node loss is the likelier cause, even if a ramp step is somewhat nearer. */
const RAMP_PENALTY_MS = 10_000;

function cornersOf(levels: readonly number[], atMs: readonly number[], tolerance: number): number[] {
  const corners = [0, levels.length - 1];
  for (let index = 0; index + 1 < corners.length;) {
    const from = corners[index]!;
    const to = corners[index + 1]!;
    const slope = (levels[to]! - levels[from]!) / (atMs[to]! - atMs[from]!);
    const deviations = levels
      .slice(from, to)
      .map((level, offset) => Math.abs(level - levels[from]! - slope * (atMs[from + offset]! - atMs[from]!)));
    const farthest = Math.max(...deviations);
    if (farthest > tolerance) corners.splice(index + 1, 0, from + deviations.indexOf(farthest));
    else index += 1;
    if (corners.length > CORNERS_MAX) return [];
  }
  return corners;
}

/** A short ramp that begins or ends between two points has a corner on its slope, at a load that was never a goal. */
function withoutSlopeCorners(corners: readonly number[], levels: readonly number[], tolerance: number): number[] {
  return corners.filter((corner, index) => {
    const [previous = corner, next = corner] = [corners[index - 1], corners[index + 1]];
    const isOnSlope = (levels[corner]! - levels[previous]!) * (levels[next]! - levels[corner]!) > 0;
    const isPlateau = (from: number, to: number): boolean => to - from > 1 && Math.abs(levels[to]! - levels[from]!) <= tolerance;
    return !isOnSlope || Math.min(corner - previous, next - corner) > 1 || isPlateau(previous, corner) || isPlateau(corner, next);
  });
}

/** A curve that changes direction often comes from random arrivals, and has the variance of a Poisson count. */
function toleranceOf(levels: readonly number[]): number {
  const directions = levels.slice(1).flatMap((level, index) => Math.sign(level - levels[index]!) || []);
  const reversals = directions.slice(1).filter((direction, index) => direction !== directions[index]).length;
  const peak = Math.max(...levels);
  return Math.max(1, peak / 50, reversals > Math.max(4, levels.length / 20) ? 3 * Math.sqrt(peak) : 0);
}

/** Returns the steps of the load ramp in time order. */
export function markersOf({ run }: Pick<Summary, 'run'>, { atMs, stepMs, groups }: TimelineReport): Marker[] {
  // The stored curve ends with zero, which lowers the last point.
  const isUnderLoad = (_: number, point: number): boolean => atMs[point]! >= 0 && atMs[point]! + 2 * stepMs <= run.durationMs;
  const times = atMs.filter(isUnderLoad);
  const markers = groups.flatMap(({ group, planned = [] }) => {
    const levels = planned.filter(isUnderLoad);
    if (levels.length < 2) return [];
    const tolerance = toleranceOf(levels);
    const corners = withoutSlopeCorners(cornersOf(levels, times, tolerance), levels, tolerance);
    return corners.slice(0, -1).flatMap((corner, index) => {
      const from = levels[corner]!;
      const to = levels[corners[index + 1]!]!;
      const marker = (action: string): Marker => ({
        atMs: times[corner]! + stepMs / 2,
        kind: 'ramp',
        text: `the load of ${group} ${action}`,
      });
      if (Math.abs(to - from) > tolerance)
        return marker(`${to > from ? 'rises' : 'falls'} from ${formatCount(from)} to ${formatCount(to)}`);
      // A jump counts as one event.
      return corner - (corners[index - 1] ?? corner) > 2 ? marker(`holds at ${formatCount(to)}`) : [];
    });
  });
  return markers.sort((left, right) => left.atMs - right.atMs);
}

/** Places each event at the time it happened, which can be before it was recorded. Threshold events are effects, so they are excluded. */
export const eventMarkers = (events: Summary['events']): Marker[] =>
  alignedWithFaults(events)
    .filter(({ atMs, kind }) => atMs >= 0 && kind !== 'threshold' && kind !== 'phase')
    .map(({ atMs, kind = 'event', text, spans }) => ({ atMs: atMs - (spans?.[0]?.agoMs ?? 0), kind, text }));

/** `uncertaintyMs` is the uncertainty of `atMs`. An event after the change counts as three times as far away. */
export function nearestMarker(markers: readonly Marker[], atMs: number, uncertaintyMs: number): Marker | null {
  const distance = (marker: Marker): number =>
    Math.max(atMs - marker.atMs, 3 * (marker.atMs - atMs)) + (marker.kind === 'ramp' ? RAMP_PENALTY_MS : 0);
  const candidates = markers.filter(
    (marker) => marker.atMs <= atMs + uncertaintyMs && marker.atMs >= atMs - Math.max(uncertaintyMs, LAG_MS_MAX),
  );
  return candidates.sort((left, right) => distance(left) - distance(right))[0] ?? null;
}
