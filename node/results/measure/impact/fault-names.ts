// The names of faults and the result of a fault search, which the verdict and all outputs write in the same way.

import { formatCount, formatElapsed, plural, truncatedList } from '../../../stats/units.ts';
import type { InjectionSummary, SearchFinding, SearchRound } from '../../schemas/impact-types.ts';

const NAMES_SHOWN = 6;

export function formatNameList(names: readonly string[], count = names.length): string {
  return truncatedList(names, NAMES_SHOWN, (rest) => ` and ${formatCount(rest)} more`, count);
}

export const injectionName = ({ name, round }: Pick<InjectionSummary, 'name' | 'round'>): string =>
  round === null ? name : `${name} #${round}`;

/** Windows have a resolution of one second. */
export const formatSeconds = (ms: number): string => (ms < 1000 ? '<1 s' : formatElapsed(ms));

export function searchFindingText({ name, survived, broke }: SearchFinding): string {
  const roundText = ({ forMs, hosts }: SearchRound): string => `${forMs === 0 ? 'it' : formatSeconds(forMs)} on ${plural(hosts, 'host')}`;
  if (survived === null)
    return `${name}: ${broke === null ? 'no round was completed' : `the service did not recover from ${roundText(broke)}`}`;
  return `${name}: the service recovered from ${roundText(survived)}, ${broke === null ? 'and no limit was found' : `but not from ${roundText(broke)}`}`;
}
