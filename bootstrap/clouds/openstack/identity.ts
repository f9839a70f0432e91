// Authenticates and fetches the service catalog, from Keystone v3 (password or application credential,
// docs.openstack.org/api-ref/identity/v3) or from Rackspace's v2.0 API with an API key. A token is cached until it is
// about to expire or is rejected, and concurrent calls share one login. profiles.ts selects the credentials. A v2.0
// catalog is converted to the v3 form.

import { isDeepStrictEqual } from 'node:util';
import type { CloudComponents, CloudResult } from '../../cloud.ts';
import { type OpenStackApiError, parseOpenStackError } from './errors.ts';

export interface CatalogEndpoint {
  readonly type: string;
  readonly region: string;
  readonly interface: string;
  readonly url: string;
}

export interface KeystoneSession {
  readonly token: string;
  readonly userId: string;
  readonly projectId: string;
  /** Expiry as Unix time in ms. */
  readonly expiresWallMs: number;
  readonly endpoints: readonly CatalogEndpoint[];
}

export interface KeystoneLogin {
  readonly form: 'v3' | 'rackspace-v2';
  /** Versioned URL without a trailing slash. */
  readonly url: string;
  readonly body: unknown;
  /** Whether the login may create application credentials. A user may; an application credential may not, and Rackspace's v2.0 has none. */
  readonly canDelegate: boolean;
}

/** `isAmbiguous` means that the failed call may have been executed, and `reason` is the type of its error. */
export type OpenStackResult<T> = CloudResult<T> & { readonly isAmbiguous?: boolean; readonly reason?: string };

type LoginOutcome = { readonly session: KeystoneSession } | { readonly error: OpenStackApiError };

export interface KeystoneSessions {
  readonly login: KeystoneLogin;
  get(): Promise<LoginOutcome>;
  /** Discards a token that the API rejected. */
  invalidate(token: string): void;
}

/** A token that expires while a call is in flight would cost a retry. */
const EXPIRY_MARGIN_MS = 60_000;
const LOGIN_MS_MAX = 30_000;

/** `readLogin` reads the credentials again, because the operator may replace them during a run. */
export function createKeystoneSessions(
  login: KeystoneLogin,
  { wallNowMs }: Pick<CloudComponents, 'wallNowMs'>,
  readLogin: () => KeystoneLogin | null,
): KeystoneSessions {
  const logInAgain = createRenewingLogin(login, readLogin, createCautiousLogin(wallNowMs));
  let current: KeystoneSession | null = null;
  let pending: ReturnType<KeystoneSessions['get']> | null = null;
  return {
    login,
    async get() {
      if (current !== null && current.expiresWallMs - EXPIRY_MARGIN_MS > wallNowMs()) return { session: current };
      pending ??= logInAgain().finally(() => {
        pending = null;
      });
      const outcome = await pending;
      if ('session' in outcome) current = outcome.session;
      return outcome;
    },
    invalidate(token) {
      if (current?.token === token) current = null;
    },
  };
}

/** Keystone responds with 404 for a deleted application credential. */
const REJECTED_STATUSES: readonly (number | null)[] = [401, 404];

/** Directories commonly lock an account after five or six wrong passwords, and a teardown waits ten minutes for a new one. */
const REJECTIONS_BEFORE_PAUSE = 2;
const REJECTED_PAUSE_MS = 5 * 60_000;

/** Repeats the last rejection instead of sending the same credentials again and again. */
function createCautiousLogin(wallNowMs: () => number): typeof logIn {
  const rejections = new Map<string, { readonly count: number; readonly atMs: number; readonly error: OpenStackApiError }>();
  return async (login) => {
    const key = JSON.stringify(login.body);
    const last = rejections.get(key);
    const isPaused = last !== undefined && last.count >= REJECTIONS_BEFORE_PAUSE && wallNowMs() < last.atMs + REJECTED_PAUSE_MS;
    if (isPaused) return { error: last.error };
    const outcome = await logIn(login);
    if ('session' in outcome) rejections.delete(key);
    else if (outcome.error.status === 401) rejections.set(key, { count: (last?.count ?? 0) + 1, atMs: wallNowMs(), error: outcome.error });
    return outcome;
  };
}

function createRenewingLogin(
  firstLogin: KeystoneLogin,
  readLogin: () => KeystoneLogin | null,
  tryLogin: typeof logIn,
): KeystoneSessions['get'] {
  let login = firstLogin;
  let projectId: string | undefined;
  return async () => {
    const outcome = await tryLogin(login);
    if ('session' in outcome) projectId = outcome.session.projectId;
    if ('session' in outcome || !REJECTED_STATUSES.includes(outcome.error.status)) return outcome;
    const renewed = readLogin();
    if (renewed?.url !== login.url || isDeepStrictEqual(renewed, login)) return outcome;
    const renewedOutcome = await tryLogin(renewed);
    if ('error' in renewedOutcome) return renewedOutcome;
    projectId ??= renewedOutcome.session.projectId;
    // Another project would list no instances of the run, which would look like a complete teardown.
    if (renewedOutcome.session.projectId !== projectId) return outcome;
    login = renewed;
    return renewedOutcome;
  };
}

async function logIn({ form, url, body }: KeystoneLogin): Promise<LoginOutcome> {
  try {
    const response = await fetch(form === 'v3' ? `${url}/auth/tokens` : `${url}/tokens`, {
      method: 'POST',
      redirect: 'error',
      signal: AbortSignal.timeout(LOGIN_MS_MAX),
      body: JSON.stringify(body),
      headers: { 'content-type': 'application/json', accept: 'application/json' },
    });
    const text = await response.text();
    if (!response.ok) return { error: parseOpenStackError(response.status, text, response.headers.get('retry-after')) };
    const session = form === 'v3' ? parseV3Session(response.headers.get('x-subject-token') ?? '', text) : parseV2Session(text);
    if (session.token === '' || Number.isNaN(session.expiresWallMs))
      return { error: malformedResponse('the identity service returned no token') };
    return { session: session };
  } catch (error) {
    return { error: networkError(error as Error) };
  }
}

const malformedResponse = (message: string): OpenStackApiError => ({ status: 500, reason: '', message, retryAfterMs: null });

/** Converts a fetch error. Also handles a malformed response body. */
export function networkError({ message, cause, name }: Error): OpenStackApiError {
  if (name === 'SyntaxError' || (name === 'TypeError' && cause === undefined))
    return malformedResponse(`cannot parse the response: ${message}`);
  return {
    status: null,
    reason: 'network',
    message: cause instanceof Error ? cause.message || String(cause) : message,
    retryAfterMs: null,
  };
}

interface TokenV3 {
  readonly token?: {
    readonly expires_at?: string;
    readonly user?: { readonly id?: string };
    readonly project?: { readonly id?: string };
    readonly catalog?: ReadonlyArray<{
      readonly type?: string;
      readonly endpoints?: ReadonlyArray<{ readonly region?: string; readonly interface?: string; readonly url?: string }>;
    }>;
  };
}

function parseV3Session(token: string, text: string): KeystoneSession {
  const { expires_at = '', user, project, catalog = [] } = (JSON.parse(text) as TokenV3).token ?? {};
  const endpoints = catalog.flatMap(({ type = '', endpoints: serviceEndpoints = [] }) =>
    serviceEndpoints.map(({ region = '', interface: access = '', url = '' }) => ({ type, region, interface: access, url })),
  );
  return { token, userId: user?.id ?? '', projectId: project?.id ?? '', expiresWallMs: Date.parse(expires_at), endpoints };
}

interface AccessV2 {
  readonly access?: {
    readonly token?: { readonly id?: string; readonly expires?: string; readonly tenant?: { readonly id?: string } };
    readonly user?: { readonly id?: string };
    readonly serviceCatalog?: ReadonlyArray<{
      readonly type?: string;
      readonly endpoints?: ReadonlyArray<{ readonly region?: string; readonly publicURL?: string; readonly internalURL?: string }>;
    }>;
  };
}

/** The catalog also lists Rackspace's first-generation servers, with the same type but no region. */
function parseV2Session(text: string): KeystoneSession {
  const { token, user, serviceCatalog = [] } = (JSON.parse(text) as AccessV2).access ?? {};
  const endpoints = serviceCatalog.flatMap(({ type = '', endpoints: serviceEndpoints = [] }) =>
    serviceEndpoints.flatMap(({ region = '', publicURL = '', internalURL = '' }) => [
      { type, region, interface: 'public', url: publicURL },
      { type, region, interface: 'internal', url: internalURL },
    ]),
  );
  const expiresWallMs = Date.parse(token?.expires ?? '');
  return { token: token?.id ?? '', userId: user?.id ?? '', projectId: token?.tenant?.id ?? '', expiresWallMs, endpoints };
}
