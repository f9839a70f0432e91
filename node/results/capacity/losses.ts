// Applies a run's rules for failed requests, and the losses that its thresholds allow, to one step of a capacity search.

import { NETWORK_TAG } from '../../plan/impairment.ts';
import { DELIVERY_LIMITS } from '../../stats/delivery-account.ts';
import { BUILTIN_METRICS } from '../../stats/metrics/builtin-metrics.ts';
import { CONTENT_FAILED } from '../../stats/metrics/journey-metrics.ts';
import { sum } from '../../stats/numbers.ts';
import type { Aggregate } from '../aggregate/aggregate.ts';
import type { RequestRules } from '../aggregate/request-tally.ts';
import { evaluateThresholds } from '../summary/threshold-eval.ts';
import { Allowances, lossLimitsOf } from '../verdict/allowances.ts';
import { deliveredRatio, deliverySummary } from '../verdict/delivery.ts';
import { type FailureSeries, interruptedStreamOf, lossOf } from '../verdict/failures.ts';
import { failingRequestsText } from '../verdict/target-reasons.ts';
import type { CapacityCriteria } from './seconds.ts';
import type { StepLosses } from './types.ts';

function requestProblemsOf(allowances: Allowances, group: string): string[] {
  const requests = allowances.failuresOf(group).filter(({ request, metric }) => request !== undefined || metric === CONTENT_FAILED);
  const byRequest = Map.groupBy(requests, ({ metric, request, tags }) => `"${request?.name ?? tags.name}" (${metric})`);
  const lost = [...byRequest].flatMap(([name, series]) => {
    const { failed, total } = lossOf(series);
    const isLost = total >= DELIVERY_LIMITS.stoppedAfterFailures && failed >= total && !allowances.allowsFailures(group, series);
    return isLost && isDecidedAtOnce(series) ? `group ${group}: every request of ${name} failed` : [];
  });
  const isImpaired = requests.some(({ tags }) => NETWORK_TAG in tags);
  return isImpaired ? lost : [...lost, ...allowances.failingRequestsOf(group).filter(isDecidedAtOnce).map(failingRequestsText)];
}

/** A connection or call counts as successful only at its start or end, so an interval between those has only failures. */
const isDecidedAtOnce = ([series]: readonly FailureSeries[]): boolean => interruptedStreamOf(series!.metric) === 'response';

/** `sinceChange` returns the whole step, and `recent` is its last interval. */
export function stepLossesOf(recent: Aggregate, sinceChange: () => Aggregate, criteria: CapacityCriteria, rules: RequestRules): StepLosses {
  const metrics = [...criteria.metrics, ...BUILTIN_METRICS];
  const limits = lossLimitsOf(criteria.thresholds, evaluateThresholds(recent, criteria.thresholds, { elapsedMs: 0, metrics }), metrics);
  const allowances = new Allowances(recent, rules, limits);
  const delivery = deliverySummary(recent, []);
  const groups = new Set(delivery.map(({ group }) => group));
  return {
    failingRequests: [...groups].flatMap((group) => requestProblemsOf(allowances, group))[0] ?? null,
    allowsStream({ group, stream }) {
      const row = delivery.find((each) => each.group === group && each.stream === stream);
      if (row === undefined) return false;
      if (allowances.allowsUndelivered(row)) return true;
      // An open stream has no outcome yet, so its undelivered time stands for its loss.
      const undelivered = { failed: 1 - (deliveredRatio(row) ?? 0), total: 1 };
      return allowances.allowsLostStreams(row) && allowances.allowsAsFailureRate(group, [stream], undelivered);
    },
    allowsFailedUsers(load) {
      const step = sinceChange();
      const stepAllowances = new Allowances(step, rules, limits);
      const failed = sum([...step.groups.values()].map((counts) => counts.failed));
      // Each group is judged at the failure rate of the whole load.
      return [...step.groups].every(([group, counts]) =>
        stepAllowances.allowsFailedSessions(group, { failed: counts.failed, total: (load * counts.failed) / Math.max(1, failed) }),
      );
    },
  };
}
