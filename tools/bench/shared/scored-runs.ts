// What the benchmarks of findings share. They record runs whose truth is known, or analyze kept runs again with the current
// code, and count the runs whose summary is right.

import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, globSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { out } from '../../../node/adapters/terminal.ts';
import { type BenchResult, publish } from '../../bench-helpers.ts';
import { type HarnessProcess, sourceEntry } from '../../lab/swarm-harness.ts';

/** The part of a summary's finding that is scored. */
export interface Finding {
  readonly kind?: string;
  readonly text: string;
  readonly requests: readonly string[];
  readonly hosts: readonly string[];
  readonly resources: readonly string[];
}

export interface Knee {
  readonly unit: 'users' | 'arrivals' | 'calls';
  /** The highest load that the target still followed. Arrivals are per second. */
  readonly load: number;
}

export interface ScoredSummary {
  readonly findings?: readonly Finding[];
  readonly ramps?: readonly { readonly outcome: string; readonly unit: Knee['unit']; readonly load: number | null }[];
}

export interface Score {
  readonly isHealthy: boolean;
  readonly isRight: boolean;
}

const NAMED_FRACTION_MIN = 0.9;
const SILENT_FRACTION_MIN = 0.95;

/** Replaces `destination` with the run folder. Throws with the output of `command` if the run has no summary. */
export function keepRun(command: HarnessProcess, runFolder: string, destination: string): void {
  if (!existsSync(join(runFolder, 'summary.json'))) throw new Error(`the run wrote no summary.json:\n${command.text()}`);
  rmSync(destination, { recursive: true, force: true });
  cpSync(realpathSync(runFolder), destination, { recursive: true });
}

/** Returns the names of the runs in a folder of `--keep`. Throws if it has none. */
export function keptNames(folder: string): string[] {
  const names = globSync('*/summary.json', { cwd: folder }).map(dirname).sort();
  if (names.length === 0) throw new Error(`${folder} has no run folders; record them with --keep`);
  return names;
}

export const storedSummary = (runFolder: string): ScoredSummary => JSON.parse(readFileSync(join(runFolder, 'summary.json'), 'utf8'));

export const rebuiltSummary = (runFolder: string): ScoredSummary =>
  JSON.parse(execFileSync(process.execPath, [sourceEntry, 'report', runFolder, '--json'], { encoding: 'utf8', maxBuffer: 64e6 }));

/**
 * Splits the items into batches whose runs start together. A run that started in the middle of another would disturb it,
 * because starting takes much more CPU time than the load.
 */
export const batchesOf = <Item>(items: readonly Item[], size: number): Item[][] =>
  Array.from({ length: Math.ceil(items.length / size) }, (_, index) => items.slice(index * size, (index + 1) * size));

/** Prints the mistakes and the findings of a run. */
export function printScore(title: string, mistakes: readonly string[], { findings = [] }: ScoredSummary): void {
  out(`${title}: ${mistakes.length === 0 ? 'right' : `wrong, because ${mistakes.join(', and ')}`}`);
  for (const { text } of findings) out(`  ${text}`);
}

/** Publishes the count of right runs, if there were any runs, and returns 1 if it misses the goal. */
function evaluate(measurement: string, scores: readonly Score[], fractionMin: number): number {
  const rightCount = scores.filter(({ isRight }) => isRight).length;
  if (scores.length > 0) publish(measurement, `${rightCount} of ${scores.length}`);
  return Number(rightCount < scores.length * fractionMin);
}

/** `measurement` describes the right runs among those that are not healthy. */
export function resultOf(measurement: string, scores: readonly Score[]): BenchResult {
  const { healthy = [], degraded = [] } = Object.groupBy(scores, ({ isHealthy }) => (isHealthy ? 'healthy' : 'degraded'));
  const missedCount =
    evaluate(measurement, degraded, NAMED_FRACTION_MIN) + evaluate('Healthy runs without a finding', healthy, SILENT_FRACTION_MIN);
  return { figure: missedCount, unit: 'goals missed', baseline: null, reach: 0, better: 'lower' };
}
