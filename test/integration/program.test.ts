// All nodes of a run must have the same build. A different build is rejected before it joins, without contacting the swarm.

import { execFile } from 'node:child_process';
import { appendFileSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { programVersion } from '../../node/app/program-version.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../support/swarm/swarm-harness.ts';
import { until } from '../support/until.ts';

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

it('a different build is rejected by the ticket', { timeout: SWARM_TIMEOUT_MS }, async () => {
  const other = join(harness.folder, 'other');
  cpSync(harness.dist, other, { recursive: true });
  expect(programVersion(other)).toBe(programVersion(harness.dist));
  appendFileSync(join(other, 'worker.mjs'), '// as another commit would have it\n');
  expect(programVersion(other)).not.toBe(programVersion(harness.dist));

  const seed = harness.start('seed', '--data', join(harness.folder, 'seed'));
  await until('the ticket is printed', () => seed.out().includes('\n'), SWARM_TIMEOUT_MS);
  const ended = await new Promise<{ code: number | null; err: string }>((resolve) => {
    const child = execFile(
      process.execPath,
      [join(other, 'quilt-swarm.mjs'), 'join', seed.out().trim()],
      { cwd: harness.folder },
      (_error, _out, err) => resolve({ code: child.exitCode, err }),
    );
  });
  expect(ended).toMatchObject({ code: 104, err: expect.stringContaining('all nodes of a run must have the same build') });
  expect(ended.err).toContain(programVersion(other));
  expect(ended.err).toContain(programVersion(harness.dist));
});
