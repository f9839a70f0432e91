// Runs a scenario in a folder of its own, so that several runs of one harness can overlap.

import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import type { SwarmHarness } from '../../lab/swarm-harness.ts';

export async function runOnTwoNodes(harness: SwarmHarness, scenario: object): Promise<Summary> {
  const folder = mkdtempSync(join(harness.folder, 'run-'));
  writeFileSync(`${folder}.yaml`, JSON.stringify(scenario));
  const command = harness.start(['run', '--nodes', '2', `${folder}.yaml`, '--workers', '1', '--run-folder', basename(folder)]);
  await command.ended;
  const summaryPath = join(folder, 'latest/summary.json');
  if (!existsSync(summaryPath)) throw new Error(`the run wrote no summary.json:\n${command.text()}`);
  return JSON.parse(readFileSync(summaryPath, 'utf8'));
}
