// Finds the benchmarks, and stores the latest result of each in tools/bench/latest. docs/benchmarks.md is generated from
// these files.

import { execFileSync } from 'node:child_process';
import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { ResultRow } from '../bench-helpers.ts';

export interface Benchmark {
  readonly name: string;
  /** The name of its folder. */
  readonly subject: string;
  readonly sourcePath: string;
  readonly resultPath: string;
}

export interface Measurement {
  readonly flags: string;
  readonly machine: string;
  /** Null if it was not recorded. */
  readonly commit: string | null;
  readonly rows: readonly ResultRow[];
  /** Hand-written paragraphs that apply only to this measurement. The next one discards them. */
  readonly notes?: readonly string[];
}

export interface StoredResult {
  /** Hand-written paragraphs, which a new measurement keeps. By default, the page shows the header of the benchmark's file. */
  readonly method?: readonly string[];
  /** Other benchmarks whose results are among the rows. */
  readonly includes?: readonly string[];
  readonly latest?: Measurement;
}

export function findBenchmarks(folder = import.meta.dirname): Benchmark[] {
  return globSync('*/*.ts', { cwd: folder, exclude: ['shared/*'] })
    .map((file) => ({
      name: basename(file, '.ts'),
      subject: dirname(file),
      sourcePath: join(folder, file),
      resultPath: join(folder, 'latest', file.replace(/\.ts$/, '.json')),
    }))
    .sort((left, right) => (left.name < right.name ? -1 : 1));
}

export const readResult = ({ resultPath }: Benchmark): StoredResult =>
  existsSync(resultPath) ? JSON.parse(readFileSync(resultPath, 'utf8')) : {};

export function saveResult(benchmark: Benchmark, latest: Measurement): void {
  mkdirSync(dirname(benchmark.resultPath), { recursive: true });
  writeFileSync(benchmark.resultPath, `${JSON.stringify({ ...readResult(benchmark), latest }, null, 2)}\n`);
}

/** Returns the checked-out commit, with the suffix `-dirty` if anything but pages and results has changed since. */
export function currentCommit(): string {
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: join(import.meta.dirname, '../..'), encoding: 'utf8' }).trim();
  const changes = git('status', '--porcelain', '--', '.', ':!docs', ':!*.md', ':!tools/bench/latest');
  return `${git('rev-parse', '--short=8', 'HEAD')}${changes === '' ? '' : '-dirty'}`;
}
