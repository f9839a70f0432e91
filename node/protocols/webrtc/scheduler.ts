// Schedules the peer connections of a worker. Each has a single timer wheel entry, so its packets leave together. The
// scheduler also tracks whether the generator kept up. It does no I/O, and time is passed in.

import { LATENESS_P95_MS_MAX } from '../media/engine/engine.ts';
import { IndexedTimerWheel } from '../media/engine/wheel.ts';
import { SKIP_MS, SKIPPED_MEDIA_TAINT } from '../media/pacer.ts';
import type { PacketNetwork } from '../media/packet-batch.ts';
import { LatenessMeter } from '../media/series-counts.ts';

/** Due times are rounded up to this. A wake-up costs as much as ten packets, and a browser's pacer is no finer. */
export const GRID_MS = 5;
const HORIZON_MS = 50;
const PROMPT_READ_MS = 1;

export const alignToGrid = (ms: number): number => Math.ceil(ms / GRID_MS) * GRID_MS;

export interface ScheduledPeer {
  /** Does the due work and schedules the next run. */
  runDue(nowMs: number): void;
}

/** `wake` requests an `advance` earlier than the time it returned. */
export type SchedulerNetwork = Pick<PacketNetwork, 'wake' | 'setReceiveDelay'>;

export class PeerScheduler {
  readonly #wheel: IndexedTimerWheel;
  readonly #network: SchedulerNetwork;
  readonly #promptReaders = new Set<object>();
  readonly #peers: (ScheduledPeer | undefined)[] = [];
  readonly #freeIds: number[] = [];
  readonly #lateness = new LatenessMeter();
  #hasSkipped = false;
  #nowMs: number;
  /** The time that `advance` last returned. */
  #quietUntilMs = Number.POSITIVE_INFINITY;

  constructor(nowMs: number, network: SchedulerNetwork) {
    this.#wheel = new IndexedTimerWheel(nowMs);
    this.#nowMs = nowMs;
    this.#network = network;
  }

  /**
   * Media carries the kernel's receive time, so it can wait for the next step of the grid. Packets are read sooner while
   * any `reader` depends on the time at which they are handled.
   */
  setPromptReading(reader: object, isPrompt: boolean): void {
    const readers = this.#promptReaders;
    if (isPrompt && readers.size === 0) this.#network.wake();
    if (isPrompt) readers.add(reader);
    else readers.delete(reader);
    this.#network.setReceiveDelay(readers.size === 0 ? GRID_MS : PROMPT_READ_MS);
  }

  join(peer: ScheduledPeer): number {
    const id = this.#freeIds.pop() ?? this.#peers.length;
    this.#peers[id] = peer;
    return id;
  }

  leave(id: number): void {
    this.#wheel.remove(id);
    this.#peers[id] = undefined;
    this.#freeIds.push(id);
  }

  setDue(id: number, dueMs: number): void {
    this.#wheel.insert(id, dueMs);
    if (dueMs < this.#quietUntilMs) this.#network.wake();
  }

  /** Returns the time at which it must be called again. */
  advance(nowMs: number): number {
    this.#nowMs = nowMs;
    this.#quietUntilMs = Number.NEGATIVE_INFINITY;
    this.#wheel.advance(nowMs, this.#fire);
    this.#quietUntilMs = this.#wheel.quietUntilMs(HORIZON_MS);
    return this.#quietUntilMs;
  }

  readonly #fire = (id: number): void => this.#peers[id]?.runDue(this.#nowMs);

  /** Records a frame's lateness, and returns whether it should still be sent. */
  admit(lateMs: number): boolean {
    this.#lateness.add(lateMs);
    this.#hasSkipped ||= lateMs > SKIP_MS;
    return lateMs <= SKIP_MS;
  }

  /** Returns the reason that the generator tainted the measurements since the last call, or null. */
  takeTaint(): string | null {
    const isLate = this.#lateness.takePercentile(95) > LATENESS_P95_MS_MAX;
    const hasSkipped = this.#hasSkipped;
    this.#hasSkipped = false;
    return hasSkipped ? SKIPPED_MEDIA_TAINT : isLate ? 'media sent late' : null;
  }
}
