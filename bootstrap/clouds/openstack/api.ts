// A client for OpenStack's services on plain fetch: endpoint lookup, authenticated calls with retries and timeouts, and
// pagination.
//
// Transient failures (throttling, 5xx, network errors, an expired token) are retried with exponential backoff, except
// for calls that create a resource. Nova and Neutron have no client token, so after an ambiguous failure the caller
// must check whether the resource exists (`findOrCreate`). An abort never cancels a call in flight; it takes effect at
// the next backoff.

import { retryWaits } from '../../../node/base/retry.ts';
import { takeTurns } from '../../../node/base/turns.ts';
import type { CloudComponents, Refusal } from '../../cloud.ts';
import { type Answer, type Endpoint, networkError, refusedLogin, type Session, type Sessions } from './identity.ts';
import { causeOf, errorIn, isUnclear, refusal, refusalOf, type VendorError } from './refusals.ts';

export type Service = 'compute' | 'network' | 'image' | 'identity';

export interface CallInit {
  readonly service: Service;
  readonly method?: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Path relative to the service's versioned endpoint, with a leading slash. */
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  /** Description of the action, for error messages. */
  readonly doing: string;
  /** Marks a POST as idempotent. */
  readonly isRepeatable?: boolean;
  /** Checked when the call leaves the queue. If it returns false, the call is skipped and yields an error. */
  readonly isWanted?: () => boolean;
}

export interface LookOrMake<T> {
  readonly look: () => Promise<Answer<T | null>>;
  readonly make: () => Promise<Answer<T>>;
  /** Skips the first lookup, because the caller already did it. */
  readonly isAbsent?: boolean;
  readonly signal?: AbortSignal;
}

export interface Api {
  readonly vendor: string;
  readonly region: string;
  call<T>(init: CallInit): Promise<Answer<T>>;
  /** Fetches all pages of a list, using limit and marker. `key` names the response field that holds the rows. */
  list<T extends { readonly id?: string }>(init: CallInit, key: string): Promise<Answer<readonly T[]>>;
  session(): Promise<Answer<Session>>;
  /** Returns the versioned endpoint without a trailing slash. The error lists the available regions. */
  endpoint(service: Service): Promise<Answer<string>>;
  /** Creates the resource unless `find` returns it. After an ambiguous failure, looks it up again before retrying. */
  lookOrMake<T>(init: LookOrMake<T>): Promise<Answer<T>>;
}

export interface ApiInit {
  readonly vendor: string;
  readonly region: string;
  readonly sessions: Sessions;
  readonly interface: string;
  readonly components: CloudComponents;
}

const CALLS_AT_ONCE = 8;
const TRIES_MAX = 6;
/**
 * Rate limits usually count per minute, and a large launch can need the allowance of several minutes. Without
 * Retry-After, these attempts last at least 9 minutes for a new server and 95 s for other calls.
 */
const THROTTLED_TRIES_MAX = { create: 60, other: 14 };
const waitMs = retryWaits({ firstMs: 1_000, maxMs: 20_000 });
/** A longer Retry-After fails the call. Rackspace's rate limit windows are one minute. */
const RETRY_AFTER_MS_MAX = 90_000;
const CALL_MS_MAX = 60_000;
const PAGE_ROWS = '500';
const PAGES_MAX = 200;

type Tried =
  | { readonly value: unknown }
  | { readonly error: VendorError; readonly token?: string; readonly isLogin?: boolean }
  | { readonly refusal: Refusal };

export function createApi(init: ApiInit): Api {
  const { vendor, region, sessions, interface: face, components } = init;
  const turn = takeTurns(CALLS_AT_ONCE);
  /** Returns the backoff delay, or null if the error is permanent or the attempts are exhausted. */
  const pauseAfter = (error: VendorError, tries: number, mayRepeat: boolean, isCreate = false): number | null => {
    const pauseMs = error.retryAfterMs ?? waitMs(tries, components.random());
    if (causeOf(error) !== 'throttled') return tries < TRIES_MAX && isUnclear(error) && mayRepeat ? pauseMs : null;
    return tries < THROTTLED_TRIES_MAX[isCreate ? 'create' : 'other'] && pauseMs <= RETRY_AFTER_MS_MAX ? pauseMs : null;
  };
  const call = async <T>(ask: CallInit): Promise<Answer<T>> => {
    for (let tries = 1; ; tries++) {
      const done = await turn(() => once(init, ask));
      if ('value' in done) return { ok: true, value: done.value as T };
      if ('refusal' in done) return { ok: false, refusal: done.refusal };
      const { error, token = '', isLogin = false } = done;
      const isOldToken = causeOf(error) === 'credentials' && token !== '' && tries === 1;
      if (isOldToken) sessions.forget(token);
      const refused = isLogin ? refusedLogin(vendor, error) : refusalOf(vendor, ask.doing, error);
      const failed = { ok: false as const, refusal: refused, isUnclear: isUnclear(error) && !isLogin, status: error.status };
      const mayRepeat = isLogin || ask.method !== 'POST' || ask.isRepeatable === true;
      // Only server creation waits that long, because it can be canceled (`isWanted`), whereas teardown has a deadline.
      const pauseMs = isOldToken ? 0 : pauseAfter(error, tries, mayRepeat, ask.isWanted !== undefined);
      if (pauseMs === null) return failed;
      if (!isOldToken) await components.sleep(pauseMs);
    }
  };
  const session = async (): Promise<Answer<Session>> => {
    for (let tries = 1; ; tries++) {
      const done = await sessions.get();
      if ('session' in done) return { ok: true, value: done.session };
      const pauseMs = pauseAfter(done.error, tries, true);
      if (pauseMs === null) return { ok: false, refusal: refusedLogin(vendor, done.error) };
      await components.sleep(pauseMs);
    }
  };
  return {
    vendor,
    region,
    call,
    session,
    list: (ask, key) => listPages(vendor, call, ask, key),
    lookOrMake: (ask) => lookOrMake(components, ask),
    async endpoint(service) {
      const open = await session();
      if (!open.ok) return open;
      const url = urlOf(open.value.endpoints, service, region, face);
      return url === null ? { ok: false, refusal: noEndpoint(vendor, region, service, open.value.endpoints) } : { ok: true, value: url };
    },
  };
}

async function once({ vendor, region, sessions, interface: face }: ApiInit, ask: CallInit): Promise<Tried> {
  const { service, method = 'GET', path, query, body, doing, isWanted } = ask;
  if (isWanted?.() === false) return { refusal: refusal(vendor, 'vendor', `${doing}: canceled`) };
  const login = await sessions.get();
  if ('error' in login) return { error: login.error, isLogin: true };
  const { token, endpoints } = login.session;
  const base = service === 'identity' ? sessions.login.url : urlOf(endpoints, service, region, face);
  if (base === null) return { refusal: noEndpoint(vendor, region, service, endpoints) };
  const search = new URLSearchParams(query).toString();
  const headers = { 'x-auth-token': token, accept: 'application/json' };
  const content =
    body === undefined ? { headers } : { headers: { ...headers, 'content-type': 'application/json' }, body: JSON.stringify(body) };
  try {
    const signal = AbortSignal.timeout(CALL_MS_MAX);
    const answer = await fetch(`${base}${path}${search === '' ? '' : `?${search}`}`, { method, redirect: 'error', signal, ...content });
    const text = await answer.text();
    if (!answer.ok) return { error: errorIn(answer.status, text, answer.headers.get('retry-after')), token };
    return { value: text === '' ? null : (JSON.parse(text) as unknown) };
  } catch (error) {
    return { error: networkError(error as Error) };
  }
}

async function listPages<T extends { readonly id?: string }>(
  vendor: string,
  call: Api['call'],
  ask: CallInit,
  key: string,
): Promise<Answer<readonly T[]>> {
  const rows: T[] = [];
  let marker = '';
  for (let page = 0; page < PAGES_MAX; page++) {
    const query = { ...ask.query, limit: PAGE_ROWS, ...(marker === '' ? {} : { marker }) };
    const answer = await call<Readonly<Record<string, unknown>>>({ ...ask, query });
    if (!answer.ok) return answer;
    const got = (answer.value[key] ?? []) as T[];
    rows.push(...got);
    // Glance returns `next`; Nova and Neutron return KEY_links. A page may have fewer rows than requested.
    const links = (answer.value[`${key}_links`] ?? []) as ReadonlyArray<{ readonly rel?: string }>;
    const isMore = answer.value.next !== undefined || links.some(({ rel }) => rel === 'next');
    marker = got.at(-1)?.id ?? '';
    if (marker === '' || !isMore) return { ok: true, value: rows };
  }
  return { ok: false, refusal: refusal(vendor, 'vendor', `${ask.doing}: more than ${PAGES_MAX} pages`) };
}

async function lookOrMake<T>(components: CloudComponents, { look, make, isAbsent = false, signal }: LookOrMake<T>): Promise<Answer<T>> {
  const found = isAbsent ? null : await look();
  if (found?.ok === false) return found;
  if (found !== null && found.value !== null) return { ok: true, value: found.value };
  for (let tries = 1; ; tries++) {
    const made = await make();
    if (made.ok || made.isUnclear !== true || tries >= TRIES_MAX) return made;
    await components.sleep(waitMs(tries, components.random()));
    // Look up even after an abort, so that a created resource is not leaked.
    const there = await look();
    if (!there.ok || there.value !== null) return there.ok ? { ok: true, value: there.value as T } : made;
    if (signal?.aborted) return made;
  }
}

/** Catalogs list endpoints with or without a version. Regions are compared case-insensitively, because users write both dfw and DFW. */
function urlOf(endpoints: readonly Endpoint[], service: Service, region: string, face: string): string | null {
  const here = endpoints.filter(
    (each) => each.type === service && each.region.toLowerCase() === region.toLowerCase() && each.interface === face,
  );
  const [endpoint] = here;
  if (endpoint === undefined || !/^https?:\/\//.test(endpoint.url)) return null;
  const url = endpoint.url.replace(/\/+$/, '');
  if (service === 'compute') return /\/v2(\.\d+)?(\/|$)/.test(url) ? url : `${url}/v2.1`;
  return `${url.replace(/\/v\d+(\.\d+)?$/, '')}${service === 'network' ? '/v2.0' : '/v2'}`;
}

function noEndpoint(vendor: string, region: string, service: Service, endpoints: readonly Endpoint[]): Refusal {
  const regions = [...new Set(endpoints.filter(({ type }) => type === service).map((each) => each.region))]
    .filter((each) => each !== '')
    .sort();
  const hint = regions.length === 0 ? `the catalog of this project has no ${service} service` : `it is available in ${regions.join(', ')}`;
  return refusal(vendor, 'not-found', `no ${service} service in region '${region}'`, hint);
}
