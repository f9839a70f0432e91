// Records a visit to a small test shop with Chromium, imports the HAR file, and replays the scenario against the same
// shop. The shop issues different tokens and IDs on replay, and must see the same journey.

import { mkdtempSync, readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { importScenario } from '../../../node/scenario/import/import-scenario.ts';
import { needs } from '../../support/prerequisites.ts';
import { counterOf, rateOf, startWorkerHarness } from '../../support/swarm/worker-harness.ts';
import { launchChromium } from '../../support/web/chromium.ts';

const need = needs('chromium');
const cleanups: (() => unknown)[] = [];
afterAll(async () => {
  for (const close of cleanups.splice(0).reverse()) await close();
});

const LOGIN = '<link rel="icon" href="data:,"><link rel="stylesheet" href="/shop.css"><form method="post" action="/login">';
const HOME = `<link rel="icon" href="data:,"><img src="/logo.png"><script>
  const ask = async (url, options) => (await fetch(url, options)).json();
  const send = (method, body) => ({ method, headers: { 'content-type': 'application/json', authorization: 'Bearer ' + token }, body: JSON.stringify(body) });
  let token;
  (async () => {
    token = (await ask('/api/token', { method: 'POST' })).token;
    const { items } = await ask('/api/items?sort=price', send('GET'));
    await ask('/api/items/' + items[1].id + '/orders', send('POST', { item_id: items[1].id, note: 'a \${b} "c" é' }));
    document.title = 'done';
  })();
</script>`;

/** The shop issues new tokens and IDs to each visitor and rejects wrong values. */
function shop(seen: string[]): (request: IncomingMessage, response: ServerResponse) => void {
  let visitors = 0;
  const isCurrentVisitors = (text: string | undefined, kind: string): boolean => text?.includes(`${kind}-${visitors}-x`) === true;
  return (request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const { url = '', method = '', headers } = request;
      const body = Buffer.concat(chunks).toString('utf8');
      const respond = (status: number, type: string, text: string, extraHeaders: Record<string, string> = {}): void => {
        if (!/\.(css|png)$/.test(url)) seen.push(`${status} ${method} ${url} ${body}`.trim().replaceAll(/\b(csrf|item)-?\d+/g, '$1'));
        response.writeHead(status, { 'content-type': type, ...extraHeaders }).end(text);
      };
      const json = (value: object): void => respond(200, 'application/json', JSON.stringify(value));
      if (url === '/') return respond(302, 'text/plain', '', { location: '/login' });
      if (url === '/login' && method === 'GET') {
        visitors += 1;
        const fields = `<input type="hidden" name="csrf" value="csrf-${visitors}-x"><input name="user"><input name="password"><button>`;
        return respond(200, 'text/html; charset=utf-8', LOGIN + fields, { 'set-cookie': `sid=sid-${visitors}-x; HttpOnly` });
      }
      if (/\.(css|png)$/.test(url)) return respond(200, url.endsWith('css') ? 'text/css' : 'image/png', '');
      if (!isCurrentVisitors(headers.cookie, 'sid')) return respond(401, 'text/plain', 'no cookie');
      if (url === '/login')
        return isCurrentVisitors(body, 'csrf')
          ? respond(303, 'text/plain', '', { location: '/home' })
          : respond(403, 'text/plain', 'forged');
      if (url === '/home') return respond(200, 'text/html; charset=utf-8', HOME);
      if (url === '/api/token') return json({ token: `token-${visitors}-x` });
      if (!isCurrentVisitors(headers.authorization, 'token')) return respond(401, 'text/plain', 'no token');
      return json({ items: [{ id: `item${visitors}0` }, { id: `item${visitors}1` }] });
    });
  };
}

it.skipIf(need.isMissing)(need.title('replays a journey that Chromium recorded'), async () => {
  const seen: string[] = [];
  const server = createServer(shop(seen));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  cleanups.push(() => {
    server.closeAllConnections();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const path = join(mkdtempSync(join(tmpdir(), 'quilt-har-')), 'shop.har');
  const browser = await launchChromium();
  cleanups.push(() => browser.close());
  const context = await browser.newContext({ recordHar: { path } });
  const page = await context.newPage();
  await page.goto(`http://127.0.0.1:${port}/`);
  await page.fill('[name=user]', 'ann');
  await page.fill('[name=password]', 'one two');
  await page.click('button');
  await page.waitForFunction(() => globalThis.document.title === 'done');
  await context.close();
  const recorded = seen.splice(0);
  expect(recorded).toHaveLength(7);

  const imported = importScenario({ name: 'shop.har', text: readFileSync(path, 'utf8') });
  if (!imported.ok) throw new Error(JSON.stringify(imported.problems));
  expect(imported.value.notes).toEqual([
    'not imported: 2 static files (images, styles, scripts); use --keep static to include them',
    "not imported: the browser's user-agent, referer; if the server needs one, add it under headers",
  ]);
  const { secrets: variables = {} } = imported.value;
  expect(Object.keys(variables)).toEqual(['password']);
  // One iteration by one endpoint.
  const scenario = imported.value.text
    .replace(/endpoints: \d+/, 'endpoints: 1')
    .replace('over: 6s', 'over: 1ms')
    .replace(/( +)cookies: true/, '$&\n$1repeat: 1');
  const harness = await startWorkerHarness({ scenario, variables, targets: [`127.0.0.1:${port}`] });
  cleanups.push(() => harness.close());
  await harness.runAll();
  expect(harness.errors()).toEqual([]);
  expect(seen).toEqual(recorded);
  expect([rateOf(harness.metric('http_req_failed')).pass, counterOf(harness.metric('iterations'))]).toEqual([0, 1]);
});
