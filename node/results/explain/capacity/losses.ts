// Applies the default thresholds to one step of a capacity search.

import { BUILTIN_METRICS } from '../../../stats/metrics/builtin-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import { lossLimitsOf } from '../../judge/account/allowances.ts';
import { failedRequestsText, lostRequestText } from '../../judge/account/breach-texts.ts';
import { Judge, type JudgeInit } from '../../judge/account/judge.ts';
import { failedRequests, lostUsers, type MeasuredGroup, requestsThatNeverWorked } from '../../judge/account/measures.ts';
import { RESPONSE_STREAM } from '../../judge/account/outcomes.ts';
import { evaluateThresholds } from '../../judge/threshold-eval.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import type { RequestRules } from '../../measure/request-tally.ts';
import type { CapacityCriteria } from './seconds.ts';
import type { StepLosses } from './types.ts';

const CAUSES_MAX = 5;

/** A connection or call counts as successful only at its start or end, so an interval between those has only failures. */
function requestProblemsOf(judge: Judge, group: MeasuredGroup): string[] {
  const measures = [...requestsThatNeverWorked(group).filter(({ code }) => code === 'request-lost'), ...failedRequests(group)];
  return measures
    .filter((measure) => measure.series?.[0]?.metric.stream === RESPONSE_STREAM && judge.judge(measure).isBreached)
    .map((measure) => (measure.code === 'request-lost' ? lostRequestText(measure, group.account) : failedRequestsText(measure)));
}

/** `sinceChange` returns the whole step, and `recent` is its last interval. */
export function stepLossesOf(recent: Aggregate, sinceChange: () => Aggregate, criteria: CapacityCriteria, rules: RequestRules): StepLosses {
  const metrics = [...criteria.metrics, ...BUILTIN_METRICS];
  const limits = lossLimitsOf(criteria.thresholds, evaluateThresholds(recent, criteria.thresholds, { elapsedMs: 0, metrics }), metrics);
  const judgeOf = (aggregate: Aggregate): Judge => {
    const undeclared = (): JudgeInit['groups'] => [...aggregate.groups.keys()].map((group) => ({ group, type: '', activePeakPlanned: 0 }));
    return new Judge({
      aggregate,
      metrics,
      rules,
      limits,
      groups: criteria.groups ?? undeclared(),
      replacements: criteria.defaultThresholds,
    });
  };
  const judge = judgeOf(recent);
  const limitOn = (subject: Record<string, string>): number => judge.thresholdOn({ name: 'lost_sessions', subject }).limit ?? 1;
  return {
    failingRequests: judge.groups.flatMap((group) => requestProblemsOf(judge, group))[0] ?? null,
    streamLimits({ group, stream }) {
      const { account, allowances } = judge.groups.find((each) => each.account.name === group) ?? {};
      const row = account?.streams.find((each) => each.stream === stream);
      const allowed = row === undefined || allowances === undefined ? 0 : allowances.decidesStream(row) ? 1 : allowances.timeRate(row);
      const streams = limitOn({ group, stream });
      const downtime = judge.thresholdOn({ name: 'downtime', subject: { group, stream } });
      const time = downtime.isReplaced ? (downtime.limit ?? 1) : streams;
      return { streams: Math.max(streams, allowed), time: Math.max(time, allowed) };
    },
    userLimit: Math.min(1, ...judge.groups.map(({ account }) => limitOn({ group: account.name }))),
    errorCauses() {
      const errors = [...sinceChange().errors.values()].filter(({ side }) => side === 'target');
      return [...new Set(errors.sort((a, b) => b.count - a.count).map(({ cause }) => cause))].slice(0, CAUSES_MAX);
    },
    allowsFailedUsers(load) {
      const step = judgeOf(sinceChange());
      const failed = sum(step.groups.map(({ account }) => account.users.failed));
      // Each group is judged at the failure rate of the whole load.
      return step.groups.every(
        (group) => !step.judge(lostUsers(group, (load * group.account.users.failed) / Math.max(1, failed))).isBreached,
      );
    },
  };
}
