// Declares and interprets the options `iterations` and `repeat`, which correspond to the executors shared-iterations and
// per-vu-iterations of k6.

import * as z from 'zod';
import type { IterationPlan } from '../../api/endpoint.ts';
import type { Problem } from '../../base/errors.ts';

export const iterationsSchema = z
  .int()
  .min(1)
  .optional()
  .describe(
    'Total number of iterations, which the endpoints of the group share on all nodes. Use it ' +
      'instead of `repeat`. A failed iteration counts too. If a node or worker crashes, the ' +
      'summary states how many may have been repeated or skipped.',
  );

interface IterationOptions {
  readonly iterations?: number | undefined;
  readonly repeat: number | 'until leave';
}

export const iterationPlanOf = ({ iterations, repeat }: IterationOptions): IterationPlan => ({
  total: iterations,
  perSession: repeat === 'until leave' ? undefined : repeat,
});

/** A group has either a total number of iterations or a number for each endpoint. */
export function iterationProblems(options: IterationOptions): Problem[] {
  if (options.iterations === undefined || options.repeat === 'until leave') return [];
  const hint = '`iterations` is the total of the group, and `repeat` the number for each endpoint; remove one of them';
  return [{ code: 'QUILT_HTTP_ITERATIONS', message: 'cannot be combined with repeat', hint, key: 'iterations' }];
}

/** The time that an arrival without a `stay` has beyond its own waits. It is the default timeout of a request. */
export const ARRIVAL_MARGIN_MS = 30_000;

/** Returns the number of iterations that an arrival's time limit must cover, or undefined if it loops until it leaves. */
export function arrivalIterationsOf({ iterations, repeat }: IterationOptions): number | undefined {
  if (repeat !== 'until leave') return repeat;
  return iterations === undefined ? undefined : 1;
}
