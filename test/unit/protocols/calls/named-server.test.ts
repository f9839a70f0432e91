// Tests which address family calls use when the server's name has both.

import { expect, it } from 'vitest';
import { NamedServer } from '../../../../node/protocols/calls/named-server.ts';
import { resolverOf } from '../../../../node/protocols/dns/resolver.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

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
