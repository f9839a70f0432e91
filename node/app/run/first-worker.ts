// Starts the first worker of `run` before the command is loaded, so that both processes load their code at the same time.
// The scenario is still unknown, so this is a guess, and a worker that the run cannot use is killed.

import { availableParallelism } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import { childEnvironment, environmentVariable, scenarioVariables } from '../../adapters/environment.ts';
import type { ToWorker } from '../../runtime/worker/protocol.ts';
import { type IdleWorker, startIdleWorker } from '../../runtime/worker-pool/worker-process.ts';
import { entryPaths } from '../entry-paths.ts';

/** With these flags, `run` has no workers of its own. */
const NO_WORKER_FLAG = /^(-[hn]|--(help|once|nodes|artifacts)\b)/;

let first: { readonly worker: IdleWorker; readonly environment: object } | undefined;

export function startFirstWorker(argv: readonly string[]): void {
  const needsNoWorker = argv.some((word) => NO_WORKER_FLAG.test(word)) || environmentVariable('QUILT_NODES') !== undefined;
  if (needsNoWorker || availableParallelism() === 1) return;
  // This removes the variables from the environment that the worker inherits.
  scenarioVariables();
  const worker = startIdleWorker({ scriptPath: entryPaths().worker, runtimePath: process.execPath });
  // Most runs use HTTP, and the other types share most of its code.
  if (worker.child.connected) worker.child.send({ type: 'preload', types: ['http'] } satisfies ToWorker, () => {});
  first = { worker, environment: childEnvironment() };
}

/** Returns the worker only if a new one would get the same environment, because secrets may have been removed from it since. */
export function takeFirstWorker(): IdleWorker | undefined {
  if (first === undefined || !isDeepStrictEqual(first.environment, childEnvironment())) return void discardFirstWorker();
  const { worker } = first;
  first = undefined;
  return worker;
}

/** Kills the worker unless it has been taken, and resolves when it has exited. */
export async function discardFirstWorker(): Promise<void> {
  first?.worker.child.kill('SIGKILL');
  await first?.worker.exited;
}
