// Creates and tags the security group of a run in a region. Its ports are open to all addresses, because the addresses
// of peers at other providers are not known in advance. Several launch requests may ask for the group concurrently. A
// group with the same name but without the run's tags is not touched.

import { type CloudComponents, firewallSuffixOf, type LaunchOrder, MARKS, openPortsOf } from '../../cloud.ts';
import { type Answer, type CallEc2, isRefusedFor } from './calls.ts';
import { filtersOf, marksOf } from './listing.ts';
import type { Network } from './network.ts';
import { NO_GROUP } from './refusals.ts';
import { type IpPermission, type SecurityGroup, tagOf } from './shapes.ts';

/** A small page suffices, because a run has at most two groups in a region. */
const PAGE = 100;
const PAGES_MAX = 100;
/** Number of polls, one second apart, for a new group to become visible. */
const LOOKS_MAX = 20;
const LOOK_MS = 1_000;

export const groupNameOf = (order: LaunchOrder): string => `quilt-${order.runId}${firewallSuffixOf(order)}`;

export async function groupsOf(call: CallEc2, runId: string | null, signal?: AbortSignal): Promise<Answer<readonly SecurityGroup[]>> {
  const groups: SecurityGroup[] = [];
  let token: string | undefined;
  for (let page = 0; page < PAGES_MAX; page++) {
    const input = { Filters: filtersOf(runId), MaxResults: PAGE, ...(token === undefined ? {} : { NextToken: token }) };
    const answer = await call('DescribeSecurityGroups', input, signal === undefined ? {} : { signal });
    if (!answer.ok) return answer;
    groups.push(...(answer.value.SecurityGroups ?? []));
    token = answer.value.NextToken;
    if (token === undefined || token === '') break;
  }
  return { ok: true, value: groups };
}

export interface GroupInit extends Pick<CloudComponents, 'sleep'> {
  readonly call: CallEc2;
  readonly order: LaunchOrder;
  readonly network: Network;
  readonly signal: AbortSignal;
}

/** Returns the group's ID, and creates the group if it does not exist. */
export async function ensureGroup(init: GroupInit): Promise<Answer<string>> {
  const { call, order, signal } = init;
  const found = await groupsOf(call, order.runId, signal);
  if (!found.ok) return found;
  let id = found.value.find(({ GroupName }) => GroupName === groupNameOf(order))?.GroupId;
  if (id === undefined) {
    const made = await makeGroup(init);
    if (!made.ok) return made;
    id = made.value;
  }
  const opened = await call(
    'AuthorizeSecurityGroupIngress',
    { GroupId: id, IpPermissions: openPortsOf(order).map((port) => allowTcp(port, '0.0.0.0/0', '::/0')) },
    { signal, notYet: NO_GROUP },
  );
  return opened.ok || isRefusedFor(opened, ['InvalidPermission.Duplicate']) ? { ok: true, value: id } : opened;
}

/** Returns an ingress rule for a TCP port from these CIDR blocks, such as 203.0.113.0/24. */
export const allowTcp = (port: number, ...networks: readonly string[]): IpPermission => ({
  IpProtocol: 'tcp',
  FromPort: port,
  ToPort: port,
  IpRanges: networks.filter((network) => !network.includes(':')).map((CidrIp) => ({ CidrIp })),
  Ipv6Ranges: networks.filter((network) => network.includes(':')).map((CidrIpv6) => ({ CidrIpv6 })),
});

async function makeGroup({ call, order, network: { vpcId }, signal, sleep }: GroupInit): Promise<Answer<string>> {
  const { runId } = order;
  const made = await call(
    'CreateSecurityGroup',
    {
      GroupName: groupNameOf(order),
      Description: `quilt-swarm run ${runId}`,
      ...(vpcId === null ? {} : { VpcId: vpcId }),
      TagSpecifications: [{ ResourceType: 'security-group', Tags: marksOf(order) }],
    },
    { signal },
  );
  if (made.ok) return { ok: true, value: made.value.GroupId ?? '' };
  if (!isRefusedFor(made, ['InvalidGroup.Duplicate'])) return made;
  // The group was created by another request of the run, by a launcher that has since died, or by an attempt whose
  // response was lost. EC2 may not show it yet. Search with a name filter, because the GroupNames parameter only covers
  // the default VPC.
  const named = [{ Name: 'group-name', Values: [groupNameOf(order)] }, ...(vpcId === null ? [] : [{ Name: 'vpc-id', Values: [vpcId] }])];
  for (let look = 1; look <= LOOKS_MAX && !signal.aborted; look++) {
    const found = await call('DescribeSecurityGroups', { Filters: named }, { signal });
    if (!found.ok) return found;
    const groups = found.value.SecurityGroups ?? [];
    const mine = groups.find(({ Tags }) => tagOf(Tags, MARKS.run) === runId);
    if (mine?.GroupId !== undefined) return { ok: true, value: mine.GroupId };
    if (groups.length > 0) break;
    await sleep(LOOK_MS);
  }
  const hint = `delete the security group ${groupNameOf(order)} if it is unused, or use another run ID`;
  return { ok: false, refusal: { ...made.refusal, hint } };
}
