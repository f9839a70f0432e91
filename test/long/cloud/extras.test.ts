// Tests a simulator build that the operator passes with --with, and that a scenario uses as ./extras/NAME. A local run
// takes it from a folder. A launch takes it from a git revision and ships it with the program; the folder's current
// content is a different build and must not run.

import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { long, needs } from '../../support/prerequisites.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, PATIENCE_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';

const need = needs('git', 'curl');
const probe = fileURLToPath(new URL('../../../node/endpoints/examples/probe.sh', import.meta.url));
let kit: SwarmHarness;
let build: string;
const at = (...names: string[]): string => join(kit.folder, ...names);
const git = (...words: string[]): void =>
  void execFileSync('git', ['-C', build, '-c', 'user.name=t', '-c', 'user.email=t@localhost', ...words]);

beforeAll(async () => {
  kit = await createSwarmHarness();
  build = at('build');
  mkdirSync(join(build, 'bin'), { recursive: true });
  copyFileSync(probe, join(build, 'bin', 'probe.sh'));
  chmodSync(join(build, 'bin', 'probe.sh'), 0o755);
  git('init', '--quiet');
  git('add', '.');
  git('commit', '--quiet', '-m', 'first');
  writeFileSync(
    at('probes.yaml'),
    `name: probes
groups:
  probes:
    type: exec
    load: { endpoints: 2, shape: [{ step: 2, for: 3s }] }
    behavior:
      command: [./extras/sim/bin/probe.sh, '${kit.target.url}/']
      targets: ['${new URL(kit.target.url).host}']
      metrics: { probe_ms: { kind: trend, unit: ms }, probe_ok: { kind: rate, unit: percent } }
thresholds:
  ep_failed: count==0
`,
  );
}, PATIENCE_MS);
afterAll(() => kit.close());

const passed = ({ code, out, err }: Awaited<ReturnType<SwarmHarness['run']>>): void => {
  expectPassed(code, out(), err());
  const summary = JSON.parse(out()) as Summary;
  expect(summary).toMatchObject({ load: { total: { started: 2, failed: 0 } } });
};

describe.skipIf(need.isMissing)(need.title('a build passed with --with'), { timeout: PATIENCE_MS * 2 }, () => {
  it('is used from its folder by local nodes', async () => {
    const ran = await kit.run('run', 'probes.yaml', '-n', '2', '--with', `sim=${build}`, '--json');
    passed(ran);
  });

  it.skipIf(long.isMissing)(long.title('is used from a git revision by the instances of a launch'), async () => {
    writeFileSync(join(build, 'bin', 'probe.sh'), '#!/bin/sh\nexit 1\n');
    const ran = await kit.run('launch', 'probes.yaml', '--on', 'local:eu:c1=1', '--with', `sim=${build}#HEAD`, '--json');
    passed(ran);
    expect(readFileSync(join(build, 'bin', 'probe.sh'), 'utf8')).toContain('exit 1');
  });

  it.each([
    [['--with', 'sim=nowhere'], 'nowhere does not exist'],
    [['--with', 'sim=build#v9'], 'git'],
    [['--with', 'SIM=build'], 'invalid --with SIM=build'],
    [['--with', 'sim=build', '--with', 'sim=build'], 'two extras are named sim'],
    [[], 'file ./extras/sim/bin/probe.sh does not exist'],
  ])('with %j is rejected before anything starts', async (flags, words) => {
    const ran = await kit.run('validate', 'probes.yaml', ...flags);
    expect({ code: ran.code, err: ran.err() }).toMatchObject({ code: 104, err: expect.stringContaining(words) });
  });
});
