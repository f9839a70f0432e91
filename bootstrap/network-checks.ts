// Decides from a provider's routes and firewall rules whether instances could join their swarm. It reports only a likely
// failure, because what lies behind a VPN, a peering or an appliance is unknown.

import { BlockList } from 'node:net';
import { type CloudError, type CloudLaunchRequest, openPortsOf, TAG_KEYS } from './cloud.ts';
import { type PrintNote, refuseUnlessIgnored, warnOf } from './validation-notes.ts';

export const ALL_ADDRESSES = '0.0.0.0/0';
/** RFC 6890: private, carrier-grade NAT, loopback and link-local addresses. */
const PRIVATE_RANGES = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', '127.0.0.0/8', '169.254.0.0/16'];

/** Whether an IPv4 range contains an address, or the first address of another range. */
export function rangeContains(range: string, address: string): boolean {
  const [network = '', bits] = range.split('/');
  const list = new BlockList();
  list.addSubnet(network, Number(bits));
  return list.check(address.replace(/\/.*/, ''));
}

export const isPrivateIpv4 = (address: string): boolean => PRIVATE_RANGES.some((range) => rangeContains(range, address));

export interface NetworkRoute {
  /** An IPv4 range. */
  readonly destination: string;
  /**
   * An internet gateway serves only instances with a public address. A private hop, such as a NAT gateway or a VPN, delivers
   * nothing to a public address. An appliance may do both.
   */
  readonly via: 'internet-gateway' | 'private' | 'appliance';
}

export const networkError = (message: string, hint: string): CloudError => ({
  code: 'QUILT_LAUNCH_NETWORK',
  message,
  hint,
  cause: 'invalid',
});

const isPublicCommittee = ({ bundlePort, address }: CloudLaunchRequest): boolean => bundlePort !== undefined && address !== 'none';

export const needsRoute = (request: CloudLaunchRequest): boolean =>
  isPublicCommittee(request) || request.existingAddresses !== undefined || request.joinsAt !== undefined;

/** A missing route refuses only a request whose settings depend on it. Any other may have a way that no route shows, such as a VPN. */
export function refuseOrWarnOfRoutes(request: CloudLaunchRequest, predictions: readonly CloudError[], printNote: PrintNote): CloudError[] {
  const dependsOnRoutes = request.address === 'none' || request.existingAddresses !== undefined;
  return dependsOnRoutes ? refuseUnlessIgnored(request, predictions, printNote) : warnOf(predictions, printNote);
}

/** `place` names the subnet or network, with its provider. */
export function checkRoutes(request: CloudLaunchRequest, place: string, routes: readonly NetworkRoute[]): CloudError[] {
  const { address, joinsAt } = request;
  const internetRoutes = routes.filter(({ destination }) => !isPrivateIpv4(destination));
  const lacksGateway = internetRoutes.every(({ via }) => via === 'private');
  if (request.existingAddresses !== undefined && lacksGateway) {
    const message = `${place} has no route to an internet gateway, so the target would not see the addresses in --on`;
    return [networkError(message, 'use a public subnet, or use address=none and put the address of the NAT gateway on the allowlist')];
  }
  if (isPublicCommittee(request) && lacksGateway) {
    const message = `${place} has no route to an internet gateway, so the committee's public addresses could not be reached`;
    return [networkError(message, 'add ,address=none to --on and launch over a VPN or from inside the network, or use a public subnet')];
  }
  if (joinsAt === undefined) return [];
  const matching = joinsAt === 'internet' ? internetRoutes : routes.filter(({ destination }) => rangeContains(destination, joinsAt));
  const isGatewayUsable = address !== 'none' && (joinsAt === 'internet' || !isPrivateIpv4(joinsAt));
  if (matching.some(({ via }) => via !== 'internet-gateway' || isGatewayUsable)) return [];
  const destination = joinsAt === 'internet' ? "the committee's public addresses" : `--host ${joinsAt}`;
  const message = `${place} has no route to ${destination}${address === 'none' ? ' for instances without a public address' : ''}`;
  return [networkError(message, 'add a route, as through a NAT gateway or a VPN, or use --committee with ,address=none on every --on')];
}

export interface ExistingFirewall {
  readonly name: string;
  /** Set if a run created the firewall. */
  readonly runId: string | undefined;
  /** The first and last TCP port of each inbound rule. */
  readonly portRanges: readonly (readonly [number, number])[];
}

export const ALL_PORTS = [0, 65_535] as const;

/** Only the committee needs open ports, because it relays for load instances that cannot be dialed. */
export function checkExistingFirewalls(
  request: CloudLaunchRequest,
  provider: string,
  firewalls: readonly ExistingFirewall[],
  printNote: PrintNote,
): CloudError[] {
  const temporary = firewalls.find(({ runId }) => runId !== undefined);
  if (temporary !== undefined) {
    const message = `${provider}: ${temporary.name} belongs to run ${temporary.runId}, and is deleted with that run`;
    return [networkError(message, `name a firewall that is not marked with ${TAG_KEYS.run}`)];
  }
  const ranges = firewalls.flatMap(({ portRanges }) => portRanges);
  const closedPorts = openPortsOf(request).filter((port) => !ranges.some(([first, last]) => first <= port && port <= last));
  if (request.bundlePort === undefined || closedPorts.length === 0) return [];
  const names = firewalls.map(({ name }) => name).join(', ');
  const message = `${provider}: the committee needs TCP port ${closedPorts.join(' and ')}, which no rule of ${names} opens`;
  const hint = 'admit this machine and the instances there, or choose open ports with --mesh-port and --bundle-port';
  return refuseUnlessIgnored(request, [networkError(message, hint)], printNote);
}
