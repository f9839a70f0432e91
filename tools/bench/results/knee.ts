// knee: ramps the load against targets of known capacity, and counts how often the summary has the knee within 15 % of it, with
// the resource wherever the scout measured one. The limits are a pool, a core, a lock, open files, and the calls of Asterisk
// ConfBridge. A capacity follows from the target's settings and the service time that it measured itself. Healthy ramps of
// several kinds must have no finding. Each ramp lasts 45 s. The targets, their scouts and the load share one machine.
//
// `--rows` selects ramps, such as `pool,healthy-mix`, and `--concurrency` sets how many run at once.
// `--keep FOLDER` keeps the run folders, and `--rescore FOLDER` analyzes them again with the current code, without any load.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { amount, type BenchOptions, type BenchResult } from '../../bench-helpers.ts';
import { type SwarmHarness, withSwarmHarness } from '../../lab/swarm-harness.ts';
import {
  batchesOf,
  keepRun,
  keptNames,
  printScore,
  rebuiltSummary,
  resultOf,
  type Score,
  type ScoredSummary,
  storedSummary,
} from '../shared/scored-runs.ts';
import { selectRows } from '../shared/select-rows.ts';
import { mistakesOf, RAMPS, type Ramp } from './knee/ramps.ts';

export const about = 'how often a ramp finds the known capacity of its target, and healthy ramps have no finding';

const CONCURRENCY = 4;
/** Holds the known knee in a kept run folder. */
const TRUTH_FILE = 'known-knee.json';

type Row = [name: string, ramp: Ramp];

/** Runs the ramp, and replaces `destination` with its run folder. */
async function record(harness: SwarmHarness, [name, { start, group, limit }]: Row, destination: string): Promise<void> {
  const folder = join(harness.folder, name);
  mkdirSync(folder);
  const write = (file: string, content: unknown): string => {
    writeFileSync(join(folder, file), JSON.stringify(content));
    return join(folder, file);
  };
  const target = await start();
  try {
    const scenario = write('ramp.yaml', { name, targets: { service: target.url }, groups: { people: group }, gracefulStop: '10s' });
    const processes = { app: { pidFile: write('app.pid', target.pid) } };
    const scout = write('scout.yaml', { labels: { host: 'app1' }, processes, watch: target.watch });
    const command = harness.start(['run', scenario, '--scout', scout, '--nodes', '1', '--workers', '1', '--run-folder', folder]);
    await command.ended;
    keepRun(command, join(folder, 'latest'), destination);
    if (limit === undefined) return;
    const load = await target.knee?.();
    if (!Number.isFinite(load)) throw new Error(`the target of ${name} does not know its knee`);
    writeFileSync(join(destination, TRUTH_FILE), JSON.stringify({ load, unit: limit.unit }));
  } finally {
    await target.stop();
  }
}

function score([name, { limit }]: Row, runFolder: string, summaryOf: (runFolder: string) => ScoredSummary): Score {
  const knownLoad: number = limit === undefined ? Number.NaN : JSON.parse(readFileSync(join(runFolder, TRUTH_FILE), 'utf8')).load;
  const summary = summaryOf(runFolder);
  const mistakes = mistakesOf(summary, limit, knownLoad);
  printScore(limit === undefined ? name : `${name} (${amount(knownLoad, limit.unit)})`, mistakes, summary);
  return { isHealthy: limit === undefined, isRight: mistakes.length === 0 };
}

const recordAndScore = (rows: readonly Row[], { keep, concurrency = CONCURRENCY }: BenchOptions): Promise<Score[]> =>
  withSwarmHarness(async (harness) => {
    const folderOf = ([name]: Row): string => join(keep ?? join(harness.folder, 'runs'), name);
    const { alone = [], together = [] } = Object.groupBy(rows, ([, { runsAlone }]) => (runsAlone ? 'alone' : 'together'));
    const scores: Score[] = [];
    for (const batch of [...batchesOf(alone, 1), ...batchesOf(together, concurrency)]) {
      await Promise.all(batch.map((row) => record(harness, row, folderOf(row))));
      scores.push(...batch.map((row) => score(row, folderOf(row), storedSummary)));
    }
    return scores;
  });

function defaultRows({ quick, rescore }: BenchOptions): string | undefined {
  if (rescore !== undefined) return keptNames(rescore).join();
  return quick ? 'pool' : undefined;
}

export async function bench(options: BenchOptions): Promise<BenchResult> {
  const { rescore } = options;
  const rows = selectRows(RAMPS, options.rows ?? defaultRows(options));
  const scores =
    rescore === undefined ? await recordAndScore(rows, options) : rows.map((row) => score(row, join(rescore, row[0]), rebuiltSummary));
  return resultOf('Knees within 15 %, with the measured resource', scores);
}
