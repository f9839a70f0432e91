// Tests the console served by nodes (seed --console, join --console): all show the same state, only the one with the
// operator key controls the run, and each sends the report before it exits with its node. A console attached by ticket
// keeps the run after all nodes have exited. Also tests the nodes' Prometheus endpoint (--metrics-listen).

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import WebSocket from 'ws';
import type { LiveMessage, LiveState, SessionView } from '../../../node/console/protocol.ts';
import { liveMessageSchema } from '../../../node/console/schemas/live.ts';
import { expectDocumentedResponse } from '../../support/console/api-responses.ts';
import { createSwarmHarness, type StartedCommand, SWARM_TIMEOUT_MS, type SwarmHarness } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterAll(() => harness.close());

interface Visitor {
  ask<T>(path: string, body?: object): Promise<T>;
  /** Records the messages of the live socket and its close code. */
  watch(): { readonly messages: LiveMessage[]; readonly closed: Promise<number> };
}

/** Logs in with a printed link. */
async function visit(address: string): Promise<Visitor> {
  const link = new URL(address);
  const { origin } = link;
  const headers = { origin, 'content-type': 'application/json' };
  const login = await fetch(`${origin}/api/v1/login`, { method: 'POST', headers, body: JSON.stringify({ code: link.hash.slice(1) }) });
  const cookie = (login.headers.get('set-cookie') ?? '').split(';')[0] ?? '';
  return {
    async ask(path, body) {
      const init =
        body === undefined ? { headers: { cookie } } : { method: 'POST', headers: { ...headers, cookie }, body: JSON.stringify(body) };
      const response = await fetch(`${origin}/api/v1/${path}`, init);
      const text = await response.text();
      expectDocumentedResponse(body === undefined ? 'GET' : 'POST', `/api/v1/${path}`, response.status, text);
      return JSON.parse(text) as never;
    },
    watch() {
      const socket = new WebSocket(`${origin.replace('http', 'ws')}/api/v1/live`, { headers: { cookie, origin } });
      const messages: LiveMessage[] = [];
      socket.on('message', (bytes) => messages.push(liveMessageSchema.parse(JSON.parse(bytes.toString())) as LiveMessage));
      return { messages, closed: new Promise((resolve) => socket.once('close', resolve)) };
    },
  };
}

async function printedValueOf(node: StartedCommand, text = 'console: '): Promise<string> {
  await until('the node prints its console link', () => node.err().includes(text), SWARM_TIMEOUT_MS);
  return new RegExp(`${text}(\\S+)`).exec(node.err())?.[1] ?? '';
}

async function scrape(node: StartedCommand): Promise<string> {
  const url = /metrics at (\S+)/.exec(node.err())?.[1] ?? '';
  expect((await fetch(url.replace('/metrics', '/other'))).status).toBe(404);
  const response = await fetch(url);
  expect(response.headers.get('content-type')).toContain('text/plain');
  return response.text();
}

it('shows the same state on every node, and controls the run only with the key', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
  const scenario = harness.scenario('both', { holdS: 60 });
  const data = (name: string): string => join(harness.folder, name);
  const metrics = ['--metrics-listen', '0'];
  const seed = harness.start(
    'seed',
    '--expect-nodes',
    '1',
    '--data',
    data('seed'),
    '--scenario',
    scenario,
    '--console',
    '--console-share',
    '--console-token',
    '--console-operator-token',
    '--quiet',
    ...metrics,
  );
  await until('the ticket is printed', () => seed.out().includes('\n'), SWARM_TIMEOUT_MS);
  const node = harness.start(
    'join',
    seed.out().trim(),
    '--data',
    data('node'),
    '--label',
    'name=far',
    '--console',
    '127.0.0.1:0',
    ...metrics,
  );
  const attachedConsole = harness.start('console', seed.out().trim(), '--listen', '0');
  await until('the link is printed', () => attachedConsole.out().includes('\n'), SWARM_TIMEOUT_MS);
  const seedVisitor = await visit(await printedValueOf(seed));
  const nodeVisitor = await visit(await printedValueOf(node));
  const askSeed = seedVisitor.ask;
  const askNode = nodeVisitor.ask;
  await harness.untilStatus(data('seed'), 'the full load is running', ({ board }) => board.endpointsActive === 12, true);
  // The planned load is reported for the time of the latest measurements, so it can lag behind the active endpoints.
  await harness.untilStatus(data('seed'), 'the ramp is reported as over', ({ board }) => board.groups[0]?.planned === 12, true);
  const one = await askSeed<LiveState>('status');
  const other = await askNode<LiveState>('status');
  const snapshotOf = ({ runId, coordinator, nodes, shards }: LiveState): object => ({
    runId,
    coordinator,
    shards,
    nodes: nodes.map(({ node, name, role, state }) => ({ node, name, role, state })),
  });
  expect(snapshotOf(other)).toEqual(snapshotOf(one));
  expect(one.nodes.map(({ name }) => name).sort()).toEqual(['far', 'seed']);
  expect([await askSeed<SessionView>('session'), await askNode<SessionView>('session')]).toMatchObject([
    { mode: 'watch', canSteer: true, canStart: false, watchesBecause: null },
    { mode: 'watch', canSteer: false, canStart: false, watchesBecause: 'key' },
  ]);
  const reader = await visit(await printedValueOf(seed, 'console, read-only: '));
  expect(await reader.ask('session')).toMatchObject({ canSteer: false, watchesBecause: 'link' });
  for (const [text, canSteer] of [
    ['console, read-only token: ', false],
    ['console, operator token: ', true],
  ] as const) {
    const { origin } = new URL(await printedValueOf(seed));
    const headers = { authorization: `Bearer ${await printedValueOf(seed, text)}` };
    expect(await (await fetch(`${origin}/api/v1/session`, { headers })).json()).toMatchObject({ canSteer });
  }
  const liveSocket = nodeVisitor.watch();
  await until('a timeline has arrived', () => liveSocket.messages.some(({ type }) => type === 'timeline'), SWARM_TIMEOUT_MS);
  const swarmId = /swarm (\w+):/.exec(seed.err())?.[1];
  expect(await askNode('session')).toMatchObject({ swarmId });
  for (const path of ['timeline', `nodes/${one.nodes[0]?.node}/log`, 'openapi.json']) await askNode(path);
  expect(await askNode('scenarios'), 'a node has no folder of scenarios').toMatchObject({ code: 'QUILT_CONSOLE_WATCHES' });
  const seedMetrics = await scrape(seed);
  const nodeMetrics = await scrape(node);
  const isCoordinator = /^quilt_node_coordinator\{.*\} 1$/m;
  const [coordinatorMetrics, otherMetrics] = isCoordinator.test(seedMetrics) ? [seedMetrics, nodeMetrics] : [nodeMetrics, seedMetrics];
  expect(coordinatorMetrics).toMatch(isCoordinator);
  expect(coordinatorMetrics).toMatch(/^quilt_run_endpoints_planned\{.*group="callers".*\} 12$/m);
  expect(otherMetrics).toMatch(/^quilt_node_coordinator\{.*\} 0$/m);
  expect(otherMetrics, 'only the coordinator exports run metrics, so sums count nothing twice').not.toContain('quilt_run_');
  expect(nodeMetrics).toMatch(/^quilt_node_info\{.*node="far".*\} 1$/m);
  expect(await askNode('report'), 'the run is in progress').toMatchObject({ code: 'QUILT_NO_REPORT' });
  expect(await askNode('orders', { order: 'stop', mode: 'now' })).not.toHaveProperty('command');
  expect(await askSeed('orders', { order: 'stop', mode: 'drain' })).toHaveProperty('command');
  expect([await seed.ended, await node.ended], 'an open page does not delay the exit').toEqual([105, 105]);
  expect(await liveSocket.closed, 'going away').toBe(1001);
  expect(liveSocket.messages.findLast(({ type }) => type === 'report')).toMatchObject({ summary: { run: { end: 'stopped' } } });

  const lateVisitor = await visit(attachedConsole.out().trim());
  const { messages } = lateVisitor.watch();
  await until('the console reports that the nodes have exited', () => messages.some(({ type }) => type === 'away'), SWARM_TIMEOUT_MS);
  expect(messages.slice(0, 5)).toMatchObject([
    { type: 'state', state: { runId: one.runId, atWallMs: expect.any(Number) } },
    { type: 'timeline', isWhole: true },
    { type: 'events', isWhole: true },
    { type: 'report', summary: { run: { runId: one.runId, end: 'stopped' } } },
    { type: 'away', isOver: true, heardWallMs: expect.any(Number) },
  ]);
  const fullTimeline = messages[1];
  if (fullTimeline?.type !== 'timeline') throw new Error('no timeline');
  const seconds = fullTimeline.timeline.atMs;
  expect(seconds.length).toBeGreaterThan(2);
  expect(
    [...new Set(seconds)].sort((left, right) => left - right),
    'every second once, in order',
  ).toEqual(seconds);
  expect(fullTimeline.heat.map(({ rows }) => rows.length)).toEqual(fullTimeline.heat.map(() => seconds.length));
  expect(await lateVisitor.ask('session')).toMatchObject({ swarmId, canSteer: false });
  expect(await lateVisitor.ask('report')).toMatchObject({ summary: { run: { runId: one.runId } } });
  attachedConsole.child.kill('SIGINT');
  expect(await attachedConsole.ended).toBe(0);
});

it.each([
  [['--console', '0.0.0.0:0'], '--console-tls-cert and --console-tls-key, or --console-insecure'],
  [['--console', '--console-tls-cert', 'no.pem'], 'TLS needs both a certificate and a key'],
  [['--console-share'], 'add --console'],
  [['--console=elsewhere'], 'or HOST:PORT'],
])('rejects %j before anything starts', { timeout: SWARM_TIMEOUT_MS }, async (flags, text) => {
  const { code, err } = await harness.run('seed', '--data', join(harness.folder, 'never'), ...flags);
  expect([code, err()]).toEqual([104, expect.stringContaining(text)]);
  expect(existsSync(join(harness.folder, 'never'))).toBe(false);
});

it('treats the argument after a bare --console as the ticket or scenario', async () => {
  const { code, err } = await harness.run('join', '--console', 'quilt4-broken');
  expect([code, err()]).toEqual([104, expect.stringMatching(/ticket/i)]);
});
