// Selects the requests that a socket's endpoint makes before it connects: the login, those that provide its cookies and
// captures, those that create or join the objects that it names, and whatever these need in turn.

import { cookiesOf, splitCookie } from './har-cookies.ts';
import type { RecordedRequest } from './recording.ts';
import type { ImportedSocket } from './sockets.ts';
import { type ImportedStep, stepText } from './steps.ts';
import type { Captures, Sender } from './value-origins.ts';

/** The endpoint type's limit on `before` requests. */
const BEFORE_REQUESTS_MAX = 200;
const IGNORED_HEADERS = /^accept-(encoding|language)$/;

export interface WrittenRequest {
  readonly request: RecordedRequest;
  readonly action: Sender['action'];
  readonly step: ImportedStep;
  readonly captures: Captures;
}

const placeholdersOf = (value: unknown): string[] => stepText(value).match(/(?<=(?<!\$)\$\{)(captured|values|cookie)\.[\w.-]+/g) ?? [];

const cookiePlaceholders = (cookies: readonly string[] = []): string[] => cookies.map((cookie) => `cookie.${splitCookie(cookie)[0]}`);

/** Returns a function that adds `before` to a socket. `baseUrl` is the prefix of relative URLs. */
export function createSocketSetup(journey: readonly WrittenRequest[], baseUrl: string): (socket: ImportedSocket) => ImportedSocket {
  const requests = journey.map((written, index) => ({ ...written, index }));
  /** The first request that provides each placeholder, or that creates an object with it. */
  const providers = new Map<string, (typeof requests)[number]>();
  for (const written of requests) {
    const { request, action, step, captures } = written;
    const created = action === 'change' ? placeholdersOf(step).filter((name) => name.startsWith('values.')) : [];
    for (const name of [...captures.keys().map((each) => `captured.${each}`), ...cookiePlaceholders(request.setCookies), ...created])
      if (!providers.has(name)) providers.set(name, written);
  }
  const logins = requests.filter(({ action }) => action === 'login');
  const posts = requests
    .filter(({ request }) => request.method === 'POST')
    .flatMap((written) => placeholdersOf(String(written.step.url).split('?', 1)).map((name) => ({ name, written })));
  const postsByObject = Map.groupBy(posts, ({ name }) => name);

  return (imported) => {
    const { socket, behavior } = imported;
    const isEarlier = ({ request }: WrittenRequest): boolean => !((request.startMs ?? 0) > socket.startMs);
    const cookies = cookiePlaceholders(cookiesOf(socket).filter((cookie) => !socket.pageCookies?.includes(cookie)));
    const names = new Set([...placeholdersOf(behavior), ...cookies]);
    const needed = new Set<(typeof requests)[number]>();
    const include = (written: (typeof requests)[number]): void => {
      if (needed.has(written) || needed.size > BEFORE_REQUESTS_MAX) return;
      needed.add(written);
      const used = placeholdersOf([written.step, ...written.captures.values()]);
      for (const name of [...used, ...cookiePlaceholders(written.request.cookies)]) names.add(name);
    };
    const joins = [...names].flatMap((name) => postsByObject.get(name) ?? []).map(({ written }) => written);
    // A login may authorize an earlier cookie instead of setting one, and some recordings lack the handshake's cookies.
    const loginsNeeded = logins.filter(({ request }) => cookies.length > 0 || request.cookies?.length || request.setCookies?.length);
    for (const written of [...joins, ...loginsNeeded].filter(isEarlier)) include(written);
    // The loop also visits the names that it adds.
    for (const name of names) {
      const provider = providers.get(name);
      if (provider !== undefined && (!name.startsWith('values.') || isEarlier(provider))) include(provider);
    }
    const omit = (reason: string): ImportedSocket => ({
      socket,
      behavior: null,
      notes: [`not imported: WebSocket ${socket.url.replace(/\?.*/s, '')}, because ${reason}`],
    });
    if (needed.size > BEFORE_REQUESTS_MAX) return omit(`it depends on more than ${BEFORE_REQUESTS_MAX} requests; make a shorter recording`);
    if (cookies.length > 0 && ![...names].some((name) => providers.has(name)))
      return omit('no recorded response sets its cookies; record again, starting with the login');
    const before = [...needed].sort((left, right) => left.index - right.index).map((written) => setupStepOf(written, names, baseUrl));
    return before.length === 0 ? imported : { ...imported, behavior: { before, ...behavior } };
  };
}

function setupStepOf({ step, captures }: WrittenRequest, placeholders: ReadonlySet<string>, baseUrl: string): ImportedStep {
  const { name, method = 'GET', url, headers = {}, ...rest } = step;
  const used = [...captures].filter(([capture]) => placeholders.has(`captured.${capture}`));
  const fields = Object.entries(headers as object).filter(([field]) => !IGNORED_HEADERS.test(field));
  return {
    ...(name === undefined ? {} : { name }),
    method,
    url: String(url).startsWith('/') ? baseUrl + String(url) : url,
    ...(fields.length === 0 ? {} : { headers: Object.fromEntries(fields) }),
    ...rest,
    ...('endsAt' in rest || 'redirects' in rest ? {} : { redirected: false }),
    ...(used.length === 0 ? {} : { captures: Object.fromEntries(used) }),
  };
}
