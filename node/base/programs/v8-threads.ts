// Limits the threads on which V8 compiles and collects garbage. Node starts four in each process, however many cores there
// are. On a small machine they take turns with the threads that generate the load, and delay them.

import { availableParallelism } from 'node:os';

const NODE_DEFAULT = 4;
const CORES_PER_THREAD = 2;

/** Returns the flag for a Node process that shares its machine with workers. */
export function v8PoolFlag(): string {
  const threads = Math.min(NODE_DEFAULT, Math.ceil(availableParallelism() / CORES_PER_THREAD));
  return `--v8-pool-size=${threads}`;
}
