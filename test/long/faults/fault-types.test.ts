// The slow half of the compliance suite for fault types. Each type that scouts execute is really applied and healed,
// must count what it hit, and must leave the host exactly as before. New types are tested automatically, so test/support/faults/fault-sandbox.ts must be
// able to observe their effect.

import { execFile, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, it, type TestContext } from 'vitest';
import { inspectHost } from '../../../node/app/faults/host-faults.ts';
import { loadFaultTypes } from '../../../node/runtime/registry/fault-registry.ts';
import type { FaultSandboxResult, FaultTrial } from '../../support/faults/fault-sandbox.ts';
import { needsCapability } from '../../support/prerequisites.ts';

const UNSHARE_FLAGS = ['--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child'];
const SANDBOX_SCRIPT = fileURLToPath(new URL('../../support/faults/fault-sandbox.ts', import.meta.url));
const CAPABILITY_CHECK = 'test -w /dev/loop-control && test -w /sys/fs/cgroup/cgroup.procs -o -w /sys/fs/cgroup/blkio';
const probe = (): string =>
  spawnSync('unshare', [...UNSHARE_FLAGS, 'sh', '-c', CAPABILITY_CHECK]).status === 0
    ? ''
    : 'namespaces, cgroups and loop devices cannot be created here';
const need = needsCapability(probe, 'unshare', 'nft', 'tc', 'ip', 'faketime', 'mkfs.ext4');

const BUSY: FaultTrial = { mode: 'busy' };
const IDLE: FaultTrial = { mode: 'idle' };

/** Specific effects that are checked in addition to any change. */
const EXPECTED_EFFECTS: Readonly<Record<string, object>> = {
  clock: { hoursAhead: 1 },
  'disk-full': { isFull: true },
  descriptors: { mixers: [[false, expect.stringMatching(/Max open files +\d /), expect.anything()]] },
  restart: { mixers: [] },
};

/** By the unit of a fault type, or by its name: shell commands with which something else removes the fault. */
const REMOVALS: Readonly<Record<string, readonly string[]>> = {
  packets: ['nft list tables | grep quilt_ | sed s/^/delete\\ / | xargs -L1 nft'],
  dependency: ['nft list tables | grep quilt_ | sed s/^/flush\\ / | xargs -L1 nft'],
  bandwidth: ['tc qdisc del dev v0 root'],
  pause: ['kill -CONT $mixer'],
  descriptors: ['prlimit --pid=$mixer --nofile=$(ulimit -n):'],
  'disk-full': ['rm /srv/recordings/*.fill'],
  clock: ['echo +0 > /srv/clock'],
  'cpu-hog': ['kill $hog'],
  proxy: ['rm /srv/journal/proxies/*'],
};

for (const type of (await loadFaultTypes()).values()) {
  // Faults on a cluster change no host. pod-faults.test.ts applies them.
  if (type.actor !== 'scout' || type.checkCluster) continue;
  const unit = type.hitUnit;
  const needsTraffic = unit === 'packets' || unit === 'connections' || type.type === 'slow-disk';
  const removals = [...(REMOVALS[unit ?? ''] ?? []), ...(REMOVALS[type.type] ?? [])].map(
    (removal): FaultTrial => ({ mode: 'removed', removal }),
  );
  // The trials of a type share a sandbox. The idle one is first, so that it meets no traffic of the busy one.
  const trials = [...(needsTraffic ? [IDLE] : []), BUSY, ...removals];
  let sandbox: Promise<{ stdout: string }> | undefined;

  async function resultOf({ skip }: TestContext, trial: FaultTrial): Promise<FaultSandboxResult> {
    skip(need.isMissing, need.reason);
    const missingPrerequisite =
      type.actor === 'scout' ? ((await type.missingPrerequisite?.(inspectHost(), type.options.parse(type.example))) ?? null) : null;
    skip(missingPrerequisite !== null, missingPrerequisite ?? '');
    const command = [process.execPath, SANDBOX_SCRIPT, type.type, `/quilt-test-${process.pid}`, JSON.stringify(trials)];
    sandbox ??= promisify(execFile)('unshare', [...UNSHARE_FLAGS, ...command]);
    return JSON.parse((await sandbox).stdout)[trials.indexOf(trial)];
  }

  it(`${type.type} is applied, counts its hits, and leaves nothing behind`, { timeout: 240_000 }, async (context) => {
    const { outcomes, before, during, after, journal } = await resultOf(context, BUSY);
    const hits = { unit, count: unit === null ? null : expect.toSatisfy((count) => count > 0) };
    expect(outcomes, JSON.stringify(outcomes)).toMatchObject([{ is: 'applied' }, { is: 'healed', hits }]);
    expect(outcomes[1]).not.toHaveProperty('hits.isRemoved');
    expect(before).not.toMatchObject(during);
    expect(during).toMatchObject(EXPECTED_EFFECTS[type.type] ?? {});
    expect(after).toEqual(before);
    expect(journal).toEqual([]);
  });

  if (needsTraffic)
    it(`${type.type} hits nothing on an idle host`, async (context) => {
      expect((await resultOf(context, IDLE)).outcomes[1]).toMatchObject({ is: 'healed', hits: { unit, count: 0 } });
    });

  for (const trial of removals)
    it(`${type.type} notices its removal by ${trial.removal}`, async (context) => {
      const { outcomes, before, after } = await resultOf(context, trial);
      expect(outcomes[1]).toMatchObject({ is: 'healed', hits: { isRemoved: true } });
      expect(after).toEqual(before);
    });
}
