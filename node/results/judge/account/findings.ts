// Judges the target of a whole run, and turns the result into the reasons, notes and table rows of its summary.

import { plannedFromCurve } from '../../../plan/planned-load.ts';
import { type DefaultThreshold, type DefaultThresholdName, defaultThresholdsOf } from '../../../stats/default-thresholds.ts';
import { BUILTIN_METRICS } from '../../../stats/metrics/builtin-metrics.ts';
import { CONVERSATION_STREAMS } from '../../../stats/metrics/meeting-metrics.ts';
import { EVIDENCE } from '../../../stats/outage-evidence.ts';
import { formatPercent } from '../../../stats/units.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { overloadedPoints } from '../../measure/outages.ts';
import { requestRules } from '../../measure/request-tally.ts';
import type { SummaryFacts } from '../../measure/summary-facts.ts';
import { isCertainMiss } from '../../measure/uncertainty.ts';
import type { FaultsSummary } from '../../schemas/impact-types.ts';
import type { DefaultThresholdResult } from '../../schemas/summary-types.ts';
import { degradedStreamsText, listed, lostStreamsText } from '../delivery.ts';
import { type RunVerdictFacts, TARGET_CODES, type TargetCode, type TargetFindings } from '../facts.ts';
import { attributeOutage } from '../fault-reasons.ts';
import { adviceFor } from './advice.ts';
import { lossLimitsOf } from './allowances.ts';
import { breachText } from './breach-texts.ts';
import { certainTimeouts, hasCertainFailure, isImmuneToLateness } from './certain-failures.ts';
import { excusedPeriodsOf } from './excuses.ts';
import { isLimitedByGenerator } from './generator-limits.ts';
import { Judge, type Judgment } from './judge.ts';
import { fractionOf } from './outcomes.ts';

function createJudge(aggregate: Aggregate, facts: SummaryFacts, { thresholds }: RunVerdictFacts): Judge {
  const [t0Ms, endMs] = [facts.t0SwarmMs ?? 0, facts.endSwarmMs ?? 0];
  const metrics = [...facts.types.flatMap((type) => type.metrics), ...BUILTIN_METRICS];
  const planned = plannedFromCurve(facts.plannedCurve, endMs - t0Ms);
  const peaks = new Map(facts.plannedCurve.groups?.map(({ name, active }) => [name, Math.max(...active)]));
  const loadAt = (group: string, swarmMs: number): number => {
    const peak = peaks.get(group) ?? 0;
    if (swarmMs >= endMs) return 0;
    return planned === null || peak === 0 ? 1 : planned(group, swarmMs - t0Ms) / peak;
  };
  return new Judge({
    aggregate,
    metrics,
    loadAt,
    rules: requestRules(facts.types),
    groups: facts.groups,
    limits: lossLimitsOf(facts.thresholds, thresholds, metrics),
    replacements: facts.defaultThresholds,
    periods: excusedPeriodsOf(facts),
  });
}

/** A k6 script with thresholds gets k6's exit code, so only what the scenario sets itself can fail its group. */
function isEnforced({ subject: { group }, threshold }: Judgment, { groups, thresholds }: SummaryFacts): boolean {
  const isK6 = groups.some((each) => each.group === group && each.type === 'k6');
  const hasOwnThresholds = isK6 && thresholds.some((each) => each.isK6 === true && (each.tags.group ?? group) === group);
  return !hasOwnThresholds || threshold.isReplaced === true;
}

const GROUP_DOWN: readonly TargetCode[] = ['not-in', 'stopped-answering'];

/** Returns whether another breach of the same group already describes the same failure. */
function isDescribedBy(breach: Judgment, other: Judgment): boolean {
  if (GROUP_DOWN.includes(breach.code)) return false;
  if (GROUP_DOWN.includes(other.code)) return true;
  if (breach.code === 'requests-failed') return other.code === 'request-lost';
  if (breach.name !== 'downtime') return false;
  return other.name === 'lost_sessions' ? other.stream === breach.stream : other.series?.[0]?.metric.stream === breach.subject.stream;
}

function whyMet({ lost, total, allowed, isTooFew, threshold }: Judgment): string | undefined {
  if (fractionOf(lost, total) <= (threshold.limit ?? 1)) return undefined;
  return isTooFew ? `fewer than ${EVIDENCE.failuresMin} failures` : `a threshold allows ${formatPercent(allowed)}`;
}

function subjectText({ subject: { group, stream, name } }: Judgment): string {
  if (name !== undefined) return `request ${name} of group ${group}`;
  return stream === undefined ? `group ${group}` : `stream ${stream} of group ${group}`;
}

function unjudgedText(judgments: readonly Judgment[]): string {
  const unjudged = judgments.filter(({ isUnjudged }) => isUnjudged);
  const byName = Map.groupBy(unjudged, ({ name }) => name);
  return [...byName].map(([name, ofName]) => `${name} was not judged for ${listed(ofName.map(subjectText))}`).join('; ');
}

function resultOf(threshold: DefaultThreshold, all: readonly Judgment[], facts: SummaryFacts): DefaultThresholdResult {
  const { selectorText: selector, expressionText: expression, name, limit, isReplaced } = threshold;
  const judgments = all.filter((each) => each.threshold.selectorText === selector);
  const severityOf = (each: Judgment): number => (each.isBreached ? 1 + Number(isEnforced(each, facts)) : 0);
  const rankOf = (each: Judgment): number => severityOf(each) + fractionOf(each.lost, each.total) / 2;
  const losses = judgments.filter(({ lost }) => lost > 0);
  const [worst] = losses.toSorted((left, right) => rankOf(right) - rankOf(left));
  const unit = name === 'broken_requests' ? 'count' : 'percent';
  const common = { selector, expression, unit, ...(isReplaced && { isReplaced }) } as const;
  const observed = worst === undefined ? 0 : unit === 'count' ? losses.length : fractionOf(worst.lost, worst.total);
  const unjudged = judgments.filter(({ isUnjudged }) => isUnjudged);
  if (unjudged.length > 0 && worst?.isBreached !== true)
    return { ...common, observed, state: 'note', why: `not judged for ${listed(unjudged.map(subjectText))}` };
  if (worst === undefined) return { ...common, observed, state: limit === null ? 'off' : 'pass' };
  const measured = { ...common, observed, subject: worst.subject };
  if (limit === null) return { ...measured, state: 'off' };
  if (!worst.isBreached) return { ...measured, state: 'pass', ...(whyMet(worst) && { why: whyMet(worst) }) };
  return isEnforced(worst, facts)
    ? { ...measured, state: 'fail' }
    : { ...measured, state: 'note', why: "the k6 script's thresholds decide" };
}

/** The default thresholds that read the delivery account. */
const ON_STREAMS: readonly DefaultThresholdName[] = ['lost_sessions', 'downtime'];
const NO_ACCOUNT = 'the run did not record what was delivered';

export interface JudgedTarget {
  readonly findings: TargetFindings;
  /** The groups that were not judged, because of the generator's limits. */
  readonly limitedGroups?: readonly string[];
  /** Absent if the run ended early. */
  readonly defaultThresholds?: DefaultThresholdResult[];
}

export function judgeTarget(aggregate: Aggregate, facts: SummaryFacts, found: RunVerdictFacts, faults: FaultsSummary | null): JudgedTarget {
  const judge = createJudge(aggregate, facts, found);
  const isCompleted = facts.end === 'completed';
  const hasAccount = facts.unrecorded?.includes('delivery-account') !== true;
  const outageFrom = (swarmMs: number, failures: number) =>
    attributeOutage({ fromMs: Math.max(0, swarmMs - (facts.t0SwarmMs ?? 0)), toMs: null, failures }, faults);
  const ofGroups = judge.groups.map((group) => judge.judgeGroup(group));
  const limitedGroups = judge.groups
    .map(({ declared }) => declared.group)
    .filter((name, index) => isLimitedByGenerator(aggregate, name, ofGroups[index]!));
  const groups = judge.groups.flatMap((group, index) => {
    if (limitedGroups.includes(group.declared.group)) return [];
    // A run that was cut short also cut its sessions short. Only an outage can be the reason for that.
    const judgments = ofGroups[index]!.filter(({ code }) => isCompleted || code === 'stopped-answering');
    const breaches = judgments.filter(({ isBreached }) => isBreached);
    const context = { account: group.account, facts: found.groups[index]!, outageFrom };
    const described = breaches.flatMap((breach) => {
      const peers = breaches.filter((other) => isEnforced(other, facts) === isEnforced(breach, facts));
      return peers.some((other) => isDescribedBy(breach, other)) ? [] : { breach, text: breachText(breach, context) };
    });
    return { group, judgments, breaches, described, isDown: breaches.some(({ code }) => GROUP_DOWN.includes(code)) };
  });
  const { enforced = [], noted = [] } = Object.groupBy(
    groups.flatMap(({ described }) => described),
    ({ breach }) => (isEnforced(breach, facts) ? 'enforced' : 'noted'),
  );
  const textOf = (all: typeof enforced, code: TargetCode): string => {
    const text = listed(all.flatMap((each) => (each.breach.code === code ? each.text : [])));
    return code === 'stopped-answering' && text !== '' ? `the target stopped serving ${text}` : text;
  };
  const unbreached = groups.flatMap(({ group, breaches, isDown }) =>
    isDown || !isCompleted ? [] : group.account.streams.filter((row) => !breaches.some(({ stream }) => stream === row)),
  );
  const judgments = groups.flatMap((each) => each.judgments);
  const findings: TargetFindings = {
    failures: Object.fromEntries(TARGET_CODES.map((code) => [code, textOf(enforced, code)])),
    unenforced: TARGET_CODES.flatMap((code) => textOf(noted, code) || []).join('; '),
    unjudged: unjudgedText(judgments),
    allowedLosses: lostStreamsText(unbreached),
    degradedStreams: degradedStreamsText(unbreached),
    remarks: hasAccount ? [] : [`downtime and lost streams were not judged, because ${NO_ACCOUNT}`],
    declarations: adviceFor(
      judge,
      groups.flatMap(({ group, breaches }) => (breaches.some((breach) => isEnforced(breach, facts)) ? group : [])),
      facts.isScript === true,
    ),
  };
  if (!isCompleted) return { findings, limitedGroups };
  const conversationStreams = CONVERSATION_STREAMS.filter((stream) => judgments.some(({ subject }) => subject.stream === stream));
  const thresholds = defaultThresholdsOf(facts.defaultThresholds, conversationStreams);
  const results = thresholds.map((threshold): DefaultThresholdResult => {
    const result = resultOf(threshold, judgments, facts);
    const isUnknown = !hasAccount && result.state === 'pass' && ON_STREAMS.includes(threshold.name);
    return isUnknown ? { ...result, state: 'note', why: `streams were not judged, because ${NO_ACCOUNT}` } : result;
  });
  const why = `not judged for ${listed(limitedGroups)}, because of the generator's limits`;
  const withoutLimited = (result: DefaultThresholdResult): DefaultThresholdResult =>
    result.state === 'pass' ? { ...result, state: 'note', why } : result;
  return { findings, limitedGroups, defaultThresholds: limitedGroups.length === 0 ? results : results.map(withoutLimited) };
}

/** Returns whether the run would fail even if every request that lateness can have affected had succeeded. */
export function failsDespiteLateness(aggregate: Aggregate, facts: SummaryFacts, found: RunVerdictFacts): boolean {
  const judge = createJudge(aggregate, facts, found);
  const late = overloadedPoints(aggregate);
  const warmUntilMs = facts.warmUpMs === undefined ? 0 : (facts.t0SwarmMs ?? 0) + facts.warmUpMs;
  const isUnmet = (_: unknown, index: number): boolean => isCertainMiss(found.thresholds[index]!);
  if (facts.thresholds.filter(isUnmet).some((threshold) => isImmuneToLateness(aggregate, facts, threshold))) return true;
  return hasCertainFailure({
    judge,
    breaches: judge.groups.flatMap((group) => judge.judgeGroup(group)).filter((each) => each.isBreached && isEnforced(each, facts)),
    unmet: lossLimitsOf(
      facts.thresholds.filter(isUnmet),
      found.thresholds.filter(isUnmet),
      facts.types.flatMap(({ metrics }) => metrics),
    ),
    certainTimeoutsOf: (group) => certainTimeouts(aggregate, facts, group),
    // The generator catches up in the second after a late one.
    isDoubtful: (point) => late.has(point) || late.has(point - 1) || point * aggregate.timeline.stepS * 1000 < warmUntilMs,
  });
}
