// Gives each test process its own network namespace (network_namespaces(7)), so that files cannot take each other's ports
// or receive each other's packets. This needs root and `ip`. Elsewhere, tools/lab/ports.ts keeps the files apart.

import { spawnSync } from 'node:child_process';
import { getServers } from 'node:dns';
import { createRequire } from 'node:module';
import { isIP } from 'node:net';
import { expect } from 'vitest';
import { isListed, ON_HOST_NETWORK } from '../suites.ts';
import { findOnMachine, isBare } from './program-gate.ts';

const CLONE_NEWNET = 0x4000_0000;

/** Browsers and media servers gather no candidates on loopback, so the namespace has an interface, which leads nowhere. */
const INTERFACE_COMMANDS = [
  'link set lo up',
  'link add eth0 type veth peer name dead-end',
  'link set eth0 addrgenmode none',
  'link set dead-end addrgenmode none',
  'address add 198.19.255.2/24 dev eth0',
  'link set dead-end up',
  'link set eth0 up',
  'route add default via 198.19.255.1',
];

/** Moves the main thread, and the threads and processes that it starts later. Returns false if that is not possible. */
function unshareNetwork(): boolean {
  try {
    const koffi = createRequire(import.meta.url)('koffi') as typeof import('koffi');
    return koffi.load(null).func('int unshare(int)')(CLONE_NEWNET) === 0;
  } catch {
    // koffi is an optional package.
    return false;
  }
}

function enterPrivateNetwork(): void {
  const ipPath = findOnMachine('ip');
  if (ipPath === undefined || !unshareNetwork()) return;
  // Without these routes, the lookup of an unknown name would wait for its timeout.
  const nameServerRoutes = getServers()
    .filter((address) => isIP(address) === 4)
    .map((address) => `route replace unreachable ${address}`);
  // On a kernel without veth, -force still sets up loopback, which is enough for most tests.
  spawnSync(ipPath, ['-force', '-batch', '-'], { input: [...INTERFACE_COMMANDS, ...nameServerRoutes].join('\n') });
}

const isAllowed = process.platform === 'linux' && process.getuid?.() === 0 && !isBare;

if (isAllowed && !isListed(ON_HOST_NETWORK, expect.getState().testPath!)) enterPrivateNetwork();
