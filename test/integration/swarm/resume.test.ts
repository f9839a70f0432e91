// Moves a shard from one worker to another with its checkpoint, and compares the target's log with what the second worker
// reports. The target holds chosen requests, so that each stop happens at a known point.

import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type Checkpoint, NOT_STARTED, UNKNOWN_PROGRESS } from '../../../node/plan/checkpoint.ts';
import { counterOf, startWorkerHarness, type WorkerHarness } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';

const ID = '0.1';
const UNIQUE_ROWS = { data: 'rows' };
const steady = (endpoints: number) => ({ endpoints, shape: [{ step: '100%', for: '10m' }] });
const twoSteps = [{ url: '/a${data.row}' }, { url: '/b${data.row}' }];

async function setUp(behavior: (url: string) => object, group: object, heldPath = '', shardEndpoints = 100) {
  const paths: string[] = [];
  let held: ServerResponse | undefined;
  const server = createServer(({ url = '' }, response) => {
    paths.push(url.slice(1));
    if (url === `/${heldPath}` && held === undefined) held = response;
    else response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const scenarioFolder = mkdtempSync(join(tmpdir(), 'quilt-resume-'));
  writeFileSync(join(scenarioFolder, 'rows.csv'), 'row\n0\n1\n2\n3\n');
  onTestFinished(() => {
    server.close().closeAllConnections();
    rmSync(scenarioFolder, { recursive: true });
  });
  const target = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const scenario = JSON.stringify({
    name: 'resume',
    shards: { endpoints: shardEndpoints },
    ...('data' in group && { data: { rows: { file: 'rows.csv', per: 'iteration', unique: true } } }),
    groups: { users: { type: 'http', load: steady(1), behavior: behavior(`http://${target}`), ...group } },
  });
  const start = async (checkpoint = NOT_STARTED, fromMs = 0): Promise<WorkerHarness> => {
    const worker = await startWorkerHarness({ scenario, targets: [target], scenarioFolder });
    onTestFinished(worker.close);
    worker.grant(60_000);
    const t0Ms = worker.nowMs() - fromMs;
    worker.host.handle({ type: 'load', id: ID, shard: worker.shards[0]!, t0Ms, fromMs, checkpoint, restartRatePerS: 1000, scales: [] });
    return worker;
  };
  return {
    paths,
    start,
    respond: () => held?.end(),
    async startUntilHeld() {
      const worker = await start();
      await until('the request is held', () => held !== undefined);
      return worker;
    },
    /** Runs the rest of the shard, and returns what was reported as repeated, skipped and interrupted. */
    async resume(checkpoint: Checkpoint, fromMs = 60_000) {
      const worker = await start(checkpoint, fromMs);
      await worker.waitForMessage('stopped');
      return reportOf(worker);
    },
  };
}

const journey = (options: object) => (baseUrl: string) => ({ baseUrl, ...options });
const reportOf = ({ metric }: WorkerHarness): Record<string, number> =>
  Object.fromEntries(
    ['repeated', 'skipped', 'interrupted', 'discarded']
      .map((outcome) => [outcome, counterOf(metric('ep_restart_work', { outcome }))])
      .filter(([, count]) => count !== 0),
  );

async function stop(worker: WorkerHarness, graceMs: number): Promise<Checkpoint> {
  worker.host.handle({ type: 'stop', ids: [ID], graceMs, reason: 'test', isHandover: graceMs > 0 });
  return (await worker.waitForMessage('checkpoints', ({ checkpoints }) => checkpoints[0]!.isFinal)).checkpoints[0]!;
}

describe.each([{ repeat: 3 }, { iterations: 3 }])('a shard with %o', (work) => {
  it('finishes its iteration in flight, and continues with the next row', async () => {
    const lab = await setUp(journey({ ...work, requests: twoSteps }), UNIQUE_ROWS, 'a1');
    const checkpoint = stop(await lab.startUntilHeld(), 30_000);
    lab.respond();
    await checkpoint;
    expect(lab.paths).toEqual(['a0', 'b0', 'a1', 'b1']);
    expect(await lab.resume(await checkpoint)).toEqual({});
    expect(lab.paths).toEqual(['a0', 'b0', 'a1', 'b1', 'a2', 'b2']);
  });

  it.each([0, 100])('reports an iteration that a grace period of %i ms cut off, and does not repeat it', async (graceMs) => {
    const lab = await setUp(journey({ ...work, requests: twoSteps }), UNIQUE_ROWS, 'a1');
    expect(await lab.resume(await stop(await lab.startUntilHeld(), graceMs))).toEqual({ interrupted: 1 });
    expect(lab.paths).toEqual(['a0', 'b0', 'a1', 'a2', 'b2']);
  });

  it('repeats no more after a crash than it reports', async () => {
    const lab = await setUp(journey({ ...work, requests: [{ url: '/${endpoint.iteration}' }] }), {}, '0');
    const first = await lab.startUntilHeld();
    const { checkpoints } = await first.waitForMessage('checkpoints');
    lab.respond();
    await first.waitForMessage('stopped');
    expect(await lab.resume(checkpoints[0]!)).toEqual({ repeated: 2, interrupted: 1 });
    expect(lab.paths).toEqual(['0', '1', '2', '1', '2']);
  });

  it('skips the unique rows that a malformed checkpoint leaves in doubt', async () => {
    const lab = await setUp(journey({ ...work, requests: twoSteps }), UNIQUE_ROWS);
    expect(await lab.resume({ ...NOT_STARTED, data: Uint8Array.of(1, 2, 3) })).toEqual({ skipped: 3 });
    expect(lab.paths).toEqual([]);
  });
});

it('an endpoint that waits for its schedule takes no row with it', async () => {
  const lab = await setUp(journey({ repeat: 2, every: '5m', requests: twoSteps }), UNIQUE_ROWS);
  const first = await lab.start();
  await first.waitUntil(({ metric }) => counterOf(metric('iterations')) === 1);
  expect(await lab.resume(await stop(first, 30_000))).toEqual({});
  expect(lab.paths).toEqual(['a0', 'b0', 'a1', 'b1']);
});

it('arrivals that were due during a handover start late', async () => {
  const group = { ...UNIQUE_ROWS, load: { rate: 1, shape: [{ step: '100%', for: '4s' }] }, stay: '20s' };
  const lab = await setUp(journey({ repeat: 1, requests: [{ url: '/${data.row}' }] }), group);
  expect(await lab.resume(NOT_STARTED)).toEqual({});
  expect(lab.paths.sort()).toEqual(['0', '1', '2', '3']);
});

it('a shard that moved to a joiner reports its pause, and does not start its late arrivals together', async () => {
  const group = { load: { rate: 0.01, shape: [{ step: '100%', for: '2h' }] }, stay: '20s' };
  const lab = await setUp(journey({ repeat: 1, requests: [{ url: '/a' }] }), group);
  const first = await lab.start();
  first.host.handle({ type: 'stop', ids: [ID], graceMs: 30_000, reason: 'test', isHandover: true, isYield: true });
  const { checkpoints } = await first.waitForMessage('checkpoints', (message) => message.checkpoints[0]!.isFinal);
  const second = await lab.start(checkpoints[0]!, 1_001_000);
  await second.waitUntil(({ metric }) => counterOf(metric('iterations')) > 0);
  await stop(second, 30_000);
  // The first of ten late arrivals, and perhaps one that the first worker had begun.
  expect(lab.paths.length).toBeLessThanOrEqual(2);
  expect(second.metric('ep_move_pause')).toMatchObject({ count: 1, max: expect.closeTo(1_001_000, -5) });
});

it('a scale command does not end an arrival that started late', async () => {
  const group = { load: { rate: 1, shape: [{ step: '100%', for: '1s' }] }, stay: '20s' };
  const lab = await setUp(journey({ repeat: 2, requests: [{ url: '/${endpoint.iteration}' }] }), group, '0');
  const worker = await lab.start(NOT_STARTED, 60_000);
  await until('the request is held', () => lab.paths.length > 0);
  worker.host.handle({ type: 'scale', scale: { group: 'users', atMs: 60_000, factor: 2 } });
  lab.respond();
  await worker.waitForMessage('stopped');
  expect(lab.paths).toEqual(['0', '1']);
  expect(counterOf(worker.metric('ep_partial'))).toBe(1);
});

it('endless iterations continue after a crash with the unique rows of another shard', async () => {
  const lab = await setUp(journey({ think: '5m', requests: [{ url: '/${data.row}' }] }), { ...UNIQUE_ROWS, load: steady(2) }, '', 1);
  const worker = await lab.start();
  await until('the first shard runs', () => lab.paths.length === 1);
  worker.load(worker.shards[1]!, { fromMs: 1000 });
  await until('the crashed shard runs', () => lab.paths.length === 2);
  worker.host.handle({ type: 'flush' });
  expect([lab.paths, reportOf(worker), worker.errors()]).toEqual([['0', '2'], { interrupted: 1, discarded: 2 }, []]);
});

it('a worker that yields one shard still reports the iterations that its other shards have left', async () => {
  const lab = await setUp(journey({ iterations: 10, think: '5m', requests: [{ url: '/a' }] }), { load: steady(2) }, '', 1);
  const worker = await lab.start();
  const shard = worker.shards[1]!;
  worker.host.handle({
    type: 'load',
    id: '1.1',
    shard,
    t0Ms: worker.nowMs(),
    fromMs: 0,
    checkpoint: NOT_STARTED,
    restartRatePerS: 1,
    scales: [],
  });
  await until('both shards run', () => lab.paths.length === 2);
  worker.host.handle({ type: 'stop', ids: [ID], graceMs: 100, reason: 'test', isHandover: true, isYield: true });
  await worker.waitForMessage('stopped');
  worker.host.handle({ type: 'stop', ids: ['1.1'], graceMs: 100, reason: 'test' });
  await worker.waitForMessage('stopped', ({ ids }) => ids.includes('1.1'));
  expect(worker.metric('iterations_left')).toMatchObject({ last: 4 });
});

it('a think time limits the iterations that a crash may have repeated', async () => {
  const lab = await setUp(journey({ repeat: 1000, think: '10s', requests: [{ url: '/a' }] }), {});
  const worker = await lab.start(UNKNOWN_PROGRESS, 25_000);
  worker.host.handle({ type: 'flush' });
  expect(reportOf(worker)).toEqual({ repeated: 4 });
});

it('a program finishes during a handover, and does not run again', async () => {
  const source = (url: string): string => `
    const send = (message) => console.log(JSON.stringify(message));
    require('node:readline').createInterface({ input: process.stdin }).on('line', async (line) => {
      const { type, endpoint } = JSON.parse(line);
      if (type === 'setup') send({ type: 'ready' });
      if (type !== 'start') return;
      await fetch('${url}/a');
      await fetch('${url}/b');
      send({ type: 'done', endpoint });
    });`;
  const lab = await setUp((url) => ({ command: ['node', '-e', source(url)], targets: [url] }), { type: 'exec' }, 'a');
  const checkpoint = stop(await lab.startUntilHeld(), 30_000);
  lab.respond();
  expect(await lab.resume(await checkpoint)).toEqual({});
  expect(lab.paths).toEqual(['a', 'b']);
});
