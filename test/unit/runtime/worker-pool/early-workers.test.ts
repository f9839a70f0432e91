// Tests that closing a node's workers leaves none of them running, whether a pool has adopted them or not.

import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import type { SpawnWorker, WorkerHandlers } from '../../../../node/runtime/dependencies.ts';
import { startWorkersEarly } from '../../../../node/runtime/worker-pool/early-workers.ts';

const POOL: WorkerHandlers = { message: () => {}, exit: () => {} };

function startMockWorkers(count: number) {
  const processes: { isKilled: boolean; readonly exit: () => void }[] = [];
  const spawn: SpawnWorker = (_index, handlers) => {
    const mock = { isKilled: false, exit: () => handlers.exit('exit code 0') };
    return { pid: processes.push(mock), send: () => {}, kill: () => Object.assign(mock, { isKilled: true }) };
  };
  return { processes, workers: startWorkersEarly(spawn, count) };
}

it.each([
  ['an adopted worker', 0],
  ['a worker that nobody adopted', 1],
  ['a worker that started later', 2],
])('kills only the workers that nobody adopted, and waits for %s', async (_title, lastIndex) => {
  const { processes, workers } = startMockWorkers(2);
  workers.spawn(0, POOL);
  workers.spawn(2, POOL);
  const onClosed = vi.fn();
  void workers.close({ after: () => () => {} }).then(onClosed);
  expect(processes.map(({ isKilled }) => isKilled)).toEqual([false, true, false]);
  for (const { exit } of processes.toSpliced(lastIndex, 1)) exit();
  await nextTurn();
  expect(onClosed).not.toHaveBeenCalled();
  processes[lastIndex]?.exit();
  await nextTurn();
  expect(onClosed).toHaveBeenCalled();
});

it('stops waiting for a worker that cannot be killed', async () => {
  const after = vi.fn((_ms: number, _callback: () => void) => () => {});
  const closed = startMockWorkers(1).workers.close({ after });
  after.mock.calls[0]?.[1]();
  await expect(closed).resolves.toBeUndefined();
});
