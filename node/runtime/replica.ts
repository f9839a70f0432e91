// Runs the replica state machine (delivery/replica.ts) with its batch log and its timer. It takes bytes and gives bytes
// and plain data, so it can run in the statistics thread, away from the event loop that holds the lease.

import { join } from 'node:path';
import type { NodeId } from '../core/messages.ts';
import type { DeliveryView, WindowGroup } from '../delivery/messages.ts';
import { applyBatch, createReplica, type ReplicaEvent, stepReplica } from '../delivery/replica.ts';
import type { ReplicaConfig, ReplicaEffects, ReplicaState } from '../delivery/replica-state.ts';
import { createStatusTracker, type ReplicaStatus, takeStatus } from '../delivery/status.ts';
import { decodeDelivery, encodeBatches, encodeDelivery } from '../wire/delivery-codec.ts';
import { type BatchLog, openBatchLog } from './batch-log.ts';
import type { RuntimeClock } from './components.ts';

export const BATCH_LOG_FILE = 'batches.log';

export interface ReplicaInit extends ReplicaConfig {
  /** The node's data folder. */
  readonly folder: string;
  readonly clock: Pick<RuntimeClock, 'nowMs' | 'after'>;
  /** Receives each group that counts, once; at the start, those of the log. */
  readonly count: (groups: readonly WindowGroup[]) => void;
  readonly send: (to: NodeId, bytes: Uint8Array) => void;
  /** Called after `count` for the windows that the status names. */
  readonly onStatus: (status: ReplicaStatus) => void;
  readonly onRefused: (reason: string) => void;
  /** The log cannot be read or written. The replica does nothing more. */
  readonly onFailure: (message: string) => void;
}

export interface Replica {
  view(view: DeliveryView): void;
  /** `from` is authenticated and a member of the swarm. */
  receive(from: NodeId, bytes: Uint8Array): void;
  /** Writes and counts the windows that are still waiting, then closes the log. */
  close(): Promise<void>;
}

export const openReplica = (init: ReplicaInit): Replica => new RunningReplica(init);

class RunningReplica implements Replica {
  readonly #init: ReplicaInit;
  readonly #state: ReplicaState;
  readonly #tracker = createStatusTracker();
  /** Null after a failure and after closing. */
  #log: BatchLog | null = null;
  #writing: Promise<void> = Promise.resolve();
  #timerAtMs = Number.POSITIVE_INFINITY;
  #cancelTimer: () => void = () => {};

  constructor(init: ReplicaInit) {
    this.#init = init;
    this.#state = createReplica(init, init.clock.nowMs());
    try {
      this.#log = openBatchLog(join(init.folder, BATCH_LOG_FILE), (batch) => this.#count(applyBatch(this.#state, batch)));
    } catch (error) {
      this.#fail(error);
    }
  }

  view(view: DeliveryView): void {
    this.#step({ type: 'view', view });
  }

  receive(from: NodeId, bytes: Uint8Array): void {
    const message = decodeDelivery(bytes);
    if (message === null || message.type === 'ack') this.#init.onRefused('malformed-delivery');
    else this.#step({ type: 'message', from, message });
  }

  async close(): Promise<void> {
    this.#step({ type: 'flush' });
    while (this.#log !== null && this.#state.writing !== null) await this.#writing;
    this.#cancelTimer();
    this.#log?.close();
    this.#log = null;
  }

  #fail(error: unknown): void {
    this.#log = null;
    this.#cancelTimer();
    this.#init.onFailure(`the batch log in ${this.#init.folder} failed: ${(error as Error).message}`);
  }

  #count(groups: readonly WindowGroup[]): void {
    for (const group of groups) for (const { node } of group) this.#tracker.changed.add(node);
    if (groups.length > 0) this.#init.count(groups);
  }

  #step(event: ReplicaEvent): void {
    const log = this.#log;
    if (log === null) return;
    const effects = stepReplica(this.#state, event, this.#init.clock.nowMs());
    if (effects.write.length > 0) {
      this.#writing = log.append(effects.write).then(
        () => this.#step({ type: 'written' }),
        (error) => this.#fail(error),
      );
    }
    try {
      this.#send(log, effects);
    } catch (error) {
      return this.#fail(error);
    }
    this.#count(effects.count);
    for (const reason of effects.refused) this.#init.onRefused(reason);
    const status = takeStatus(this.#state, this.#tracker);
    if (status !== null) this.#init.onStatus(status);
    this.#schedule();
  }

  #send(log: BatchLog, effects: ReplicaEffects): void {
    for (const { to, origin, first, last } of effects.sendBatches) this.#init.send(to, encodeBatches(log.read(origin, first, last)));
    for (const { to, message } of effects.send) this.#init.send(to, encodeDelivery(message));
  }

  #schedule(): void {
    const { wakeAtMs } = this.#state;
    if (wakeAtMs >= this.#timerAtMs) return;
    this.#cancelTimer();
    this.#timerAtMs = wakeAtMs;
    this.#cancelTimer = this.#init.clock.after(Math.max(1, wakeAtMs - this.#init.clock.nowMs()), () => {
      this.#timerAtMs = Number.POSITIVE_INFINITY;
      this.#step({ type: 'tick' });
    });
  }
}
