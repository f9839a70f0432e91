// Runs a real seed with one node that lacks a program, and follows that cause to both terminals and to the exit code.

import { mkdirSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createSwarmHarness, SWARM_TIMEOUT_MS } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const LISTEN = ['--listen', '/ip4/127.0.0.1/tcp/0'];

it('ends a run whose only node lacks a program, and names both', { timeout: 2 * SWARM_TIMEOUT_MS }, async () => {
  const harness = await createSwarmHarness();
  onTestFinished(() => harness.close());
  const programs = join(harness.folder, 'bin');
  mkdirSync(programs);
  writeFileSync(join(programs, 'own-probe'), '', { mode: 0o755 });
  const behavior = { command: ['own-probe'], targets: [new URL(harness.target.url).host] };
  const probes = { type: 'exec', load: { endpoints: 1, shape: [{ step: '100%', for: '1s' }] }, behavior };
  writeFileSync(join(harness.folder, 's.yaml'), JSON.stringify({ name: 'probes', groups: { probes } }));
  harness.environment.PATH = `${programs}${delimiter}${process.env.PATH}`;
  const seed = harness.start('seed', '--scenario', 's.yaml', '--expect-nodes', '1', '--data', 'seed', ...LISTEN);
  delete harness.environment.PATH;
  await until('the ticket is printed', () => seed.out().includes('\n'), SWARM_TIMEOUT_MS);
  const node = await harness.run('join', seed.out().split('\n')[0]!, '--label', 'name=lab-1', ...LISTEN);

  const trouble = 'cannot run group probes: program own-probe was not found';
  expect([await seed.ended, node.code]).toEqual([100, 100]);
  expect(seed.out()).toContain(`no usable node: lab-1 ${trouble}`);
  expect(seed.out()).not.toContain('--once');
  expect(node.err()).toContain(`warning: this node ${trouble}`);
});
