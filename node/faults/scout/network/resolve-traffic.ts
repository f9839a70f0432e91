// Resolves a fault's traffic selection on this host: the addresses of its peers, the addresses of the swarm's
// listeners, and the interfaces. It changes nothing. Addresses reported by other nodes are validated like user input.

import * as z from 'zod';
import { fail, ok, type Result } from '../../../base/errors.ts';
import { allResults } from '../../../base/results.ts';
import { suggestion } from '../../../base/suggest.ts';
import { hasLabels, type Labels } from '../../../plan/fault-types.ts';
import type { HostFaultContext, HostProbe } from '../../fault.ts';
import { familyOf, INTERFACE_NAME, peerLabelsText, type TrafficSelection } from './options.ts';
import { type Link, linkSchema, type TunneledTraffic, tunneledTrafficOf, tunnelPortsOf } from './tunnels.ts';

export interface ResolvedTraffic {
  /** Addresses and networks. */
  readonly peers: readonly string[] | 'all';
  /** The swarm's listeners, with host names resolved. */
  readonly swarmListeners: HostFaultContext['swarmListeners'];
  readonly ownAddresses: readonly string[];
  /** The interfaces that the fault names, or else those that lead to other hosts. */
  readonly interfaces: readonly string[];
  readonly tunneled: readonly TunneledTraffic[];
  readonly tunnelPorts: readonly number[];
}

/** Conventional names of the interfaces that lead to this host's containers and virtual machines. */
const INTERNAL_INTERFACE = /^(lo$|docker|br-[\da-f]{12}|podman|cni|veth|cali|cilium_(host|net)|lx[cd]|virbr|kube-|nodelocaldns)/;

export const networkFaultError = (message: string, hint: string) => fail({ code: 'QUILT_FAULT_NETWORK', message, hint });

/** Runs `ip -j` or `tc -j` and parses its rows. */
export async function queryRows<Row>(host: HostProbe, run: readonly string[], row: z.ZodType<Row>): Promise<Result<Row[]>> {
  const { out, err } = await host.query({ run });
  try {
    return ok(z.array(row).parse(JSON.parse(out)));
  } catch {
    return networkFaultError(`${run.join(' ')} did not return a JSON list: ${err.trim()}`, 'install iproute2, version 5 or later');
  }
}

/** Uses the host's own resolver, so that a name resolves as it does for the service. */
async function resolvePeer(host: HostProbe, peer: string): Promise<Result<string[]>> {
  if (familyOf(peer) !== 0) return ok([peer]);
  const { out } = await host.query({ run: ['getent', 'ahosts', '--', peer] });
  const found = (out.match(/^[^\s%]+/gm) ?? []).filter((word) => familyOf(word) !== 0);
  return found.length > 0
    ? ok([...new Set(found)])
    : networkFaultError(`${peer} cannot be resolved on this host`, 'check the name, or use an IP address');
}

/** Excludes addresses that this host also has. For example, every host with Docker has 172.17.0.1. */
function addressesOfNodes(selector: Labels, { peers }: HostFaultContext, ownAddresses: readonly string[]): Result<string[]> {
  const found = peers
    .filter(({ labels }) => hasLabels(labels, selector))
    .flatMap(({ addresses }) => addresses.filter((address) => familyOf(address) !== 0 && !ownAddresses.includes(address)));
  return found.length > 0
    ? ok(found)
    : networkFaultError(`no other host has ${peerLabelsText(selector)}`, 'start a scout with this label on that host');
}

async function collectResults<Item>(parts: readonly (Result<Item[]> | Promise<Result<Item[]>>)[]): Promise<Result<Item[]>> {
  const results = allResults(await Promise.all(parts));
  return results.ok ? ok(results.value.flat()) : results;
}

function externalInterfacesOf(links: readonly Link[]): string[] {
  const names = links
    .filter((link) => link.ifname !== 'lo' && INTERFACE_NAME.test(link.ifname) && link.addr_info.some(({ scope }) => scope === 'global'))
    .map(({ ifname }) => ifname);
  const external = names.filter((name) => !INTERNAL_INTERFACE.test(name));
  // Inside a container, a veth may be the external interface.
  return external.length > 0 ? external : names;
}

export async function resolveTraffic(traffic: TrafficSelection, context: HostFaultContext): Promise<Result<ResolvedTraffic>> {
  const { peers = 'all', interfaces } = traffic;
  const { host } = context;
  const links = await queryRows(host, ['ip', '-d', '-j', 'address', 'show'], linkSchema);
  if (!links.ok) return links;
  const names = links.value.map(({ ifname }) => ifname);
  const unknown = interfaces?.find((name) => !names.includes(name));
  if (unknown !== undefined) return networkFaultError(`this host has no interface ${unknown}`, suggestion(unknown, names));

  const ownAddresses = links.value.flatMap((link) => link.addr_info.map(({ local }) => local));
  const addressesOf = (peer: string | Labels) =>
    typeof peer === 'string' ? resolvePeer(host, peer) : addressesOfNodes(peer, context, ownAddresses);
  const found = peers === 'all' ? ok(peers) : await collectResults(peers.map(addressesOf));
  if (!found.ok) return found;

  // If the name of a swarm listener cannot be resolved, the resolver may have failed since the scout connected, so that
  // port is kept open to all addresses.
  const listeners = await Promise.all(
    context.swarmListeners.map(async ({ address, port }) => {
      const addresses = await resolvePeer(host, address);
      return (addresses.ok ? addresses.value : ['0.0.0.0/0', '::/0']).map((resolvedAddress) => ({ address: resolvedAddress, port }));
    }),
  );
  const external = externalInterfacesOf(links.value);
  const selected = { peers: found.value, interfaces: interfaces ?? external };
  return ok({
    ...selected,
    swarmListeners: listeners.flat(),
    ownAddresses,
    tunneled: await tunneledTrafficOf(links.value, traffic, selected, external, context),
    tunnelPorts: tunnelPortsOf(links.value),
  });
}
