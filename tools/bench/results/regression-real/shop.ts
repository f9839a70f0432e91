// A shop with three requests whose response times are log-normal, and the scenario that loads it. The server waits
// instead of computing, so its response times do not depend on this machine.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createRng } from '../../../../node/base/rng.ts';
import { sleep } from '../../../lab/swarm-harness.ts';
import { noiseOf } from '../../shared/planted-steps.ts';

const MEDIANS_MS: Readonly<Record<string, number>> = { '/list': 50, '/item': 80, '/order': 200 };
const SIGMA = 0.2;

export interface Shop {
  /** Thirty users make each request about 700 times in 20 s. */
  readonly scenario: string;
  /** The factor by which `order` is slower from now on. */
  orderSlowdown: number;
  stop(): void;
}

export async function startShop(seed: number): Promise<Shop> {
  const rng = createRng(seed);
  const server = createServer(async ({ url = '' }, response) => {
    await sleep((MEDIANS_MS[url] ?? 0) * (url === '/order' ? shop.orderSlowdown : 1) * noiseOf(rng, 1, SIGMA, 0)[0]!);
    response.end('{}');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const scenario = `name: shop
targets: { api: 'http://127.0.0.1:${(server.address() as AddressInfo).port}' }
groups:
  shoppers:
    type: http
    load: { endpoints: 30, shape: [{ step: 30 }, { hold: 20s }] }
    behavior:
      baseUrl: \${targets.api}
      think: { exponential: { mean: 175ms } }
      requests: [{ name: list, url: /list }, { name: item, url: /item }, { name: order, url: /order }]
`;
  const shop: Shop = { scenario, orderSlowdown: 1, stop: () => void server.close().closeAllConnections() };
  return shop;
}
