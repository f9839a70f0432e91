// The --listen flag of the commands whose node accepts connections from other machines, and its default.

import { Option } from 'commander';
import { environmentVariable } from '../../adapters/environment.ts';
import type { MeshListen } from '../../adapters/mesh/types.ts';
import { err } from '../../adapters/terminal.ts';
import { hostPortOf, isLoopbackAddress } from '../../base/multiaddr.ts';

/** A fixed port lets the operator open it in a firewall before the run. */
export const MESH_PORT = 4001;

export const listenOption = (): Option =>
  new Option(
    '--listen <multiaddr>',
    `address to listen on for other nodes (default: all IPv4 and IPv6 addresses, on port $QUILT_DEFAULT_PORT or ${MESH_PORT}, or on a free port if that is in use)`,
  );

interface AddressFlags {
  readonly listen?: string;
  readonly announce?: string;
}

/** An announced address leads to one port, so a node that took a free one instead could not be reached. */
export function listenOf({ listen, announce }: AddressFlags): MeshListen {
  if (listen !== undefined) return [listen];
  return { preferredPort: Number(environmentVariable('QUILT_DEFAULT_PORT') ?? MESH_PORT), isRequired: announce !== undefined };
}

/** Warns if no other machine can use the addresses of a ticket, unless the operator asked for loopback. */
export function warnOfLoopbackTicket(addresses: readonly string[], flags: AddressFlags): void {
  const isIntended = isLoopbackAddress(flags.announce ?? flags.listen ?? '');
  if (isIntended || !addresses.every(isLoopbackAddress)) return;
  const listed = addresses.map(hostPortOf).join(' and ');
  err(
    `warning: the ticket holds only ${listed}, so no other machine can join; connect this machine to the network, or set --listen or --announce`,
  );
}
