// Tests the choice between direct connections and port forwards for the ssh hosts of a launch without --host.

import { expect, it } from 'vitest';
import type { Cloud } from '../../../../bootstrap/cloud.ts';
import { parseLaunchRequest } from '../../../../bootstrap/launch-request.ts';
import { findReturnPath, seedRoutesOf } from '../../../../node/app/launch/return-path.ts';
import { ok } from '../../../../node/base/errors.ts';
import { memoryCloud } from '../../../support/clouds/memory.ts';
import { unwrap } from '../../../support/unwrap.ts';

const ANY_PORTS = { meshPort: 0, bundlePort: 0 };
const ssh = unwrap(parseLaunchRequest('ssh:a,b'));

/** The hosts see connections come from `address`, and those in `direct` can connect back. */
const hostsSeeing = (address: string, direct: readonly string[]): Cloud => ({
  ...memoryCloud({ capacity: 0 }),
  launcherAddresses: async () => ok([address]),
  async probeLauncher(_region, { urls, body }) {
    const bodies = await Promise.all(urls.map(async (url) => (await fetch(url)).text()));
    expect(bodies).toEqual([body, body]);
    return new Map(['a', 'b'].map((name) => [name, direct.includes(name)]));
  },
});

it.each([
  { title: 'all hosts connect back', address: '127.0.0.1', direct: ['a', 'b'], directHosts: undefined, routes: ['direct'] },
  { title: 'a firewall stops one host', address: '127.0.0.1', direct: ['b'], directHosts: ['b'], routes: ['forward', 'direct'] },
  { title: 'a firewall stops all hosts', address: '127.0.0.1', direct: [], directHosts: [], routes: ['forward'] },
  { title: 'this computer is behind NAT', address: '203.0.113.7', direct: [], directHosts: [], routes: ['forward'] },
])('uses $routes when $title', async ({ address, direct, directHosts, routes }) => {
  const path = unwrap(await findReturnPath({ cloudOf: () => hostsSeeing(address, direct) }, [ssh], ANY_PORTS));
  const { announce, origins, forwarding } = seedRoutesOf(path, { meshPort: 4001, bundlePort: 4002, hasLocalInstances: false });
  const portsFor = (port: number) =>
    routes.map((route) => (route === 'direct' ? port : forwarding?.ports.find(({ launcherPort }) => launcherPort === port)?.hostPort));
  expect(forwarding?.directHosts).toEqual(directHosts);
  expect(announce).toEqual(portsFor(4001).map((port) => `/ip4/127.0.0.1/tcp/${port}`));
  expect(origins).toEqual(portsFor(4002).map((port) => `http://127.0.0.1:${port}`));
});

it('still needs --host for cloud instances', async () => {
  const cloudOf = (name: string): Cloud => (name === 'ssh' ? hostsSeeing('203.0.113.7', []) : memoryCloud({ capacity: 0 }));
  const requests = [ssh, unwrap(parseLaunchRequest('aws:us-east-1:c7i.large=1'))];
  expect(await findReturnPath({ cloudOf }, requests, ANY_PORTS)).toMatchObject({ problems: [{ code: 'QUILT_LAUNCH_HOST' }] });
});
