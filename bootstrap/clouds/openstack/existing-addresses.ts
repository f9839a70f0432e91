// Checks and attaches the floating IPs that a request names.
//
// Neutron moves a floating IP away from its port without complaint. The update is therefore conditional on the revision at
// which the address was free ("Revisions" in the Networking API reference).

import { type CloudError, type CloudLaunchRequest, parseTagDescription } from '../../cloud.ts';
import {
  type AddressScope,
  addressError,
  checkExistingAddress,
  checkExistingAddresses,
  type ListedAddress,
} from '../../existing-addresses.ts';
import type { OpenStackContext } from './context.ts';
import type { OpenStackResult } from './identity.ts';
import { type FloatingIp, findPortId, listAllFloatingIps } from './network-resources.ts';

const scopeOf = ({ provider, region }: OpenStackContext): AddressScope => ({
  place: `${provider} ${region}`,
  noun: 'floating IP',
  listCommand: `openstack --os-region-name ${region} floating ip list`,
});

function toListedAddress({ floating_ip_address = '', description, port_id, port_forwardings = [] }: FloatingIp): ListedAddress {
  const forwarding = port_forwardings.length > 0 ? 'a port forwarding' : null;
  return { address: floating_ip_address, runId: parseTagDescription(description)?.runId, usedBy: port_id ? `port ${port_id}` : forwarding };
}

export async function checkFloatingIps(context: OpenStackContext, { existingAddresses }: CloudLaunchRequest): Promise<CloudError[]> {
  if (existingAddresses === undefined) return [];
  if (context.settings.isClassic)
    return [addressError(`${context.provider}: the classic cloud has no floating IPs`, 'remove the addresses from --on')];
  const all = await listAllFloatingIps(context);
  return all.ok ? checkExistingAddresses(existingAddresses, all.value.map(toListedAddress), scopeOf(context)) : [all.error];
}

/** Returns the address once the server has it. */
export async function attachFloatingIp(context: OpenStackContext, serverId: string, address: string): Promise<OpenStackResult<string>> {
  const { api } = context;
  const action = `attach floating IP ${address}`;
  const port = await findPortId(context, serverId, action);
  if (!port.ok) return port;
  const query = { floating_ip_address: address };
  const find = async (): Promise<OpenStackResult<FloatingIp | undefined>> => {
    const rows = await api.list<FloatingIp>({ service: 'network', path: '/floatingips', query, action }, 'floatingips');
    return rows.ok ? { ok: true, value: rows.value.find((each) => each.floating_ip_address === address) } : rows;
  };
  const before = await find();
  if (!before.ok) return before;
  const { id, port_id, revision_number } = before.value ?? {};
  if (port_id === port.value) return { ok: true, value: address };
  const error = checkExistingAddress(address, before.value === undefined ? [] : [toListedAddress(before.value)], scopeOf(context));
  if (error !== null) return { ok: false, error };
  const headers = revision_number === undefined ? undefined : { 'if-match': `revision_number=${revision_number}` };
  const body = { floatingip: { port_id: port.value } };
  const updated = await api.call({ service: 'network', method: 'PUT', path: `/floatingips/${id}`, headers, body, action });
  if (updated.ok) return { ok: true, value: address };
  // If the first response was lost, the repeated call fails its condition.
  const after = await find();
  return after.ok && after.value?.port_id === port.value ? { ok: true, value: address } : updated;
}
