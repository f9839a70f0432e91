// Runs one table of TLS cases on the fast path and on node:tls, against nginx, `openssl s_server` and Node's own server.

import { execFileSync } from 'node:child_process';
import { constants, hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer as createHttpsServer } from 'node:https';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { createServer as createTlsServer, type TLSSocket, type TlsOptions } from 'node:tls';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { monotonicNowMs } from '../../../node/adapters/clock.ts';
import { networkFields } from '../../../node/base/network-cause.ts';
import { HttpClient } from '../../../node/protocols/http/client.ts';
import type { ConnectionRoute } from '../../../node/protocols/http/transport/connection-route.ts';
import { connectionSettingsProblems, loadConnectionSettings } from '../../../node/protocols/http/transport/connection-settings.ts';
import { HttpSocket, type SocketMetrics } from '../../../node/protocols/http/transport/sockets.ts';
import { createHttpTransport } from '../../../node/protocols/http/transport/transport.ts';
import { systemCallsFastPath } from '../../../node/protocols/native/linux-calls.ts';
import type { TlsHandshake } from '../../../node/protocols/tcp/dial-init.ts';
import { tlsFastPath } from '../../../node/protocols/tls/fast-path.ts';
import { TlsClient } from '../../../node/protocols/tls/tls-client.ts';
import { createTimers } from '../../../node/runtime/worker/timers.ts';
import { type Daemon, startDaemon, whenReady } from '../../../tools/lab/daemon.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { issueCertificate, type KeyPair, selfSigned } from '../../../tools/self-signed.ts';
import { createLegacyTlsServer } from '../../support/peers/legacy-tls-server.ts';
import { needs } from '../../support/prerequisites.ts';

const HOST = '127.0.0.1';
const HOUR_MS = 3_600_000;
const OK = 'HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok';
const WRONG_NAME = 'ERR_TLS_CERT_ALTNAME_INVALID';
const VERSIONS = ['TLSv1.2', 'TLSv1.3'] as const;
const nginx = needs('nginx');
const openssl = needs('openssl');

const root = selfSigned('root');
const intermediate = issueCertificate(['intermediate'], { issuer: root });
const device = issueCertificate(['device'], { issuer: root });
function chainFrom(issuer: KeyPair): KeyPair {
  const { key, cert } = issueCertificate([HOST], { issuer });
  return { key, cert: cert + issuer.cert };
}
const SITES = {
  valid: chainFrom(intermediate),
  named: issueCertificate(['localhost', '*.shop.test'], { issuer: root }),
  expired: issueCertificate([HOST], { issuer: root, untilMs: -HOUR_MS }),
  future: issueCertificate([HOST], { issuer: root, fromMs: HOUR_MS }),
  expiredIssuer: chainFrom(issueCertificate(['old'], { issuer: root, untilMs: -HOUR_MS })),
  selfSigned: selfSigned(),
  selfSignedAndExpired: issueCertificate([HOST], { untilMs: -HOUR_MS }),
  untrusted: chainFrom(selfSigned('stranger')),
  incomplete: issueCertificate([HOST], { issuer: intermediate }),
  otherRootKey: issueCertificate([HOST], { issuer: selfSigned('root') }),
};
type Site = keyof typeof SITES;

const folder = mkdtempSync(join(tmpdir(), 'quilt-tls-paths-'));
for (const [name, { cert, key }] of Object.entries({ ...SITES, root })) writeFileSync(join(folder, `${name}.pem`), cert + key);
const readFile = (name: string): Buffer => readFileSync(join(folder, name));
const ports = {} as Record<Site, number>;
let nginxDaemon: Daemon | undefined;

beforeAll(async () => {
  if (nginx.isMissing) return;
  for (const site of Object.keys(SITES) as Site[]) ports[site] = await freePort();
  const servers = Object.entries(ports).map(
    ([site, port]) => `server {
      listen ${HOST}:${port} ssl http2; ssl_certificate ${site}.pem; ssl_certificate_key ${site}.pem;
      location / { return 200 ok; }
      location /seen { return 200 '$server_protocol,$ssl_server_name,$ssl_client_s_dn,$ssl_session_reused'; }
    }`,
  );
  const configuration = `daemon off; master_process off; pid pid; events {}
    http {
      access_log off; ssl_protocols TLSv1.2 TLSv1.3; ssl_ecdh_curve prime256v1; ssl_verify_client optional; ssl_client_certificate root.pem;
      ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path temp;`).join(' ')}
      ${servers.join('\n')}
    }`;
  writeFileSync(join(folder, 'nginx.conf'), configuration);
  nginxDaemon = startDaemon('nginx', ['-c', join(folder, 'nginx.conf'), '-p', folder, '-e', 'stderr']);
  await whenReady(nginxDaemon, () => fetch(`http://${HOST}:${ports.valid}/`, { method: 'HEAD' }).then(Boolean, () => false));
});
afterEach(() => void vi.restoreAllMocks());
afterAll(async () => {
  await nginxDaemon?.stop();
  rmSync(folder, { recursive: true });
});

function openGroup({ keepAlive = true, ...options }: Parameters<typeof loadConnectionSettings>[0] & { keepAlive?: boolean } = {}) {
  const handshakes: TlsHandshake[] = [];
  const errors: Error[] = [];
  const routes: ConnectionRoute[] = [];
  const counts = { sent: 0, received: 0, resent: 0, connections: 0 };
  const counter = (name: keyof typeof counts) => ({ add: (value: number) => (counts[name] += value) });
  const connecting = { record: () => counts.connections++ };
  const link = loadConnectionSettings({ ...options, tls: { ca: root.cert, ...options.tls } }, readFile);
  const timeoutMs = 20_000;
  const transport = createHttpTransport({
    clock: createTimers({ nowMs: monotonicNowMs, onFired: () => {}, onError: () => {} }),
    admitTarget: () => {},
    timeoutMs,
    link: { ...link, onHandshake: (handshake) => handshakes.push(handshake) },
    metrics: {
      bytesSent: counter('sent'),
      bytesReceived: counter('received'),
      resent: counter('resent'),
      connecting,
    } as unknown as SocketMetrics,
    connections: 'per-endpoint',
    connectionsMax: 1,
    keepAlive,
  });
  onTestFinished(() => transport.close());
  /** A user's requests return the body of the response, or the code of the error. */
  const addUser = () => {
    const client = new HttpClient({ transport, cookies: null, observer: null });
    return async (port: number, { host = HOST, path = '/', body }: { host?: string; path?: string; body?: Buffer } = {}) => {
      const request = { origin: `https://${host}:${port}`, path, method: body ? 'POST' : 'GET', headers: [], body };
      const response = await client.send(request, monotonicNowMs(), { timeoutMs, redirectsMax: 0, body: 'text' });
      routes.push(response.route as ConnectionRoute);
      if (response.error === null) return response.text();
      errors.push(response.error);
      return (response.error as NodeJS.ErrnoException).code;
    };
  };
  return { send: addUser(), addUser, handshakes, errors, routes, counts, transport };
}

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

const serve = (onRequest: (socket: TLSSocket, bytes: Buffer) => unknown, options: TlsOptions = {}): Promise<number> =>
  listen(
    createTlsServer({ ...SITES.valid, ...options }, (socket) =>
      socket.on('error', () => {}).on('data', (bytes: Buffer) => onRequest(socket, bytes)),
    ),
  );

/** Returns the port of a relay that lets `forward` pass on the server's bytes. */
const relayTo = (port: number, forward: (bytes: Buffer, client: Socket) => unknown): Promise<number> =>
  listen(
    createServer({ noDelay: true }, (client) => {
      const server = client.pipe(connect(port, HOST));
      server.forEach(async (bytes: Buffer) => void (await forward(bytes, client))).catch(() => {});
    }),
  );

/** Writes a PKCS #12 file with a client certificate and its issuing CA, and returns its name. */
function exportPfx(name: string, passphrase: string, ...options: string[]): string {
  const { key, cert } = issueCertificate(['phone'], { issuer: intermediate });
  writeFileSync(join(folder, 'phone.pem'), key + cert + intermediate.cert);
  const args = ['pkcs12', '-export', '-in', 'phone.pem', '-out', name, '-passout', `pass:${passphrase}`, ...options];
  execFileSync('openssl', args, { cwd: folder });
  return name;
}

describe.skipIf(openssl.isMissing)(openssl.title('an unusable pfx file'), () => {
  const files = { fileExists: () => true, read: (name: string) => ({ ok: true as const, value: readFile(name) }) };
  const problemsOf = (pfx: string, passphrase = 'secret') => connectionSettingsProblems({ tls: { pfx, passphrase } }, files);

  it('is refused before the run', () => {
    const pfx = exportPfx('locked.pfx', 'secret');
    const problem = { code: 'QUILT_TLS_FILES', key: 'tls', hint: expect.stringMatching(/PKCS #12.*passphrase/) };
    expect([problemsOf(pfx), problemsOf(pfx, 'wrong'), problemsOf('root.pem')]).toMatchObject([[], [problem], [problem]]);
  });

  it('can be converted from RC2 with the command in its message', async () => {
    const [problem] = problemsOf(exportPfx('rc2.pfx', 'secret', '-legacy'));
    const [, args = ''] = /RC2.*`openssl (.*?)`/.exec(problem?.message ?? '') ?? [];
    execFileSync('openssl', [...args.replace('FILE', 'rc2.pfx').split(' '), '-passin', 'pass:secret'], { cwd: folder });
    expect(await openGroup({ tls: { cert: 'client.pem', key: 'client.pem' } }).send(await serveClientName())).toBe('phone');
  });
});

/** The server demands a certificate under the root, and responds with its name. */
const serveClientName = (): Promise<number> =>
  serve((socket) => socket.end(`HTTP/1.0 200 OK\r\n\r\n${socket.getPeerCertificate().subject.CN}`), { requestCert: true, ca: root.cert });

const PATHS = ['node:tls on node:net', 'node:tls on system calls', 'the fast path'];

describe.each(tlsFastPath.get() === null ? PATHS.slice(0, 1) : PATHS)('%s', (tlsPath) => {
  const isFast = tlsPath === 'the fast path';
  beforeEach(() => {
    if (!isFast) vi.spyOn(tlsFastPath, 'get').mockReturnValue(null);
    if (tlsPath.endsWith('node:net')) vi.spyOn(systemCallsFastPath, 'get').mockReturnValue(null);
  });

  describe.skipIf(nginx.isMissing).each(VERSIONS)(nginx.title('with nginx and %s'), (maxVersion) => {
    it.each([
      ['valid', undefined, 'ok'],
      ['valid', 'localhost', WRONG_NAME],
      ['named', undefined, WRONG_NAME],
      ['named', 'WWW.shop.test', 'ok'],
      ['named', 'shop.test', WRONG_NAME],
      ['named', 'a.b.shop.test', WRONG_NAME],
      ['expired', undefined, 'CERT_HAS_EXPIRED'],
      ['future', undefined, 'CERT_NOT_YET_VALID'],
      ['expiredIssuer', undefined, 'CERT_HAS_EXPIRED'],
      ['selfSigned', undefined, 'DEPTH_ZERO_SELF_SIGNED_CERT'],
      ['selfSignedAndExpired', undefined, 'CERT_HAS_EXPIRED'],
      ['untrusted', undefined, 'SELF_SIGNED_CERT_IN_CHAIN'],
      ['incomplete', undefined, 'UNABLE_TO_VERIFY_LEAF_SIGNATURE'],
      ['otherRootKey', undefined, 'CERT_SIGNATURE_FAILURE'],
    ] as const)('judges the certificate %s with the server name %s each time: %s', async (site, serverName, outcome) => {
      const tls = { maxVersion, ...(serverName && { serverName }) };
      expect(await openGroup({ tls, insecureTls: true }).send(ports[site])).toBe('ok');
      const { send, addUser } = openGroup({ tls, keepAlive: false });
      await send(ports.valid);
      expect([await send(ports[site]), await send(ports[site]), await addUser()(ports[site])]).toEqual([outcome, outcome, outcome]);
    });

    it.each([
      ['valid', 'ok'],
      ['incomplete', 'ok'],
      ['named', 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'],
      ['untrusted', 'SELF_SIGNED_CERT_IN_CHAIN'],
    ] as const)('judges the certificate %s with only the issuing CA as its anchor: %s', async (site, outcome) => {
      const tls = { maxVersion, ca: intermediate.cert, ...(site === 'named' && { serverName: 'localhost' }) };
      expect(await openGroup({ tls }).send(ports[site])).toBe(outcome);
    });

    it('does not extend an acceptance to another name or group', async () => {
      const { send } = openGroup({ tls: { maxVersion } });
      expect(await send(ports.named, { host: 'localhost', path: '/seen' })).toBe('HTTP/1.1,localhost,,.');
      expect(await send(ports.named)).toBe(WRONG_NAME);
      const other = openGroup({ tls: { maxVersion, ca: SITES.selfSigned.cert } });
      expect(await other.send(ports.named, { host: 'localhost' })).not.toBe('ok');
    });

    it.each([false, true])('resumes only the sessions of the same user (HTTP/2: %s)', async (http2) => {
      const { send, addUser, handshakes } = openGroup({ tls: { maxVersion, ...device }, http2, keepAlive: false });
      const seen = [];
      for (const user of [send, send, send, addUser()]) seen.push(await user(ports.valid, { path: '/seen' }));
      expect(seen).toEqual([...'.rr.'].map((mark) => `HTTP/${http2 ? '2.0' : '1.1'},,CN=device,${mark}`));
      expect(handshakes).toEqual(
        [false, true, true, false].map((isResumed) => ({
          version: maxVersion,
          cipher: maxVersion === 'TLSv1.3' ? 'TLS_AES_128_GCM_SHA256' : 'ECDHE-ECDSA-AES128-GCM-SHA256',
          keyExchange: expect.stringMatching(/^(prime256v1|secp256r1)$/),
          alpn: http2 ? 'h2' : 'http/1.1',
          isResumed,
          ...(!isFast && { isFallback: true }),
        })),
      );
    });
  });

  it.skipIf(openssl.isMissing).each(['sécret', ''])(
    openssl.title("presents the chain of a pfx file with the password '%s'"),
    async (text) => {
      const tls = { pfx: exportPfx('phone.pfx', text), ...(text !== '' && { passphrase: text }) };
      const { send, handshakes } = openGroup({ tls });
      expect([await send(await serveClientName()), handshakes[0]?.isFallback]).toEqual(['phone', isFast ? undefined : true]);
    },
  );

  it('accepts a server without RFC 5746, but refuses to renegotiate with it', async () => {
    let accepted = 0;
    const port = await listen(createLegacyTlsServer(SITES.incomplete).on('connection', () => accepted++));
    const { send, addUser, counts } = openGroup({ tls: { ca: intermediate.cert } });
    expect([await send(port), await send(port), await addUser()(port)]).toEqual(['refused', 'refused', 'refused']);
    // node:tls needs one further connection to recognize the server, unless it knows the port from an earlier case.
    expect(counts.connections).toBe(2);
    expect(accepted).toBeLessThanOrEqual(isFast ? 2 : 3);
  });

  it('refuses the expired certificate of a server without RFC 5746', async () => {
    expect(await openGroup().send(await listen(createLegacyTlsServer(SITES.expired)))).toBe('CERT_HAS_EXPIRED');
  });

  it('reads on after a ServerHello without RFC 5746', async () => {
    // TLS 1.2, no session, ECDHE-ECDSA-AES128-GCM-SHA256 and no extensions, followed by the alert access_denied.
    const reply = Buffer.from(`160303002a020000260303${'11'.repeat(32)}00c02b0015030300020231`, 'hex');
    const port = await listen(createServer((socket) => socket.once('data', () => socket.write(reply))));
    const { send, errors } = openGroup();
    await send(port);
    expect(errors[0]?.message).toContain('access denied');
  });

  it.skipIf(openssl.isMissing).each<readonly [string, string, string, RegExp]>([
    ['a renegotiation', '-tls1_2', 'r', /(<<<.*Finished[\s\S]*){2}/],
    ['a renegotiation for the client certificate', '-tls1_2', 'R', /<<<.*CertificateVerify[\s\S]*>>>.*Finished/],
    ['a KeyUpdate', '-tls1_3', 'K', />>>.*KeyUpdate/],
    // node:tls has no option for this.
    ...(isFast ? [['post-handshake authentication', '-tls1_3', 'c', /<<<.*CertificateVerify[\s\S]*<<<.*Finished/] as const] : []),
  ])(openssl.title('continues after %s'), async (_, version, command, evidence) => {
    const port = await freePort();
    const options = ['-cert', 'named.pem', '-CAfile', 'root.pem', '-msg', '-no_resumption_on_reneg', version];
    const server = startDaemon('openssl', ['s_server', '-accept', `${HOST}:${port}`, ...options], folder);
    onTestFinished(server.stop);
    const printed = (pattern: RegExp): Promise<void> => whenReady(server, () => pattern.test(server.output()));
    await printed(/ACCEPT/);
    const { send, counts, handshakes } = openGroup({ tls: { ...device, serverName: 'localhost' } });
    for (const path of ['/first', '/second']) {
      const response = send(port, { path });
      await printed(new RegExp(`GET ${path}`));
      server.type(OK.slice(0, -1));
      expect(await response).toBe('o\n');
      if (path === '/first') server.type(command);
      await printed(evidence);
    }
    expect([counts.connections, handshakes.length]).toEqual([1, 1]);
  });

  it('is in use, and counts plaintext bytes', async () => {
    const start = vi.spyOn(TlsClient.prototype, 'start');
    let sent = 0;
    const port = await serve((socket, bytes) => {
      sent += bytes.length;
      socket.write(OK);
    });
    const { send, counts, transport } = openGroup({ http2: true });
    expect([await send(port), await send(port, { body: Buffer.from('é') })]).toEqual(['ok', 'ok']);
    transport.countBytes();
    expect(counts).toEqual({ sent, received: 2 * OK.length, resent: 0, connections: 1 });
    expect(start).toHaveBeenCalledTimes(isFast ? 1 : 0);
  });

  it.each([HOST, '[::ffff:7f00:1]'])('connects to %s as a socket of Node does', async (host) => {
    const port = await serve((socket) => socket.end(`HTTP/1.0 200 OK\r\n\r\n${socket.remotePort}`));
    const { send, errors, routes } = openGroup({ insecureTls: true });
    const closedPort = await freePort();
    const [refusal] = await once(connect(closedPort, host.replace(/[[\]]/g, '')), 'error');
    expect(await send(closedPort, { host })).toBe(refusal.code);
    // The machine may have no IPv6.
    if (host !== HOST && refusal.code !== 'ECONNREFUSED') return;
    expect(errors[0]?.message).toBe(refusal.message);
    const localPort = await send(port, { host });
    expect([new URL(`https://${routes[1]?.local}`).host, routes[1]?.tlsStartMs]).toEqual([`${host}:${localPort}`, expect.any(Number)]);
  });

  it('resumes a session after hundreds of newer ones', async () => {
    const port = await serve((socket) => socket.write(OK), { maxVersion: 'TLSv1.2' });
    const { send, addUser, handshakes } = openGroup({ keepAlive: false });
    await send(port);
    // Simultaneous handshakes would wait for each other, and could time out on a busy machine.
    for (let count = 0; count < 260; count++) expect(await addUser()(port)).toBe('ok');
    await send(port);
    expect(handshakes.findIndex(({ isResumed }) => isResumed)).toBe(261);
  });

  it('refuses a certificate once it has expired', async () => {
    const port = await serve((socket) => socket.write(OK), issueCertificate([HOST], { issuer: root, untilMs: 1_500 }));
    const { addUser } = openGroup();
    await expect.poll(() => addUser()(port), { interval: 200, timeout: 20_000 }).toBe('CERT_HAS_EXPIRED');
  });

  it('checks the new certificate of a server that declines a session', async () => {
    const server = createTlsServer(SITES.valid, (socket) => socket.on('error', () => {}).once('data', () => socket.write(OK)));
    const port = await listen(server);
    const { send, errors } = openGroup({ keepAlive: false });
    expect(await send(port)).toBe('ok');
    server.setSecureContext(SITES.expired);
    await send(port);
    expect(errors.map(networkFields)).toEqual([{ code: 'CERT_HAS_EXPIRED', tlsError: 'certificate has expired' }]);
  });

  it('refuses a wrong certificate in a renegotiation', async () => {
    const onRequest = (socket: TLSSocket): void => {
      socket.setKeyCert(SITES.named);
      socket.renegotiate({}, () => socket.write(OK));
    };
    const port = await serve(onRequest, { maxVersion: 'TLSv1.2', secureOptions: constants.SSL_OP_NO_SESSION_RESUMPTION_ON_RENEGOTIATION });
    expect(await openGroup().send(port)).toBe(WRONG_NAME);
  });

  if (isFast)
    it('keeps a session outside the buffer pool', async () => {
      const onOpen = vi.spyOn(HttpSocket.prototype, 'onOpen');
      await openGroup().send(await serve((socket) => socket.write(OK)));
      const session = (onOpen.mock.contexts[0] as HttpSocket).resumption.session as Buffer;
      expect(session.buffer.byteLength).toBe(session.length);
    });

  it('checks the signature of a handshake with a known certificate', async () => {
    let isDamaged = false;
    const port = await relayTo(await serve((socket) => socket.write(OK), { maxVersion: 'TLSv1.2' }), (bytes, client) => {
      // The signature ends just before the nine bytes of ServerHelloDone.
      if (isDamaged) bytes[bytes.length - 10]! ^= 1;
      client.write(bytes);
    });
    const { addUser, errors } = openGroup();
    expect(await addUser()(port)).toBe('ok');
    isDamaged = true;
    await addUser()(port);
    expect(errors[0]?.message).toMatch(/^.*signature.*\n$/);
  });

  it.each([
    [{ requestCert: true, ca: root.cert }, 'ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED'],
    [{ ALPNProtocols: ['other'] }, 'ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL'],
    [{ maxVersion: 'TLSv1.2' as const }, 'ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION'],
  ])('reports alert %#', async (options, code) => {
    expect(await openGroup({ tls: { minVersion: 'TLSv1.3' } }).send(await serve(() => {}, options))).toBe(code);
  });

  it.each([
    ['speaks plain HTTP', (socket: Socket) => socket.end(OK), 'ERR_SSL_WRONG_VERSION_NUMBER', /:SSL routines:.*wrong version number/],
    ['closes', (socket: Socket) => socket.end(), 'ECONNRESET', /before secure TLS connection/],
    ['resets', (socket: Socket) => socket.resetAndDestroy(), 'ECONNRESET', /^read ECONNRESET$/],
  ])('reports a server that %s in the handshake', async (_, react, code, message) => {
    const { send, errors } = openGroup();
    expect(await send(await listen(createServer((socket) => socket.once('data', () => react(socket)))))).toBe(code);
    expect(errors[0]?.message).toMatch(message);
  });

  it.each(['end', 'destroy'] as const)('tells a truncated body from one without a length if the server calls %s', async (close) => {
    const outcomeOf = async (text: string) => openGroup().send(await serve((socket) => socket.write(text, () => socket[close]())));
    expect([await outcomeOf(OK.slice(0, -1)), await outcomeOf('HTTP/1.0 200 OK\r\n\r\nall')]).toEqual(['ECONNRESET', 'all']);
  });

  it('keeps interleaved fragments of records apart, and refuses a damaged record', async () => {
    let isDamaged = false;
    const port = await relayTo(await serve((socket) => socket.write(OK)), async (bytes, client) => {
      if (isDamaged) bytes[bytes.length - 1]! ^= 1;
      for (let at = 0; at < bytes.length; at += 7) await setImmediate(client.write(bytes.subarray(at, at + 7)));
    });
    const { send, addUser } = openGroup();
    const other = addUser();
    expect(await Promise.all([send(port), other(port)])).toEqual(['ok', 'ok']);
    isDamaged = true;
    expect(await send(port)).toMatch(/^ERR_SSL_(DECRYPTION_FAILED|CIPHER_OPERATION_FAILED)/);
    isDamaged = false;
    expect(await other(port)).toBe('ok');
  });

  it('transfers large bodies unchanged', async () => {
    const padding = randomBytes(400_000).toString('hex');
    const server = createHttpsServer(SITES.valid, async (request, response) =>
      response.end(hash('sha1', Buffer.concat(await request.toArray())) + padding),
    );
    const port = await listen(server);
    const { addUser } = openGroup();
    const bodies = [16_384, 65_537, 12_000_000].map((bytes) => randomBytes(bytes));
    const matches = bodies.map(async (body) => (await addUser()(port, { body })) === hash('sha1', body) + padding);
    expect(await Promise.all(matches)).toEqual([true, true, true]);
  });

  it('sends a request that falls into a renegotiation', async () => {
    let requests = 0;
    const onRequest = (socket: TLSSocket): unknown => socket.write(OK, () => requests++ === 0 && socket.renegotiate({}, () => {}));
    const port = await serve(onRequest, { maxVersion: 'TLSv1.2', secureOptions: constants.SSL_OP_NO_TICKET });
    const { send, counts } = openGroup();
    let second: Promise<unknown> | undefined;
    let flights = 0;
    const relay: number = await relayTo(port, (bytes, client) => {
      // Only the flights with the certificates are this long.
      if (bytes.length > 600 && ++flights === 2) second = send(relay);
      client.write(bytes);
    });
    expect(await send(relay)).toBe('ok');
    await expect.poll(() => second).toBe('ok');
    expect(counts.connections).toBe(1);
  });

  it('stops an upload at an early response', async () => {
    const port = await serve((socket) => socket.pause().write('HTTP/1.1 403 Forbidden\r\ncontent-length: 2\r\n\r\nno'));
    const { send, counts, transport } = openGroup();
    expect(await send(port, { body: Buffer.alloc(64_000_000) })).toBe('no');
    transport.countBytes();
    expect(counts.sent).toBeLessThan(16_000_000);
  });
});
