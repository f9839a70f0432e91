// Tests the worker pool with mock worker processes: placement by cost, events sent to the core, recovery from a
// worker's death, and killing a worker that does not stop.

import { describe, expect, it } from 'vitest';
import type { EventDraft } from '../../../../node/core/events.ts';
import type { Shard } from '../../../../node/plan/plan-types.ts';
import type { WorkerHandlers } from '../../../../node/runtime/dependencies.ts';
import type { FromWorker, ToWorker } from '../../../../node/runtime/worker/protocol.ts';
import { WorkerPool } from '../../../../node/runtime/worker-pool/worker-pool.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';

interface FakeWorker {
  readonly sent: ToWorker[];
  readonly say: (message: FromWorker) => void;
  readonly die: (output?: string) => void;
  killed: boolean;
}

function createFixture(count: number, connectionsEach = 0, spareCount = 0) {
  const clock = createManualRuntimeClock();
  const workers: FakeWorker[] = [];
  const events: EventDraft[] = [];
  const deaths: unknown[] = [];
  const spawn = (_index: number, handlers: WorkerHandlers) => {
    const worker: FakeWorker = { sent: [], say: handlers.message, die: (output) => handlers.exit('signal SIGKILL', output), killed: false };
    workers.push(worker);
    const kill = (): void => {
      worker.killed = true;
      handlers.exit('signal SIGKILL');
    };
    return { pid: workers.length, send: (message: ToWorker) => void worker.sent.push(message), kill };
  };
  const pool = new WorkerPool({
    count,
    spare: { count: spareCount, groups: [{ name: 'users', expectedUse: {} } as never], graceMs: 500, onSpread: () => {} },
    grantUntilMs: 55,
    spawn,
    clock,
    setup: { scenarioText: '', scenarioFile: '', scenarioFolder: '', variables: {}, targets: [], workFolder: '', needsWarmUp: true },
    shardOf: (id) => ({ id, groupIndex: 0, costMillicores: 10 * (id + 1) }) as Shard,
    connectionsOf: (shard) => connectionsEach * (shard.id + 1),
    connectionsMax: 100,
    emit: (event) => events.push(event),
    onDelta: () => {},
    onDeath: (...death) => deaths.push(death),
    onNote: () => {},
  });
  const ready = (): void => {
    for (const worker of workers.slice(-count)) worker.say({ type: 'ready' });
  };
  const load = (shard: number) =>
    pool.load({ what: 'load', claim: { shard, epoch: 1 }, t0Ms: clock.nowMs(), fromMs: 0, restartRatePerS: 4 });
  const loadsOf = (worker: FakeWorker | undefined) => (worker?.sent ?? []).flatMap((message) => (message.type === 'load' ? [message] : []));
  return { clock, workers, events, deaths, pool, ready, load, loadsOf };
}

describe('the worker pool', () => {
  it('gives its workers the grant that came before the pool existed', () => {
    const { workers, ready } = createFixture(2);
    ready();
    for (const { sent } of workers) expect(sent).toContainEqual({ type: 'grant', untilMs: 55 });
  });

  it('starts exactly one worker for each oversized shard', () => {
    const { pool, workers, load, loadsOf } = createFixture(1, 500);
    pool.prepare([0, 1].map((shard) => ({ shard, epoch: 1 })));
    for (const worker of workers) worker.say({ type: 'ready' });
    for (const shard of [0, 1]) load(shard);
    expect(workers.map((worker) => loadsOf(worker).length)).toEqual([1, 1]);
  });

  it('emits prepared when all workers are ready or one fails', () => {
    const good = createFixture(2);
    good.pool.prepare([{ shard: 0, epoch: 1 }]);
    good.workers[0]?.say({ type: 'ready' });
    expect(good.events).toEqual([]);
    good.workers[1]?.say({ type: 'ready' });
    expect(good.events).toEqual([{ type: 'prepared', claims: [{ shard: 0, epoch: 1 }], problem: null }]);

    const bad = createFixture(2);
    bad.pool.prepare([{ shard: 0, epoch: 1 }]);
    bad.workers[1]?.say({ type: 'setup-failed', message: 'no python3' });
    expect(bad.events).toMatchObject([{ type: 'prepared', problem: 'no python3' }]);
    bad.pool.teardown({ shard: 0, epoch: 1 }, []);
    expect(bad.events[1]).toMatchObject({ type: 'torn-down', failures: 0 });
  });

  it('fails the preparation immediately when a worker dies at startup, but not when one dies later', () => {
    const claims = [{ shard: 0, epoch: 1 }];
    const early = createFixture(2);
    early.pool.prepare(claims);
    early.workers[1]?.die('libnode.so: not found');
    const problem = 'a worker process exited at startup (signal SIGKILL): libnode.so: not found';
    expect(early.events).toEqual([{ type: 'prepared', claims, problem }]);

    const late = createFixture(2);
    late.pool.prepare(claims);
    late.workers[1]?.say({ type: 'ready' });
    late.workers[1]?.die();
    expect(late.events).toEqual([]);
  });

  it('sends the active impairments to a replacement worker', async () => {
    const { clock, workers, pool, ready } = createFixture(1);
    ready();
    const atMs = clock.nowMs();
    for (const [id, forMs] of Object.entries({ over: 100, healed: 9000, lasting: 9000 }))
      pool.injectFault({ id, groups: [], share: 1, what: { up: null, down: null }, seed: 1, atMs, untilMs: atMs + forMs });
    pool.healFault('healed');
    workers[0]?.die();
    await clock.advance(1000);
    ready();
    expect(workers[1]?.sent.filter(({ type }) => type === 'client-fault')).toMatchObject([{ fault: { id: 'lasting' } }]);
  });

  it('disables segmentation offload in a worker and in its replacement', async () => {
    const { clock, workers, pool, ready } = createFixture(1);
    ready();
    pool.disableGso();
    expect(workers[0]?.sent).toContainEqual({ type: 'disable-gso' });
    workers[0]?.die();
    await clock.advance(1000);
    ready();
    expect(workers[1]?.sent).toContainEqual({ type: 'disable-gso' });
  });

  it('adds up the endpoints that a fault hit in its workers', () => {
    const { workers, pool, ready } = createFixture(2);
    ready();
    pool.injectFault({ id: 'a', groups: [], share: 1, what: 'cut', seed: 1, atMs: 0, untilMs: 0 });
    workers[0]?.say({ type: 'fault-ended', id: 'a', endpoints: 3 });
    expect(pool.faultHits('a')).toEqual({ endpoints: 3, isComplete: false });
    workers[1]?.say({ type: 'fault-ended', id: 'a', endpoints: 4 });
    expect(pool.faultHits('a')).toEqual({ endpoints: 7, isComplete: true });
  });

  it('spreads claims evenly by cost and shares the restart rate', () => {
    const { workers, ready, load, loadsOf } = createFixture(2);
    ready();
    for (const shard of [3, 0, 1]) load(shard);
    expect(workers.map((worker) => loadsOf(worker).reduce((sum, { shard }) => sum + shard.costMillicores, 0))).toEqual([40, 30]);
    expect(loadsOf(workers[0])[0]?.restartRatePerS).toBe(2);
  });

  it('starts more workers when they are needed to hold the connections', () => {
    const { workers, pool, load, loadsOf } = createFixture(1, 30);
    pool.prepare([0, 1, 2].map((shard) => ({ shard, epoch: 1 })));
    expect(workers).toHaveLength(2);
    for (const worker of workers) worker.say({ type: 'ready' });
    for (const shard of [2, 1, 0]) load(shard);
    expect(workers.map((worker) => loadsOf(worker).map(({ shard }) => shard.id))).toEqual([[2], [1, 0]]);
    // An unplanned shard, and a shard that fits no worker.
    load(2);
    expect(workers).toHaveLength(3);
    load(5);
    expect(workers).toHaveLength(4);
  });

  it('gives a restarted worker the meeting values, grant and claims, starting at the current time', async () => {
    const { clock, workers, deaths, pool, ready, load, loadsOf } = createFixture(1);
    ready();
    pool.grant(77);
    pool.meetings([{ meeting: 3, values: { id: 'x' } }]);
    load(0);
    workers[0]?.say({
      type: 'delta',
      series: [],
      errors: [],
      health: { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] },
      load: [{ group: 'g', owned: 9, active: 9, started: 9, finished: 0, failed: 0, claims: [] }],
    });
    await clock.advance(5000);
    workers[0]?.die();
    expect(deaths).toMatchObject([[0, 'signal SIGKILL', [{ group: 'g', active: 9 }]]]);
    await clock.advance(1000);
    expect(workers).toHaveLength(2);
    ready();
    const types = workers[1]?.sent.map(({ type }) => type);
    expect(types).toEqual(['setup', 'meetings', 'grant', 'load']);
    expect(loadsOf(workers[1])[0]?.fromMs).toBe(6000);
  });

  it("fails a dead worker's pending operations, and restarts it with backoff", async () => {
    const { clock, workers, events, pool, ready } = createFixture(1);
    ready();
    pool.provision({ shard: 2, epoch: 1 }, [1, 2]);
    workers[0]?.die();
    expect(events).toMatchObject([{ type: 'provision-failed', claim: { shard: 2, epoch: 1 } }]);
    for (let count = 1; count < 20; count++) {
      await clock.advance(1000);
      workers.at(-1)?.die();
    }
    expect(workers.length).toBeLessThan(9);
  });

  it('reports stopped claims to the core, including claims that it never had', () => {
    const { workers, events, pool, ready, load } = createFixture(1);
    ready();
    load(0);
    const stop = { what: 'load', graceMs: 100, reason: 'x' } as const;
    pool.stop({
      ...stop,
      claims: [
        { shard: 0, epoch: 1 },
        { shard: 5, epoch: 2 },
      ],
    });
    expect(events).toEqual([{ type: 'load-stopped', claims: [{ shard: 5, epoch: 2 }], finished: false }]);
    workers[0]?.say({ type: 'stopped', ids: ['0.1'], finished: true });
    workers[0]?.say({ type: 'stopped', ids: ['0.1'], finished: true });
    expect(events.slice(1)).toEqual([{ type: 'load-stopped', claims: [{ shard: 0, epoch: 1 }], finished: true }]);
  });

  it('replaces a hung worker, but not one whose messages are queued because the node was paused', async () => {
    const { clock, workers, ready, load, loadsOf } = createFixture(1);
    ready();
    load(0);
    clock.jump(60_000);
    await clock.advance(5_000);
    expect(workers).toHaveLength(1);
    await clock.advance(12_000);
    expect(workers[0]?.killed).toBe(true);
    ready();
    expect(loadsOf(workers[1])).toHaveLength(1);
  });

  it("describes a death with the worker's own explanation, unless it recovered afterward", async () => {
    const { clock, workers, deaths, ready, load } = createFixture(1);
    ready();
    load(0);
    workers[0]?.say({ type: 'failing', message: 'blocked at test.ts:3:1' });
    await clock.advance(11_500);
    // The worker had not reported any endpoint yet.
    expect(deaths).toEqual([[0, 'blocked at test.ts:3:1', [{ group: '', active: 1 }]]]);
    ready();
    workers[1]?.say({ type: 'failing', message: 'blocked at test.ts:9:1' });
    workers[1]?.say({ type: 'delta', health: {}, load: [{ group: 'users', active: 4 }] } as unknown as FromWorker);
    await clock.advance(11_500);
    expect(deaths[1]).toEqual([0, 'it did not respond for 10 s', [{ group: 'users', active: 4 }]]);
  });

  it('kills a worker that does not stop, and reports its load as stopped', async () => {
    const { clock, workers, events, pool, ready, load } = createFixture(1);
    ready();
    load(0);
    pool.stop({ what: 'load', claims: [{ shard: 0, epoch: 1 }], graceMs: 500, reason: 'lease' });
    await clock.advance(1000);
    expect(workers[0]?.killed).toBe(false);
    await clock.advance(400);
    expect(workers[0]?.killed).toBe(true);
    expect(events).toEqual([{ type: 'load-stopped', claims: [{ shard: 0, epoch: 1 }], finished: false }]);
  });
});

describe('spare workers', () => {
  const checkpoint = { id: '1.1', atMs: 5, isFinal: true, data: Uint8Array.of(7) };
  const claims = [{ shard: 1, epoch: 1 }];

  function lightLoad() {
    const fixture = createFixture(1, 0, 1);
    const first = fixture.workers[0]!;
    fixture.ready();
    fixture.pool.grant(fixture.clock.nowMs() + 60_000);
    for (const shard of [0, 1, 2, 3]) fixture.load(shard);
    const use = (cpuCores: number, rest = {}) => first.say({ type: 'delta', load: [], health: { cpuCores, ...rest } } as never);
    const moved = () => first.sent.flatMap((message) => (message.type === 'move' ? message.ids : []));
    const confirmStop = (finished = false): void => {
      first.say({ type: 'checkpoints', checkpoints: [checkpoint] });
      first.say({ type: 'stopped', ids: ['1.1'], finished });
    };
    return { ...fixture, use, moved, confirmStop };
  }

  function movingLoad() {
    const fixture = lightLoad();
    fixture.use(0.8);
    fixture.ready();
    fixture.use(0.9);
    return fixture;
  }

  it('start when a worker is busy, but take no load while it copes', () => {
    const { workers, use, ready, moved } = lightLoad();
    use(0.3);
    expect(workers).toHaveLength(1);
    use(0.8);
    ready();
    use(0.8);
    expect([workers.length, moved()]).toEqual([2, []]);
  });

  it('relieve a worker that waits for its core only if it falls behind', () => {
    const { workers, use, ready, moved } = lightLoad();
    use(0.45, { cpuWaitCores: 0.5, latenessMsP99: 10 });
    expect(workers).toHaveLength(1);
    use(0.45, { cpuWaitCores: 0.5, latenessMsP99: 200 });
    ready();
    use(0.45, { cpuWaitCores: 0.5, latenessMsP99: 200 });
    expect(moved()).toEqual(['1.1', '3.1']);
  });

  it('do not warm up, because the load has begun', () => {
    const { workers } = movingLoad();
    expect(workers.map(({ sent }) => sent[0])).toMatchObject([{ needsWarmUp: true }, { needsWarmUp: false }]);
  });

  it('are given up if they cannot start, and leave the node usable', () => {
    const { clock, workers, events, pool, use, load, loadsOf } = lightLoad();
    use(0.8);
    workers[1]!.die();
    clock.advance(900);
    pool.prepare([{ shard: 4, epoch: 1 }]);
    load(4);
    expect(events).toMatchObject([{ type: 'prepared', problem: null }]);
    expect(workers.map((worker) => loadsOf(worker).length)).toEqual([5, 0]);
  });

  it('continue half of the shards from their final checkpoints, once and without the core', () => {
    const { workers, events, use, moved, confirmStop, loadsOf } = movingLoad();
    expect(loadsOf(workers[1])).toEqual([]);
    confirmStop();
    use(0.9);
    expect(moved()).toEqual(['1.1', '3.1']);
    expect(loadsOf(workers[1])).toMatchObject([{ id: '1.1', checkpoint: { isFinal: true, data: checkpoint.data } }]);
    expect(events).toMatchObject([{ type: 'checkpointed', checkpoints: [{ isFinal: false }] }]);
  });

  it('take load before a scale command needs them', () => {
    const { pool, workers, ready, moved } = lightLoad();
    pool.scale({ group: 'users', factor: 1.1, atMs: 2000 });
    pool.scale({ group: 'others', factor: 100, atMs: 2000 });
    expect(workers).toHaveLength(1);
    pool.scale({ group: '*', factor: 50, atMs: 2000 });
    ready();
    expect(moved()).toEqual(['1.1', '3.1']);
  });

  it.each(['stopped', 'finished', 'without a grant'])('do not continue a shard that is %s meanwhile', (state) => {
    const { pool, workers, events, confirmStop, loadsOf } = movingLoad();
    if (state === 'stopped') pool.stop({ what: 'load', claims, graceMs: 0, reason: '' });
    if (state === 'without a grant') pool.grant(0);
    confirmStop(state === 'finished');
    expect(loadsOf(workers[1])).toEqual([]);
    expect(events.at(-1)).toEqual({ type: 'load-stopped', claims, finished: state === 'finished' });
  });

  it('do not start after the pool has closed', () => {
    const { pool, workers, use } = lightLoad();
    pool.close();
    use(0.9);
    expect(workers).toHaveLength(1);
  });
});
