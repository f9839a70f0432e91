// Tests which tokens the target's shop accepts for an order.

import { createHmac } from 'node:crypto';
import Fastify from 'fastify';
import { expect, it, onTestFinished } from 'vitest';
import { addShopRoutes } from '../../../node/target/shop.ts';

const YEAR_2100_S = 4_102_444_800;

function signedToken(claims: object): string {
  const content = [{ alg: 'HS256' }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${content}.${createHmac('sha256', 'shop-demo-signing-key').update(content).digest('base64url')}`;
}

it.each([
  [YEAR_2100_S, 201],
  [1, 401],
  [undefined, 401],
  [String(YEAR_2100_S), 401],
  [{ toString: 0 }, 401],
])('answers an order whose token has the exp %j with %i', async (exp, status) => {
  const server = Fastify();
  onTestFinished(() => server.close());
  addShopRoutes(server);
  const headers = { authorization: `Bearer ${signedToken({ sub: 'customer', exp })}` };
  const response = await server.inject({ method: 'POST', url: '/api/orders', headers, payload: { id: 'a', product: 1, quantity: 1 } });
  expect(response.statusCode).toBe(status);
});
