// Tests which address family calls use when the server's name has both.

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import { expect, it } from 'vitest';
import { NamedServer } from '../../../../node/protocols/calls/named-server.ts';
import { resolverOf } from '../../../../node/protocols/dns/resolver.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { linux, needFor, needsAll } from '../../../support/prerequisites.ts';

it.each([
  { addresses: ['2001:db8::1', '192.0.2.1'], listed: '', expected: '2001:db8::1' },
  { addresses: ['192.0.2.1', '2001:db8::1'], listed: '', expected: '192.0.2.1' },
  { addresses: ['::1', '127.0.0.1'], listed: '', expected: '127.0.0.1' },
  { addresses: ['::1', '127.0.0.1'], listed: '[::1]:1720', expected: '::1' },
])('calls $expected of $addresses', async ({ addresses, listed, expected }) => {
  const clock = new ManualClock(0);
  resolverOf(clock, async () => addresses);
  const admitTarget = (target: string): void => {
    if (target !== 'bridge:1720' && target !== listed) throw new Error('not an allowed target');
  };
  const server = await NamedServer.resolve({ clock, admitTarget }, { host: 'bridge', port: 1720 });
  expect(server.first.host).toBe(expected);
});

const hasIpv6Loopback = networkInterfaces().lo?.some(({ address }) => address === '::1');
const ipv6 = needsAll(linux, needFor(hasIpv6Loopback ? '' : 'needs Linux with IPv6'));

it.skipIf(ipv6.isMissing).each(['::1', '127.0.0.1'])(ipv6.title('calls a server on localhost that listens only at %s'), async (host) => {
  await using listener = createServer().listen(0, host);
  await once(listener, 'listening');
  const { port } = listener.address() as AddressInfo;
  const clock = new ManualClock(0);
  resolverOf(clock, async () => ['::1', '127.0.0.1']);
  const admitTarget = (target: string): void => {
    if (target !== `localhost:${port}`) throw new Error('not an allowed target');
  };
  const server = await NamedServer.resolve({ clock, admitTarget }, { host: 'localhost', port });
  expect(server.first.host).toBe(host);
});
