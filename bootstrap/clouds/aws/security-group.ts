// Creates and tags the security group of a run in a region. By default its ports are open to all addresses, because those
// of peers at other providers are not known in advance. Several launch requests may ask for the group concurrently. A
// group with the same name but without the run's tags is not touched.

import { type CloudLaunchRequest, firewallSuffixOf, openPortsOf, TAG_KEYS } from '../../cloud.ts';
import type { Ec2Input } from './api-types.ts';
import { type IpPermission, type SecurityGroup, tagOf } from './api-types.ts';
import { type CallEc2, type Ec2Result, fetchPages, hasEc2ErrorCode } from './calls.ts';
import { NO_GROUP } from './errors.ts';
import { ec2TagsOf, runTagFilters } from './listing.ts';
import type { Ec2LaunchOptions } from './run-instances.ts';

/** A small page suffices, because a run has at most two groups in a region. */
const PAGE_SIZE = 100;
/** Number of polls, one second apart, for a new group to become visible. */
const POLLS_MAX = 20;
const POLL_MS = 1_000;

export const groupNameOf = (request: CloudLaunchRequest): string => `quilt-${request.runId}${firewallSuffixOf(request)}`;

export async function listSecurityGroups(
  call: CallEc2,
  runId: string | null,
  signal?: AbortSignal,
): Promise<Ec2Result<readonly SecurityGroup[]>> {
  const pages = await fetchPages(call, 'DescribeSecurityGroups', { Filters: runTagFilters(runId), MaxResults: PAGE_SIZE }, { signal });
  return pages.ok ? { ok: true, value: pages.value.flatMap(({ SecurityGroups = [] }) => SecurityGroups) } : pages;
}

/** Returns the group's ID, and creates the group if it does not exist. Returns null if the request names existing groups. */
export async function ensureSecurityGroup(init: Ec2LaunchOptions): Promise<Ec2Result<string | null>> {
  const { call, request, signal } = init;
  if (request.firewalls !== undefined) return { ok: true, value: null };
  const { allowFrom = ['0.0.0.0/0', '::/0'] } = request;
  const found = await listSecurityGroups(call, request.runId, signal);
  if (!found.ok) return found;
  let id = found.value.find(({ GroupName }) => GroupName === groupNameOf(request))?.GroupId;
  if (id === undefined) {
    const created = await createGroup(init);
    if (!created.ok) return created;
    id = created.value;
  }
  const authorized = await call(
    'AuthorizeSecurityGroupIngress',
    { GroupId: id, IpPermissions: openPortsOf(request).map((port) => allowTcp(port, ...allowFrom)) },
    { signal, retryCodes: NO_GROUP },
  );
  return authorized.ok || hasEc2ErrorCode(authorized, ['InvalidPermission.Duplicate']) ? { ok: true, value: id } : authorized;
}

/** Returns an ingress rule for a TCP port from these CIDR blocks, such as 203.0.113.0/24. */
export const allowTcp = (port: number, ...networks: readonly string[]): IpPermission => ({
  IpProtocol: 'tcp',
  FromPort: port,
  ToPort: port,
  IpRanges: networks.filter((network) => !network.includes(':')).map((CidrIp) => ({ CidrIp })),
  Ipv6Ranges: networks.filter((network) => network.includes(':')).map((CidrIpv6) => ({ CidrIpv6 })),
});

export const groupInputOf = (request: CloudLaunchRequest, vpcId: string | null, Description: string): Ec2Input<'CreateSecurityGroup'> => ({
  GroupName: groupNameOf(request),
  Description,
  ...(vpcId === null ? {} : { VpcId: vpcId }),
  TagSpecifications: [{ ResourceType: 'security-group', Tags: ec2TagsOf(request) }],
});

async function createGroup({ call, request, network: { vpcId }, signal, sleep }: Ec2LaunchOptions): Promise<Ec2Result<string>> {
  const { runId } = request;
  const created = await call('CreateSecurityGroup', groupInputOf(request, vpcId, `quilt-swarm run ${runId}`), { signal });
  if (created.ok) return { ok: true, value: created.value.GroupId ?? '' };
  if (!hasEc2ErrorCode(created, ['InvalidGroup.Duplicate'])) return created;
  // The group was created by another request of the run, by a launcher that has since died, or by an attempt whose
  // response was lost. EC2 may not show it yet. Search with a name filter, because the GroupNames parameter only covers
  // the default VPC.
  const nameFilters = [
    { Name: 'group-name', Values: [groupNameOf(request)] },
    ...(vpcId === null ? [] : [{ Name: 'vpc-id', Values: [vpcId] }]),
  ];
  for (let poll = 1; poll <= POLLS_MAX && !signal.aborted; poll++) {
    const found = await call('DescribeSecurityGroups', { Filters: nameFilters }, { signal });
    if (!found.ok) return found;
    const groups = found.value.SecurityGroups ?? [];
    const runGroup = groups.find(({ Tags }) => tagOf(Tags, TAG_KEYS.run) === runId);
    if (runGroup?.GroupId !== undefined) return { ok: true, value: runGroup.GroupId };
    if (groups.length > 0) break;
    await sleep(POLL_MS);
  }
  const hint = `delete the security group ${groupNameOf(request)} if it is unused, or use another run ID`;
  return { ok: false, error: { ...created.error, hint } };
}
