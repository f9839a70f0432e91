// Tests what a `json` check makes of bodies, events and messages that are not JSON.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';
import { startWorkerHarness } from '../../support/swarm/worker-harness.ts';

const CHECKS = 'checks: [{ name: sound, json: $.errors, exists: false }]';
const LONG = JSON.stringify({ data: 'x'.repeat(1000) });

async function checkOnce(type: string, behavior: (address: string) => string, status: number, body: string, mediaType = 'text/html') {
  const server = createServer((_, response) => response.writeHead(status, { 'content-type': mediaType }).end(body));
  new WebSocketServer({ server }).on('connection', (socket) => socket.on('message', () => socket.send(body)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const load = '{ endpoints: 1, shape: [{ step: 100%, for: 60s }] }';
  const scenario = `name: json\ngroups:\n  users: { type: ${type}, load: ${load}, behavior: { ${behavior(address)} } }`;
  const worker = await startWorkerHarness({ scenario, targets: [address] });
  onTestFinished(async () => {
    await worker.close();
    server.close().closeAllConnections();
  });
  await worker.runUntil(() => worker.metric('checks') !== undefined);
  return worker.errors().find(({ cause }) => cause === 'check-failed:sound')?.example ?? 'passed';
}

const request = (options: string) => (address: string) => `think: 1s, requests: [{ url: 'http://${address}/', ${options} }]`;

it.each([
  ['a page', '', 200, '<h1>Down</h1>', 'the body is not JSON'],
  ['an empty body', '', 200, '', 'the body is not JSON'],
  ['a long body that is cut off', '', 200, LONG.slice(0, -1), 'the body is not JSON'],
  ['an unexpected error page', '', 502, '<h1>Bad gateway</h1>', 'the body is not JSON'],
  ['a long body', '', 200, LONG, 'passed'],
  ['a byte order mark', '', 200, '\ufeff{}', 'passed'],
  ['null', '', 200, 'null', 'passed'],
  ['an empty 202', '', 202, '', 'passed'],
  ['a 204', '', 204, '', 'passed'],
  ['a 304', '', 304, '', 'passed'],
  ['a redirect', '', 302, 'Found', 'passed'],
  ['an expected error page', 'expect: 404,', 404, '<h1>Not found</h1>', 'passed'],
  ['the response to HEAD', 'method: HEAD,', 200, '', 'passed'],
])('checks %s', async (_, options, status, body, outcome) => {
  expect(await checkOnce('http', request(`${options} ${CHECKS}`), status, body)).toContain(outcome);
});

it.each(['multipart/mixed; boundary=-', 'text/event-stream'])('needs no JSON in a whole body of the type %s', async (mediaType) => {
  expect(await checkOnce('http', request(CHECKS), 200, 'data: {}\n\n', mediaType)).toBe('passed');
});

it.each([
  ['data: {"errors":[{"mess\n\n', 'an event that is not JSON'],
  ['data: {}\n\ndata: ping\n\ndata: [DONE]\n\n', 'passed'],
])('checks the events %j', async (body, outcome) => {
  expect(await checkOnce('http', request(`stream: { ${CHECKS} }`), 200, body, 'text/event-stream')).toContain(outcome);
});

it.each([
  ['Internal error', 'a message that is not JSON'],
  ['\ufeff{"ok":true}', 'passed'],
])('checks the message %j', async (body, outcome) => {
  const steps = (address: string) => `url: 'ws://${address}/', steps: [{ name: greet, text: hello, until: { matches: . }, ${CHECKS} }]`;
  expect(await checkOnce('websocket', steps, 200, body)).toContain(outcome);
});
