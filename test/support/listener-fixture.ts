// Runs WebSocket endpoints on mock connections and a manual clock, and collects what they record.

import { optionsSchema } from '../../node/endpoints/websocket/options.ts';
import type { LivePlan } from '../../node/plan/live-plan.ts';
import type { Credentials } from '../../node/protocols/http/login.ts';
import { loadConnectionSettings } from '../../node/protocols/http/transport/connection-settings.ts';
import { withJarCookies } from '../../node/protocols/websocket/connect.ts';
import type { WebSocketConnector, WebSocketListener } from '../../node/protocols/websocket/connection.ts';
import { ReconnectingSocket } from '../../node/protocols/websocket/reconnecting-socket.ts';
import type { WebSocketSessionContext } from '../../node/protocols/websocket/session.ts';
import { createSocketGroup, flushSocketGroup } from '../../node/protocols/websocket/socket-group.ts';
import type { Recorder } from '../../node/stats/stats-types.ts';
import { ManualClock } from './manual-clock.ts';
import { createSessionAccount } from './session-account.ts';

/** The server side of a mock connection. */
interface MockConnection {
  readonly listener: WebSocketListener;
  readonly headers: readonly string[];
  readonly received: unknown[];
}

export function createListenerFixture(behavior: object, login: Credentials | null = null, plan?: LivePlan) {
  const clock = new ManualClock(0);
  const samples: Record<string, number[]> = {};
  const note = (name: string) => (value: number) => {
    samples[name] = [...(samples[name] ?? []), value];
  };
  const recorder: Recorder = {
    trend: (name) => ({ record: note(name) }),
    counter: (name) => ({ add: note(name) }),
    gauge: (name) => ({ set: note(name), add: note(name) }),
    rate: (name) => ({ add: (pass, count = 1) => note(`${name} ${pass}`)(count) }),
  };
  const timing = { isExact: true, writeDelayMs: (): number | null => 0 };
  const connections: MockConnection[] = [];
  const connect: WebSocketConnector = (init, listener) => {
    const { headers } = withJarCookies(init, clock);
    const received: unknown[] = [];
    const send = (data?: unknown): void => void received.push(data);
    connections.push({ listener, headers, received });
    clock.at(clock.nowMs(), () => listener.onOpen(clock.nowMs(), { 'set-cookie': 'server=7' }, { delayMs: 0, isExact: true }));
    const connection = {
      pending: { stage: 'upgrade', address: '' } as const,
      isConnecting: false,
      isOpen: true,
      bufferedBytes: 0,
      timing,
      send,
      ping: send,
      close() {},
      destroy() {
        connection.isOpen = false;
      },
    };
    return connection;
  };
  const options = optionsSchema.parse({ url: 'ws://127.0.0.1/', ...behavior });
  const link = loadConnectionSettings(options, () => Buffer.alloc(0));
  const group = { ...createSocketGroup(options, { recorder, clock, wallNowMs: clock.nowMs, link, plan, admitTarget() {} }), connect };
  const causes: string[] = [];
  const fail = (cause: string): void => void causes.push(cause);
  const accounts: ReturnType<typeof createSessionAccount>[] = [];
  const context = {
    values: {},
    rng: { float: () => 0.5 },
    leaving: null,
    graceMs: 0,
    runStartMs: 0,
    fail,
    reportGeneratorError: fail,
    joined() {},
    joinedAt: note('joinedAt'),
    stopAtMs: 60_000,
    partition: { stripe: 0, stripes: 1, endpointsMax: 3 },
  };
  const sockets: ReconnectingSocket[] = [];
  const deliver = (connectionIndex: number, text: string): void =>
    connections[connectionIndex]?.listener.onMessage(Buffer.from(text), clock.nowMs());
  const total = (name: string): number => (samples[name] ?? []).reduce((sum, each) => sum + each, 0);
  return {
    clock,
    timing,
    total,
    flush: () => flushSocketGroup(group),
    samples,
    lines: connections,
    causes,
    sockets,
    accounts,
    deliver,
    async connectListeners(count = 1) {
      for (let index = 0; index < count; index++) {
        const prefix = `p${sockets.length}.`;
        const account = createSessionAccount(clock.nowMs);
        accounts.push(account);
        const init = {
          context: { ...context, values: { 'endpoint.id': prefix }, expect: account.expect } as unknown as WebSocketSessionContext,
          login,
          cookies: null,
          idPrefix: () => prefix,
          onOver() {},
        };
        sockets.push(new ReconnectingSocket(group, init));
        sockets.at(-1)?.connectAt(clock.nowMs());
      }
      await clock.advance(0);
    },
    broadcast(to: readonly number[], id: string, at: unknown = clock.nowMs()) {
      for (const connectionIndex of to) deliver(connectionIndex, JSON.stringify({ id, at }));
    },
    disconnect: (connectionIndex: number) => connections[connectionIndex]?.listener.onClosed({ code: 1006, example: '' }),
    /** Runs the server's behavior once per second, and returns the outcomes of each endpoint's streams. */
    async outcomes(seconds: number, serve: (atS: number) => unknown): Promise<string[]> {
      for (let atS = 1; atS <= seconds; atS++) {
        await clock.advance(1000);
        serve(atS);
        flushSocketGroup(group);
      }
      for (const account of accounts) account.leave();
      for (const { account } of sockets) if (account !== null && group.accounts.has(account)) account.end(true, clock.nowMs());
      return accounts.map((account) =>
        Object.entries(account.end())
          .map(([name, { outcomes }]) => `${name} ${outcomes}`)
          .join(),
      );
    },
    /** Returns the received and missed counts after the delivery timeout. */
    async deliveryCounts(): Promise<number[]> {
      await clock.advance(11_000);
      group.deliveries?.evaluateExpired(clock.nowMs());
      return [true, false].map((pass) => total(`ws_audience ${pass}`));
    },
  };
}
