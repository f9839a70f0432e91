// Tells whether two runs had the same scenario, by their plan hashes (plan/plan-hash.ts) where those can be compared.

import type { Summary } from './summary-types.ts';

/** Hashes of version 1 have no prefix. */
const hashVersionOf = ({ run }: Summary): string => /^v(\d+)-/.exec(run.planHash)?.[1] ?? '1';

/** What a summary records of its scenario, apart from the requests. */
const outlineOf = ({ run, load }: Summary): string =>
  JSON.stringify([
    run.scenario,
    run.plannedDurationMs,
    load.groups.map(({ group, type, activePeakPlanned }) => [group, type, activePeakPlanned]),
  ]);

const requestsOf = ({ requests }: Summary): Set<string> => new Set(requests?.rows.map(({ type, name }) => `${type} ${name}`));

/**
 * Hashes of different versions differ even for the same scenario. The scenario then counts as the same if nothing that the
 * runs recorded shows an edit, so that an upgrade does not excuse a request that vanished. A new request is such a sign.
 */
export function planIdentityOf(first: Summary, second: Summary): 'same' | 'different' | 'unknown' {
  if (hashVersionOf(first) === hashVersionOf(second)) return first.run.planHash === second.run.planHash ? 'same' : 'different';
  return outlineOf(first) === outlineOf(second) && requestsOf(second).isSubsetOf(requestsOf(first)) ? 'same' : 'unknown';
}
