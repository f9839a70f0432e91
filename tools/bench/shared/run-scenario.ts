// Runs a scenario in a folder of its own, so that several runs of one harness can overlap.

import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Sizing } from '../../../node/results/capacity/types.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import type { Example } from '../../../node/stats/examples/example-types.ts';
import type { SwarmHarness } from '../../lab/swarm-harness.ts';

async function resultOf<Result>(harness: SwarmHarness, args: readonly string[], scenario: object, resultFile: string): Promise<Result> {
  const folder = mkdtempSync(join(harness.folder, 'run-'));
  writeFileSync(`${folder}.yaml`, JSON.stringify(scenario));
  const command = harness.start([...args, `${folder}.yaml`, '--workers', '1', '--run-folder', basename(folder)]);
  await command.ended;
  const resultPath = join(folder, 'latest', resultFile);
  if (!existsSync(resultPath)) throw new Error(`the run wrote no ${resultFile}:\n${command.text()}`);
  return JSON.parse(readFileSync(resultPath, 'utf8'));
}

export const runOnTwoNodes = (harness: SwarmHarness, scenario: object): Promise<Summary> =>
  resultOf(harness, ['run', '--nodes', '2'], scenario, 'summary.json');

export const searchCapacity = (harness: SwarmHarness, scenario: object, flags: readonly string[]): Promise<Sizing> =>
  resultOf(harness, ['size', '--nodes', '1', ...flags], scenario, 'size.json');

export const examplesOfRun = async (harness: SwarmHarness, scenario: object): Promise<Example[]> =>
  (await resultOf<{ examples: Example[] }>(harness, ['run', '--nodes', '2'], scenario, 'examples.json')).examples;
