// Brings in the workers that a light load did not need at first. They start when a worker becomes busy. The shards are
// spread over them only if a worker is about to taint its samples, or if a scale command multiplies its load. That happens
// at most once, because the endpoints of a shard that moves leave and join again, as in a handover between nodes.

import { scaleCommandsFor } from '../../plan/load-profile.ts';
import { unroundedMillicores } from '../../plan/plan.ts';
import type { ScaleCommand } from '../../plan/plan-types.ts';
import type { ValidGroup } from '../../plan/scenario-types.ts';
import { sum } from '../../stats/numbers.ts';
import type { WorkerHealth } from '../worker/protocol.ts';
import type { RunningLoad, WorkerSlot } from './worker-slot.ts';

export interface SpareWorkersInit {
  readonly count: number;
  readonly groups: readonly ValidGroup[];
  readonly slots: readonly WorkerSlot[];
  readonly startWorkers: () => void;
  readonly move: (from: WorkerSlot, loads: readonly RunningLoad[]) => void;
  readonly onSpread: () => void;
}

/** Low enough that the spare workers are ready before a rising load needs them, and above what a full worker uses in its ramp. */
const BUSY_CORES = 0.65;
/** A worker taints its samples at 0.95 cores. */
const SATURATED_CORES = 0.85;
/** Half of the lateness that taints a worker's samples. */
const BEHIND_MS = 125;
/** The planned cost of about 500 users, whose TLS handshakes alone take most of a second. */
const ADDED_MILLICORES_MAX = 20;

export class SpareWorkers {
  readonly #init: SpareWorkersInit;
  #isSpreadDue = false;
  #stage: 'unstarted' | 'started' | 'used';

  constructor(init: SpareWorkersInit) {
    this.#init = init;
    this.#stage = init.count === 0 ? 'used' : 'unstarted';
  }

  /** A command usually arrives seconds before it takes effect, so the shards can move while they are still small. */
  onScale(scales: readonly ScaleCommand[]): void {
    if (this.#stage === 'used') return;
    const addedMillicoresOf = ({ message: { shard } }: RunningLoad): number => {
      const group = this.#init.groups[shard.groupIndex]!;
      const factor = scaleCommandsFor(group.name, scales).at(-1)?.factor ?? 1;
      return unroundedMillicores(shard, group) * (factor - 1);
    };
    const sharedSlots = this.#init.slots.map(movableLoadsOf).filter((loads) => loads.length > 1);
    this.#isSpreadDue = sharedSlots.some((loads) => sum(loads.map(addedMillicoresOf)) > ADDED_MILLICORES_MAX);
    if (this.#isSpreadDue) this.#relieve();
  }

  onWorkerReady(): void {
    if (this.#isSpreadDue) this.#relieve();
  }

  /** Call it with the health of each worker, once per second. */
  onCpuUse(slot: WorkerSlot, { cpuCores, cpuWaitCores = 0, latenessMsP99 }: WorkerHealth): void {
    // A worker that competes for its core falls behind long before it uses all of it.
    const neededCores = latenessMsP99 > BEHIND_MS ? cpuCores + cpuWaitCores : cpuCores;
    const coresMax = this.#stage === 'unstarted' ? BUSY_CORES : SATURATED_CORES;
    if (neededCores >= coresMax && movableLoadsOf(slot).length > 1) this.#relieve();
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

/** A segment is a process that cannot be started again. */
const movableLoadsOf = ({ loads }: WorkerSlot): RunningLoad[] =>
  [...loads.values()].filter(({ isStopping, message }) => !isStopping && message.shard.isSegment !== true);
