// Certificates for servers on this computer, for tests and benchmarks. They are encoded here (RFC 5280,
// section 4.1) because Node cannot create certificates, and the tests must not need the openssl program.

import { generateKeyPairSync, randomBytes, sign, X509Certificate } from 'node:crypto';
import { isIPv4 } from 'node:net';
import { wallNowMs } from '../node/adapters/clock.ts';

const DAY_MS = 86_400_000;

/** One DER element of less than 64 KiB. */
function der(tag: number, ...parts: Buffer[]): Buffer {
  const body = Buffer.concat(parts);
  const { length } = body;
  const encoded = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...encoded]), body]);
}

const hex = (text: string): Buffer => Buffer.from(text, 'hex');
const sequence = (...parts: Buffer[]): Buffer => der(0x30, ...parts);
const extension = (oid: string, value: Buffer): Buffer => sequence(der(0x06, hex(oid)), der(0x04, value));
const utcTime = (ms: number): Buffer => der(0x17, Buffer.from(`${new Date(ms).toISOString().replace(/\D/g, '').slice(2, 14)}Z`));

const VERSION_3 = der(0xa0, der(0x02, hex('02')));
const ECDSA_WITH_SHA256 = sequence(der(0x06, hex('2a8648ce3d040302')));
const IS_AUTHORITY = extension('551d13', sequence(der(0x01, hex('ff'))));
const altName = (host: string): Buffer =>
  isIPv4(host) ? der(0x87, Buffer.from(host.split('.').map(Number))) : der(0x82, Buffer.from(host));

const nameOf = (commonName: string): Buffer => sequence(der(0x31, sequence(der(0x06, hex('550403')), der(0x0c, Buffer.from(commonName)))));

/** Both are in PEM format. */
export interface KeyPair {
  readonly key: string;
  readonly cert: string;
}

interface CertificateOptions {
  /** Without one, the certificate signs itself. */
  readonly issuer?: KeyPair;
  /** The period of validity, relative to now. */
  readonly fromMs?: number;
  readonly untilMs?: number;
}

/** Returns a key and a certificate for names or IPv4 addresses. The certificate is its own CA, and is valid for two days. */
export const selfSigned = (host = '127.0.0.1', ...otherHosts: string[]): KeyPair => issueCertificate([host, ...otherHosts]);

/** The result can issue further certificates. */
export function issueCertificate(hosts: readonly [string, ...string[]], options: CertificateOptions = {}): KeyPair {
  const { issuer, fromMs = -DAY_MS, untilMs = 2 * DAY_MS } = options;
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const name = nameOf(hosts[0]);
  const nowMs = wallNowMs();
  const body = sequence(
    VERSION_3,
    der(0x02, hex('01'), randomBytes(8)),
    ECDSA_WITH_SHA256,
    issuer === undefined ? name : nameOf(new X509Certificate(issuer.cert).subject.slice('CN='.length)),
    sequence(utcTime(nowMs + fromMs), utcTime(nowMs + untilMs)),
    name,
    publicKey.export({ type: 'spki', format: 'der' }),
    der(0xa3, sequence(IS_AUTHORITY, extension('551d11', sequence(...hosts.map(altName))))),
  );
  const certificate = sequence(body, ECDSA_WITH_SHA256, der(0x03, hex('00'), sign('sha256', body, issuer?.key ?? privateKey)));
  return { key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(), cert: new X509Certificate(certificate).toString() };
}
