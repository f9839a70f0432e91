// Connects to nodes where a proxy is configured. Either route may be the only one that works: a company may block direct
// connections, and its proxy may refuse private addresses or anything but TLS. So the likelier route gets a head start,
// and the route on which a peer has answered stays the first choice for that peer.

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Connector, Route } from '../../api/outbound.ts';
import type { ListenAddress } from '../../base/host-port.ts';
import { type ProxySettings, tunnelProxyFor } from '../../base/proxy-settings.ts';
import { HTTPS_PORT, openTunnel } from './tunnel.ts';

const HEAD_START_MS = 1_500;
const DIRECT_MS_MAX = 15_000;
/** A firewall that drops direct connections delays each retry through the proxy by this time. It allows for one lost SYN. */
const DIRECT_FALLBACK_MS_MAX = 2_000;

const otherThan = (route: Route): Route => (route === 'proxy' ? 'direct' : 'proxy');

async function connectDirectly({ host, port }: ListenAddress, signal: AbortSignal, timeoutMs = DIRECT_MS_MAX): Promise<Socket> {
  const socket = connect({ host, port, noDelay: true, keepAlive: true }).on('error', () => {});
  const timer = setTimeout(() => socket.destroy(new Error('the connection timed out')), timeoutMs);
  try {
    await once(socket, 'connect', { signal });
    return socket;
  } catch (error) {
    socket.destroy();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

export const directConnector: Connector = (destination, signal, use) => connectDirectly(destination, signal).then(use);

async function race(proxy: URL, destination: ListenAddress, firstRoute: Route, signal: AbortSignal) {
  const decided = new AbortController();
  const stopSignal = AbortSignal.any([signal, decided.signal]);
  const attempt = async (route: Route): Promise<{ route: Route; socket: Socket }> => {
    stopSignal.throwIfAborted();
    const directMsMax = firstRoute === 'direct' ? DIRECT_MS_MAX : DIRECT_FALLBACK_MS_MAX;
    const socket = await (route === 'proxy'
      ? openTunnel(proxy, destination, stopSignal)
      : connectDirectly(destination, stopSignal, directMsMax));
    if (decided.signal.aborted) socket.destroy();
    decided.abort();
    return { route, socket };
  };
  const first = attempt(firstRoute);
  const headStart = new Promise((resolve) => {
    setTimeout(resolve, HEAD_START_MS).unref();
    first.catch(resolve);
  });
  return Promise.any([first, headStart.then(() => attempt(otherThan(firstRoute)))]).catch(({ errors }: AggregateError) => {
    const [proxyError, directError] = firstRoute === 'proxy' ? errors : errors.toReversed();
    const message = `${proxyError.message}; without the proxy: ${directError.message || directError.code}`;
    throw Object.assign(new Error(message), { proxyReason: proxyError.message });
  });
}

/** If both routes fail, the error has the property `proxyReason`. */
export function createConnector(settings: ProxySettings, likelierRoute?: Route): Connector {
  const provenRoutes = new Map<string, Route>();
  const nextRoutes = new Map<string, Route>();
  return async (destination, signal, use) => {
    const { host, port } = destination;
    const proxy = tunnelProxyFor(settings, host, port);
    if (proxy === null) return directConnector(destination, signal, use);
    const key = `${host} ${port}`;
    const firstRoute = provenRoutes.get(key) ?? nextRoutes.get(key) ?? likelierRoute ?? (port === HTTPS_PORT ? 'proxy' : 'direct');
    const { route, socket } = await race(proxy, destination, firstRoute, signal);
    // A middlebox may accept a connection and then drop it.
    nextRoutes.set(key, otherThan(route));
    const result = await use(socket);
    provenRoutes.set(key, route);
    return result;
  };
}
