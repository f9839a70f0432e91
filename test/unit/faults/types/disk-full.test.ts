// Tests edge cases of the disk-full fault without using any disk space. Tests in test/long fill real disks.

import { mkdirSync, mkdtempSync, readdirSync, realpathSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import type { HostFaultContext } from '../../../../node/faults/fault.ts';
import { isCheckMet, performAction, shellCommandsOf } from '../../../../node/faults/scout/actions.ts';
import type { ServiceRuntime } from '../../../../node/faults/scout/services.ts';
import { faultType } from '../../../../node/faults/types/disk-full.ts';
import { scoutFileOf } from '../../../support/faults/fault-harness.ts';
import { linux } from '../../../support/prerequisites.ts';

const ALL_BYTES = Number.MAX_SAFE_INTEGER;

describe.skipIf(linux.isMissing)(linux.title('disk-full, on Linux'), () => {
  const path = realpathSync(mkdtempSync(join(tmpdir(), 'quilt-fill-')));
  afterAll(() => rmSync(path, { recursive: true }));

  it('is rejected if there is nothing to fill', async () => {
    const context = { file: scoutFileOf({ allow: { paths: [path] } }), tag: 'quilt_1' } as HostFaultContext;
    const changes = await faultType.changes({ path, leave: ALL_BYTES }, context);
    expect(changes).toMatchObject({ problems: [{ message: expect.stringContaining('nothing to fill') }] });
  });

  it('finds its fill file after the folder was rotated', async () => {
    const runtime = {} as ServiceRuntime;
    const [today, old] = [join(path, 'today'), join(path, 'old')];
    const file = join(today, 'quilt_1.fill');
    mkdirSync(today);
    await performAction({ fill: file, leaveBytes: ALL_BYTES }, runtime);
    renameSync(today, old);
    mkdirSync(today);
    expect(await isCheckMet({ noFile: file }, runtime)).toBe(false);
    expect(shellCommandsOf({ remove: file }, runtime.signalLog)).toEqual([expect.stringContaining(old)]);
    await performAction({ remove: file }, runtime);
    expect(readdirSync(old)).toEqual([]);
    rmSync(old, { recursive: true });
    expect(await isCheckMet({ noFile: file }, runtime)).toBe(true);
  });
});
