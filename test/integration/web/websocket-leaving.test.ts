// Tests that whatever a WebSocket endpoint has in flight when it is asked to leave gets exactly one outcome.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocketServer } from 'ws';
import { ThinConnection } from '../../../node/protocols/websocket/thin-connection.ts';
import { stallFreeNowMs } from '../../support/stall-free-clock.ts';
import { counterOf, rateOf, startWorkerHarness } from '../../support/swarm/worker-harness.ts';

const SCRIPT = `export default async (user) => {
  const socket = await user.websocket('/');
  await socket.request('hello', undefined, { name: 'ask' });
};`;

const websocket = (behaviorFor: (timeout: string) => object) => (host: string, timeout: string) => ({
  type: 'websocket',
  behavior: { url: `ws://${host}/`, ...behaviorFor(timeout) },
});
const script = (host: string, timeout: string) => ({
  type: 'script',
  behavior: { file: './user.mjs', baseUrl: `http://${host}`, timeout },
});
const steps = (timeout: string) => [{ name: 'ask', text: 'hello', until: { equals: 'hello' }, timeout }];
const roundTrips = (timeout: string) => ({ send: { rate: 1, text: 'hello' }, roundTrip: { when: { equals: 'hello' }, timeout } });

describe.each([
  ['a handshake of the lightweight client', 'ws_connect_failed', websocket((connectTimeout) => ({ connectTimeout }))],
  ['a handshake of the full client', 'ws_connect_failed', websocket((connectTimeout) => ({ connectTimeout, compression: true }))],
  ['a handshake of a script', 'ws_connect_failed', script],
  ['a step', 'ws_step_failed', websocket((timeout) => ({ steps: steps(timeout) }))],
  ['a request of a script', 'ws_step_failed', script],
  ['a round trip', 'ws_rtt_answered', websocket(roundTrips)],
])('%s', (_, metric, groupFor) => {
  it.each(['succeeded', 'failed', 'interrupted'] as const)('is counted once as %s while its user leaves', async (outcome) => {
    const leaveThen = (respond: () => void): void => {
      harness.host.handle({ type: 'scale', scale: { group: '*', factor: 0, atMs: harness.nowMs() - t0Ms } });
      if (outcome === 'succeeded') setTimeout(respond, 50);
    };
    const sockets = new WebSocketServer({ noServer: true });
    const server = createServer().on('upgrade', (request, stream, head) => {
      const accept = (): void =>
        sockets.handleUpgrade(request, stream, head, (socket) => socket.on('message', () => leaveThen(() => socket.send('hello'))));
      if (metric === 'ws_connect_failed') leaveThen(accept);
      else accept();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const scenarioFolder = mkdtempSync(join(tmpdir(), 'quilt-leaving-'));
    writeFileSync(join(scenarioFolder, 'user.mjs'), SCRIPT);
    const users = {
      ...groupFor(host, outcome === 'failed' ? '700ms' : '20s'),
      load: { endpoints: 1, shape: [{ step: 1, for: '50s' }] },
      gracefulStop: outcome === 'interrupted' ? '50ms' : '30s',
    };
    const scenario = JSON.stringify({ name: 'leaving', groups: { users } });
    const harness = await startWorkerHarness({ scenario, scenarioFolder, targets: [host], nowMs: stallFreeNowMs });
    onTestFinished(async () => {
      await harness.close();
      server.close();
      rmSync(scenarioFolder, { recursive: true });
    });
    const t0Ms = harness.nowMs();
    await harness.runUntil(({ counts }) => counts().finished + counts().failed > 0);
    const { pass, total } = rateOf(harness.metric(metric));
    const failed = metric === 'ws_rtt_answered' ? total - pass : pass;
    const counts = { succeeded: total - failed, failed, interrupted: counterOf(harness.metric('ws_interrupted')) };
    expect(counts).toEqual({ succeeded: 0, failed: 0, interrupted: 0, [outcome]: 1 });
    expect(harness.errors()).toHaveLength(failed);
  });
});

it.each(['waits', 'drops'])('closes a large audience in slices, without errors if the server %s meanwhile', async (behavior) => {
  const count = 200;
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  const codes: number[] = [];
  server.on('connection', (socket) => socket.on('close', (code) => codes.push(code)));
  await once(server, 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const users = { type: 'websocket', load: { endpoints: count, shape: [{ step: count, for: '50s' }] }, behavior: { url: `ws://${host}/` } };
  const scenario = JSON.stringify({ name: 'leaving', groups: { users } });
  const harness = await startWorkerHarness({ scenario, targets: [host], nowMs: stallFreeNowMs });
  const close = vi.spyOn(ThinConnection.prototype, 'close');
  onTestFinished(async () => {
    close.mockRestore();
    await harness.close();
    server.close();
  });
  await harness.startUntil(() => counterOf(harness.metric('ws_sessions')) === count);
  harness.host.handle({ type: 'scale', scale: { group: '*', factor: 0, atMs: 0 } });
  expect(close.mock.calls.length).toBe(64);
  if (behavior === 'drops') for (const socket of server.clients) socket.terminate();
  await harness.waitUntil(() => harness.counts().finished === count && codes.length === count);
  expect(harness.errors()).toEqual([]);
  if (behavior === 'waits') expect(new Set(codes)).toEqual(new Set([1000]));
});
