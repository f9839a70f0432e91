// Validates a launch request before anything is billed: first offline, then the zones, instance types, image and free
// addresses. The dry runs of dry-run.ts follow.

import { suggestion } from '../../../node/base/suggest.ts';
import type { CloudError, CloudLaunchRequest } from '../../cloud.ts';
import { allocatesAddresses } from '../../existing-addresses.ts';
import { networkError, rangeContains } from '../../network-checks.ts';
import { errorsOfRules, type RequestRule } from '../../request-rules.ts';
import { type PrintNote, refuseUnlessIgnored } from '../../validation-notes.ts';
import { checkElasticIps } from './addresses.ts';
import type { CallEc2, Ec2Result } from './calls.ts';
import { fetchPages } from './calls.ts';
import { requestError } from './errors.ts';
import { type AwsNetwork, zonesWithoutSubnet } from './network.ts';
import { isRegion } from './partitions.ts';

/** EC2 allows 16 KB before Base64 encoding. */
export const EC2_USER_DATA_BYTES_MAX = 16_384;
const COUNT_MAX = 1_000;
const RUN_ID = /^[A-Za-z0-9][A-Za-z0-9-]{0,62}$/;
const REQUEST_ID = /^[a-z0-9-]{1,20}$/;
const IMAGE = /^(ami-[0-9a-f]{8,17}|resolve:ssm:[\w./:-]{1,512})$/;
const OFFERINGS_PAGE_SIZE = 100;

const notFound = (message: string, hint: string): CloudError => requestError(message, hint, 'not-found');

/** Runs the checks that need no API call. */
export function validateEc2RequestOffline(request: CloudLaunchRequest): readonly CloudError[] {
  const { region, count, markets, machineTypes, image, userData, meshPort, runId, orderId } = request;
  const bytes = Buffer.byteLength(userData);
  const isCountValid = Number.isInteger(count) && count >= 1 && count <= COUNT_MAX;
  const sizeHint = `EC2 allows ${EC2_USER_DATA_BYTES_MAX}; download large content at boot instead`;
  const rules: RequestRule[] = [
    [!isCountValid, `cannot launch ${count} instances in one request`, `use a count from 1 to ${COUNT_MAX}`],
    [machineTypes.length === 0, 'no instance type was given', 'specify one, such as c7i.large'],
    [markets.length === 0, 'no market was given', 'use on-demand, spot or both'],
    [bytes > EC2_USER_DATA_BYTES_MAX, `the user data is too large: ${bytes} bytes`, sizeHint],
    [image !== null && !IMAGE.test(image), `'${image}' is not a valid image`, 'use ami-..., or resolve:ssm: followed by a parameter name'],
    [!(meshPort >= 1 && meshPort <= 65_535), `invalid port ${meshPort}`, 'use a port from 1 to 65535'],
    [
      !RUN_ID.test(runId) || !REQUEST_ID.test(orderId),
      `'${runId}' and '${orderId}' are not valid tag values`,
      'use only letters, digits and -',
    ],
  ];
  const unknownRegion = notFound(`aws has no region '${region}'`, 'use a region name such as us-east-1, without a zone letter');
  return [...(isRegion(region) ? [] : [unknownRegion]), ...errorsOfRules(rules, requestError)];
}

/** Validates a request against the EC2 API. It must have passed `validateEc2RequestOffline`. */
export async function validateEc2Request(
  call: CallEc2,
  request: CloudLaunchRequest,
  network: AwsNetwork,
  earlier: readonly CloudLaunchRequest[],
  printNote: PrintNote,
): Promise<readonly CloudError[]> {
  const zones = await call('DescribeAvailabilityZones', {});
  // If the first call fails, the others would fail too.
  if (!zones.ok) return [zones.error];
  const zoneNames = (zones.value.AvailabilityZones ?? []).flatMap(({ ZoneName }) => ZoneName ?? []);
  const zoneErrors = request.zones
    .filter((zone) => !zoneNames.includes(zone))
    .map((zone) => notFound(`aws ${request.region} has no zone '${zone}'`, suggestion(zone, zoneNames)));
  if (zoneErrors.length > 0) return zoneErrors;
  const subnetErrors = zonesWithoutSubnet(request, network);
  if (subnetErrors.length > 0) return subnetErrors;
  const [quotaErrors, ...checks] = await Promise.all([
    checkAddressQuota(call, request, earlier),
    checkInstanceTypes(call, request, network),
    checkImage(call, request),
    checkElasticIps(call, request, allowedZonesOf(request, network)),
  ]);
  const predictions = [...quotaErrors, ...checkSubnetSpace(request, network, earlier), ...checkSources(request, network, earlier)];
  return [...checks.flat(), ...refuseUnlessIgnored(request, predictions, printNote)];
}

/** Empty if EC2 may choose any zone of the region. */
function allowedZonesOf({ zones }: CloudLaunchRequest, { subnets }: AwsNetwork): readonly string[] {
  return zones.length > 0 ? zones : [...new Set(subnets.map(({ zone }) => zone))];
}

async function checkInstanceTypes(call: CallEc2, request: CloudLaunchRequest, network: AwsNetwork): Promise<readonly CloudError[]> {
  const { machineTypes, region } = request;
  const zones = allowedZonesOf(request, network);
  const offers = await fetchOfferedZones(call, machineTypes);
  if (!offers.ok) return [offers.error];
  return machineTypes.flatMap((type) => {
    const offeredZones = offers.value.get(type) ?? [];
    const hint = `aws ec2 describe-instance-type-offerings --region ${region} --location-type availability-zone`;
    if (offeredZones.length === 0) return [notFound(`aws ${region} has no instance type '${type}'`, hint)];
    if (zones.length === 0 || zones.some((zone) => offeredZones.includes(zone))) return [];
    return [notFound(`${type} is not offered in ${zones.join(', ')}`, `it is offered in ${offeredZones.join(', ')}`)];
  });
}

/** Returns the zones that offer each instance type. */
export async function fetchOfferedZones(
  call: CallEc2,
  machineTypes: readonly string[],
): Promise<Ec2Result<ReadonlyMap<string, readonly string[]>>> {
  const pages = await fetchPages(call, 'DescribeInstanceTypeOfferings', {
    LocationType: 'availability-zone',
    Filters: [{ Name: 'instance-type', Values: machineTypes }],
    MaxResults: OFFERINGS_PAGE_SIZE,
  });
  if (!pages.ok) return pages;
  const zones = new Map<string, string[]>();
  for (const { InstanceType = '', Location = '' } of pages.value.flatMap(({ InstanceTypeOfferings = [] }) => InstanceTypeOfferings))
    zones.set(InstanceType, [...(zones.get(InstanceType) ?? []), Location]);
  return { ok: true, value: zones };
}

async function checkImage(call: CallEc2, { image, region }: CloudLaunchRequest): Promise<readonly CloudError[]> {
  if (image === null || !image.startsWith('ami-')) return [];
  const found = await call('DescribeImages', { ImageIds: [image] });
  if (!found.ok) return [found.error];
  if ((found.value.Images ?? []).length > 0) return [];
  return [notFound(`aws ${region} has no image ${image}`, 'images are regional: use one from this region, or omit --image')];
}

async function checkAddressQuota(
  call: CallEc2,
  request: CloudLaunchRequest,
  earlier: readonly CloudLaunchRequest[],
): Promise<readonly CloudError[]> {
  const { region } = request;
  if (!allocatesAddresses(request)) return [];
  const earlierInRegion = earlier.filter((other) => other.region === region && allocatesAddresses(other));
  const count = earlierInRegion.reduce((sum, other) => sum + other.count, request.count);
  const quota = await elasticIpQuota(call);
  if (!quota.ok) return [quota.error];
  if (quota.value.free >= count) return [];
  const { free, max } = quota.value;
  const message = `${count} Elastic IP addresses are needed${earlierInRegion.length === 0 ? '' : ' for the whole launch'}, but only ${free} of the account's ${max} in ${region} are available`;
  const hint = 'launch fewer instances, release addresses, or request a higher quota in the Service Quotas console';
  return [{ code: 'QUILT_AWS_QUOTA', message, hint, cause: 'quota' }];
}

export async function elasticIpQuota(call: CallEc2): Promise<Ec2Result<{ free: number; max: number }>> {
  const attributes = await accountAttributes(call);
  if (!attributes.ok) return attributes;
  const used = await call('DescribeAddresses', {});
  if (!used.ok) return used;
  const max = Number(attributes.value.get('vpc-max-elastic-ips') ?? 0);
  return { ok: true, value: { max, free: max - (used.value.Addresses ?? []).length } };
}

/** The attribute default-vpc of an account that has none in the region. */
export const NO_VPC = 'none';

export async function accountAttributes(call: CallEc2): Promise<Ec2Result<ReadonlyMap<string, string>>> {
  const result = await call('DescribeAccountAttributes', { AttributeNames: ['vpc-max-elastic-ips', 'default-vpc'] });
  if (!result.ok) return result;
  const rows = (result.value.AccountAttributes ?? []).map(
    ({ AttributeName = '', AttributeValues }) => [AttributeName, AttributeValues?.[0]?.AttributeValue ?? ''] as const,
  );
  return { ok: true, value: new Map(rows) };
}

/** The default subnets have thousands of addresses, and are not checked. */
function checkSubnetSpace(request: CloudLaunchRequest, { subnets }: AwsNetwork, earlier: readonly CloudLaunchRequest[]): CloudError[] {
  const needed = earlier.filter(({ region }) => region === request.region).reduce((sum, { count }) => sum + count, request.count);
  const free = subnets.reduce((sum, subnet) => sum + subnet.free, 0);
  if (subnets.length === 0 || request.mayBePartial || needed <= free) return [];
  const message = `the launch needs ${needed} addresses in ${subnets.map(({ id }) => id).join(', ')}, but only ${free} are free`;
  return [requestError(message, 'add subnets to QUILT_AWS_SUBNET, or launch fewer, larger instances')];
}

/** The other instances of the region connect to a private committee from their addresses in the same subnets. */
function checkSources(request: CloudLaunchRequest, { subnets }: AwsNetwork, earlier: readonly CloudLaunchRequest[]): CloudError[] {
  const { region, allowFrom, address, bundlePort, count } = request;
  const hasNeighbors = count > 1 || earlier.some((other) => other.region === region);
  if (allowFrom === undefined || bundlePort === undefined || address !== 'none' || !hasNeighbors) return [];
  const ranges = subnets.flatMap(({ range }) => range ?? []);
  const isAdmitted = (range: string): boolean => allowFrom.some((source) => rangeContains(source, range) || rangeContains(range, source));
  if (ranges.length === 0 || ranges.some(isAdmitted)) return [];
  const settings = ranges.map((range) => `,allow-from=${range}`).join('');
  return [networkError(`aws ${region}: allow-from would close the committee to the instances in its own subnets`, `add ${settings}`)];
}
