// A client for OpenStack's services on plain fetch: endpoint lookup, authenticated calls with retries and timeouts, and
// pagination.
//
// Transient failures (throttling, 5xx, network errors, an expired token) are retried with exponential backoff, except
// for calls that create a resource. Nova and Neutron have no client token, so after an ambiguous failure the caller
// must check whether the resource exists (`findOrCreate`). An abort never cancels a call in flight; it takes effect at
// the next backoff.

import { exponentialBackoff } from '../../../node/base/backoff.ts';
import { limitConcurrency } from '../../../node/base/concurrency-limit.ts';
import type { CloudComponents, CloudError } from '../../cloud.ts';
import {
  isAmbiguousOpenStackError,
  type OpenStackApiError,
  openStackError,
  openStackErrorCause,
  parseOpenStackError,
  toOpenStackError,
} from './errors.ts';
import { type CatalogEndpoint, type KeystoneSession, type KeystoneSessions, networkError, type OpenStackResult } from './identity.ts';

export type OpenStackService = 'compute' | 'network' | 'image' | 'identity';

export interface OpenStackCallOptions {
  readonly service: OpenStackService;
  readonly method?: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Path relative to the service's versioned endpoint, with a leading slash. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** Description of the action, for error messages. */
  readonly action: string;
  /** Marks a POST as idempotent. */
  readonly isIdempotent?: boolean;
  /** Checked when the call leaves the queue. If it returns false, the call is skipped and yields an error. */
  readonly isWanted?: () => boolean;
}

export interface FindOrCreateOptions<T> {
  readonly find: () => Promise<OpenStackResult<T | null>>;
  readonly create: () => Promise<OpenStackResult<T>>;
  /** Skips the first lookup, because the caller already did it. */
  readonly isAbsent?: boolean;
  readonly signal?: AbortSignal;
}

export interface OpenStackApi {
  call<T>(init: OpenStackCallOptions): Promise<OpenStackResult<T>>;
  /** Fetches all pages of a list, using limit and marker. `key` names the response field that holds the rows. */
  list<T extends { readonly id?: string }>(init: OpenStackCallOptions, key: string): Promise<OpenStackResult<readonly T[]>>;
  session(): Promise<OpenStackResult<KeystoneSession>>;
  /** Returns the versioned endpoint without a trailing slash. The error lists the available regions. */
  endpoint(service: OpenStackService): Promise<OpenStackResult<string>>;
  /** Creates the resource unless `find` returns it. After an ambiguous failure, looks it up again before retrying. */
  findOrCreate<T>(init: FindOrCreateOptions<T>): Promise<OpenStackResult<T>>;
}

export interface OpenStackApiOptions {
  readonly provider: string;
  readonly region: string;
  readonly sessions: KeystoneSessions;
  readonly interface: string;
  readonly components: CloudComponents;
}

const CONCURRENT_CALLS_MAX = 8;
const ATTEMPTS_MAX = 6;
/**
 * Rate limits usually count per minute, and a large launch can need the allowance of several minutes. Without
 * Retry-After, these attempts last at least 9 minutes for a new server and 95 s for other calls.
 */
const THROTTLED_ATTEMPTS_MAX = { create: 60, other: 14 };
const backoffMs = exponentialBackoff({ firstMs: 1_000, maxMs: 20_000 });
/** A longer Retry-After fails the call. Rackspace's rate limit windows are one minute. */
const RETRY_AFTER_MS_MAX = 90_000;
const CALL_MS_MAX = 60_000;
const PAGE_SIZE = '500';
const PAGES_MAX = 200;

type AttemptResult =
  | { readonly value: unknown }
  | { readonly error: OpenStackApiError; readonly token?: string; readonly isLogin?: boolean }
  | { readonly fatalError: CloudError };

export function createOpenStackApi(init: OpenStackApiOptions): OpenStackApi {
  const { provider, region, sessions, interface: endpointInterface, components } = init;
  const limit = limitConcurrency(CONCURRENT_CALLS_MAX);
  /** Returns the backoff delay, or null if the error is permanent or the attempts are exhausted. */
  const retryDelayMs = (error: OpenStackApiError, attempt: number, isRetrySafe: boolean, isCreate = false): number | null => {
    const pauseMs = error.retryAfterMs ?? backoffMs(attempt, components.random());
    if (openStackErrorCause(error) !== 'throttled')
      return attempt < ATTEMPTS_MAX && isAmbiguousOpenStackError(error) && isRetrySafe ? pauseMs : null;
    return attempt < THROTTLED_ATTEMPTS_MAX[isCreate ? 'create' : 'other'] && pauseMs <= RETRY_AFTER_MS_MAX ? pauseMs : null;
  };
  const call = async <T>(options: OpenStackCallOptions): Promise<OpenStackResult<T>> => {
    for (let attempt = 1; ; attempt++) {
      const outcome = await limit(() => attemptCall(init, options));
      if ('value' in outcome) return { ok: true, value: outcome.value as T };
      if ('fatalError' in outcome) return { ok: false, error: outcome.fatalError };
      const { error, token = '', isLogin = false } = outcome;
      const isStaleToken = openStackErrorCause(error) === 'credentials' && token !== '' && attempt === 1;
      if (isStaleToken) sessions.invalidate(token);
      const cloudError = toOpenStackError(provider, isLogin ? 'log in' : options.action, error);
      const isRetrySafe = isLogin || options.method !== 'POST' || options.isIdempotent === true;
      // Only server creation waits that long, because it can be canceled (`isWanted`), whereas teardown has a deadline.
      const pauseMs = isStaleToken ? 0 : retryDelayMs(error, attempt, isRetrySafe, options.isWanted !== undefined);
      if (pauseMs === null)
        return { ok: false, error: cloudError, isAmbiguous: isAmbiguousOpenStackError(error) && !isLogin, reason: error.reason };
      if (!isStaleToken) await components.sleep(pauseMs);
    }
  };
  const session = async (): Promise<OpenStackResult<KeystoneSession>> => {
    for (let attempt = 1; ; attempt++) {
      const outcome = await sessions.get();
      if ('session' in outcome) return { ok: true, value: outcome.session };
      const pauseMs = retryDelayMs(outcome.error, attempt, true);
      if (pauseMs === null) return { ok: false, error: toOpenStackError(provider, 'log in', outcome.error) };
      await components.sleep(pauseMs);
    }
  };
  return {
    call,
    session,
    list: (options, key) => listPages(provider, call, options, key),
    findOrCreate: (options) => findOrCreate(components, options),
    async endpoint(service) {
      const sessionResult = await session();
      if (!sessionResult.ok) return sessionResult;
      const url = endpointUrlOf(sessionResult.value.endpoints, service, region, endpointInterface);
      return url === null
        ? { ok: false, error: noEndpointError(provider, region, service, sessionResult.value.endpoints) }
        : { ok: true, value: url };
    },
  };
}

/** Returns null once the resource is gone, also if it did not exist. */
export async function deleteResource(api: OpenStackApi, service: OpenStackService, path: string, name: string): Promise<CloudError | null> {
  const result = await api.call({ service, method: 'DELETE', path, action: `delete ${name}` });
  return result.ok || result.error.cause === 'not-found' ? null : result.error;
}

async function attemptCall(
  { provider, region, sessions, interface: endpointInterface }: OpenStackApiOptions,
  options: OpenStackCallOptions,
): Promise<AttemptResult> {
  const { service, method = 'GET', path, query, body, action, isWanted } = options;
  if (isWanted?.() === false) return { fatalError: openStackError(provider, 'vendor', `${action}: canceled`) };
  const login = await sessions.get();
  if ('error' in login) return { error: login.error, isLogin: true };
  const { token, endpoints } = login.session;
  const base = service === 'identity' ? sessions.login.url : endpointUrlOf(endpoints, service, region, endpointInterface);
  if (base === null) return { fatalError: noEndpointError(provider, region, service, endpoints) };
  const search = new URLSearchParams(query).toString();
  const headers = { ...options.headers, 'x-auth-token': token, accept: 'application/json' };
  const content =
    body === undefined ? { headers } : { headers: { ...headers, 'content-type': 'application/json' }, body: JSON.stringify(body) };
  try {
    const signal = AbortSignal.timeout(CALL_MS_MAX);
    const response = await fetch(`${base}${path}${search === '' ? '' : `?${search}`}`, { method, redirect: 'error', signal, ...content });
    const text = await response.text();
    if (!response.ok) return { error: parseOpenStackError(response.status, text, response.headers.get('retry-after')), token };
    return { value: text === '' ? null : (JSON.parse(text) as unknown) };
  } catch (error) {
    return { error: networkError(error as Error) };
  }
}

async function listPages<T extends { readonly id?: string }>(
  provider: string,
  call: OpenStackApi['call'],
  options: OpenStackCallOptions,
  key: string,
): Promise<OpenStackResult<readonly T[]>> {
  const rows: T[] = [];
  let marker = '';
  for (let page = 0; page < PAGES_MAX; page++) {
    const query = { ...options.query, limit: PAGE_SIZE, ...(marker === '' ? {} : { marker }) };
    const response = await call<Readonly<Record<string, unknown>>>({ ...options, query });
    if (!response.ok) return response;
    const pageRows = (response.value[key] ?? []) as T[];
    rows.push(...pageRows);
    // Glance returns `next`; Nova and Neutron return KEY_links. A page may have fewer rows than requested.
    const links = (response.value[`${key}_links`] ?? []) as ReadonlyArray<{ readonly rel?: string }>;
    const hasNextPage = response.value.next !== undefined || links.some(({ rel }) => rel === 'next');
    marker = pageRows.at(-1)?.id ?? '';
    if (marker === '' || !hasNextPage) return { ok: true, value: rows };
  }
  return { ok: false, error: openStackError(provider, 'vendor', `${options.action}: more than ${PAGES_MAX} pages`) };
}

async function findOrCreate<T>(
  components: CloudComponents,
  { find, create, isAbsent = false, signal }: FindOrCreateOptions<T>,
): Promise<OpenStackResult<T>> {
  const found = isAbsent ? null : await find();
  if (found?.ok === false) return found;
  if (found !== null && found.value !== null) return { ok: true, value: found.value };
  for (let attempt = 1; ; attempt++) {
    const created = await create();
    if (created.ok || created.isAmbiguous !== true || attempt >= ATTEMPTS_MAX) return created;
    await components.sleep(backoffMs(attempt, components.random()));
    // Look up even after an abort, so that a created resource is not leaked.
    const existing = await find();
    if (!existing.ok || existing.value !== null) return existing.ok ? { ok: true, value: existing.value as T } : created;
    if (signal?.aborted) return created;
  }
}

/** Catalogs list endpoints with or without a version. Regions are compared case-insensitively, because users write both dfw and DFW. */
function endpointUrlOf(
  endpoints: readonly CatalogEndpoint[],
  service: OpenStackService,
  region: string,
  endpointInterface: string,
): string | null {
  const matching = endpoints.filter(
    (each) => each.type === service && each.region.toLowerCase() === region.toLowerCase() && each.interface === endpointInterface,
  );
  const [endpoint] = matching;
  if (endpoint === undefined || !/^https?:\/\//.test(endpoint.url)) return null;
  const url = endpoint.url.replace(/\/+$/, '');
  if (service === 'compute') return /\/v2(\.\d+)?(\/|$)/.test(url) ? url : `${url}/v2.1`;
  return `${url.replace(/\/v\d+(\.\d+)?$/, '')}${service === 'network' ? '/v2.0' : '/v2'}`;
}

function noEndpointError(provider: string, region: string, service: OpenStackService, endpoints: readonly CatalogEndpoint[]): CloudError {
  const regions = [...new Set(endpoints.filter(({ type }) => type === service).map((each) => each.region))]
    .filter((each) => each !== '')
    .sort();
  const hint = regions.length === 0 ? `the catalog of this project has no ${service} service` : `it is available in ${regions.join(', ')}`;
  return openStackError(provider, 'not-found', `no ${service} service in region '${region}'`, hint);
}
