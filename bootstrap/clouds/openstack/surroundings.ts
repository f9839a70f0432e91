// Creates and deletes a run's Neutron resources in a region: security groups that allow the open ports and all egress,
// and one floating IP per instance. Names are not unique in Neutron, so each resource has the run's tags in its
// description and is looked up before it is created. Teardown deletes everything with those tags, including duplicates
// from lost responses. Rackspace's classic cloud has no Neutron.

import { fail, ok, type Result } from '../../../node/base/errors.ts';
import { firewallSuffixOf, type LaunchOrder, MARKS, marksIn, marksText, openPortsOf, type Refusal, type Surrounding } from '../../cloud.ts';
import type { Answer } from './identity.ts';
import type { Place } from './place.ts';

export const groupName = (order: LaunchOrder): string => `quilt-${order.runId}${firewallSuffixOf(order)}`;
const addressText = (order: LaunchOrder, index: number): string => `${marksText(order)} ${MARKS.order}=${order.orderId} ${index}`;

interface Group {
  readonly id?: string;
  readonly description?: string;
}

/** A `runId` of null means all runs. */
async function groupsOf({ api }: Place, runId: string | null, name?: string): Promise<Answer<readonly Group[]>> {
  const query: Record<string, string> = name === undefined ? {} : { name };
  const doing = `find the security group ${query.name ?? 'of each run'}`;
  const rows = await api.list<Group>({ service: 'network', path: '/security-groups', query, doing }, 'security_groups');
  return rows.ok ? { ok: true, value: rows.value.filter((group) => isOf(runId, group)) } : rows;
}

function isOf(runId: string | null, { description }: { readonly description?: string }): boolean {
  const marks = marksIn(description);
  return marks !== null && (runId ?? marks.runId) === marks.runId;
}

/** Returns the group's ID. A new group allows all egress and no ingress, and stays that way without a mesh port. */
export async function ensureGroup(place: Place, order: LaunchOrder, signal: AbortSignal): Promise<Answer<string>> {
  const { api } = place;
  const name = groupName(order);
  const doing = `create security group ${name}`;
  const group = await api.lookOrMake({
    signal,
    async look() {
      const groups = await groupsOf(place, order.runId, name);
      return groups.ok ? { ok: true, value: groups.value[0] ?? null } : groups;
    },
    async make() {
      const body = { security_group: { name, description: marksText(order) } };
      const made = await api.call<{ security_group: Group }>({ service: 'network', method: 'POST', path: '/security-groups', body, doing });
      return made.ok ? { ok: true, value: made.value.security_group } : made;
    },
  });
  if (!group.ok) return group;
  const id = group.value.id ?? '';
  for (const port of openPortsOf(order)) {
    for (const ethertype of ['IPv4', 'IPv6']) {
      const opened = await openPort(place, id, ethertype, port, signal);
      if (!opened.ok) return opened;
    }
  }
  return { ok: true, value: id };
}

/** A 409 Conflict means that the rule already exists. */
async function openPort({ api }: Place, groupId: string, ethertype: string, port: number, signal: AbortSignal): Promise<Answer<null>> {
  const range = { protocol: 'tcp', port_range_min: port, port_range_max: port };
  const body = { security_group_rule: { security_group_id: groupId, direction: 'ingress', ethertype, ...range } };
  return api.lookOrMake<null>({
    signal,
    isAbsent: true,
    look: async () => ({ ok: true, value: null }),
    async make() {
      const made = await api.call({
        service: 'network',
        method: 'POST',
        path: '/security-group-rules',
        body,
        doing: `open TCP port ${port}`,
      });
      return made.ok || made.status === 409 ? { ok: true, value: null } : made;
    },
  });
}

export interface FloatingAddress {
  readonly id?: string;
  readonly floating_ip_address?: string;
  readonly port_id?: string | null;
  readonly description?: string;
}

export async function floatingAddressesOf({ api }: Place, runId: string | null): Promise<Answer<readonly FloatingAddress[]>> {
  const rows = await api.list<FloatingAddress>({ service: 'network', path: '/floatingips', doing: 'list floating IPs' }, 'floatingips');
  return rows.ok ? { ok: true, value: rows.value.filter((address) => isOf(runId, address)) } : rows;
}

export interface AddressInit {
  readonly order: LaunchOrder;
  readonly index: number;
  readonly serverId: string;
  readonly floatingNetwork: string;
  /** The run's floating IPs from an earlier list. */
  readonly known: readonly FloatingAddress[];
  readonly signal: AbortSignal;
}

/**
 * Allocates a floating IP and associates it with the instance's port in one call. An address that an earlier instance
 * with this index had is moved instead.
 */
export async function provideAddress(place: Place, init: AddressInit): Promise<Answer<string>> {
  const { api } = place;
  const { order, index, serverId, floatingNetwork, known, signal } = init;
  const description = addressText(order, index);
  const doing = `assign a floating IP to instance ${index}`;
  const query = { device_id: serverId };
  const ports = await api.list<{ readonly id?: string }>({ service: 'network', path: '/ports', query, doing }, 'ports');
  if (!ports.ok) return ports;
  const portId = ports.value[0]?.id ?? '';
  const mine = (all: readonly FloatingAddress[]): FloatingAddress | null => all.find((each) => each.description === description) ?? null;
  const there = mine(known);
  const address = await api.lookOrMake<FloatingAddress>({
    signal,
    isAbsent: there === null,
    async look() {
      if (there !== null) return { ok: true, value: there };
      const all = await floatingAddressesOf(place, order.runId);
      return all.ok ? { ok: true, value: mine(all.value) } : all;
    },
    async make() {
      const body = { floatingip: { floating_network_id: floatingNetwork, port_id: portId, description } };
      const made = await api.call<{ floatingip: FloatingAddress }>({
        service: 'network',
        method: 'POST',
        path: '/floatingips',
        body,
        doing,
      });
      return made.ok ? { ok: true, value: made.value.floatingip } : made;
    },
  });
  if (!address.ok) return address;
  const { id, port_id, floating_ip_address = '' } = address.value;
  if (port_id === portId) return { ok: true, value: floating_ip_address };
  const body = { floatingip: { port_id: portId } };
  const moved = await api.call({ service: 'network', method: 'PUT', path: `/floatingips/${id}`, body, doing });
  return moved.ok ? { ok: true, value: floating_ip_address } : moved;
}

/** Lists the resources of all runs. */
export async function listSurroundings(place: Place): Promise<Result<readonly Surrounding[]>> {
  if (place.settings.isClassic) return ok([]);
  const groups = await groupsOf(place, null);
  const addresses = await floatingAddressesOf(place, null);
  if (!groups.ok) return fail(groups.refusal);
  if (!addresses.ok) return fail(addresses.refusal);
  const surrounding = (kind: Surrounding['kind'], { id = '', description }: Group): Surrounding[] => {
    const marks = marksIn(description);
    return marks === null ? [] : [{ kind, id, ...marks }];
  };
  return ok([
    ...groups.value.flatMap((group) => surrounding('group', group)),
    ...addresses.value.flatMap((address) => surrounding('address', address)),
  ]);
}

/** Deletes the run's floating IPs and security groups in this region. A group cannot be deleted while a port uses it. */
export async function giveBack(place: Place, runId: string): Promise<readonly Refusal[]> {
  const { api, settings } = place;
  if (settings.isClassic) return [];
  const [addresses, groups] = await Promise.all([floatingAddressesOf(place, runId), groupsOf(place, runId)]);
  const unseen = [addresses, groups].flatMap((answer) => (answer.ok ? [] : [answer.refusal]));
  const paths = [
    ...(addresses.ok ? addresses.value.map(({ id }) => `/floatingips/${id}`) : []),
    ...(groups.ok ? groups.value.map(({ id }) => `/security-groups/${id}`) : []),
  ];
  const answers = await Promise.all(
    paths.map((path) => api.call({ service: 'network', method: 'DELETE', path, doing: `delete ${path.slice(1)}` })),
  );
  return [...unseen, ...answers.flatMap((answer) => (answer.ok || answer.refusal.cause === 'not-found' ? [] : [answer.refusal]))];
}
