// Tests that the WebSocket clients present each user's certificate, with the configured TLS version.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TLSSocket } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';
import { selfSigned } from '../../../tools/self-signed.ts';
import { startWorkerHarness } from '../../support/swarm/worker-harness.ts';

it.each<[string, string, (host: string) => object]>([
  ['the lightweight client', 'websocket', (host) => ({ url: `wss://${host}/` })],
  ['the full client', 'websocket', (host) => ({ url: `wss://${host}/`, compression: true })],
  ['a script', 'script', (host) => ({ file: './user.mjs', baseUrl: `https://${host}`, repeat: 1 })],
])("%s presents each user's certificate, and accepts a declared end", async (_, type, behaviorFor) => {
  const scenarioFolder = mkdtempSync(join(tmpdir(), 'quilt-wss-'));
  onTestFinished(() => rmSync(scenarioFolder, { recursive: true }));
  const rows = ['device-1', 'device-2'].map((name) => selfSigned(name)).map(({ cert, key }) => `"${cert}","${key}"`);
  writeFileSync(join(scenarioFolder, 'devices.csv'), ['cert,key', ...rows].join('\n'));
  writeFileSync(join(scenarioFolder, 'user.mjs'), "export default async (user) => void (await user.websocket('/'));");
  const seen: string[] = [];
  const server = createServer({ ...selfSigned(), requestCert: true, rejectUnauthorized: false });
  new WebSocketServer({ server }).on('connection', (connection, request) => {
    const socket = request.socket as TLSSocket;
    seen.push(`${socket.getPeerCertificate().subject?.CN} ${socket.getProtocol()}`);
    connection.close(1000);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const users = {
    type,
    data: 'devices',
    streams: { connection: 'may-end' },
    load: { endpoints: 2, shape: [{ step: 2, for: '50s' }] },
    behavior: { ...behaviorFor(host), insecureTls: true, tls: { cert: '${data.cert}', key: '${data.key}', maxVersion: 'TLSv1.2' } },
  };
  const scenario = JSON.stringify({ name: 'devices', data: { devices: { file: './devices.csv' } }, groups: { users } });
  const harness = await startWorkerHarness({ scenario, scenarioFolder, targets: [host] });
  onTestFinished(harness.close);
  await harness.runAll();
  expect([seen.sort(), harness.errors()]).toEqual([['device-1 TLSv1.2', 'device-2 TLSv1.2'], []]);
  expect(harness.metric('ep_tls_handshakes', { tls_version: 'TLSv1.2', handshake: 'full' })).toMatchObject({ sum: 2 });
});
