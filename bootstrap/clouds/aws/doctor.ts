// The checks of `doctor --cloud aws` for one region, none of which creates a resource: reachability, credentials,
// permissions (dry runs of writes, real calls for reads), the default VPC and the Elastic IP quota. Termination cannot
// be dry-run without an instance, and the EC2 API does not report the vCPU quota; the findings state this.

import type { CloudFinding, CloudLaunchRequest } from '../../cloud.ts';
import type { CallEc2, Ec2Result } from './calls.ts';
import { NO_NETWORK, SUBNET_HINT } from './errors.ts';
import { ec2TagsOf, runTagFilters } from './listing.ts';
import { DEFAULT_NETWORK, type FoundNetwork, findNetwork } from './network.ts';
import { renderPolicy } from './permissions.ts';
import { buildRunInstancesInput, ec2PlacementsOf } from './run-instances.ts';
import { groupNameOf } from './security-group.ts';
import { accountAttributes, elasticIpQuota } from './validate.ts';

const NO_VPC = 'none';

const sampleRequest = (region: string): CloudLaunchRequest => ({
  runId: 'doctor',
  orderId: 'doctor',
  expiresWallMs: 0,
  region,
  zones: [],
  machineTypes: ['t3.micro'],
  count: 1,
  image: null,
  userData: '#cloud-config\n',
  markets: ['on-demand'],
  address: 'ephemeral',
  meshPort: 4001,
  wallMsMax: 60_000,
});

export async function checkRegion(call: CallEc2, region: string, subnetIds: readonly string[]): Promise<readonly CloudFinding[]> {
  const zones = await call('DescribeAvailabilityZones', {});
  if (!zones.ok) {
    const { cause, message, hint = '' } = zones.error;
    const name = cause === 'unreachable' ? 'reachability' : cause === 'permission' ? 'permissions' : 'credentials';
    return [{ name, isOk: false, detail: message, remedy: hint }];
  }
  const names = (zones.value.AvailabilityZones ?? []).map(({ ZoneName }) => ZoneName).join(', ');
  const own = await findNetwork(call, region, subnetIds);
  const [permissions, network, addresses] = await Promise.all([
    checkPermissions(call, region, own),
    checkNetwork(call, region, own),
    checkAddresses(call),
  ]);
  return [
    { name: 'reachability', isOk: true, detail: `EC2 responds; zones ${names}` },
    { name: 'credentials', isOk: true, detail: 'accepted by EC2' },
    ...[permissions, network, addresses],
    {
      name: 'quota of processors', // released wording
      isOk: true,
      detail:
        'not reported by EC2; a launch that exceeds it tries the next type or market. See "Running On-Demand Standard instances" in the Service Quotas console',
    },
  ];
}

async function checkPermissions(call: CallEc2, region: string, own: FoundNetwork): Promise<CloudFinding> {
  const request = sampleRequest(region);
  const { vpcId, subnets } = own.ok ? own.value : DEFAULT_NETWORK;
  const [placement] = ec2PlacementsOf(request, subnets);
  if (placement === undefined) throw new Error('the sample launch request has no placement');
  const tags = ec2TagsOf(request);
  const tried: readonly (readonly [string, Ec2Result<unknown>])[] = await Promise.all([
    named('RunInstances', call('RunInstances', { ...buildRunInstancesInput(request, placement, null, 'dry-run-doctor', 1), DryRun: true })),
    named(
      'CreateSecurityGroup',
      call('CreateSecurityGroup', {
        GroupName: groupNameOf(request),
        Description: 'a dry run',
        ...(vpcId === null ? {} : { VpcId: vpcId }),
        DryRun: true,
        TagSpecifications: [{ ResourceType: 'security-group', Tags: tags }],
      }),
    ),
    named(
      'AllocateAddress',
      call('AllocateAddress', { Domain: 'vpc', DryRun: true, TagSpecifications: [{ ResourceType: 'elastic-ip', Tags: tags }] }),
    ),
    named('DescribeInstances', call('DescribeInstances', { Filters: runTagFilters(request.runId), MaxResults: 5 })),
    named('DescribeVolumes', call('DescribeVolumes', { Filters: runTagFilters(request.runId), MaxResults: 5 })),
    named('DescribeSecurityGroups', call('DescribeSecurityGroups', { Filters: runTagFilters(request.runId), MaxResults: 5 })),
  ]);
  const name = 'permissions';
  const missing = tried.filter(([, result]) => !result.ok && result.error.cause === 'permission').map(([action]) => `ec2:${action}`);
  if (missing.length > 0)
    return {
      name,
      isOk: false,
      detail: `not allowed: ${missing.join(', ')}`,
      remedy: `attach this policy to the user:\n${renderPolicy()}`,
    };
  // Without a VPC, EC2 rejects the dry run early. The network check reports that.
  const expected = ['DryRunOperation', ...NO_NETWORK];
  const broken = tried.find(([, result]) => !result.ok && !expected.includes(result.error.providerCode))?.[1];
  if (broken !== undefined && !broken.ok)
    return { name, isOk: false, detail: broken.error.message, remedy: broken.error.hint ?? 'try again' };
  return {
    name,
    isOk: true,
    detail: `allowed: ${tried.map(([action]) => action).join(', ')}; termination cannot be checked without an instance`,
  };
}

const named = async <Value>(name: string, result: Promise<Ec2Result<Value>>): Promise<readonly [string, Ec2Result<Value>]> => [
  name,
  await result,
];

async function checkNetwork(call: CallEc2, region: string, own: FoundNetwork): Promise<CloudFinding> {
  const name = 'network';
  if (!own.ok) return { name, isOk: false, detail: own.error.message, remedy: own.error.hint ?? '' };
  const { vpcId, subnets } = own.value;
  if (vpcId !== null) {
    const rooms = subnets.map(({ id, zone, free }) => `${id} in ${zone} with ${free} free addresses`);
    return { name, isOk: true, detail: `${vpcId}: ${rooms.join(', ')}` };
  }
  const attributes = await accountAttributes(call);
  if (!attributes.ok) return { name, isOk: false, detail: attributes.error.message, remedy: attributes.error.hint ?? '' };
  const vpc = attributes.value.get('default-vpc') ?? NO_VPC;
  if (vpc !== NO_VPC) return { name, isOk: true, detail: `default VPC ${vpc}` };
  return { name, isOk: false, detail: `${region} has no default VPC`, remedy: `${SUBNET_HINT} --region ${region}` };
}

async function checkAddresses(call: CallEc2): Promise<CloudFinding> {
  const name = 'quota of addresses'; // released wording
  const room = await elasticIpQuota(call);
  if (!room.ok) return { name, isOk: false, detail: room.error.message, remedy: room.error.hint ?? '' };
  return { name, isOk: true, detail: `${room.value.free} of ${room.value.max} Elastic IP addresses are available` };
}
