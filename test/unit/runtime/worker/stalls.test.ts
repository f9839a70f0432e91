// Tests what the worker's timers do after a stall: they spread the backlog, hold timeouts back, and bound late reads.

import { expect, it, onTestFinished, vi } from 'vitest';
import { lateReadMs, stalledMs } from '../../../../node/base/clock.ts';
import { hookCallSchema } from '../../../../node/plan/http-call-schema.ts';
import { HttpExchange } from '../../../../node/protocols/http/exchange.ts';
import { compileSetupRequests } from '../../../../node/protocols/http/setup-requests.ts';
import { createStreamSeries } from '../../../../node/protocols/http/stream/metrics.ts';
import { StreamReader } from '../../../../node/protocols/http/stream/reader.ts';
import { Stopwatch as SipStopwatch } from '../../../../node/protocols/sip/stopwatch.ts';
import { Stopwatch as WebSocketStopwatch } from '../../../../node/protocols/websocket/stopwatch.ts';
import { createTimers } from '../../../../node/runtime/worker/timers.ts';

function createWorker() {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const nowMs = () => Number(vi.getMockedSystemTime());
  const latenessMs: number[] = [];
  const timers = createTimers({ nowMs, onFired: (ms) => latenessMs.push(ms), onError: () => expect.unreachable(), monitorsStalls: true });
  const stall = (ms: number) => vi.setSystemTime(nowMs() + ms);
  return { timers, nowMs, stall, latenessMs };
}

it.each([
  ['load', 100, [110, 130, 150, 170, 190, 210, 250]],
  ['load', 5, [15, 50, 90, 130, 170, 210, 250]],
  [undefined, 100, [110, 110, 110, 130, 170, 210, 250]],
] as const)('fires timers of the kind %s after a stall of %i ms at %j', (kind, stallMs, expectedMs) => {
  const { timers, nowMs, stall, latenessMs } = createWorker();
  const firedMs: number[] = [];
  for (let atMs = 10; atMs <= 250; atMs += 40) timers.at(atMs, () => firedMs.push(nowMs()), kind);
  stall(stallMs);
  vi.advanceTimersByTime(1000);
  expect([firedMs, latenessMs.length, latenessMs[0]]).toEqual([expectedMs, expectedMs.length, stallMs]);
});

it('spreads the backlog of a user who waits for one start after the other', async () => {
  const { timers, nowMs, stall } = createWorker();
  const firedMs: number[] = [];
  void (async () => {
    for (let atMs = 10; atMs <= 250; atMs += 40) firedMs.push(await timers.until(atMs, undefined, 'load').then(nowMs));
  })();
  stall(100);
  await vi.advanceTimersByTimeAsync(1000);
  // The user has caught up as soon as its next start is on time.
  expect(firedMs).toEqual([110, 130, 150, 170, 170, 210, 250]);
});

it('spreads the think times that ended during a stall, before their responses were read', async () => {
  const { timers, nowMs, stall } = createWorker();
  stall(200);
  const starts = [100, 140, 180].map((dueMs) => timers.until(dueMs, undefined, 'load').then(nowMs));
  await vi.advanceTimersByTimeAsync(1000);
  expect(await Promise.all(starts)).toEqual([200, 220, 240]);
});

it('spreads the whole backlog of a long stall, although sending it takes time', () => {
  const { timers, nowMs, stall } = createWorker();
  const firedMs: number[] = [];
  for (let atMs = 10; atMs < 4000; atMs += 500) timers.at(atMs, () => firedMs.push(nowMs()) && stall(1), 'load');
  stall(4000);
  vi.advanceTimersByTime(2000);
  expect(firedMs.map((atMs) => Math.round(atMs / 100))).toEqual([40, 41, 42, 43, 44, 45, 46, 47]);
});

it('catches up within a second after a long stall, without holding up new load', () => {
  const { timers, nowMs, stall } = createWorker();
  const firedMs: number[] = [];
  const note = () => firedMs.push(nowMs());
  timers.at(10, () => timers.at(nowMs() + 20, note, 'load'), 'load');
  timers.at(9010, note, 'load');
  stall(9000);
  vi.advanceTimersByTime(2000);
  expect(firedMs).toEqual([9030, 9910]);
});

it.each([
  ['has caught up', null, 10],
  ['stays behind', 5, 1000],
])('holds a timeout back while bytes are unread, and fires it once if the reader %s', (_, sinceMs, waitMs) => {
  const { timers } = createWorker();
  const onTimeout = vi.fn();
  timers.at(10, onTimeout, 'timeout');
  timers.stalls?.setUnread(timers, 5);
  vi.advanceTimersByTime(500);
  expect(onTimeout).not.toHaveBeenCalled();
  timers.stalls?.setUnread(timers, sinceMs);
  vi.advanceTimersByTime(waitMs);
  expect(onTimeout).toHaveBeenCalledOnce();
});

it('doubts an arrival time only by the stall that precedes its read', () => {
  const { timers, nowMs, stall } = createWorker();
  vi.advanceTimersByTime(500);
  expect([lateReadMs(timers, 0, nowMs()), stalledMs(timers)]).toEqual([0, 0]);
  stall(100);
  expect([lateReadMs(timers, 0, 600), lateReadMs(timers, 0, 530), lateReadMs(timers, 590, 600)]).toEqual([100, 30, 10]);
  vi.advanceTimersByTime(10);
  expect(lateReadMs(timers, 0, nowMs())).toBe(110);
  vi.advanceTimersByTime(10);
  expect([lateReadMs(timers, 0, nowMs()), stalledMs(timers)]).toEqual([0, 110]);
});

function startRequest(worker = createWorker(), options = {}) {
  const exchange = new HttpExchange(worker.timers, { onExchangeEnd() {} });
  exchange.start({ dispatch() {} }, {} as never, [], {
    nowMs: worker.nowMs(),
    dueMs: 0,
    deadlineMs: 200,
    redirects: 0,
    body: 'count',
    memory: null,
    ...options,
  });
  return { ...worker, exchange };
}

it('gives a connecting request the time of every stall back, up to a limit', () => {
  const { exchange, nowMs, stall } = startRequest();
  const timeouts = [300, 300, 10_000].map((stallMs) => {
    stall(stallMs);
    return exchange.hasTimedOut(nowMs());
  });
  expect(timeouts).toEqual([false, false, true]);
});

it('doubts a first byte that has waited together with the rest of its response', () => {
  const { exchange, stall } = startRequest();
  exchange.sent({ abort() {} });
  stall(150);
  exchange.begin(200, () => ({}), 100);
  exchange.end(100, true);
  expect([exchange.latencyMs, exchange.uncertaintyMs, exchange.phaseUncertaintyMs]).toEqual([100, 0, 100]);
});

it('doubts a large body only by the stalls during its transfer', () => {
  const { exchange, stall } = startRequest();
  exchange.sent({ abort() {} });
  stall(100);
  vi.advanceTimersByTime(30);
  exchange.begin(200, () => ({}));
  exchange.take(Buffer.alloc(100_000));
  stall(40);
  exchange.end();
  expect([exchange.latencyMs, exchange.uncertaintyMs]).toEqual([170, 40]);
});

it.each([
  [30, 0, 30],
  [200, 0, 50],
  [200, 1000, 0],
  [400, 0, 50],
  [400, 2000, 0],
])('after catching up on a stall of %i ms and %i ms more, doubts a latency of 50 ms by %i ms', (stallMs, laterMs, uncertaintyMs) => {
  const worker = createWorker();
  for (const atMs of [10, 20]) worker.timers.at(atMs, () => {}, 'load');
  worker.stall(stallMs);
  vi.advanceTimersByTime(30 + laterMs);
  const { exchange, nowMs } = startRequest(worker);
  exchange.sent({ abort() {} });
  vi.advanceTimersByTime(50);
  exchange.end(nowMs(), true);
  expect(exchange.uncertaintyMs).toBe(uncertaintyMs);
});

it.each([
  [400, 150, 0],
  [400, 399, 399],
  [200, 199, 0],
])('after a stall of %i ms, doubts a response that was stamped at %i ms by %i ms', (stallMs, arrivedMs, uncertaintyMs) => {
  const { exchange, timers, stall } = startRequest();
  exchange.sent({ abort() {} });
  timers.at(10, () => {}, 'load');
  stall(stallMs - 10);
  vi.advanceTimersByTime(10);
  exchange.end(arrivedMs, true);
  expect(exchange.uncertaintyMs).toBe(uncertaintyMs);
});

it.each([
  [true, false],
  [false, true],
])('after a stall, if the link of a request is impaired: %s, it has timed out: %s', (hasUntimedLink, hasTimedOut) => {
  const { exchange, nowMs, stall } = startRequest();
  exchange.sent({ abort() {} });
  exchange.hasUntimedLink = hasUntimedLink;
  stall(220);
  expect(exchange.hasTimedOut(nowMs())).toBe(hasTimedOut);
});

it.each([
  [0, true],
  [150, false],
])('if %i ms of its backlog are uncertain, a request has timed out: %s', (uncertainBacklogMs, hasTimedOut) => {
  const worker = createWorker();
  vi.advanceTimersByTime(180);
  const { exchange } = startRequest(worker, { backlogMs: 180, uncertainBacklogMs });
  exchange.sent({ abort() {} });
  vi.advanceTimersByTime(50);
  expect(exchange.hasTimedOut(230)).toBe(hasTimedOut);
});

it.each([
  [0, 60],
  [1000, 0],
])('%i ms after a short stall, doubts a wait of 60 ms for a shared connection by %i ms', (laterMs, uncertaintyMs) => {
  const worker = createWorker();
  for (const atMs of [10, 20]) worker.timers.at(atMs, () => {}, 'load');
  worker.stall(100);
  vi.advanceTimersByTime(30 + laterMs);
  const { exchange, nowMs } = startRequest(worker);
  vi.advanceTimersByTime(60);
  exchange.endWait(60, true);
  exchange.sent({ abort() {} });
  exchange.end(nowMs(), true);
  expect(exchange.uncertaintyMs).toBe(uncertaintyMs);
});

it('spreads the events of a stream that have waited together over the stall, and keeps their rate', () => {
  const samples: [string, number][] = [];
  const recorder = { trend: (metric: string) => ({ record: (ms: number) => samples.push([metric, ms]) }), counter: () => ({ add() {} }) };
  const reader = new StreamReader(
    { format: 'lines', series: createStreamSeries(recorder as never, {}), timeoutMs: 1000 },
    { onEvent() {} },
  );
  const { exchange, stall } = startRequest(createWorker(), { reader });
  exchange.sent({ abort() {} });
  stall(160);
  exchange.begin(200, () => ({}), 150);
  exchange.take(Buffer.from('a\nb\nc\n'), 150);
  vi.advanceTimersByTime(40);
  exchange.take(Buffer.from('d\n'));
  vi.advanceTimersByTime(5);
  reader.stopAtEvent();
  expect(exchange.latencyMs).toBe(200);
  expect(samples).toEqual([
    ['http_stream_first_event', 150],
    ['ep_latency_uncertainty', 150],
    ['http_stream_gap', 50],
    ['ep_latency_uncertainty', 50],
    ['http_stream_gap', 50],
    ['ep_latency_uncertainty', 50],
    ['http_stream_gap', 50],
    ['http_stream_event_rate', 20],
  ]);
});

it('does not doubt a single request that was sent late', () => {
  const worker = createWorker();
  worker.timers.at(10, () => {}, 'load');
  worker.stall(100);
  vi.advanceTimersByTime(30);
  const { exchange, nowMs } = startRequest(worker);
  exchange.sent({ abort() {} });
  vi.advanceTimersByTime(50);
  exchange.end(nowMs(), true);
  expect(exchange.uncertaintyMs).toBe(0);
});

it.each([
  [0, 50],
  [1000, 0],
])('%i ms after a catch-up, doubts WebSocket and SIP round trips of 50 ms by %i ms', (laterMs, uncertaintyMs) => {
  const { timers, nowMs, stall } = createWorker();
  for (const atMs of [10, 20]) timers.at(atMs, () => {}, 'load');
  stall(100);
  vi.advanceTimersByTime(30 + laterMs);
  const webSocket = new WebSocketStopwatch(timers, nowMs());
  const sip = new SipStopwatch({ clock: timers, isArrivalExact: true });
  sip.resume(nowMs(), undefined);
  vi.advanceTimersByTime(50);
  expect(webSocket.sample(nowMs(), { isExact: true }).uncertaintyMs).toBe(uncertaintyMs);
  expect(sip.read(nowMs()).uncertaintyMs).toBe(uncertaintyMs);
});

it("records the uncertainty of a WebSocket user's login", () => {
  const samples: unknown[] = [];
  const trend = (metric: string, tags?: object) => ({ record: (ms: number) => samples.push([metric, tags, ms]) });
  const login = hookCallSchema.parse({ name: 'login', url: 'http://chat.test/login' });
  const [step] = compileSetupRequests([login], { trend } as never, 'ws_http_req_duration', () => expect.unreachable());
  const { exchange, stall } = startRequest();
  exchange.sent({ abort() {} });
  stall(150);
  exchange.end();
  step!.call.metrics!.add(exchange, true, false);
  expect(samples).toContainEqual(['ep_latency_uncertainty', { name: 'login', scope: 'ws_http_req_duration' }, 150]);
});

it('does not take a worker whose every beat is slightly late for one that never runs', () => {
  const { timers, nowMs, stall } = createWorker();
  for (let beat = 0; beat < 10; beat++) {
    stall(3);
    vi.advanceTimersByTime(10);
  }
  expect([nowMs(), stalledMs(timers)]).toEqual([130, 60]);
});

it.each([
  [0.01, 8],
  [0, 20],
])('of 20 requests that are %f ms apart, starts %i before it reads its sockets', (gapMs, count) => {
  const { timers } = createWorker();
  let startedCount = 0;
  let startedBeforeReading = 0;
  timers.at(4.1, () => setImmediate(() => (startedBeforeReading = startedCount)));
  for (let user = 0; user < 20; user++) timers.at(4.5 + user * gapMs, () => startedCount++, 'load');
  vi.advanceTimersByTime(10);
  expect([startedBeforeReading, startedCount]).toEqual([count, 20]);
});
