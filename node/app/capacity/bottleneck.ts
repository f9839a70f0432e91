// Reads what scouts and monitoring sources measured during a finished capacity search, to name the resource that ran out.

import { bottleneckOf } from '../../results/explain/capacity/bottleneck.ts';
import type { Bottleneck, SearchStep } from '../../results/explain/capacity/types.ts';
import { type ScoutTracks, scoutSeriesOf, sourceSeriesOf } from '../../results/judge/compare/server-series.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { rebuildReport } from '../report/rebuild-report.ts';
import type { Sources } from '../report/sources.ts';

async function readScoutTracks(folder: string): Promise<ScoutTracks | null> {
  const rebuilt = await rebuildReport(folder, {});
  if (!rebuilt.ok || rebuilt.value.aggregate.hosts === null) return null;
  return { tracks: rebuilt.value.aggregate.hosts, t0SwarmMs: rebuilt.value.t0SwarmMs };
}

/** Returns null if no load broke the target. */
export async function findBottleneck(
  folder: string,
  summary: Summary,
  steps: readonly SearchStep[],
  sources: Sources,
): Promise<Bottleneck | null> {
  const scouts = summary.hosts === undefined ? null : await readScoutTracks(folder);
  const readings = await sources.pull({ folder, summary, t0SwarmMs: 0 });
  return bottleneckOf(steps, ({ fromS, untilS }) => {
    const span = { fromMs: fromS * 1000, toMs: untilS * 1000 };
    return [...(scouts === null ? [] : scoutSeriesOf(summary, scouts, span)), ...sourceSeriesOf(readings, span)];
  });
}
