// Loads the connection settings of a scenario: trusted and client certificates, the proxy, the HTTP version and the
// spelling of header names. They are loaded once for all endpoints of a group, and every client reads them.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { getCiphers } from 'node:tls';
import type { GroupContext } from '../../../api/endpoint.ts';
import type { Problem, Result } from '../../../base/errors.ts';
import type { FileReader } from '../../../base/file-reader.ts';
import type { LinkOptions } from '../../../plan/http-call-schema.ts';
import type { TraceContextOptions } from '../../../plan/scenario-types.ts';
import type { TemplateValues } from '../../../plan/template.ts';
import type { ProxyInit, TlsSettings } from '../../tcp/dial-init.ts';
import {
  checkTlsOptions,
  compileUserCertificate,
  hasUserCertificates,
  secureContextOf,
  sharedTlsOptions,
  type TlsContext,
} from '../../tls/secure-context.ts';
import { HAS_OPENSSL_3_5, isHybridGroup, isTls13Cipher, isTls13Group, type TlsOptions } from '../../tls/tls-offer.ts';
import { type HeaderSpellings, spellingsOf } from '../header-spellings.ts';
import { handshakeCounter } from './tls-handshakes.ts';

export interface ConnectionSettings extends TlsSettings {
  /** Whether a connection may resume the TLS session of the same user's previous one. */
  readonly resumesSessions: boolean;
  readonly proxy: ProxyInit | null;
  /** `true`: offered to https:// targets through ALPN. `prior-knowledge`: used for all targets without negotiation. */
  readonly http2: boolean | 'prior-knowledge';
  /** Set if each user has its own client certificate. Use it through `settingsFor`. */
  readonly userContextOf?: (values: TemplateValues) => TlsContext | null;
  /** Present if requests and WebSocket handshakes carry a `traceparent` header. */
  readonly traceContext?: TraceContextOptions | undefined;
  /** How the group spells its header names. A request may have spellings of its own. */
  readonly spellings?: HeaderSpellings | undefined;
}

export interface CertificateOwner {
  readonly values: TemplateValues;
  readonly reportGeneratorError: (cause: string, example: string) => void;
}

/** Contexts that are kept for later sessions with the same certificate. Further ones last as long as their users. */
const CACHED_CONTEXTS_MAX = 2000;

/** Returns the settings with the user's own client certificate, or `shared` itself if it has none. */
export function settingsFor(shared: ConnectionSettings, user: CertificateOwner): ConnectionSettings {
  try {
    const secureContext = shared.userContextOf?.(user.values);
    if (!secureContext) return shared;
    const { proxy } = shared;
    return { ...shared, secureContext, proxy: proxy?.tls ? { ...proxy, tls: { ...proxy.tls, secureContext } } : proxy };
  } catch (error) {
    user.reportGeneratorError(
      'invalid-request',
      `the client certificate of ${user.values['endpoint.id']} cannot be used: ${(error as Error).message}`,
    );
    return shared;
  }
}

function userContexts(tls: TlsOptions, readFile: FileReader): NonNullable<ConnectionSettings['userContextOf']> {
  const certificateOf = compileUserCertificate(tls);
  const contexts = new Map<string, TlsContext>();
  return (values) => {
    const certificate = certificateOf(values);
    if (certificate === null) return null;
    const key = JSON.stringify(certificate);
    const context = contexts.get(key) ?? secureContextOf({ ...tls, ...certificate }, readFile);
    if (contexts.size < CACHED_CONTEXTS_MAX) contexts.set(key, context);
    return context;
  };
}

interface ConnectionOptions extends LinkOptions {
  readonly http2?: ConnectionSettings['http2'] | undefined;
  readonly headers?: object | undefined;
}

/** Without a recorder, handshakes are not reported. */
type ConnectionContext = Partial<Pick<GroupContext<unknown>, 'settings' | 'recorder' | 'trace'>>;

export function fileReaderOf(scenarioFolder: string): FileReader {
  return (path) => readFileSync(join(scenarioFolder, path));
}

/** Builds the connection settings of a group from the run's settings and from its options, or a part of them. */
export const connectionSettingsOf = (context: GroupContext<unknown>, options: ConnectionOptions): ConnectionSettings =>
  loadConnectionSettings(options, fileReaderOf(context.scenarioFolder), context);

export function loadConnectionSettings(
  { insecureTls = false, tls = {}, proxy, http2 = false, headers = {} }: ConnectionOptions,
  readFile: FileReader,
  { settings, recorder, trace }: ConnectionContext = {},
): ConnectionSettings {
  const trust = { isVerified: !insecureTls, secureContext: secureContextOf(sharedTlsOptions(tls), readFile) };
  return {
    ...trust,
    traceContext: settings?.traceContext,
    spellings: spellingsOf(Object.keys(headers)),
    onHandshake: recorder && handshakeCounter(recorder, trace),
    resumesSessions: tls.resumption ?? true,
    ...(hasUserCertificates(tls) && { userContextOf: userContexts(tls, readFile) }),
    serverName: tls.serverName,
    proxy: proxy === undefined ? null : parseProxy(proxy, trust),
    http2,
  };
}

function parseProxy(url: string, trust: TlsSettings): ProxyInit {
  const { protocol, hostname, port, username, password } = new URL(url);
  const isSecure = protocol === 'https:';
  const login = `${decodeURIComponent(username)}:${decodeURIComponent(password)}`;
  return {
    host: hostname.replace(/^\[|\]$/g, ''),
    port: Number(port || (isSecure ? 443 : 80)),
    tls: isSecure ? trust : undefined,
    authorization: username === '' ? undefined : `Basic ${Buffer.from(login, 'utf8').toString('base64')}`,
  };
}

/** Reports TLS files that are missing or invalid. */
export function connectionSettingsProblems(
  { tls, connections }: LinkOptions & { readonly connections?: string },
  fileAccess: ScenarioFileAccess,
): Problem[] {
  if (tls === undefined) return [];
  const shared = sharedTlsOptions(tls);
  const files = (['ca', 'cert', 'key', 'pfx'] as const).flatMap((name) => {
    const path = shared[name];
    return path === undefined ? [] : [{ key: `tls.${name}`, path }];
  });
  const problems = [...missingFiles(files, fileAccess), ...negotiationProblems(tls), ...groupProblems(tls)];
  if (tls.resumption === true && connections === 'shared')
    problems.push(...problem('resumption', 'shared connections would resume the sessions of other users', 'remove one of them'));
  return problems.length > 0 ? problems : tlsFileProblems(shared, fileAccess);
}

const problem = (key: string, message: string, hint: string): Problem[] => [
  { code: 'QUILT_TLS_OPTIONS', key: `tls.${key}`, message, hint },
];

function groupProblems({ groups, maxVersion = 'TLSv1.3', ciphers }: TlsOptions): Problem[] {
  if (groups === undefined) return [];
  if (new Set(groups).size < groups.length) return problem('groups', 'lists a group twice', 'remove the repetition');
  if (!HAS_OPENSSL_3_5 && groups.some(isHybridGroup))
    return problem('groups', `OpenSSL ${process.versions.openssl} has no ML-KEM`, 'use a build of Node from nodejs.org');
  const offersTls13 = maxVersion === 'TLSv1.3' && (ciphers?.some(isTls13Cipher) ?? true);
  return offersTls13 || !groups.every(isTls13Group)
    ? []
    : problem('groups', 'has only groups for TLSv1.3, which maxVersion or ciphers excludes', 'add X25519 and P-256');
}

/** Reports versions and ciphers with which no handshake can succeed, and unknown ciphers, which OpenSSL would skip silently. */
function negotiationProblems({ minVersion = 'TLSv1', maxVersion = 'TLSv1.3', ciphers }: TlsOptions): Problem[] {
  if (minVersion > maxVersion) return problem('minVersion', `is higher than maxVersion ${maxVersion}`, 'swap them');
  if (ciphers === undefined) return [];
  const unknown = ciphers.find((name) => !getCiphers().includes(name.toLowerCase()));
  if (unknown !== undefined) return problem('ciphers', `unknown cipher ${unknown}`, 'use the names that `openssl ciphers` lists');
  const isUsable = ciphers.some((name) => (isTls13Cipher(name) ? maxVersion === 'TLSv1.3' : minVersion !== 'TLSv1.3'));
  return isUsable
    ? []
    : problem('ciphers', 'has no cipher for the chosen TLS versions', 'the names for TLSv1.3, and only those, begin with TLS_');
}

export function tlsFileProblems(tls: TlsOptions, fileAccess: ScenarioFileAccess): Problem[] {
  try {
    checkTlsOptions(tls, (path) => readOrEmpty(fileAccess, path));
    return [];
  } catch (error) {
    const hint =
      tls.pfx === undefined
        ? 'certificates and keys must be PEM files; an encrypted key needs its passphrase'
        : 'pfx must be a PKCS #12 file, with its password in passphrase; ca, cert and key must be PEM files';
    return [{ code: 'QUILT_TLS_FILES', message: `cannot be used: ${(error as Error).message}`, hint, key: 'tls' }];
  }
}

export interface ScenarioFileAccess {
  readonly fileExists: (path: string) => boolean;
  readonly read: (path: string) => Result<Uint8Array>;
}

function readOrEmpty(fileAccess: ScenarioFileAccess, path: string): Buffer {
  const bytes = fileAccess.read(path);
  return Buffer.from(bytes.ok ? bytes.value : []);
}

export const missingFiles = (
  files: readonly { readonly key: string; readonly path: string }[],
  fileAccess: Pick<ScenarioFileAccess, 'fileExists'>,
): Problem[] =>
  files
    .filter(({ path }) => !fileAccess.fileExists(path))
    .map(({ key, path }) => ({
      code: 'QUILT_FILE',
      message: `file ${path} does not exist`,
      hint: 'paths are relative to the scenario',
      key,
    }));
