// Decides who can dial whom. A firewall or a NAT rejects inbound connections from certain nodes, and a node behind 1:1
// NAT can be dialed only by those that know its public address. Each node announces what it finds out about itself.

import { addressesOf } from '../../../node/core/reachability/addresses.ts';
import { founderOf, type NodeSpec } from '../spec.ts';
import type { SimNode, SimWorld } from '../world.ts';

/** The time after which the mesh gives up on a direct connection whose packets are dropped. */
export const DIAL_TIMEOUT_MS = 2000;

const publicAddress = ({ id }: NodeSpec): string => `/dns/${id}/tcp/4001`;

export function firstAddresses(spec: NodeSpec): string[] {
  if (spec.isBehindNat === true) return [];
  return [spec.learnsAddressMs === undefined ? publicAddress(spec) : '/ip4/10.0.0.2/tcp/4001'];
}

export function canDial(from: SimNode, { spec }: SimNode): boolean {
  if (spec.isBehindNat === true || spec.closedTo?.includes(from.index) === true) return false;
  const isInTicket = from.spec.ticketSeeds?.includes(spec.index) === true;
  return spec.learnsAddressMs === undefined || isInTicket || addressesOf(from.state!, spec.id).includes(publicAddress(spec));
}

/** Models the founder's dial-back, which either confirms a public address or makes the node announce a relay. */
export function discoverAddresses(world: SimWorld, node: SimNode): void {
  const { spec } = node;
  const announce = (delayMs: number, addresses: readonly string[]): void =>
    world.eventQueue.after(delayMs, () => world.deliver(node, { type: 'addresses-changed', nowMs: 0, addresses }));
  if (spec.learnsAddressMs !== undefined) return announce(spec.learnsAddressMs, [publicAddress(spec)]);
  const founder = spec.closedTo?.map((index) => world.spec.nodes[index]!).find(({ id }) => id === founderOf(world.spec));
  if (founder !== undefined) announce(DIAL_TIMEOUT_MS, [publicAddress(spec), `${publicAddress(founder)}/p2p-circuit`]);
}
