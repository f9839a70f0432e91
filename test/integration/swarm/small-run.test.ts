// A small local run has one process for both nodes and one worker, and still grows, stops and dies like any swarm.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { machineCores } from '../../../node/runtime/telemetry/machine-limits.ts';
import { LOAD_LINE } from '../../support/progress.ts';
import { createSwarmHarness, nodeFolder, SWARM_TIMEOUT_MS, type SwarmHarness, seedFolder } from '../../support/swarm/swarm-harness.ts';
import { until } from '../../support/until.ts';

const USERS = 4;

let harness: SwarmHarness;
beforeAll(async () => {
  harness = await createSwarmHarness();
}, SWARM_TIMEOUT_MS);
afterEach(() => harness.killAll());
afterAll(() => harness.close());

async function startSmallRun(name: string) {
  const ran = harness.start('run', harness.scenario(name, { endpoints: USERS, holdS: 110 }), '--json');
  await until('the run folder exists', () => LOAD_LINE.test(ran.err()), SWARM_TIMEOUT_MS);
  const folder = harness.runFolder();
  await harness.untilStatus(seedFolder(folder), 'the load is running', ({ board }) => board.endpointsActive === USERS, true);
  return { ran, folder };
}

it('has two processes, and leaves none after kill -9', { timeout: SWARM_TIMEOUT_MS }, async () => {
  const { ran, folder } = await startSmallRun('killed');
  expect(harness.pidOf(nodeFolder(folder, 1))).toBe(ran.pid);
  expect(harness.processes()).toHaveLength(2);
  process.kill(ran.pid, 'SIGKILL');
  await until('all processes are gone', () => harness.processes().length === 0, 30_000);
});

it('leaves no process if its scenario cannot be read', { timeout: SWARM_TIMEOUT_MS }, async () => {
  expect((await harness.run('run', 'missing.yaml')).code).toBe(104);
  expect(harness.processes()).toEqual([]);
});

it('admits a node that has its ticket, and can be stopped with the ticket', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
  const { ran, folder } = await startSmallRun('joined');
  const ticket = readFileSync(join(folder, 'ticket'), 'utf8').trim();
  const data = join(folder, 'guest');
  const guest = harness.start('join', ticket, '--data', data, '--workers', '1', '--listen', '/ip4/127.0.0.1/tcp/0');
  await harness.untilStatus(data, 'the guest has the plan', ({ workerPids }) => workerPids.length === 1);
  expect((await harness.run('stop', ticket, '--key', join(folder, 'operator.key'))).code).toBe(0);
  await Promise.all([ran.ended, guest.ended]);
  expect((JSON.parse(ran.out()) as Summary).errors.causes).toEqual([]);
  expect(guest.child.exitCode).toBe(ran.child.exitCode);
  expect(harness.processes()).toEqual([]);
});

it('gets more workers for a scaled load, and loses no user', { timeout: SWARM_TIMEOUT_MS * 2 }, async () => {
  const { ran, folder } = await startSmallRun('scaled');
  expect((await harness.run('scale', 'callers', '100', folder)).code).toBe(0);
  const workers = machineCores() >= 2 ? 2 : 1;
  await harness.untilStatus(nodeFolder(folder, 1), 'each shard has a worker', ({ workerPids }) => workerPids.length === workers);
  await harness.untilStatus(seedFolder(folder), 'all users are active', ({ board }) => board.endpointsActive === USERS * 100, true);
  ran.child.kill('SIGINT');
  await ran.ended;
  const { errors, load } = JSON.parse(ran.out()) as Summary;
  expect(errors.causes).toEqual([]);
  // Only the users of the shard that moved have started twice.
  expect(load.total.started > USERS * 100).toBe(workers > 1);
  expect(harness.processes()).toEqual([]);
});
