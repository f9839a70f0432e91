// Determines what an instance sustains for a whole run: its cores, its memory, and its bandwidth to and from the internet. A
// request's own settings come first, then the provider's table, then the name of the type. What remains is assumed, and reported.

import type { LaunchRequest } from './launch-request.ts';
import { KUBERNETES, parsePodType } from './pod-request.ts';
import type { PriceTable } from './prices/table.ts';
import type { StatedValues } from './request-settings.ts';

export const GIB_BYTES = 2 ** 30;

export interface TypeSize {
  readonly vcpus: number;
  readonly memoryGiB?: number | undefined;
}

export interface InstanceSize {
  readonly cores: number;
  readonly memoryBytes: number;
  readonly sentBps: number;
  readonly receivedBps: number;
  /** The settings of --on whose values had to be assumed. */
  readonly assumed: readonly ('cores' | 'memory' | 'bandwidth')[];
}

/** As in the compute-optimized families, which have the least. */
const GIB_PER_CORE_ASSUMED = 2;
const GBIT_S_ASSUMED = 1;

const AWS_GIB_PER_VCPU: Readonly<Record<string, number>> = { c: 2, m: 4, r: 8 };
const GCE_GIB_PER_VCPU: Readonly<Record<string, number>> = { highcpu: 1, standard: 4, highmem: 8 };
const AWS_BURSTABLE_GIB: Readonly<Record<string, number>> = { nano: 0.5, micro: 1, small: 2, medium: 4 };
const GCE_SHARED_CORE_GIB: Readonly<Record<string, number>> = { 'e2-micro': 1, 'e2-small': 2, 'e2-medium': 4 };
/** The flavors that OpenStack's installation guide and DevStack create. */
const DEFAULT_FLAVORS: Readonly<Record<string, TypeSize>> = {
  'm1.small': { vcpus: 1, memoryGiB: 2 },
  'm1.medium': { vcpus: 2, memoryGiB: 4 },
  'm1.large': { vcpus: 4, memoryGiB: 8 },
  'm1.xlarge': { vcpus: 8, memoryGiB: 16 },
};

function awsSizeOf(type: string): TypeSize | null {
  const [, family = '', size, multiple = ''] = /^([a-z]+)\d[a-z\d-]*\.(nano|micro|small|medium|large|(\d*)xlarge)$/.exec(type) ?? [];
  if (size === undefined) return null;
  const smallVcpus = size === 'large' || (family === 't' && !/^t2\.(nano|micro|small)/.test(type)) ? 2 : 1;
  const vcpus = size.endsWith('xlarge') ? 4 * Number(multiple || 1) : smallVcpus;
  if (family === 't') return { vcpus, memoryGiB: AWS_BURSTABLE_GIB[size] ?? 4 * vcpus };
  const gibPerVcpu = AWS_GIB_PER_VCPU[family];
  return { vcpus, memoryGiB: gibPerVcpu && gibPerVcpu * vcpus };
}

function gceSizeOf(type: string): TypeSize | null {
  if (Object.hasOwn(GCE_SHARED_CORE_GIB, type)) return { vcpus: 2, memoryGiB: GCE_SHARED_CORE_GIB[type] };
  const [, kind = '', count, memoryMiB] = /^(?:[a-z\d]+-)?(highcpu|standard|highmem|custom)-(\d+)(?:-(\d+))?$/.exec(type) ?? [];
  if (count === undefined) return null;
  const vcpus = Number(count);
  return { vcpus, memoryGiB: kind === 'custom' ? Number(memoryMiB ?? 0) / 1024 || undefined : GCE_GIB_PER_VCPU[kind]! * vcpus };
}

/** Reads the names of Rackspace Flex (gp.0.2.4), of its classic cloud (general1-4) and of the Sovereign Cloud Stack (SCS-2V-4). */
function flavorSizeOf(type: string): TypeSize | null {
  const match =
    /^[a-z]{2}\.\d+\.(\d+)\.(\d+)$/.exec(type) ?? /^general1-((\d+))$/.exec(type) ?? /^SCS-(\d+)[LVTC]i?-(\d+)(?:-\w+)?$/.exec(type);
  return match === null ? (DEFAULT_FLAVORS[type] ?? null) : { vcpus: Number(match[1]), memoryGiB: Number(match[2]) };
}

/** A type such as `c4` gives the cores of a self-hosted machine. Only a pod's memory follows from it. */
function ownSizeOf(type: string, provider: string): TypeSize | null {
  const size = parsePodType(type);
  return size && { vcpus: size.cores, memoryGiB: provider === KUBERNETES ? size.memoryGiB : undefined };
}

const SIZE_READERS: Readonly<Record<string, (type: string) => TypeSize | null>> = {
  aws: awsSizeOf,
  gce: gceSizeOf,
  openstack: flavorSizeOf,
  rackspace: flavorSizeOf,
};

/** Returns the size of a type, which is the same in every region, or null if it is unknown. */
export function typeSizeOf(table: PriceTable | undefined, type: string, stated: StatedValues = {}): TypeSize | null {
  const known = table?.isOwn
    ? ownSizeOf(type, table.provider)
    : (table?.machines.find(({ machineType }) => machineType === type) ?? SIZE_READERS[table?.provider ?? '']?.(type));
  const vcpus = stated.cores ?? known?.vcpus;
  return vcpus ? { vcpus, memoryGiB: stated.memoryBytes === undefined ? known?.memoryGiB : stated.memoryBytes / GIB_BYTES } : null;
}

type SizedRequest = Pick<LaunchRequest, 'machineTypes' | 'settings'>;

function sizeOfType(table: PriceTable | undefined, type: string, stated: StatedValues, defaultCores: number): InstanceSize {
  const known = typeSizeOf(table, type, stated);
  const cores = known?.vcpus ?? defaultCores;
  const memoryBytes = stated.memoryBytes ?? (known?.memoryGiB && known.memoryGiB * GIB_BYTES);
  const network = table?.network;
  const baselineGbitS = network?.baselineGbitS[type];
  // The burstable families of AWS sustain far less per vCPU than the others, and about the same among themselves.
  const similarGbitS = network?.baselineGbitS[type.replace(/^t\d\w?\./, 't4g.')];
  const ownGbitS = baselineGbitS ?? similarGbitS ?? (network === undefined ? GBIT_S_ASSUMED : network.unlistedGbitSPerVcpu * cores);
  const bpsWithin = (capGbitS = Number.POSITIVE_INFINITY): number => stated.bandwidthBps ?? 1e9 * Math.min(ownGbitS, capGbitS);
  const values = { cores: known?.vcpus, memory: memoryBytes, bandwidth: stated.bandwidthBps ?? baselineGbitS };
  return {
    cores,
    memoryBytes: memoryBytes ?? cores * GIB_PER_CORE_ASSUMED * GIB_BYTES,
    sentBps: bpsWithin(network?.internetSentGbitS),
    receivedBps: bpsWithin(network?.internetReceivedGbitS),
    assumed: (['cores', 'memory', 'bandwidth'] as const).filter((name) => values[name] === undefined),
  };
}

/** Returns the least that any of the request's types sustains. */
export function instanceSizeOf(
  table: PriceTable | undefined,
  { machineTypes, settings }: SizedRequest,
  defaultCores: number,
): InstanceSize {
  const sizes = machineTypes.map((type) => sizeOfType(table, type, settings?.stated ?? {}, defaultCores));
  const least = (key: Exclude<keyof InstanceSize, 'assumed'>): number => Math.min(...sizes.map((size) => size[key]));
  return {
    cores: least('cores'),
    memoryBytes: least('memoryBytes'),
    sentBps: least('sentBps'),
    receivedBps: least('receivedBps'),
    assumed: [...new Set(sizes.flatMap(({ assumed }) => assumed))],
  };
}
