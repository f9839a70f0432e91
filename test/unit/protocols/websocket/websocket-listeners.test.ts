// Tests how WebSocket listeners interpret server behavior, with mock connections and a manual clock: which listeners
// are expected to receive a message, and when a connection counts as lost.

import { expect, it } from 'vitest';
import { optionsSchema } from '../../../../node/endpoints/websocket/options.ts';
import { loadConnectionSettings } from '../../../../node/protocols/http/transport/connection-settings.ts';
import type { WebSocketConnector, WebSocketListener } from '../../../../node/protocols/websocket/connection.ts';
import { ReconnectingSocket } from '../../../../node/protocols/websocket/reconnecting-socket.ts';
import type { WebSocketSessionContext } from '../../../../node/protocols/websocket/session.ts';
import { createSocketGroup } from '../../../../node/protocols/websocket/socket-group.ts';
import type { Recorder } from '../../../../node/stats/stats-types.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

/** The server side of a mock connection. */
interface MockConnection {
  readonly listener: WebSocketListener;
  readonly headers: readonly string[];
  readonly got: unknown[];
}

function createFixture(behavior: object) {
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
  const lines: MockConnection[] = [];
  const connect: WebSocketConnector = ({ headers }, listener) => {
    const got: unknown[] = [];
    const send = (data?: unknown): void => void got.push(data);
    lines.push({ listener, headers, got });
    clock.at(clock.nowMs(), () => listener.onOpen(clock.nowMs(), { 'set-cookie': 'server=7' }));
    return {
      pending: { stage: 'upgrade', address: '' } as const,
      isConnecting: false,
      isOpen: true,
      bufferedBytes: 0,
      send,
      ping: send,
      close() {},
      destroy() {},
    };
  };
  const options = optionsSchema.parse({ url: 'ws://127.0.0.1/', ...behavior });
  const link = loadConnectionSettings(options, () => Buffer.alloc(0));
  const group = { ...createSocketGroup(options, { recorder, clock, link, admitTarget() {} }), connect };
  const causes: string[] = [];
  const fail = (cause: string): void => void causes.push(cause);
  const context = {
    values: {},
    rng: { float: () => 0.5 },
    leaving: null,
    graceMs: 0,
    runStartMs: 0,
    fail,
    reportGeneratorError: fail,
    joined() {},
  };
  const people: ReconnectingSocket[] = [];
  const deliver = (line: number, text: string): void => lines[line]?.listener.onMessage(Buffer.from(text), clock.nowMs());
  return {
    clock,
    samples,
    lines,
    causes,
    people,
    deliver,
    async come(count = 1) {
      for (let index = 0; index < count; index++) {
        const prefix = `p${people.length}.`;
        const init = {
          context: context as unknown as WebSocketSessionContext,
          captured: {},
          cookies: null,
          idPrefix: () => prefix,
          onOver() {},
        };
        people.push(new ReconnectingSocket(group, init));
        people.at(-1)?.connectAt(clock.nowMs());
      }
      await clock.advance(0);
    },
    cast(to: readonly number[], id: string, at: unknown = clock.nowMs()) {
      for (const line of to) deliver(line, JSON.stringify({ id, at }));
    },
    lose: (line: number) => lines[line]?.listener.onClosed({ code: 1006, example: '' }),
    /** Returns the received and missed counts after the delivery timeout. */
    async judged(): Promise<number[]> {
      await clock.advance(11_000);
      group.deliveries?.evaluateExpired(clock.nowMs());
      return [true, false].map((pass) => (samples[`ws_audience ${pass}`] ?? []).reduce((sum, each) => sum + each, 0));
    },
  };
}

const delivery = { when: { json: '$.id' }, id: '$.id', sentAt: '$.at', toAll: true };

it.each<[string, (on: ReturnType<typeof createFixture>) => unknown, number[]]>([
  ['a duplicate does not compensate for another listener', (on) => on.cast([0, 0, 1], 'a.1'), [2, 1]],
  ['a message that no listener received is missed by all', (on) => ['a.1', 'a.4'].map((id) => on.cast([0, 1, 2], id)), [6, 6]],
  ['reordered messages count as received', (on) => ['a.1', 'a.3', 'a.2'].map((id) => on.cast([0, 1, 2], id)), [9, 0]],
  ['IDs may end in a timestamp', (on) => ['a.1', 'a.1700000000000'].map((id) => on.cast([0, 1, 2], id)), [6, 0]],
  ['a disconnected listener misses the message', (on) => [on.lose(0), on.cast([1, 2], 'a.1')], [2, 1]],
  [
    'a message replayed after a reconnect counts as received',
    async (on) => [on.lose(0), on.cast([1, 2], 'a.1'), await on.clock.advance(2000), on.cast([3], 'a.1', 0)],
    [3, 0],
  ],
  ['a listener that leaves at that moment misses nothing', (on) => [on.cast([1, 2], 'a.1'), on.people[0]?.leave()], [2, 0]],
  [
    'a listener that leaves later has missed the message',
    async (on) => [on.cast([1, 2], 'a.1'), await on.clock.advance(2000), on.people[0]?.leave()],
    [2, 1],
  ],
  ['a late message counts as one miss', async (on) => [on.cast([1, 2], 'a.1'), await on.judged(), on.cast([0], 'a.1', 0)], [2, 1]],
  ['messages from before the join are not expected', (on) => on.cast([0], 'a.1', -5000), [0, 0]],
  ['a sender is not expected to receive its own message', (on) => on.cast([0, 1, 2], 'p0.0.0'), [2, 0]],
])('with three listeners, %s', async (_name, story, counts) => {
  const on = createFixture({ delivery, reconnect: { wait: '1s' }, send: { rate: 0.001, text: 'here' } });
  await on.come(3);
  await story(on);
  expect(await on.judged()).toEqual(counts);
});

it('measures the silence after the last message', async () => {
  const on = createFixture({ delivery });
  await on.come();
  await on.clock.advance(1000);
  on.cast([0], 'a.1');
  await on.clock.advance(30_000);
  on.people[0]?.leave();
  expect(on.samples.ws_silence).toEqual([1000, 30_000]);
});

it.each([1_700_000_000_000, null, 'noon'])('rejects %s as a send time, and reports it once', async (at) => {
  const on = createFixture({ delivery });
  await on.come();
  on.cast([0, 0], 'a.1', at);
  expect([on.causes, on.samples.ws_delivery]).toEqual([['no-time'], undefined]);
});

it('rejects toAll without id', () => expect(() => createFixture({ delivery: { ...delivery, id: undefined } })).toThrow('needs id'));

it.each(['', '/live,'])('recognizes Socket.IO packets by their prefix, in the namespace "%s"', async (namespace) => {
  const on = createFixture({ protocol: 'socket.io', hello: [{ text: `40${namespace}` }, { json: ['join'] }] });
  await on.come();
  on.deliver(0, `40${namespace}{"sid":"s"}`);
  on.deliver(0, `42${namespace}["chat","44{"]`);
  expect([on.lines[0]?.got, on.causes]).toEqual([[`40${namespace}`, `42${namespace}["join"]`], []]);
  on.deliver(0, `41${namespace}`);
  expect(on.causes).toEqual(['closed-1000']);
});

it('gives a reply an ID and its scheduled time', async () => {
  const on = createFixture({ replies: [{ when: { equals: 'poll' }, after: '2s', text: '${message.id} ${message.sentAtMs}' }] });
  await on.come();
  on.deliver(0, 'poll');
  await on.clock.advance(2000);
  expect(on.lines[0]?.got).toEqual(['p0.0.a0 2000.000']);
});

it('measures a late pong from its own ping', async () => {
  const on = createFixture({ ping: '1s' });
  await on.come();
  await on.clock.advance(2200);
  on.lines[0]?.listener.onPong(on.lines[0].got[0] as Buffer, 2200);
  expect(on.samples.ws_ping).toEqual([1200]);
});

it('drops a silent connection, and reconnects with the cookie from its upgrade', async () => {
  const on = createFixture({ silenceMax: '5s', reconnect: { wait: '1s' } });
  await on.come();
  await on.clock.advance(4000);
  on.deliver(0, 'still here');
  await on.clock.advance(4999);
  expect(on.causes).toEqual([]);
  await on.clock.advance(1001);
  expect([on.causes, on.lines[1]?.headers]).toEqual([['silent'], ['cookie', 'server=7']]);
});
