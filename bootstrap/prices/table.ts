// The schema of a price table: a provider's prices for instances, disks, addresses and egress, by region and with their
// date. The bundled tables are next to this file, one per provider, and public price lists are converted to the same
// rows. A price without a source is omitted, and estimates use the table's upper bound instead (upper-bound.ts).

import * as z from 'zod';
import awsTable from './aws.json' with { type: 'json' };
import gceTable from './gce.json' with { type: 'json' };
import k8sTable from './k8s.json' with { type: 'json' };
import localTable from './local.json' with { type: 'json' };
import openstackTable from './openstack.json' with { type: 'json' };
import sshTable from './ssh.json' with { type: 'json' };

const usd = z.number().nonnegative().max(100_000);
export const instancePriceSchema = z.strictObject({
  region: z.string().min(1),
  machineType: z.string().min(1),
  vcpus: z.number().positive(),
  memoryGiB: z.number().positive(),
  /** Advertised bandwidth, which small types reach only in bursts. Planning uses the table's `network` instead. */
  networkGbitS: z.number().positive().optional(),
  onDemandUsdPerHour: usd,
  spotUsdPerHour: usd.optional(),
  /** A shared-core or burstable type. It is never chosen automatically for load. */
  isShared: z.boolean().optional(),
  /** A type from the provider's full list, which includes exotic ones. It has a price but is never chosen automatically. */
  isNamedOnly: z.boolean().optional(),
});
const regionPriceSchema = z.strictObject({
  region: z.string().min(1),
  /** Set if it differs from the table's date. */
  asOf: z.iso.date().optional(),
  egressUsdPerGB: usd,
  addressUsdPerHour: usd,
  /** Price of the disk type that a launch requests. */
  diskUsdPerGBMonth: usd.optional(),
});
const networkSchema = z.strictObject({
  source: z.string().min(1),
  /** The bandwidth that each type sustains in each direction. */
  baselineGbitS: z.record(z.string().min(1), z.number().positive()),
  unlistedGbitSPerVcpu: z.number().positive(),
  /** The caps on one instance's traffic with the internet. */
  internetSentGbitS: z.number().positive(),
  internetReceivedGbitS: z.number().positive(),
});
const upperBoundSchema = z.strictObject({
  /** The prices that the bound was derived from, and the reasoning. */
  source: z.string().min(1),
  /** Patterns for the regions and types that it covers. */
  regions: z.string(),
  types: z.string(),
  usdPerVcpuHour: usd,
  usdPerGiBHour: usd,
  egressUsdPerGB: usd,
  addressUsdPerHour: usd,
  diskUsdPerGBMonth: usd,
  /** The most vCPUs that a type of unknown size is assumed to have. Without it, such a type has no bound. */
  unsizedVcpus: z.number().positive().optional(),
  /** The prefix of the types that --mix chooses from in a region without prices. */
  mixFamily: z.string().optional(),
});
const priceTableSchema = z.strictObject({
  /** Provider name, as in `--on`. */
  provider: z.string().regex(/^[a-z][a-z0-9-]*$/),
  /** The last date on which the prices were verified. */
  asOf: z.iso.date(),
  currency: z.literal('USD'),
  source: z.string().min(1),
  note: z.string(),
  /** True for self-hosted machines, which are free. */
  isOwn: z.boolean().optional(),
  /** True if the provider has a public price list, which `prices --refresh` reads. */
  hasPublicList: z.boolean().optional(),
  /** Disk size of each instance with the default image. */
  diskGB: z.number().nonnegative().optional(),
  /** CPU credit price of burstable types, by family (the part of the name before the size). */
  creditUsdPerVcpuHour: z.record(z.string().min(1), usd).optional(),
  /** Set if the provider may bill each started period of this length in full. */
  billingPeriodS: z.number().positive().optional(),
  network: networkSchema.optional(),
  upperBound: upperBoundSchema.optional(),
  regions: z.array(regionPriceSchema).max(500),
  machines: z.array(instancePriceSchema).max(20_000),
});

export type InstancePrice = z.infer<typeof instancePriceSchema>;
export type RegionPrice = z.infer<typeof regionPriceSchema>;
export type UpperBound = z.infer<typeof upperBoundSchema>;
export type PriceTable = z.infer<typeof priceTableSchema>;

/** One region of a provider's public price list. Missing prices are omitted. */
export const publicPricesSchema = z.strictObject({
  asOf: z.iso.date(),
  egressUsdPerGB: usd.optional(),
  addressUsdPerHour: usd.optional(),
  diskUsdPerGBMonth: usd.optional(),
  machines: z.array(instancePriceSchema).max(20_000),
});
export type PublicPrices = z.infer<typeof publicPricesSchema>;

/** Throws for an invalid table. Only bundled tables are parsed, so that is a programming error. */
export function parsePriceTable(value: unknown): PriceTable {
  const table = priceTableSchema.parse(value);
  const { provider, regions, machines } = table;
  const keys = [...regions.map(({ region }) => region), ...machines.map(({ region, machineType }) => `${region} ${machineType}`)];
  const duplicate = keys.find((key, index) => keys.indexOf(key) !== index);
  if (duplicate !== undefined) throw new Error(`${provider} has two prices for ${duplicate}`);
  return table;
}

/** Returns the bundled tables by provider. */
export function bundledPriceTables(): ReadonlyMap<string, PriceTable> {
  const tables = [awsTable, gceTable, k8sTable, localTable, openstackTable, { ...openstackTable, provider: 'rackspace' }, sshTable];
  return new Map(tables.map((table) => [table.provider, parsePriceTable(table)]));
}

const familyOf = ({ machineType }: InstancePrice): string => machineType.replace(/[.-][^.-]*$/, '');
const byFamily = (left: InstancePrice, right: InstancePrice): number =>
  familyOf(left) === familyOf(right) ? left.vcpus - right.vcpus : familyOf(left) < familyOf(right) ? -1 : 1;

/**
 * Replaces a region's prices with the provider's published ones, for all types sold there, unless the table's are
 * newer. Without published egress and address prices, the region's row is unchanged, so a new region stays unpriced.
 */
export function withPublicPrices(table: PriceTable, region: string, published: PublicPrices): PriceTable {
  const previous = table.regions.find((each) => each.region === region);
  if (previous !== undefined && (previous.asOf ?? table.asOf) > published.asOf) return table;
  const { asOf, egressUsdPerGB, addressUsdPerHour, diskUsdPerGBMonth = previous?.diskUsdPerGBMonth } = published;
  const hasNetworkPrices = egressUsdPerGB !== undefined && addressUsdPerHour !== undefined;
  const regionPrice: RegionPrice | undefined = hasNetworkPrices
    ? { region, asOf, egressUsdPerGB, addressUsdPerHour, ...(diskUsdPerGBMonth === undefined ? {} : { diskUsdPerGBMonth }) }
    : previous;
  const selectableTypes = new Map(table.machines.filter(({ isNamedOnly }) => !isNamedOnly).map((price) => [price.machineType, price]));
  const machines = published.machines.map((price): InstancePrice => {
    const known = selectableTypes.get(price.machineType);
    if (known === undefined) return { ...price, region, isNamedOnly: true };
    const { networkGbitS, isShared } = known;
    return { ...price, region, networkGbitS, ...(isShared === undefined ? {} : { isShared }) };
  });
  return {
    ...table,
    regions:
      previous === undefined
        ? [...table.regions, ...(regionPrice === undefined ? [] : [regionPrice])]
        : table.regions.map((each) => (each === previous ? (regionPrice ?? previous) : each)),
    machines: [...table.machines.filter((each) => each.region !== region), ...machines.sort(byFamily)],
  };
}
