// Converts the WebSocket connections of a recording to separate groups. Each endpoint makes the requests that provide
// what the connection needs (a token, a cookie, a room URL), connects, and sends the recorded opening messages. A
// connection is not imported if it depends on the target of a redirect, or on a cookie from before the recording.

import { TRACKING_COOKIES } from './har-cookies.ts';
import { meaningfulHeaders } from './headers.ts';
import type { RecordedRequest, RecordedSocket } from './recording.ts';
import { openingKeys } from './socket-messages.ts';
import type { ImportedStep } from './steps.ts';
import { splitRecordedUrl, urlText, withoutParameters } from './urls.ts';
import type { ValueCorrelator } from './value-correlator.ts';
import { flowNode } from './yaml-text.ts';

/** Headers that the setup requests and the handshake do not need. */
const IGNORED_HEADERS = /^(accept-(encoding|language)|sec-websocket-.*|cookie)$/;
/** The endpoint type's limit on `before` requests. */
const BEFORE_REQUESTS_MAX = 10;

export interface ImportedJourney {
  readonly values: ValueCorrelator;
  readonly requests: readonly RecordedRequest[];
  /** The scenario steps of the requests, with all their keys. */
  readonly steps: readonly ImportedStep[];
  /** Target names by origin. */
  readonly targets: ReadonlyMap<string, string>;
  /** Prefix for relative URLs. */
  readonly baseUrl: string;
}

/** Returns the behavior of a group that holds this connection, or null if it cannot be set up with a few requests. */
export function socketBehavior(socket: RecordedSocket, journey: ImportedJourney): ImportedStep | null {
  const { values, targets } = journey;
  const protocols = (headerOf(socket, 'sec-websocket-protocol') ?? '').split(/\s*,\s*/).filter((name) => name !== '');
  const protocol = socket.protocol ?? protocolOf(socket.url, protocols);
  const headers = meaningfulHeaders({ ...socket, method: 'POST' }, undefined)
    .filter(([name]) => !IGNORED_HEADERS.test(name))
    .map(([name, value]) => {
      const target = targets.get(splitRecordedUrl(value).origin);
      return [name, name === 'origin' && target !== undefined ? `\${targets.${target}}` : values.writeHeader(name, value)];
    });
  const opening = openingKeys(socket.openingMessages, protocol, values);
  const behavior: ImportedStep = {
    url: addressOf(socket, protocol, journey),
    ...(protocol === undefined ? {} : { protocol }),
    ...(socket.transports === undefined ? {} : { transports: flowNode(socket.transports) }),
    ...(protocols.length === 0 || protocol !== undefined ? {} : { subprotocols: protocols }),
    ...(headers.length === 0 ? {} : { headers: Object.fromEntries(headers) }),
    ...opening,
  };
  const cookies = cookiesOf(socket);
  const before = setupRequestsFor(behavior, journey, cookieSources(cookies, journey)) ?? setupRequestsFor(behavior, journey, []);
  const isByCookie = before?.length === 0 && cookies.length > 0;
  if (before === null || isByCookie) return null;
  return before.length === 0 ? behavior : { before, ...behavior };
}

const cookiesOf = (socket: RecordedSocket): string[] =>
  (headerOf(socket, 'cookie')?.split(/;\s*/) ?? []).filter((cookie) => !TRACKING_COOKIES.test(cookie));

/** Whether the socket can be imported from a recording that has no other requests. */
export const isSelfContained = (socket: RecordedSocket): boolean => cookiesOf(socket).length === 0;

const headerOf = ({ headers }: RecordedSocket, headerName: string): string | undefined =>
  headers.find(([name]) => name.toLowerCase() === headerName)?.[1];

function protocolOf(url: string, subprotocols: readonly string[]): string | undefined {
  if (/[?&]EIO=\d/.test(url)) return 'socket.io';
  return subprotocols.includes('graphql-transport-ws') ? 'graphql-ws' : undefined;
}

function addressOf(socket: RecordedSocket, protocol: string | undefined, { values, targets }: ImportedJourney): string {
  const { url } = socket;
  const link = values.captured(url, { in: 'path', name: '' });
  if (link !== undefined) return link;
  // Remove Socket.IO's own query parameters: the client adds them again, and a session ID cannot be reused.
  const own = protocol === 'socket.io' ? withoutParameters(url, /^(EIO|transport|sid|t|b64)=/) : url;
  return urlText(own.replace(/^ws/i, 'http'), values, ({ origin }) => {
    if (socket.protocol === undefined) return values.literal(origin.replace(/^http/, 'ws'));
    return targets.has(origin) ? `\${targets.${targets.get(origin)}}` : values.literal(origin);
  });
}

/**
 * Returns the requests that set these cookies, or none if one has no such request. It includes the login, which may
 * authorize an earlier cookie instead of setting a new one.
 */
function cookieSources(cookies: readonly string[], { requests, steps }: ImportedJourney): number[] {
  const setters = cookies.map((cookie) => requests.findIndex(({ setCookies }) => setCookies?.includes(cookie)));
  if (setters.length === 0 || setters.includes(-1)) return [];
  const login = steps.findIndex((step) => /\$\{vars\.\w*(pass|pwd)/i.test(sourceOf(step)));
  return login < 0 ? setters : [...setters, login];
}

const sourceOf = (value: unknown): string => JSON.stringify(value, (_, each) => (typeof each === 'bigint' ? '' : each));

const capturedNamesOf = (value: unknown): string[] => [...sourceOf(value).matchAll(/\$\{captured\.(\w+)/g)].map(([, name = '']) => name);

/**
 * Returns the `required` requests and those that capture the referenced values, including their own dependencies. Returns
 * null if there are too many or they cannot run on their own.
 */
function setupRequestsFor(
  behavior: ImportedStep,
  { values, requests, steps, baseUrl }: ImportedJourney,
  required: readonly number[],
): ImportedStep[] | null {
  const owners = new Map(requests.flatMap((_, index) => Object.keys(values.capturesOf(index) ?? {}).map((name) => [name, index] as const)));
  const needed = new Map(required.map((index) => [index, new Set<string>()]));
  const pending = capturedNamesOf([behavior, ...required.map((index) => steps[index])]);
  for (let name = pending.pop(); name !== undefined; name = pending.pop()) {
    const owner = owners.get(name);
    if (owner === undefined) return null;
    const names = needed.get(owner);
    names?.add(name);
    if (names !== undefined) continue;
    needed.set(owner, new Set([name]));
    pending.push(...capturedNamesOf(steps[owner]));
  }
  const order = [...needed.keys()].sort((one, other) => one - other);
  const capturesAfterRedirect = [...needed].some(([index, names]) => names.size > 0 && requests[index]?.isFollowed === true);
  if (order.length > BEFORE_REQUESTS_MAX || capturesAfterRedirect) return null;
  return order.map((index) => {
    const { name, method = 'GET', url, headers = {}, ...step } = steps[index] as ImportedStep;
    const own = Object.entries(values.capturesOf(index) ?? {}).filter(([name]) => needed.get(index)?.has(name));
    const absoluteUrl = String(url).startsWith('/') ? baseUrl + String(url) : url;
    const fields = Object.entries(headers as object).filter(([field]) => !IGNORED_HEADERS.test(field));
    return {
      ...(name === undefined ? {} : { name }),
      method,
      url: absoluteUrl,
      ...(fields.length === 0 ? {} : { headers: Object.fromEntries(fields) }),
      ...step,
      ...(own.length === 0 ? {} : { captures: Object.fromEntries(own) }),
    };
  });
}
