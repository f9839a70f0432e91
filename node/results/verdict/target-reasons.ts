// Finds and describes the failures of the target: rejected users, outages, lost streams and unmet thresholds.

import { formatCount, formatElapsed, formatPercent, plural, truncatedList } from '../../stats/units.ts';
import type { Outage } from '../aggregate/outages.ts';
import type { StreamDelivery, ThresholdResult } from '../schemas/summary-types.ts';
import { lostRequestsText, lostStreamsText } from './delivery.ts';
import type { GroupVerdictFacts, VerdictFacts } from './facts.ts';
import { type FailureSeries, lossOf } from './failures.ts';
import { VERDICT_LIMITS } from './limits.ts';
import { describeGroups } from './rule.ts';

/** Returns whether the target rejected too many of a group's endpoints. */
export const isRejected = ({ sessionsStarted, sessionsFailed, targetErrors = sessionsFailed }: GroupVerdictFacts): boolean =>
  Math.min(sessionsFailed, targetErrors) > sessionsStarted * VERDICT_LIMITS.failedFractionMax;

export const rejectedGroups = ({ groups }: VerdictFacts): readonly GroupVerdictFacts[] => groups.filter(isRejected);

export function rejectedText({ group, type, sessionsStarted, sessionsFailed, errorSummary }: GroupVerdictFacts): string {
  // An HTTP endpoint counts as joined after its first successful request, and nothing disconnects it.
  const outcome = type === 'http' ? 'had no successful request' : 'failed to join or were disconnected';
  return `group ${group}: ${formatCount(sessionsFailed)} of ${plural(sessionsStarted, 'user')} ${outcome}: ${errorSummary}`;
}

export const lastOutage = ({ outages }: GroupVerdictFacts): Outage | undefined => outages.find(({ toMs }) => toMs === null);

/** Returns whether the target was no longer responding to a group when the load ended. */
export const isStalled = (group: GroupVerdictFacts): boolean =>
  lastOutage(group) !== undefined ||
  group.unanswered > Math.max(group.activePeakPlanned, group.sessionsStarted) * VERDICT_LIMITS.unansweredFractionMax;

export const stalledGroups = ({ groups }: VerdictFacts): readonly GroupVerdictFacts[] => groups.filter(isStalled);

const faultSuffix = (fault: string | undefined): string => (fault === undefined ? '' : ` during the fault ${fault}`);

export function stalledText(group: GroupVerdictFacts): string {
  const outage = lastOutage(group);
  if (outage === undefined) return `group ${group.group} (${plural(group.unanswered, 'user')} stopped while waiting for a response)`;
  return `group ${group.group} after ${formatElapsed(outage.fromMs)}${faultSuffix(outage.fault)} (${formatCount(outage.failures)} failed)`;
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

/** Returns the streams of the groups that no other reason already describes as down. */
export function streamsToExplain(facts: VerdictFacts): readonly StreamDelivery[] {
  const explained = new Set([...rejectedGroups(facts), ...stalledGroups(facts)].map(({ group }) => group));
  return facts.end === 'completed' ? (facts.delivery ?? []).filter(({ group }) => !explained.has(group)) : [];
}

export const unallowedStreams = (facts: VerdictFacts): readonly StreamDelivery[] =>
  streamsToExplain(facts).filter((row) => !facts.allowedStreams?.includes(row));

export const allowedStreamsText = ({ allowedStreams = [] }: VerdictFacts): string =>
  allowedStreams.length === 0 ? '' : `the thresholds allow this loss: ${lostStreamsText(allowedStreams)}`;

export const unexplainedRequestsText = (facts: VerdictFacts): string =>
  streamsToExplain(facts).length > 0 ? lostRequestsText(facts.requests ?? null, facts.wrongResponses) : '';

export const brokenRequestsText = ({ end, brokenRequests = [] }: VerdictFacts): string =>
  end === 'completed' ? lostRequestsText(null, brokenRequests) : '';

/** `series` are of one group and metric. */
export function failingRequestsText(series: readonly FailureSeries[]): string {
  const { tags, metric } = series[0]!;
  const { failed, total } = lossOf(series);
  const counts = `${formatCount(failed)} of ${plural(Math.round(total), 'request')}`;
  return `group ${tags.group}: ${counts} failed (${formatPercent(failed / total)}), and no threshold limits ${metric}`;
}

/** Leaves out what a more specific reason already describes. */
export function failingGroupsText(facts: VerdictFacts): string {
  if (facts.end !== 'completed' || unexplainedRequestsText(facts) !== '') return '';
  const failing = facts.groups.filter((group) => group.failingRequests?.length && !isRejected(group) && !isStalled(group));
  return describeGroups(failing, ({ failingRequests = [] }) => failingRequests.join('; '), '; ');
}

/** A run that ended early may not have produced a threshold's samples, so their absence is then not a failure. */
export function unmetThresholds({ thresholds, end }: VerdictFacts): ThresholdResult[] {
  return thresholds.filter(({ state }) => state === 'fail' || (state === 'no-samples' && end === 'completed'));
}

export function failedThresholdsText(facts: VerdictFacts): string {
  const failed = unmetThresholds(facts);
  const names = failed.map(
    ({ selector, expression, state, why = state === 'no-samples' ? 'no samples' : '' }) =>
      `${selector} ${expression}${why === '' ? '' : ` (${why})`}`,
  );
  const ellipsis = names.length > 3 ? ', ...' : '';
  return `${failed.length} of ${plural(facts.thresholds.length, 'threshold')} not met: ${names.slice(0, 3).join(', ')}${ellipsis}`;
}
