// Builds a reading from the data of a source. Times become relative to T0, texts are stripped of secrets and truncated,
// and all sizes are limited. A series without samples for a while gets a break, so that charts do not draw across it.
// Anything dropped by a limit is reported as a gap.

import { createRedactor } from '../../../../base/redactor.ts';
import { sanitizeLine } from '../../../../base/sanitize-text.ts';
import { seriesKey, seriesLabel } from '../../../../stats/series.ts';
import type { ExternalSeries, Marker, MetricSourceData, MissingData } from '../../../schemas/analysis-types.ts';
import type { TimeSpan } from '../../signals/deviations.ts';
import type { ReadingSink, SourceSeriesId } from '../metric.ts';
import { addSample, createMinMaxSeries, type MinMaxSeries, peakOf, pointsOf, type TimedValue } from './min-max-series.ts';

export const READING_LIMITS = { linesHeld: 5000, charts: 40, linesInChart: 12, markers: 200, gaps: 30, tags: 12, textLength: 300 } as const;
/** An interval longer than this multiple of the median sample interval is a gap. */
const HOLE_INTERVALS_MIN = 3;

interface BufferedSeries extends SourceSeriesId {
  readonly extremes: MinMaxSeries;
}

export const safeText = (text: string, secrets: readonly string[]): string =>
  sanitizeLine(createRedactor(secrets, '[secret]').values(text).slice(0, READING_LIMITS.textLength));

/** The message for a source without data, and the error that a query without samples throws. */
export const NO_DATA_MESSAGE = 'no data for the time range of the run';

export const gapOf = (text: string): MissingData => ({ text, fromMs: null, toMs: null });

function findHoles(points: readonly TimedValue[], stepMs: number, durationMs: number): TimeSpan[] {
  if (points.length < 3) return [];
  const times = [0, ...points.map(([atMs]) => atMs), durationMs];
  const spans = times.slice(1).map((toMs, index) => ({ fromMs: times[index]!, toMs }));
  const intervals = spans.slice(1, -1).map(({ fromMs, toMs }) => toMs - fromMs);
  const medianMs = Math.max(stepMs, intervals.sort((left, right) => left - right)[intervals.length >> 1]!);
  return spans.filter(({ fromMs, toMs }) => toMs - fromMs > HOLE_INTERVALS_MIN * medianMs);
}

function toSeries({ extremes, ...line }: BufferedSeries, durationMs: number): { series: ExternalSeries; holes: TimeSpan[] } {
  const points = pointsOf(extremes);
  const holes = findHoles(points, extremes.stepMs, durationMs);
  const breaks = holes.map(({ fromMs, toMs }) => [Math.round((fromMs + toMs) / 2), null] as const);
  const merged = [...points, ...breaks].sort(([left], [right]) => left - right);
  const values = merged.map(([, value]) => (value === null || Number.isInteger(value) ? value : Number(value.toPrecision(6))));
  return { series: { ...line, atMs: merged.map(([atMs]) => atMs), values }, holes };
}

/** Selects the series with the highest peaks, which are the ones of interest among hundreds of hosts. */
function selectSeries(buffered: ReadonlyMap<string, BufferedSeries>, gaps: MissingData[]): BufferedSeries[] {
  const { charts: chartsMax, linesInChart } = READING_LIMITS;
  const all = [...buffered.keys()].sort().map((key) => buffered.get(key)!);
  const charts = Map.groupBy(all, ({ name }) => name);
  if (charts.size > chartsMax) gaps.push(gapOf(`only the first ${chartsMax} of ${charts.size} metrics are shown`));
  return [...charts].slice(0, chartsMax).flatMap(([name, lines]) => {
    if (lines.length <= linesInChart) return lines;
    gaps.push(gapOf(`${name}: showing the ${linesInChart} of ${lines.length} series with the highest peaks`));
    const ranked = lines.map((line) => ({ line, peak: peakOf(line.extremes) })).sort((left, right) => right.peak - left.peak);
    return ranked.slice(0, linesInChart).map(({ line }) => line);
  });
}

/** Merges identical gaps, so that a silent host is reported once rather than for each of its series. */
function sampleGaps(converted: readonly ReturnType<typeof toSeries>[]): MissingData[] {
  const all = converted.flatMap(({ series, holes }) => holes.map((hole) => ({ series, hole })));
  return [...Map.groupBy(all, ({ hole }) => `${hole.fromMs} ${hole.toMs}`).values()].map((same) => {
    const { series, hole } = same[0]!;
    const others = same.length > 1 ? ` and ${same.length - 1} more` : '';
    return { text: `no samples of ${seriesLabel(series.name, series.tags)}${others}`, ...hole };
  });
}

/** `span` is the time range of the run on the source's clock. */
export function beginReading(source: string, span: TimeSpan, secrets: readonly string[] = []): ReadingSink & { end(): MetricSourceData } {
  const durationMs = Math.round(span.toMs - span.fromMs);
  const buffered = new Map<string, BufferedSeries>();
  const markers: Marker[] = [];
  const gaps: MissingData[] = [];
  const dropped = { samples: 0, markers: 0 };
  const safe = (text: string): string => safeText(text, secrets);
  const isInside = (atMs: number): boolean => atMs >= span.fromMs && atMs <= span.toMs;
  const runMs = (atMs: number): number => Math.min(durationMs, Math.max(0, Math.round(atMs - span.fromMs)));
  return {
    addSeries({ name, tags, unit }) {
      const key = seriesKey(name, tags);
      return (atMs, value) => {
        if (!isInside(atMs) || !Number.isFinite(value)) return;
        if (!buffered.has(key) && buffered.size < READING_LIMITS.linesHeld) {
          const pairs = Object.entries(tags).slice(0, READING_LIMITS.tags);
          buffered.set(key, {
            name: safe(name),
            tags: Object.fromEntries(pairs.map((pair) => pair.map(safe))),
            unit,
            extremes: createMinMaxSeries(),
          });
        }
        const line = buffered.get(key);
        if (line === undefined) dropped.samples += 1;
        else addSample(line.extremes, runMs(atMs), value);
      };
    },
    annotate(atMs, kind, text) {
      if (!isInside(atMs)) return;
      if (markers.length < READING_LIMITS.markers) markers.push({ atMs: runMs(atMs), kind, text: safe(text) });
      else dropped.markers += 1;
    },
    reportGap(text, range) {
      gaps.push(range === undefined ? gapOf(safe(text)) : { text: safe(text), fromMs: runMs(range.fromMs), toMs: runMs(range.toMs) });
    },
    end() {
      if (dropped.samples > 0)
        gaps.push(gapOf(`${dropped.samples} samples were dropped at the limit of ${READING_LIMITS.linesHeld} series`));
      if (dropped.markers > 0) gaps.push(gapOf(`${dropped.markers} events were dropped at the limit of ${READING_LIMITS.markers}`));
      const converted = selectSeries(buffered, gaps).map((line) => toSeries(line, durationMs));
      const merged = [...gaps, ...sampleGaps(converted)];
      const missing = merged.slice(0, READING_LIMITS.gaps);
      if (merged.length > missing.length) missing.push(gapOf(`and ${merged.length - missing.length} more gaps`));
      return {
        source,
        series: converted.map(({ series }) => series),
        markers: markers.sort((left, right) => left.atMs - right.atMs),
        missing,
      };
    },
  };
}
