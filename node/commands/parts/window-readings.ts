// The charts of the metric sources that read windows (nodes, scouts), from what they gathered while a run was folded.

import { beginReading } from '../../metrics/kit/reading.ts';
import type { SourceReading } from '../../report/analysis/types.ts';
import type { Summary } from '../../report/summary-types.ts';
import { loadWindowSources } from '../../runtime/metric-registry.ts';

/** `watched`: the sources' states by name. Sources without data are left out. */
export async function windowReadings(
  summary: Pick<Summary, 'run' | 'nodes'>,
  t0SwarmMs: number,
  watched?: ReadonlyMap<string, unknown>,
): Promise<SourceReading[]> {
  const readings = (await loadWindowSources()).map((watcher) => {
    const findings = beginReading(watcher.name, { fromMs: t0SwarmMs, toMs: t0SwarmMs + summary.run.durationMs });
    watcher.watch(watched?.get(watcher.name)).tell(findings, summary);
    const reading = findings.end();
    // A node without load is silent here, which is no gap. The report names lost windows by itself.
    return { ...reading, missing: reading.missing.filter(({ fromMs }) => fromMs === null) };
  });
  return readings.filter(({ series }) => series.length > 0);
}
