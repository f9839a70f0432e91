// What a verdict alone would hide: how many journeys were completed, the frequent failures of a run that passed, and
// calls whose audio was not verified.

import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import { formatCount, formatPercent, plural } from '../../../stats/units.ts';
import type { GroupJourneys, Summary, ToleratedFailure } from '../../schemas/summary-types.ts';

/** The sentence names this many of the highest failure rates. */
const FAILURES_NAMED_MAX = 3;

const completedFraction = ({ completed, total = completed }: GroupJourneys): number => completed / Math.max(1, total);
const failedFraction = ({ failed, total }: ToleratedFailure): number => failed / total;

function countText(groups: readonly GroupJourneys[]): string {
  const completed = sum(groups.map((group) => group.completed));
  const total = sum(groups.map((group) => group.total ?? 0));
  const isTotalKnown = total > 0 && groups.every((group) => group.total !== undefined);
  return isTotalKnown ? `${formatCount(completed)} of ${plural(total, 'journey')}` : plural(completed, 'journey');
}

/** A busy group must not hide one whose users never finish, so the worst group is named. */
function journeysText(groups: readonly GroupJourneys[]): string {
  const worst = groups.reduce((least, group) => (completedFraction(group) < completedFraction(least) ? group : least));
  const namesWorst = groups.length > 1 && completedFraction(worst) < 1;
  return `${countText(groups)} completed${namesWorst ? ` (${countText([worst])} in group ${worst.group})` : ''}`;
}

function failureText(failure: ToleratedFailure, namesGroup: boolean): string {
  const { group, metric, advice } = failure;
  const noun = metric === METRIC.checks ? 'checks' : (/_(connect|call|join)_failed$/.exec(metric)?.[1] ?? 'request');
  const attempts = { checks: 'checks', connect: 'connection attempts' }[noun] ?? `${noun}s`;
  const fact = `${formatPercent(failedFraction(failure))} of the ${attempts}${namesGroup ? ` of group ${group}` : ''} failed`;
  return `${fact}, ${advice === undefined ? 'which the thresholds allow' : 'but no threshold limits that'}`;
}

/** A caller in a PIN menu receives perfect audio. The WebRTC users of a URL run only watch or publish a stream. */
function unverifiedAudioTexts({ conversation, delivery = [], load, run }: Summary): string[] {
  const isUrlRun = run.source === 'url';
  const callTypes = ['sip', 'h323', ...(isUrlRun ? [] : ['webrtc'])];
  const isOfCalls = (name: string): boolean => load.groups.some(({ group, type = '' }) => group === name && callTypes.includes(type));
  const hasHeard = delivery.some(({ group, stream, delivered }) => stream === 'audio-in' && delivered > 0 && isOfCalls(group));
  if (conversation || !hasHeard) return [];
  return [
    `nobody checked what the calls heard; set \`meetings.verify\`${isUrlRun ? ' in a scenario (`quilt-swarm new URL`)' : ' to check it'}`,
  ];
}

export function disclosuresOf(summary: Summary): string[] {
  const { verdict, command, load, journeys = [], toleratedFailures = [] } = summary;
  // A capacity search overloads the target on purpose.
  if (command?.capacity !== undefined) return [];
  const hasUnfinished = journeys.some(({ completed, total = 0 }) => completed < total);
  const isJourneyRelevant = verdict.verdict === 'pass' ? journeys.length > 0 : hasUnfinished && verdict.exit === 'thresholdFailed';
  const failures = toleratedFailures.toSorted((a, b) => failedFraction(b) - failedFraction(a));
  const unnamedCount = failures.length - FAILURES_NAMED_MAX;
  return [
    ...(isJourneyRelevant ? [journeysText(journeys)] : []),
    ...failures.slice(0, FAILURES_NAMED_MAX).map((failure) => failureText(failure, load.groups.length > 1)),
    ...(unnamedCount > 0 ? [`summary.json has ${plural(unnamedCount, 'more failure rate')} under toleratedFailures`] : []),
    ...unverifiedAudioTexts(summary),
  ];
}
