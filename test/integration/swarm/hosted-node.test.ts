// Tests that the node in the process of `run` leaves no worker process behind if its run does not start.

import type { ChildProcess } from 'node:child_process';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { monotonicNowMs, wallNowMs } from '../../../node/adapters/clock.ts';
import { unsetVariable } from '../../../node/adapters/environment.ts';
import { discardFirstWorker, startFirstWorker, takeFirstWorker } from '../../../node/app/run/first-worker.ts';
import { startHostedNode } from '../../../node/app/run/hosted-node.ts';
import { EXIT } from '../../../node/base/errors.ts';
import { createRuntimeClock } from '../../../node/runtime/runtime-clock.ts';

it('does not get an early worker that has inherited a secret', async () => {
  vi.stubEnv('QUILT_TICKET', 'secret');
  startFirstWorker(['run', 'scenario.yaml']);
  unsetVariable('QUILT_TICKET');
  expect(takeFirstWorker()).toBeUndefined();
  await discardFirstWorker();
});

it.each([
  ['no ticket', null, EXIT.stoppedByOperator],
  ['an invalid ticket', 'invalid', EXIT.badConfiguration],
])('ends only after its workers have exited if it gets %s', async (_title, ticket, exitCode) => {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-hosted-node-'));
  const workers: ChildProcess[] = [];
  const onSpawn = (message: unknown): void => void workers.push((message as { process: ChildProcess }).process);
  subscribe('child_process', onSpawn);
  onTestFinished(() => {
    unsubscribe('child_process', onSpawn);
    for (const worker of workers) worker.kill('SIGKILL');
    rmSync(folder, { recursive: true, force: true });
  });
  const clock = createRuntimeClock(monotonicNowMs, wallNowMs);
  const hosted = startHostedNode({ clock, folder, name: 'node-1', types: [], workers: 2, spareWorkers: 0, listen: [] });
  if (ticket !== null) hosted.sendTicket(ticket);
  await hosted.end(0);
  expect(hosted.nodes[0]?.exitCode()).toBe(exitCode);
  expect(workers.map(({ signalCode }) => signalCode)).toEqual(['SIGKILL', 'SIGKILL']);
});
