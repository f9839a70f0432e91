// Finds the benchmarks, and stores the latest result of the published ones in tools/bench/latest. Every other benchmark is a
// guard, which docs/develop/benchmarking.md lists and which has no stored result.

import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { ResultRow } from '../bench-helpers.ts';

/** The published benchmarks, by section of docs/benchmarks.md and in its order. */
export const SECTIONS: Readonly<Record<string, readonly string[]>> = {
  'Density against other programs': ['peers'],
  'Large loads': ['conference-20k', 'ws-hold', 'ws-memory'],
  'Small runs and the previous release': ['small-run', 'demo', 'regression'],
  Swarms: ['coordinator-loss', 'losses', 'swarm-1000'],
  Meetings: ['meeting-capacity', 'mixer-faults', 'meeting-faults'],
  Accuracy: ['latency-error', 'differential', 'percentile-error', 'capacity-search', 'lip-sync', 'fault-time'],
};

export const PUBLISHED: readonly string[] = Object.values(SECTIONS).flat();

const ROOT = join(import.meta.dirname, '../..');
const PRODUCT_PATHS = ['node', 'scenarios', 'package.json', 'package-lock.json', 'tools/build.ts', 'tools/build-packages.ts'];

export interface StoredResult {
  readonly flags: string;
  readonly machine: string;
  readonly commit: string;
  readonly rows: readonly ResultRow[];
}

/** By the name of the benchmark. */
export type StoredResults = ReadonlyMap<string, StoredResult>;

/** Returns the source file of each benchmark, by name. */
export function findBenchmarks(): Map<string, string> {
  const files = globSync('*/*.ts', { cwd: import.meta.dirname, exclude: ['shared/*'] });
  const entries = files.map((file) => [basename(file, '.ts'), join(import.meta.dirname, file)] as const);
  return new Map(entries.sort(([left], [right]) => (left < right ? -1 : 1)));
}

export const resultPathOf = (name: string): string => join(import.meta.dirname, 'latest', `${name}.json`);

export const readResult = (name: string): StoredResult | undefined =>
  existsSync(resultPathOf(name)) ? JSON.parse(readFileSync(resultPathOf(name), 'utf8')) : undefined;

export function saveResult(name: string, result: StoredResult): void {
  mkdirSync(dirname(resultPathOf(name)), { recursive: true });
  writeFileSync(resultPathOf(name), `${JSON.stringify(result, null, 2)}\n`);
}

/** Returns the checked-out commit, with the suffix `-dirty` if the product or the tools have changed since. */
export function currentCommit(): string {
  const git = (...args: string[]): string => execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trim();
  const changes = git('status', '--porcelain', '--', ...PRODUCT_PATHS, 'tools', ':!tools/bench/latest');
  return `${git('rev-parse', '--short=8', 'HEAD')}${changes === '' ? '' : '-dirty'}`;
}

/** Whether the product's source in the working tree equals that of a stored commit. */
export const isSameProduct = (commit: string): boolean =>
  spawnSync('git', ['diff', '--quiet', commit.replace(/-dirty$/, ''), '--', ...PRODUCT_PATHS], { cwd: ROOT }).status === 0;
