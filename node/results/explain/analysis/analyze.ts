// Builds the analysis of a run (results/schemas/analysis-types.ts) from its aggregate, the data of metric sources, and user annotations. It
// covers the time from T0 to the end of the load. Data outside that range comes from swarm formation or from a wrong
// clock.

import { redactStrings } from '../../../base/redactor.ts';
import type { StoredExamples } from '../../../stats/examples/example-file.ts';
import { valueAtPercentile } from '../../../stats/histogram.ts';
import type { TypeMetrics } from '../../../stats/stats-types.ts';
import { selectMetric } from '../../measure/aggregate-query.ts';
import { latencyMetrics } from '../../measure/locations.ts';
import { createRunRedactor } from '../../measure/sections/secrets.ts';
import { heatColumns, type PlannedAt, type TimelineRange, timelineKeys, timelineReport } from '../../measure/sections/timeline-report.ts';
import { sourceTracksOf } from '../../measure/signals/source-tracks.ts';
import type { SummaryFacts } from '../../measure/summary-facts.ts';
import { ALL_GROUPS } from '../../measure/timeline-merged.ts';
import type { Analysis, Marker, MetricSourceData, PercentileDistribution, Reproduction } from '../../schemas/analysis-types.ts';
import { isExternalSource } from '../../schemas/analysis-types.ts';
import type { MetricSummary, Summary } from '../../schemas/summary-types.ts';
import { analyzeIncidents } from '../findings.ts';
import { withLogLines } from '../log-lines.ts';
import { markersOf } from './change-markers.ts';
import { changesOf } from './changes.ts';
import { failuresOf, generatorSeriesOf, taintedPeriodsOf, type WindowDetails } from './details.ts';
import { analyzeMeetings } from './meetings.ts';
import { missingDataOf, type RunForAnalysis } from './missing.ts';
import { qualityOf } from './quality.ts';

export interface AnalyzedRun extends RunForAnalysis {
  /** Reads the stored curve of planned load; null if none was stored. */
  readonly plannedAt: PlannedAt | null;
  /** The period from T0 until the last endpoint had left. */
  readonly stretch: TimelineRange;
  readonly types: readonly TypeMetrics[];
  readonly reproduction: Reproduction;
  /** Without it, the findings disregard monitoring sources. */
  readonly facts?: SummaryFacts;
  readonly examples?: StoredExamples;
  /** Values that the analysis must not show. */
  readonly secrets: readonly string[];
  /** Used if the summary has no targets. */
  readonly targets?: readonly string[];
}

/** Returns the deciles, and then eight steps for each additional nine for as long as a sample lies beyond it. */
function percentilesFor(count: number): number[] {
  const percentiles = [0, 1, 5, 10, 20, 30, 40, 50, 60, 70, 75, 80, 85, 90];
  for (let scale = 1; scale * count >= 10; scale /= 10) {
    const tails = [7.5, 6, 5, 4, 3, 2, 1.5, 1].map((tail) => tail * scale).filter((tail) => tail * count >= 100);
    percentiles.push(...tails.map((tail) => Number((100 - tail).toFixed(12))));
  }
  return [...percentiles, 100];
}

/** Returns the overall series of each metric, without those by tag. */
const metricsOf = ({ categories }: Summary): MetricSummary[] =>
  categories.flatMap(({ metrics }) => metrics).filter(({ tags }) => Object.keys(tags).length === 0);

/** The main latency of a phone is its registration, and that of a WebSocket its connection. Calls and messages matter as much. */
function heatMetrics({ types, summary }: AnalyzedRun): string[] {
  const others = metricsOf(summary).flatMap(({ metric }) => (/_call_setup$|^ws_(rtt|delivery)$/.test(metric) ? metric : []));
  return [...new Set([...latencyMetrics(types), ...others])];
}

function distributionsOf({ summary, aggregate }: RunForAnalysis): PercentileDistribution[] {
  const trends = metricsOf(summary).filter(({ kind }) => kind === 'trend');
  return trends.flatMap(({ metric, unit, groups }) =>
    [ALL_GROUPS, ...groups.map(({ group }) => group)].flatMap((group) => {
      const selected = selectMetric(aggregate, metric, group === ALL_GROUPS ? {} : { group });
      if (selected?.kind !== 'trend') return [];
      const { histogram } = selected;
      const percentiles = percentilesFor(histogram.count);
      return {
        metric,
        group,
        unit,
        count: histogram.count,
        percentiles,
        values: percentiles.map((percentile) => valueAtPercentile(histogram, percentile)),
      };
    }),
  );
}

const withTargets = ({ summary, targets }: AnalyzedRun): Summary =>
  targets === undefined ? summary : { ...summary, run: { targets, ...summary.run } };

function incidentsWithSources({ aggregate, facts, summary, t0SwarmMs }: AnalyzedRun, sources: readonly MetricSourceData[]) {
  const external = sources.filter(isExternalSource);
  if (facts === undefined || external.length === 0) return {};
  const sourceTracks = sourceTracksOf(external, t0SwarmMs, aggregate.timeline.stepS * 1000);
  return withLogLines({ ...summary, ...analyzeIncidents(aggregate, facts, { backends: summary.backends, sourceTracks }) });
}

export const exampleFieldsOf = ({ examples, flaw }: StoredExamples): Pick<Analysis, 'examples' | 'examplesFlaw'> => ({
  ...(examples.length > 0 && { examples }),
  ...(flaw !== null && { examplesFlaw: flaw }),
});

export function analyzeRun(
  run: AnalyzedRun,
  details: WindowDetails,
  sources: readonly MetricSourceData[] = [],
  annotations: readonly Marker[] = [],
): Analysis {
  const { aggregate, t0SwarmMs, stretch } = run;
  const redact = createRunRedactor(run.summary, run.secrets);
  const summary = redactStrings({ ...withTargets(run), ...incidentsWithSources(run, sources) }, redact);
  const timeline = timelineReport(aggregate, t0SwarmMs, stretch, run.plannedAt);
  const keys = timelineKeys(aggregate, t0SwarmMs, stretch);
  const meetingBits = keys.map((key) => aggregate.timeline.points.get(key)?.meetings);
  const byRequest = timeline.byRequest?.map((columns) => ({ ...columns, name: redact(columns.name) }));
  const markers = [...markersOf(summary, timeline), ...annotations, ...sources.flatMap((source) => source.markers)];
  markers.sort((left, right) => left.atMs - right.atMs);
  return {
    analysisVersion: 1,
    summary,
    timeline: { ...timeline, causes: redactStrings(timeline.causes, redact), ...(byRequest && { byRequest }) },
    heat: heatColumns(aggregate, heatMetrics(run), t0SwarmMs, stretch),
    spectra: distributionsOf(run),
    changes: changesOf(summary, { ...timeline, byRequest }, markers),
    markers,
    missing: missingDataOf(run),
    sources,
    failures: redactStrings(failuresOf(summary, aggregate, details), redact),
    quality: qualityOf(metricsOf(summary), aggregate.timeline, keys, t0SwarmMs),
    meetings: redactStrings(analyzeMeetings({ summary, timeline, points: meetingBits, details, t0SwarmMs }), redact),
    tainted: taintedPeriodsOf(summary, aggregate, t0SwarmMs),
    generator: generatorSeriesOf(details, keys, aggregate.timeline.stepS, timeline.atMs),
    reproduction: run.reproduction,
    ...(run.examples && exampleFieldsOf(run.examples)),
  };
}
