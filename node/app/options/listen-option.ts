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

const warnOfHandover = (port: number): void =>
  err(
    `warning: another quilt-swarm command asked for port ${MESH_PORT}, so this node now listens on port ${port}; to keep the port, start it with QUILT_DEFAULT_PORT=${MESH_PORT}`,
  );

/** A node hands its port to a later command only if the operator has not chosen that port, by the variable or by announcing it. */
export function listenOf({ listen, announce }: AddressFlags): MeshListen {
  if (listen !== undefined) return [listen];
  const chosenPort = environmentVariable('QUILT_DEFAULT_PORT');
  if (chosenPort === undefined && announce === undefined) return { preferredPort: MESH_PORT, onHandover: warnOfHandover };
  return { preferredPort: Number(chosenPort ?? MESH_PORT) };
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
