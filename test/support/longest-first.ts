// The order of test files: the longest first, so that a run does not end with one long file while the other core has
// nothing left to do. Vitest knows durations from the run before, which a fresh clone has not had; then the ones below
// go first and the rest by size.

import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Longest first. A name that is missing here costs a few seconds at the end of a run and nothing else. */
const longest: readonly string[] = [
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
  const index = longest.findIndex((name) => moduleId.endsWith(`/${name}.test.ts`));
  return index < 0 ? longest.length : index;
};

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const order = (file: TestSpecification): number => file.project.config.sequence.groupOrder;
    return sorted.sort((one, other) => order(one) - order(other) || rank(one) - rank(other));
  }
}
