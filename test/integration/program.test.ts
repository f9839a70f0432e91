// All nodes of a run must have the same build. A different build is rejected before it joins, without contacting the swarm.

import { execFile } from 'node:child_process';
import { appendFileSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { programVersion } from '../../node/app/program-version.ts';
import { createSwarmHarness, PATIENCE_MS, type SwarmHarness } from '../support/swarm/swarm-harness.ts';
import { until } from '../support/until.ts';

let kit: SwarmHarness;
beforeAll(async () => {
  kit = await createSwarmHarness();
}, PATIENCE_MS);
afterAll(() => kit.close());

it('a different build is rejected by the ticket', { timeout: PATIENCE_MS }, async () => {
  const other = join(kit.folder, 'other');
  cpSync(kit.dist, other, { recursive: true });
  expect(programVersion(other)).toBe(programVersion(kit.dist));
  appendFileSync(join(other, 'worker.mjs'), '// as another commit would have it\n');
  expect(programVersion(other)).not.toBe(programVersion(kit.dist));

  const seed = kit.start('seed', '--data', join(kit.folder, 'seed'));
  await until('the ticket is printed', () => seed.out().includes('\n'), PATIENCE_MS);
  const ended = await new Promise<{ code: number | null; err: string }>((done) => {
    const child = execFile(
      process.execPath,
      [join(other, 'quilt-swarm.mjs'), 'join', seed.out().trim()],
      { cwd: kit.folder },
      (_error, _out, err) => done({ code: child.exitCode, err }),
    );
  });
  expect(ended).toMatchObject({ code: 104, err: expect.stringContaining('all nodes of a run must have the same build') });
  expect(ended.err).toContain(programVersion(other));
  expect(ended.err).toContain(programVersion(kit.dist));
});
