// Where the programs that a node starts are: child nodes and workers run what this process runs. From the sources that
// is node/quilt-swarm.mjs and node/worker/worker.ts; from the bundle it is the bundle itself and the worker beside it
// (tools/build.ts writes both into dist/). This module is inside the bundle, so its own address tells which it is.

import { fileURLToPath } from 'node:url';

export interface EntryPaths {
  /** Start with process.execPath and a verb. */
  node: string;
  /** Fork it. */
  worker: string;
  /** Of a fault on a scout's host. */
  watchdog: string;
  /** Start it as a worker thread. */
  statistics: string;
}

export function entryPaths(moduleUrl: string = import.meta.url): EntryPaths {
  const isSource = moduleUrl.endsWith('.ts');
  return {
    node: fileURLToPath(new URL(isSource ? '../../quilt-swarm.mjs' : './quilt-swarm.mjs', moduleUrl)),
    worker: fileURLToPath(new URL(isSource ? '../../worker/worker.ts' : './worker.mjs', moduleUrl)),
    watchdog: fileURLToPath(new URL(isSource ? './watchdog-main.ts' : './watchdog.mjs', moduleUrl)),
    statistics: fileURLToPath(new URL(isSource ? './statistics-main.ts' : './statistics.mjs', moduleUrl)),
  };
}
