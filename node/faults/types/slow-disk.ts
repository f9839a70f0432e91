// Fault `slow-disk`: throttles the reads and writes of a service's cgroup on one disk. Any previous limit is restored
// afterwards. With cgroup v1, only direct and synchronous writes are throttled, not those that go to the page cache.

import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { ok } from '../../base/errors.ts';
import { absolutePathSchema, sizeSchema } from '../../plan/option-schemas.ts';
import { formatBytes } from '../../stats/units.ts';
import type { HitCounter, HostChange, HostFaultType } from '../fault.ts';
import { type Cgroup, cgroupOf, isWritable } from '../scout/cgroups.ts';
import { realFolderOf, requireOneContainer, targetProcessesOf } from '../scout/fault-targets.ts';
import { processNameSchema } from '../scout/process-options.ts';
import { faultRejection } from '../scout/process-selection.ts';
import { isInContainer, readTextOrEmpty } from '../scout/processes.ts';

const options = z.strictObject({
  process: processNameSchema,
  path: absolutePathSchema.describe('A path on the disk to throttle.'),
  rate: sizeSchema.refine((bytes) => bytes >= 1000, 'at least 1kB').describe('Limit of the reads and writes per second, such as `1MB`.'),
});

const THROTTLE_FILES = { 1: ['blkio.throttle.read_bps_device', 'blkio.throttle.write_bps_device'], 2: ['io.max'] } as const;

/** Returns `major:minor` of the whole disk, because a partition cannot be throttled. Returns '' if the folder is not on a block device. */
function diskOf(folder: string): string {
  const { dev } = statSync(folder);
  // makedev(3)
  const block = `/sys/dev/block/${(dev >>> 8) & 0xfff}:${(dev & 0xff) | ((dev >>> 12) & 0xfff00)}`;
  return readTextOrEmpty(existsSync(`${block}/partition`) ? `${block}/../dev` : `${block}/dev`).trim();
}

/** Counts the bytes that pass through the limit in this throttle file. */
function throttledBytesOf(folder: string, name: string, disk: string): HitCounter {
  const pressureFile = join(folder, 'io.pressure');
  if (name === 'io.max') return { pressureFile, file: join(folder, 'io.stat'), pattern: `^${disk} .*?rbytes=(\\d+) wbytes=(\\d+)` };
  return {
    pressureFile,
    file: join(folder, 'blkio.throttle.io_service_bytes'),
    pattern: `^${disk} ${name.includes('read') ? 'Read' : 'Write'} (\\d+)`,
  };
}

/** An existing limit that is already lower is kept. */
export function throttleChanges({ version, folder }: Cgroup, disk: string, rate: number): HostChange[] {
  const unlimited = version === 1 ? `${disk} 0` : `${disk} rbps=max wbps=max riops=max wiops=max`;
  return THROTTLE_FILES[version].flatMap((name) => {
    const file = join(folder, name);
    const originalLine = new RegExp(`^${disk} .*`, 'm').exec(readTextOrEmpty(file))?.[0] ?? unlimited;
    const throttledLine = originalLine.replace(/(?<= |bps=)(\d+|max)\b/g, (currentLimit) =>
      String(Math.min(rate, Number(currentLimit) || rate)),
    );
    if (throttledLine === originalLine) return [];
    const what = `disk ${disk} in ${file}`;
    return {
      what,
      holds: what,
      make: [{ write: file, text: throttledLine }],
      undo: [{ write: file, text: originalLine }],
      isGone: { file, lacksLine: throttledLine },
      hits: throttledBytesOf(folder, name, disk),
      isRemoved: { file, lacksLine: throttledLine },
    };
  });
}

export const faultType: HostFaultType<z.output<typeof options>> = {
  type: 'slow-disk',
  actor: 'scout',
  summary: 'throttles a disk for a unit or cgroup',
  details:
    'The cgroup needs the `io` controller (`IOAccounting=yes`). With cgroup v1, ' +
    'only reads and direct or synchronous writes are throttled.',
  options,
  example: { process: 'mixer', path: '/srv/recordings', rate: '1MB' },
  hitUnit: 'bytes',
  describe: ({ process, path, rate }) => `${process} is limited to ${formatBytes(rate)} per second on the disk of ${path}`,
  scope: ({ process, path }) => ({ processes: [process], paths: [path] }),
  missingPrerequisite: async () =>
    cgroupOf(process.pid, 'blkio') === null ? 'no cgroups are mounted: start the scout on the host itself' : null,
  async changes({ process: name, path, rate }, context) {
    const target = targetProcessesOf(name, context);
    if (!target.ok) return target;
    const single = requireOneContainer(name, target.value);
    if (!single.ok) return single;
    const folder = realFolderOf(path, context);
    if (!folder.ok) return folder;
    const disk = diskOf(folder.value);
    if (disk === '') return faultRejection(`${path} is not on a block device`, 'choose a folder on ext4 or XFS');
    const { definition, oldest } = target.value;
    const serviceCgroup = definition.unit === undefined ? definition.cgroup : `/${definition.unit}`;
    const { containerIds } = definition;
    if ((serviceCgroup ?? containerIds) === undefined)
      return faultRejection(
        `the cgroup of ${name} may contain other processes`,
        'identify it by unit, cgroup, container or pod in scout.yaml',
      );
    const cgroup = cgroupOf(oldest.pid, 'blkio');
    if (
      cgroup === null ||
      !(containerIds === undefined ? `${cgroup.path}/`.includes(`${serviceCgroup}/`) : isInContainer(cgroup.path, containerIds)) ||
      !isWritable(join(cgroup.folder, THROTTLE_FILES[cgroup.version][0]))
    )
      return faultRejection(
        `${name} has no io controller that the scout can write to`,
        'set IOAccounting=yes in its unit, and start the scout as root',
      );
    const changes = throttleChanges(cgroup, disk, rate).map((change) => ({ ...change, cgroupOwner: oldest }));
    return changes.length > 0 ? ok(changes) : faultRejection(`${name} is already limited to that rate or less`, 'use a lower rate');
  },
};
