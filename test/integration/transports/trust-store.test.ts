// Tests the certificates that are trusted without `tls.ca`, on the fast path and on node:tls.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer, getCACertificates, setDefaultCACertificates } from 'node:tls';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { issueCertificate, selfSigned } from '../../../tools/self-signed.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { until } from '../../support/until.ts';

const HOST = '127.0.0.1';
const DAMAGED = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
const root = selfSigned('root');
const issuing = issueCertificate(['issuing'], { issuer: root });
const site = issueCertificate([HOST], { issuer: issuing });

describe.each(['', 'tls'])('with the disabled fast paths "%s"', (disabled) => {
  it.each([
    ['the root', root.cert, 'open'],
    ['the issuing CA', issuing.cert, 'open'],
    ['a damaged certificate and the root', DAMAGED + root.cert, 'open'],
    ['another root', selfSigned('stranger').cert, 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'],
  ])('judges a server if SSL_CERT_FILE has %s', async (_, pem, outcome) => {
    const folder = mkdtempSync(join(tmpdir(), 'quilt-trust-'));
    const received: string[] = [];
    const server = createServer({ key: site.key, cert: site.cert + issuing.cert }, (socket) =>
      socket.on('error', () => {}).on('data', (bytes: Buffer) => received.push(bytes.toString())),
    );
    const trustedByNode = getCACertificates('default');
    onTestFinished(() => {
      server.close();
      setDefaultCACertificates(trustedByNode);
      vi.unstubAllEnvs();
      rmSync(folder, { recursive: true });
    });
    writeFileSync(join(folder, 'ca.pem'), pem);
    vi.stubEnv('SSL_CERT_FILE', join(folder, 'ca.pem')).stubEnv('QUILT_DISABLE_FAST_PATHS', disabled).resetModules();
    const { defaultSecureContext } = await import('../../../node/protocols/tls/secure-context.ts');
    const { dial } = await import('../../../node/protocols/tcp/dial.ts');
    await once(server.listen(0, HOST), 'listening');
    const { port } = server.address() as AddressInfo;
    const tls = { settings: { isVerified: true, secureContext: defaultSecureContext() }, protocols: [] };
    const { promise, resolve } = Promise.withResolvers();
    const stream = dial(
      { host: HOST, port, clock: new ManualClock(0), tls },
      { onOpen: () => resolve('open'), onBytes() {}, onEnd: (error) => resolve(error?.code) },
    );
    expect(await promise.finally(() => stream.destroy())).toBe(outcome);

    // A phone on UDP has no `tls` settings, but a redirect or a route can lead it to TLS.
    const { closeAll, startEndpoint } = await import('../../support/sip/sipstack-loopback.ts');
    onTestFinished(closeAll);
    const phone = await startEndpoint();
    phone.invite(`sip:someone@${HOST}:${port};transport=tls`);
    await until('the INVITE has arrived or failed', () => received.length + phone.events.length > 0);
    expect(phone.events).toEqual(outcome === 'open' ? [] : [`failed transport ${outcome}`]);
  });
});
