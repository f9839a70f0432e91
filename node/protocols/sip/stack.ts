// Creates a SIP stack: opens its sockets and connects them to the shared state.

import { findFreePort } from '../../base/programs/free-port.ts';
import { SipAgent } from './agent.ts';
import { SipCore, type SipCoreInit } from './core.ts';
import { dispatchSipMessage, handleMalformedMessage } from './inbound.ts';
import type { SipPort, SipPortEvents } from './path.ts';
import { SipConnectionPool } from './transport/connection-pool.ts';
import { UdpPort } from './transport/udp-port.ts';
import { type SipWebSocket, WebSocketPort } from './transport/websocket-port.ts';
import type { SipAgentInit, SipStackInit } from './types.ts';

export type SipStack = Awaited<ReturnType<typeof createSipStack>>;

/** Rejects with the socket error if the local address cannot be bound. */
export async function createSipStack(init: SipStackInit) {
  const core = new SipCore(init, init.local.transport, init.network);
  const events = portEventsOf(core, init.trace);
  const shared = await openPort(init, core, events, null);
  return {
    /** Host and port of the shared socket, as used in Via and Contact. */
    local: shared.local,
    /** Creates an agent, with a dedicated socket if requested. Rejects with the socket error. */
    async createAgent(agentInit: SipAgentInit) {
      const hasOwnSocket = agentInit.localSocket === 'own';
      const port = hasOwnSocket ? await openPort(init, core, events, shared) : shared;
      if (core.isClosed) {
        if (hasOwnSocket) await port.close();
        throw new Error('the stack is closed');
      }
      const agent = new SipAgent(core, port, agentInit);
      core.agents.set(agentInit.contactUser, agent);
      if (hasOwnSocket) core.agentsByPort.set(port, agent);
      return agent;
    },
    gauges: () => ({
      agents: core.agents.size,
      calls: core.calls.size,
      transactions: core.clients.size + core.servers.size,
      connections: [shared, ...core.agentsByPort.keys()].reduce((sum, port) => sum + port.connectionCount(), 0),
    }),
    /** Stops all messages and callbacks, closes the sockets and cancels the timers. */
    async close() {
      if (core.isClosed) return;
      const ports = [shared, ...core.agentsByPort.keys()];
      core.close();
      await Promise.all(ports.map((port) => port.close()));
    },
  };
}

export interface WebSocketAgent {
  readonly agent: SipAgent;
  /** Takes one message of the WebSocket. */
  readonly receive: (message: Uint8Array, atMs?: number, isExact?: boolean) => void;
}

/** A stack without sockets of its own. Each agent brings an open WebSocket, and must be closed when that closes. */
export function createWebSocketSipStack(init: SipCoreInit) {
  const core = new SipCore(init, 'tcp');
  const events = portEventsOf(core, init.trace);
  return {
    attach(socket: SipWebSocket, agentInit: Omit<SipAgentInit, 'localSocket' | 'outboundProxy'>): WebSocketAgent {
      const port = new WebSocketPort(socket, events);
      const agent = new SipAgent(core, port, { ...agentInit, localSocket: 'own', outboundProxy: null });
      core.agents.set(agentInit.contactUser, agent);
      core.agentsByPort.set(port, agent);
      return { agent, receive: (message, atMs = core.clock.nowMs(), isExact = false) => port.receive(message, atMs, isExact) };
    },
    close: () => core.close(),
  };
}

function portEventsOf(core: SipCore, trace: SipCoreInit['trace']): SipPortEvents {
  return {
    trace,
    onMessage: (message, path, atMs, isExact) => {
      core.isArrivalExact = isExact;
      if (!core.isClosed) dispatchSipMessage(core, message, path, atMs);
    },
    onMalformed: (failure, path) => {
      if (!core.isClosed) handleMalformedMessage(core, failure, path);
    },
    onStunResponse: (id, atMs, isExact) => {
      core.isArrivalExact = isExact;
      core.stunRequests.get(id)?.(atMs);
    },
    onLost: (path, detail) => {
      if (core.isClosed) return;
      core.clients.pathLost(path, detail);
      const registrations = core.bindings.get(path);
      core.bindings.delete(path);
      for (const registration of registrations ?? []) registration.onPathLost();
    },
  };
}

/** `shared` is the stack's port when opening an agent's dedicated one, and null when opening the stack's. */
async function openPort(init: SipStackInit, core: SipCore, events: SipPortEvents, shared: SipPort | null): Promise<SipPort> {
  const { network, tls, onCount: count } = init;
  const { host, transport, port = 0, advertisedHost = host } = init.local;
  const { clock, limits } = core;
  const streams = new SipConnectionPool({ clock, host, tls, limits, events, count });
  if (transport === 'udp')
    return UdpPort.open({ network, stalls: clock.stalls, host, port: shared === null ? port : 0, advertisedHost, streams, events, count });
  const canListen = transport === 'tcp' || (tls?.cert !== undefined && tls.key !== undefined);
  // An agent with a dedicated port has separate connections, but shares the stack's listener.
  const localPort = canListen ? (shared?.local.port ?? (await streams.listen(transport, port))) : await findFreePort('tcp', host);
  streams.local = { host: advertisedHost, port: localPort };
  return streams;
}
