// The address of --host, under which rented machines reach this computer: a name, or an address of either kind, once as
// URLs have it and once as the mesh does. Where this computer has to listen follows from its kind. Whether anybody gets
// there only the machines can tell; that they cannot get to a loopback address is known before.

import { isIP } from 'node:net';
import { InvalidArgumentError } from 'commander';

export interface LaunchHost {
  /** With the brackets that an IPv6 address has before a port. */
  readonly inUrl: string;
  /** The beginning of a multiaddr. */
  readonly inMesh: string;
  /** All interfaces, in a form that takes who comes to this address; and the same as a multiaddr. */
  readonly anywhere: '0.0.0.0' | '::';
  readonly anywhereInMesh: '/ip4/0.0.0.0' | '/ip6/::';
  /** An address that leads a machine to itself. */
  readonly isLoopback: boolean;
}

const NAME = /^[a-z0-9_]([a-z0-9_.-]{0,251}[a-z0-9_.])?$/i;
const LOOPBACK = /^(127\.\d+\.\d+\.\d+$|0\.0\.0\.0$|localhost\.?$|::1?$)/i;

/** Null when it is neither an address nor a name: with a scheme, a port or a zone it is none. */
export function parseHost(text: string): LaunchHost | null {
  const bare = /^\[(.*)\]$/.exec(text)?.[1] ?? text;
  const isV6 = isIP(bare) === 6 && !bare.includes('%');
  if (!isV6 && (bare !== text || !NAME.test(text))) return null;
  const isLoopback = LOOPBACK.test(bare);
  if (isV6) return { inUrl: `[${bare}]`, inMesh: `/ip6/${bare}`, anywhere: '::', anywhereInMesh: '/ip6/::', isLoopback };
  const inMesh = `/${isIP(text) === 4 ? 'ip4' : 'dns'}/${text}`;
  return { inUrl: text, inMesh, anywhere: '0.0.0.0', anywhereInMesh: '/ip4/0.0.0.0', isLoopback };
}

/** For commander. */
export function hostArgument(text: string): LaunchHost {
  const host = parseHost(text);
  if (host !== null) return host;
  throw new InvalidArgumentError(
    'Expected a hostname or IP address without a scheme or port. Set ports with --mesh-port and --bundle-port.',
  );
}

export const loopbackWarning = ({ inUrl }: LaunchHost): string =>
  `--host ${inUrl} leads each rented machine to itself: without a tunnel none will find this computer`;
