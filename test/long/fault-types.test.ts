// The dear half of the compliance suite of fault types: each that scouts carry out is really applied and healed, and the host
// is as it was, byte for byte. A new type is tested because it exists; test/support/fault-stage.ts must be able to see it.

import { execFile, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { lookAtHost } from '../../node/commands/parts/host-hands.ts';
import { loadFaultTypes } from '../../node/runtime/fault-registry.ts';
import type { Staged } from '../support/fault-stage.ts';
import { needsCapability } from '../support/parts.ts';

const OWN = ['--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child'];
const STAGE = fileURLToPath(new URL('../support/fault-stage.ts', import.meta.url));
const CAN = 'test -w /dev/loop-control && test -w /sys/fs/cgroup/cgroup.procs -o -w /sys/fs/cgroup/blkio';
const probe = (): string =>
  spawnSync('unshare', [...OWN, 'sh', '-c', CAN]).status === 0 ? '' : 'no namespaces, cgroups and loop devices can be made here';
const need = needsCapability(probe, 'unshare', 'nft', 'tc', 'ip', 'faketime', 'mkfs.ext4');

/** Beyond that something has changed. */
const SHOWS: Readonly<Record<string, object>> = {
  clock: { hoursAhead: 1 },
  'disk-full': { isFull: true },
  descriptors: { mixers: [[false, expect.stringMatching(/Max open files +\d /), expect.anything()]] },
  restart: { mixers: [] },
};

for (const type of (await loadFaultTypes()).values()) {
  if (type.actor !== 'scout') continue;
  it(`${type.type} is applied, and leaves nothing`, async ({ skip }) => {
    skip(need.isMissing, need.reason);
    const lack = await type.lacks(lookAtHost(), type.options.parse(type.example));
    skip(lack !== null, lack ?? '');
    const { stdout } = await promisify(execFile)('unshare', [...OWN, process.execPath, STAGE, type.type, `/quilt-test-${process.pid}`]);
    const { outcomes, before, during, after, journal }: Staged = JSON.parse(stdout);
    expect(outcomes, JSON.stringify(outcomes)).toMatchObject([{ is: 'applied' }, { is: 'healed' }]);
    expect(before).not.toMatchObject(during);
    expect(during).toMatchObject(SHOWS[type.type] ?? {});
    expect(after).toEqual(before);
    expect(journal).toEqual([]);
  });
}
