// Runs one table of cases on the secure byte streams of WebSocket and TURN, with OpenSSL's record layer, with ours, and on node:tls.

import { spawn } from 'node:child_process';
import { hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { loadConnectionSettings } from '../../../node/protocols/http/transport/connection-settings.ts';
import { linuxCalls } from '../../../node/protocols/native/linux-calls.ts';
import { dial } from '../../../node/protocols/tcp/dial.ts';
import type { ByteStream } from '../../../node/protocols/tcp/stream.ts';
import { heldWithOpenSsl } from '../../../node/protocols/tcp/tls-layer.ts';
import { tlsFastPath } from '../../../node/protocols/tls/fast-path.ts';
import { RecordLayer } from '../../../node/protocols/tls/record-layer.ts';
import { TlsClient } from '../../../node/protocols/tls/tls-client.ts';
import { type CipherSuite, CONTENT_TYPE, cipherSuiteOf, TrafficKey } from '../../../node/protocols/tls/traffic-key.ts';
import { createTimers } from '../../../node/runtime/worker/timers.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { issueCertificate, selfSigned } from '../../../tools/self-signed.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { needFor, needs } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';

const HOST = '127.0.0.1';
const HOUR_MS = 3_600_000;
const AES_128 = 'TLS_AES_128_GCM_SHA256';
const systemCalls = needFor(linuxCalls() === null ? 'needs Linux and the addon of koffi' : '');
const openssl = needs('openssl');
const root = selfSigned('root');
const site = issueCertificate([HOST], { issuer: root });

afterEach(() => void vi.restoreAllMocks());

async function listen(server: Server): Promise<number> {
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
  await once(server.listen(0, HOST), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return (server.address() as AddressInfo).port;
}

const echoServer = (options: TlsOptions) => createTlsServer({ ...site, ...options }, (socket) => socket.on('error', () => {}).pipe(socket));

function open(path: string, port: number, options: Parameters<typeof loadConnectionSettings>[0] = {}, clock?: ManualClock, host = HOST) {
  const timers = createTimers({ nowMs: monotonicNowMs, onFired() {}, onError: (error) => expect.fail(String(error)) });
  if (path === 'portable') vi.spyOn(tlsFastPath, 'get').mockReturnValue(null);
  if (path === 'fast') vi.spyOn(heldWithOpenSsl, 'isFull', 'get').mockReturnValue(true);
  const link = loadConnectionSettings({ ...options, tls: { ca: root.cert, ...options.tls } }, () => expect.unreachable());
  const { promise: ended, resolve } = Promise.withResolvers<string | undefined>();
  let text = '';
  const stream = dial(
    { host, port, clock: clock ?? timers, tls: { settings: link, protocols: [], isHeld: true }, yieldsToTimers: true },
    {
      onBytes: (bytes) => (text += bytes.toString('latin1')),
      onEnd(error) {
        stream.destroy();
        resolve(error === null ? 'closed' : error.code);
      },
    },
  );
  stream.write('hello');
  onTestFinished(() => {
    stream.destroy();
    timers.close();
  });
  return { stream, ended, text: () => text, received: (end: string) => until(`${end} arrives`, () => text.endsWith(end)) };
}

type Script = (key: TrafficKey) => Buffer[];

/** Relays a real handshake, and then sends the script's records in place of the server's. */
async function scriptedServer(script: Script): Promise<number> {
  let secret = '';
  const server = echoServer({ ciphers: AES_128 }).on('keylog', (line) => {
    secret = /^SERVER_TRAFFIC_SECRET_0 \w+ (\w+)/.exec(line.toString())?.[1] ?? secret;
  });
  const port = await listen(server);
  const relay = createServer((client) => {
    const upstream = connect(port, HOST).on('error', () => {});
    upstream.pipe(client);
    client.on('data', (bytes) => {
      if (secret === '') return void upstream.write(bytes);
      const key = new TrafficKey(cipherSuiteOf(AES_128) as CipherSuite, Buffer.from(secret, 'hex'));
      if (client.writable) client.end(Buffer.concat(script(key)));
    });
  });
  return listen(relay);
}

const record = (key: TrafficKey, type: number, ...content: number[]): Buffer => Buffer.from(key.seal(type, Buffer.from(content)));
const data = (key: TrafficKey, text: string): Buffer => record(key, CONTENT_TYPE.applicationData, ...Buffer.from(text));
const alert = (key: TrafficKey, ...content: number[]): Buffer => record(key, CONTENT_TYPE.alert, ...content);
const message = (key: TrafficKey, ...content: number[]): Buffer => record(key, CONTENT_TYPE.handshake, ...content);
const TICKET = [4, 0, 0, 14, 0, 0, 0, 60, 0, 0, 0, 0, 0, 0, 1, 7, 0, 0];
const BAD_MAC = 'ERR_SSL_DECRYPTION_FAILED_OR_BAD_RECORD_MAC';

const SCRIPTS: [name: string, script: Script, text: string, end: string][] = [
  ['an empty record', (key) => [data(key, ''), data(key, 'a')], 'a', 'closed'],
  ['two tickets across records', (key) => [message(key, ...TICKET, 4, 0), message(key, ...TICKET.slice(2)), data(key, 'a')], 'a', 'closed'],
  ['a key update across records', (key) => [message(key, 24, 0, 0, 1), message(key, 0), data(key.next(), 'a')], 'a', 'closed'],
  ['user_canceled', (key) => [alert(key, 1, 90), data(key, 'a')], 'a', 'closed'],
  ['data after close_notify', (key) => [data(key, 'a'), alert(key, 1, 0), data(key, 'b')], 'a', 'closed'],
  ['a truncated record', (key) => [data(key, 'a'), data(key, 'b').subarray(0, -1)], 'a', 'closed'],
  ['a fatal alert', (key) => [data(key, 'a'), alert(key, 2, 80)], 'a', 'ERR_SSL_TLSV1_ALERT_INTERNAL_ERROR'],
  ['a short alert', (key) => [alert(key, 2)], '', 'ERR_SSL_INVALID_ALERT'],
  ['a damaged record', (key) => [data(key, 'abcdefgh').fill(0, 5, 13)], '', BAD_MAC],
  ['a repeated record', (key) => Array(2).fill(data(key, 'a')), 'a', BAD_MAC],
  ['a record without a tag', () => [Buffer.from([23, 3, 3, 0, 1, 0])], '', BAD_MAC],
  ['an oversized record', () => [Buffer.from([23, 3, 3, 255, 255])], '', 'ERR_SSL_ENCRYPTED_LENGTH_TOO_LONG'],
  ['plain text', () => [Buffer.from('HTTP/1.1 400')], '', 'ERR_SSL_BAD_RECORD_TYPE'],
  ['another version', (key) => [data(key, 'a').fill(1, 2, 3)], '', 'ERR_SSL_WRONG_VERSION_NUMBER'],
  ['a record of only padding', (key) => [record(key, 0, 0, 0)], '', 'ERR_SSL_BAD_RECORD_TYPE'],
  ['a certificate request', (key) => [message(key, 13, 0, 0, 3, 0, 0, 0)], '', 'ERR_SSL_UNEXPECTED_MESSAGE'],
  ['an oversized ticket', (key) => [message(key, 4, 255, 0, 0)], '', 'ERR_SSL_EXCESSIVE_MESSAGE_SIZE'],
  ['an invalid key update', (key) => [message(key, 24, 0, 0, 1, 2)], '', 'ERR_SSL_BAD_KEY_UPDATE'],
  ['a ticket under a replaced key', (key) => [message(key, 24, 0, 0, 1, 0, ...TICKET)], '', 'ERR_SSL_NOT_ON_RECORD_BOUNDARY'],
];

/** `openssl s_server` sends the lines of its input, except for one-letter commands. */
async function startOpenSsl(...flags: string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-tls-streams-'));
  writeFileSync(join(folder, 'server.pem'), site.cert + site.key);
  const port = await freePort();
  const child = spawn('openssl', ['s_server', '-accept', `${HOST}:${port}`, '-msg', ...flags], { cwd: folder });
  onTestFinished(() => {
    child.kill();
    rmSync(folder, { recursive: true });
  });
  let output = '';
  child.stdout.on('data', (chunk) => (output += chunk));
  const printed = (pattern: RegExp) => until(`openssl prints ${pattern}`, () => pattern.test(output));
  await printed(/ACCEPT/);
  return { port, printed, type: (line: string) => child.stdin.write(`${line}\n`) };
}

describe.skipIf(systemCalls.isMissing).each(['fast', 'OpenSSL', 'portable'])(systemCalls.title('the %s path'), (path) => {
  it.each([AES_128, 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256', 'ECDHE-ECDSA-AES128-GCM-SHA256'])(
    'carries two large transfers at once with %s, and ends them cleanly',
    async (cipher) => {
      const port = await listen(echoServer({}));
      const clients = [1, 2].map(() => ({ ...open(path, port, { tls: { ciphers: [cipher] } }), body: randomBytes(5_000_000) }));
      const [freed, written] = [vi.spyOn(TlsClient.prototype, 'free'), vi.spyOn(RecordLayer.prototype, 'write')];
      for (const { received } of clients) await received('hello');
      const handovers = path === 'fast' && cipher.startsWith('TLS_') ? 2 : 0;
      expect([freed.mock.calls.length, written.mock.calls.length]).toEqual([handovers, handovers]);
      for (const { stream, body } of clients) stream.write(body);
      for (const { stream, body, text, ended } of clients) {
        await until('all is sent', () => stream.bufferedBytes === 0);
        stream.finish();
        expect(await ended).toBe('closed');
        expect(hash('sha1', Buffer.from(text().slice('hello'.length), 'latin1'))).toBe(hash('sha1', body));
      }
    },
  );

  describe.each(['TLSv1.2', 'TLSv1.3'] as const)('with %s', (maxVersion) => {
    it.each([
      ['CERT_HAS_EXPIRED', issueCertificate([HOST], { issuer: root, untilMs: -HOUR_MS })],
      ['DEPTH_ZERO_SELF_SIGNED_CERT', selfSigned()],
      ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', issueCertificate([HOST], { issuer: selfSigned('stranger') })],
      ['ERR_TLS_CERT_ALTNAME_INVALID', issueCertificate(['shop.test'], { issuer: root })],
    ])('refuses a certificate with %s, unless verification is off', async (code, certificate) => {
      const port = await listen(echoServer({ ...certificate, maxVersion }));
      const { stream, ended, text } = open(path, port);
      expect([await ended, stream.isConnected, text()]).toEqual([code, false, '']);
      await open(path, port, { insecureTls: true }).received('hello');
    });
  });

  it.each<[string, () => Promise<number>]>([
    ['ECONNREFUSED', freePort],
    ['ECONNRESET', () => listen(createServer((socket) => socket.resume().write(Buffer.from([21, 3, 3, 0, 2, 1, 0]))))],
    ['ECONNRESET', () => listen(createServer((socket) => socket.on('data', () => socket.resetAndDestroy())))],
    ['ECONNRESET', () => listen(createServer((socket) => socket.resume().end()))],
    ['ERR_SSL_WRONG_VERSION_NUMBER', () => listen(createServer((socket) => socket.resume().end('HTTP/1.1 400 Bad Request\r\n\r\n')))],
    ['ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED', () => listen(echoServer({ requestCert: true }))],
  ])('reports %s', async (code, start) => {
    expect(await open(path, await start()).ended).toBe(code);
  });

  it('waits for no timer between the round trips of a handshake that the server restarts', async () => {
    await open(path, await listen(echoServer({ ecdhCurve: 'P-384' })), {}, new ManualClock(0)).received('hello');
  });

  // The name of a device on the local network can resolve to a link-local address, which has a zone.
  it('connects to an IPv6 address with a zone', async () => {
    await open(path, await listen(echoServer({})), { insecureTls: true }, undefined, `::ffff:${HOST}%lo`).received('hello');
  });

  it.each(SCRIPTS)('handles %s', async (_, script, text, end) => {
    const client = open(path, await scriptedServer(script));
    expect([await client.ended, client.text()]).toEqual([end, text]);
  });

  it.skipIf(openssl.isMissing)(openssl.title('removes padding, and updates both keys on request'), async () => {
    const server = await startOpenSsl('-record_padding', '512');
    const { stream, received } = open(path, server.port);
    await server.printed(/hello/);
    server.type('K');
    await server.printed(/>>> .*KeyUpdate/);
    server.type('new key');
    await received('new key\n');
    stream.write(Buffer.from('reply'));
    await server.printed(/<<< .*KeyUpdate[\s\S]*reply/);
  });

  // node:tls has no option for this.
  if (path !== 'portable')
    it.skipIf(openssl.isMissing)(openssl.title('presents its certificate after the handshake'), async () => {
      const server = await startOpenSsl();
      open(path, server.port, { tls: selfSigned('device') });
      await server.printed(/hello/);
      server.type('c');
      await server.printed(/<<< .*Certificate\n/);
    });
});

it.skipIf(systemCalls.isMissing)(systemCalls.title('uses our record layer only beyond 500 held connections'), async () => {
  const port = await listen(echoServer({}));
  const written = vi.spyOn(RecordLayer.prototype, 'write');
  const link = loadConnectionSettings({ insecureTls: true }, () => expect.unreachable());
  const tls = { settings: link, protocols: [], isHeld: true };
  const clock = new ManualClock(0);
  const hold = () =>
    new Promise<ByteStream>((resolve, reject) => {
      const stream = dial({ host: HOST, port, clock, tls }, { onBytes: () => resolve(stream), onEnd: reject });
      stream.write('hello');
      onTestFinished(() => stream.destroy());
    });
  const streams = await Promise.all(Array.from({ length: 502 }, hold));
  expect(written).toHaveBeenCalledTimes(2);
  for (const stream of streams) stream.destroy();
  await hold();
  expect(written).toHaveBeenCalledTimes(2);
});
