import { expect, it, vi } from 'vitest';
import { resolverOf } from '../../../../node/protocols/dns/resolver.ts';
import { OriginPools } from '../../../../node/protocols/http/transport/origin-pools.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it('keeps a user at its server until the name no longer has that address', () => {
  const clock = new ManualClock(0);
  const knownAddresses = vi.spyOn(resolverOf(clock), 'knownAddresses');
  const path = { origin: 'http://shop.test', sockets: { init: { clock } }, link: { proxy: null } };
  const pools = new OriginPools(path as never, ({ server }) => ({ server }));
  const user = { serverAddresses: { 'shop.test': '127.0.0.2' } };
  const serverOfUser = () => pools.poolFor(user as never).server;

  knownAddresses.mockReturnValue(['127.0.0.1', '127.0.0.2']);
  expect([serverOfUser(), serverOfUser()]).toEqual(['127.0.0.2', '127.0.0.2']);
  knownAddresses.mockReturnValue(['127.0.0.3', '127.0.0.4']);
  const replacement = serverOfUser();
  expect(['127.0.0.3', '127.0.0.4']).toContain(replacement);
  expect(serverOfUser()).toBe(replacement);
});
