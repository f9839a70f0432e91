// Recognizes the sessions of SockJS and of Socket.IO's long polling in a recording. Their requests cannot be replayed,
// because a session's address works only once. All requests to one service become one socket with that service's URL.

import { parseJson } from '../../base/json-path.ts';
import { bodyTextOf, type HarEntry, isSocket, responseOf } from './har-entry.ts';
import { headerValueOf } from './headers.ts';
import type { RecordedHeader, RecordedMessage, RecordedSocket } from './recording.ts';
import { withoutParameters } from './urls.ts';

const SOCKJS_SERVICE = /^(.+)\/(info|iframe[\w.-]*\.html)$/;
const SOCKJS_SESSION = /^(.+)\/([^/.]+\/[^/.]+)\/(websocket|xhr|xhr_streaming|xhr_send|eventsource|htmlfile|jsonp|jsonp_send)$/;
/** The transports for old browsers become the one that loads a server in the same way. */
const SOCKJS_TRANSPORTS: Readonly<Record<string, string>> = {
  websocket: 'websocket',
  xhr_streaming: 'xhr-streaming',
  eventsource: 'xhr-streaming',
  htmlfile: 'xhr-streaming',
  xhr: 'xhr-polling',
  jsonp: 'xhr-polling',
};
/** These headers describe one request, and not the session. */
const REQUEST_HEADERS = /^(accept|content-type|referer|origin|host)$/i;

interface SessionRequest {
  readonly entry: HarEntry;
  readonly protocol: NonNullable<RecordedSocket['protocol']>;
  /** The service's HTTP URL without a query. */
  readonly service: string;
  /** Null for a request that precedes a session. */
  readonly session: string | null;
  readonly transport: string | undefined;
  readonly messages: readonly RecordedMessage[];
  /** False if an ordinary application could also have made this request. */
  readonly isDistinctive: boolean;
}

const pathUrlOf = ({ url }: HarEntry): string => url.replace(/\?.*/s, '').replace(/^ws/i, 'http');

/** Returns what a request carried in either direction. The recording of a stream does not say when each part arrived. */
function payloadsOf(entry: HarEntry, body: string, isPoll: boolean): readonly RecordedMessage[] {
  if (isSocket(entry)) return entry.messages;
  if (body !== '') return [{ isSent: true, text: body, atMs: entry.startMs }];
  return isPoll ? [{ isSent: false, text: responseOf(entry).text, atMs: entry.endMs }] : [];
}

const unpack = (payloads: readonly RecordedMessage[], split: (text: string) => unknown): RecordedMessage[] =>
  payloads.flatMap((payload) => [split(payload.text)].flat().flatMap((text) => (typeof text === 'string' ? { ...payload, text } : [])));

function sockJsRequestOf(entry: HarEntry): SessionRequest | null {
  const [, service, session = '', route = ''] = SOCKJS_SESSION.exec(pathUrlOf(entry)) ?? [];
  if (service === undefined) {
    const base = SOCKJS_SERVICE.exec(pathUrlOf(entry))?.[1];
    if (base === undefined) return null;
    const isDistinctive = entry.content.text.includes('"cookie_needed"') || /\/info\?(.*&)?t=\d{13}$/.test(entry.url);
    return { entry, protocol: 'sockjs', service: base, session: null, transport: undefined, messages: [], isDistinctive };
  }
  const body = route === 'jsonp_send' ? (new URLSearchParams(bodyTextOf(entry)).get('d') ?? '') : bodyTextOf(entry);
  const messages = unpack(payloadsOf(entry, body, route === 'xhr'), (text) => parseJson(text.replace(/^a/, '')));
  const isDistinctive = isSocket(entry)
    ? entry.messages.find(({ isSent }) => !isSent)?.text === 'o'
    : /^\d{3}\/.{8}/.test(session) && route.startsWith('xhr');
  return { entry, protocol: 'sockjs', service, session, transport: SOCKJS_TRANSPORTS[route], messages, isDistinctive };
}

function engineIoRequestOf(entry: HarEntry): SessionRequest | null {
  const query = URL.parse(entry.url)?.searchParams;
  if (query?.get('EIO') !== '4') return null;
  return {
    entry,
    protocol: 'socket.io',
    service: pathUrlOf(entry),
    session: query.get('sid'),
    transport: isSocket(entry) ? 'websocket' : 'polling',
    messages: unpack(payloadsOf(entry, bodyTextOf(entry), true), (text) => text.split('\x1e').filter(Boolean)),
    isDistinctive: query.get('transport') === 'polling',
  };
}

/** `entries` must be sorted by start time. */
export function collapseSessions(entries: readonly HarEntry[]): HarEntry[] {
  const candidates = entries
    .filter(({ method }) => method !== 'OPTIONS')
    .flatMap((entry) => engineIoRequestOf(entry) ?? sockJsRequestOf(entry) ?? []);
  const services = [...Map.groupBy(candidates, ({ service }) => service).values()].filter(
    (requests) => requests.some(({ isDistinctive }) => isDistinctive) && requests.some(({ transport }) => transport !== undefined),
  );
  const replaced = new Set(services.flat().map(({ entry }) => entry));
  const others = entries.filter((entry) => !replaced.has(entry));
  const sessionCookies = new Set([...replaced].flatMap(({ setCookies }) => setCookies));
  for (const cookie of others.flatMap(({ setCookies }) => setCookies)) sessionCookies.delete(cookie);
  // A load balancer's cookie would otherwise look like that of an earlier login, and pin all users to one server.
  return [...others, ...services.map(socketOf)]
    .map((entry) => ({ ...entry, headers: withoutCookies(entry.headers, sessionCookies) }))
    .sort((left, right) => left.startMs - right.startMs);
}

function withoutCookies(headers: readonly RecordedHeader[], cookies: ReadonlySet<string>): RecordedHeader[] {
  return headers.flatMap(([name, value]): RecordedHeader[] => {
    if (name.toLowerCase() !== 'cookie') return [[name, value]];
    const kept = value.split(/;\s*/).filter((cookie) => !cookies.has(cookie));
    return kept.length === 0 ? [] : [[name, kept.join('; ')]];
  });
}

function replacementNotes(requests: readonly SessionRequest[]): string[] {
  return requests.flatMap(({ entry, transport }) => {
    const recorded = /\/(eventsource|htmlfile|jsonp)$/.exec(pathUrlOf(entry))?.[1];
    return recorded === undefined ? [] : `not imported: the SockJS transport ${recorded}; ${transport} takes its place`;
  });
}

/** The last session that sent anything stands for the service, because earlier ones failed or preceded a login. */
function socketOf(requests: readonly SessionRequest[]): HarEntry {
  const ofSessions = requests.filter(({ session, transport }) => session !== null || transport !== undefined);
  const last = ofSessions.findLast(({ messages }) => messages.some(({ isSent }) => isSent)) ?? ofSessions.at(-1)!;
  const own = ofSessions.filter(({ session }) => session === last.session);
  const { entry, protocol, service } = own.find((request) => !isSocket(request.entry)) ?? last;
  // Messages use the WebSocket only after the upgrade, although it opens earlier.
  const messagesOf = (isUpgraded: boolean) => own.flatMap((request) => (isSocket(request.entry) === isUpgraded ? request.messages : []));
  const messages = [...messagesOf(false).sort((left, right) => left.atMs - right.atMs), ...messagesOf(true)];
  const transports = [...new Set(requests.flatMap(({ transport }) => transport ?? []))];
  // A browser omits Origin from a GET to the page's own origin.
  const origin = own.map((request) => headerValueOf(request.entry.headers, 'origin')).find(Boolean);
  const headers = entry.headers.filter(([name]) => !REQUEST_HEADERS.test(name));
  const url = service + entry.url.replace(/^[^?]*/, '');
  return {
    ...entry,
    kind: 'websocket',
    isPage: false,
    url: protocol === 'sockjs' ? withoutParameters(url, /^(t=\d{13}$|c=_jp\.)/) : url,
    headers: origin === undefined ? headers : [...headers, ['origin', origin]],
    protocol,
    // By default, SockJS begins with WebSocket and falls back by itself.
    transports: protocol === 'sockjs' && transports[0] === 'websocket' ? undefined : transports,
    notes: protocol === 'sockjs' ? replacementNotes(own) : [],
    messages,
  };
}
