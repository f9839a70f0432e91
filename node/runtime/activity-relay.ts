// Carries the activity reports of meetings (protocols/meetings/activity.ts) from each worker to all workers of the swarm.
// The reports are opaque here and are never repeated: a lost one only leaves its time slot unverified.

import { decode, encode } from '@ipld/dag-cbor';
import { orNull } from '../base/results.ts';
import type { RuntimeClock } from './dependencies.ts';

/** Every node pays for every gossip message, so the whole swarm sends at most one in this time. */
const BATCH_MS_PER_NODE = 20;
/** All workers report at the same moment, so this is enough for their reports to share a message. */
const BATCH_MS_MIN = 50;

/** Returns how long a node collects reports before it publishes them. */
export const activityBatchMs = (nodes: number): number => Math.max(BATCH_MS_MIN, nodes * BATCH_MS_PER_NODE);

export interface ActivityRelayInit {
  readonly clock: Pick<RuntimeClock, 'after'>;
  readonly batchMs: number;
  readonly publish: (bytes: Uint8Array) => void;
  readonly toWorkers: (reports: readonly Uint8Array[]) => void;
}

export class ActivityRelay {
  readonly #init: ActivityRelayInit;
  readonly #batch: Uint8Array[] = [];

  constructor(init: ActivityRelayInit) {
    this.#init = init;
  }

  fromWorker(report: Uint8Array): void {
    const { clock, batchMs, publish, toWorkers } = this.#init;
    if (this.#batch.push(report) > 1) return;
    clock.after(batchMs, () => {
      const reports = this.#batch.splice(0);
      toWorkers(reports);
      publish(encode(reports));
    });
  }

  /** Returns false if the message is malformed. */
  fromNode(bytes: Uint8Array): boolean {
    const reports = decodeBatch(bytes);
    if (reports !== null) this.#init.toWorkers(reports);
    return reports !== null;
  }
}

function decodeBatch(bytes: Uint8Array): Uint8Array[] | null {
  const batch = orNull<unknown>(() => decode(bytes));
  return Array.isArray(batch) && batch.every((report) => report instanceof Uint8Array) ? batch : null;
}
