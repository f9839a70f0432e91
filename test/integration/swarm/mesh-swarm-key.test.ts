// Tests the swarm key cipher with as many connections as a voter in a large swarm has.

import { multiaddrConnectionPair } from '@libp2p/utils';
import { expect, it } from 'vitest';
import { swarmKeyProtector } from '../../../node/adapters/mesh/swarm-key.ts';

const PAIRS = 3000;

it('carries data on 6,000 connections, whose state exceeds the initial cipher memory', { timeout: 60_000 }, async () => {
  const protector = swarmKeyProtector(new Uint8Array(32).fill(7))();
  const options = { signal: new AbortController().signal };
  const connect = () => Promise.all(multiaddrConnectionPair({ delay: 0 }).map((end) => protector.protect(end, options)));
  const pairs: Awaited<ReturnType<typeof connect>>[] = [];
  const exchange = async ([sender, receiver]: (typeof pairs)[number], index: number): Promise<number> => {
    const received = new Promise<number>((resolve) =>
      receiver?.addEventListener('message', ({ data }) => resolve(data.subarray()[0] ?? -1)),
    );
    sender?.send(Uint8Array.of(index % 256));
    return received;
  };
  while (pairs.length < PAIRS) {
    const added = await Promise.all(Array.from({ length: 100 }, connect));
    // A handshake would send about this much.
    for (const [sender] of added.slice(-1)) sender?.send(new Uint8Array(32 * 1024));
    pairs.push(...added.slice(0, -1));
  }
  expect(await Promise.all(pairs.map(exchange))).toEqual(pairs.map((_, index) => index % 256));
});
