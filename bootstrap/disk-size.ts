// How large an instance's disk must be for the data of a run (LaunchOrder.dataGB), for orders and for prices alike.

/** The operating system, the program and its archive. */
const SYSTEM_GB = 4;

/** The size of a boot disk that holds `dataGB` of run data; never less than the provider's `defaultGB`. */
export const bootDiskGB = (dataGB: number | undefined, defaultGB: number): number =>
  dataGB === undefined ? defaultGB : Math.max(defaultGB, SYSTEM_GB + dataGB);
