// Starts a node's worker processes before the node has its run. A worker needs about 0.3 s to load its code, which then
// overlaps with joining the swarm. The worker pool later adopts these processes instead of starting new ones.

import type { SpawnWorker, WorkerHandlers, WorkerLink } from '../dependencies.ts';

interface EarlyWorker {
  readonly link: WorkerLink;
  handlers: WorkerHandlers | null;
}

/**
 * A worker sends nothing before its setup message. If one exits before it is adopted, the pool starts another, and
 * reports a failure only if that one fails too. Workers that are never adopted exit with the node process.
 * `types` names the endpoint types of the run, if they are already known.
 */
export function startWorkersEarly(spawn: SpawnWorker, count: number, types?: readonly string[]): SpawnWorker {
  const unadopted = new Map<number, EarlyWorker>();
  for (let index = 0; index < count; index++) {
    const link = spawn(index, {
      message: (message) => worker.handlers?.message(message),
      exit(description, output) {
        unadopted.delete(index);
        worker.handlers?.exit(description, output);
      },
    });
    if (types !== undefined) link.send({ type: 'preload', types });
    const worker: EarlyWorker = { link, handlers: null };
    unadopted.set(index, worker);
  }
  return (index, handlers) => {
    const worker = unadopted.get(index);
    if (worker === undefined) return spawn(index, handlers);
    unadopted.delete(index);
    worker.handlers = handlers;
    return worker.link;
  };
}
