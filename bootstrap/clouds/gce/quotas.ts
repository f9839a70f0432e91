// Checks a launch request against the allocation quotas of its region before anything is created
// (cloud.google.com/compute/resource-usage). A request may name several machine types and markets, which count against
// different quotas. It is rejected only if no combination of them fits. A quota that the region does not list is
// assumed to be sufficient.

import type { CloudError, CloudLaunchRequest, Market } from '../../cloud.ts';
import { allocatesAddresses } from '../../existing-addresses.ts';
import { diskGbOf, diskTypeOf } from './instance.ts';

export type Quotas = ReadonlyArray<{ readonly metric?: string; readonly limit?: number; readonly usage?: number }>;

export interface SizedRequest {
  readonly request: CloudLaunchRequest;
  /** The vCPUs of each machine type. A type that is missing is not checked. */
  readonly vcpus: ReadonlyMap<string, number>;
  readonly imageGb: number;
}

/** The alternative quotas for one resource of an instance, each with the minimum amount that the instance uses. */
type Demand = ReadonlyMap<string, number>;

const DISK_METRICS: Readonly<Record<string, string>> = { 'pd-balanced': 'SSD_TOTAL_GB', 'hyperdisk-balanced': 'HDB_TOTAL_GB' };

/** E2 and N1 share CPUS, and other families have their own quota. Spot VMs use the standard quota unless they were granted one. */
function cpuMetricOf(machineType: string, market: Market, quotas: Quotas): string {
  if (market === 'spot' && quotas.some(({ metric, limit = 0 }) => metric === 'PREEMPTIBLE_CPUS' && limit > 0)) return 'PREEMPTIBLE_CPUS';
  const [family = ''] = machineType.split('-');
  return family === 'e2' || family === 'n1' ? 'CPUS' : `${family.toUpperCase()}_CPUS`;
}

function demandsOf({ request, vcpus, imageGb }: SizedRequest, quotas: Quotas): Demand[] {
  const { machineTypes, markets, address } = request;
  const cpus = machineTypes.flatMap((type) => markets.map((market) => [cpuMetricOf(type, market, quotas), vcpus.get(type) ?? 0] as const));
  return [
    // Of two entries for one quota, a Map keeps the later one.
    new Map(cpus.sort((a, b) => b[1] - a[1])),
    new Map(machineTypes.map((type) => [DISK_METRICS[diskTypeOf(type)] ?? '', diskGbOf(request, imageGb)])),
    new Map([['INSTANCES', 1]]),
    new Map([['IN_USE_ADDRESSES', address === 'none' ? 0 : 1]]),
    new Map([['STATIC_ADDRESSES', allocatesAddresses(request) ? 1 : 0]]),
  ];
}

/** `earlier` holds the launch's other requests in this region that were checked before this one. */
export function checkGceQuotas(sized: SizedRequest, earlier: readonly SizedRequest[], quotas: Quotas): CloudError[] {
  const { count, region } = sized.request;
  // Google reports a quota without a limit as -1.
  const limited = quotas.filter(({ limit = 0 }) => limit >= 0);
  const free = new Map(limited.map(({ metric, limit = 0, usage = 0 }) => [metric, Math.max(0, limit - usage)]));
  const freeOf = (metric: string): number => free.get(metric) ?? Number.POSITIVE_INFINITY;
  for (const other of earlier) {
    const unambiguousDemands = demandsOf(other, quotas).filter((demand) => demand.size === 1);
    for (const [metric, amount] of unambiguousDemands.flatMap((demand) => [...demand]))
      free.set(metric, Math.max(0, freeOf(metric) - amount * other.request.count));
  }
  return demandsOf(sized, quotas).flatMap((demand): CloudError[] => {
    const alternatives = [...demand];
    if (alternatives.some(([, amount]) => amount === 0)) return [];
    const instancesThatFit = alternatives.reduce((sum, [metric, amount]) => sum + Math.floor(freeOf(metric) / amount), 0);
    if (instancesThatFit >= count) return [];
    const needs = alternatives
      .map(([metric, amount]) => `${amount * count} of the quota ${metric} (${freeOf(metric)} available)`)
      .join(' or ');
    const otherInstancesNote = earlier.length === 0 ? '' : ' in addition to the other instances of this launch';
    return [
      {
        code: 'QUILT_GCE_QUOTA',
        cause: 'quota',
        message: `gce: ${count === 1 ? '1 instance needs' : `${count} instances need`} ${needs} in ${region}; there is room for ${instancesThatFit}${otherInstancesNote}`,
        hint: 'request a higher quota (Google Cloud console: IAM & Admin, Quotas), or spread the instances over more regions',
      },
    ];
  });
}
