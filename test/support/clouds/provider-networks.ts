// Simulates three providers on one machine as network namespaces behind one router: two with routable addresses, and
// one behind a NAT that blocks inbound connections. Requires root, iproute2 and nftables. All names include the process
// ID so that parallel tests do not collide, and `close` removes everything.

import { execFileSync } from 'node:child_process';
import { needsNetworkNamespace } from '../faults/network-namespace.ts';
import type { Prerequisite } from '../prerequisites.ts';

export const TEST_PROVIDERS = ['alder', 'birch', 'cedar'] as const;
export type TestProvider = (typeof TEST_PROVIDERS)[number];

export interface ProviderNetworks {
  /** The router's address, which the instances of every provider can reach. */
  readonly routerAddress: string;
  /** Returns null for the provider behind the NAT. */
  addressOf(provider: TestProvider): string | null;
  /** Returns the command prefix that runs a command in this provider's network. */
  inside(provider: TestProvider): readonly string[];
  close(): void;
}

export const needsProviderNetworks = (): Prerequisite => needsNetworkNamespace('nft');

const PREFIX = `q${process.pid}`;
const ROUTER = '10.91.0.1';
const nameOf = (suffix: string): string => `${PREFIX}${suffix}`;

function ip(...args: string[]): void {
  execFileSync('ip', args, { stdio: ['ignore', 'ignore', 'pipe'] });
}

/** Connects two namespaces with a veth pair. In the /24 `subnet`, `from` gets .1 and `to` gets .2. */
function connect(from: string, to: string, subnet: string): void {
  const fromLink = `${PREFIX.slice(-6)}${subnet.split('.')[2]}a`;
  const toLink = `${PREFIX.slice(-6)}${subnet.split('.')[2]}b`;
  ip('link', 'add', fromLink, 'netns', from, 'type', 'veth', 'peer', 'name', toLink, 'netns', to);
  for (const [namespace, link, address] of [
    [from, fromLink, `${subnet}.1/24`],
    [to, toLink, `${subnet}.2/24`],
  ] as const) {
    ip('-n', namespace, 'addr', 'add', address, 'dev', link);
    ip('-n', namespace, 'link', 'set', link, 'up');
  }
  ip('-n', to, 'route', 'add', 'default', 'via', `${subnet}.1`);
}

export function openProviderNetworks(): ProviderNetworks {
  const router = nameOf('r');
  const nat = nameOf('n');
  const namespaces = [router, nat, ...TEST_PROVIDERS.map(nameOf)];
  const close = (): void => {
    for (const namespace of namespaces) {
      try {
        ip('netns', 'delete', namespace);
      } catch {
        // The namespace was never created.
      }
    }
  };
  try {
    for (const namespace of namespaces) {
      ip('netns', 'add', namespace);
      ip('-n', namespace, 'link', 'set', 'lo', 'up');
    }
    ip('-n', router, 'addr', 'add', `${ROUTER}/32`, 'dev', 'lo');
    connect(router, nameOf('alder'), '10.91.1');
    connect(router, nameOf('birch'), '10.91.2');
    connect(router, nat, '10.91.3');
    connect(nat, nameOf('cedar'), '10.91.4');
    for (const namespace of [router, nat])
      execFileSync('ip', ['netns', 'exec', namespace, 'sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward']);
    // The instances behind the NAT share its address, and unsolicited packets are dropped. The router has no route to them.
    const rules = `table ip lab {
  chain out { type nat hook postrouting priority srcnat; ip saddr 10.91.4.0/24 masquerade; }
  chain in { type filter hook forward priority filter; policy drop; ip saddr 10.91.4.0/24 accept; ct state established,related accept; }
}`;
    execFileSync('ip', ['netns', 'exec', nat, 'nft', '-f', '-'], { input: rules });
  } catch (error) {
    close();
    throw error;
  }
  return {
    routerAddress: ROUTER,
    addressOf: (provider) => ({ alder: '10.91.1.2', birch: '10.91.2.2', cedar: null })[provider],
    inside: (provider) => ['ip', 'netns', 'exec', nameOf(provider)],
    close,
  };
}

/** Returns the command prefix that runs a command on the router. */
export const onRouter = (): readonly string[] => ['ip', 'netns', 'exec', nameOf('r')];
