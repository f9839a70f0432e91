// Selects the network for instances: the region's default VPC, or the subnets in QUILT_AWS_SUBNET (comma-separated
// IDs). The variable may list subnets of several regions, and each region uses those that it has, in the listed order.
// They must be in one VPC, because the run's security group belongs to one.

import type { CloudError, CloudLaunchRequest, CloudResult } from '../../cloud.ts';
import type { CallEc2 } from './calls.ts';
import { requestError } from './errors.ts';

export interface Subnet {
  readonly id: string;
  readonly zone: string;
  /** Number of available IP addresses. */
  readonly free: number;
  /** The IPv4 range. */
  readonly range?: string | undefined;
}

export interface AwsNetwork {
  /** Null means the default VPC. */
  readonly vpcId: string | null;
  /** If empty, EC2 uses the zone's default subnet. */
  readonly subnets: readonly Subnet[];
}

export const DEFAULT_NETWORK: AwsNetwork = { vpcId: null, subnets: [] };

const SUBNET_ID = /^subnet-([0-9a-f]{8}|[0-9a-f]{17})$/;

/** Returns an error if the variable is malformed. */
export function subnetIdsFrom(environment: (name: string) => string | undefined): readonly string[] | CloudError {
  const ids = (environment('QUILT_AWS_SUBNET') ?? '').split(/[\s,]+/).filter((id) => id !== '');
  if (ids.every((id) => SUBNET_ID.test(id))) return [...new Set(ids)];
  return requestError('invalid QUILT_AWS_SUBNET', 'use subnet-..., or several separated by commas');
}

export type FoundNetwork = CloudResult<AwsNetwork>;

export async function findEc2Network(call: CallEc2, region: string, subnetIds: readonly string[]): Promise<FoundNetwork> {
  if (subnetIds.length === 0) return { ok: true, value: DEFAULT_NETWORK };
  // Use a filter, because requesting another region's subnet by ID is an error.
  const found = await call('DescribeSubnets', { Filters: [{ Name: 'subnet-id', Values: subnetIds }] });
  if (!found.ok) return found;
  const rows = subnetIds.flatMap((id) => (found.value.Subnets ?? []).find(({ SubnetId }) => SubnetId === id) ?? []);
  const [vpcId = null, ...others] = new Set(rows.map(({ VpcId = '' }) => VpcId));
  if (vpcId === null) {
    const hint = `check the subnets in QUILT_AWS_SUBNET; list the existing ones with aws ec2 describe-subnets --region ${region}`;
    return { ok: false, error: requestError(`aws ${region} has none of ${subnetIds.join(', ')}`, hint, 'not-found') };
  }
  if (others.length > 0) {
    const message = `the subnets of QUILT_AWS_SUBNET in ${region} are in different VPCs: ${[vpcId, ...others].join(', ')}`;
    return { ok: false, error: requestError(message, 'list subnets of a single VPC') };
  }
  const subnets = rows.map(({ SubnetId = '', AvailabilityZone = '', AvailableIpAddressCount = 0, CidrBlock }) => ({
    id: SubnetId,
    zone: AvailabilityZone,
    free: AvailableIpAddressCount,
    range: CidrBlock,
  }));
  return { ok: true, value: { vpcId, subnets } };
}

/** Returns an error for each requested zone that has no configured subnet. */
export function zonesWithoutSubnet({ zones }: CloudLaunchRequest, { subnets }: AwsNetwork): readonly CloudError[] {
  if (subnets.length === 0) return [];
  const hint = `it has ${subnets.map((subnet) => `${subnet.id} in ${subnet.zone}`).join(', ')}`;
  const missing = zones.filter((zone) => !subnets.some((subnet) => subnet.zone === zone));
  return missing.map((zone) => requestError(`QUILT_AWS_SUBNET names no subnet in ${zone}`, hint));
}
