// The network decisions that concern several requests of a launch: which addresses its committee gets, where the instances
// join, whether the source ranges let them, and that no two of them share an address.

import { isIPv4 } from 'node:net';
import { hasFlexLogin } from '../../../bootstrap/clouds/openstack/profiles.ts';
import { addressError } from '../../../bootstrap/existing-addresses.ts';
import { regionText } from '../../../bootstrap/host-list.ts';
import { addressModeOf, type InstanceRequest, type LaunchRequest } from '../../../bootstrap/launch-request.ts';
import { ALL_ADDRESSES, networkError, rangeContains } from '../../../bootstrap/network-checks.ts';
import { environmentVariable } from '../../adapters/environment.ts';
import type { Problem } from '../../base/errors.ts';
import type { LaunchHost } from './host.ts';

/** Instances with private addresses can reach a public committee through NAT, but the reverse is not true. */
export function preferPublicRequests(load: readonly LaunchRequest[]): readonly LaunchRequest[] {
  const publicRequests = load.filter((request) => addressModeOf(request) !== 'none');
  return publicRequests.length > 0 ? publicRequests : load;
}

/**
 * Returns the request whose settings a committee member inherits. The existing addresses stay with the load instances. On
 * OpenStack, their use shows that a member needs a floating IP too.
 */
export function withoutExistingAddresses(request: LaunchRequest): LaunchRequest {
  const { existingAddresses, address: _, ...settings } = request.settings ?? {};
  if (existingAddresses === undefined) return request;
  return { ...request, settings: hasPublicEphemeralAddresses(request) ? settings : { ...settings, address: 'reserved' } };
}

export function sharedAddressProblems(requests: readonly LaunchRequest[]): Problem[] {
  const uses = requests.flatMap(({ cloud, region, settings }) =>
    (settings?.existingAddresses ?? []).map((address) => `${address} of ${cloud} ${regionText(region)}`),
  );
  const repeated = [...Map.groupBy(uses, (use) => use)].filter(([, same]) => same.length > 1);
  return repeated.map(([use]) => addressError(`the address ${use} is named for more than one instance`, 'give each instance its own'));
}

const isAtRackspace = ({ cloud }: LaunchRequest): boolean =>
  cloud === 'rackspace' || (cloud === 'openstack' && hasFlexLogin(environmentVariable));

/** Servers of Rackspace Flex share their router's address, so a member needs a floating IP. The classic cloud ignores the setting. */
export const withCommitteeAddress = (member: LaunchRequest): LaunchRequest =>
  isAtRackspace(member) ? { ...member, settings: { address: 'reserved', ...member.settings } } : member;

/** On OpenStack, an ephemeral address is public only on some networks. */
const hasPublicEphemeralAddresses = ({ cloud }: LaunchRequest): boolean => ['aws', 'gce'].includes(cloud);

const getsPublicAddress = (request: LaunchRequest): boolean =>
  addressModeOf(request) === 'reserved' || (addressModeOf(request) === 'ephemeral' && hasPublicEphemeralAddresses(request));

/** Returns `CloudLaunchRequest.joinsAt`. A host name may resolve differently on the instances, so it counts as unknown. */
export function joinAddressOf(requests: readonly InstanceRequest[], host: LaunchHost | undefined): string | undefined {
  const committee = requests.filter(({ isCommittee }) => isCommittee);
  if (committee.length > 0) return committee.some(getsPublicAddress) ? 'internet' : undefined;
  return host !== undefined && !host.isLoopback && isIPv4(host.urlHost) ? host.urlHost : undefined;
}

export function sharedFirewallProblems(requests: readonly InstanceRequest[]): Problem[] {
  const withOwnFirewall = requests.filter(({ settings }) => settings?.firewalls === undefined);
  const byFirewall = Map.groupBy(
    withOwnFirewall,
    ({ cloud, region, isCommittee }) => `${isCommittee ? 'committee ' : ''}instances in ${cloud} ${regionText(region)}`,
  );
  return [...byFirewall]
    .filter(([, sharing]) => new Set(sharing.map(({ settings }) => settings?.allowFrom?.toSorted().join())).size > 1)
    .map(([instances]) => networkError(`the ${instances} share a firewall, but differ in allow-from`, 'give them the same ranges'));
}

/** Predicts that a public committee would not admit the other instances. */
export function sourceRangeProblems(requests: readonly InstanceRequest[]): Problem[] {
  const publicRequests = requests.filter(getsPublicAddress);
  const admitsOthers = (member: InstanceRequest): boolean => {
    const { allowFrom = [ALL_ADDRESSES] } = member.settings ?? {};
    const isAdmitted = (address: string): boolean => allowFrom.some((range) => rangeContains(range, address));
    const others = publicRequests.filter((request) => request !== member || member.count > 1);
    return allowFrom.includes(ALL_ADDRESSES) || others.every(({ settings }) => settings?.existingAddresses?.every(isAdmitted));
  };
  if (publicRequests.filter(({ isCommittee }) => isCommittee).every(admitsOthers)) return [];
  const message =
    'allow-from would close the committee to the other instances, whose public addresses are outside it or not known in advance';
  const hint = 'add ,address=none and allow the private ranges, or place the committee with --seed-on and without allow-from';
  return [networkError(message, hint)];
}
