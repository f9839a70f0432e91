// Fault `disk-full`: allocates one file that takes up the free space of a file system, without writing any data. The
// blocks reserved for root stay free, as on a disk that a service has filled.

import { readdirSync, statfsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { ok } from '../../base/errors.ts';
import { absolutePathSchema, sizeSchema } from '../../plan/option-schemas.ts';
import { formatBytes } from '../../stats/units.ts';
import type { HostFaultType } from '../fault.ts';
import { isWritable } from '../scout/cgroups.ts';
import { missingUtility, realFolderOf } from '../scout/fault-targets.ts';
import { faultRejection } from '../scout/process-selection.ts';
import { withShortForm } from '../short-form.ts';

const options = withShortForm(
  'path',
  z.string(),
  z.strictObject({
    path: absolutePathSchema.describe('The folder in which the fill file is created.'),
    leave: sizeSchema.prefault('0B').describe('Space to leave free. The fault is refused if no more than this is free already.'),
  }),
);

/** Space that the scout needs for its own store and log. Healing needs none. */
const SCOUT_BYTES = 50e6;

function wouldStarveScout(folder: string, leaveBytes: number): boolean {
  const { dev } = statSync(folder);
  const { bfree, bavail, bsize } = statfsSync(folder);
  const reserveBytes = process.geteuid?.() === 0 ? (bfree - bavail) * bsize : 0;
  const openFiles = readdirSync('/proc/self/fd').map((number) => statSync(`/proc/self/fd/${number}`, { throwIfNoEntry: false }));
  return leaveBytes + reserveBytes < SCOUT_BYTES && openFiles.some((file) => file?.isFile() && file.dev === dev);
}

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'disk-full',
  actor: 'scout',
  exhausts: 'disk space',
  summary: 'fills the file system of a folder',
  details:
    "It requires `fallocate`. Blocks that are reserved for root remain free. On a disk with the scout's own files, 50 MB " +
    'must remain. Healing cannot find the file `quilt_*.fill` if it was moved out of its folder.',
  options,
  example: '/srv/recordings',
  hitUnit: 'bytes',
  describe: ({ path, leave }) => `the disk of ${path} is full${leave === 0 ? '' : ` except for ${formatBytes(leave)}`}`,
  scope: ({ path }) => ({ paths: [path] }),
  missingPrerequisite: (host) => missingUtility(host, 'fallocate'),
  async changes({ path, leave }, context) {
    const folder = realFolderOf(path, context);
    if (!folder.ok) return folder;
    if (!isWritable(folder.value))
      return faultRejection(`the scout has no permission to write to ${path}`, 'choose another folder on that disk');
    const { blocks, bavail, bsize } = statfsSync(folder.value);
    if (blocks === 0) return faultRejection(`the file system of ${path} has no size and cannot be filled`, 'choose a folder on a disk');
    if (bavail * bsize <= leave)
      return faultRejection(
        `nothing to fill: the disk of ${path} has only ${formatBytes(bavail * bsize)} free`,
        'use a smaller value for leave, or free some space',
      );
    if (wouldStarveScout(folder.value, leave))
      return faultRejection(
        `the scout keeps its own files on the disk of ${path}`,
        'add leave: 50MB, or move its --data folder and its output to another disk',
      );
    const file = join(folder.value, `${context.tag}.fill`);
    return ok([
      {
        what: `the file ${file}`,
        holds: `the room on device ${statSync(folder.value).dev}`,
        make: [{ fill: file, leaveBytes: leave }],
        undo: [{ remove: file }],
        isGone: { noFile: file },
        hits: { sizeOf: file },
        isRemoved: { noFile: file },
        outlivesBoot: true,
      },
    ]);
  },
};
