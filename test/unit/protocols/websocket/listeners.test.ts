// Tests how WebSocket listeners interpret server behavior, with mock connections and a manual clock: which listeners
// are expected to receive a message, and when a connection counts as lost.

import { expect, it } from 'vitest';
import { optionsSchema } from '../../../../node/endpoints/websocket/options.ts';
import type { LivePlan } from '../../../../node/plan/live-plan.ts';
import type { Credentials } from '../../../../node/protocols/http/login.ts';
import { loadConnectionSettings } from '../../../../node/protocols/http/transport/connection-settings.ts';
import { withJarCookies } from '../../../../node/protocols/websocket/connect.ts';
import type { WebSocketConnector, WebSocketListener } from '../../../../node/protocols/websocket/connection.ts';
import { ReconnectingSocket } from '../../../../node/protocols/websocket/reconnecting-socket.ts';
import type { WebSocketSessionContext } from '../../../../node/protocols/websocket/session.ts';
import { createSocketGroup, flushSocketGroup } from '../../../../node/protocols/websocket/socket-group.ts';
import type { Recorder } from '../../../../node/stats/stats-types.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { createSessionAccount } from '../../../support/session-account.ts';

/** The server side of a mock connection. */
interface MockConnection {
  readonly listener: WebSocketListener;
  readonly headers: readonly string[];
  readonly received: unknown[];
}

function createFixture(behavior: object, login: Credentials | null = null, plan?: LivePlan) {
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
  const connections: MockConnection[] = [];
  const connect: WebSocketConnector = (init, listener) => {
    const { headers } = withJarCookies(init, clock);
    const received: unknown[] = [];
    const send = (data?: unknown): void => void received.push(data);
    connections.push({ listener, headers, received });
    clock.at(clock.nowMs(), () => listener.onOpen(clock.nowMs(), { 'set-cookie': 'server=7' }));
    const connection = {
      pending: { stage: 'upgrade', address: '' } as const,
      isConnecting: false,
      isOpen: true,
      bufferedBytes: 0,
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
    stopAtMs: 60_000,
    partition: { stripe: 0, stripes: 1, endpointsMax: 3 },
  };
  const sockets: ReconnectingSocket[] = [];
  const deliver = (connectionIndex: number, text: string): void =>
    connections[connectionIndex]?.listener.onMessage(Buffer.from(text), clock.nowMs());
  return {
    clock,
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
      return [true, false].map((pass) => (samples[`ws_audience ${pass}`] ?? []).reduce((sum, each) => sum + each, 0));
    },
  };
}

const delivery = { when: { json: '$.id' }, id: '$.id', sentAt: '$.at', broadcast: true };

it.each<[string, (fixture: ReturnType<typeof createFixture>) => unknown, number[]]>([
  ['a duplicate does not compensate for another listener', (fixture) => fixture.broadcast([0, 0, 1], 'a.1'), [2, 1]],
  [
    'a message that no listener received is missed by all',
    (fixture) => ['a.1', 'a.4'].map((id) => fixture.broadcast([0, 1, 2], id)),
    [6, 6],
  ],
  ['reordered messages count as received', (fixture) => ['a.1', 'a.3', 'a.2'].map((id) => fixture.broadcast([0, 1, 2], id)), [9, 0]],
  ['IDs may end in a timestamp', (fixture) => ['a.1', 'a.1700000000000'].map((id) => fixture.broadcast([0, 1, 2], id)), [6, 0]],
  ['a disconnected listener misses the message', (fixture) => [fixture.disconnect(0), fixture.broadcast([1, 2], 'a.1')], [2, 1]],
  [
    'a message replayed after a reconnect counts as received',
    async (fixture) => [
      fixture.disconnect(0),
      fixture.broadcast([1, 2], 'a.1'),
      await fixture.clock.advance(2000),
      fixture.broadcast([3], 'a.1', 0),
    ],
    [3, 0],
  ],
  [
    'a listener that leaves at that moment misses nothing',
    (fixture) => [fixture.broadcast([1, 2], 'a.1'), fixture.sockets[0]?.leave()],
    [2, 0],
  ],
  [
    'a listener that leaves later has missed the message',
    async (fixture) => [fixture.broadcast([1, 2], 'a.1'), await fixture.clock.advance(2000), fixture.sockets[0]?.leave()],
    [2, 1],
  ],
  [
    'a late message counts as one miss',
    async (fixture) => [fixture.broadcast([1, 2], 'a.1'), await fixture.deliveryCounts(), fixture.broadcast([0], 'a.1', 0)],
    [2, 1],
  ],
  ['messages from before the join are not expected', (fixture) => fixture.broadcast([0], 'a.1', -5000), [0, 0]],
  ['a sender is not expected to receive its own message', (fixture) => fixture.broadcast([0, 1, 2], 'p0.0.0'), [2, 0]],
])('with three listeners, %s', async (_name, script, counts) => {
  const fixture = createFixture({ delivery, reconnect: { wait: '1s' }, send: { rate: 0.001, text: 'here' } });
  await fixture.connectListeners(3);
  await script(fixture);
  expect(await fixture.deliveryCounts()).toEqual(counts);
});

it('measures the silence after the last message', async () => {
  const fixture = createFixture({ delivery });
  await fixture.connectListeners();
  await fixture.clock.advance(1000);
  fixture.broadcast([0], 'a.1');
  await fixture.clock.advance(30_000);
  fixture.sockets[0]?.leave();
  expect(fixture.samples.ws_silence).toEqual([1000, 30_000]);
});

it.each([1_700_000_000_000, null, 'noon'])('rejects %s as a send time, and reports it once', async (at) => {
  const fixture = createFixture({ delivery });
  await fixture.connectListeners();
  fixture.broadcast([0, 0], 'a.1', at);
  expect([fixture.causes, fixture.samples.ws_delivery]).toEqual([['no-time'], undefined]);
});

it('rejects broadcast without id', () => expect(() => createFixture({ delivery: { ...delivery, id: undefined } })).toThrow('needs id'));

it.each(['', '/live,'])('recognizes Socket.IO packets by their prefix, in the namespace "%s"', async (namespace) => {
  const fixture = createFixture({ protocol: 'socket.io', onOpen: [{ text: `40${namespace}` }, { json: ['join'] }] });
  await fixture.connectListeners();
  fixture.deliver(0, `40${namespace}{"sid":"s"}`);
  fixture.deliver(0, `42${namespace}["chat","44{"]`);
  expect([fixture.lines[0]?.received, fixture.causes]).toEqual([[`40${namespace}`, `42${namespace}["join"]`], []]);
  fixture.deliver(0, `41${namespace}`);
  expect(fixture.causes).toEqual(['closed-1000']);
});

it('gives a reply an ID and its scheduled time', async () => {
  const fixture = createFixture({ replies: [{ when: { equals: 'poll' }, after: '2s', text: '${message.id} ${message.sentAtMs}' }] });
  await fixture.connectListeners();
  fixture.deliver(0, 'poll');
  await fixture.clock.advance(2000);
  expect(fixture.lines[0]?.received).toEqual(['p0.0.a0 2000.000']);
});

it('measures a late pong from its own ping', async () => {
  const fixture = createFixture({ ping: '1s' });
  await fixture.connectListeners();
  await fixture.clock.advance(2200);
  fixture.lines[0]?.listener.onPong(fixture.lines[0].received[0] as Buffer, 2200);
  expect(fixture.samples.ws_ping).toEqual([1200]);
});

it('drops a silent connection, and reconnects with the cookie from its upgrade', async () => {
  const fixture = createFixture({ idleTimeout: '5s', reconnect: { wait: '1s' } });
  await fixture.connectListeners();
  await fixture.clock.advance(4000);
  fixture.deliver(0, 'still here');
  await fixture.clock.advance(4999);
  expect(fixture.causes).toEqual([]);
  await fixture.clock.advance(1001);
  expect([fixture.causes, fixture.lines[1]?.headers]).toEqual([['silent'], ['cookie', 'server=7']]);
});

const echo = { send: { rate: 1, json: { id: '${message.id}' } }, roundTrip: { when: { json: '$.id' }, id: '$.id' } };

it.each<[string, (sent: string, atS: number) => string | null, string]>([
  ['echoes', (sent) => sent, 'delivered'],
  ['loses every other message', (sent, atS) => (atS % 2 === 0 ? sent : null), 'delivered'],
  ['goes silent', (sent, atS) => (atS < 10 ? sent : null), 'stopped'],
  ['responds with a wrong ID', () => '{"id":"0"}', 'never'],
])('accounts for the responses of a server that still sends pongs and %s', async (_, respond, outcome) => {
  const fixture = createFixture({ ...echo, ping: '1s' });
  await fixture.connectListeners();
  const outcomes = await fixture.outcomes(20, (atS) => {
    for (const sent of fixture.lines[0]!.received.splice(0)) {
      if (typeof sent !== 'string') fixture.lines[0]!.listener.onPong(sent as Buffer, 1000 * atS);
      else fixture.deliver(0, respond(sent, atS) ?? '');
    }
  });
  expect(outcomes).toEqual([`response ${outcome}`]);
});

it('accounts for pongs that stop', async () => {
  const fixture = createFixture({ ping: '1s' });
  await fixture.connectListeners();
  const pong = (atS: number) => atS < 5 && fixture.lines[0]!.listener.onPong(Buffer.alloc(0), 1000 * atS);
  expect(await fixture.outcomes(20, pong)).toEqual(['response stopped']);
});

it.each<[string, number, (atS: number) => number[], string[]]>([
  ['all messages arrive', 60, () => [0, 1], ['delivered', 'delivered']],
  ['the sender leaves as planned', 10, (atS) => (atS <= 10 ? [0, 1] : []), ['delivered', 'delivered']],
  ['the server stops forwarding', 60, (atS) => (atS <= 10 ? [0, 1] : []), ['stopped', 'stopped']],
  ['one listener is left out', 60, () => [0], ['delivered', 'never']],
  ['nothing arrives', 60, () => [], ['never', 'never']],
])('accounts for the messages of a broadcast if %s', async (_, untilS, receivers, outcomes) => {
  const fixture = createFixture({ delivery });
  await fixture.connectListeners(2);
  const serve = (atS: number) => fixture.broadcast(receivers(atS), `a.0.p1u${untilS}.${atS}`);
  expect(await fixture.outcomes(30, serve)).toEqual(outcomes.map((outcome) => `messages ${outcome}`));
});

it.each([
  ['the sender starts late', 0, 0],
  ['the first messages are lost', 7, 9000],
])('accounts for a long wait for the first message if %s', async (_, firstNumber, undeliveredMs) => {
  const fixture = createFixture({ delivery });
  await fixture.connectListeners();
  const serve = (atS: number) => atS >= 25 && fixture.broadcast([0], `a.0.p1u60.${firstNumber + atS - 25}`);
  expect(await fixture.outcomes(30, serve)).toEqual(['messages delivered']);
  const { expectedMs, deliveredMs } = fixture.accounts[0]!.read().messages!;
  expect([expectedMs - deliveredMs, deliveredMs]).toEqual([undeliveredMs, 5000]);
});

it('fails senders that receive only their own messages, whose IDs tell their schedule', async () => {
  const fixture = createFixture({ delivery, send: { rate: 1, json: { id: '${message.id}', at: '${message.sentAtMs}' } } });
  await fixture.connectListeners(2);
  const outcomes = await fixture.outcomes(10, () =>
    fixture.lines.map(({ received }, index) => fixture.deliver(index, String(received.at(-1)))),
  );
  expect([outcomes, fixture.lines[0]?.received[0]]).toEqual([['messages never', 'messages never'], '{"id":"p0.0.p1u60.0","at":500.000}']);
});

it.each<[string, (listener: WebSocketListener) => void, string]>([
  ['a lost connection', (listener) => listener.onClosed({ code: 1006, example: '' }), 'old'],
  ['a close by the application', (listener) => listener.onClosed({ code: 4401, example: '' }), 'new'],
  [
    'status 401',
    (listener) =>
      listener.onRefused({
        side: 'target',
        cause: 'status-401',
        example: '',
        response: { status: 401, headers: {}, body: Buffer.alloc(0) },
      }),
    'new',
  ],
])('reconnects after %s with the right token', async (_, reject, token) => {
  const login = {
    captured: { 'captured.token': 'old' },
    async perform(dueMs: number) {
      login.captured = { 'captured.token': 'new' };
      return dueMs;
    },
  };
  const fixture = createFixture({ headers: { token: '${captured.token}' }, reconnect: { wait: '1s' } }, login);
  await fixture.connectListeners();
  reject(fixture.lines[0]!.listener);
  await fixture.clock.advance(2000);
  expect(fixture.lines[1]?.headers.slice(0, 2)).toEqual(['token', token]);
});

it.each([
  ['until it has reconnected', { wait: '3500ms' }, [2500, 1500, 500]],
  ['to its planned end, if it gives up', undefined, Array(60).fill(10_000)],
])('counts the messages that a disconnected endpoint cannot send, %s', async (_, reconnect, waitsMs) => {
  const fixture = createFixture({ ...echo, reconnect });
  await fixture.connectListeners();
  fixture.disconnect(0);
  await fixture.outcomes(reconnect === undefined ? 70 : 4, () => {});
  expect([fixture.samples.ws_rtt, fixture.samples['ws_rtt_answered false']?.length]).toEqual([waitsMs, waitsMs.length]);
});

it('blames the scenario if the ID comes back at another path', async () => {
  const fixture = createFixture({ ...echo, roundTrip: { ...echo.roundTrip, id: '$.data.id' } });
  await fixture.connectListeners();
  await fixture.outcomes(15, () => fixture.deliver(0, String(fixture.lines[0]?.received.at(-1))));
  expect(fixture.causes).toEqual(['wrong-id-path']);
});

const inRooms = { ...delivery, broadcast: undefined };
const chat = { rate: 1, json: { id: '${message.id}', at: '${message.sentAtMs}' } };

it.each([
  ['/room/${endpoint.id}', true, ''],
  ['/room/${endpoint.id}', false, ''],
  ['/?room=${endpoint.id}', true, ''],
  ['/?user=${endpoint.id}', false, 'messages never'],
  ['/lobby?token=${endpoint.id}', true, 'messages never'],
  ['/?room=lobby&user=${endpoint.id}', true, 'messages never'],
  ['/lobby', true, 'messages never'],
])('accounts for senders at %s who hear nobody else (own echo: %s)', async (path, hasEcho, outcome) => {
  const fixture = createFixture({ url: `ws://127.0.0.1${path}`, delivery: inRooms, send: chat });
  await fixture.connectListeners(2);
  const serve = () => hasEcho && fixture.lines.map(({ received }, index) => fixture.deliver(index, String(received.at(-1))));
  expect(await fixture.outcomes(10, serve)).toEqual([outcome, outcome]);
});

it.each([
  ['the rest of its room gets every message', '/lobby', [0, 1], 'messages never'],
  ['each message goes to one listener', '/lobby', [0], ''],
  ['it may be in another room', '/?room=${endpoint.id}', [0, 1], ''],
])('accounts for a listener without messages if %s', async (_, path, receivers, outcome) => {
  const fixture = createFixture({ url: `ws://127.0.0.1${path}`, delivery: inRooms });
  await fixture.connectListeners(3);
  expect((await fixture.outcomes(20, (atS) => fixture.broadcast(receivers, `a.0.p1u60.${atS}`)))[2]).toBe(outcome);
});

it.each([
  [40_000, ''],
  [20_000, 'messages never'],
])('accounts for a listener that leaves after 30 s if the senders start at %d ms', async (startMs, outcome) => {
  const fixture = createFixture({ delivery }, null, { firstStartMs: () => startMs, scaledStopMs: () => Infinity });
  await fixture.connectListeners();
  expect(await fixture.outcomes(30, () => {})).toEqual([outcome]);
});

it.each([
  [['stopped'], 'messages delivered'],
  [['stopped', 'staying'], 'messages stopped'],
])('accounts for silence after an operator has stopped one of the senders %j', async (senders, outcome) => {
  const scaledStopMs = (id: string): number => (id.startsWith('stopped') && fixture.clock.nowMs() >= 10_000 ? 10_000 : Infinity);
  const fixture = createFixture({ delivery }, null, { firstStartMs: () => 0, scaledStopMs });
  await fixture.connectListeners();
  const serve = (atS: number) => atS <= 10 && senders.map((sender) => fixture.broadcast([0], `${sender}.0.p1u60.${atS}`));
  expect(await fixture.outcomes(30, serve)).toEqual([outcome]);
});

it('counts slow first round trips as delivered', async () => {
  const fixture = createFixture(echo);
  await fixture.connectListeners();
  await fixture.outcomes(15, (atS) => atS > 6 && fixture.deliver(0, String(fixture.lines[0]!.received.shift())));
  const { expectedMs, deliveredMs } = fixture.accounts[0]!.read().response!;
  expect([expectedMs, deliveredMs]).toEqual([8000, 8000]);
});

it('fails a round trip whose response arrives after the timeout', async () => {
  const fixture = createFixture({ ...echo, roundTrip: { ...echo.roundTrip, timeout: '100ms' } });
  await fixture.connectListeners();
  await fixture.clock.advance(700);
  fixture.deliver(0, String(fixture.lines[0]!.received[0]));
  expect([fixture.causes, fixture.samples['ws_rtt_answered true']]).toEqual([['no-answer'], undefined]);
});
