// The checks of `doctor --cloud aws` for one region, none of which creates a resource: reachability, credentials,
// permissions (dry runs of writes, real calls for reads), the default VPC and the Elastic IP quota. Termination cannot
// be dry-run without an instance, and the EC2 API does not report the vCPU quota; the findings state this.

import type { CloudFinding, CloudLaunchRequest } from '../../cloud.ts';
import { failedFinding } from '../../cloud.ts';
import type { CallEc2 } from './calls.ts';
import { dryRunAddress, dryRunGroup } from './dry-run.ts';
import { NO_DEFAULT_VPC, SUBNET_HINT } from './errors.ts';
import { runTagFilters } from './listing.ts';
import { DEFAULT_NETWORK, type FoundNetwork, findEc2Network } from './network.ts';
import { renderPolicy } from './permissions.ts';
import { buildRunInstancesInput, ec2PlacementsOf } from './run-instances.ts';
import { accountAttributes, elasticIpQuota, NO_VPC } from './validate.ts';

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

export async function checkEc2Region(call: CallEc2, region: string, subnetIds: readonly string[]): Promise<readonly CloudFinding[]> {
  const zones = await call('DescribeAvailabilityZones', {});
  if (!zones.ok) {
    const { cause } = zones.error;
    const name = cause === 'unreachable' ? 'reachability' : cause === 'permission' ? 'permissions' : 'credentials';
    return [failedFinding(name, zones.error)];
  }
  const zoneNames = (zones.value.AvailabilityZones ?? []).map(({ ZoneName }) => ZoneName).join(', ');
  const foundNetwork = await findEc2Network(call, region, subnetIds);
  const [permissions, network, addresses] = await Promise.all([
    checkPermissions(call, region, foundNetwork),
    checkNetwork(call, region, foundNetwork),
    checkAddresses(call),
  ]);
  return [
    { name: 'reachability', isOk: true, detail: `EC2 responds; zones ${zoneNames}` },
    { name: 'credentials', isOk: true, detail: 'accepted by EC2' },
    ...[permissions, network, addresses],
    {
      name: 'quota of processors',
      isOk: true,
      detail:
        'not reported by EC2; launch checks it if servicequotas:GetServiceQuota is allowed. See "Running On-Demand Standard instances" in the Service Quotas console',
    },
  ];
}

async function checkPermissions(call: CallEc2, region: string, foundNetwork: FoundNetwork): Promise<CloudFinding> {
  const request = sampleRequest(region);
  const { vpcId, subnets } = foundNetwork.ok ? foundNetwork.value : DEFAULT_NETWORK;
  const [placement] = ec2PlacementsOf(request, subnets);
  if (placement === undefined) throw new Error('the sample launch request has no placement');
  const firstPage = { Filters: runTagFilters(request.runId), MaxResults: 5 };
  const calls = {
    RunInstances: call('RunInstances', { ...buildRunInstancesInput(request, placement, null, 'dry-run-doctor', 1), DryRun: true }),
    CreateSecurityGroup: dryRunGroup(call, request, vpcId),
    AllocateAddress: dryRunAddress(call, request),
    DescribeInstances: call('DescribeInstances', firstPage),
    DescribeVolumes: call('DescribeVolumes', firstPage),
    DescribeSecurityGroups: call('DescribeSecurityGroups', firstPage),
  };
  const actions = Object.keys(calls);
  const errors = (await Promise.all(Object.values(calls))).map((result) => (result.ok ? null : result.error));
  const name = 'permissions';
  const missing = actions.filter((_, index) => errors[index]?.cause === 'permission').map((action) => `ec2:${action}`);
  if (missing.length > 0)
    return {
      name,
      isOk: false,
      detail: `not allowed: ${missing.join(', ')}`,
      remedy: `attach this policy to the user:\n${renderPolicy()}`,
    };
  // Without a VPC, EC2 rejects the dry run early. The network check reports that.
  const expectedCodes = ['DryRunOperation', ...NO_DEFAULT_VPC];
  const unexpected = errors.find((error) => error !== null && !expectedCodes.includes(error.providerCode));
  if (unexpected) return failedFinding(name, { hint: 'try again', ...unexpected });
  return { name, isOk: true, detail: `allowed: ${actions.join(', ')}; termination cannot be checked without an instance` };
}

async function checkNetwork(call: CallEc2, region: string, foundNetwork: FoundNetwork): Promise<CloudFinding> {
  const name = 'network';
  if (!foundNetwork.ok) return failedFinding(name, foundNetwork.error);
  const { vpcId, subnets } = foundNetwork.value;
  if (vpcId !== null) {
    const subnetSummaries = subnets.map(({ id, zone, free }) => `${id} in ${zone} with ${free} free addresses`);
    return { name, isOk: true, detail: `${vpcId}: ${subnetSummaries.join(', ')}` };
  }
  const attributes = await accountAttributes(call);
  if (!attributes.ok) return failedFinding(name, attributes.error);
  const vpc = attributes.value.get('default-vpc') ?? NO_VPC;
  if (vpc !== NO_VPC) return { name, isOk: true, detail: `default VPC ${vpc}` };
  return { name, isOk: false, detail: `${region} has no default VPC`, remedy: `${SUBNET_HINT} --region ${region}` };
}

async function checkAddresses(call: CallEc2): Promise<CloudFinding> {
  const name = 'quota of addresses';
  const quota = await elasticIpQuota(call);
  if (!quota.ok) return failedFinding(name, quota.error);
  return { name, isOk: true, detail: `${quota.value.free} of ${quota.value.max} Elastic IP addresses are available` };
}
