// Tests a simulator build that the operator passes with --with, and that a scenario uses as ./extras/NAME. A local run
// takes it from a folder. A launch takes it from a git revision and ships it with the program; the folder's current
// content is a different build and must not run.

import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { thinRuntimeEnvironment } from '../../support/clouds/thin-runtime.ts';
import { needs } from '../../support/prerequisites.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';

const need = needs('git', 'curl');
const probe = fileURLToPath(new URL('../../../node/endpoints/examples/probe.sh', import.meta.url));
let harness: SwarmHarness;
let build: string;
const pathOf = (...names: string[]): string => join(harness.folder, ...names);
const git = (...args: string[]): void =>
  void execFileSync('git', ['-C', build, '-c', 'user.name=t', '-c', 'user.email=t@localhost', ...args]);

beforeAll(async () => {
  harness = await createSwarmHarness();
  Object.assign(harness.environment, thinRuntimeEnvironment());
  build = pathOf('build');
  mkdirSync(join(build, 'bin'), { recursive: true });
  copyFileSync(probe, join(build, 'bin', 'probe.sh'));
  chmodSync(join(build, 'bin', 'probe.sh'), 0o755);
  git('init', '--quiet');
  git('add', '.');
  git('commit', '--quiet', '-m', 'first');
  writeFileSync(
    pathOf('probes.yaml'),
    `name: probes
groups:
  probes:
    type: exec
    load: { endpoints: 2, shape: [{ step: 2, for: 3s }] }
    behavior:
      command: [./extras/sim/bin/probe.sh, '${harness.target.url}/']
      targets: ['${new URL(harness.target.url).host}']
      metrics: { probe_ms: { kind: trend, unit: ms }, probe_ok: { kind: rate, unit: percent } }
thresholds:
  ep_failed: count==0
`,
  );
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

const expectCleanRun = ({ code, out, err }: Awaited<ReturnType<SwarmHarness['run']>>): void => {
  expectPassed(code, out(), err());
  const summary = JSON.parse(out()) as Summary;
  expect(summary).toMatchObject({ load: { total: { started: 2, failed: 0 } } });
};

describe.skipIf(need.isMissing)(need.title('a build passed with --with'), { timeout: SWARM_TIMEOUT_MS * 2 }, () => {
  it('is used from its folder by local nodes', async () => {
    const result = await harness.run('run', 'probes.yaml', '-n', '2', '--with', `sim=${build}`, '--json');
    expectCleanRun(result);
  });

  it('is used from a git revision by the instances of a launch', async () => {
    writeFileSync(join(build, 'bin', 'probe.sh'), '#!/bin/sh\nexit 1\n');
    const result = await harness.run('launch', 'probes.yaml', '--on', 'local:eu:c1=1', '--with', `sim=${build}#HEAD`, '--json');
    expectCleanRun(result);
    expect(readFileSync(join(build, 'bin', 'probe.sh'), 'utf8')).toContain('exit 1');
  });

  it.each([
    [['--with', 'sim=nowhere'], 'nowhere does not exist'],
    [['--with', 'sim=build#v9'], 'git'],
    [['--with', 'SIM=build'], 'invalid --with SIM=build'],
    [['--with', 'sim=build', '--with', 'sim=build'], 'two extras are named sim'],
    [[], 'file ./extras/sim/bin/probe.sh does not exist'],
  ])('with %j is rejected before anything starts', async (flags, args) => {
    const result = await harness.run('validate', 'probes.yaml', ...flags);
    expect({ code: result.code, err: result.err() }).toMatchObject({ code: 104, err: expect.stringContaining(args) });
  });
});
