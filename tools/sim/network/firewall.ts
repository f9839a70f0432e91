// Decides who can dial whom. A firewall or a NAT rejects inbound connections from certain nodes, and a node behind 1:1
// NAT can be dialed only by those that know its public address. Each node announces what it finds out about itself.
// After a change of address, the one in the ticket is wrong too.

import { addressesOf } from '../../../node/core/reachability/addresses.ts';
import { founderOf, type NodeSpec } from '../spec.ts';
import type { SimNode, SimWorld } from '../world.ts';

/** The time after which the mesh gives up on a direct connection whose packets are dropped. */
export const DIAL_TIMEOUT_MS = 2000;

const publicAddress = ({ id }: NodeSpec): string => `/dns/${id}/tcp/4001`;

const movedAddress = ({ id, moves }: SimNode): string => `/dns/${id}-${moves}/tcp/4001`;

/** Returns what the node announces at its start, or after a change of its address. */
export function firstAddresses(node: SimNode): string[] {
  const { spec } = node;
  if (spec.isBehindNat === true) return [];
  if (node.moves > 0) return [movedAddress(node)];
  return [spec.learnsAddressMs === undefined ? publicAddress(spec) : '/ip4/10.0.0.2/tcp/4001'];
}

export function canDial(from: SimNode, to: SimNode): boolean {
  const { spec } = to;
  if (spec.isBehindNat === true || spec.closedTo?.includes(from.index) === true) return false;
  if (to.moves > 0) return addressesOf(from.state!, spec.id).includes(movedAddress(to));
  const isInTicket = from.spec.ticketSeeds?.includes(spec.index) === true;
  return spec.learnsAddressMs === undefined || isInTicket || addressesOf(from.state!, spec.id).includes(publicAddress(spec));
}

/** Models the founder's dial-back, which either confirms a public address or makes the node announce a relay. */
export function discoverAddresses(world: SimWorld, node: SimNode): void {
  const { spec } = node;
  if (node.moves > 0) return;
  const announce = (delayMs: number, addresses: readonly string[]): void =>
    world.eventQueue.after(delayMs, () => world.deliver(node, { type: 'addresses-changed', nowMs: 0, addresses }));
  if (spec.learnsAddressMs !== undefined) return announce(spec.learnsAddressMs, [publicAddress(spec)]);
  const founder = spec.closedTo?.map((index) => world.spec.nodes[index]!).find(({ id }) => id === founderOf(world.spec));
  if (founder !== undefined) announce(DIAL_TIMEOUT_MS, [publicAddress(spec), `${publicAddress(founder)}/p2p-circuit`]);
}
