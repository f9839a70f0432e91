// Tests edge cases of the disk-full fault without using any disk space. Tests in test/long fill real disks.

import { mkdirSync, mkdtempSync, readdirSync, realpathSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { faultType } from '../../node/faults/disk-full.ts';
import type { HostContext } from '../../node/faults/fault.ts';
import { commandsOf, isMet, perform } from '../../node/scout/actions.ts';
import type { Machine } from '../../node/scout/machine.ts';
import { scoutFileOf } from '../support/fault-lab.ts';

const ALL_BYTES = Number.MAX_SAFE_INTEGER;

describe.skipIf(process.platform !== 'linux')('disk-full, on Linux', () => {
  const path = realpathSync(mkdtempSync(join(tmpdir(), 'quilt-fill-')));
  afterAll(() => rmSync(path, { recursive: true }));

  it('is rejected if there is nothing to fill', async () => {
    const context = { file: scoutFileOf({ allow: { paths: [path] } }), tag: 'quilt_1' } as HostContext;
    const changes = await faultType.changes({ path, leave: ALL_BYTES }, context);
    expect(changes).toMatchObject({ problems: [{ message: expect.stringContaining('nothing to fill') }] });
  });

  it('finds its fill file after the folder was rotated', async () => {
    const machine = {} as Machine;
    const [today, old] = [join(path, 'today'), join(path, 'old')];
    const file = join(today, 'quilt_1.fill');
    mkdirSync(today);
    await perform({ fill: file, leaveBytes: ALL_BYTES }, machine);
    renameSync(today, old);
    mkdirSync(today);
    expect(await isMet({ noFile: file }, machine)).toBe(false);
    expect(commandsOf({ remove: file })).toEqual([expect.stringContaining(old)]);
    await perform({ remove: file }, machine);
    expect(readdirSync(old)).toEqual([]);
    rmSync(old, { recursive: true });
    expect(await isMet({ noFile: file }, machine)).toBe(true);
  });
});
