// Checks the route tables of a request's subnets, and the existing security groups that it names ("Subnet route tables" in the
// Amazon VPC user guide). A subnet without a table of its own uses the main table of its VPC.

import { type CloudError, type CloudLaunchRequest, TAG_KEYS } from '../../cloud.ts';
import {
  ALL_ADDRESSES,
  ALL_PORTS,
  checkExistingFirewalls,
  checkRoutes,
  isPrivateIpv4,
  type NetworkRoute,
  needsRoute,
  networkError,
  refuseOrWarnOfRoutes,
} from '../../network-checks.ts';
import type { PrintNote } from '../../validation-notes.ts';
import { type RouteTable, tagOf } from './api-types.ts';
import type { CallEc2, Ec2Result } from './calls.ts';
import type { AwsNetwork } from './network.ts';
import { accountAttributes, NO_VPC } from './validate.ts';

export async function validateEc2Network(
  call: CallEc2,
  request: CloudLaunchRequest,
  network: AwsNetwork,
  printNote: PrintNote,
): Promise<readonly CloudError[]> {
  // Public instances of a default VPC may reach a private host through a VPN in their image, which no route shows.
  const mayUseOwnVpn = network.vpcId === null && request.address !== 'none' && isPrivateIpv4(request.joinsAt ?? 'internet');
  const checksRoutes = needsRoute(request) && !mayUseOwnVpn;
  if (!checksRoutes && request.firewalls === undefined) return [];
  const attributes = network.vpcId === null ? await accountAttributes(call) : null;
  const skipRoutes = (action: string, error: CloudError): CloudError[] => {
    if (error.cause !== 'permission') return [error];
    printNote(`aws ${request.region}: the routes were not checked, because ec2:${action} is not allowed`);
    return [];
  };
  if (attributes?.ok === false)
    return request.firewalls === undefined ? skipRoutes('DescribeAccountAttributes', attributes.error) : [attributes.error];
  const vpcId = network.vpcId ?? attributes?.value.get('default-vpc') ?? NO_VPC;
  const groupErrors = await checkGroups(call, request, vpcId, printNote);
  // The dry run reports a missing default VPC, with its own remedy.
  if (groupErrors.length > 0 || !checksRoutes || vpcId === NO_VPC) return groupErrors;
  const tables = await fetchRouteTables(call, vpcId);
  if (!tables.ok) return skipRoutes('DescribeRouteTables', tables.error);
  return refuseOrWarnOfRoutes(request, checkSubnets(request, network, tables.value), printNote);
}

async function fetchRouteTables(call: CallEc2, vpcId: string): Promise<Ec2Result<readonly RouteTable[]>> {
  const found = await call('DescribeRouteTables', { Filters: [{ Name: 'vpc-id', Values: [vpcId] }] });
  return found.ok ? { ok: true, value: found.value.RouteTables ?? [] } : found;
}

function checkSubnet(request: CloudLaunchRequest, id: string, tables: readonly RouteTable[]): CloudError[] {
  const mainTable = tables.find(({ Associations }) => Associations?.some(({ Main }) => Main));
  const table = tables.find(({ Associations }) => Associations?.some(({ SubnetId }) => SubnetId === id)) ?? mainTable;
  // The owner of a shared VPC may keep its tables from this account.
  return table === undefined ? [] : checkRoutes(request, `aws ${request.region}: ${id}`, routesOf(table));
}

/** One suitable subnet is enough, because the launch skips the others. */
function checkSubnets(request: CloudLaunchRequest, { subnets }: AwsNetwork, tables: readonly RouteTable[]): CloudError[] {
  const { region, zones } = request;
  if (subnets.length === 0) return checkRoutes(request, `aws ${region}: the default VPC`, tables.flatMap(routesOf));
  const allowed = subnets.filter(({ zone }) => zones.length === 0 || zones.includes(zone));
  const errorsBySubnet = allowed.map(({ id }) => checkSubnet(request, id, tables));
  return errorsBySubnet.some((errors) => errors.length === 0) ? [] : errorsBySubnet.flat();
}

/** Removes the subnets whose routes do not suit the request, so that a list may hold both public and private ones. */
export async function withRoutedSubnets(call: CallEc2, request: CloudLaunchRequest, network: AwsNetwork): Promise<AwsNetwork> {
  if (network.vpcId === null || network.subnets.length < 2 || !needsRoute(request)) return network;
  const tables = await fetchRouteTables(call, network.vpcId);
  if (!tables.ok) return network;
  const subnets = network.subnets.filter(({ id }) => checkSubnet(request, id, tables.value).length === 0);
  return subnets.length === 0 ? network : { ...network, subnets };
}

const routesOf = ({ Routes = [] }: RouteTable): NetworkRoute[] =>
  Routes.flatMap(({ DestinationCidrBlock, DestinationPrefixListId, GatewayId = '', NetworkInterfaceId, State }): NetworkRoute[] => {
    const isEndpoint = GatewayId.startsWith('vpce-');
    // The prefix list of an endpoint holds only a service such as S3. Any other list may hold any address.
    const destination = DestinationPrefixListId !== undefined && !isEndpoint ? ALL_ADDRESSES : DestinationCidrBlock;
    if (destination === undefined || State === 'blackhole') return [];
    if (GatewayId.startsWith('igw-')) return [{ destination, via: 'internet-gateway' }];
    return [{ destination, via: isEndpoint || NetworkInterfaceId !== undefined ? 'appliance' : 'private' }];
  });

async function checkGroups(call: CallEc2, request: CloudLaunchRequest, vpcId: string, printNote: PrintNote): Promise<CloudError[]> {
  const { firewalls, region } = request;
  if (firewalls === undefined) return [];
  const Filters = [
    { Name: 'group-id', Values: firewalls },
    { Name: 'vpc-id', Values: [vpcId] },
  ];
  const found = await call('DescribeSecurityGroups', { Filters });
  if (!found.ok) return [found.error];
  const groups = (found.value.SecurityGroups ?? []).map(({ GroupId = '', Tags, IpPermissions = [] }) => ({
    name: GroupId,
    runId: tagOf(Tags, TAG_KEYS.run),
    portRanges: IpPermissions.filter(({ IpProtocol }) => IpProtocol === 'tcp' || IpProtocol === '-1').map(
      ({ IpProtocol, FromPort = 0, ToPort = 0 }) => (IpProtocol === 'tcp' ? ([FromPort, ToPort] as const) : ALL_PORTS),
    ),
  }));
  const missing = firewalls.filter((id) => !groups.some(({ name }) => name === id));
  if (missing.length === 0) return checkExistingFirewalls(request, `aws ${region}`, groups, printNote);
  const hint = "name a group of this VPC, or set QUILT_AWS_SUBNET to subnets of the group's VPC";
  const vpc = vpcId === NO_VPC ? 'a default VPC' : vpcId;
  return [networkError(`aws ${region} has no security group ${missing.join(', ')} in ${vpc}`, hint)];
}
