// Shares a group's `iterations` among its endpoints, like the shared-iterations executor of k6. Each endpoint index
// brings a fixed part of the total to its worker's pool, from which all endpoints of that worker draw. The parts add up
// to the total however the endpoints are placed, so nodes need not communicate.

import type { Problem } from '../../base/errors.ts';
import type { Recorder } from '../../stats/stats-types.ts';

export class IterationPool {
  readonly #total: number;
  readonly #endpointCount: number;
  readonly #gauge: ReturnType<Recorder['gauge']>;
  /** An index brings its part only once, however many sessions it has. */
  readonly #contributors = new Set<number>();
  #left = 0;

  constructor(total: number, endpointCount: number, gauge: ReturnType<Recorder['gauge']>) {
    this.#total = total;
    this.#endpointCount = endpointCount;
    this.#gauge = gauge;
  }

  get left(): number {
    return this.#left;
  }

  /** Endpoints that a scale command adds bring nothing, and help with what is left. */
  contribute(endpointIndex: number): void {
    if (endpointIndex >= this.#endpointCount || this.#contributors.has(endpointIndex)) return;
    this.#contributors.add(endpointIndex);
    this.#add(Math.floor(this.#total / this.#endpointCount) + (endpointIndex < this.#total % this.#endpointCount ? 1 : 0));
  }

  /** Takes up to `count` iterations, and returns how many there were. */
  take(count: number): number {
    const taken = Math.min(count, this.#left);
    this.#add(-taken);
    return taken;
  }

  #add(count: number): void {
    this.#left += count;
    this.#gauge.set(this.#left);
  }
}

/** A group has either a total number of iterations or a number for each endpoint. */
export function iterationProblems(options: {
  readonly iterations?: number | undefined;
  readonly repeat: number | 'until leave';
}): Problem[] {
  if (options.iterations === undefined || options.repeat === 'until leave') return [];
  const hint = '`iterations` is the total of the group, and `repeat` the number for each endpoint; remove one of them';
  return [{ code: 'QUILT_HTTP_ITERATIONS', message: 'cannot be combined with repeat', hint, key: 'iterations' }];
}
