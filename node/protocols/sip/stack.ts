// Creates a SIP stack: opens its sockets, creates its tables and connects them. It also defines the default limits.

import { TimerWheel } from '../../base/timer-wheel.ts';
import { Agent } from './agent.ts';
import type { SipCore, SipStackCall } from './core.ts';
import { IdMap } from './id-map.ts';
import { createSipIdGenerator } from './ids.ts';
import { dispatchSipMessage, handleMalformedMessage } from './inbound.ts';
import type { SipPort, SipPortEvents } from './path.ts';
import { ClientTransactions } from './transaction/client-transactions.ts';
import { defaultTimers } from './transaction/machine.ts';
import { ServerTransactions } from './transaction/server-transactions.ts';
import { SipConnectionPool } from './transport/connection-pool.ts';
import { StreamPort } from './transport/stream-port.ts';
import { UdpPort } from './transport/udp-port.ts';
import { type SipWebSocket, WebSocketPort } from './transport/websocket-port.ts';
import type { SipAgent, SipAgentInit, SipLimits, SipStack, SipStackInit, SipTransportName } from './types.ts';

type CoreInit = Omit<SipStackInit, 'network' | 'local' | 'tls' | 'keepAliveMs'>;

const defaultLimits: SipLimits = {
  // A transaction lingers for 32 s after it ends and then uses about 520 bytes. At 10,000 calls per second, 640,000 linger.
  transactions: 1_000_000,
  calls: 100_000,
  connections: 20_000,
  connectionQueueBytes: 1_000_000,
  messageBytes: 256 * 1024,
  connectTimeoutMs: 5000,
  partialMessageMs: 32_000,
};

/** Rejects with the socket error if the local address cannot be bound. */
export async function createSipStack(init: SipStackInit): Promise<SipStack> {
  const core = createCore(init, init.local.transport, init.network);
  const events = portEventsOf(core, init.trace);
  const shared = await openPort(init, core, events, null);
  return {
    local: shared.local,
    async createAgent(agentInit: SipAgentInit) {
      const hasOwnSocket = agentInit.localSocket === 'own';
      const port = hasOwnSocket ? await openPort(init, core, events, shared) : shared;
      if (core.isClosed) {
        if (hasOwnSocket) await port.close();
        throw new Error('the stack is closed');
      }
      const agent = new Agent(core, port, agentInit);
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
    async close() {
      if (core.isClosed) return;
      const ports = [shared, ...core.agentsByPort.keys()];
      closeCore(core);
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
export interface WebSocketSipStack {
  readonly attach: (socket: SipWebSocket, init: Omit<SipAgentInit, 'localSocket' | 'outboundProxy'>) => WebSocketAgent;
  readonly close: () => void;
}

export function createWebSocketSipStack(init: CoreInit): WebSocketSipStack {
  const core = createCore(init, 'tcp');
  const events = portEventsOf(core, init.trace);
  return {
    attach(socket, agentInit) {
      const port = new WebSocketPort(socket, events);
      const agent = new Agent(core, port, { ...agentInit, localSocket: 'own', outboundProxy: null });
      core.agents.set(agentInit.contactUser, agent);
      core.agentsByPort.set(port, agent);
      return { agent, receive: (message, atMs = core.clock.nowMs(), isExact = false) => port.receive(message, atMs, isExact) };
    },
    close: () => closeCore(core),
  };
}

function closeCore(core: SipCore): void {
  core.isClosed = true;
  for (const agent of [...core.agents.values()]) agent.close();
  core.clients.close();
  core.servers.close();
  core.wheel.close();
}

function portEventsOf(core: SipCore, trace: CoreInit['trace']): SipPortEvents {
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
  const { network, tls, keepAliveMs = 0, onCount: count } = init;
  const { host, transport, port = 0, advertisedHost = host } = init.local;
  const { clock, limits } = core;
  const streams = new SipConnectionPool({ clock, host, tls, limits, keepAliveMs, events, count });
  if (transport === 'udp')
    return UdpPort.open({ network, stalls: clock.stalls, host, port: shared === null ? port : 0, advertisedHost, streams, events, count });
  const canListen = transport === 'tcp' || (tls?.cert !== undefined && tls.key !== undefined);
  if (shared !== null && canListen) return new StreamPort(advertisedHost, shared.local.port, streams);
  return StreamPort.open(advertisedHost, transport, canListen ? port : null, streams);
}

/** Returns a clock for retransmissions and timeouts, which must not overtake a message that has arrived in time. */
function deadlineClock(clock: SipCore['clock'], network: SipStackInit['network'] | undefined): SipCore['clock'] {
  const readThen = (callback: () => void) => (): void => {
    network?.runPass?.();
    callback();
  };
  return {
    nowMs: () => clock.nowMs(),
    at: (atMs, callback) => clock.at(atMs, readThen(callback), 'timeout'),
    cancel: (entry) => clock.cancel(entry),
  };
}

function createCore(init: CoreInit, transport: SipTransportName, network?: SipStackInit['network']): SipCore {
  const { clock, random, onCount } = init;
  const timers = { ...defaultTimers, ...init.timers };
  const limits = { ...defaultLimits, ...init.limits };
  const deadlines = deadlineClock(clock, network);
  const transactions = { clock: deadlines, timers, countMax: limits.transactions, count: onCount };
  return {
    clock,
    random,
    timers,
    limits,
    transport,
    ids: createSipIdGenerator(random),
    count: onCount,
    onReply: init.onReply,
    admit: init.admit ?? (() => {}),
    clients: new ClientTransactions(transactions),
    servers: new ServerTransactions(transactions),
    wheel: new TimerWheel<SipStackCall>(deadlines, (call, nowMs) => call.onWake(nowMs)),
    calls: new IdMap(),
    agents: new Map(),
    agentsByPort: new Map(),
    paths: new Map(),
    bindings: new Map(),
    keepAlives: new Map(),
    stunRequests: new Map(),
    mergeKeys: new Set(),
    isArrivalExact: false,
    isClosed: false,
  };
}
