// Measures disk activity as iostat does, and file system usage. Only whole disks are counted, because partitions and
// stacked devices would count the same bytes again. Only local file systems are queried, because a network file system
// whose server is down would block the scout.

import { clampedRatio, createSeriesLimiter, type KernelReader, type Meter, type ReportMeterError } from './meter.ts';
import { type Mount, parseDiskStats, parseMounts } from './proc-text.ts';

const DISKS_MAX = 8;
const MOUNTS_MAX = 12;
/** The sector size in /proc/diskstats, regardless of the device. */
const SECTOR_BYTES = 512;
const NOT_WHOLE_DISK = /^((loop|z?ram|dm-|md|sr)\d+|(h|s|v|xv)d[a-z]+\d+|.*\dp\d+)$/;
const LOCAL_TYPE = /^(ext[234]|xfs|btrfs|zfs|f2fs|bcachefs|tmpfs)$/;
const SYSTEM_MOUNT = /^\/(dev$|(proc|sys|run|var\/lib\/(docker|containers|kubelet))\/)/;

export function diskMeter(kernel: KernelReader, reportError: ReportMeterError): Meter {
  const isTracked = createSeriesLimiter('disks', DISKS_MAX, reportError);
  return ({ level, count, delta: counterDelta, elapsedMs }) => {
    for (const { disk, ...counts } of parseDiskStats(kernel.read('/proc/diskstats'))) {
      if (NOT_WHOLE_DISK.test(disk) || !isTracked(disk)) continue;
      const delta = (name: keyof typeof counts): number => counterDelta(`${name} ${disk}`, counts[name]);
      level('host_disk_busy', clampedRatio(delta('busyMs'), elapsedMs), { disk });
      level('host_disk_wait', (delta('readMs') + delta('writeMs')) / delta('requests'), { disk });
      count('host_disk_read', delta('readSectors') * SECTOR_BYTES, { disk });
      count('host_disk_written', delta('writtenSectors') * SECTOR_BYTES, { disk });
    }
  };
}

const canFill = ({ path, type, isReadOnly }: Mount): boolean =>
  !isReadOnly && (type === 'overlay' ? path === '/' : LOCAL_TYPE.test(type) && !SYSTEM_MOUNT.test(path));

/** Measures each file system that is mounted when the scout starts, once per device. */
export function diskUsageMeter(kernel: KernelReader, reportError: ReportMeterError): Meter {
  const topmostByPath = new Map(parseMounts(kernel.read('/proc/self/mountinfo')).map((mount) => [mount.path, mount]));
  const byDevice = Map.groupBy([...topmostByPath.values()].filter(canFill), ({ device }) => device);
  const mounts = [...byDevice.values()]
    .flatMap(([first]) => first?.path ?? [])
    .filter(createSeriesLimiter('file systems', MOUNTS_MAX, reportError));
  return ({ level }) => {
    for (const mount of mounts) level('host_disk_used', kernel.usedFraction(mount), { mount });
  };
}
