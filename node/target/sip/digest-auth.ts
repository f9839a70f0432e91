// Server-side digest authentication (RFC 7616 with SHA-256 from RFC 8760; RFC 3261, section 22), independent of the
// load generator's code. Nonces are stateless: each holds its time and a keyed hash. A nonce may be reused until it
// expires, because tracking `nc` would cost memory and a test server has nothing to protect.

import { hash } from 'node:crypto';
import type { SipRequest } from '../../protocols/sip/codec/message.ts';
import type { TargetService } from '../service.ts';

const REALM = 'quilt-target';

/** With `sipAuthLoop` alone, the algorithm is MD5. */
const algorithmOf = ({ settings }: TargetService): string => (settings.sipAuth === 'sha-256' ? 'SHA-256' : 'MD5');

function nonceAt({ options }: TargetService, issuedMs: number): string {
  const time = Math.floor(issuedMs).toString(16);
  return `${time}.${hash('sha256', `${time}:${options.seed} ${options.sipPassword}`).slice(0, 24)}`;
}

/** Returns the value of the WWW-Authenticate header. */
export function challengeOf(service: TargetService, isStale: boolean): string {
  const stale = isStale ? ', stale=true' : '';
  return `Digest realm="${REALM}", nonce="${nonceAt(service, service.clock.nowMs())}", algorithm=${algorithmOf(service)}, qop="auth"${stale}`;
}

const PARAMETER = /([a-z-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,"]+))\s*(?:,\s*|$)/iy;

/** Parses `Digest a="b", c=d` to unquoted values by lower-case name. Returns null for anything else. */
function readCredentials(value: string): Map<string, string> | null {
  const scheme = /^Digest\s+/i.exec(value);
  if (scheme === null) return null;
  const parameters = new Map<string, string>();
  PARAMETER.lastIndex = scheme[0].length;
  while (PARAMETER.lastIndex < value.length) {
    const [, name = '', quoted, plain] = PARAMETER.exec(value) ?? [];
    if (name === '' || parameters.has(name.toLowerCase())) return null;
    parameters.set(name.toLowerCase(), quoted?.replace(/\\(.)/g, '$1') ?? plain ?? '');
  }
  return parameters;
}

/**
 * Verifies the value of an Authorization header. `stale`: valid except that the nonce has expired. `foreign`: for another
 * realm, algorithm or Request-URI (RFC 7616, 3.4.6), so not counted as an attempt.
 */
export function verifyCredentials(
  service: TargetService,
  { method, uri }: SipRequest,
  value: string,
): 'ok' | 'stale' | 'wrong' | 'foreign' {
  const credentials = readCredentials(value);
  const parameter = (name: string): string => credentials?.get(name) ?? '';
  const algorithm = (parameter('algorithm') || 'MD5').toUpperCase();
  if (parameter('realm') !== REALM || algorithm !== algorithmOf(service) || parameter('uri') !== uri) return 'foreign';
  const issuedMs = Number.parseInt(parameter('nonce'), 16);
  if (!Number.isFinite(issuedMs) || nonceAt(service, issuedMs) !== parameter('nonce')) return 'foreign';
  const hasQop = parameter('qop') !== '';
  if (hasQop && (parameter('qop') !== 'auth' || !/^[0-9a-f]{8}$/i.test(parameter('nc')) || parameter('cnonce') === '')) return 'wrong';
  const digest = (...parts: string[]): string => hash(algorithm === 'MD5' ? 'md5' : 'sha256', parts.join(':'));
  const secret = digest(parameter('username'), REALM, service.options.sipPassword);
  const nonces = (hasQop ? ['nonce', 'nc', 'cnonce', 'qop'] : ['nonce']).map(parameter);
  if (digest(secret, ...nonces, digest(method, uri)) !== parameter('response').toLowerCase()) return 'wrong';
  return service.clock.nowMs() - issuedMs > service.settings.sipNonceMs ? 'stale' : 'ok';
}
