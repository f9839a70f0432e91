// Runs the scenario's teardown in a worker of its own, for a node that generates no load and therefore has no workers.

import { WorkerPool, type WorkerPoolInit } from './worker-pool.ts';

export interface LoneTeardownInit extends Pick<WorkerPoolInit, 'spawn' | 'clock' | 'setup' | 'shardOf' | 'onNote'> {
  /** The setup's result in plain text. */
  readonly setupResult: string;
  readonly msMax: number;
  readonly signal: AbortSignal;
}

const ignore = (): void => {};

/** Resolves to null after a success, and otherwise to the problem. Never rejects. */
export async function runLoneTeardown({ setupResult, msMax, signal, ...poolInit }: LoneTeardownInit): Promise<string | null> {
  const finished = Promise.withResolvers<string | null>();
  const giveUp = (): void => finished.resolve('the teardown was stopped before it finished');
  const cancelTimeout = poolInit.clock.after(msMax, giveUp);
  signal.addEventListener('abort', giveUp);
  let pool: WorkerPool | undefined;
  try {
    pool = new WorkerPool({
      ...poolInit,
      count: 1,
      grantUntilMs: 0,
      connectionsOf: () => 0,
      connectionsMax: Number.POSITIVE_INFINITY,
      emit: (event) => event.type === 'hook-finished' && finished.resolve(event.problem),
      onDelta: ignore,
      onDeath: ignore,
    });
    pool.shareSetup(setupResult);
    pool.runHook('teardown');
    return await finished.promise;
  } catch (error) {
    return `the teardown could not start: ${(error as Error).message}`;
  } finally {
    cancelTimeout();
    pool?.close();
  }
}
