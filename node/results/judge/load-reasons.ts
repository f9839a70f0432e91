// Finds and describes load that the generator did not run or measure. Load is evaluated per group, so one group's
// surplus never offsets another's shortfall.

import { formatPercent, plural, truncatedList } from '../../stats/units.ts';
import { TAINT_CAUSES, type TaintCause } from '../schemas/taint-causes.ts';
import type { GroupVerdictFacts, VerdictFacts } from './facts.ts';
import { VERDICT_LIMITS } from './limits.ts';
import type { MissingLoad } from './missing-load.ts';
import { describeGroups } from './rule.ts';

export const causeSuffix = (cause: TaintCause | undefined): string => (cause === undefined ? '' : `: ${TAINT_CAUSES[cause].reason}`);

export function shortfallCause(facts: VerdictFacts): TaintCause | undefined {
  const { nodesLostUnderLoad, hasNodeDied, returnedNodes = [], hasNodeLeft, taintCause } = facts;
  if (nodesLostUnderLoad > 0 || hasNodeDied === true || returnedNodes.length > 0) return 'node-lost';
  return hasNodeLeft === true && taintCause !== 'worker-died' ? 'handover' : taintCause;
}

const toleratedFraction = ({ onNodeLoss }: VerdictFacts): number => (onNodeLoss.kind === 'tolerate' ? onNodeLoss.percent / 100 : 0);

const isShortBy = ({ sessionsDue, sessionsStarted, lostOnPurposeShare = 0 }: GroupVerdictFacts, share: number): boolean =>
  sessionsDue - sessionsStarted > sessionsDue * (share + lostOnPurposeShare);

/** Returns the groups with more unstarted sessions than the loss policy and the shortfall limit allow. */
export function shortGroups(facts: VerdictFacts): readonly GroupVerdictFacts[] {
  const share = toleratedFraction(facts) + VERDICT_LIMITS.shortfallFractionMax;
  return facts.groups.filter((group) => isShortBy(group, share));
}

/** Returns the groups whose unstarted sessions the loss policy tolerates, and that have no missing load time to report instead. */
export function toleratedShortGroups(facts: VerdictFacts): readonly GroupVerdictFacts[] {
  const short = new Set(shortGroups(facts));
  return facts.groups.filter(
    (group) => !short.has(group) && group.missing === null && isShortBy(group, VERDICT_LIMITS.shortfallFractionMax),
  );
}

export const startedText = (groups: readonly GroupVerdictFacts[]): string =>
  describeGroups(
    groups,
    ({ group, sessionsDue, sessionsStarted }) => `${formatPercent(sessionsStarted / sessionsDue)} of the planned users of group ${group}`,
  );

/** Returns the groups with missing load, either above the limit or within it. */
export function missingGroups(facts: VerdictFacts, isOverLimit: boolean): readonly GroupVerdictFacts[] {
  const share = toleratedFraction(facts) + VERDICT_LIMITS.missingLoadFractionMax;
  return facts.groups.filter(({ missing }) => missing !== null && missing.share > share === isOverLimit);
}

export function missingText(facts: VerdictFacts, isOverLimit: boolean): string {
  const load = describeGroups(missingGroups(facts, isOverLimit), ({ group, missing }) => {
    const { share, seconds, endpoints } = missing as MissingLoad;
    return `${formatPercent(share)} of the planned load of ${group} (up to ${plural(endpoints, 'user')}, ${plural(seconds, 'second')})`;
  });
  return facts.isLoadUnknown ? `it is unknown whether ${load} ran: there are no measurements for that time` : `no node ran ${load}`;
}

export function originText({ soleReporter, piecedFrom }: VerdictFacts): string {
  if (piecedFrom === undefined) return `only the data that ${soleReporter} had`;
  return `the measurements of ${truncatedList(piecedFrom, 5)}, whose last seconds may be missing`;
}

export function returnedNodesText({ returnedNodes = [] }: VerdictFacts): string {
  if (returnedNodes.length === 0) return '';
  const names = truncatedList(returnedNodes, 5);
  return `${names} stopped responding, ${returnedNodes.length === 1 ? 'was' : 'were'} declared lost, and then came back`;
}

export const missingWindowFraction = (facts: VerdictFacts): number =>
  facts.windowsMissing / Math.max(1, facts.windows + facts.windowsMissing);

export function lossOutcome({ onNodeLoss: policy, nodesLostUnderLoad }: VerdictFacts): string {
  // A node that is declared lost only after the load has ended has nothing to reassign.
  if (policy.kind === 'reassign') return nodesLostUnderLoad > 0 ? ' and the load was reassigned' : '';
  return policy.kind === 'tolerate' ? `, which the policy tolerates up to ${policy.percent} %` : '';
}
