// Tests client certificates for each user, TLS versions and ciphers, by what a server sees of the handshake.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createSecureServer } from 'node:http2';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, type TLSSocket } from 'node:tls';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { secureContextOf } from '../../../node/protocols/http/transport/secure-context.ts';
import { selfSigned } from '../../../tools/self-signed.ts';
import { linux } from '../../support/prerequisites.ts';
import { startWorkerHarness } from '../../support/swarm/worker-harness.ts';

const scenarioFolder = mkdtempSync(join(tmpdir(), 'quilt-tls-'));
afterAll(() => rmSync(scenarioFolder, { recursive: true }));
const write = (name: string, text: string): void => writeFileSync(join(scenarioFolder, name), text);

const serverPair = selfSigned();
const devices = ['device-1', 'device-2'].map((name) => ({ name, ...selfSigned(name) }));
write('ca.pem', serverPair.cert);
write('devices.csv', ['name,cert,key', ...devices.map(({ name, cert, key }) => `${name},"${cert}","${key}"`)].join('\n'));
for (const { name, cert, key } of devices) write(`${name}.pem`, cert + key);

async function handshakes(tls: object, options: object = {}) {
  const seen: { name: unknown; version: string | null; cipher: string }[] = [];
  const accepted = {
    allowHTTP1: true,
    requestCert: true,
    rejectUnauthorized: false,
    minVersion: 'TLSv1',
    ciphers: 'DEFAULT:@SECLEVEL=0',
  } as const;
  const server = createSecureServer({ ...serverPair, ...accepted }, (request, response) => {
    const socket = request.socket as TLSSocket;
    seen.push({ name: socket.getPeerCertificate().subject?.CN, version: socket.getProtocol(), cipher: socket.getCipher().name });
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const target = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const behavior = { tls: { ca: './ca.pem', ...tls }, repeat: 1, requests: [{ url: `https://${target}/` }], ...options };
  const users = { type: 'http', data: 'devices', load: { endpoints: 2, shape: [{ step: 2, for: '50s' }] }, behavior };
  const scenario = JSON.stringify({ name: 'lab', data: { devices: { file: './devices.csv' } }, groups: { users } });
  const worker = await startWorkerHarness({ scenario, targets: [target], scenarioFolder });
  onTestFinished(() => worker.close());
  await worker.runAll();
  return seen;
}

const FROM_CELLS = { cert: '${data.cert}', key: '${data.key}' };

it.each([
  [{ cert: './${data.name}.pem', key: './${data.name}.pem' }, false],
  [FROM_CELLS, true],
])('presents the certificate of each user with %j (HTTP/2: %s)', async (tls, http2) => {
  expect((await handshakes(tls, { http2 })).map(({ name }) => name).sort()).toEqual(['device-1', 'device-2']);
});

it.each([
  [FROM_CELLS, { connections: 'shared' }, 'cannot share connections'],
  [{ cert: '${data.cert}', key: './device-1.pem' }, {}, 'data row 2 of'],
])('refuses the certificates %j with %j', async (tls, options, message) => {
  await expect(handshakes(tls, options)).rejects.toThrow(message);
});

it.each([
  [{ maxVersion: 'TLSv1.2' }, { version: 'TLSv1.2' }],
  [{ maxVersion: 'TLSv1.1' }, { version: 'TLSv1.1' }],
  [{ ciphers: ['TLS_CHACHA20_POLY1305_SHA256'] }, { cipher: 'TLS_CHACHA20_POLY1305_SHA256' }],
  [{ ciphers: ['ECDHE-ECDSA-AES128-SHA'] }, { cipher: 'ECDHE-ECDSA-AES128-SHA' }],
])('negotiates %j', async (tls, expected) => {
  expect(await handshakes(tls)).toMatchObject([expected, expected]);
});

it.skipIf(linux.isMissing)(linux.title('offers post-handshake authentication with a client certificate'), async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const secureContext = secureContextOf(serverPair, () => expect.unreachable());
  const client = connect({ host: '127.0.0.1', port: (server.address() as AddressInfo).port, secureContext });
  const [socket] = await once(server, 'connection');
  const [clientHello] = await once(socket, 'data');
  client.destroy();
  server.close();
  // The extension has the number 49 and no content.
  expect(clientHello.includes(Buffer.from([0, 49, 0, 0]))).toBe(true);
});
