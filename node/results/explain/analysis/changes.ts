// Finds the three biggest changes within a run. Of the level shifts in its series (change-points.ts), it keeps those
// that are large enough to matter and that the planned load does not explain. An incident shifts many series and later
// shifts them back; it is reported once, for the series that changed most.

import { mean, median } from '../../../stats/numbers.ts';
import type { LevelShift, Marker } from '../../schemas/analysis-types.ts';
import type { TimelineReport } from '../../schemas/summary-types.ts';
import { type ChangePoint, findLevelShifts } from '../trend/change-points.ts';
import {
  type ChangeDetectionInput,
  DIFFERENCE_MIN,
  requestSeriesOf,
  type TimelineAxis,
  type WatchedSeries,
  watchedSeriesOf,
} from '../trend/change-series.ts';
import { eventMarkers, nearestMarker } from './change-markers.ts';

export { markersOf } from './change-markers.ts';

const CHANGES_MAX = 3;
const POINTS_MIN = 8;
const RAMP_POINTS = 10;
/** Sizes are logarithms of ratios. */
const SIZE_MIN = Math.log(1.1);
const DRIFT_SIZE_MIN = Math.log(1.5);
/** Changes that are closer than this belong to the same incident. */
const INCIDENT_GAP_MS = 5000;

/** The indexes refer to the values of the series. */
interface Shift {
  readonly at: number;
  readonly before: number;
  after: number;
  /** Later shifts of the same incident. */
  readonly laterShifts: number[];
  revertedAt?: number;
  readonly isGradual?: true;
}

/**
 * Returns the signed size of a change. Rates are measured by their failing part and scores by their distance from the
 * best value, so 99 % to 90 % is tenfold.
 */
function sizeOf({ unit, better, differenceMin }: WatchedSeries, before: number, after: number): number {
  const unitDifferenceMin = DIFFERENCE_MIN[unit];
  if (Math.abs(after - before) < (differenceMin ?? unitDifferenceMin)) return 0;
  const best = unit === 'mos' ? 5 : unit === 'percent' && better === 'more' ? 1 : null;
  if (best === null) return Math.log((after + unitDifferenceMin) / (before + unitDifferenceMin));
  return Math.log((Math.max(0, best - before) + unitDifferenceMin) / (Math.max(0, best - after) + unitDifferenceMin));
}

/** Applies a variance-stabilizing transformation: the square root for counts, the arcsine for rates, and the logarithm otherwise. */
function detectShifts({ aspect, unit, isCount, points, values, drivers: [planned = []] }: WatchedSeries, stepS: number): ChangePoint[] {
  if (aspect === 'throughput') {
    const meanPlanned = mean(points.map((point) => planned[point]!));
    const roots = values.map((value, index) => Math.sqrt((value * stepS * meanPlanned) / planned[points[index]!]!));
    return findLevelShifts(roots, { lengthMin: 3, noiseMin: 0.25 }).map(({ from, at, to }) => {
      // On a ramp, points further from the shift belong to a different load.
      const reach = new Set(points.slice(from, to).map((point) => planned[point])).size > 1 ? RAMP_POINTS : to - from;
      return { from: Math.max(from, at - reach), at, to: Math.min(to, at + reach) };
    });
  }
  if (isCount) {
    // A single second of errors is an incident. The square root of a Poisson count has a standard deviation of 0.5.
    const roots = values.map((value) => Math.sqrt(value * stepS));
    return findLevelShifts(roots, { lengthMin: 1, noiseMin: 0.5 });
  }
  const unitDifferenceMin = DIFFERENCE_MIN[unit];
  const scaled = values.map((value) =>
    unit === 'percent' ? Math.asin(Math.sqrt(Math.min(1, value))) : Math.log(value + unitDifferenceMin),
  );
  return findLevelShifts(scaled, { lengthMin: 3, noiseMin: 0.01 });
}

/** Returns true if the load changed in the same direction and at least half as much. */
const followsPlan = ({ drivers, points }: WatchedSeries, { from, at, to }: ChangePoint, size: number): boolean =>
  drivers.some((driver) => {
    const level = (first: number, end: number): number => median(points.slice(first, end).map((point) => driver[point]!));
    return Math.log(level(at, to) / level(from, at)) / size >= 0.5;
  });

function shiftsOf(series: WatchedSeries, stepS: number): Shift[] {
  const levelOf = series.isCount || series.unit === 'percent' ? mean : median;
  const shifts: Shift[] = [];
  for (const step of detectShifts(series, stepS)) {
    const { from, at, to } = step;
    const before = levelOf(series.values.slice(from, at));
    const after = levelOf(series.values.slice(at, to));
    const size = sizeOf(series, before, after);
    if (Math.abs(size) < SIZE_MIN || followsPlan(series, step, size)) continue;
    const last = shifts.findLast(({ revertedAt }) => revertedAt === undefined);
    if (last === undefined || !maybeContinue(series, last, at, size, after)) shifts.push({ at, before, after, laterShifts: [] });
  }
  return shifts;
}

/** Merges a shift into an earlier change if it continues or reverses that change. */
function maybeContinue(series: WatchedSeries, shift: Shift, at: number, size: number, after: number): boolean {
  const totalSize = sizeOf(series, shift.before, shift.after);
  const remainingFraction =
    series.unit === 'percent' ? (after - shift.before) / (shift.after - shift.before) : sizeOf(series, shift.before, after) / totalSize;
  const isSameDirection = size * totalSize > 0;
  // A deterioration is reported even if the level was equally bad earlier, for example while caches were cold.
  if (isSameDirection ? at - shift.at > 3 : remainingFraction < -0.5 || size > 0 === (series.better === 'less')) return false;
  shift.laterShifts.push(at);
  if (isSameDirection) shift.after = after;
  else if (remainingFraction < 0.25) shift.revertedAt = at;
  return true;
}

/**
 * Detects a gradual change, such as a leak or a growing queue. It compares the worst tenth of the run with the first,
 * and dates the change from where the series left its initial level.
 */
function driftOf(series: WatchedSeries): Shift[] {
  const { values, better, isCount } = series;
  const length = Math.max(10, Math.floor(values.length / 10));
  if (isCount || values.length < 3 * length) return [];
  const sign = better === 'less' ? 1 : -1;
  const ends = Array.from({ length: Math.floor(values.length / length) - 1 }, (_, index) => values.length - index * length);
  const levels = ends.map((end) => sign * median(values.slice(end - length, end)));
  const end = ends[levels.indexOf(Math.max(...levels))]!;
  const first = values.slice(0, length);
  const before = median(first);
  const after = sign * Math.max(...levels);
  const noise = 1.4826 * median(first.map((value) => Math.abs(value - before)));
  const at = values.findLastIndex((value, index) => index < end - length / 2 && sign * (value - before) <= 2 * noise) + 1;
  const isClear = sign * (after - before) > 6 * noise && end - at >= Math.max(20, length);
  return isClear && sign * sizeOf(series, before, after) >= DRIFT_SIZE_MIN ? [{ at, before, after, laterShifts: [], isGradual: true }] : [];
}

interface Finding {
  readonly change: Omit<LevelShift, 'nearest'>;
  readonly weight: number;
  readonly momentsMs: readonly number[];
  readonly isGradual: boolean;
}

function findingsOf(series: WatchedSeries, { atMs, stepMs }: TimelineAxis): Finding[] {
  const { aspect, what, unit, better, points } = series;
  if (points.length < POINTS_MIN) return [];
  const timeOf = (index: number): number => atMs[points[index]!]!;
  const shifts = shiftsOf(series, stepMs / 1000);
  return (shifts.length > 0 ? shifts : driftOf(series)).map(({ at, before, after, laterShifts, revertedAt, isGradual = false }) => {
    const isWorse = after > before === (better === 'less');
    const until = revertedAt === undefined ? {} : { untilMs: timeOf(revertedAt) };
    return {
      change: { atMs: timeOf(at), aspect, what: isGradual ? `${what} (gradually)` : what, unit, before, after, isWorse, ...until },
      // Rejected requests are fast, so an incident is reported by what got worse instead of what improved.
      weight: Math.abs(sizeOf(series, before, after)) * (isWorse ? 1 : 0.25),
      momentsMs: [at, ...laterShifts].map(timeOf),
      isGradual,
    };
  });
}

interface ChangesOptions {
  /** Windows are missing or have wrong times, although their load may have run. */
  readonly isLoadUnknown?: boolean;
}

/** Returns the biggest change first. `markers` are events in addition to those of the summary. */
export function changesOf(
  summary: ChangeDetectionInput,
  timeline: TimelineReport,
  markers: readonly Marker[],
  { isLoadUnknown = false }: ChangesOptions = {},
): LevelShift[] {
  const uncertaintyMs = Math.max(INCIDENT_GAP_MS, 2 * timeline.stepMs);
  const events = [...eventMarkers(summary.events), ...markers];
  const startMarkers = [...eventMarkers(summary.events.filter(({ spans }) => spans?.[0]?.is !== 'end')), ...markers];
  const nearestTo = ({ change }: Finding): Marker | null => {
    const atMs = change.atMs + timeline.stepMs / 2;
    // Media quality is scored every five seconds, so a short fault can end before its effect appears.
    return (change.isWorse ? nearestMarker(startMarkers, atMs, uncertaintyMs) : null) ?? nearestMarker(events, atMs, 2 * timeline.stepMs);
  };
  const beginsWith = (subject: Finding, other: Finding): boolean =>
    other.momentsMs.some((atMs) => Math.abs(atMs - subject.change.atMs) <= uncertaintyMs);
  const isSameIncident = (subject: Finding, other: Finding): boolean => {
    if (subject.change.what === other.change.what && subject.change.isWorse === other.change.isWorse) return false;
    if (beginsWith(subject, other) || beginsWith(other, subject)) return true;
    if (subject.isGradual || other.isGradual) return subject.change.aspect === other.change.aspect;
    const event = nearestTo(subject);
    return event?.kind === 'fault' && event.atMs === nearestTo(other)?.atMs;
  };
  const findings: Finding[] = [];
  for (const series of watchedSeriesOf(summary, timeline, isLoadUnknown)) findings.push(...findingsOf(series, timeline));
  const requestFindings = [...requestSeriesOf(summary, timeline).flatMap((series) => findingsOf(series, timeline))];
  // A change in a whole group is not attributed to one of its requests.
  findings.push(...requestFindings.filter((finding) => !findings.some((other) => isSameIncident(finding, other))));
  // What a change of the load does to the latency matters even if it also causes errors.
  const isLatencyUnderLoad = (finding: Finding): boolean =>
    finding.change.aspect === 'latency' && finding.change.isWorse && nearestTo(finding)?.kind === 'ramp';
  const isCoveredBy = (finding: Finding, other: Finding): boolean =>
    isSameIncident(finding, other) && (other.change.aspect === 'latency' || !isLatencyUnderLoad(finding));
  const reported: Finding[] = [];
  for (const finding of findings.sort((left, right) => right.weight - left.weight))
    if (reported.length < CHANGES_MAX && !reported.some((other) => isCoveredBy(finding, other))) reported.push(finding);
  return reported.map((finding) => ({ ...finding.change, nearest: nearestTo(finding) }));
}
