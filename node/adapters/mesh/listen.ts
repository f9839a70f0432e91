// Opens the default listeners of a node, and explains why a listener could not be opened.

import { messageOf, type Problem } from '../../base/errors.ts';
import { tcpPartsOf } from '../../base/multiaddr.ts';
import { addressProblem } from './dial.ts';
import type { Listeners } from './transports.ts';
import type { DefaultListen, MeshListen } from './types.ts';

const PORT_MAX = 65_535;

export const explicitAddressesOf = (listen: MeshListen): string[] => ('preferredPort' in listen ? [] : [...listen]);

export function listenSettingProblem(listen: MeshListen): Problem | null {
  if (!('preferredPort' in listen)) return addressProblem(listen);
  const port = listen.preferredPort;
  if (Number.isInteger(port) && port >= 0 && port <= PORT_MAX) return null;
  return { code: 'QUILT_ADDRESS', message: 'QUILT_DEFAULT_PORT is not a port', hint: `use 1 to ${PORT_MAX}, or 0 for any free port` };
}

const isPortInUse = (error: unknown): boolean => messageOf(error).includes('EADDRINUSE');

/** Listens on all IPv4 and IPv6 addresses, on one port if possible. A host may lack either family, but not both. */
export async function listenEverywhere(transports: Listeners, { preferredPort, isRequired = false }: DefaultListen): Promise<void> {
  const wildcards = ['/ip4/0.0.0.0', '/ip6/::'];
  const errors: unknown[] = [];
  for (const wildcard of wildcards) {
    const [firstAddress] = transports.listenAddresses();
    const port = firstAddress === undefined ? preferredPort : tcpPartsOf(firstAddress).port;
    await transports
      .listen(`${wildcard}/tcp/${port}`)
      .catch((error) => (isRequired ? Promise.reject(error) : transports.listen(`${wildcard}/tcp/0`)))
      .catch((error) => errors.push(error));
  }
  if (errors.length === wildcards.length || errors.some(isPortInUse)) throw errors.find(isPortInUse) ?? errors[0];
}

export function listenProblem(error: unknown, listen: MeshListen): Problem {
  const where = 'preferredPort' in listen ? `port ${listen.preferredPort}` : listen.join(', ');
  const text = messageOf(error);
  if (isPortInUse(error)) {
    return {
      code: 'QUILT_PORT_IN_USE',
      message: `cannot listen on ${where}: the port is in use`,
      hint: 'choose another port, or stop the process that has it; if that is a seed or join that needs no fixed port, start it with QUILT_DEFAULT_PORT=0',
    };
  }
  const reason = text.split('\n').find((line) => line.includes('Error:'));
  return {
    code: 'QUILT_LISTEN_FAILED',
    message: `cannot listen on ${where}: ${reason?.trim() ?? text}`,
    hint: 'the address must belong to this machine, and ports below 1024 need privileges',
  };
}
