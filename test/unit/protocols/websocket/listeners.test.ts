// Tests how WebSocket listeners interpret server behavior, with mock connections and a manual clock: which listeners
// are expected to receive a message, and when a connection counts as lost.

import { expect, it } from 'vitest';
import type { WebSocketListener } from '../../../../node/protocols/websocket/connection.ts';
import { createListenerFixture } from '../../../support/listener-fixture.ts';

const delivery = { when: { json: '$.id' }, id: '$.id', sentAt: '$.at', broadcast: true };

it.each<[string, (fixture: ReturnType<typeof createListenerFixture>) => unknown, number[]]>([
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
  const fixture = createListenerFixture({ delivery, reconnect: { wait: '1s' }, send: { rate: 0.001, text: 'here' } });
  await fixture.connectListeners(3);
  await script(fixture);
  expect(await fixture.deliveryCounts()).toEqual(counts);
});

it('measures the silence after the last message', async () => {
  const fixture = createListenerFixture({ delivery });
  await fixture.connectListeners();
  await fixture.clock.advance(1000);
  fixture.broadcast([0], 'a.1');
  await fixture.clock.advance(30_000);
  fixture.sockets[0]?.leave();
  expect(fixture.samples.ws_silence).toEqual([1000, 30_000]);
});

it.each([1_700_000_000_000, null, 'noon'])('rejects %s as a send time, and reports it once', async (at) => {
  const fixture = createListenerFixture({ delivery });
  await fixture.connectListeners();
  fixture.broadcast([0, 0], 'a.1', at);
  expect([fixture.causes, fixture.samples.ws_delivery]).toEqual([['no-time'], undefined]);
});

it('rejects broadcast without id', () =>
  expect(() => createListenerFixture({ delivery: { ...delivery, id: undefined } })).toThrow('needs id'));

it.each(['', '/live,'])('recognizes Socket.IO packets by their prefix, in the namespace "%s"', async (namespace) => {
  const fixture = createListenerFixture({ protocol: 'socket.io', onOpen: [{ text: `40${namespace}` }, { json: ['join'] }] });
  await fixture.connectListeners();
  fixture.deliver(0, `40${namespace}{"sid":"s"}`);
  fixture.deliver(0, `42${namespace}["chat","44{"]`);
  expect([fixture.lines[0]?.received, fixture.causes]).toEqual([[`40${namespace}`, `42${namespace}["join"]`], []]);
  fixture.deliver(0, `41${namespace}`);
  expect(fixture.causes).toEqual(['closed-1000']);
});

it('gives a reply an ID and its scheduled time', async () => {
  const fixture = createListenerFixture({
    replies: [{ when: { equals: 'poll' }, after: '2s', text: '${message.id} ${message.sentAtMs}' }],
  });
  await fixture.connectListeners();
  fixture.deliver(0, 'poll');
  await fixture.clock.advance(2000);
  expect(fixture.lines[0]?.received).toEqual(['p0.0.a0 2000.000']);
});

it('measures a late pong from its own ping', async () => {
  const fixture = createListenerFixture({ ping: '1s' });
  await fixture.connectListeners();
  await fixture.clock.advance(2200);
  fixture.lines[0]?.listener.onPong(fixture.lines[0].received[0] as Buffer, 2200);
  expect(fixture.samples.ws_ping).toEqual([1200]);
});

it('drops a silent connection, and reconnects with the cookie from its upgrade', async () => {
  const fixture = createListenerFixture({ idleTimeout: '5s', reconnect: { wait: '1s' } });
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
  const fixture = createListenerFixture({ ...echo, ping: '1s' });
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
  const fixture = createListenerFixture({ ping: '1s' });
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
  const fixture = createListenerFixture({ delivery });
  await fixture.connectListeners(2);
  const serve = (atS: number) => fixture.broadcast(receivers(atS), `a.0.p1u${untilS}.${atS}`);
  expect(await fixture.outcomes(30, serve)).toEqual(outcomes.map((outcome) => `messages ${outcome}`));
});

it.each([
  ['the sender starts late', 0, 0],
  ['the first messages are lost', 7, 9000],
])('accounts for a long wait for the first message if %s', async (_, firstNumber, undeliveredMs) => {
  const fixture = createListenerFixture({ delivery });
  await fixture.connectListeners();
  const serve = (atS: number) => atS >= 25 && fixture.broadcast([0], `a.0.p1u60.${firstNumber + atS - 25}`);
  expect(await fixture.outcomes(30, serve)).toEqual(['messages delivered']);
  const { expectedMs, deliveredMs } = fixture.accounts[0]!.read().messages!;
  expect([expectedMs - deliveredMs, deliveredMs]).toEqual([undeliveredMs, 5000]);
});

it('fails senders that receive only their own messages, whose IDs tell their schedule', async () => {
  const fixture = createListenerFixture({ delivery, send: { rate: 1, json: { id: '${message.id}', at: '${message.sentAtMs}' } } });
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
  const fixture = createListenerFixture({ headers: { token: '${captured.token}' }, reconnect: { wait: '1s' } }, login);
  await fixture.connectListeners();
  reject(fixture.lines[0]!.listener);
  await fixture.clock.advance(2000);
  expect(fixture.lines[1]?.headers.slice(0, 2)).toEqual(['token', token]);
});

it.each([
  ['until it has reconnected', { wait: '3500ms' }, [2500, 1500, 500]],
  ['to its planned end, if it gives up', undefined, Array(60).fill(10_000)],
])('counts the messages that a disconnected endpoint cannot send, %s', async (_, reconnect, waitsMs) => {
  const fixture = createListenerFixture({ ...echo, reconnect });
  await fixture.connectListeners();
  fixture.disconnect(0);
  await fixture.outcomes(reconnect === undefined ? 70 : 4, () => {});
  expect([fixture.samples.ws_rtt, fixture.samples['ws_rtt_answered false']?.length]).toEqual([waitsMs, waitsMs.length]);
});

it('blames the scenario if the ID comes back at another path', async () => {
  const fixture = createListenerFixture({ ...echo, roundTrip: { ...echo.roundTrip, id: '$.data.id' } });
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
  const fixture = createListenerFixture({ url: `ws://127.0.0.1${path}`, delivery: inRooms, send: chat });
  await fixture.connectListeners(2);
  const serve = () => hasEcho && fixture.lines.map(({ received }, index) => fixture.deliver(index, String(received.at(-1))));
  expect(await fixture.outcomes(10, serve)).toEqual([outcome, outcome]);
});

it.each([
  ['the rest of its room gets every message', '/lobby', [0, 1], 'messages never'],
  ['each message goes to one listener', '/lobby', [0], ''],
  ['it may be in another room', '/?room=${endpoint.id}', [0, 1], ''],
])('accounts for a listener without messages if %s', async (_, path, receivers, outcome) => {
  const fixture = createListenerFixture({ url: `ws://127.0.0.1${path}`, delivery: inRooms });
  await fixture.connectListeners(3);
  expect((await fixture.outcomes(20, (atS) => fixture.broadcast(receivers, `a.0.p1u60.${atS}`)))[2]).toBe(outcome);
});

it.each([
  [40_000, ''],
  [20_000, 'messages never'],
])('accounts for a listener that leaves after 30 s if the senders start at %d ms', async (startMs, outcome) => {
  const fixture = createListenerFixture({ delivery }, null, { firstStartMs: () => startMs, scaledStopMs: () => Infinity });
  await fixture.connectListeners();
  expect(await fixture.outcomes(30, () => {})).toEqual([outcome]);
});

it.each([
  [['stopped'], 'messages delivered'],
  [['stopped', 'staying'], 'messages stopped'],
])('accounts for silence after an operator has stopped one of the senders %j', async (senders, outcome) => {
  const scaledStopMs = (id: string): number => (id.startsWith('stopped') && fixture.clock.nowMs() >= 10_000 ? 10_000 : Infinity);
  const fixture = createListenerFixture({ delivery }, null, { firstStartMs: () => 0, scaledStopMs });
  await fixture.connectListeners();
  const serve = (atS: number) => atS <= 10 && senders.map((sender) => fixture.broadcast([0], `${sender}.0.p1u60.${atS}`));
  expect(await fixture.outcomes(30, serve)).toEqual([outcome]);
});

it('counts slow first round trips as delivered', async () => {
  const fixture = createListenerFixture(echo);
  await fixture.connectListeners();
  await fixture.outcomes(15, (atS) => atS > 6 && fixture.deliver(0, String(fixture.lines[0]!.received.shift())));
  const { expectedMs, deliveredMs } = fixture.accounts[0]!.read().response!;
  expect([expectedMs, deliveredMs]).toEqual([8000, 8000]);
});

it('fails a round trip whose response arrives after the timeout', async () => {
  const fixture = createListenerFixture({ ...echo, roundTrip: { ...echo.roundTrip, timeout: '100ms' } });
  await fixture.connectListeners();
  await fixture.clock.advance(700);
  fixture.deliver(0, String(fixture.lines[0]!.received[0]));
  expect([fixture.causes, fixture.samples['ws_rtt_answered true']]).toEqual([['no-answer'], undefined]);
});
