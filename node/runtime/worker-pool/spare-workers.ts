// Brings in the workers that a light load did not need at first. They start when a worker becomes busy, or when a scale
// command is going to make it busy. Unless that was a short peak, the shards are then spread over all workers. That happens
// at most once, because the endpoints of a shard that moves leave and join again, as in a handover between nodes.

import type { ScaleCommand } from '../../plan/plan-types.ts';
import type { RunningLoad, WorkerSlot } from './worker-slot.ts';

export interface SpareWorkersInit {
  readonly count: number;
  readonly slots: readonly WorkerSlot[];
  readonly startWorkers: () => void;
  readonly move: (from: WorkerSlot, loads: readonly RunningLoad[]) => void;
  readonly onSpread: () => void;
}

/** Well below the limit at which a worker taints its samples, so that a rising load is spread in time. */
const BUSY_CORES = 0.6;

export class SpareWorkers {
  readonly #init: SpareWorkersInit;
  readonly #cpuCores = new Map<WorkerSlot, number>();
  /** The latest scale factor of each group. */
  readonly #factors = new Map<string, number>();
  #isSpreadDue = false;
  #stage: 'unstarted' | 'started' | 'used';

  constructor(init: SpareWorkersInit) {
    this.#init = init;
    this.#stage = init.count === 0 ? 'used' : 'unstarted';
  }

  /** A command usually arrives seconds before it takes effect, so the shards can move while they are still small. */
  onScale({ group, factor }: ScaleCommand): void {
    const previousFactor = this.#factors.get(group) || 1;
    this.#factors.set(group, factor);
    const growth = factor / previousFactor;
    const willBeBusy = this.#cpuCores.entries().some(([slot, cpuCores]) => needsRelief(slot, cpuCores * growth));
    if (!willBeBusy) return;
    this.#isSpreadDue = true;
    this.#relieve();
  }

  onWorkerReady(): void {
    if (this.#isSpreadDue) this.#relieve();
  }

  /** Call it with the CPU use of each worker, once per second. */
  onCpuUse(slot: WorkerSlot, cpuCores: number): void {
    if (this.#stage === 'used') return;
    this.#cpuCores.set(slot, cpuCores);
    if (needsRelief(slot, cpuCores)) this.#relieve();
  }

  /** Prevents a worker's last report from starting a process that nothing would stop. */
  close(): void {
    this.#stage = 'used';
  }

  #relieve(): void {
    if (this.#stage === 'unstarted') {
      this.#stage = 'started';
      this.#init.startWorkers();
    } else if (this.#stage === 'started' && this.#init.slots.every((slot) => slot.isReady())) {
      this.#spread();
    }
  }

  #spread(): void {
    const { slots, move, onSpread } = this.#init;
    this.#stage = 'used';
    const loadedSlots = slots.filter(({ loads }) => loads.size > 0);
    const movedFraction = 1 - loadedSlots.length / slots.length;
    // The shards of a group are adjacent, so picking them at even intervals spreads every group.
    const isMoved = (index: number): boolean => Math.floor((index + 1) * movedFraction) > Math.floor(index * movedFraction);
    const moves = loadedSlots
      .map((slot) => ({ slot, loads: movableLoadsOf(slot).filter((_, index) => isMoved(index)) }))
      .filter(({ loads }) => loads.length > 0);
    for (const { slot, loads } of moves) move(slot, loads);
    if (moves.length > 0) onSpread();
  }
}

const needsRelief = (slot: WorkerSlot, cpuCores: number): boolean => cpuCores >= BUSY_CORES && movableLoadsOf(slot).length > 1;

/** A segment is a process that cannot be started again. */
const movableLoadsOf = ({ loads }: WorkerSlot): RunningLoad[] =>
  [...loads.values()].filter(({ isStopping, message }) => !isStopping && message.shard.isSegment !== true);
