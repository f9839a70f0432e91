// Starts the longest test files of each project first. Vitest orders files by the durations of the previous run, but a
// fresh clone has none.

import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { FIRST, isListed, LAST } from '../suites.ts';

function rankOf({ moduleId }: TestSpecification): number {
  if (isListed(LAST, moduleId)) return FIRST.length + 1;
  const index = FIRST.findIndex((pattern) => isListed([pattern], moduleId));
  return index < 0 ? FIRST.length : index;
}

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const ranked = (await super.sort(files)).map((file) => ({ file, rank: rankOf(file) }));
    return ranked.sort((one, other) => one.rank - other.rank).map(({ file }) => file);
  }
}
