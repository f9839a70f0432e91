// Fixed trials of the benchmark `fault-safety`: the built program interrupts faults on real services, in namespaces.
// Each fault is longer than its trial, so the interruption always meets it.

import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { createPostgresTemplate, postgresPrograms } from '../../../tools/bench/faults/fault-safety/services.ts';
import { runTrial, type Trial, UNSHARE, violationsOf } from '../../../tools/bench/faults/fault-safety/trials.ts';
import { withSwarmHarness } from '../../../tools/lab/swarm-harness.ts';
import { needsAll, needsCapability, needsInstalled } from '../../support/prerequisites.ts';
import { linkProgram } from '../../support/shared-build.ts';

const probe = (): string =>
  process.getuid?.() === 0 && spawnSync('unshare', [...UNSHARE.slice(1), 'true']).status === 0 ? '' : 'namespaces cannot be created here';
const need = needsAll(
  needsCapability(probe, 'unshare', 'setpriv', 'ip', 'install', 'nginx', 'redis-server'),
  needsInstalled('PostgreSQL', postgresPrograms() !== undefined),
);
const services: Trial['services'] = ['redis', 'postgres', 'nginx'];

const CASES: readonly (readonly [Trial['fault'], Trial['interrupt'], exitCode: number | null])[] = [
  ['restart', 'ctrl-c', 105],
  ['pause', 'abandon', 114],
  ['descriptors', 'kill-seed', null],
];

it.skipIf(need.isMissing)(need.title(`interrupted faults do not harm ${services.join(', ')}`), { timeout: 400_000 }, () =>
  withSwarmHarness(async (harness) => {
    createPostgresTemplate(harness.folder);
    for (const [fault, interrupt, exitCode] of CASES) {
      const trial = { fault, interrupt, services, forMs: 80_000, afterMs: 0 };
      const result = await runTrial(harness, trial);
      const back = services.map(() => ({ whyNotBack: '' }));
      expect(violationsOf(trial, result), result.output).toEqual([]);
      expect(result, result.output).toMatchObject({ exitCode, wasActive: true, residue: [], services: back });
      if (exitCode === 114)
        expect(result.output).toMatch(/MAY STILL BE BROKEN: \w+ on lab.*QUILT_JOURNAL=\/mnt\/journal quilt-swarm heal --here/s);
    }
  }, linkProgram),
);
