// Provides access tokens for Google's APIs, searching in the order of "How Application Default Credentials works": the
// file in GOOGLE_APPLICATION_CREDENTIALS, the file from `gcloud auth application-default login`, and finally the
// metadata server. A token is cached until a minute before it expires, and concurrent callers share one exchange.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fail, ok, type Result } from '../../../node/base/errors.ts';
import type { CloudComponents } from '../../cloud.ts';
import { fetchFailureOf } from '../../cloud.ts';
import { type AccessToken, GCE_UNREACHABLE, isTransientStatus, openCredentialsFile } from './credentials-file.ts';

/** A token that expires within this time is not used for another call. */
const EXPIRY_MARGIN_MS = 60_000;
/** Short, because the metadata server does not respond outside Google Cloud. */
const METADATA_MS_MAX = 3_000;
const METADATA_HEADERS = { 'Metadata-Flavor': 'Google' };

export interface TokenSource {
  /** Project of the credentials, or null if they name none. */
  readonly project: string | null;
  /** Fails with the problems of credentials-file.ts. */
  token(): Promise<Result<string>>;
  /** Discards a token that the API rejected, so that the next call gets a new one. */
  invalidate(token: string): void;
}

/** Fails with QUILT_GCE_CREDENTIALS. */
export async function createTokenSource(components: CloudComponents): Promise<Result<TokenSource>> {
  const path = findCredentialsFile(components.environment);
  if (path === null) return createMetadataTokenSource(components);
  const login = await openCredentialsFile(path);
  return login.ok ? ok(createCachingTokenSource(login.value.project, login.value.exchange, components)) : login;
}

/** gcloud stores its credentials in ~/.config/gcloud, or in %APPDATA%\gcloud on Windows. */
function findCredentialsFile(environment: CloudComponents['environment']): string | null {
  const configuredPath = environment('GOOGLE_APPLICATION_CREDENTIALS') ?? '';
  if (configuredPath !== '') return configuredPath;
  const folderFromVariable = (name: string, ...segments: readonly string[]): string[] => {
    const base = environment(name) ?? '';
    return base === '' ? [] : [join(base, ...segments)];
  };
  const [folder] = [
    ...folderFromVariable('CLOUDSDK_CONFIG'),
    ...folderFromVariable('APPDATA', 'gcloud'),
    ...folderFromVariable('HOME', '.config', 'gcloud'),
  ];
  const login = folder === undefined ? null : join(folder, 'application_default_credentials.json');
  return login !== null && existsSync(login) ? login : null;
}

async function createMetadataTokenSource(components: CloudComponents): Promise<Result<TokenSource>> {
  const host = components.environment('GCE_METADATA_HOST') ?? 'metadata.google.internal';
  const request = async <T>(path: string, read: (response: Response) => Promise<T>): Promise<Result<T>> => {
    const url = `http://${host}/computeMetadata/v1/${path}`;
    try {
      const signal = AbortSignal.timeout(METADATA_MS_MAX);
      const response = await fetch(url, { headers: METADATA_HEADERS, redirect: 'error', signal });
      // Other servers, such as a captive portal, do not send this header.
      if (response.headers.get('metadata-flavor') !== METADATA_HEADERS['Metadata-Flavor'])
        return noCredentialsFailure(`${host} is not a Google metadata server`);
      if (response.ok) return ok(await read(response));
      return noCredentialsFailure(`${host} returned status ${response.status} for ${path}`, isTransientStatus(response.status));
    } catch (error) {
      return noCredentialsFailure(`${host}: ${fetchFailureOf(error as Error)}`, true);
    }
  };
  const project = await request('project/project-id', (response) => response.text());
  // There may be no metadata server at all, so this failure is not transient.
  if (!project.ok) return fail(...project.problems.map((problem) => ({ ...problem, code: 'QUILT_GCE_CREDENTIALS' as const })));
  const exchange = (): Promise<Result<AccessToken>> =>
    request('instance/service-accounts/default/token', async (response) => {
      const { access_token: token, expires_in: lifetimeS } = (await response.json()) as { access_token: string; expires_in: number };
      return { token, untilMs: components.wallNowMs() + lifetimeS * 1000 };
    });
  return ok(createCachingTokenSource(project.value.trim(), exchange, components));
}

const noCredentialsFailure = (message: string, isTransient = false) =>
  fail({
    code: isTransient ? GCE_UNREACHABLE : 'QUILT_GCE_CREDENTIALS',
    message: `found no credentials file and no metadata server: ${message}`,
    hint: 'run `gcloud auth application-default login`, set GOOGLE_APPLICATION_CREDENTIALS to a credentials or key file, or run on a GCE instance that has a service account',
  });

function createCachingTokenSource(
  project: string | null,
  exchange: () => Promise<Result<AccessToken>>,
  { wallNowMs }: CloudComponents,
): TokenSource {
  let cachedToken: AccessToken | null = null;
  let pending: Promise<Result<string>> | null = null;
  const request = async (): Promise<Result<string>> => {
    const response = await exchange();
    if (!response.ok) return response;
    cachedToken = response.value;
    return ok(cachedToken.token);
  };
  return {
    project,
    async token() {
      if (cachedToken !== null && (cachedToken.untilMs ?? Number.POSITIVE_INFINITY) - EXPIRY_MARGIN_MS > wallNowMs())
        return ok(cachedToken.token);
      pending ??= request().finally(() => {
        pending = null;
      });
      return pending;
    },
    invalidate(token) {
      if (cachedToken?.token === token) cachedToken = null;
    },
  };
}
