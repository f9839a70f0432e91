// Tests both halves of P8 with journeys over simulated connections. The latencies are those that a generator without any
// delay would measure, which include every wait for the target, and no delay of the generator changes them.

import { describe, expect, it, vi } from 'vitest';
import { Pace } from '../../node/base/pace.ts';
import { compileJourney } from '../../node/endpoints/http/compile.ts';
import { JourneyEndpoint } from '../../node/endpoints/http/journey.ts';
import { optionsSchema } from '../../node/endpoints/http/options.ts';
import { createIterationSeries } from '../../node/protocols/http/iteration-series.ts';
import { RequestTiming } from '../../node/protocols/http/request-timing.ts';
import { Http1Pool } from '../../node/protocols/http/transport/http1-pool.ts';
import { HttpSockets } from '../../node/protocols/http/transport/sockets.ts';
import type { StreamListener } from '../../node/protocols/tcp/stream.ts';
import { StreamTiming } from '../../node/protocols/tcp/stream-timing.ts';
import { fc } from '../support/fast-check.ts';
import { ManualClock } from '../support/manual-clock.ts';

const ORIGIN = 'http://shop.test';
const RESPONSE = Buffer.from('HTTP/1.1 204 No Content\r\n\r\n');

interface Step {
  readonly serviceMs: number;
  /** How late the generator's timer fires before the request, and how late it reads the response. */
  readonly timerMs: number;
  readonly readMs: number;
}

/** All users share one connection, whose requests follow `steps`. */
async function simulate(steps: readonly Step[], behavior: object, userCount = 1) {
  const manual = new ManualClock(0);
  let sentCount = 0;
  const until = (atMs: number) => manual.until(Math.max(atMs, manual.nowMs()) + (steps[sentCount]?.timerMs ?? 0));
  const clock = { nowMs: manual.nowMs, at: manual.at, cancel: manual.cancel, until };
  const samples: Record<string, number[]> = {};
  const series = (metric: string) => {
    const add = (value: number) => (samples[metric] = [...(samples[metric] ?? []), value]);
    return { add, record: add, set: add };
  };
  const timing = new StreamTiming(0);
  const write = () => {
    const { serviceMs, readMs } = steps[sentCount++]!;
    const arrivesMs = clock.nowMs() + serviceMs;
    timing.writtenMs = clock.nowMs();
    clock.at(arrivesMs + readMs, () => {
      timing.noteArrival(arrivesMs, true);
      socket.owner.onBytes(RESPONSE, arrivesMs);
    });
  };
  const socket = { owner: {} as StreamListener, stream: { isConnected: true, isWritable: true, timing }, isPersistent: true, write };
  const link = { proxy: null } as never;
  const sockets = new HttpSockets({ clock, link, metrics: null, connectTimeoutMs: 1000 });
  const pool = new Http1Pool({ origin: ORIGIN, sockets, link, throttle: null, keepAlive: true }, 1);
  pool.adoptSocket(socket as never);
  const options = optionsSchema.parse({ repeat: steps.length / userCount, timeout: '60s', requests: [{ url: ORIGIN }], ...behavior });
  const connections = { dispatcherOf: () => pool, release() {} };
  const lateness = vi.fn();
  const recorder = { counter: series, rate: series, trend: series };
  const group = {
    options,
    journey: compileJourney(options, recorder as never, () => expect.unreachable()),
    transport: { clock, link, connections, isAdmitted: () => true, sweeper: { add() {}, remove() {} } },
    ...createIterationSeries({ recorder, health: {} } as never),
    delays: { onLate: lateness, recordUncertainty() {} },
    active: new Set(),
  };
  const context = {
    dueMs: 0,
    values: {},
    rng: { float: () => 0.5 },
    signal: new AbortController().signal,
    iterations: { next: () => true },
    expect: () => new Proxy({}, { get: () => () => {} }),
    joined() {},
    fail: expect.unreachable,
  };
  const runs = Array.from({ length: userCount }, () => new JourneyEndpoint(group as never, context as never).run());
  await Promise.all([manual.advance(3_600_000), ...runs]);
  return { samples, lateness };
}

/** Returns the times in a queue with one server, at which a request arrives every `everyMs`. */
function queueLatencies(steps: readonly Step[], everyMs: number): number[] {
  let freeMs = 0;
  return steps.map(({ serviceMs }, index) => {
    freeMs = Math.max(freeMs, index * everyMs) + serviceMs;
    return freeMs - index * everyMs;
  });
}

const durationMs = fc.oneof(fc.integer({ min: 1, max: 20 }), fc.integer({ min: 1, max: 2000 }));

describe.each([
  ['counts every wait for the target', fc.constant(0)],
  ['counts no delay of the generator', durationMs],
])('latency %s', (_, delayMs) => {
  const anySteps = fc.array(fc.record({ serviceMs: durationMs, timerMs: delayMs, readMs: delayMs }), { minLength: 1, maxLength: 10 });

  it('at a fixed pace', async () =>
    await fc.assert(
      fc.property(anySteps, durationMs, async (steps, everyMs) => {
        const { samples } = await simulate(steps, { every: `${everyMs}ms` });
        expect(samples.http_req_duration).toEqual(queueLatencies(steps, everyMs));
        expect(samples.iteration_duration).toEqual(queueLatencies(steps, everyMs));
      }),
    ));

  it('with think times', async () =>
    await fc.assert(
      fc.property(anySteps, durationMs, async (steps, thinkMs) => {
        const { samples } = await simulate(steps, { think: `${thinkMs}ms` });
        expect(samples.http_req_duration).toEqual(steps.map(({ serviceMs }) => serviceMs));
      }),
    ));

  it('in the queue of a connection', async () =>
    await fc.assert(
      fc.property(anySteps, async (steps) => {
        const { samples } = await simulate(steps, {}, steps.length);
        expect(samples.http_req_duration).toEqual(queueLatencies(steps, 0));
      }),
    ));
});

it.each([
  ['the generator', { serviceMs: 10, timerMs: 0, readMs: 990 }, [0, 900, 1800], true],
  ['the target', { serviceMs: 1000, timerMs: 0, readMs: 0 }, [0, 0, 0], false],
])('when %s cannot keep the pace, reports only what the generator has delayed', async (_, step, delaysMs, isLate) => {
  const { samples, lateness } = await simulate([step, step, step], { every: '100ms' });
  expect([samples.ep_generator_delay, lateness.mock.calls.length > 0]).toEqual([delaysMs, isLate]);
});

it('counts a timestamp from before the request as the time of the read', async () => {
  const { samples } = await simulate([{ serviceMs: -500, timerMs: 0, readMs: 530 }], {});
  expect(samples.http_req_duration).toEqual([30]);
});

it('leaves name lookups and its own work out of each connection attempt', async () => {
  const clock = new ManualClock(0);
  const timing = new (class extends RequestTiming {
    start = () => this.restart({ nowMs: 0, dueMs: 0, redirects: 0 });
  })(clock);
  timing.start();
  for (const roundTripsMs of [20, 30]) {
    await clock.advance(100);
    timing.endWait(roundTripsMs, true);
  }
  expect([timing.blockedMs, timing.generatorDelayMs]).toEqual([50, 150]);
});

it('keeps an uncertain backlog in the latency, and reports its uncertainty', () => {
  const onUncertainBacklog = vi.fn();
  const pace = new Pace(0, 100, { onLate: () => expect.unreachable(), onUncertainBacklog });
  for (const endMs of [110, 220, 330]) pace.advance(endMs, 0, 8);
  expect([pace.backlogMs, pace.certainBacklogMs, onUncertainBacklog.mock.calls.flat()]).toEqual([30, 6, [8, 16, 24]]);
});
