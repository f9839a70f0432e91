// Opens a TCP tunnel through an HTTP proxy (CONNECT, RFC 9110, section 9.3.6).

import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { isIP, type Socket } from 'node:net';
import { type ListenAddress, uriHost } from '../../base/host-port.ts';
import { credentialsOf, untrustedCertificateHint, withoutBrackets } from '../../base/proxy-settings.ts';

/** The only port to which most proxies open tunnels. */
export const HTTPS_PORT = 443;
/** Shorter than the limits of the clients above it, whose errors would not name the proxy. */
const TUNNEL_MS_MAX = 9_000;

const REMEDY_BY_STATUS: Readonly<Record<number, string>> = {
  403: 'ask its administrator to allow this destination, or add the destination to NO_PROXY',
  407: 'put valid credentials into its address, as in http://USER:PASSWORD@HOST:PORT',
};

export class TunnelError extends Error {
  override readonly name = 'ProxyError';
  /** The proxy's HTTP status, or why there is none. */
  readonly outcome: number | 'unreachable' | 'silent';

  constructor(message: string, outcome: TunnelError['outcome']) {
    super(message);
    this.outcome = outcome;
  }
}

/**
 * The clients above retry a dozen times, and that many wrong passwords lock a company account. So a proxy that has never
 * accepted its credentials gets them only once in this time for each destination.
 */
const REJECTION_VALID_MS = 60_000;
const acceptingProxies = new Set<string>();
const rejections = new Map<string, Promise<Socket>>();

function describeFailure({ message, code }: NodeJS.ErrnoException): string {
  if (message.includes('wrong version number')) return 'it does not accept TLS (begin its address in HTTPS_PROXY with http://)';
  return `${message || code} (${untrustedCertificateHint(message) ?? 'check HTTPS_PROXY'})`;
}

/** Rejects with a TunnelError. `signal` and `timeoutMs` apply only until the tunnel is open. */
export function openTunnel(proxy: URL, { host, port }: ListenAddress, signal?: AbortSignal, timeoutMs = TUNNEL_MS_MAX): Promise<Socket> {
  const authority = `${uriHost(withoutBrackets(host))}:${port}`;
  const key = `${proxy.href} ${authority}`;
  if (rejections.has(key)) return rejections.get(key)!;
  const credentials = credentialsOf(proxy);
  const authorization = credentials === null ? {} : { 'proxy-authorization': `Basic ${Buffer.from(credentials).toString('base64')}` };
  // Node.js would verify the proxy's certificate against the Host header, which names the destination.
  const servername = isIP(withoutBrackets(proxy.hostname)) === 0 ? proxy.hostname : '';
  const options = { method: 'CONNECT', path: authority, headers: { host: authority, ...authorization }, agent: false, servername };
  const request = (proxy.protocol === 'https:' ? httpsRequest : httpRequest)(proxy.origin, options);
  const { promise, resolve, reject } = Promise.withResolvers<Socket>();
  const failWith = (reason: string, outcome: TunnelError['outcome']): void => {
    reject(new TunnelError(`the proxy ${proxy.host} did not connect to ${authority}: ${reason}`, outcome));
    request.destroy();
  };
  const giveUp = (): void => failWith('it did not respond in time', request.socket?.connecting === false ? 'silent' : 'unreachable');
  const timer = setTimeout(giveUp, timeoutMs);
  signal?.addEventListener('abort', giveUp);
  request.on('error', (error) => failWith(describeFailure(error), 'unreachable'));
  request.on('connect', ({ statusCode = 0 }, socket, firstBytes) => {
    // The owner of the socket may add its listener only after an error has occurred.
    socket.on('error', () => {});
    if (statusCode >= 200 && statusCode < 300) {
      acceptingProxies.add(proxy.href);
      socket.unshift(firstBytes);
      return resolve(socket.setNoDelay().setKeepAlive(true));
    }
    if (statusCode === 407 && !acceptingProxies.has(proxy.href)) {
      rejections.set(key, promise);
      setTimeout(() => rejections.delete(key), REJECTION_VALID_MS).unref();
    }
    const remedy = REMEDY_BY_STATUS[statusCode];
    failWith(`status ${statusCode}${remedy === undefined ? '' : ` (${remedy})`}`, statusCode);
    socket.destroy();
  });
  request.end();
  return promise.finally(() => {
    clearTimeout(timer);
    signal?.removeEventListener('abort', giveUp);
  });
}
