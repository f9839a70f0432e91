// Tests client certificates for each user, TLS versions, ciphers, groups and resumption, by what a server sees of the handshake.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createSecureServer } from 'node:http2';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TLSSocket, TlsOptions } from 'node:tls';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { dial } from '../../../node/protocols/tcp/dial.ts';
import { tlsFastPath } from '../../../node/protocols/tls/fast-path.ts';
import { secureContextOf } from '../../../node/protocols/tls/secure-context.ts';
import { selfSigned } from '../../../tools/self-signed.ts';
import { ManualClock } from '../../support/manual-clock.ts';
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

async function handshakes(tls: object, options: object = {}, serverOptions: TlsOptions = {}) {
  const seen: { name: unknown; version: string | null; cipher: string; isResumed: boolean }[] = [];
  const accepted = {
    allowHTTP1: true,
    requestCert: true,
    rejectUnauthorized: false,
    minVersion: 'TLSv1',
    ciphers: 'DEFAULT:@SECLEVEL=0',
  } as const;
  const server = createSecureServer({ ...serverPair, ...accepted, ...serverOptions }, (request, response) => {
    const socket = request.socket as TLSSocket;
    seen.push({
      name: socket.getPeerCertificate().subject?.CN,
      version: socket.getProtocol(),
      cipher: socket.getCipher().name,
      isResumed: socket.isSessionReused(),
    });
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
  for (const { version, cipher, isResumed } of seen) {
    const { ecdhCurve } = serverOptions;
    const tags = {
      tls_version: version ?? '',
      cipher,
      handshake: isResumed ? 'resumed' : 'full',
      ...(ecdhCurve && { key_exchange: ecdhCurve }),
    };
    expect(worker.metric('ep_tls_handshakes', tags)).toMatchObject({ sum: seen.filter((each) => each.isResumed === isResumed).length });
  }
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

it.each(['P-521', 'X448', 'ffdhe3072', 'SecP384r1MLKEM1024'])('reaches a server that accepts only %s', async (ecdhCurve) => {
  expect(await handshakes({}, {}, { ecdhCurve })).toHaveLength(2);
});

it("prefers a browser's cipher, and reaches a server that has none of them", async () => {
  const [usual] = await handshakes({}, {}, { honorCipherOrder: false });
  const [unusual] = await handshakes({}, {}, { maxVersion: 'TLSv1.2', ciphers: 'ECDHE-ECDSA-AES256-CCM' });
  expect([usual?.cipher, unusual?.cipher]).toEqual(['TLS_AES_128_GCM_SHA256', 'ECDHE-ECDSA-AES256-CCM']);
});

it.each([
  [{}, {}, 4],
  [{ resumption: false }, {}, 0],
  [{ resumption: false }, { http2: true }, 0],
  [{}, { connections: 'shared', connectionsMax: 1 }, 0],
])("resumes only a user's own sessions with %j and %j", async (tls, options, resumed) => {
  const seen = await handshakes(tls, { keepAlive: false, repeat: 3, ...options });
  expect([seen.length, seen.filter(({ isResumed }) => isResumed).length]).toEqual([6, resumed]);
});

async function clientHelloOf(tls: Parameters<typeof secureContextOf>[0]): Promise<Buffer> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const settings = { secureContext: secureContextOf(tls, () => expect.unreachable()), isVerified: true };
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const client = dial({ ...address, clock: new ManualClock(0), tls: { settings, protocols: ['h2'] } }, { onBytes() {}, onEnd() {} });
  const [socket] = await once(server, 'connection');
  const [clientHello] = await once(socket, 'data');
  client.destroy();
  server.close();
  return clientHello;
}

it("offers a browser's groups and key shares, or the chosen ones", async () => {
  // Extension 000a lists the groups, and 0033 the key shares. X25519MLKEM768 is 11ec, X25519 001d, P-256 0017 and P-384 0018.
  const usual = (await clientHelloOf({})).toString('hex');
  expect(usual).toMatch(/000a.{8}11ec001d00170018.*003304ea04e811ec04c0.{2432}001d0020/);
  const chosen = (await clientHelloOf({ groups: ['P-384', 'X25519'] })).toString('hex');
  expect(chosen).toMatch(/000a000600040018001d.*00330067006500180061/);
});

/** Returns the cipher suites and the extensions, of which the key shares (51) have only their length. */
function offerOf(clientHello: Buffer): string[] {
  const suitesAt = 44 + clientHello.readUInt8(43);
  const extensionsAt = suitesAt + 2 + clientHello.readUInt16BE(suitesAt) + 4;
  const parts = [clientHello.toString('hex', 9, 11), clientHello.toString('hex', suitesAt, extensionsAt)];
  for (let at = extensionsAt; at < clientHello.length; at += 4 + clientHello.readUInt16BE(at + 2))
    parts.push(clientHello.toString('hex', at, at + 4 + (clientHello.readUInt16BE(at) === 51 ? 0 : clientHello.readUInt16BE(at + 2))));
  return parts;
}

it.each<Parameters<typeof secureContextOf>[0]>([
  {},
  { maxVersion: 'TLSv1.2' },
  { minVersion: 'TLSv1' },
  { maxVersion: 'TLSv1.1' },
  { ciphers: ['TLS_AES_256_GCM_SHA384'] },
  { ciphers: ['TLS_AES_256_GCM_SHA384', 'AES128-SHA'] },
  { ciphers: ['ECDHE-RSA-AES128-SHA'] },
  { groups: ['ffdhe2048'] },
])('offers the same on the fast path and on node:tls with %j', async (tls) => {
  const onFastPath = offerOf(await clientHelloOf(tls));
  onTestFinished(vi.spyOn(tlsFastPath, 'get').mockReturnValue(null).mockRestore);
  expect(onFastPath).toEqual(offerOf(await clientHelloOf(tls)));
});

it.skipIf(linux.isMissing)(linux.title('offers post-handshake authentication with a client certificate'), async () => {
  const clientHello = await clientHelloOf(serverPair);
  // The extension has the number 49 and no content.
  expect(clientHello.includes(Buffer.from([0, 49, 0, 0]))).toBe(true);
});
