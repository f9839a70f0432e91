// Starts a node's worker processes before the node has its run. A worker needs about 0.3 s to load its code, which then
// overlaps with joining the swarm. The worker pool later adopts these processes instead of starting new ones.

import type { RuntimeClock, SpawnWorker, WorkerHandlers, WorkerLink } from '../dependencies.ts';
import { within } from '../runtime-clock.ts';

interface EarlyWorker {
  readonly link: WorkerLink;
  handlers: WorkerHandlers | null;
}

/** A closed pool kills its workers within a second. One that is still there after this time is stuck in the kernel. */
const CLOSE_MS_MAX = 5_000;

/**
 * A worker sends nothing before its setup message. If one exits before it is adopted, the pool starts another, and
 * reports a failure only if that one fails too. `types` names the endpoint types of the run, if they are already known.
 */
export function startWorkersEarly(spawnProcess: SpawnWorker, count: number, types?: readonly string[]) {
  const pendingExits = new Set<Promise<void>>();
  const spawn: SpawnWorker = (index, handlers) => {
    const exited = Promise.withResolvers<void>();
    const link = spawnProcess(index, {
      message: handlers.message,
      exit(description, output) {
        pendingExits.delete(exited.promise);
        exited.resolve();
        handlers.exit(description, output);
      },
    });
    pendingExits.add(exited.promise);
    return link;
  };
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
  return {
    /** Adopts the early worker with this index, or starts a new one if there is none. */
    spawn(index: number, handlers: WorkerHandlers): WorkerLink {
      const worker = unadopted.get(index);
      if (worker === undefined) return spawn(index, handlers);
      unadopted.delete(index);
      worker.handlers = handlers;
      return worker.link;
    },
    /** Kills the workers that nobody adopted, and resolves when all workers have exited. Their pool must end the others. */
    async close(clock: Pick<RuntimeClock, 'after'>): Promise<void> {
      for (const { link } of unadopted.values()) link.kill();
      unadopted.clear();
      await within(clock, CLOSE_MS_MAX, Promise.all(pendingExits));
    },
  };
}

export type EarlyWorkers = ReturnType<typeof startWorkersEarly>;
