// The clock and the worker processes that the runtime gets injected. The mesh, the store and the log are in core/ports.ts.

import type { FromWorker, ToWorker } from './worker/protocol.ts';

export interface RuntimeClock {
  /** Monotonic time in milliseconds. */
  readonly nowMs: () => number;
  readonly wallMs: () => number;
  /** Calls `callback` once after about `ms`. Returns a function that cancels the timer. */
  readonly after: (ms: number, callback: () => void) => () => void;
  /** Yields to the event loop, so that other pending work can run. */
  readonly turn: () => Promise<void>;
}

/** A node's handle to one worker process. */
export interface WorkerLink {
  readonly pid: number;
  readonly send: (message: ToWorker) => void;
  readonly kill: () => void;
}
/** The description of a worker that reached the heap limit of Node.js. */
export const OUT_OF_MEMORY = 'its JavaScript heap ran out of memory';

export interface WorkerHandlers {
  readonly message: (message: FromWorker) => void;
  /** Called once, when the process has exited or failed to start. `output` is the beginning of its output. */
  readonly exit: (description: string, output?: string) => void;
}
export type SpawnWorker = (workerIndex: number, handlers: WorkerHandlers) => WorkerLink;
