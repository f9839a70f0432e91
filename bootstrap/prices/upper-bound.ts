// Fills the gaps of a price table for one request: first with the prices that the request states, then with the table's upper bound.
// The bound covers only ordinary types, because no price per vCPU holds for those with accelerators, much memory or a whole host.

import { typeSizeOf } from '../instance-size.ts';
import type { StatedValues } from '../request-settings.ts';
import type { InstancePrice, PriceTable, RegionPrice, UpperBound } from './table.ts';

export interface Quote<Price> {
  readonly price: Price;
  /** True if the price of the instance or of its traffic is the upper bound. Disks and addresses cost too little to count. */
  readonly isBound: boolean;
}

/** The most memory per vCPU of a type that the bound covers, unless its size says otherwise. */
const GIB_PER_VCPU_MAX = 4;

const boundIn = ({ upperBound }: PriceTable, region: string): UpperBound | undefined =>
  upperBound !== undefined && new RegExp(upperBound.regions).test(region) ? upperBound : undefined;

export function quoteRegion(table: PriceTable, region: string, stated: StatedValues = {}): Quote<RegionPrice> | undefined {
  const listed = table.regions.find((each) => each.region === region);
  const bound = boundIn(table, region);
  const base = listed ?? bound;
  if (base === undefined) return undefined;
  const price = {
    region,
    asOf: listed?.asOf,
    egressUsdPerGB: stated.egressUsdPerGB ?? base.egressUsdPerGB,
    addressUsdPerHour: base.addressUsdPerHour,
    diskUsdPerGBMonth: base.diskUsdPerGBMonth ?? bound?.diskUsdPerGBMonth,
  };
  return { price, isBound: listed === undefined && stated.egressUsdPerGB === undefined };
}

export function quoteInstance(
  table: PriceTable,
  region: string,
  machineType: string,
  stated: StatedValues = {},
): Quote<InstancePrice> | undefined {
  const listed = table.machines.find((each) => each.region === region && each.machineType === machineType);
  const bound = boundIn(table, region);
  // The provider bills a type by its real size, even if the request uses less of it.
  const size = typeSizeOf(table, machineType) ?? typeSizeOf(table, machineType, stated);
  const vcpus = size?.vcpus ?? bound?.unsizedVcpus;
  const memoryGiB = size?.memoryGiB ?? (vcpus ?? 1) * GIB_PER_VCPU_MAX;
  const priced = (onDemandUsdPerHour: number): InstancePrice => ({ region, machineType, vcpus: vcpus ?? 1, memoryGiB, onDemandUsdPerHour });
  if (stated.usdPerHour !== undefined) return { price: priced(stated.usdPerHour), isBound: false };
  if (listed !== undefined) return { price: listed, isBound: false };
  if (bound === undefined || vcpus === undefined || !new RegExp(bound.types, 'i').test(machineType)) return undefined;
  return { price: priced(vcpus * bound.usdPerVcpuHour + memoryGiB * bound.usdPerGiBHour), isBound: true };
}

/** Returns the types that --mix may choose in a region: those with a price, or else one family that nearly every region has. */
export function offeredTypes(table: PriceTable, region: string): InstancePrice[] {
  const offered = table.machines.filter(({ isShared, isNamedOnly }) => !isShared && !isNamedOnly);
  const listed = offered.filter((each) => each.region === region);
  const family = boundIn(table, region)?.mixFamily;
  if (listed.length > 0 || family === undefined) return listed;
  const types = new Set(offered.map(({ machineType }) => machineType).filter((type) => type.startsWith(family)));
  return [...types].flatMap((type) => quoteInstance(table, region, type)?.price ?? []);
}

/** Says how to replace a bound or a missing price. */
export function exactPriceHint({ provider, hasPublicList }: PriceTable, region: string): string {
  const settings = 'append ,price=DOLLARS (per instance and hour) and ,egress-price=DOLLARS (per GB) to --on';
  // The regions of China and the isolated ones are not in the public price list.
  const isListed = hasPublicList && !/^(cn-|eusc-|\w+-iso)/.test(region);
  return isListed ? `run quilt-swarm prices --refresh ${provider}:${region}, or ${settings}` : settings;
}

export function boundText({ usdPerVcpuHour, usdPerGiBHour, egressUsdPerGB, addressUsdPerHour, diskUsdPerGBMonth }: UpperBound): string {
  const hourly = `${usdPerVcpuHour} USD per vCPU, ${usdPerGiBHour} per GiB of memory and ${addressUsdPerHour} per address for an hour`;
  return `${hourly}, ${diskUsdPerGBMonth} per GB-month of disk, and ${egressUsdPerGB} per GB of traffic`;
}
