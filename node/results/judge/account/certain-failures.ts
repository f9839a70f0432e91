// Decides whether a run fails whatever a late generator did. Lateness can cause a burst of requests, so only the error
// statuses of the other seconds are certain to be the target's own. So are the latencies and timeouts of the endpoint types
// that exclude the generator's delay.

import { recordedNames } from '../../../stats/call-metric-aliases.ts';
import { sum } from '../../../stats/numbers.ts';
import { EVIDENCE } from '../../../stats/outage-evidence.ts';
import { matchesTags } from '../../../stats/series.ts';
import type { Threshold } from '../../../stats/threshold-syntax.ts';
import type { Aggregate } from '../../measure/aggregate.ts';
import { seriesOf } from '../../measure/aggregate-query.ts';
import { errorResponsesKey } from '../../measure/outcome-traces.ts';
import type { SummaryFacts } from '../../measure/summary-facts.ts';
import { limitsTargetLatency } from '../../measure/uncertainty.ts';
import { hasTargetLatencies } from '../../schemas/target-latencies.ts';
import { allowedRate, type LossLimit } from './allowances.ts';
import type { GroupAccount } from './group-account.ts';
import type { Judge, Judgment } from './judge.ts';
import { cellsOf, fractionOf } from './outcomes.ts';

export interface FailedRun {
  readonly judge: Judge;
  readonly breaches: readonly Judgment[];
  /** The author's thresholds that were not met. */
  readonly unmet: readonly LossLimit[];
  readonly isDoubtful: (point: number) => boolean;
  readonly certainTimeoutsOf: (group: string) => number;
}

const timesOnlyTarget = (facts: SummaryFacts, name: string | undefined): boolean =>
  facts.unrecorded?.includes('generator-delay') !== true &&
  facts.groups.some(({ group, type }) => group === name && hasTargetLatencies(type));

/** Whether all samples of the threshold are latencies without the generator's delay. */
export function isImmuneToLateness(aggregate: Aggregate, facts: SummaryFacts, threshold: Threshold): boolean {
  // The receiver of a message cannot know whether its sender stalled after taking the time.
  if (threshold.metric === 'ws_delivery') return false;
  const declared = facts.types.flatMap(({ metrics }) => metrics);
  const series = seriesOf(aggregate, recordedNames(threshold.metric, declared), threshold.tags);
  return limitsTargetLatency(threshold) && series.length > 0 && series.every(({ tags }) => timesOnlyTarget(facts, tags.group));
}

/** Counts a group's timeouts after the warm-up, unless lateness can have caused them. */
export function certainTimeouts(aggregate: Aggregate, facts: SummaryFacts, name: string): number {
  const errors = facts.warmUpMs === undefined ? aggregate.errors : aggregate.afterWarmUp?.state.errors;
  const timeouts = errors?.values().find(({ group, side, cause }) => group === name && side === 'target' && cause === 'timeout');
  return timesOnlyTarget(facts, name) ? (timeouts?.count ?? 0) : 0;
}

const requestsOf = ({ outcomes }: GroupAccount) => outcomes.filter(({ metric }) => metric.records === 'requests');

function doubtfulFailures(account: GroupAccount, { isDoubtful, certainTimeoutsOf }: FailedRun): number {
  const statuses = cellsOf(account.aggregate.timeline, errorResponsesKey(account.name));
  const certain = sum(statuses.map(([point, cell]) => (cell.kind === 'counter' && !isDoubtful(point) ? cell.sum : 0)));
  return Math.max(0, account.tally(requestsOf(account)).failed - certain - certainTimeoutsOf(account.name));
}

function isCertainlyUnmet(limit: LossLimit, run: FailedRun): boolean {
  const selected = run.judge.groups.flatMap(({ account }) => {
    const series = requestsOf(account).filter(({ metric, tags }) => metric.name === limit.metric && matchesTags(tags, limit.tags));
    if (series.length === 0) return [];
    const { failed, total } = account.tally(series);
    return { scale: series[0]!.metric.scale, total, failed: Math.max(0, failed - doubtfulFailures(account, run)) };
  });
  const scale = selected[0]?.scale;
  if (scale === undefined || scale === 'count') return false;
  const certainRate = fractionOf(sum(selected.map(({ failed }) => failed)), sum(selected.map(({ total }) => total)));
  return certainRate > (allowedRate(limit, scale) ?? 1);
}

function isCertainlyBreached(breach: Judgment, run: FailedRun): boolean {
  if (breach.name !== 'failed_requests') return false;
  const { account } = run.judge.groups.find(({ declared }) => declared.group === breach.subject.group)!;
  const lost = breach.lost - doubtfulFailures(account, run);
  return lost >= EVIDENCE.failuresMin && run.judge.judge({ ...breach, lost }).isBreached;
}

export const hasCertainFailure = (run: FailedRun): boolean =>
  run.breaches.some((breach) => isCertainlyBreached(breach, run)) || run.unmet.some((limit) => isCertainlyUnmet(limit, run));
