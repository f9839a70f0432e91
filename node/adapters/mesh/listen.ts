// Opens the default listeners of a node, and explains why a listener could not be opened.

import { messageOf, type Problem } from '../../base/errors.ts';
import { tcpPartsOf } from '../../base/multiaddr.ts';
import { addressProblem } from './dial.ts';
import { offerPort } from './port-handover.ts';
import type { Listeners, Transports } from './transports.ts';
import type { DefaultListen, MeshListen } from './types.ts';

const PORT_MAX = 65_535;

export const explicitAddressesOf = (listen: MeshListen): string[] => ('preferredPort' in listen ? [] : [...listen]);

export function listenSettingProblem(listen: MeshListen): Problem | null {
  if (!('preferredPort' in listen)) return addressProblem(listen);
  const port = listen.preferredPort;
  if (Number.isInteger(port) && port >= 0 && port <= PORT_MAX) return null;
  return { code: 'QUILT_ADDRESS', message: 'QUILT_DEFAULT_PORT is not a port', hint: `use 1 to ${PORT_MAX}, or 0 for any free port` };
}

/** Listens on all IPv4 and IPv6 addresses, on one port if possible. A host may lack either family, but not both. */
export async function listenEverywhere(transports: Listeners, preferredPort: number, fallbackPort = 0): Promise<void> {
  const wildcards = ['/ip4/0.0.0.0', '/ip6/::'];
  const errors: unknown[] = [];
  for (const wildcard of wildcards) {
    const [firstAddress] = transports.listenAddresses();
    const port = firstAddress === undefined ? preferredPort : tcpPartsOf(firstAddress).port;
    await transports
      .listen(`${wildcard}/tcp/${port}`)
      .catch(() => transports.listen(`${wildcard}/tcp/${fallbackPort}`))
      .catch(() => transports.listen(`${wildcard}/tcp/0`))
      .catch((error) => errors.push(error));
  }
  if (errors.length === wildcards.length) throw errors[0];
}

/** Opens the default listeners. `onMoved` is called if they move to the standby port. Returns a function to call before they close. */
export async function listenByDefault(transports: Transports, listen: DefaultListen, onMoved: () => void): Promise<() => void> {
  const { preferredPort, fallbackPort, onHandover } = listen;
  const currentPort = (): number => tcpPartsOf(transports.listenAddresses()[0] ?? '').port;
  await listenEverywhere(transports, preferredPort, fallbackPort);
  if (onHandover === undefined || currentPort() !== preferredPort) return () => {};
  await listenEverywhere(transports.standby, 0);
  return offerPort(preferredPort, () => {
    transports.switchToStandby();
    onMoved();
    onHandover(currentPort());
  });
}

export function listenProblem(error: unknown, listen: MeshListen): Problem {
  const where = 'preferredPort' in listen ? 'any address' : listen.join(', ');
  const text = messageOf(error);
  if (text.includes('EADDRINUSE')) {
    return {
      code: 'QUILT_PORT_IN_USE',
      message: `cannot listen on ${where}: the port is in use`,
      hint: 'stop the other process, choose another port, or use port 0 for any free port',
    };
  }
  const reason = text.split('\n').find((line) => line.includes('Error:'));
  return {
    code: 'QUILT_LISTEN_FAILED',
    message: `cannot listen on ${where}: ${reason?.trim() ?? text}`,
    hint: 'the address must belong to this machine, and ports below 1024 need privileges',
  };
}
