// Assigns requests to connections. With `per-endpoint`, each client has one connection per origin, like a browser tab.
// With `shared`, all endpoints of a group in this worker use one pool per server, except while their link is impaired.

import type { UserNetwork } from '../../../api/endpoint.ts';
import type { RequestDispatcher } from '../exchange.ts';
import type { ConnectionRoute } from './connection-route.ts';
import type { ConnectionSettings } from './connection-settings.ts';
import { Http1Client } from './http1-client.ts';
import { Http1Pool } from './http1-pool.ts';
import { Http2Dispatcher } from './http2-dispatcher.ts';
import { OriginPools } from './origin-pools.ts';
import type { ReadThrottle } from './read-throttle.ts';
import type { HttpPath, HttpSockets } from './sockets.ts';

export interface HttpConnectionsOptions {
  readonly connections: 'per-endpoint' | 'shared';
  /** Maximum size of a shared pool, per origin. */
  readonly connectionsMax: number;
  readonly keepAlive: boolean;
  /** An endpoint may have several requests in flight, so with `per-endpoint` it has a pool of its own. */
  readonly isParallel?: boolean;
}

export interface HttpConnections {
  /** Returns an endpoint's dispatcher for an origin. `endpoint` holds that endpoint's connections. */
  readonly dispatcherOf: (endpoint: EndpointConnections, origin: string) => RequestDispatcher;
  /** Closes the connection that an endpoint was opening to an origin for an abandoned request. A shared pool is not affected. */
  readonly discard: (endpoint: EndpointConnections, origin: string) => void;
  /** Present if the endpoint must learn which server has responded. */
  readonly noteResponse?: (endpoint: EndpointConnections, origin: string, route: ConnectionRoute | undefined) => void;
  readonly release: (endpoint: EndpointConnections) => void;
  readonly close: () => void;
}

interface Connection extends RequestDispatcher {
  destroy(): void;
  discardAbandoned?(): void;
}

/** The connections of one endpoint, by origin. They are created on first use, because many endpoints are idle. */
export interface EndpointConnections {
  /** The endpoint's bandwidth limit, or null if it has none. */
  readonly throttle: ReadThrottle | null;
  readonly user: UserNetwork | undefined;
  /** The settings with the endpoint's own client certificate, if it has one. */
  readonly link: ConnectionSettings | undefined;
  origin: string;
  client: Connection | null;
  others: Map<string, Connection> | null;
}

export const emptyEndpointConnections = (
  throttle: ReadThrottle | null,
  user?: UserNetwork,
  link?: ConnectionSettings,
): EndpointConnections => ({
  throttle,
  user,
  link,
  origin: '',
  client: null,
  others: null,
});

export function createHttpConnections(options: HttpConnectionsOptions, sockets: HttpSockets): HttpConnections {
  const { keepAlive, isParallel = false } = options;
  const clients = new Set<Connection>();
  const drop = (client: Connection | null | undefined): void => {
    if (client === null || client === undefined) return;
    clients.delete(client);
    client.destroy();
  };
  const createClient = (origin: string, { throttle, user, link = sockets.init.link }: EndpointConnections): Connection => {
    const path = { origin, sockets, link, user, throttle, keepAlive };
    const create = (): Http1Client | Http1Pool => (isParallel ? new Http1Pool(path, Number.POSITIVE_INFINITY) : new Http1Client(path));
    const client = throttle === null ? withHttp2(path, keepAlive ? 1 : Number.POSITIVE_INFINITY, create) : create();
    clients.add(client);
    return client;
  };
  const perEndpoint: HttpConnections = {
    dispatcherOf: (endpoint, origin) => clientOf(endpoint, origin, createClient),
    discard(endpoint, origin) {
      if (isParallel) return (endpoint.origin === origin ? endpoint.client : endpoint.others?.get(origin))?.discardAbandoned?.();
      if (endpoint.origin === origin) {
        drop(endpoint.client);
        endpoint.client = null;
      } else {
        drop(endpoint.others?.get(origin));
        endpoint.others?.delete(origin);
      }
    },
    release(endpoint) {
      drop(endpoint.client);
      endpoint.client = null;
      for (const client of endpoint.others?.values() ?? []) drop(client);
      endpoint.others = null;
    },
    close() {
      for (const client of clients) client.destroy();
    },
  };
  const { connectionsMax } = options;
  const createPool = (path: HttpPath): Connection => withHttp2(path, connectionsMax, () => new Http1Pool(path, connectionsMax));
  const createPools = (origin: string): OriginPools<Connection> =>
    new OriginPools({ origin, sockets, link: sockets.init.link, throttle: null, keepAlive }, createPool);
  return options.connections === 'per-endpoint' ? perEndpoint : sharedConnections(createPools, perEndpoint);
}

/** Offers HTTP/2 where it is enabled. One multiplexed connection then replaces several HTTP/1.1 connections. */
function withHttp2(path: HttpPath, connectionsMax: number, createHttp1: () => Http1Client | Http1Pool): Connection {
  const { http2 } = path.link;
  const isOffered = http2 === 'prior-knowledge' || (http2 && path.origin.startsWith('https:'));
  return isOffered ? new Http2Dispatcher(path, connectionsMax, createHttp1) : createHttp1();
}

function clientOf(
  endpoint: EndpointConnections,
  origin: string,
  create: (origin: string, endpoint: EndpointConnections) => Connection,
): Connection {
  if (endpoint.origin === origin && endpoint.client !== null) return endpoint.client;
  if (endpoint.client === null) {
    endpoint.origin = origin;
    endpoint.client = create(origin, endpoint);
    return endpoint.client;
  }
  endpoint.others ??= new Map();
  let client = endpoint.others.get(origin);
  if (client === undefined) {
    client = create(origin, endpoint);
    endpoint.others.set(origin, client);
  }
  return client;
}

function sharedConnections(create: (origin: string) => OriginPools<Connection>, perEndpoint: HttpConnections): HttpConnections {
  const poolsByOrigin = new Map<string, OriginPools<Connection>>();
  return {
    ...perEndpoint,
    dispatcherOf(endpoint, origin) {
      const tcpLink = endpoint.user?.tcpLink;
      if (tcpLink?.up || tcpLink?.down) return perEndpoint.dispatcherOf(endpoint, origin);
      let pools = poolsByOrigin.get(origin);
      if (pools === undefined) {
        pools = create(origin);
        poolsByOrigin.set(origin, pools);
      }
      return pools.poolFor(endpoint.user);
    },
    noteResponse: ({ user }, origin, route) => poolsByOrigin.get(origin)?.noteResponse(user, route),
    close() {
      for (const { pools } of poolsByOrigin.values()) for (const pool of pools.values()) pool.destroy();
      perEndpoint.close();
    },
  };
}
