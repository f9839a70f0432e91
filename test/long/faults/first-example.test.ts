// Runs the first example of docs/faults/faults.md as it is printed, from an empty folder.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { createExampleFolder, printedBlocks } from '../../support/docs/printed-example.ts';
import { procfsOnLinux } from '../../support/prerequisites.ts';
import { expectPassed, readSummaryText } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const title = procfsOnLinux.title('the first fault example passes, although the errors during its fault count');

it.skipIf(procfsOnLinux.isMissing)(title, { timeout: 2 * SWARM_TIMEOUT_MS }, async () => {
  const harness = await createSwarmHarness();
  onTestFinished(harness.close);
  const port = await freePort();
  const blocks = printedBlocks('faults', port).filter(({ heading }) => heading === 'Fault injection');
  const folder = createExampleFolder(harness, blocks);
  expect(readdirSync(folder.path).sort()).toEqual(['scenario.yaml', 'scout.yaml']);

  const [startTarget, runTest] = blocks.filter(({ language }) => language === 'sh');
  // The target runs until the harness closes.
  void folder.bash(startTarget!.text);
  await until('the target listens', () => fetch(`http://127.0.0.1:${port}/api/meetings`).then(Boolean, () => false));
  const { status, shown } = await folder.bash(runTest!.text, { QUILT_JOURNAL: join(harness.folder, 'journal') });

  const json = readSummaryText(join(folder.path, 'runs', 'latest'));
  expectPassed(status, json, shown);
  const { thresholds } = JSON.parse(json) as Summary;
  expect(thresholds).toMatchObject([
    { selector: 'fault_recovery', state: 'pass' },
    { selector: 'http_req_failed', state: 'pass' },
  ]);
  expect(thresholds[1]?.observed).toBeGreaterThan(0);
});
