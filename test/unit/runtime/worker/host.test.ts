// Tests a worker's scheduler on fake timers. Every session starts and stops as planned, takeovers are ramped, commands
// change the load, and neither an expired grant nor a broken endpoint can leave load running.

import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { Clock } from '../../../../node/base/clock.ts';
import { isLoadLevel, METRIC } from '../../../../node/stats/metrics/builtin-metrics.ts';
import { type EndpointBehavior, type FakeWorker, leaveOnAbort, startFakeWorker } from '../../../support/swarm/fake-worker.ts';

beforeEach(() => {
  vi.useFakeTimers();
});
afterEach(() => {
  vi.useRealTimers();
});

const scenarioOf = (load: object, overrides: object = {}) => ({
  name: 'fake',
  shards: { endpoints: 100 },
  groups: { people: { type: 'fake', load, gracefulStop: '1s', ...overrides } },
});
const ramp = { endpoints: 10, shape: [{ ramp: 10, over: '10s' }, { hold: '5s' }, { ramp: 0, over: '10s' }] };
const step = { endpoints: 4, shape: [{ step: 4, for: '20s' }] };

async function startLoadedWorker(
  scenario: object,
  behavior?: EndpointBehavior,
  options?: { fromMs?: number; restartRatePerS?: number; grantMs?: number },
): Promise<FakeWorker> {
  const worker = await startFakeWorker(scenario, behavior);
  worker.send({ type: 'grant', untilMs: worker.nowMs() + (options?.grantMs ?? 1_000_000) });
  for (const shard of worker.shards.filter(({ kind }) => kind === 'endpoints')) worker.load(shard, options);
  return worker;
}

const errorsOf = (worker: FakeWorker) =>
  worker.of('delta').flatMap(({ errors }) => errors.map(({ side, cause, count }) => `${side} ${cause} ${count}`));
const countsOf = (worker: FakeWorker) => {
  const loads = worker.of('delta').flatMap(({ load }) => load);
  const sum = (name: 'started' | 'finished' | 'failed') => loads.reduce((total, load) => total + load[name], 0);
  return { started: sum('started'), finished: sum('finished'), failed: sum('failed') };
};

describe('the plan', () => {
  const stepOf = (endpoints: number) => scenarioOf({ endpoints, shape: [{ step: endpoints, for: '20s' }] });

  it('starts a small step immediately', async () => {
    const worker = await startLoadedWorker(stepOf(90));
    await worker.advance(100);
    expect(worker.sessions.map(({ dueMs }) => dueMs)).toEqual(Array(90).fill(1000));
  });

  it.each([
    [1000, 672],
    [5000, 1000],
  ])('schedules a step of %i endpoints in slices over %i ms', async (endpoints, spreadMs) => {
    const worker = await startLoadedWorker(stepOf(endpoints));
    await worker.advance(2000);
    expect(worker.sessions).toHaveLength(endpoints);
    expect(Math.max(...worker.sessions.map(({ dueMs }) => dueMs)) - 1000).toBe(spreadMs);
    expect(worker.sessions.filter(({ startedMs, dueMs }) => startedMs < dueMs)).toEqual([]);
  });

  it('keeps the planned times of a high arrival rate', async () => {
    const worker = await startLoadedWorker(scenarioOf({ rate: 5000, shape: [{ step: 5000, for: '1s' }] }, { stay: '1s' }));
    await worker.advance(3000);
    expect(worker.sessions).toHaveLength(5000);
    expect(Math.max(...worker.sessions.map(({ dueMs }) => dueMs))).toBeLessThanOrEqual(2000);
  });

  it('serves its sockets between slices, and reports endpoints that it starts too slowly as late', async () => {
    const costsTwoMs: EndpointBehavior = (context, session) => {
      vi.setSystemTime(Number(vi.getMockedSystemTime()) + 2);
      return leaveOnAbort(context, session);
    };
    const worker = await startLoadedWorker(stepOf(400), costsTwoMs);
    let maxPerTurn = 0;
    while (worker.sessions.length < 400) {
      const before = worker.sessions.length;
      vi.advanceTimersToNextTimer();
      maxPerTurn = Math.max(maxPerTurn, worker.sessions.length - before);
    }
    expect(maxPerTurn).toBe(16);
    await worker.advance(1000);
    expect(worker.of('delta')[0]?.health.latenessMsP99).toBeGreaterThan(500);
  });

  it('starts and stops every session on schedule', async () => {
    const worker = await startLoadedWorker(scenarioOf(ramp));
    await worker.advance(30_000);
    expect(worker.sessions.map(({ startedMs, dueMs }) => [startedMs, Math.round(dueMs)])).toEqual(
      Array.from({ length: 10 }, (_, slot) => [1000 + slot * 1000, 1000 + slot * 1000]),
    );
    expect(worker.sessions.map(({ stoppedMs }) => stoppedMs)).toEqual(
      Array.from({ length: 10 }, (_, slot) => 1000 + 15_000 + (10 - slot) * 1000),
    );
    expect(worker.sessions.every(({ reason }) => reason === 'leave')).toBe(true);
    expect(worker.of('stopped')).toEqual([{ type: 'stopped', ids: ['0.1'], finished: true, isComplete: true }]);
    expect(countsOf(worker)).toEqual({ started: 10, finished: 10, failed: 0 });
  });

  it('reports owned and active endpoints once per second, with their claims', async () => {
    const worker = await startLoadedWorker(scenarioOf(ramp));
    await worker.advance(12_500);
    const loads = worker.of('delta').map(({ load }) => load[0]);
    expect(loads.slice(0, 3).map((load) => load?.owned)).toEqual([2, 3, 4]);
    expect(loads.at(-1)).toMatchObject({ group: 'people', owned: 10, active: 10, started: 0, claims: ['0.1'] });
    expect(worker.of('delta')).toHaveLength(12);
  });

  it('reports the peak of a second even if it has passed by its end', async () => {
    const shape = [
      { step: 2, for: '1200ms' },
      { step: 10, for: '300ms' },
      { step: 3, for: '5s' },
    ];
    const worker = await startLoadedWorker(scenarioOf({ endpoints: 10, shape }));
    await worker.advance(4000);
    const levels = worker.of('delta').flatMap(({ series }) => series.filter(isLoadLevel));
    const highest = (metric: string, group?: string): number[] =>
      levels.filter((level) => level.metric === metric && level.tags.group === group).map(({ data }) => data.max);
    for (const group of ['people', undefined]) {
      expect(highest('ep_active', group)).toEqual([2, 10, 3, 3]);
      expect(highest('ep_planned', group)).toEqual([2, 10, 3, 3]);
    }
  });

  it('is finished when all its sessions end early', async () => {
    const worker = await startLoadedWorker(scenarioOf(step), async (context) => context.joined());
    await worker.advance(1000);
    expect(worker.of('stopped')).toEqual([{ type: 'stopped', ids: ['0.1'], finished: true, isComplete: true }]);
    // The planned load was executed, so it is not missing from the run.
    await worker.advance(20_000);
    const loads = worker.of('delta').map(({ load }) => load[0]);
    expect(loads.at(15)).toMatchObject({ owned: 4, active: 0 });
    expect(loads.at(-1)).toBeUndefined();
  });
});

describe('takeover', () => {
  it('restarts the current sessions at the restart rate, and skips finished ones', async () => {
    const worker = await startLoadedWorker(scenarioOf({ endpoints: 10, shape: [{ step: 10, for: '60s' }] }), leaveOnAbort, {
      fromMs: 20_000,
      restartRatePerS: 2,
    });
    await worker.advance(0);
    expect(worker.sessions).toHaveLength(1);
    await worker.advance(10_000);
    expect(worker.sessions.map(({ startedMs }) => startedMs)).toEqual(Array.from({ length: 10 }, (_, index) => 1000 + index * 500));
    expect(worker.sessions.map(({ dueMs }) => dueMs)).toEqual(worker.sessions.map(({ startedMs }) => startedMs));
  });

  it('keeps the restart rate when a command changes the plan meanwhile', async () => {
    const load = { endpoints: 10, shape: [{ step: 10, for: '60s' }] };
    const worker = await startLoadedWorker(scenarioOf(load), leaveOnAbort, { fromMs: 20_000, restartRatePerS: 2 });
    await worker.advance(1_100);
    worker.send({ type: 'scale', scale: { group: '*', factor: 1.1, atMs: 21_500 } });
    await worker.advance(10_000);
    expect(worker.sessions.map(({ startedMs }) => startedMs)).toEqual([1000, 1500, 2000, 2500, 2500, 3000, 3500, 4000, 4500, 5000, 5500]);
  });

  it('skips past sessions and runs future ones as planned', async () => {
    const worker = await startLoadedWorker(scenarioOf(ramp), leaveOnAbort, { fromMs: 24_500, restartRatePerS: 100 });
    await worker.advance(5_000);
    expect(worker.sessions.map(({ endpointIndex }) => endpointIndex)).toEqual([0]);
    expect(worker.of('stopped')).toMatchObject([{ finished: true }]);
  });
});

describe('commands', () => {
  it('stops gracefully: drains, then abandons and counts the remaining sessions', async () => {
    const stubborn: EndpointBehavior = (context) => {
      context.joined();
      return context.endpointIndex === 0 ? new Promise(() => {}) : leaveOnAbort(context, undefined as never);
    };
    const worker = await startLoadedWorker(scenarioOf(step), stubborn);
    await worker.advance(1000);
    worker.send({ type: 'stop', ids: ['0.1', '7.1'], graceMs: 500, reason: 'test' });
    await worker.advance(0);
    expect(worker.sessions.map(({ reason }) => reason)).toEqual(['drain', 'drain', 'drain', 'drain']);
    expect(worker.of('stopped')).toEqual([{ type: 'stopped', ids: ['7.1'], finished: false }]);
    await worker.advance(1200);
    expect(worker.of('stopped')[1]).toEqual({ type: 'stopped', ids: ['0.1'], finished: false });
    // The last measurements of a claim carry its ID too, because another node may have been the rightful owner.
    const ends = worker.of('delta').flatMap(({ load }) => load.filter(({ finished, failed }) => finished + failed > 0));
    expect(ends.length).toBeGreaterThan(0);
    expect(ends.every(({ claims }) => claims.includes('0.1'))).toBe(true);
    expect(errorsOf(worker)).toEqual(['generator overstayed 1']);
    await worker.advance(30_000);
    expect(worker.sessions).toHaveLength(4);
  });

  it.each([
    ['keeps counting', { isHandover: true, isYield: true }, 10_000],
    ['stops counting', { isHandover: true }, 1000],
  ])('%s the stay of an endpoint that gave up, after a stop with %o', async (_, flags, undeliveredMs) => {
    const firstGivesUp: EndpointBehavior = async (context, session) => {
      if (context.endpointIndex > 0) return leaveOnAbort(context, session);
      context.expect('audio-in');
    };
    const worker = await startLoadedWorker({ ...scenarioOf(step), shards: { endpoints: 2 } }, firstGivesUp);
    await worker.advance(1000);
    worker.send({ type: 'stop', ids: ['1.1'], graceMs: 1000, reason: 'test', ...flags });
    await worker.advance(9000);
    const rates = worker.of('delta').flatMap(({ series }) => series.filter(({ metric }) => metric === METRIC.delivered));
    expect(rates.reduce((sum, { data }) => sum + (data.kind === 'rate' ? data.total : 0), 0)).toBe(undeliveredMs);
  });

  it('does not abandon sessions whose grace period passes while the worker is stalled', async () => {
    let clock: Clock;
    const leaveSlowly: EndpointBehavior = async (context, session) => {
      await leaveOnAbort(context, session);
      await clock.until(clock.nowMs() + 400);
    };
    const worker = await startFakeWorker(scenarioOf(step), leaveSlowly, (group) => {
      clock = group.clock;
      return {};
    });
    worker.send({ type: 'grant', untilMs: worker.nowMs() + 60_000 });
    for (const shard of worker.shards.filter(({ kind }) => kind === 'endpoints')) worker.load(shard);
    await worker.advance(1000);
    worker.send({ type: 'stop', ids: ['0.1'], graceMs: 500, reason: 'test' });
    await worker.advance(0);
    vi.setSystemTime(Number(vi.getMockedSystemTime()) + 3000);
    await worker.advance(2000);
    expect(worker.of('stopped')).toEqual([{ type: 'stopped', ids: ['0.1'], finished: false }]);
    expect(errorsOf(worker)).toEqual([]);
  });

  it('scales up and down without disturbing the remaining endpoints', async () => {
    const worker = await startLoadedWorker(scenarioOf(step));
    await worker.advance(2_000);
    worker.send({ type: 'scale', scale: { group: 'people', factor: 2, atMs: 3_000 } });
    await worker.advance(500);
    expect(worker.activeCount()).toBe(4);
    await worker.advance(1_000);
    expect(worker.activeCount()).toBe(8);
    worker.send({ type: 'scale', scale: { group: '*', factor: 0.5, atMs: 5_000 } });
    await worker.advance(2_000);
    expect(worker.activeCount()).toBe(2);
    expect(worker.sessions).toHaveLength(8);
    expect(worker.sessions.slice(0, 2).map(({ stoppedMs }) => stoppedMs)).toEqual([null, null]);
    await worker.advance(20_000);
    expect(worker.activeCount()).toBe(0);
    expect(worker.of('stopped')).toMatchObject([{ finished: true }]);
  });

  it('resumes paused load, also after a takeover during the pause', async () => {
    const scale = (factor: number, atMs: number) => ({ type: 'scale' as const, scale: { group: '*', factor, atMs } });
    const worker = await startLoadedWorker(scenarioOf(step));
    worker.send(scale(0, 2_000));
    await worker.advance(4_000);
    expect(worker.activeCount()).toBe(0);
    worker.send(scale(1, 5_000));
    await worker.advance(2_000);
    expect(worker.activeCount()).toBe(4);

    const successor = await startFakeWorker(scenarioOf(step));
    successor.send({ type: 'grant', untilMs: successor.nowMs() + 1_000_000 });
    const takeover = { t0Ms: successor.nowMs() - 3_000, fromMs: 3_000, restartRatePerS: 1000, scales: [scale(0, 2_000).scale] };
    for (const shard of successor.shards) successor.send({ type: 'load', id: `${shard.id}.2`, shard, ...takeover });
    await successor.advance(1_000);
    expect(successor.activeCount()).toBe(0);
    successor.send(scale(1, 5_000));
    await successor.advance(2_000);
    expect(successor.activeCount()).toBe(4);
  });

  it('does not scale a group that the command does not name', async () => {
    const worker = await startLoadedWorker(scenarioOf(step));
    worker.send({ type: 'scale', scale: { group: 'others', factor: 3, atMs: 1_000 } });
    await worker.advance(5_000);
    expect(worker.sessions).toHaveLength(4);
  });

  it("waits for its meeting's values, and counts the wait as lateness", async () => {
    const meetings = { count: 2, provision: { url: 'http://127.0.0.1:9/m', captures: { id: '$.id' } } };
    const worker = await startLoadedWorker({ meetings, ...scenarioOf(step, { meetings: 'round-robin' }) });
    await worker.advance(1_000);
    expect(worker.sessions).toHaveLength(0);
    worker.send({ type: 'meetings', facts: [{ meeting: 1, values: { id: 'm-1' } }] });
    await worker.advance(0);
    expect(worker.sessions.map(({ endpointIndex, values }) => [endpointIndex, values['meeting.id']])).toEqual([
      [1, 'm-1'],
      [3, 'm-1'],
    ]);
    expect(worker.sessions[0]).toMatchObject({ dueMs: 1000, startedMs: 2000 });
    worker.send({ type: 'stop', ids: worker.shards.map(({ id }) => `${id}.1`), graceMs: 0, reason: 'test' });
    await worker.advance(100);
    expect(worker.sessions.map(({ reason }) => reason)).toEqual(['now', 'now']);
    expect(worker.of('stopped').flatMap(({ ids }) => ids)).toHaveLength(worker.shards.length);
  });
});

describe('the grant', () => {
  it('stops all load as unfinished when it expires', async () => {
    const worker = await startLoadedWorker(scenarioOf(step), leaveOnAbort, { grantMs: 5_000 });
    await worker.advance(3_000);
    worker.send({ type: 'grant', untilMs: 1000 + 8_000 });
    await worker.advance(4_900);
    expect(worker.activeCount()).toBe(4);
    await worker.advance(200);
    expect(worker.activeCount()).toBe(0);
    expect(worker.sessions[0]).toMatchObject({ stoppedMs: 9_000, reason: 'now' });
    expect(worker.of('stopped')).toEqual([{ type: 'stopped', ids: ['0.1'], finished: false }]);
  });

  it('is not shortened by an older grant that arrives late', async () => {
    const worker = await startLoadedWorker(scenarioOf(step), leaveOnAbort, { grantMs: 15_000 });
    worker.send({ type: 'grant', untilMs: 2_000 });
    await worker.advance(10_000);
    expect(worker.activeCount()).toBe(4);
  });

  it('allows load without a grant for one second', async () => {
    const worker = await startLoadedWorker(scenarioOf(step), leaveOnAbort, { grantMs: -1_000_000 });
    await worker.advance(900);
    expect(worker.activeCount()).toBe(4);
    await worker.advance(200);
    expect(worker.activeCount()).toBe(0);
  });
});

describe('a broken endpoint', () => {
  it.each([
    ['rejects', async () => Promise.reject(new Error('bug'))],
    [
      'throws synchronously',
      () => {
        throw new Error('bug');
      },
    ],
  ] as [string, EndpointBehavior][])('that %s counts as a contract violation and does not affect others', async (_name, bug) => {
    const worker = await startLoadedWorker(scenarioOf(step), (context, session) =>
      context.endpointIndex === 2 ? bug(context, session) : leaveOnAbort(context, session),
    );
    await worker.advance(25_000);
    expect(errorsOf(worker)).toEqual(['generator contract-broken 1']);
    expect(countsOf(worker)).toEqual({ started: 4, finished: 3, failed: 1 });
  });

  it('that fails before joining counts as a failed session, and after joining as a finished one', async () => {
    const worker = await startLoadedWorker(scenarioOf(step), async (context) => {
      if (context.endpointIndex === 0) context.joined();
      context.fail('reset', 'x');
    });
    await worker.advance(2_000);
    expect(countsOf(worker)).toEqual({ started: 4, finished: 1, failed: 3 });
    expect(errorsOf(worker)).toEqual(['target reset 4']);
  });
});
