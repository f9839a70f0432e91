// Records pages that use sockjs-client, STOMP.js and socket.io-client with Chromium, imports each HAR file, and runs the
// scenario against the same real servers. Each login gets a new token and a new cookie.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { importScenario } from '../../../node/scenario/import/import-scenario.ts';
import type { MessageServerOptions } from '../../../tools/lab/web/message-server.ts';
import { needs } from '../../support/prerequisites.ts';
import { startWorkerHarness } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';
import { launchChromium } from '../../support/web/chromium.ts';
import { serveMessages } from '../../support/web/socket-groups.ts';
import { createStompBroker } from '../../support/web/stomp-broker.ts';

const chromium = needs('chromium');
const LIBRARIES = ['sockjs-client/dist/sockjs.min.js', '@stomp/stompjs/bundles/stomp.umd.min.js', 'socket.io-client/dist/socket.io.min.js']
  .map((path) => readFileSync(new URL(`../../../node_modules/${path}`, import.meta.url), 'utf8'))
  .join('\n;');
const tokenOf = (login: number): string => `token-of-the-login-${login}`;

/** The page logs in, and runs `script`, which calls `done` at the end. */
async function startSite(script: string, onMessage?: MessageServerOptions['onMessage']) {
  let logins = 0;
  const page = `<link rel="icon" href="data:,"><body><script src="/libraries.js"></script><script type="module">
    const { token } = await (await fetch('/login', { method: 'POST' })).json();
    const done = () => { document.title = 'done'; };
    ${script}</script>`;
  return serveMessages({
    onMessage,
    sockJs: { sockjs_url: '/libraries.js', jsessionid: true },
    onRequest({ url }, response) {
      if (url === '/libraries.js') response.setHeader('content-type', 'text/javascript').end(LIBRARIES);
      else if (url === '/login') response.setHeader('content-type', 'application/json').end(`{"token":"${tokenOf(++logins)}"}`);
      else response.writeHead(200, { 'content-type': 'text/html', 'set-cookie': `visit=${logins + 1}` }).end(page);
    },
  });
}

/** Keeps the order of a recording but removes its pauses, which on a busy machine would look like those of a user. */
function withoutPauses(text: string): string {
  const har = JSON.parse(text);
  for (const [index, entry] of har.log.entries.entries()) {
    entry.startedDateTime = new Date(index).toISOString();
    for (const message of entry._webSocketMessages ?? []) message.time = 0;
  }
  return JSON.stringify(har);
}

describe.skipIf(chromium.isMissing)(chromium.title('a recording of Chromium'), () => {
  let browser: Awaited<ReturnType<typeof launchChromium>>;
  let folder: string;
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'quilt-har-'));
    browser = await launchChromium();
  }, 60_000);
  afterAll(() => browser.close().finally(() => rmSync(folder, { recursive: true })));

  /** Runs one endpoint of the imported socket until `isReplayed`, and returns its behavior. */
  async function recordAndReplay({ port, http }: Awaited<ReturnType<typeof startSite>>, isReplayed: () => boolean) {
    const path = join(folder, `${port}.har`);
    const context = await browser.newContext({ recordHar: { path } });
    const page = await context.newPage();
    await page.goto(`http://127.0.0.1:${port}/`, { waitUntil: 'commit' });
    await until('the page is done', async () => (await page.title()) === 'done');
    await context.close();
    const imported = importScenario({ name: 'visit.har', text: withoutPauses(readFileSync(path, 'utf8')) });
    if (!imported.ok) throw new Error(JSON.stringify(imported.problems));
    const { text, secrets: variables = {} } = imported.value;
    const { groups } = parse(text);
    expect(Object.keys(groups)).toEqual(['people', 'sockets']);
    expect(groups.people.behavior.requests).toMatchObject([{ url: '/' }, { url: '/login' }]);
    expect(text).not.toMatch(/token-of|JSESSIONID|hunter/);

    const cookies: unknown[] = [];
    http.prependListener('request', ({ url = '', headers }: IncomingMessage) => url.startsWith('/sock') && cookies.push(headers.cookie));
    const scenario = text
      .replaceAll(/endpoints: \d+/g, 'endpoints: 1')
      .replaceAll(/over: \w+/g, 'over: 1ms')
      .replace(/( +)protocol: sockjs/, '$&\n$1transportTimeout: 10s');
    const worker = await startWorkerHarness({ scenario, variables, targets: [`127.0.0.1:${port}`] });
    onTestFinished(() => worker.close());
    await worker.runUntil(isReplayed, 'sockets');
    expect(worker.errors()).toEqual([]);
    expect(cookies).toContain('visit=2');
    return groups.sockets.behavior;
  }

  it.each([
    ['xhr-streaming', 'xhr-streaming'],
    ['xhr-polling', 'xhr-polling'],
    ['eventsource', 'xhr-streaming'],
    ['iframe-htmlfile', 'xhr-streaming'],
    ['jsonp-polling', 'xhr-polling'],
  ])('with SockJS over %s runs over %s', async (recorded, replayed) => {
    const seen: string[] = [];
    const script = `const socket = new SockJS('/sockjs?room=7', null, { transports: ['${recorded}'], timeout: 10000 });
      socket.onopen = () => socket.send(JSON.stringify({ token }));
      socket.onmessage = done;`;
    const site = await startSite(script, (client, message) => client.send(String(seen.push(message))));
    const behavior = await recordAndReplay(site, () => seen.length === 2);
    expect(behavior).toMatchObject({ url: '${targets.service}/sockjs?room=7', protocol: 'sockjs', transports: [replayed] });
    expect(seen).toEqual([1, 2].map((login) => `{"token":"${tokenOf(login)}"}`));
  });

  it('with STOMP over the WebSocket of SockJS logs in, subscribes and sends heart-beats', async () => {
    const { onMessage, received } = createStompBroker(() => true);
    const script = `const client = new StompJs.Client({
        webSocketFactory: () => new SockJS('/sockjs', null, { timeout: 10000 }),
        connectHeaders: { passcode: 'hunter', Authorization: 'Bearer ' + token },
        onConnect() { client.subscribe('/topic/news', done); client.publish({ destination: '/topic/news', body: 'hi' }); },
      });
      client.activate();`;
    const behavior = await recordAndReplay(await startSite(script, onMessage), () => received.length >= 7);
    expect(behavior).not.toHaveProperty('transports');
    expect(received.slice(3)).toEqual([...received.slice(0, 3).map((frame) => frame.replace(tokenOf(1), tokenOf(2))), '\n']);
  });

  it.each([[['polling']], [['polling', 'websocket']]])(
    'with Socket.IO over %j keeps the namespace and acknowledgments',
    async (transports) => {
      const site = await startSite(`const socket = io('/live', { auth: { token }, transports: ${JSON.stringify(transports)} });
      await socket.emitWithAck('join', 'lobby');
      while (socket.io.engine.transport.name !== '${transports.at(-1)}') await new Promise((resolve) => setTimeout(resolve, 20));
      done();`);
      const seen: string[] = [];
      site.io.of('/live').on('connection', (socket) => {
        socket.on('join', (room, acknowledge) => acknowledge(seen.push(`${room} ${socket.handshake.auth.token}`)));
      });
      expect(await recordAndReplay(site, () => seen.length === 2)).toMatchObject({ protocol: 'socket.io', transports });
      expect(seen).toEqual([`lobby ${tokenOf(1)}`, `lobby ${tokenOf(2)}`]);
    },
  );
});
