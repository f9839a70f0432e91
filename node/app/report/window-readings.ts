// Builds the charts of the window-based metric sources (nodes, scouts) from the data that they collected while a run
// was aggregated.

import { beginReading } from '../../results/measure/sources/shared/reading-builder.ts';
import type { MetricSourceData } from '../../results/schemas/analysis-types.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { loadWindowSources } from '../../runtime/registry/metric-registry.ts';

/** `watched` holds the sources' states by name. Sources without data are omitted. */
export async function windowReadings(
  summary: Pick<Summary, 'run' | 'nodes'>,
  t0SwarmMs: number,
  watched?: ReadonlyMap<string, unknown>,
): Promise<MetricSourceData[]> {
  const readings = (await loadWindowSources()).map((watcher) => {
    const findings = beginReading(watcher.name, { fromMs: t0SwarmMs, toMs: t0SwarmMs + summary.run.durationMs });
    watcher.watch(watched?.get(watcher.name)).emit(findings, summary);
    const reading = findings.end();
    // A node without load has no data here, which is not a gap. The report lists lost windows separately.
    return { ...reading, missing: reading.missing.filter(({ fromMs }) => fromMs === null) };
  });
  return readings.filter(({ series }) => series.length > 0);
}
