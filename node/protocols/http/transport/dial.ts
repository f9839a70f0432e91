// Opens connections: plain TCP, TLS, or through a proxy's CONNECT tunnel (RFC 9110, 9.3.6). Each attempt calls back
// exactly once, with a socket that is ready for requests or with an error.

import { connect as connectPlainly, isIP, type Socket } from 'node:net';
import { connect as connectSafely, type TLSSocket } from 'node:tls';
import type { ImpairedLink } from '../../../api/impaired-link.ts';
import { connectByName } from '../../dns/connect-by-name.ts';
import type { Resolver } from '../../dns/resolver.ts';
import { socketPoller } from '../../tcp/direct-socket.ts';
import { connectImpaired } from '../../tcp/impaired-socket.ts';
import { DirectTlsSocket } from '../../tls/direct-tls-socket.ts';
import { nativeContextOf } from '../../tls/native-context.ts';
import type { SocketReader } from '../socket-reader.ts';
import type { ConnectionRoute } from './connection-route.ts';
import type { ConnectionSettings, ForwardProxy } from './connection-settings.ts';
import { reportHandshake } from './tls-handshakes.ts';

export interface DialInit {
  readonly link: ConnectionSettings;
  readonly resolver: Resolver;
  /** The origin to connect to: http(s)://host[:port]. */
  readonly origin: string;
  /** ALPN protocols to offer, in order of preference. */
  readonly protocols: readonly string[];
  /** TLS session of this endpoint's previous connection to the origin, for session resumption as in a browser. */
  readonly session: Buffer | undefined;
  readonly timeoutMs: number;
  /** Reads TLS data into the shared buffer. If omitted, the socket emits ordinary 'data' events. */
  readonly reader?: SocketReader;
  /** Learns which server the attempt goes to. */
  readonly route?: ConnectionRoute | undefined;
  readonly tcpLink?: ImpairedLink | undefined;
}

export type DialCallback = (error: (Error & { code?: string }) | null, socket: Socket | null) => void;

class DialError extends Error {
  readonly code: string;
  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}

/** Returns a function that aborts the attempt or closes its socket. */
export function dial(init: DialInit, callback: DialCallback): () => void {
  const { link: settings, resolver, origin, timeoutMs, tcpLink, route } = init;
  const { hostname, port, protocol } = new URL(origin);
  const isSecure = protocol === 'https:';
  const host = hostname.replace(/^\[|\]$/g, '');
  const address = { host, port: Number(port || (isSecure ? 443 : 80)) };
  const impaired = tcpLink && settings.proxy === null ? connectImpaired(tcpLink, address) : undefined;
  let currentSocket: Socket | null = null;
  const timeoutError = (): Error => pendingLookupError(init, origin) ?? new DialError('ETIMEDOUT', `no connection within ${timeoutMs} ms`);
  const timer = setTimeout(() => currentSocket?.destroy(timeoutError()), timeoutMs);
  const finish: DialCallback = (error, socket) => {
    clearTimeout(timer);
    callback(error, socket);
  };
  const startTls = (socket: Socket | null): void => {
    const tlsSocket = (socket === null && connectDirectTls(init, address)) || connectNodeTls(init, address, socket);
    currentSocket = tlsSocket;
    // A TLS socket has neither the event nor the address of an impaired socket that it wraps.
    const tcpSocket = impaired ?? tlsSocket;
    tcpSocket.once('connect', () => route?.onTlsStart(tcpSocket, resolver.nowMs()));
    whenReady(tlsSocket, 'secureConnect', finish);
  };
  const onTunnel: DialCallback = (error, socket) =>
    error !== null || socket === null || !isSecure ? finish(error, socket) : startTls(socket);
  if (settings.proxy !== null) {
    currentSocket = openTunnel(settings.proxy, init, `${hostname}:${address.port}`, onTunnel);
  } else if (isSecure) startTls(impaired ?? null);
  else {
    currentSocket = impaired ?? connectByName(resolver, address, connectPlainly, route);
    whenReady(currentSocket, 'connect', finish);
  }
  return () => void currentSocket?.destroy();
}

type Address = { readonly host: string; readonly port: number };

/** Returns null if the connection needs node:tls. */
function connectDirectTls({ link, resolver, protocols, session, reader, route }: DialInit, address: Address): Socket | null {
  if (reader === undefined || reader.isLimited) return null;
  const poller = socketPoller();
  const context = poller && nativeContextOf(link.secureContext);
  if (poller === null || context === null) return null;
  const { serverName, isVerified, resumesSessions, onHandshake } = link;
  return new DirectTlsSocket({
    poller,
    resolver,
    host: address.host,
    port: address.port,
    observer: route,
    tls: { context, host: address.host, serverName, isVerified, protocols, session },
    emitsSessions: resumesSessions,
    onPlaintext: reader.receiver(),
    onHandshake,
  }) as unknown as Socket;
}

/** `socket` is the tunnel or the impaired connection to use, if any. */
function connectNodeTls(init: DialInit, address: Address, socket: Socket | null): Socket {
  const { link: settings, resolver, protocols, session, reader, route } = init;
  const { host } = address;
  const options = {
    ...tlsOptionsFor(settings, host),
    ALPNProtocols: [...protocols],
    ...(session === undefined || !settings.resumesSessions ? {} : { session }),
    // Node supports `onread` here, but its types do not. It has no effect when an existing socket is passed.
    ...(reader === undefined || socket !== null ? {} : { onread: reader.options() }),
  };
  const tlsSocket =
    socket === null
      ? connectByName(resolver, address, (to) => connectSafely({ ...to, ...options }), route)
      : connectSafely({ socket, host, ...options });
  reportHandshake(settings, tlsSocket);
  // A TLS 1.2 session arrives during the handshake, and Node keeps it for later listeners only if there already is one.
  if (settings.resumesSessions && reader !== undefined) tlsSocket.on('session', () => {});
  return tlsSocket;
}

type Route = Pick<DialInit, 'link' | 'resolver'>;

/** Behind a proxy, the only name that the client resolves is the proxy's. */
const resolvedHost = ({ proxy }: ConnectionSettings, origin: string): string => proxy?.hostname ?? /\/\/([^:/]*)/.exec(origin)?.[1] ?? '';

/** Returns how much of the time since `sinceMs` a new connection to the origin has waited for a name lookup. */
export const lookupWaitMs = ({ link, resolver }: Route, origin: string, sinceMs: number): number =>
  resolver.waitedMs(resolvedHost(link, origin), sinceMs);

/** Returns the error for a connection to the origin that times out now, if it is still waiting for a name lookup. */
export const pendingLookupError = ({ link, resolver }: Route, origin: string): Error | null =>
  resolver.pendingError(resolvedHost(link, origin));

/** Returns the TLS options for connecting to a target. */
export const tlsOptionsFor = (settings: Pick<ConnectionSettings, 'isVerified' | 'secureContext' | 'serverName'>, host: string) => ({
  servername: settings.serverName ?? (isIP(host) === 0 ? host : ''),
  secureContext: settings.secureContext,
  rejectUnauthorized: settings.isVerified,
});

function whenReady(socket: Socket, event: 'connect' | 'secureConnect', callback: DialCallback): void {
  const onError = (error: Error): void => callback(error, null);
  const onClose = (): void => onError(new DialError('ECONNRESET', 'closed while connecting'));
  socket.once('error', onError);
  socket.once('close', onClose);
  socket.once(event, () => {
    socket.off('error', onError);
    socket.off('close', onClose);
    socket.setNoDelay(true);
    callback(null, socket);
  });
  // An error is followed by 'close', which must not trigger a second callback.
  socket.once('error', () => socket.off('close', onClose));
}

const HEAD_BYTES_MAX = 16 * 1024;

/** `target` is host:port. Destroy the returned socket to abort. */
function openTunnel(proxy: ForwardProxy, { link: settings, resolver, tcpLink }: DialInit, target: string, callback: DialCallback): Socket {
  const { hostname: host, port, isSecure, authorization } = proxy;
  const tcpSocket = tcpLink ? connectImpaired(tcpLink, { host, port }) : connectByName(resolver, { host, port }, connectPlainly);
  const socket: Socket | TLSSocket = isSecure
    ? connectSafely({
        host,
        socket: tcpSocket,
        servername: isIP(host) === 0 ? host : '',
        secureContext: settings.secureContext,
        rejectUnauthorized: settings.isVerified,
      })
    : tcpSocket;
  whenReady(socket, isSecure ? 'secureConnect' : 'connect', (error) => {
    if (error !== null) return callback(new DialError(error.code ?? '', `the proxy ${host}:${port}: ${error.message}`), null);
    const authorizationLine = authorization === undefined ? '' : `proxy-authorization: ${authorization}\r\n`;
    socket.write(`CONNECT ${target} HTTP/1.1\r\nhost: ${target}\r\n${authorizationLine}\r\n`);
    readTunnelResponse(socket, target, callback);
  });
  return socket;
}

function readTunnelResponse(socket: Socket, target: string, callback: DialCallback): void {
  let head = Buffer.alloc(0);
  const end = (error: Error | null): void => {
    socket.off('data', onData);
    socket.off('error', end);
    socket.off('close', onClose);
    if (error !== null) socket.destroy();
    callback(error, error === null ? socket : null);
  };
  const failTunnel = (reason: string): void => end(new DialError('QUILT_PROXY', `the proxy did not connect to ${target}: ${reason}`));
  const onClose = (): void => failTunnel('it closed the connection');
  const onData = (bytes: Buffer): void => {
    head = Buffer.concat([head, bytes]);
    const at = head.indexOf('\r\n\r\n');
    if (at < 0) return head.length > HEAD_BYTES_MAX ? failTunnel('its response header is too long') : undefined;
    const line = head.toString('latin1', 0, head.indexOf('\r\n'));
    if (!/^HTTP\/1\.[01] 2\d\d\b/.test(line)) return failTunnel(line.slice(0, 100));
    // No data follows the header, because the client sends first in TLS, HTTP and WebSocket.
    end(null);
  };
  socket.on('data', onData);
  socket.once('error', end);
  socket.once('close', onClose);
}
