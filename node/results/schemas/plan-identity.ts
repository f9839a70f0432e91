// Compares the plan hashes of two runs (plan/plan-hash.ts), which may come from different releases.

import type { Summary } from './summary-types.ts';

const hashVersionOf = ({ run }: Summary): string => /^v(\d+)-/.exec(run.planHash)?.[1] ?? '1';

/** Hashes of different versions differ even for the same scenario, so they say nothing about it. */
export function planIdentityOf(first: Summary, second: Summary): 'same' | 'different' | 'unknown' {
  if (hashVersionOf(first) !== hashVersionOf(second)) return 'unknown';
  return first.run.planHash === second.run.planHash ? 'same' : 'different';
}
