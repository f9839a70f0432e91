// Whether a run that was started elsewhere counts as running, at each step of its start.

import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { isAlive } from '../../../../node/console/server/run-process.ts';
import { RUN_FILES } from '../../../../node/runtime/run-folder.ts';
import { createMemoryFolder } from '../../../support/memory-folder.ts';

const SEED_FOLDER = join(RUN_FILES.nodes, 'seed');
const PID_FILE = join(SEED_FOLDER, 'pid');
/** Linux assigns no PID above 2^22. */
const UNUSED_PID = 2 ** 22 + 1;

it.for([
  ['has no PID file yet', true, {}],
  ['is writing its PID file', true, { [PID_FILE]: '' }],
  ['has not opened its socket yet', true, { [PID_FILE]: `${process.pid}\n` }],
  ['has died', false, { [PID_FILE]: `${UNUSED_PID}\n` }],
  ['has written the summary', false, { [PID_FILE]: `${process.pid}\n`, [RUN_FILES.summary]: '{}' }],
] as const)('a run whose seed %s is alive: %s', ([, expected, files], { onTestFinished }) => {
  const folder = createMemoryFolder('quilt-run-process-');
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, SEED_FOLDER), { recursive: true });
  for (const [name, text] of Object.entries({ [RUN_FILES.started]: '{}', ...files })) writeFileSync(join(folder, name), text);
  expect(isAlive(folder)).toBe(expected);
});
