// Routes HTTP clients by the proxy settings: TLS goes through a tunnel, and plain HTTP is sent to the proxy in absolute
// form. The built-in support of Node.js does not suffice, because its `fetch` ignores address ranges in NO_PROXY, and
// asks for tunnels even for plain HTTP, which proxies refuse.

import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import type { Duplex } from 'node:stream';
import { buildConnector, type Dispatcher, Agent as FetchAgent, Pool, ProxyAgent, setGlobalDispatcher } from 'undici';
import type { ProxyAgents } from '../../api/outbound.ts';
import { isBypassed, isSocks, type ProxySettings, tunnelProxyFor } from '../../base/proxy-settings.ts';
import { HTTPS_PORT, openTunnel } from './tunnel.ts';

const HTTP_PORT = 80;
const HANDSHAKE_MS_MAX = 10_000;

/** A request rejects a connected socket that has unread data, which the server's part of the handshake would be. */
async function afterHandshake(socket: Duplex): Promise<Duplex> {
  const timeoutError = () => Object.assign(new Error('the TLS handshake through the proxy timed out'), { code: 'ETIMEDOUT' });
  const timer = setTimeout(() => socket.destroy(timeoutError()), HANDSHAKE_MS_MAX);
  await once(socket, 'secureConnect').finally(() => clearTimeout(timer));
  return socket;
}

function createHttpsAgent(settings: ProxySettings): https.Agent {
  const agent = new https.Agent({ keepAlive: true });
  const connectTls = agent.createConnection.bind(agent);
  agent.createConnection = (options, callback) => {
    const destination = { host: options.host ?? 'localhost', port: Number(options.port) };
    const proxy = tunnelProxyFor(settings, destination.host, destination.port);
    if (proxy === null) return connectTls(options);
    openTunnel(proxy, destination)
      .then((socket) => connectTls({ ...options, socket } as https.RequestOptions)!)
      .then(afterHandshake)
      .then((socket) => callback?.(null, socket), callback as (error: Error) => void);
    return undefined;
  };
  return agent;
}

function dispatcherFor(settings: ProxySettings, origin: URL): Dispatcher {
  const isSecure = origin.protocol === 'https:';
  const destination = { host: origin.hostname, port: Number(origin.port) || (isSecure ? HTTPS_PORT : HTTP_PORT) };
  // The `fetch` of Node.js also falls back to HTTP_PROXY.
  const proxy = isSecure ? (settings.https ?? settings.http) : settings.http;
  if (proxy === null || isBypassed(settings, destination.host, destination.port)) return new Pool(origin, { allowH2: false });
  if (!isSecure || isSocks(proxy)) return new ProxyAgent({ uri: proxy.href, allowH2: false });
  const connectTls = buildConnector({ allowH2: false });
  const connect: buildConnector.connector = (options, callback) =>
    void openTunnel(proxy, destination)
      .then((httpSocket) => connectTls({ ...options, httpSocket }, callback))
      .catch((error) => callback(error, null));
  return new Pool(origin, { connect });
}

export const createAgents = (settings: ProxySettings) => ({
  httpAgent: new http.Agent({ keepAlive: true, proxyEnv: { http_proxy: settings.http?.href, no_proxy: settings.bypass.join() } }),
  httpsAgent: createHttpsAgent(settings),
});

/** Replaces the process's defaults, and returns the agents for libraries that would make their own. */
export function installAgents(settings: ProxySettings): ProxyAgents {
  setGlobalDispatcher(new FetchAgent({ factory: (origin) => dispatcherFor(settings, new URL(origin)) }));
  const agents = createAgents(settings);
  http.globalAgent = agents.httpAgent;
  https.globalAgent = agents.httpsAgent;
  return agents;
}
