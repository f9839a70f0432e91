// Plays one large swarm in a worker thread of its own. A thousand logs need a larger heap than a process has by default,
// and the heap is returned as soon as the swarm has ended.

import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { runSwarm, type SwarmCase, type SwarmResult } from './swarm-run.ts';

/** A large young generation lets most messages die before the garbage collector copies them. */
const HEAP = { maxOldGenerationSizeMb: 8192, maxYoungGenerationSizeMb: 384 };

if (!isMainThread && workerData?.swarm !== undefined) parentPort?.postMessage(runSwarm(workerData.swarm));

export function runSwarmInThread(swarm: Omit<SwarmCase, 'tell' | 'write'>): Promise<SwarmResult> {
  return new Promise((resolve, reject) => {
    const worker = new Worker(new URL(import.meta.url), { workerData: { swarm }, resourceLimits: HEAP });
    worker.on('message', resolve);
    worker.on('error', reject);
  });
}
