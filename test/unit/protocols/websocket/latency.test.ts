// Tests that WebSocket latencies and timeouts hold only the target's time, with mock connections and a worker that stalls.

import { expect, it, vi } from 'vitest';
import { Stopwatch } from '../../../../node/protocols/websocket/stopwatch.ts';

import { createListenerFixture } from '../../../support/listener-fixture.ts';

/** Messages are due at 500 ms, at 1,500 ms and so on. */
const ECHO = { send: { rate: 1, text: 'hello' }, roundTrip: { when: { equals: 'hello' }, timeout: '100ms' } };
const ASK = { steps: [{ think: '500ms' }, { name: 'ask', text: 'hello', until: { equals: 'hello' }, timeout: '100ms' }] };

async function connect(behavior: object) {
  const fixture = createListenerFixture(behavior);
  const { clock, lines } = fixture;
  const timerNowMs = clock.nowMs;
  const stall = { startMs: 0, endMs: 0 };
  const stalls = {
    totalMs: () => stall.endMs - stall.startMs,
    unreadSinceMs: (nowMs: number) => (nowMs === stall.endMs ? stall.startMs : nowMs),
  };
  Object.assign(clock, { nowMs: () => Math.max(timerNowMs(), stall.endMs), stalls });
  await fixture.connectListeners();
  return {
    ...fixture,
    /** The timers of this time fire at its end. */
    async stall(startMs: number, endMs: number) {
      await clock.advance(startMs - timerNowMs());
      Object.assign(stall, { startMs, endMs });
      await clock.advance(endMs - startMs);
      fixture.flush();
    },
    read: (text: string, arrivedMs: number) => lines[0]?.listener.onMessage(Buffer.from(text), arrivedMs),
  };
}

const requests = [
  ['ws_rtt', ECHO],
  ['ws_step_duration', ASK],
] as const;

it.each(requests)('records a late send as generator delay instead of %s', async (metric, behavior) => {
  const { stall, read, clock, samples, causes } = await connect(behavior);
  await stall(400, 800);
  await clock.advance(7);
  read('hello', 807);
  expect([samples[metric], samples.ep_generator_delay?.at(-1), samples.ep_latency_uncertainty, causes]).toEqual([[7], 300, undefined, []]);
});

it.each(requests)('judges the timeout of %s by the arrival, not by the read', async (metric, behavior) => {
  const cases = [
    { arrivedMs: 507, isExact: true, errors: 0, uncertainty: undefined },
    { arrivedMs: 800, isExact: false, errors: 0, uncertainty: [299] },
    { arrivedMs: 800, isExact: true, errors: 1, uncertainty: undefined },
  ];
  for (const { arrivedMs, isExact, errors, uncertainty } of cases) {
    const { stall, read, timing, samples, causes } = await connect(behavior);
    await stall(501, 800);
    timing.isExact = isExact;
    read('hello', arrivedMs);
    expect([samples[metric], causes.length, samples.ep_latency_uncertainty]).toEqual([[arrivedMs - 500], errors, uncertainty]);
  }
});

it('keeps sending to a frozen target, and counts each wait in full', async () => {
  const { read, clock, timing, samples } = await connect({ ...ECHO, roundTrip: { ...ECHO.roundTrip, timeout: '10s' } });
  Object.assign(timing, { isExact: false, writeDelayMs: () => null });
  await clock.advance(3000);
  for (let count = 0; count < 3; count++) read('hello', 3000);
  expect([samples.ws_rtt, samples.ep_latency_uncertainty]).toEqual([[2500, 1500, 500], undefined]);
});

it.each([
  { send: { rate: 1, text: '${message.sentAtMs}' } },
  { replies: [{ when: { equals: 'go' }, after: '500ms', text: '${message.sentAtMs}' }] },
])('stamps a message with the time of its sending, after a timer for load: %j', async (behavior) => {
  const { stall, read, clock, lines } = await connect(behavior);
  const until = vi.spyOn(clock, 'until');
  read('go', 0);
  await stall(400, 800);
  expect([lines[0]?.received, until.mock.lastCall?.at(-1)]).toEqual([['800.000'], 'load']);
});

it('records the uncertainty of a delivery that was merged with a later one', async () => {
  const { stall, read, timing, samples } = await connect({ delivery: { when: { json: '$.at' }, sentAt: '$.at' } });
  await stall(100, 300);
  timing.isExact = false;
  read('{"at":80}', 250);
  timing.isExact = true;
  read('{"at":245}', 250);
  expect([samples.ws_delivery, samples.ep_latency_uncertainty]).toEqual([[170, 5], [150]]);
});

it('sends one ping after a stall, and gives its pong a whole interval', async () => {
  const { stall, clock, lines, causes } = await connect({ ping: '100ms' });
  await stall(50, 490);
  await clock.advance(99);
  expect([lines[0]?.received.length, causes]).toEqual([1, []]);
  await clock.advance(1);
  expect(causes).toEqual(['no-pong']);
});

it('times the join and a later wait by the arrival of their messages', async () => {
  const steps = ['roster', 'news'].map((name) => ({ name, until: { equals: name } }));
  const { stall, read, clock, samples, causes } = await connect({ joinedWhen: { equals: 'welcome' }, joinTimeout: '100ms', steps });
  await stall(1, 300);
  read('welcome', 10);
  read('roster', 30);
  read('news', 70);
  await clock.advance(1000);
  expect([samples.joinedAt, samples.ws_step_duration, causes]).toEqual([[10], [20, 40], []]);
});

const waitsFor = (...names: string[]) => names.map((name) => ({ name, until: { equals: name }, timeout: '100ms' }));

it.each([
  { behavior: { steps: waitsFor('a', 'b', 'c') }, durations: [250, 249, 20], uncertainties: [250, 249] },
  { behavior: { joinedWhen: { equals: 'a' }, steps: waitsFor('b', 'c') }, durations: [249, 20], uncertainties: [250, 249] },
])('starts a wait at the earliest arrival of a merged message: $durations', async ({ behavior, durations, uncertainties }) => {
  const { stall, read, clock, timing, samples, causes } = await connect(behavior);
  await stall(1, 300);
  timing.isExact = false;
  read('a', 250);
  timing.isExact = true;
  read('b', 250);
  read('c', 270);
  await clock.advance(1);
  expect([samples.ws_step_duration, samples.ep_latency_uncertainty, causes]).toEqual([durations, uncertainties, []]);
});

it.each(requests)('does not excuse a slow direct reply in %s by a stall between the write and the read', async (metric, behavior) => {
  for (const [isDirect, errors, uncertainty] of [
    [true, 1, undefined],
    [false, 0, [80]],
  ] as const) {
    const { stall, read, clock, timing, samples, causes } = await connect(behavior);
    Object.assign(timing, { isExact: false, isDirect: () => isDirect });
    await stall(510, 590);
    await clock.advance(60);
    read('hello', 650);
    expect([samples[metric], causes.length, samples.ep_latency_uncertainty]).toEqual([[150], errors, uncertainty]);
  }
});

it('counts a stall as waiting time of a direct request once the socket has been read', async () => {
  const { stall, clock } = await connect({});
  const stopwatch = new Stopwatch(clock, 0, 0, { timing: { isExact: false, isDirect: () => true } });
  await stall(10, 300);
  expect(stopwatch.waitedMs(300)).toBe(10);
  await clock.advance(20);
  expect(stopwatch.waitedMs(320)).toBe(320);
});

it.each([
  { steps: waitsFor('challenge', 'result'), durations: [10, 295] },
  { steps: waitsFor('result'), durations: [305] },
])('records a late message of replies as the uncertainty of a wait: $durations', async ({ steps, durations }) => {
  const { stall, read, clock, samples, causes } = await connect({ steps, replies: [{ when: { equals: 'challenge' }, text: 'proof' }] });
  await stall(1, 300);
  read('challenge', 10);
  await clock.advance(5);
  read('result', 305);
  expect([samples.ws_step_duration, samples.ep_latency_uncertainty, causes]).toEqual([durations, [290], []]);
});

it('applies the timeout to a message that was read before its wait began', async () => {
  const { stall, read, clock, samples, causes } = await connect({ steps: waitsFor('a', 'b') });
  await stall(1, 300);
  read('a', 10);
  read('b', 250);
  await clock.advance(1);
  expect([samples.ws_step_duration, causes]).toEqual([[10, 240], ['timeout']]);
});

it('leaves the lateness of a reconnection out of ws_connecting', async () => {
  const { stall, disconnect, samples } = await connect({ reconnect: { wait: '1s', jitter: 0 } });
  disconnect(0);
  await stall(900, 1200);
  expect([samples.ws_connecting, samples.ep_generator_delay]).toEqual([
    [0, 0],
    [0, 200],
  ]);
});

it('counts a backlog, excludes the lateness of an impaired link, and distrusts a timestamp before the request', async () => {
  const { clock } = await connect({});
  await clock.advance(500);
  const stopwatch = new Stopwatch(clock, 100, 400, { backlogMs: 250 });
  expect(stopwatch.sample(450, { isExact: true, writeDelayMs: () => 20 })).toEqual({ latencyMs: 280, delayMs: 70, uncertaintyMs: 0 });
  expect(stopwatch.sample(399, { isExact: true }).latencyMs).toBe(350);
});

it('does not blame the target for a stall during the write', async () => {
  const { clock, stall } = await connect({});
  await stall(100, 250);
  const stopwatch = new Stopwatch(clock, 100, 100);
  const onTimeout = vi.fn();
  stopwatch.startTimeout(120, onTimeout);
  await clock.advance(20);
  expect(onTimeout).not.toHaveBeenCalled();
  expect(stopwatch.sample(270, { isExact: true })).toEqual({ latencyMs: 170, delayMs: 0, uncertaintyMs: 150 });
});
