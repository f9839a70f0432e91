// Builds a reading from the data of a source. Times become relative to T0, texts are stripped of secrets and truncated,
// and all sizes are limited. A series without samples for a while gets a break, so that charts do not draw across it.
// Anything dropped by a limit is reported as a gap.

import { clean } from '../../base/clean-text.ts';
import type { Marker, Missing, OutsideSeries, SourceReading } from '../../report/analysis/types.ts';
import { seriesKey, seriesLabel } from '../../report/series.ts';
import type { Findings, Line, Span } from '../metric.ts';
import { addSample, createExtremes, type Extremes, type Point, peakOf, pointsOf } from './extremes.ts';

export const READING_BOUNDS = { linesHeld: 5000, charts: 40, linesInChart: 12, markers: 200, gaps: 30, tags: 12, textLength: 300 } as const;
/** An interval longer than this multiple of the median sample interval is a gap. */
const HOLE_DISTANCES = 3;

interface Held extends Line {
  readonly extremes: Extremes;
}

export const safeText = (text: string, secrets: readonly string[]): string =>
  clean(secrets.reduce((rest, secret) => rest.replaceAll(secret, '[secret]'), text).slice(0, READING_BOUNDS.textLength));

/** The message for a source without data, and the error that a query without samples throws. */
export const NOTHING = 'no data for the time range of the run';

export const gapOf = (text: string): Missing => ({ text, fromMs: null, toMs: null });

function holesIn(points: readonly Point[], stepMs: number, durationMs: number): Span[] {
  if (points.length < 3) return [];
  const times = [0, ...points.map(([atMs]) => atMs), durationMs];
  const spans = times.slice(1).map((toMs, index) => ({ fromMs: times[index]!, toMs }));
  const distances = spans.slice(1, -1).map(({ fromMs, toMs }) => toMs - fromMs);
  const usualMs = Math.max(stepMs, distances.sort((left, right) => left - right)[distances.length >> 1]!);
  return spans.filter(({ fromMs, toMs }) => toMs - fromMs > HOLE_DISTANCES * usualMs);
}

function draw({ extremes, ...line }: Held, durationMs: number): { series: OutsideSeries; holes: Span[] } {
  const points = pointsOf(extremes);
  const holes = holesIn(points, extremes.stepMs, durationMs);
  const breaks = holes.map(({ fromMs, toMs }) => [Math.round((fromMs + toMs) / 2), null] as const);
  const all = [...points, ...breaks].sort(([left], [right]) => left - right);
  const values = all.map(([, value]) => (value === null || Number.isInteger(value) ? value : Number(value.toPrecision(6))));
  return { series: { ...line, atMs: all.map(([atMs]) => atMs), values }, holes };
}

/** Selects the series with the highest peaks, which are the ones of interest among hundreds of hosts. */
function choose(held: ReadonlyMap<string, Held>, gaps: Missing[]): Held[] {
  const { charts: chartsMax, linesInChart } = READING_BOUNDS;
  const charts = new Map<string, { line: Held; peak: number }[]>();
  for (const key of [...held.keys()].sort()) {
    const line = held.get(key)!;
    if (!charts.has(line.name)) charts.set(line.name, []);
    charts.get(line.name)!.push({ line, peak: peakOf(line.extremes) });
  }
  if (charts.size > chartsMax) gaps.push(gapOf(`only the first ${chartsMax} of ${charts.size} metrics are shown`));
  return [...charts].slice(0, chartsMax).flatMap(([name, lines]) => {
    if (lines.length > linesInChart) {
      gaps.push(gapOf(`${name}: showing the ${linesInChart} of ${lines.length} series with the highest peaks`));
      lines.sort((left, right) => right.peak - left.peak);
    }
    return lines.slice(0, linesInChart).map(({ line }) => line);
  });
}

/** Merges identical gaps, so that a silent host is reported once rather than for each of its series. */
function silences(drawn: readonly ReturnType<typeof draw>[]): Missing[] {
  const bySpan = new Map<string, { hole: Span; first: string; count: number }>();
  for (const { series, holes } of drawn) {
    for (const hole of holes) {
      const key = `${hole.fromMs} ${hole.toMs}`;
      const same = bySpan.get(key) ?? { hole, first: seriesLabel(series.name, series.tags), count: 0 };
      bySpan.set(key, { ...same, count: same.count + 1 });
    }
  }
  return [...bySpan.values()].map(({ hole, first, count }) => ({
    text: `no samples of ${first}${count > 1 ? ` and ${count - 1} more` : ''}`,
    ...hole,
  }));
}

/** `span` is the time range of the run on the source's clock. */
export function beginReading(source: string, span: Span, secrets: readonly string[] = []): Findings & { end(): SourceReading } {
  const durationMs = Math.round(span.toMs - span.fromMs);
  const held = new Map<string, Held>();
  const markers: Marker[] = [];
  const gaps: Missing[] = [];
  const beyond = { samples: 0, markers: 0 };
  const safe = (text: string): string => safeText(text, secrets);
  const isInside = (atMs: number): boolean => atMs >= span.fromMs && atMs <= span.toMs;
  const runMs = (atMs: number): number => Math.min(durationMs, Math.max(0, Math.round(atMs - span.fromMs)));
  return {
    line({ name, tags, unit }) {
      const key = seriesKey(name, tags);
      return (atMs, value) => {
        if (!isInside(atMs) || !Number.isFinite(value)) return;
        if (!held.has(key) && held.size < READING_BOUNDS.linesHeld) {
          const pairs = Object.entries(tags).slice(0, READING_BOUNDS.tags);
          held.set(key, {
            name: safe(name),
            tags: Object.fromEntries(pairs.map((pair) => pair.map(safe))),
            unit,
            extremes: createExtremes(),
          });
        }
        const line = held.get(key);
        if (line === undefined) beyond.samples += 1;
        else addSample(line.extremes, runMs(atMs), value);
      };
    },
    mark(atMs, kind, text) {
      if (!isInside(atMs)) return;
      if (markers.length < READING_BOUNDS.markers) markers.push({ atMs: runMs(atMs), kind, text: safe(text) });
      else beyond.markers += 1;
    },
    lack(text, when) {
      gaps.push(when === undefined ? gapOf(safe(text)) : { text: safe(text), fromMs: runMs(when.fromMs), toMs: runMs(when.toMs) });
    },
    end() {
      if (beyond.samples > 0) gaps.push(gapOf(`${beyond.samples} samples were dropped at the limit of ${READING_BOUNDS.linesHeld} series`));
      if (beyond.markers > 0) gaps.push(gapOf(`${beyond.markers} events were dropped at the limit of ${READING_BOUNDS.markers}`));
      const drawn = choose(held, gaps).map((line) => draw(line, durationMs));
      const all = [...gaps, ...silences(drawn)];
      const missing = all.slice(0, READING_BOUNDS.gaps);
      if (all.length > missing.length) missing.push(gapOf(`and ${all.length - missing.length} more gaps`));
      return { source, series: drawn.map(({ series }) => series), markers: markers.sort((left, right) => left.atMs - right.atMs), missing };
    },
  };
}
