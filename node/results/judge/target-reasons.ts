// Finds and describes the failures of the target: rejected users, outages, lost streams and unmet thresholds.

import { formatCount, formatElapsed, plural, truncatedList } from '../../stats/units.ts';
import { endpointNoun } from '../measure/endpoint-noun.ts';
import type { Outage } from '../measure/outages.ts';
import type { ThresholdResult } from '../schemas/summary-types.ts';
import type { GroupVerdictFacts, VerdictFacts } from './facts.ts';

export function rejectedText({ group, type, sessionsStarted, sessionsFailed, errorSummary }: GroupVerdictFacts): string {
  const noun = endpointNoun({ type });
  // An HTTP endpoint counts as joined after its first successful request, and nothing disconnects it.
  const verb = sessionsFailed === 1 ? 'was' : 'were';
  const sessionOutcome = noun === 'call' ? `failed or ${verb} dropped` : `failed to join or ${verb} disconnected`;
  const outcome = type === 'http' ? 'had no successful request' : sessionOutcome;
  return `group ${group}: ${formatCount(sessionsFailed)} of ${plural(sessionsStarted, noun)} ${outcome}: ${errorSummary}`;
}

const faultSuffix = (fault: string | undefined): string => (fault === undefined ? '' : ` during the fault ${fault}`);

export function stalledText(group: GroupVerdictFacts, outage: Outage | undefined): string {
  if (outage === undefined)
    return `group ${group.group} (${plural(group.unanswered, endpointNoun(group))} stopped while waiting for a response)`;
  return `group ${group.group} after ${formatElapsed(outage.fromMs)}${faultSuffix(outage.fault)} (${formatCount(outage.failures)} failed since then)`;
}

/** Returns the groups with a temporary outage. */
export const interruptedGroups = ({ groups }: VerdictFacts): readonly GroupVerdictFacts[] =>
  groups.filter(({ outages }) => outages.some(({ toMs }) => toMs !== null));

export function interruptedText({ group, outages }: GroupVerdictFacts): string {
  const endedOutages = outages.filter(({ toMs }) => toMs !== null);
  const spans = endedOutages.map(
    ({ fromMs, toMs, fault }) => `from ${formatElapsed(fromMs)} to ${formatElapsed(toMs ?? 0)}${faultSuffix(fault)}`,
  );
  return `group ${group} ${truncatedList(spans, 3, (rest) => ` and ${rest} more times`)}`;
}

/** A run that ended early may not have produced a threshold's samples, so their absence is then not a failure. */
export function unmetThresholds({ thresholds, end }: Pick<VerdictFacts, 'thresholds' | 'end'>): ThresholdResult[] {
  return thresholds.filter(
    ({ state, isUncertain }) => (state === 'fail' && !isUncertain) || (state === 'no-samples' && end === 'completed'),
  );
}

export function failedThresholdsText(facts: VerdictFacts): string {
  const failed = unmetThresholds(facts);
  const names = failed.map(
    ({ selector, expression, state, why = state === 'no-samples' ? 'no samples' : '' }) =>
      `${selector} ${expression}${why === '' ? '' : ` (${why})`}`,
  );
  return `${failed.length} of ${plural(facts.thresholds.length, 'threshold')} not met: ${truncatedList(names, 3, () => ', ...')}`;
}
