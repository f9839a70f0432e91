// Computes the disk size that a run's data needs (CloudLaunchRequest.dataGB), for both launch requests and cost estimates.

/** Space for the operating system, the program and its archive. */
const SYSTEM_GB = 4;

/** Returns the size of a boot disk that holds `dataGB` of run data, and at least the provider's `defaultGB`. */
export const bootDiskGB = (dataGB: number | undefined, defaultGB: number): number =>
  dataGB === undefined ? defaultGB : Math.max(defaultGB, SYSTEM_GB + dataGB);

/** Every image has this much free space, so smaller runs neither request nor check a disk size. */
export const DATA_GB_FREE = 2;
