// Starts a node's worker processes before the node knows its run. A worker needs about 0.3 s to load its code, and this
// way it does so while the node joins the swarm. The worker pool later takes these processes instead of starting its own.

import type { SpawnWorker, WorkerHandlers, WorkerLink } from './components.ts';

interface EarlyWorker {
  readonly link: WorkerLink;
  handlers: WorkerHandlers | null;
}

/**
 * A worker sends nothing before its setup message. One that exits before it is taken is forgotten: the pool starts
 * another, and reports the failure if that one fails too. Workers that are never taken exit with the node process.
 */
export function startWorkersEarly(spawn: SpawnWorker, count: number): SpawnWorker {
  const waiting = new Map<number, EarlyWorker>();
  for (let index = 0; index < count; index++) {
    const link = spawn(index, {
      message: (message) => worker.handlers?.message(message),
      exit(description, output) {
        waiting.delete(index);
        worker.handlers?.exit(description, output);
      },
    });
    const worker: EarlyWorker = { link, handlers: null };
    waiting.set(index, worker);
  }
  return (index, handlers) => {
    const worker = waiting.get(index);
    if (worker === undefined) return spawn(index, handlers);
    waiting.delete(index);
    worker.handlers = handlers;
    return worker.link;
  };
}
