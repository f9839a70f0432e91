// How an operator's command connects through a company's proxy. adapters/proxies.ts implements these types, and the
// other adapters receive them.

import type { Agent } from 'node:http';
import type { Socket } from 'node:net';
import type { ListenAddress } from '../base/host-port.ts';

export interface ProxyAgents {
  readonly httpAgent: Agent;
  readonly httpsAgent: Agent;
}

export type Route = 'proxy' | 'direct';

/** For a client that takes the other route if the first one fails. */
export interface ProxyRoutes {
  readonly agents: ProxyAgents;
  readonly firstRoute: Route;
}

/** Opens a TCP connection and passes it to `use`, which owns it, and which rejects if the expected peer is not at the other end. */
export type Connector = <T>(destination: ListenAddress, signal: AbortSignal, use: (socket: Socket) => Promise<T>) => Promise<T>;
