// Tests which servers a TLS client accepts, on the fast path and with node:tls.

import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createSecureContext, createServer } from 'node:tls';
import { describe, expect, it, onTestFinished } from 'vitest';
import { loadConnectionSettings } from '../../../../node/protocols/http/transport/connection-settings.ts';
import { dial } from '../../../../node/protocols/tcp/dial.ts';
import type { TlsHandshake, TlsResumption, TlsSettings } from '../../../../node/protocols/tcp/dial-init.ts';
import { issueCertificate, type KeyPair, selfSigned } from '../../../../tools/self-signed.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const NAME = 'shop.test';
const root = selfSigned('root');
const valid = issueCertificate([NAME], { issuer: root });
const expired = issueCertificate([NAME], { issuer: root, untilMs: -3_600_000 });
const untrusted = selfSigned(NAME);

/** The returned function connects, and resolves to the name that the server was asked for, or to the code of the error. */
async function serve(keyPair: KeyPair) {
  const server = createServer({ ...keyPair, ALPNProtocols: ['h2'] }, (socket) => {
    socket.on('error', () => {}).once('data', () => socket.end(String(socket.servername)));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return (settings: TlsSettings, resumption?: TlsResumption) => {
    const { promise, resolve } = Promise.withResolvers<string | undefined>();
    const init = { host: '127.0.0.1', port, clock: new ManualClock(0), tls: { settings, resumption, protocols: ['h2'] } };
    const stream = dial(init, { onBytes: (bytes) => resolve(String(bytes)), onEnd: (error) => resolve(error?.code) });
    stream.write('hello');
    return promise.finally(() => stream.destroy());
  };
}

describe.each(['the fast path', 'node:tls'])('%s', (path) => {
  const isFallback = path === 'node:tls';

  function settingsOf(options = {}): TlsSettings {
    const settings = loadConnectionSettings({ tls: { ca: root.cert, serverName: NAME }, ...options }, () => expect.unreachable());
    return isFallback ? { ...settings, secureContext: { portable: () => createSecureContext({ ca: root.cert }) } } : settings;
  }

  it('accepts a certificate only for its name, and no other one because of an earlier success or failure', async () => {
    const settings = settingsOf();
    const connect = await serve(valid);
    expect(await connect(settings)).toBe(NAME);
    for (const serverName of ['other.test', 'other.test', undefined])
      expect(await connect({ ...settings, serverName })).toBe('ERR_TLS_CERT_ALTNAME_INVALID');
    expect(await (await serve(expired))(settings)).toBe('CERT_HAS_EXPIRED');
    expect(await (await serve(untrusted))(settings)).toBe('DEPTH_ZERO_SELF_SIGNED_CERT');
  });

  it('accepts an untrusted certificate with insecureTls, and sends no IP address as a name (RFC 6066, 3)', async () => {
    expect(await (await serve(untrusted))(settingsOf({ insecureTls: true, tls: {} }))).toBe('false');
  });

  // A fast path that accepts a wrong certificate fails its self-test, and node:tls would then pass the other tests in its place.
  it.skipIf(process.platform !== 'linux')("makes the handshakes itself, and resumes only a user's own session", async () => {
    const handshakes: TlsHandshake[] = [];
    const settings = { ...settingsOf(), onHandshake: (handshake: TlsHandshake) => handshakes.push(handshake) };
    const connect = await serve(valid);
    const own = {};
    for (const resumption of [own, own, {}]) await connect(settings, resumption);
    expect(handshakes.map(({ isResumed }) => isResumed)).toEqual([false, true, false]);
    expect([handshakes[0]?.alpn, handshakes[0]?.isFallback === true]).toEqual(['h2', isFallback]);
  });
});

it.each([
  ['http://ann:s%20t@proxy', { host: 'proxy', port: 80, tls: undefined, authorization: 'Basic YW5uOnMgdA==' }],
  ['https://[::1]', { host: '::1', port: 443, tls: { isVerified: true }, authorization: undefined }],
])('reads the proxy %s, and verifies it if it has TLS', (proxy, expected) => {
  expect(loadConnectionSettings({ proxy }, () => expect.unreachable()).proxy).toMatchObject(expected);
});
