// Runs the replica state machine (core/delivery/replica.ts) with its batch log and its timer. It exchanges only bytes and
// plain data with the main thread (node-delivery.ts), so it can run in the statistics thread.

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { isDiskFull } from '../../base/errors.ts';
import { decodeDelivery, encodeBatches, encodeDelivery } from '../../core/codec/delivery-codec.ts';
import type { DeliveryView, ProvenWindowGroup } from '../../core/delivery/messages.ts';
import { applyBatch, type ReplicaEvent, stepReplica } from '../../core/delivery/replica.ts';
import {
  createReplica,
  type Offense,
  type ReplicaConfig,
  type ReplicaEffects,
  type ReplicaState,
} from '../../core/delivery/replica-state.ts';
import { createStatusTracker, takeStatus } from '../../core/delivery/status.ts';
import type { HeldWindows } from '../../core/events.ts';
import type { NodeId } from '../../core/messages.ts';
import type { NodeState } from '../../core/state.ts';
import { nodeName } from '../../core/view.ts';
import { windowBudgetBytes } from '../../results/measure/disk-estimate.ts';
import type { Note } from '../../results/measure/notes.ts';
import type { RuntimeClock } from '../dependencies.ts';
import { type BatchLog, openBatchLog } from './batch-log.ts';

/** In the data folder. Without a file extension, it is not uploaded as an artifact. */
export const BATCH_LOG_FILE = 'batch-log';
/** The main thread is notified of queue consumption in steps of this size. */
const TAKEN_BYTES_STEP = 1024 * 1024;
/** How often a restarted replica checks whether its log can be replayed. */
const READY_CHECK_MS = 50;

export type ToReplica =
  | { readonly type: 'view'; readonly view: DeliveryView }
  /** `from` is authenticated and has passed the gate. */
  | { readonly type: 'message'; readonly from: NodeId; readonly bytes: Uint8Array };

export type FromReplica =
  | { readonly type: 'send'; readonly to: NodeId; readonly bytes: Uint8Array }
  /** Sent after `count` was called for the windows that it lists. */
  | { readonly type: 'held'; readonly status: HeldWindows }
  | { readonly type: 'taken'; readonly bytes: number }
  | { readonly type: 'refused'; readonly reason: string }
  /** The log cannot be read or written, and the replica has stopped. */
  | { readonly type: 'failed'; readonly message: string };

/** Returns the memory that a message uses in the queue between the threads. */
export const queueBytes = (bytes: Uint8Array): number => bytes.byteLength + 512;

export function offenseNote({ kind, node }: Offense, state: NodeState): Note {
  const name = nodeName(state, node);
  const budget = `${Math.round(windowBudgetBytes(state.chain.manifest) / 1e6)} MB`;
  const text =
    kind === 'forgery'
      ? `voter ${name} sent forged statistics, which were rejected`
      : `${name} used up its budget of ${budget} for statistics, so its further windows count as missing; use fewer distinct tags, or raise --max-run-time`;
  return { kind: 'trouble', level: 'error', text };
}

export interface ReplicaRunnerInit extends ReplicaConfig {
  /** The node's data folder. */
  readonly folder: string;
  readonly clock: Pick<RuntimeClock, 'nowMs' | 'after'>;
  /** Receives each counted group once. After a restart, the groups from the log come first. */
  readonly count: (groups: readonly ProvenWindowGroup[]) => void;
  /** Returns whether `count` can process the whole log of an earlier incarnation without buffering it in memory. */
  readonly isReady: () => boolean;
  readonly onOffense: (offense: Offense) => void;
  readonly post: (message: FromReplica) => void;
}

export class ReplicaRunner {
  readonly #init: ReplicaRunnerInit;
  readonly #path: string;
  readonly #state: ReplicaState;
  readonly #tracker = createStatusTracker();
  #view: DeliveryView | null = null;
  /** Null before the log is opened, after a failure and after closing. */
  #log: BatchLog | null = null;
  #hasOpened = false;
  #writing: Promise<void> = Promise.resolve();
  #takenBytes = 0;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #cancelTimer: () => void = () => {};

  constructor(init: ReplicaRunnerInit) {
    this.#init = init;
    this.#path = join(init.folder, BATCH_LOG_FILE);
    this.#state = createReplica(init, init.clock.nowMs());
  }

  handle(message: ToReplica): void {
    if (message.type === 'message') return this.#receive(message.from, message.bytes);
    this.#view = message.view;
    if (this.#hasOpened) this.#step({ type: 'view', view: message.view });
    else this.#openWhenReady();
  }

  /** Writes and counts the windows that are still waiting, then closes the log. */
  async close(): Promise<void> {
    this.#step({ type: 'flush' });
    while (this.#log !== null && this.#state.writing !== null) await this.#writing;
    this.#cancelTimer();
    this.#hasOpened = true;
    this.#log?.close();
    this.#log = null;
  }

  #openWhenReady(): void {
    const { clock, isReady } = this.#init;
    this.#cancelTimer();
    try {
      if (!isReady() && (statSync(this.#path, { throwIfNoEntry: false })?.size ?? 0) > 0) {
        this.#cancelTimer = clock.after(READY_CHECK_MS, () => this.#openWhenReady());
        return;
      }
      this.#hasOpened = true;
      this.#log = openBatchLog(this.#path, (batch) => this.#count(applyBatch(this.#state, batch)));
    } catch (error) {
      return this.#fail(error);
    }
    if (this.#view !== null) this.#step({ type: 'view', view: this.#view });
  }

  #receive(from: NodeId, bytes: Uint8Array): void {
    const { post } = this.#init;
    this.#takenBytes += queueBytes(bytes);
    if (this.#takenBytes >= TAKEN_BYTES_STEP) {
      post({ type: 'taken', bytes: this.#takenBytes });
      this.#takenBytes = 0;
    }
    const message = decodeDelivery(bytes);
    if (message === null || message.type === 'ack') post({ type: 'refused', reason: 'malformed-delivery' });
    else this.#step({ type: 'message', from, message });
  }

  #fail(error: unknown): void {
    this.#hasOpened = true;
    this.#log = null;
    this.#cancelTimer();
    const message = isDiskFull(error)
      ? `the disk of ${this.#path} is full`
      : `the batch log ${this.#path} failed: ${(error as Error).message}`;
    this.#init.post({ type: 'failed', message });
  }

  #count(groups: readonly ProvenWindowGroup[]): void {
    for (const group of groups) for (const { node } of group) this.#tracker.changed.add(node);
    if (groups.length > 0) this.#init.count(groups);
  }

  #step(event: ReplicaEvent): void {
    const { clock, post } = this.#init;
    const log = this.#log;
    if (log === null) return;
    const effects = stepReplica(this.#state, event, clock.nowMs());
    if (effects.write.length > 0) {
      this.#writing = log.append(effects.write).then(
        () => this.#step({ type: 'written' }),
        (error) => this.#fail(error),
      );
    }
    this.#count(effects.count);
    try {
      this.#send(log, effects);
    } catch (error) {
      return this.#fail(error);
    }
    for (const reason of effects.refused) post({ type: 'refused', reason });
    for (const offense of effects.offenses) this.#init.onOffense(offense);
    const status = takeStatus(this.#state, this.#tracker);
    if (status !== null) post({ type: 'held', status });
    this.#schedule();
  }

  #send(log: BatchLog, effects: ReplicaEffects): void {
    const { post } = this.#init;
    for (const { to, origin, first, last } of effects.sendBatches)
      post({ type: 'send', to, bytes: encodeBatches(log.read(origin, first, last)) });
    for (const { to, message } of effects.send) post({ type: 'send', to, bytes: encodeDelivery(message) });
  }

  #schedule(): void {
    const { clock } = this.#init;
    const { wakeAtMs } = this.#state;
    if (wakeAtMs >= this.#timerAtMs) return;
    this.#cancelTimer();
    this.#timerAtMs = wakeAtMs;
    this.#cancelTimer = clock.after(Math.max(1, wakeAtMs - clock.nowMs()), () => {
      this.#timerAtMs = Number.POSITIVE_INFINITY;
      this.#step({ type: 'tick' });
    });
  }
}
