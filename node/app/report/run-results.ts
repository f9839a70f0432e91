// Loads a run's report and timeline from its folder: as written at its end (stored-run.ts) or, if all its processes
// were killed, rebuilt from its windows as `report` does. Rebuilding is slow and both are requested together, so the
// last result is cached.

import { ok, type Result } from '../../base/errors.ts';
import { redactStrings } from '../../base/redactor.ts';
import { latencyMetrics } from '../../results/measure/locations.ts';
import { createRunRedactor } from '../../results/measure/sections/secrets.ts';
import { heatColumns, timelineReport } from '../../results/measure/sections/timeline-report.ts';
import { loadEndpointTypes } from '../../runtime/registry/endpoint-registry.ts';
import type { LiveTimeline, RunReport } from '../../runtime/statistics/collector.ts';
import { summaryText } from '../run-report.ts';
import { rebuildReport } from './rebuild-report.ts';
import { secretsOf } from './reproduction.ts';
import { lostRunFolder, storedReport, storedTimeline } from './stored-run.ts';

interface Results extends LiveTimeline {
  readonly report: RunReport;
}

let cached: { readonly lostFolder: string; readonly results: Promise<Result<Results>> } | null = null;

async function rebuild(lostFolder: string): Promise<Result<Results>> {
  const rebuilt = await rebuildReport(lostFolder);
  if (!rebuilt.ok) return rebuilt;
  const { summary, aggregate, t0SwarmMs, plannedAt } = rebuilt.value;
  const types = [...(await loadEndpointTypes()).values()];
  return ok({
    report: { summary, text: summaryText(summary) },
    timeline: timelineReport(aggregate, t0SwarmMs, {}, plannedAt),
    heat: heatColumns(aggregate, latencyMetrics(types), t0SwarmMs),
  });
}

async function rebuildLostRun(folder: string): Promise<Results | null> {
  const lostFolder = lostRunFolder(folder);
  if (lostFolder === null) return null;
  if (cached?.lostFolder !== lostFolder) cached = { lostFolder, results: rebuild(lostFolder) };
  const results = await cached.results;
  return results.ok ? results.value : null;
}

/** Stored request names and errors may contain secrets. */
const withoutSecrets = <T>(folder: string, { summary }: RunReport, data: T): T =>
  redactStrings(data, createRunRedactor(summary, secretsOf(folder)));

/** Returns null if no report is readable yet. A later call may succeed. */
export async function reportOf(folder: string): Promise<RunReport | null> {
  const report = storedReport(folder) ?? (await rebuildLostRun(folder))?.report ?? null;
  return report && withoutSecrets(folder, report, report);
}

/** `name` identifies the run in the problem. Fails with QUILT_NO_TIMELINE. */
export async function timelineOf(folder: string, name = folder): Promise<Result<LiveTimeline>> {
  const stored = storedTimeline(folder, name);
  const lost = stored.ok ? null : await rebuildLostRun(folder);
  const found = lost === null ? stored : ok({ timeline: lost.timeline, heat: lost.heat });
  const report = lost?.report ?? storedReport(folder);
  return found.ok && report !== null ? ok(withoutSecrets(folder, report, found.value)) : found;
}
