// Builds the analysis that a coordinator provides to witnesses, and reads it on a witness whose run folder lacks the
// windows because they were too large to fetch (runtime/fetch-report.ts). It holds everything that the HTML report
// shows.

import { join } from 'node:path';
import { redactStrings } from '../../base/redactor.ts';
import type { Manifest } from '../../core/messages.ts';
import { analyzeRun, exampleFieldsOf } from '../../results/explain/analysis/analyze.ts';
import { createRunRedactor } from '../../results/measure/sections/secrets.ts';
import type { Analysis, Marker, MetricSourceData } from '../../results/schemas/analysis-types.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import type { AggregatedRun } from '../../runtime/statistics/collector.ts';
import { timesOf } from './rebuild-report.ts';
import { reproductionOf, secretsOf } from './reproduction.ts';
import { readJson } from './run-metadata.ts';
import { examplesOf } from './stored-run.ts';
import { upgradeSummary, upgradeTimeline } from './upgrade.ts';
import { windowReadings } from './window-readings.ts';

export async function analyzeAggregatedRun({ fold, facts, summary, secrets, folder }: AggregatedRun): Promise<Analysis> {
  const { aggregate, flaws, details, watched } = fold;
  const times = timesOf(facts, summary, fold);
  const run = {
    summary,
    aggregate,
    flaws,
    factsFlaw: null,
    ...times,
    types: facts.types,
    secrets,
    reproduction: reproductionOf(folder, null),
  };
  return analyzeRun(run, details, await windowReadings(summary, times.t0SwarmMs, watched));
}

export interface FetchedReport {
  readonly summary: Summary;
  /** Adds the local data: the command line, its secrets, and the given sources and annotations. */
  readonly analysis: (sources?: readonly MetricSourceData[], annotations?: readonly Marker[]) => Analysis;
}

/**
 * Returns null for a folder that has its windows. If `folder` is a node's folder, `runFolder` is the enclosing one that
 * records the command.
 */
export function readFetchedReport(folder: string, runFolder = folder): FetchedReport | null {
  const fetched = readJson<Analysis>(join(folder, RUN_FILES.fetchedAnalysis));
  const stored = readJson<Summary>(join(folder, RUN_FILES.summary));
  if (fetched?.analysisVersion !== 1 || stored === null) return null;
  const summary = upgradeSummary(stored);
  const redact = createRunRedactor(summary, secretsOf(runFolder));
  const bundleHash = readJson<Manifest>(join(folder, RUN_FILES.manifest))?.bundleHash ?? null;
  return {
    summary,
    analysis: (sources = [], annotations = []) => ({
      ...fetched,
      timeline: upgradeTimeline(fetched.timeline),
      ...exampleFieldsOf(examplesOf(runFolder)),
      summary: redactStrings(summary, redact),
      changes: fetched.changes.map((change) => ({ ...change, what: redact(change.what) })),
      markers: [...fetched.markers, ...annotations, ...sources.flatMap(({ markers }) => markers)].sort(
        (left, right) => left.atMs - right.atMs,
      ),
      sources: [...sources, ...fetched.sources],
      reproduction: reproductionOf(folder, bundleHash),
    }),
  };
}
