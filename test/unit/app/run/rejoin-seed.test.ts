import { expect, it } from 'vitest';
import { formerListen } from '../../../../node/app/run/rejoin-seed.ts';

it.each([
  ['prefers the port of its ticket', { preferredPort: 4001, isRequired: false }, { preferredPort: 7000 }],
  [
    'still requires the port behind an announced address',
    { preferredPort: 4001, isRequired: true },
    { preferredPort: 4001, isRequired: true },
  ],
  ['replaces a free port with that of its ticket', ['/ip4/127.0.0.1/tcp/0'], ['/ip4/127.0.0.1/tcp/7000']],
  ['keeps an explicit port', ['/ip4/127.0.0.1/tcp/5000'], ['/ip4/127.0.0.1/tcp/5000']],
])('a restarted seed %s', (_, listen, expected) => {
  expect(formerListen(listen, '/ip4/192.0.2.1/tcp/7000/p2p/seed')).toEqual(expected);
});
