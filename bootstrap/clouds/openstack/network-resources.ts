// Creates and deletes a run's Neutron resources in a region: security groups that allow the open ports and all egress,
// and one floating IP per instance. Names are not unique in Neutron, so each resource has the run's tags in its
// description and is looked up before it is created. Teardown deletes everything with those tags, including duplicates
// from lost responses. Rackspace's classic cloud has no Neutron.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import {
  type CloudError,
  type CloudLaunchRequest,
  describedResource,
  firewallSuffixOf,
  formatTagDescription,
  type NetworkResource,
  openPortsOf,
  parseTagDescription,
  TAG_KEYS,
} from '../../cloud.ts';
import type { OpenStackApi } from './api.ts';
import { deleteResource } from './api.ts';
import type { OpenStackContext } from './context.ts';
import type { OpenStackResult } from './identity.ts';

export const groupName = (request: CloudLaunchRequest): string => `quilt-${request.runId}${firewallSuffixOf(request)}`;
const addressDescription = (request: CloudLaunchRequest, index: number): string =>
  `${formatTagDescription(request)} ${TAG_KEYS.order}=${request.orderId} ${index}`;

interface Group {
  readonly id?: string;
  readonly description?: string;
}

/** A `runId` of null means all runs. */
async function listGroups({ api }: OpenStackContext, runId: string | null, name?: string): Promise<OpenStackResult<readonly Group[]>> {
  const query: Record<string, string> = name === undefined ? {} : { name };
  const action = `find the security group ${query.name ?? 'of each run'}`;
  const rows = await api.list<Group>({ service: 'network', path: '/security-groups', query, action }, 'security_groups');
  return rows.ok ? { ok: true, value: rows.value.filter((group) => belongsToRun(runId, group)) } : rows;
}

function belongsToRun(runId: string | null, { description }: { readonly description?: string }): boolean {
  const tags = parseTagDescription(description);
  return tags !== null && (runId ?? tags.runId) === tags.runId;
}

/** Neutron wraps a new resource in its type's name, in the request and in the response. */
async function createResource<T>(api: OpenStackApi, type: string, fields: object, action: string): Promise<OpenStackResult<T>> {
  const path = `/${type.replaceAll('_', '-')}s`;
  const created = await api.call<Record<string, T>>({ service: 'network', method: 'POST', path, body: { [type]: fields }, action });
  return created.ok ? { ok: true, value: created.value[type] as T } : created;
}

/** Returns the group's ID. A new group allows all egress and no ingress, and stays that way without a mesh port. */
export async function ensureGroup(
  context: OpenStackContext,
  request: CloudLaunchRequest,
  signal: AbortSignal,
): Promise<OpenStackResult<string>> {
  const { api } = context;
  const name = groupName(request);
  const action = `create security group ${name}`;
  const group = await api.findOrCreate({
    signal,
    async find() {
      const groups = await listGroups(context, request.runId, name);
      return groups.ok ? { ok: true, value: groups.value[0] ?? null } : groups;
    },
    create: () => createResource<Group>(api, 'security_group', { name, description: formatTagDescription(request) }, action),
  });
  if (!group.ok) return group;
  const id = group.value.id ?? '';
  const sources = request.allowFrom?.map((range) => ({ ethertype: 'IPv4', remote_ip_prefix: range })) ?? ALL_SOURCES;
  for (const port of openPortsOf(request)) {
    for (const source of sources) {
      const opened = await openPort(context, id, source, port, signal);
      if (!opened.ok) return opened;
    }
  }
  return { ok: true, value: id };
}

const ALL_SOURCES = [{ ethertype: 'IPv4' }, { ethertype: 'IPv6' }];

/** Neutron answers 409 Conflict both for an existing rule and for an exceeded quota, so only the error's type tells them apart. */
async function openPort(
  { api }: OpenStackContext,
  groupId: string,
  source: { readonly ethertype: string; readonly remote_ip_prefix?: string },
  port: number,
  signal: AbortSignal,
): Promise<OpenStackResult<null>> {
  const range = { protocol: 'tcp', port_range_min: port, port_range_max: port };
  const rule = { security_group_id: groupId, direction: 'ingress', ...source, ...range };
  return api.findOrCreate<null>({
    signal,
    isAbsent: true,
    find: async () => ({ ok: true, value: null }),
    async create() {
      const created = await createResource(api, 'security_group_rule', rule, `open TCP port ${port}`);
      return created.ok || created.reason === 'SecurityGroupRuleExists' ? { ok: true, value: null } : created;
    },
  });
}

export interface FloatingIp {
  readonly id?: string;
  readonly floating_ip_address?: string;
  readonly port_id?: string | null;
  readonly port_forwardings?: readonly unknown[];
  readonly revision_number?: number;
  readonly description?: string;
}

export const listAllFloatingIps = ({ api }: OpenStackContext): Promise<OpenStackResult<readonly FloatingIp[]>> =>
  api.list<FloatingIp>({ service: 'network', path: '/floatingips', action: 'list floating IPs' }, 'floatingips');

export async function findPortId({ api }: OpenStackContext, serverId: string, action: string): Promise<OpenStackResult<string>> {
  const query = { device_id: serverId };
  const ports = await api.list<{ readonly id?: string }>({ service: 'network', path: '/ports', query, action }, 'ports');
  return ports.ok ? { ok: true, value: ports.value[0]?.id ?? '' } : ports;
}

/** Lists the floating IPs that a run has allocated. */
export async function listFloatingIps(context: OpenStackContext, runId: string | null): Promise<OpenStackResult<readonly FloatingIp[]>> {
  const rows = await listAllFloatingIps(context);
  return rows.ok ? { ok: true, value: rows.value.filter((address) => belongsToRun(runId, address)) } : rows;
}

export interface FloatingIpOptions {
  readonly request: CloudLaunchRequest;
  readonly index: number;
  readonly serverId: string;
  readonly floatingNetwork: string;
  /** The run's floating IPs from an earlier list. */
  readonly known: readonly FloatingIp[];
  readonly signal: AbortSignal;
}

/**
 * Allocates a floating IP and associates it with the instance's port in one call. An address that an earlier instance
 * with this index had is moved instead.
 */
export async function assignFloatingIp(context: OpenStackContext, options: FloatingIpOptions): Promise<OpenStackResult<string>> {
  const { api } = context;
  const { request, index, serverId, floatingNetwork, known, signal } = options;
  const description = addressDescription(request, index);
  const action = `assign a floating IP to instance ${index}`;
  const port = await findPortId(context, serverId, action);
  if (!port.ok) return port;
  const portId = port.value;
  const findByDescription = (all: readonly FloatingIp[]): FloatingIp | null => all.find((each) => each.description === description) ?? null;
  const existing = findByDescription(known);
  const address = await api.findOrCreate<FloatingIp>({
    signal,
    isAbsent: existing === null,
    async find() {
      if (existing !== null) return { ok: true, value: existing };
      const all = await listFloatingIps(context, request.runId);
      return all.ok ? { ok: true, value: findByDescription(all.value) } : all;
    },
    create: () => createResource(api, 'floatingip', { floating_network_id: floatingNetwork, port_id: portId, description }, action),
  });
  if (!address.ok) return address;
  const { id, port_id, floating_ip_address = '' } = address.value;
  if (port_id === portId) return { ok: true, value: floating_ip_address };
  const body = { floatingip: { port_id: portId } };
  const moved = await api.call({ service: 'network', method: 'PUT', path: `/floatingips/${id}`, body, action });
  return moved.ok ? { ok: true, value: floating_ip_address } : moved;
}

/** Lists the resources of all runs. */
export async function listOpenStackNetworkResources(context: OpenStackContext): Promise<Result<readonly NetworkResource[]>> {
  if (context.settings.isClassic) return ok([]);
  const groups = await listGroups(context, null);
  const addresses = await listFloatingIps(context, null);
  if (!groups.ok) return fail(groups.error);
  if (!addresses.ok) return fail(addresses.error);
  return ok([
    ...groups.value.flatMap(({ id, description }) => describedResource('group', id, description)),
    ...addresses.value.flatMap(({ id, description }) => describedResource('address', id, description)),
  ]);
}

/** Deletes the run's floating IPs and security groups in this region. A group cannot be deleted while a port uses it. */
export async function releaseOpenStackNetworkResources(context: OpenStackContext, runId: string): Promise<readonly CloudError[]> {
  const { api, settings } = context;
  if (settings.isClassic) return [];
  const [addresses, groups] = await Promise.all([listFloatingIps(context, runId), listGroups(context, runId)]);
  const listErrors = [addresses, groups].flatMap((result) => (result.ok ? [] : [result.error]));
  const paths = [
    ...(addresses.ok ? addresses.value.map(({ id }) => `/floatingips/${id}`) : []),
    ...(groups.ok ? groups.value.map(({ id }) => `/security-groups/${id}`) : []),
  ];
  const errors = await Promise.all(paths.map((path) => deleteResource(api, 'network', path, path.slice(1))));
  return [...listErrors, ...errors.filter((error) => error !== null)];
}
