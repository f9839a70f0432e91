// Exchanges Google credential files for access tokens with google-auth-library: service account keys, `gcloud auth
// application-default login` with or without impersonation, and workload or workforce identity federation. No message
// may reveal the contents of a file.
//
// Three library quirks are avoided. GoogleAuth searches for a project, eventually at the metadata server, and prints
// warnings, so the per-type clients are used directly. `Impersonated` always warns, so that exchange is implemented
// here. The library ignores a file's `token_uri`, so it is applied here.

import { createPrivateKey } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import type { AuthClient } from 'google-auth-library';
import { fail, ok, type Result } from '../../../node/base/errors.ts';
import { orNull } from '../../../node/base/results.ts';

/** Reading organization policies and impersonating have no narrower scope. The account's roles limit what a token can do. */
const SCOPE = 'https://www.googleapis.com/auth/cloud-platform';
const CALL_MS_MAX = 20_000;
/** Includes the library's retries. */
const EXCHANGE_MS_MAX = 60_000;
/** One hour is allowed for every service account. */
const TOKEN_LIFETIME = '3600s';

/** Required fields by credential type. */
const REQUIRED_FIELDS: Readonly<Record<string, readonly string[]>> = {
  service_account: ['client_email', 'private_key'],
  authorized_user: ['client_id', 'client_secret', 'refresh_token'],
  external_account: ['audience', 'subject_token_type', 'token_url', 'credential_source'],
  external_account_authorized_user: ['client_id', 'client_secret', 'refresh_token', 'token_url'],
  impersonated_service_account: ['service_account_impersonation_url', 'source_credentials'],
};
/** Fields with URLs that receive secrets. */
const URL_FIELDS = ['token_uri', 'token_url', 'service_account_impersonation_url'];

type CredentialsFile = Readonly<Record<string, unknown>>;
type Library = typeof import('google-auth-library');

export interface AccessToken {
  readonly token: string;
  /** Expiry as Unix time in ms, or null if unknown. */
  readonly untilMs: number | null;
}

export interface GoogleCredentials {
  /** Null if the file names no project. */
  readonly project: string | null;
  exchange(): Promise<Result<AccessToken>>;
}

/** Problem code for a missing response, or one that does not concern the credentials. A retry may succeed. */
export const GCE_UNREACHABLE = 'QUILT_GCE_UNREACHABLE';
export const isTransientStatus = (status: number): boolean => status === 429 || status >= 500;

const credentialsFailure = (message: string, hint: string) => fail({ code: 'QUILT_GCE_CREDENTIALS', message, hint });
const isRecord = (value: unknown): value is CredentialsFile => typeof value === 'object' && value !== null && !Array.isArray(value);
const stringField = (file: CredentialsFile, name: string): string | null => (typeof file[name] === 'string' ? file[name] : null);

/**
 * Reads the file without making a request. Fails with QUILT_GCE_CREDENTIALS or QUILT_GCE_LIBRARY; an exchange can also
 * fail with QUILT_GCE_UNREACHABLE.
 */
export async function openCredentialsFile(path: string): Promise<Result<GoogleCredentials>> {
  const read = readCredentialsFile(path);
  if (!read.ok) return read;
  const file = read.value;
  const project = stringField(file, 'project_id') ?? stringField(file, 'quota_project_id') ?? projectOfAccount(file);
  try {
    const library = await import('google-auth-library');
    return ok({ project, exchange: createRenewingExchange(library, file, path) });
  } catch (error) {
    const message = `gce: cannot load google-auth-library: ${(error as Error).message}`;
    return fail({ code: 'QUILT_GCE_LIBRARY', message, hint: 'install the dependencies with npm ci' });
  }
}

function readCredentialsFile(path: string): Result<CredentialsFile> {
  let file: unknown;
  try {
    file = JSON.parse(readFileSync(path, 'utf8'));
  } catch (error) {
    // Omit the parser's message, because it may quote the private key.
    const problem = (error as NodeJS.ErrnoException).code === 'ENOENT' ? 'does not exist' : 'cannot be read as JSON';
    return credentialsFailure(`the Google credentials file ${path} ${problem}`, LOGIN_HINT);
  }
  const reason = validateFile(file);
  if (reason !== null || !isRecord(file)) return credentialsFailure(`${path} is not a Google credentials file: ${reason}`, LOGIN_HINT);
  return ok(file);
}

/** A login expires with the company's session, so the file is read again after a rejection. The project stays the same. */
function createRenewingExchange(library: Library, firstFile: CredentialsFile, path: string): GoogleCredentials['exchange'] {
  let file = firstFile;
  return async () => {
    const token = await exchangeToken(library, file, path);
    if (token.ok || token.problems.some(({ code }) => code === GCE_UNREACHABLE)) return token;
    const renewed = readCredentialsFile(path);
    if (!renewed.ok || isDeepStrictEqual(renewed.value, file)) return token;
    file = renewed.value;
    return exchangeToken(library, file, path);
  };
}

const LOGIN_HINT = 'run `gcloud auth application-default login`, or set GOOGLE_APPLICATION_CREDENTIALS to a new file';

/** Returns the project of the impersonated service account. */
const projectOfAccount = (file: CredentialsFile): string | null =>
  /@([a-z0-9-]+)\.iam\.gserviceaccount\.com:/.exec(stringField(file, 'service_account_impersonation_url') ?? '')?.[1] ?? null;

function validateFile(file: unknown): string | null {
  const type = isRecord(file) ? stringField(file, 'type') : null;
  const fields = REQUIRED_FIELDS[type ?? ''];
  if (!isRecord(file) || fields === undefined) return `its type is not one of ${Object.keys(REQUIRED_FIELDS).join(', ')}`;
  const missing = fields.find((name) => file[name] === undefined || file[name] === '');
  if (missing !== undefined) return `it has no ${missing}`;
  const insecureField = URL_FIELDS.find((name) => file[name] !== undefined && !isSecureUrl(stringField(file, name) ?? ''));
  if (insecureField !== undefined) return `its ${insecureField} is not https`;
  if (type === 'service_account' && !isValidPrivateKey(stringField(file, 'private_key') ?? '')) return 'its private_key is invalid';
  return type === 'impersonated_service_account' ? validateFile(file.source_credentials) : null;
}

/** Allows plaintext only to loopback addresses. */
function isSecureUrl(address: string): boolean {
  const url = URL.parse(address);
  return url?.protocol === 'https:' || /^(127\.\d+\.\d+\.\d+|localhost|\[::1\])$/.test(url?.hostname ?? '');
}

const isValidPrivateKey = (pem: string): boolean => orNull(() => createPrivateKey(pem)) !== null;

async function exchangeToken(library: Library, file: CredentialsFile, path: string): Promise<Result<AccessToken>> {
  const deadline = AbortSignal.timeout(EXCHANGE_MS_MAX);
  const timeout = new Promise<never>((_resolve, reject) => {
    deadline.addEventListener('abort', () => reject(new Error(`no response within ${EXCHANGE_MS_MAX / 1000} s`)));
  });
  try {
    return ok(await Promise.race([fetchToken(library, file), timeout]));
  } catch (error) {
    const { message, status } = error as Error & { readonly status?: number };
    const isTransient = status === undefined ? NETWORK_ERROR.test(message) : isTransientStatus(status);
    const detail = `cannot get a token for ${path}: ${message.slice(0, 500)}`;
    return isTransient
      ? fail({ code: GCE_UNREACHABLE, message: detail, hint: NETWORK_HINT })
      : credentialsFailure(detail, hintFor(file.type, message));
  }
}

/** Matches the network errors of google-auth-library and fetch, and the timeout above. */
const NETWORK_ERROR = /^request to|^fetch failed|^no response|time(d )?out|aborted/;
const NETWORK_HINT = "check this computer's network connection";

async function fetchToken(library: Library, file: CredentialsFile): Promise<AccessToken> {
  if (file.type === 'impersonated_service_account') return impersonate(library, file);
  const client = createAuthClient(library, file);
  applyProxySettings(client);
  const { token } = await client.getAccessToken();
  if (typeof token !== 'string' || token === '') throw new Error('the response has no token');
  return { token, untilMs: client.credentials.expiry_date ?? null };
}

/** The library reads the proxy variables by other rules. Its federated clients keep a second, private client for the exchange. */
function applyProxySettings(client: AuthClient): void {
  const { stsCredential = client } = client as { readonly stsCredential?: AuthClient };
  // `fetch` follows the settings and ignores the agent, which only keeps the library from making its own.
  for (const { transporter } of [client, stsCredential])
    Object.assign(transporter.defaults, { fetchImplementation: fetchWithReason, agent: () => undefined });
}

const fetchWithReason: typeof fetch = (...request) =>
  fetch(...request).catch((error: Error) => {
    throw error.cause instanceof Error ? new Error(`${error.message}: ${error.cause.message}`) : error;
  });

/** Creates a new client each time, because the caller caches the token and must be able to discard it. */
function createAuthClient(library: Library, file: CredentialsFile): AuthClient & { getAccessToken(): Promise<{ token?: string | null }> } {
  const { JWT, UserRefreshClient, ExternalAccountAuthorizedUserClient, AwsClient, PluggableAuthClient, IdentityPoolClient } = library;
  const transporterOptions = { timeout: CALL_MS_MAX, redirect: 'error' as const };
  const text = (name: string): string => stringField(file, name) ?? '';
  if (file.type === 'service_account') {
    const key = { email: text('client_email'), key: text('private_key'), keyId: text('private_key_id') };
    return withTokenUri(new JWT({ ...key, scopes: [SCOPE], transporterOptions }), file);
  }
  if (file.type === 'authorized_user') {
    const login = { clientId: text('client_id'), clientSecret: text('client_secret'), refreshToken: text('refresh_token') };
    return withTokenUri(new UserRefreshClient({ ...login, transporterOptions }), file);
  }
  const options = { ...file, scopes: [SCOPE], transporterOptions };
  type Options<T extends abstract new (options: never) => unknown> = ConstructorParameters<T>[0];
  if (file.type === 'external_account_authorized_user')
    return new ExternalAccountAuthorizedUserClient(options as unknown as Options<typeof ExternalAccountAuthorizedUserClient>);
  const source = isRecord(file.credential_source) ? file.credential_source : {};
  if (source.environment_id !== undefined) return new AwsClient(options as unknown as Options<typeof AwsClient>);
  if (source.executable !== undefined) return new PluggableAuthClient(options as unknown as Options<typeof PluggableAuthClient>);
  return new IdentityPoolClient(options as unknown as Options<typeof IdentityPoolClient>);
}

/** Redirects the client's requests to the file's `token_uri`. These two clients request nothing but tokens. */
function withTokenUri<T extends AuthClient>(client: T, file: CredentialsFile): T {
  const address = stringField(file, 'token_uri');
  if (address !== null)
    client.transporter.interceptors.request.add({ resolved: async (request) => ({ ...request, url: new URL(address) }) });
  return client;
}

/** cloud.google.com, "Create short-lived credentials for a service account": projects.serviceAccounts.generateAccessToken. */
async function impersonate(library: Library, file: CredentialsFile): Promise<AccessToken> {
  const { token } = await fetchToken(library, file.source_credentials as CredentialsFile);
  const response = await fetch(stringField(file, 'service_account_impersonation_url') ?? '', {
    method: 'POST',
    redirect: 'error',
    signal: AbortSignal.timeout(CALL_MS_MAX),
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ scope: [SCOPE], lifetime: TOKEN_LIFETIME, delegates: file.delegates }),
  });
  const text = await response.text();
  if (isTransientStatus(response.status)) throw Object.assign(new Error(`status ${response.status}`), { status: response.status });
  const { accessToken, expireTime, error } = JSON.parse(text) as {
    readonly accessToken?: string;
    readonly expireTime?: string;
    readonly error?: { readonly message?: string };
  };
  if (accessToken === undefined) throw new Error(error?.message ?? `status ${response.status}`);
  return { token: accessToken, untilMs: expireTime === undefined ? null : Date.parse(expireTime) };
}

/** `invalid_grant` means an expired login, a deleted key or a wrong clock (RFC 6749, 5.2). */
function hintFor(type: unknown, message: string): string {
  if (/iam\.serviceAccounts\.getAccessToken/.test(message))
    return 'grant yourself the Service Account Token Creator role on the service account that you impersonate';
  if (!/invalid_grant|invalid_rapt/.test(message)) return LOGIN_HINT;
  return type === 'service_account'
    ? "check this computer's clock; if it is correct, create a new key for the service account"
    : LOGIN_HINT;
}
