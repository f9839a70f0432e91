// A URL that ends in /whip or /whep is loaded over WebRTC, unless its server returns a page.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { readScenarioFile } from '../../node/app/plan/read-scenario.ts';
import { prepareRun } from '../../node/app/run/prepare-run.ts';

async function serve(status: number, body: string) {
  const tokens: unknown[] = [];
  const server = createServer((request, response) => {
    tokens.push(request.headers['x-token']);
    response.writeHead(status, { location: '/other' }).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, tokens };
}

it.each([
  [200, '<h1>Riding whip</h1>', 'http'],
  [301, '', 'http'],
  [304, '', 'http'],
  [200, '', 'webrtc'],
  [204, '', 'webrtc'],
  [307, '', 'webrtc'],
  [405, 'method not allowed', 'webrtc'],
])('loads a URL that answers GET with %i and %j as %s', async (status, body, type) => {
  const { origin, tokens } = await serve(status, body);
  const flags = { tag: {}, header: ['X-Token: open-sesame'] };
  const prepared = await prepareRun(`${origin}/products/whip`, flags);
  expect(prepared).toMatchObject({ value: { scenario: { groups: [{ type }] } } });
  expect(tokens).toEqual(['open-sesame']);
});

it('sends no request if the protocol is certain, or if the command loads nothing', async () => {
  const { origin, tokens } = await serve(200, 'a page');
  const results = [
    await prepareRun(`${origin}/products`, { tag: {} }),
    await prepareRun(`${origin.replace('http', 'whip')}/cam/whip`, { tag: {} }),
    await prepareRun(`${origin}/cam/whep`, { tag: {}, only: 'video' }),
    await readScenarioFile(`${origin}/cam/whep`, {}),
  ];
  expect(results.map(({ ok }) => ok)).toEqual([true, true, true, true]);
  expect(tokens).toEqual([]);
});
