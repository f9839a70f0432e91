// planted-causes: plants one defect at a time in a real system, and counts how often the summary's first finding names the
// right request, host or resource, and no wrong request or host. Healthy runs must have no finding. They have ramps, steps,
// cold or warm caches, and up to 0.3 % of chance errors. Each run lasts 42 s, and most have 30 users and 60 requests a second.
// What a finding must name is model-labelled. The list of defects says which were known while the analysis was written.
//
// The system is HAProxy before three Node servers, with PostgreSQL, Redis and RabbitMQ on a fourth host. Each host has a scout,
// a network namespace and a CPU cgroup. The hosts share one machine, so their other host metrics are equal, and a saturated
// host shows only in its cgroup and its processes. Queries sleep in place of reading a disk. It needs root and cgroup v1.
//
// `--rows` selects defects and healthy runs, such as `full-pool,healthy-3`, and `--trials` sets the number of healthy runs.
// `--concurrency` sets how many copies of the system run at once.
// `--keep FOLDER` keeps the run folders, and `--rescore FOLDER` analyzes them again with the current code, without any load.

import { chmodSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import type { BenchOptions, BenchResult } from '../../bench-helpers.ts';
import { type PlantedSystem, withPlantedSystem } from '../../lab/planted/system.ts';
import { withSwarmHarness } from '../../lab/swarm-harness.ts';
import {
  batchesOf,
  keptNames,
  printScore,
  rebuiltSummary,
  resultOf,
  type Score,
  type ScoredSummary,
  storedSummary,
} from '../shared/scored-runs.ts';
import { DEFECTS, mistakesOf } from './planted-causes/defects.ts';
import { healthyNames, record, type Trial, trialNamed } from './planted-causes/trials.ts';

export const about = 'how often the first finding names a defect planted in a real system, and healthy runs have no finding';
export const minutesMax = 40;

/** The benchmark `knee` has ten more healthy runs. */
const HEALTHY_COUNT = 10;

type Row = readonly [name: string, trial: Trial];

function score([name, { defect }]: Row, summary: ScoredSummary): Score {
  const mistakes = mistakesOf(summary.findings ?? [], defect);
  printScore(name, mistakes, summary);
  return { isHealthy: defect === undefined, isRight: mistakes.length === 0 };
}

function selectNames({ quick, rows, trials, rescore }: BenchOptions): string[] {
  if (rows !== undefined) return [...new Set([...rows.split(','), ...healthyNames(trials ?? 0)])];
  if (rescore !== undefined) return keptNames(rescore);
  return quick ? ['full-pool'] : [...Object.keys(DEFECTS), ...healthyNames(trials ?? HEALTHY_COUNT)];
}

function withSystems<T>(folder: string, count: number, work: (systems: PlantedSystem[]) => Promise<T>): Promise<T> {
  if (count === 0) return work([]);
  return withPlantedSystem(mkdtempSync(join(folder, 'system-')), (system) =>
    withSystems(folder, count - 1, (others) => work([system, ...others])),
  );
}

const recordAndScore = (rows: readonly Row[], { keep, concurrency = 1 }: BenchOptions): Promise<Score[]> =>
  withSwarmHarness((harness) => {
    // PostgreSQL runs as another user.
    chmodSync(harness.folder, 0o711);
    const folderOf = ([name]: Row): string => join(keep ?? join(harness.folder, 'runs'), name);
    return withSystems(harness.folder, Math.min(concurrency, rows.length), async (systems) => {
      const scores: Score[] = [];
      for (const batch of batchesOf(rows, systems.length)) {
        await Promise.all(batch.map((row, index) => record(harness, systems[index]!, row[1], folderOf(row))));
        scores.push(...batch.map((row) => score(row, storedSummary(folderOf(row)))));
      }
      return scores;
    });
  });

export async function bench(options: BenchOptions): Promise<BenchResult> {
  const { rescore } = options;
  const rows = selectNames(options).map((name): Row => [name, trialNamed(name)]);
  const scores =
    rescore === undefined ? await recordAndScore(rows, options) : rows.map((row) => score(row, rebuiltSummary(join(rescore, row[0]))));
  return resultOf('Defects named by the first finding', scores);
}
