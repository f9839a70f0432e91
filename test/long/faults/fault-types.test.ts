// The slow half of the compliance suite for fault types. Each type that scouts execute is really applied and healed,
// and the host must be exactly as before. New types are tested automatically, so test/support/faults/fault-sandbox.ts must be
// able to observe their effect.

import { execFile, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { inspectHost } from '../../../node/app/faults/host-faults.ts';
import { loadFaultTypes } from '../../../node/runtime/registry/fault-registry.ts';
import type { FaultSandboxResult } from '../../support/faults/fault-sandbox.ts';
import { needsCapability } from '../../support/prerequisites.ts';

const UNSHARE_FLAGS = ['--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child'];
const SANDBOX_SCRIPT = fileURLToPath(new URL('../../support/faults/fault-sandbox.ts', import.meta.url));
const CAPABILITY_CHECK = 'test -w /dev/loop-control && test -w /sys/fs/cgroup/cgroup.procs -o -w /sys/fs/cgroup/blkio';
const probe = (): string =>
  spawnSync('unshare', [...UNSHARE_FLAGS, 'sh', '-c', CAPABILITY_CHECK]).status === 0
    ? ''
    : 'namespaces, cgroups and loop devices cannot be created here';
const need = needsCapability(probe, 'unshare', 'nft', 'tc', 'ip', 'faketime', 'mkfs.ext4');

/** Specific effects that are checked in addition to any change. */
const EXPECTED_EFFECTS: Readonly<Record<string, object>> = {
  clock: { hoursAhead: 1 },
  'disk-full': { isFull: true },
  descriptors: { mixers: [[false, expect.stringMatching(/Max open files +\d /), expect.anything()]] },
  restart: { mixers: [] },
};

for (const type of (await loadFaultTypes()).values()) {
  if (type.actor !== 'scout') continue;
  it(`${type.type} is applied, and leaves nothing behind`, async ({ skip }) => {
    skip(need.isMissing, need.reason);
    const missingPrerequisite = await type.missingPrerequisite(inspectHost(), type.options.parse(type.example));
    skip(missingPrerequisite !== null, missingPrerequisite ?? '');
    const { stdout } = await promisify(execFile)('unshare', [
      ...UNSHARE_FLAGS,
      process.execPath,
      SANDBOX_SCRIPT,
      type.type,
      `/quilt-test-${process.pid}`,
    ]);
    const { outcomes, before, during, after, journal }: FaultSandboxResult = JSON.parse(stdout);
    expect(outcomes, JSON.stringify(outcomes)).toMatchObject([{ is: 'applied' }, { is: 'healed' }]);
    expect(before).not.toMatchObject(during);
    expect(during).toMatchObject(EXPECTED_EFFECTS[type.type] ?? {});
    expect(after).toEqual(before);
    expect(journal).toEqual([]);
  });
}
