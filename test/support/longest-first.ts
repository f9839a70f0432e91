// Orders test files longest first, so that a run does not end with one long file while the other core is idle. Vitest
// uses the durations of the previous run. A fresh clone has none, so the files listed below go first and the rest are
// ordered by size.

import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Longest first. A missing name only costs a few seconds at the end of a run. */
const LONGEST_FILES: readonly string[] = [
  'package',
  'artifacts-run',
  'kill',
  'control',
  'launch',
  'artifact-store',
  'console-access',
  'console-launch',
  'console-launch-browser',
  'outputs-run',
  'console-browser',
  'launch-ssh',
  'cloud-ssh',
  'sip-peers',
  'spread',
  'run',
  'cloud-local',
  'sipp-type',
  'console-hostile',
  'bundle',
  'endpoint',
  'console-server',
  'bad-input',
  'hostile',
];

const rank = ({ moduleId }: TestSpecification): number => {
  const index = LONGEST_FILES.findIndex((name) => moduleId.endsWith(`/${name}.test.ts`));
  return index < 0 ? LONGEST_FILES.length : index;
};

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const order = (file: TestSpecification): number => file.project.config.sequence.groupOrder;
    return sorted.sort((one, other) => order(one) - order(other) || rank(one) - rank(other));
  }
}
