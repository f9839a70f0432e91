// The routes of a small shop without state: a catalog, and orders that need a JSON Web Token signed with HS256.

import { createHmac } from 'node:crypto';
import type { FastifyInstance } from 'fastify';
import { wallNowMs } from '../adapters/clock.ts';
import { parseJsonObject } from './room-protocol.ts';

/** It protects nothing, and the manual states it. */
const SIGNING_KEY = 'shop-demo-signing-key';
const CATEGORIES = ['books', 'games', 'tools'];
const PRODUCTS = Array.from({ length: 30 }, (_, index) => ({ id: index + 1, category: CATEGORIES[index % 3], price: 5 + index }));

const ORDER_BODY = {
  type: 'object',
  required: ['id', 'product', 'quantity'],
  properties: {
    id: { type: 'string', minLength: 1, maxLength: 100 },
    product: { type: 'integer', minimum: 1, maximum: PRODUCTS.length },
    quantity: { type: 'integer', minimum: 1, maximum: 100 },
  },
} as const;

/** Returns the subject of a valid token that has not expired. */
function subjectOf(authorization: string, nowMs: number): unknown {
  const [, header, payload = '', signature] = /^Bearer ([\w-]+)\.([\w-]+)\.([\w-]+)$/.exec(authorization) ?? [];
  if (signature !== createHmac('sha256', SIGNING_KEY).update(`${header}.${payload}`).digest('base64url')) return undefined;
  const claims = parseJsonObject(Buffer.from(payload, 'base64url').toString());
  return typeof claims?.exp === 'number' && claims.exp * 1000 > nowMs ? claims.sub : undefined;
}

export function addShopRoutes(scope: FastifyInstance): void {
  scope.get<{ Querystring: { category?: string } }>('/api/products', ({ query }, reply) =>
    reply.send({ products: PRODUCTS.filter(({ category }) => category === (query.category ?? category)) }),
  );
  scope.get<{ Params: { id: string } }>('/api/products/:id', ({ params }, reply) => {
    const product = PRODUCTS[Number(params.id) - 1];
    if (product === undefined) return reply.code(404).send({ error: 'unknown_product', message: 'there is no such product' });
    return reply.send({ ...product, related: [1, 2, 3].map((step) => ((product.id + 3 * step - 1) % PRODUCTS.length) + 1) });
  });
  scope.post<{ Body: { id: string } }>('/api/orders', { schema: { body: ORDER_BODY } }, ({ headers, body }, reply) => {
    const customer = subjectOf(headers.authorization ?? '', wallNowMs());
    if (customer === undefined) return reply.code(401).send({ error: 'wrong_token', message: 'send a valid JWT with sub and exp' });
    return reply.code(201).send({ id: body.id, customer });
  });
}
