// Converts the WebSocket connections of a recording to separate groups. Each endpoint makes the requests that provide
// what the connection needs (a token, a room URL), connects, and sends the recorded opening messages. A connection that
// is authorized by a cookie or depends on a redirect would need the whole journey first, and is not imported.

import { bodyKeys } from './body.ts';
import { meaningfulHeaders } from './headers.ts';
import type { RecordedRequest, RecordedSocket } from './recording.ts';
import type { ImportedStep } from './steps.ts';
import { splitRecordedUrl, urlText } from './urls.ts';
import type { ValueCorrelator } from './value-correlator.ts';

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
  const protocol = /[?&]EIO=\d/.test(socket.url) ? 'socket.io' : protocols.includes('graphql-transport-ws') ? 'graphql-ws' : undefined;
  const headers = meaningfulHeaders({ ...socket, method: 'POST' }, undefined)
    .filter(([name]) => !IGNORED_HEADERS.test(name))
    .map(([name, value]) => {
      const target = targets.get(splitRecordedUrl(value).origin);
      return [name, name === 'origin' && target !== undefined ? `\${targets.${target}}` : values.writeHeader(name, value)];
    });
  const openingMessages = socket.openingMessages.flatMap((text) => openingMessageOf(text, protocol, values));
  const behavior: ImportedStep = {
    url: addressOf(socket.url, protocol, values),
    ...(protocol === undefined ? {} : { protocol }),
    ...(protocols.length === 0 || protocol !== undefined ? {} : { subprotocols: protocols }),
    ...(headers.length === 0 ? {} : { headers: Object.fromEntries(headers) }),
    ...(openingMessages.length === 0 ? {} : { onOpen: openingMessages }),
  };
  const before = setupRequestsFor(behavior, journey);
  const isByCookie = before?.length === 0 && headerOf(socket, 'cookie') !== undefined;
  if (before === null || isByCookie) return null;
  return before.length === 0 ? behavior : { before, ...behavior };
}

const headerOf = ({ headers }: RecordedSocket, headerName: string): string | undefined =>
  headers.find(([name]) => name.toLowerCase() === headerName)?.[1];

function addressOf(url: string, protocol: string | undefined, values: ValueCorrelator): string {
  const link = values.captured(url, { in: 'path', name: '' });
  if (link !== undefined) return link;
  // Remove Socket.IO's own query parameters: the client adds them again, and a session ID cannot be reused.
  const own = protocol === 'socket.io' ? url.replace(/([?&])(?:EIO|transport|sid|t)=[^&]*(?=&|$)/g, '$1').replace(/&+/g, '&') : url;
  const plain = own.replace('?&', '?').replace(/[?&]$/, '');
  return urlText(plain.replace(/^ws/i, 'http'), values, ({ origin }) => values.literal(origin.replace(/^http/, 'ws')));
}

function openingMessageOf(text: string, protocol: string | undefined, values: ValueCorrelator): Readonly<Record<string, unknown>>[] {
  // Of the Socket.IO packets, only the connect packet with credentials (40) and events (42) belong to the application.
  if (protocol === 'socket.io' && !/^4[02][{["]/.test(text)) return [];
  const isEvent = protocol === 'socket.io' && text.startsWith('42');
  return [bodyKeys({ text: isEvent ? text.slice(2) : text }, 'application/json', values)];
}

const capturedNamesOf = (value: unknown): string[] =>
  [...JSON.stringify(value, (_, each) => (typeof each === 'bigint' ? '' : each)).matchAll(/\$\{captured\.(\w+)/g)].map(
    ([, name = '']) => name,
  );

/**
 * Returns the requests that capture the referenced values, including their own dependencies. Returns null if there are
 * too many or they cannot run on their own.
 */
function setupRequestsFor(behavior: ImportedStep, { values, requests, steps, baseUrl }: ImportedJourney): ImportedStep[] | null {
  const owners = new Map(requests.flatMap((_, index) => Object.keys(values.capturesOf(index) ?? {}).map((name) => [name, index] as const)));
  const needed = new Map<number, Set<string>>();
  const pending = capturedNamesOf(behavior);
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
  if (order.length > BEFORE_REQUESTS_MAX || order.some((index) => requests[index]?.isFollowed === true)) return null;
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
      captures: Object.fromEntries(own),
    };
  });
}
