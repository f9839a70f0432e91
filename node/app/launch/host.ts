// Parses --host, the name or IP address at which cloud instances reach this computer, into its URL form, its multiaddr
// form and the matching listen address. Reachability cannot be verified here, except that a loopback address is never
// reachable.

import { isIP } from 'node:net';
import { InvalidArgumentError } from 'commander';
import { hostOf } from '../../base/host-port.ts';

export interface LaunchHost {
  /** The host as written in a URL, with brackets around an IPv6 address. */
  readonly urlHost: string;
  /** The host as a multiaddr prefix. */
  readonly multiaddrPrefix: string;
  /** The wildcard listen address of the same IP family, and the same as a multiaddr. */
  readonly listenHost: '0.0.0.0' | '::';
  readonly listenMultiaddrPrefix: '/ip4/0.0.0.0' | '/ip6/::';
  /** True for an address that points each machine to itself. */
  readonly isLoopback: boolean;
}

const NAME = /^[a-z0-9_]([a-z0-9_.-]{0,251}[a-z0-9_.])?$/i;
const LOOPBACK = /^(127\.\d+\.\d+\.\d+$|0\.0\.0\.0$|localhost\.?$|::1?$)/i;

/** Returns null unless the text is a plain address or name, without a scheme, port or zone. */
export function parseHost(text: string): LaunchHost | null {
  const bare = /^\[(.*)\]$/.exec(text)?.[1] ?? text;
  const isV6 = isIP(bare) === 6 && !bare.includes('%');
  if (!isV6 && (bare !== text || !NAME.test(text))) return null;
  const isLoopback = LOOPBACK.test(bare);
  if (isV6)
    return { urlHost: `[${bare}]`, multiaddrPrefix: `/ip6/${bare}`, listenHost: '::', listenMultiaddrPrefix: '/ip6/::', isLoopback };
  const multiaddrPrefix = `/${isIP(text) === 4 ? 'ip4' : 'dns'}/${text}`;
  return { urlHost: text, multiaddrPrefix, listenHost: '0.0.0.0', listenMultiaddrPrefix: '/ip4/0.0.0.0', isLoopback };
}

/** Argument parser for Commander. */
export function hostArgument(text: string): LaunchHost {
  const host = parseHost(text);
  if (host !== null) return host;
  throw new InvalidArgumentError(
    'Expected a hostname or IP address without a scheme or port. Set ports with --mesh-port and --bundle-port.',
  );
}

export const loopbackWarning = ({ urlHost }: LaunchHost): string =>
  `--host ${urlHost} is a loopback address: without a tunnel, cloud instances cannot reach this computer`;

/** `target` is a host:port or host:* pattern. */
export const isLoopbackTarget = (target: string): boolean => LOOPBACK.test(hostOf(target));

/** Such a target is not refused, because an image or a sidecar may serve it on every instance. */
export const loopbackTargetWarnings = (targets: readonly string[]): string[] =>
  targets
    .filter(isLoopbackTarget)
    .map((target) => `the target ${target} is a loopback address: each instance would send its load to itself`);
