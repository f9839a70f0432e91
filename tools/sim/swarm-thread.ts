// Simulates one large swarm in a dedicated worker thread. A thousand logs need more than the default heap, and the
// thread releases its heap as soon as the simulation ends.

import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { runSwarm, type SwarmCase, type SwarmResult } from './swarm-run.ts';

/** With a large young generation, most messages become garbage before the collector has to copy them. */
const HEAP = { maxOldGenerationSizeMb: 8192, maxYoungGenerationSizeMb: 384 };

if (!isMainThread && workerData?.swarm !== undefined) parentPort?.postMessage(runSwarm(workerData.swarm));

export function runSwarmInThread(swarm: Omit<SwarmCase, 'log' | 'write'>): Promise<SwarmResult> {
  return new Promise((resolve, reject) => {
    const worker = new Worker(new URL(import.meta.url), { workerData: { swarm }, resourceLimits: HEAP });
    worker.on('message', resolve);
    worker.on('error', reject);
  });
}
