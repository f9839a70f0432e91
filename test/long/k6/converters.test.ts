// Runs the manual's commands for Postman and OpenAPI with the real converters, and checks what a server receives.

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { codeOf } from '../../../node/endpoints/k6/source-scan.ts';
import { needs } from '../../support/prerequisites.ts';
import { requestText } from '../../support/request-body.ts';
import { expectPassed } from '../../support/results/verdicts.ts';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';

const programs = needs('k6', 'postman-to-k6', 'openapi2postmanv2');

const GUIDE = readFileSync(new URL('../../../docs/start/migrating.md', import.meta.url), 'utf8');
const PROGRAM_BY_PACKAGE: Readonly<Record<string, string>> = {
  '@apideck/postman-to-k6': 'postman-to-k6',
  'openapi-to-postmanv2': 'openapi2postmanv2',
};
const REMOTE_IMPORT = /\b(from|import|require\()\s*['"]https?:/;
const ITERATIONS = 10;

const afterResponse = (line: string) => [{ listen: 'test', script: { exec: [line] } }];

const collectionOf = (url: string) => ({
  info: { name: 'shop', schema: 'https://schema.getpostman.com/json/collection/v2.1.0/collection.json' },
  variable: [{ key: 'base', value: url }],
  item: [
    {
      name: 'order',
      request: { method: 'POST', url: '{{base}}/orders', body: { mode: 'raw', raw: '{"item":"boots"}' } },
      event: afterResponse("pm.collectionVariables.set('id', pm.response.json().id);"),
    },
    {
      name: 'look up',
      request: { method: 'GET', url: '{{base}}/orders/{{id}}' },
      event: afterResponse("pm.test('found', () => pm.response.to.have.status(200));"),
    },
  ],
});

function descriptionOf(url: string) {
  const responses = { 200: { description: 'The order' } };
  const schema = { type: 'object', properties: { item: { type: 'string', example: 'boots' } } };
  const id = { name: 'id', in: 'path', required: true, schema: { type: 'integer' }, example: 7 };
  return {
    openapi: '3.0.3',
    info: { title: 'shop', version: '1' },
    servers: [{ url }],
    paths: {
      '/orders': { post: { requestBody: { content: { 'application/json': { schema } } }, responses } },
      '/orders/{id}': { get: { parameters: [id], responses } },
    },
  };
}

describe.skipIf(programs.isMissing)(programs.title('the recipe'), { timeout: 2 * SWARM_TIMEOUT_MS }, () => {
  const orders: unknown[] = [];
  const lookups: string[] = [];
  const server = createServer(async (request, response) => {
    if (request.method === 'POST') orders.push(JSON.parse(await requestText(request)));
    else lookups.push(request.url ?? '');
    response.end(JSON.stringify({ id: orders.length }));
  });
  let swarm: SwarmHarness;
  let url: string;
  beforeAll(async () => {
    swarm = await createSwarmHarness();
    await once(server.listen(0, '127.0.0.1'), 'listening');
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }, SWARM_TIMEOUT_MS);
  afterAll(() => {
    server.close().closeAllConnections();
    return swarm.close();
  });

  const read = (name: string): string => readFileSync(join(swarm.folder, name), 'utf8');

  /** The installed converters take the place of npx, which would download them. */
  async function convert([, specifier = '', ...args]: readonly string[]): Promise<void> {
    const [name = ''] = specifier.split(/\b@/);
    await promisify(execFile)(PROGRAM_BY_PACKAGE[name] ?? name, args, { cwd: swarm.folder });
  }

  async function followRecipe(heading: string): Promise<void> {
    [orders.length, lookups.length] = [0, 0];
    const [, block = ''] = /```sh\n(.*?)\n```/s.exec(GUIDE.slice(GUIDE.indexOf(`\n## ${heading}\n`))) ?? [];
    const commands = block.split('\n').map((line) => line.replace('http://127.0.0.1:8080', url).split(' '));
    const [, ...runArgs] = commands.pop() ?? [];
    for (const command of commands) await convert(command);
    expect(globSync('converted/**/*.js', { cwd: swarm.folder }).filter((name) => REMOTE_IMPORT.test(codeOf(read(name))))).toEqual([]);
    const { code, out, err } = await swarm.run(...runArgs, '--json', '--summary-export', 'exported.json');
    expect(orders, err()).toEqual(Array(ITERATIONS).fill({ item: 'boots' }));
    expectPassed(code, out(), err());
  }

  it('for Postman keeps the variables and tests of a collection', async () => {
    writeFileSync(join(swarm.folder, 'collection.json'), JSON.stringify(collectionOf(url)));
    await followRecipe('Postman');
    expect(lookups.toSorted()).toEqual(orders.map((_, index) => `/orders/${index + 1}`).sort());
    expect(JSON.parse(read('exported.json')).metrics.checks).toMatchObject({ passes: ITERATIONS, fails: 0 });
  });

  it('for OpenAPI sends every operation with its examples', async () => {
    writeFileSync(join(swarm.folder, 'openapi.yaml'), stringify(descriptionOf(url)));
    await followRecipe('OpenAPI');
    expect(lookups).toEqual(Array(ITERATIONS).fill('/orders/7'));
  });
});
