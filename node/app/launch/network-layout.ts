// The network decisions that concern several requests of a launch: which addresses its committee gets, where the instances
// join, and whether the source ranges let them.

import { isIPv4 } from 'node:net';
import { hasFlexLogin } from '../../../bootstrap/clouds/openstack/profiles.ts';
import { addressModeOf, type InstanceRequest, type LaunchRequest } from '../../../bootstrap/launch-request.ts';
import { ALL_ADDRESSES, networkError } from '../../../bootstrap/network-checks.ts';
import { environmentVariable } from '../../adapters/environment.ts';
import type { Problem } from '../../base/errors.ts';
import type { LaunchHost } from './host.ts';

/** Instances with private addresses can reach a public committee through NAT, but the reverse is not true. */
export function preferPublicRequests(load: readonly LaunchRequest[]): readonly LaunchRequest[] {
  const publicRequests = load.filter((request) => addressModeOf(request) !== 'none');
  return publicRequests.length > 0 ? publicRequests : load;
}

const isAtRackspace = ({ cloud }: LaunchRequest): boolean =>
  cloud === 'rackspace' || (cloud === 'openstack' && hasFlexLogin(environmentVariable));

/** Servers of Rackspace Flex share their router's address, so a member needs a floating IP. The classic cloud ignores the setting. */
export const withCommitteeAddress = (member: LaunchRequest): LaunchRequest =>
  isAtRackspace(member) ? { ...member, settings: { address: 'reserved', ...member.settings } } : member;

/** On OpenStack, an ephemeral address is public only on some networks. */
const getsPublicAddress = (request: LaunchRequest): boolean =>
  addressModeOf(request) === 'reserved' || (addressModeOf(request) === 'ephemeral' && ['aws', 'gce'].includes(request.cloud));

/** Returns `CloudLaunchRequest.joinsAt`. A host name may resolve differently on the instances, so it counts as unknown. */
export function joinAddressOf(requests: readonly InstanceRequest[], host: LaunchHost | undefined): string | undefined {
  const committee = requests.filter(({ isCommittee }) => isCommittee);
  if (committee.length > 0) return committee.some(getsPublicAddress) ? 'internet' : undefined;
  return host !== undefined && !host.isLoopback && isIPv4(host.urlHost) ? host.urlHost : undefined;
}

export function sourceRangeProblems(requests: readonly InstanceRequest[]): Problem[] {
  const withOwnFirewall = requests.filter(({ settings }) => settings?.firewalls === undefined);
  const byFirewall = Map.groupBy(
    withOwnFirewall,
    ({ cloud, region, isCommittee }) => `${isCommittee ? 'committee ' : ''}instances in ${cloud} ${region}`,
  );
  const problems = [...byFirewall]
    .filter(([, sharing]) => new Set(sharing.map(({ settings }) => settings?.allowFrom?.toSorted().join())).size > 1)
    .map(([instances]) => networkError(`the ${instances} share a firewall, but differ in allow-from`, 'give them the same ranges'));
  const publicRequests = requests.filter(getsPublicAddress);
  const publicCount = publicRequests.reduce((sum, { count }) => sum + count, 0);
  const isCommitteeRestricted = publicRequests.some(
    ({ isCommittee, settings }) => isCommittee && settings?.allowFrom?.includes(ALL_ADDRESSES) === false,
  );
  if (!isCommitteeRestricted || publicCount === 1) return problems;
  const message = 'allow-from would close the committee to the other instances, whose public addresses are not known in advance';
  return [
    ...problems,
    networkError(message, 'add ,address=none and allow the private ranges, or place the committee with --seed-on and without allow-from'),
  ];
}
