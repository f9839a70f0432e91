// Assigns requests to connections. With `per-endpoint`, each client has one connection per origin, like a browser tab.
// With `shared`, all endpoints of a group in this worker use one pool per origin, except while their link is impaired.

import type { Socket } from 'node:net';
import type { ImpairedLink } from '../../../api/impaired-link.ts';
import type { RequestDispatcher } from '../exchange.ts';
import type { SocketReader } from '../socket-reader.ts';
import type { ConnectionRoute } from './connection-route.ts';
import type { ConnectionSettings } from './connection-settings.ts';
import { Http1Client } from './http1-client.ts';
import { Http1Pool } from './http1-pool.ts';
import { Http2Dispatcher } from './http2-dispatcher.ts';
import type { ReadThrottle } from './read-throttle.ts';
import type { HttpSockets } from './sockets.ts';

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
  readonly release: (endpoint: EndpointConnections) => void;
  readonly close: () => Promise<void>;
}

interface Connection extends RequestDispatcher {
  destroy(): unknown;
  discardAbandoned?(): void;
}

interface AdoptsSocket {
  /** Adopts an established connection that has not been used yet. */
  adoptSocket(socket: Socket, reader: SocketReader, route: ConnectionRoute): void;
}

/** The connections of one endpoint, by origin. They are created on first use, because many endpoints are idle. */
export interface EndpointConnections {
  /** The endpoint's bandwidth limit, or null if it has none. */
  readonly throttle: ReadThrottle | null;
  readonly tcpLink: ImpairedLink | undefined;
  /** The settings with the endpoint's own client certificate, if it has one. */
  readonly link: ConnectionSettings | undefined;
  origin: string;
  client: Connection | null;
  others: Map<string, Connection> | null;
}

export const emptyEndpointConnections = (
  throttle: ReadThrottle | null,
  tcpLink?: ImpairedLink,
  link?: ConnectionSettings,
): EndpointConnections => ({
  throttle,
  tcpLink,
  link,
  origin: '',
  client: null,
  others: null,
});

export function createHttpConnections(options: HttpConnectionsOptions, groupSockets: HttpSockets, nowMs: () => number): HttpConnections {
  const { keepAlive, isParallel = false } = options;
  const clients = new Set<Connection>();
  const drop = (client: Connection | null | undefined): void => {
    if (client === null || client === undefined) return;
    clients.delete(client);
    void client.destroy();
  };
  /** Offers HTTP/2 where it is enabled. One multiplexed connection then replaces several HTTP/1.1 connections. */
  const withHttp2 = (
    sockets: HttpSockets,
    origin: string,
    connectionsMax: number,
    create: (origin: string) => Connection & AdoptsSocket,
    tcpLink?: ImpairedLink,
  ): Connection => {
    const { http2 } = sockets.link;
    const isOffered = http2 === 'prior-knowledge' || (http2 && origin.startsWith('https:'));
    if (!isOffered) return create(origin);
    const fallBack = (socket: Socket, reader: SocketReader, route: ConnectionRoute): Connection => {
      const client = create(origin);
      client.adoptSocket(socket, reader, route);
      return client;
    };
    return new Http2Dispatcher({ origin, sockets, nowMs, connectionsMax, keepAlive, fallBack, tcpLink });
  };
  const createClient = (origin: string, { throttle, tcpLink, link }: EndpointConnections): Connection => {
    const sockets: HttpSockets =
      link === undefined ? groupSockets : { ...groupSockets, dial: (target, callback) => groupSockets.dial(target, callback, link) };
    const init = { origin, sockets, nowMs, keepAlive, throttle, tcpLink };
    const create = (): Http1Client | Http1Pool => (isParallel ? new Http1Pool(init, Number.POSITIVE_INFINITY) : new Http1Client(init));
    const client = throttle === null ? withHttp2(sockets, origin, keepAlive ? 1 : Number.POSITIVE_INFINITY, create, tcpLink) : create();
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
    close: () => closeAll(clients),
  };
  const { connectionsMax } = options;
  const createPool = (origin: string): Connection =>
    withHttp2(
      groupSockets,
      origin,
      connectionsMax,
      () => new Http1Pool({ origin, sockets: groupSockets, nowMs, keepAlive, throttle: null }, connectionsMax),
    );
  return options.connections === 'per-endpoint' ? perEndpoint : sharedConnections(createPool, perEndpoint);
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

function sharedConnections(create: (origin: string) => Connection, perEndpoint: HttpConnections): HttpConnections {
  const pools = new Map<string, Connection>();
  return {
    ...perEndpoint,
    dispatcherOf(endpoint, origin) {
      if (endpoint.tcpLink?.up || endpoint.tcpLink?.down) return perEndpoint.dispatcherOf(endpoint, origin);
      let pool = pools.get(origin);
      if (pool === undefined) {
        pool = create(origin);
        pools.set(origin, pool);
      }
      return pool;
    },
    close: () => closeAll(pools.values()).then(perEndpoint.close),
  };
}

async function closeAll(connections: Iterable<Connection>): Promise<void> {
  await Promise.allSettled([...connections].map((connection) => connection.destroy()));
}
