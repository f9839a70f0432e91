// Implements `user.websocket`: checks the arguments and the target allowlist, and opens a socket with the user's cookies.

import { spellingsOf } from '../../../protocols/http/header-spellings.ts';
import { requestHeaders } from '../../../protocols/http/trace.ts';
import { connectionSettingsOf, settingsFor } from '../../../protocols/http/transport/connection-settings.ts';
import { connectorFor } from '../../../protocols/websocket/connect.ts';
import { createWebsocketSeries, websocketMetrics } from '../../../protocols/websocket/metrics.ts';
import { transportsSchema } from '../../../protocols/websocket/options.ts';
import { socketIoUrl } from '../../../protocols/websocket/protocols.ts';
import { transportConnectorFor } from '../../../protocols/websocket/transports/connector.ts';
import { createTransportHttp } from '../../../protocols/websocket/transports/group.ts';
import {
  selectTransports,
  type TransportSelection,
  transportsOf,
  transportsProblem,
} from '../../../protocols/websocket/transports/selection.ts';
import type { ScriptGroup } from '../group.ts';
import { createHttpService } from '../http/service.ts';
import { durationMs, type ScriptSession } from '../session.ts';
import { ScriptSocket, type UserSockets } from './socket.ts';
import type { Socket, SocketOptions } from './types.ts';

/** The metrics of the `websocket` type that a script's sockets record. */
export const socketMetrics = websocketMetrics.filter(({ name }) =>
  /^ws_(connect|session|step|errors|fallbacks|upgrades|interrupted|msgs_(sent|received|dropped))/.test(name),
);

const MESSAGE_BYTES_MAX = 16 * 1024 * 1024;
/** More are a sign that each iteration opens a socket and none closes it. */
const OPEN_SOCKETS_MAX = 100;

const createSocketService = ({ context }: ScriptGroup) => ({
  series: createWebsocketSeries(context.recorder),
  link: connectionSettingsOf(context, context.options),
  users: new WeakMap<ScriptSession, UserSockets>(),
});

function createTransportService(group: ScriptGroup) {
  const { clock, admitTarget } = group.context;
  return createTransportHttp({ clock, admitTarget, link: group.service(createSocketService).link });
}

/** Returns null for a plain WebSocket. */
function selectionOf({ sockjs, socketIo, subprotocols = [], transports }: SocketOptions): TransportSelection | null {
  if (sockjs && (socketIo || subprotocols.length > 0)) throw new TypeError('sockjs cannot be combined with socketIo or subprotocols');
  if (transports !== undefined && !transportsSchema.safeParse(transports).success)
    throw new TypeError("transports is a list such as ['xhr-polling'], or whole weights such as { websocket: 9, 'xhr-polling': 1 }");
  const options = { protocol: sockjs ? 'sockjs' : socketIo ? 'socket.io' : undefined, transports };
  const problem = transportsProblem(options);
  if (problem !== null) throw new TypeError(problem);
  return selectTransports(options);
}

const optionalMs = (duration: number | string | undefined): number | undefined =>
  duration === undefined ? undefined : durationMs(duration);

/** As in a browser, an http(s) URL means ws(s). */
function socketUrlOf(text: string): string {
  const url = URL.parse(text.replace(/^http/i, 'ws'));
  if (url !== null && /^wss?:$/.test(url.protocol)) return url.href;
  throw new TypeError(`not a WebSocket URL: ${text}; use ws://host:port/path, or a path together with the option baseUrl`);
}

export async function openSocket(session: ScriptSession, address: string | URL, options: SocketOptions = {}): Promise<Socket> {
  if (!session.isActive) return session.refuse();
  const { clock, wallNowMs, trace, options: behavior } = session.group.context;
  const { series, link, users } = session.group.service(createSocketService);
  const { socketIo = false, subprotocols = [], compression = false } = options;
  const timeoutMs = durationMs(options.timeout ?? behavior.timeout);
  const selection = selectionOf(options);
  const http = session.group.service(createHttpService);
  const plainUrl = socketUrlOf(http.urlFor(session.context, String(address)));
  const url = socketIo === false ? plainUrl : socketIoUrl(plainUrl);
  session.admit(url);
  const user = users.get(session) ?? { count: 0 };
  users.set(session, user);
  if (user.count >= OPEN_SOCKETS_MAX)
    throw new TypeError(`the user has ${user.count} open sockets; close each one, or keep it in user.state`);
  const defaults = requestHeaders(http.fieldsFor(session.context)).filter(([name]) => name !== 'connection');
  const named = [...defaults, ...Object.entries(options.headers ?? {})];
  const headers = [...new Map(named.map(([name, value]) => [name.toLowerCase(), String(value)]))].flat();
  const kind = compression ? 'ws' : 'prompt';
  const timeouts = {
    connectTimeout: timeoutMs,
    transportTimeout: optionalMs(options.transportTimeout),
    heartbeatTimeout: optionalMs(options.heartbeatTimeout),
  };
  const settings = { options: { ...timeouts, messageBytesMax: MESSAGE_BYTES_MAX, compression }, link, subprotocols, clock, trace };
  const withTransports = () => ({ ...settings, http: session.group.service(createTransportService), wallNowMs, series });
  const connect = selection === null ? connectorFor(kind, settings) : transportConnectorFor(selection.protocol, kind, withTransports());
  const { cookies, context } = session;
  const transports = selection === null ? undefined : transportsOf(selection, context.endpointIndex);
  const socket = new ScriptSocket({ session, series, user, options, timeoutMs, url, route: { link, clock } });
  const spellings = spellingsOf(Object.keys(options.headers ?? {}), link.spellings);
  const userLink = settingsFor(spellings === link.spellings ? link : { ...link, spellings }, context);
  await socket.open((listener) =>
    connect({ url, headers, cookies, transports, link: userLink, network: context, history: socket.history }, listener),
  );
  return socket.facade;
}
