// Measures disk activity as iostat does, and file system usage. Only whole disks are counted, because partitions and
// stacked devices would count the same bytes again. Only local file systems are queried, because a network file system
// whose server is down would block the scout.

import { type Complain, createPlaces, type Kernel, type Meter, shareOf } from './meter.ts';
import { disksIn, type Mount, mountsIn } from './proc-text.ts';

const DISKS_MAX = 8;
const MOUNTS_MAX = 12;
/** The sector size in /proc/diskstats, regardless of the device. */
const SECTOR_BYTES = 512;
const NO_WHOLE_DISK = /^((loop|z?ram|dm-|md|sr)\d+|(h|s|v|xv)d[a-z]+\d+|.*\dp\d+)$/;
const LOCAL_TYPE = /^(ext[234]|xfs|btrfs|zfs|f2fs|bcachefs|tmpfs)$/;
const OF_THE_SYSTEM = /^\/(dev$|(proc|sys|run|var\/lib\/(docker|containers|kubelet))\/)/;

export function diskMeter(kernel: Kernel, complain: Complain): Meter {
  const hasPlace = createPlaces('disks', DISKS_MAX, complain);
  return ({ level, count, grown, elapsedMs }) => {
    for (const { disk, ...counts } of disksIn(kernel.read('/proc/diskstats'))) {
      if (NO_WHOLE_DISK.test(disk) || !hasPlace(disk)) continue;
      const more = (name: keyof typeof counts): number => grown(`${name} ${disk}`, counts[name]);
      level('host_disk_busy', shareOf(more('busyMs'), elapsedMs), { disk });
      level('host_disk_wait', (more('readMs') + more('writeMs')) / more('requests'), { disk });
      count('host_disk_read', more('readSectors') * SECTOR_BYTES, { disk });
      count('host_disk_written', more('writtenSectors') * SECTOR_BYTES, { disk });
    }
  };
}

const canFill = ({ path, type, isReadOnly }: Mount): boolean =>
  !isReadOnly && (type === 'overlay' ? path === '/' : LOCAL_TYPE.test(type) && !OF_THE_SYSTEM.test(path));

/** Measures each file system that is mounted when the scout starts, once per device. */
export function fullnessMeter(kernel: Kernel, complain: Complain): Meter {
  const uppermost = new Map(mountsIn(kernel.read('/proc/self/mountinfo')).map((mount) => [mount.path, mount]));
  const byDevice = Map.groupBy([...uppermost.values()].filter(canFill), ({ device }) => device);
  const mounts = [...byDevice.values()].flatMap(([first]) => first?.path ?? []).filter(createPlaces('file systems', MOUNTS_MAX, complain));
  return ({ level }) => {
    for (const mount of mounts) level('host_disk_used', kernel.fullness(mount), { mount });
  };
}
