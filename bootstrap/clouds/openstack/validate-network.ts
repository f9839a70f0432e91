// Checks that a request's network has the router and the kind of addresses that the request needs, and finds the existing
// security groups that it names.

import { type CloudError, type CloudLaunchRequest, parseTagDescription } from '../../cloud.ts';
import {
  ALL_PORTS,
  checkExistingFirewalls,
  type ExistingFirewall,
  isPrivateIpv4,
  networkError,
  refuseOrWarnOfRoutes,
} from '../../network-checks.ts';
import type { PrintNote } from '../../validation-notes.ts';
import { CLASSIC_PUBLIC_NETWORK, findNetworks, type OpenStackContext } from './context.ts';

interface SecurityGroup {
  readonly id?: string;
  readonly name?: string;
  readonly description?: string;
  readonly security_group_rules?: readonly {
    readonly direction?: string;
    /** Null stands for all protocols, and likewise for all ports. */
    readonly protocol?: string | null;
    readonly port_range_min?: number | null;
    readonly port_range_max?: number | null;
  }[];
}

export async function validateOpenStackNetwork(
  context: OpenStackContext,
  request: CloudLaunchRequest,
  printNote: PrintNote,
): Promise<readonly CloudError[]> {
  if (context.settings.isClassic && (request.firewalls ?? request.allowFrom) !== undefined)
    return [networkError(`${context.provider}: the classic cloud has no security groups`, 'remove firewall and allow-from from --on')];
  return [...(await checkNetworks(context, request, printNote)), ...(await checkGroups(context, request, printNote))];
}

async function checkNetworks(context: OpenStackContext, request: CloudLaunchRequest, printNote: PrintNote): Promise<CloudError[]> {
  const { address, joinsAt } = request;
  const { api, provider, region, settings } = context;
  // Other installations may route a project's network in hardware, which Neutron does not show.
  const needsRouter = address === 'reserved' || (settings.isFlex && joinsAt !== undefined && !isPrivateIpv4(joinsAt));
  if (!needsRouter && address !== 'none') return [];
  const [networks, session] = await Promise.all([findNetworks(context), api.session()]);
  if (!networks.ok) return [networks.error];
  if (!session.ok) return [session.error];
  const { chosen, all } = networks.value;
  const attached = all.filter(({ id = '' }) => chosen.includes(id));
  const isExternal = chosen.includes(CLASSIC_PUBLIC_NETWORK) || attached.some((network) => network['router:external']);
  if (address === 'none' && isExternal)
    return [
      networkError(`${provider} ${region}: address=none is not possible on an external network`, 'name a private one in QUILT_OS_NETWORK'),
    ];
  // Only the owner of a network sees the ports of its routers.
  if (!needsRouter || settings.isClassic || attached.some(({ project_id }) => project_id !== session.value.projectId)) return [];
  for (const id of chosen) {
    const call = { service: 'network', path: '/ports', query: { network_id: id }, action: 'find the router of the network' } as const;
    const ports = await api.list<{ readonly id?: string; readonly device_owner?: string }>(call, 'ports');
    if (!ports.ok) return [ports.error];
    if (ports.value.some(({ device_owner = '' }) => /^network:(ha_)?router_/.test(device_owner))) return [];
  }
  const message = `${provider} ${region}: network ${attached.map(({ name, id }) => name || id).join(', ')} has no router, and so no route to the internet`;
  const hint = 'create a router with an external gateway, and run: openstack router add subnet ROUTER SUBNET';
  return refuseOrWarnOfRoutes(request, [networkError(message, hint)], printNote);
}

async function checkGroups(
  { api, provider, region }: OpenStackContext,
  request: CloudLaunchRequest,
  printNote: PrintNote,
): Promise<CloudError[]> {
  if (request.firewalls === undefined) return [];
  const all = await api.list<SecurityGroup>(
    { service: 'network', path: '/security-groups', action: 'list security groups' },
    'security_groups',
  );
  if (!all.ok) return [all.error];
  const firewalls: ExistingFirewall[] = [];
  for (const name of request.firewalls) {
    const [group, ...others] = all.value.filter((each) => each.id === name || each.name === name);
    if (group === undefined || others.length > 0) {
      const message = `${provider} ${region} has ${group === undefined ? 'no' : 'more than one'} security group '${name}'`;
      return [networkError(message, 'use an ID from: openstack security group list')];
    }
    const portRanges = (group.security_group_rules ?? [])
      .filter(({ direction, protocol }) => direction === 'ingress' && ['tcp', '6', '0'].includes(protocol ?? 'tcp'))
      .map((rule) => [rule.port_range_min ?? ALL_PORTS[0], rule.port_range_max ?? ALL_PORTS[1]] as const);
    firewalls.push({ name, runId: parseTagDescription(group.description)?.runId, portRanges });
  }
  return checkExistingFirewalls(request, `${provider} ${region}`, firewalls, printNote);
}
