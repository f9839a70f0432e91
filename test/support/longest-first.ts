// Starts the longest test files of each project first. Vitest orders files by the durations of the previous run, but a
// fresh clone has none.

import { matchesGlob, relative } from 'node:path';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { FIRST, LAST } from '../suites.ts';

function rankOf({ moduleId, project }: TestSpecification): number {
  const path = relative(project.config.root, moduleId);
  if (LAST.some((pattern) => matchesGlob(path, pattern))) return FIRST.length + 1;
  const index = FIRST.findIndex((pattern) => matchesGlob(path, pattern));
  return index < 0 ? FIRST.length : index;
}

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const ranked = (await super.sort(files)).map((file) => ({ file, rank: rankOf(file) }));
    return ranked.sort((one, other) => one.rank - other.rank).map(({ file }) => file);
  }
}
