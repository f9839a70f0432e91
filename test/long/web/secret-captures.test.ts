// A secret capture must be masked in the very response that it comes from, although an error or `run --once` may quote
// that response before the capture has run. Every response has a new value, so no earlier capture can mask it.

import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { createSwarmHarness, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { runOnce, writeScenario } from '../../support/web/once-helpers.ts';

let serial = 100_000;
const valueFor = (route: string) => `LEAK${route}X${serial++}q7Zk`;
const bodyFor = (route: string) => JSON.stringify({ from: route, entry: valueFor(route), ok: false });
const leaksIn = (text: string) => [...new Set(text.match(/LEAK[a-zA-Z]+(?=X\d)/g))];

const server = createServer(({ url = '' }, response) => {
  const route = url.split(/[/?]/)[1] ?? '';
  const body = bodyFor(route);
  if (route === 'departure') return void response.writeHead(302, { location: `/elsewhere/${valueFor(route)}` }).end();
  const headerValue = valueFor(`${route}Header`);
  if (route.endsWith('Head')) response.setHeader('x-entry', headerValue);
  if (route === 'landing') return void response.writeHead(302, { location: `/elsewhere/${valueFor(route)}` }).end();
  if (route === 'elsewhere') return void response.end('{"ok":true}');
  if (route.startsWith('retry')) return void response.writeHead(503).end(route === 'retry' ? body : '');
  if (route === 'cut') return void response.end(body.slice(0, -5));
  if (route === 'truncatedHead') return void response.writeHead(200, { 'content-length': 99 }).write('{', () => response.destroy());
  if (route === 'streamStatus') return void response.writeHead(500).end(body);
  if (route === 'streamHead') {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders();
    return void setTimeout(() => response.end(`event: error\ndata: ${headerValue} has expired\n\n`), 50);
  }
  if (!route.startsWith('stream')) return void response.writeHead(/status/i.test(route) ? 500 : 200).end(body);
  response.writeHead(200, { 'content-type': 'text/event-stream' }).write(`data: ${body}\n\n`);
  const errors: Record<string, string> = { streamEcho: body, streamError: bodyFor(route) };
  setTimeout(() => response.end(route in errors ? `event: error\ndata: ${errors[route]}\n\n` : 'data: {"ok":true}\n\n'), 50);
});
new WebSocketServer({ server }).on('connection', (socket) =>
  socket.on('error', () => {}).on('message', (route) => socket.send(bodyFor(String(route)))),
);

let harness: SwarmHarness;
let address: string;
beforeAll(async () => {
  harness = await createSwarmHarness();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
}, SWARM_TIMEOUT_MS);
afterAll(async () => {
  server.closeAllConnections();
  server.close();
  await harness.close();
});

const load = { endpoints: 1, shape: [{ step: '100%', for: '3s' }] };
const captures = { entry: { json: '$.entry', secret: true } };
const afterMissing = { absent: '$.absent', ...captures };
const fromUrl = { entry: { url: true, regex: 'elsewhere/(\\w+)', secret: true } };
const fromHeader = { entry: { header: 'x-entry', secret: true } };
const checks = [{ json: '$.ok', equals: true }];
const journey = (route: string, request: object) => ({
  type: 'http',
  load,
  behavior: { think: '500ms', requests: [{ url: `http://${address}/${route}`, ...request }] },
});
const stepOf = (route: string, step: object) => ({ name: route, text: route, until: { json: '$.from', equals: route }, ...step });

/** Each of these groups fails, with the name of its route in the error. */
function failingGroups() {
  const url = `ws://${address}`;
  const socket = (route: string, step: object) => ({ type: 'websocket', load, behavior: { url, steps: [stepOf(route, step)] } });
  const custom = { socket: { url }, steps: [stepOf('signaling', { captures: afterMissing })] };
  const offer = { url: `http://${address}/never`, text: '${sdp.offer}', captures: { answer: '$.sdp' } };
  return {
    status: journey('status', { captures }),
    check: journey('check', { checks, captures }),
    missing: journey('missing', { captures: afterMissing }),
    cut: journey('cut', { captures }),
    retry: journey('retry', { retries: 1, captures }),
    streamStatus: journey('streamStatus', { stream: { captures } }),
    streamCheck: journey('streamCheck', { stream: { checks, captures } }),
    streamEcho: journey('streamEcho', { stream: { captures } }),
    streamError: journey('streamError', { stream: { captures } }),
    socketCheck: socket('socketCheck', { checks, captures }),
    socketMissing: socket('socketMissing', { captures: afterMissing }),
    signaling: { type: 'webrtc', load, behavior: { custom: { ...custom, steps: [...custom.steps, offer] } } },
  };
}

/** The secrets of these groups are in the URL or a header. Only `landing` is healthy. */
const groupsWithoutBody = () => ({
  landing: journey('landing', { captures: fromUrl }),
  departure: journey('departure', { endsAt: '/home', captures: fromUrl }),
  retryHead: journey('retryHead', { retries: 1, captures: fromHeader }),
  truncatedHead: journey('truncatedHead', { captures: fromHeader }),
  streamHead: journey('streamHead', { stream: {}, captures: fromHeader }),
});

function textOfRunFolder() {
  const files = readdirSync(harness.runFolder(), { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  return files.map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'latin1')).join('\n');
}

test('a run masks a secret capture in the error of the same response', { timeout: SWARM_TIMEOUT_MS }, async () => {
  const quoting = failingGroups();
  const scenario = { examples: { bodies: true }, groups: { ...quoting, ...groupsWithoutBody() } };
  const run = await harness.run('run', writeScenario(harness, scenario), '--nodes', '1');
  expect(run.code, run.err()).toBe(99);
  const text = run.out() + run.err() + textOfRunFolder();
  expect(leaksIn(text)).toEqual([]);
  for (const route of Object.keys(quoting)) expect(text.includes(`\\"from\\":\\"${route}\\",\\"entry\\":\\"...\\"`), route).toBe(true);
  const masks = ['/elsewhere/... instead of /home', 'http_reqs_redirected', '... has expired', 'x-entry'];
  expect(masks.filter((mask) => !text.includes(mask))).toEqual([]);
});

test.each(['setup', 'meetings'])('a failure of %s masks its secret capture', { timeout: SWARM_TIMEOUT_MS }, async (section) => {
  const call = { url: `http://${address}/setupStatus`, captures };
  const users = journey('plain', {});
  const scenario =
    section === 'setup'
      ? { setup: [call], groups: { users } }
      : { meetings: { count: 1, provision: call }, groups: { users: { ...users, meetings: 'round-robin' } } };
  const run = await harness.run('run', writeScenario(harness, scenario), '--nodes', '1');
  const text = run.out() + run.err() + textOfRunFolder();
  expect(text.includes('"from":"setupStatus","entry":"..."'), run.err()).toBe(true);
  expect(leaksIn(text)).toEqual([]);
});

test('--once masks secret captures in streams and in responses that arrive together', { timeout: SWARM_TIMEOUT_MS }, async () => {
  const logins = Array.from({ length: 30 }, (_, index) => [`login${index}`, journey('login', { captures })]);
  const groups = { ...failingGroups(), ...Object.fromEntries(logins), stream: journey('stream', { stream: { captures } }) };
  const run = await runOnce(harness, { groups: { ...groups, ...groupsWithoutBody() } });
  expect(leaksIn(run.text)).toEqual([]);
  const responses = run.ofKind('message').filter(({ body }) => body?.includes('"entry":"***"'));
  expect(new Set(responses.map(({ group }) => group))).toEqual(new Set(Object.keys(groups)));
});
