// Decides which losses the thresholds of a scenario allow in a run that e850f7f9 stored. A threshold
// allows a loss only if it limits that kind of loss, selects it, and holds for the affected group, request or stream
// alone. A limit on the whole run therefore never hides a small group or a rare request that got nothing.

import { ISOLATED_FAILURE } from '../../../stats/delivery-account.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { CONTENT_FAILED } from '../../../stats/metrics/journey-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import { matchesTags } from '../../../stats/series.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import { satisfiesThreshold } from '../../../stats/threshold-syntax.ts';
import type { Aggregate, SeriesTotals } from '../../measure/aggregate.ts';
import type { RequestRules } from '../../measure/request-tally.ts';
import type { StreamDelivery } from '../../schemas/summary-types.ts';
import type { LossLimit } from '../account/allowances.ts';
import { SESSION_STREAMS } from '../account/group-account.ts';
import { deliveredRatio, streamCount } from '../delivery.ts';
import { VERDICT_LIMITS } from '../limits.ts';
import {
  clientErrorCountOf,
  endsInFailureBurst,
  type FailureSeries,
  failedFraction,
  failureSeriesOf,
  interruptedStreamOf,
  type LossCounts,
  type LossScale,
  lossOf,
} from './failures.ts';

function holdsFor({ operator, limit }: LossLimit, scale: LossScale, loss: LossCounts): boolean {
  const observed = { count: loss.failed, failed: failedFraction(loss), passed: 1 - failedFraction(loss) }[scale];
  return satisfiesThreshold(operator, observed, limit);
}

const isWithinBuiltInLimit = (lost: number, total: number): boolean => lost <= total * VERDICT_LIMITS.failedFractionMax;

const FAILED_REQUESTS_MIN = 5;

const isFailingTooOften = (failed: number, total: number): boolean => failed >= FAILED_REQUESTS_MIN && !isWithinBuiltInLimit(failed, total);

export class Allowances {
  readonly #aggregate: Aggregate;
  readonly #rules: RequestRules;
  readonly #limits: LossLimit[];
  readonly #failures: ReadonlyMap<string | undefined, readonly FailureSeries[]>;

  constructor(aggregate: Aggregate, rules: RequestRules, limits: readonly LossLimit[]) {
    this.#aggregate = aggregate;
    this.#rules = rules;
    this.#limits = [...limits];
    this.#failures = Map.groupBy(failureSeriesOf(aggregate, rules), ({ tags }) => tags.group);
  }

  add(limit: LossLimit): void {
    this.#limits.push(limit);
  }

  failuresOf(group: string): readonly FailureSeries[] {
    return this.#failures.get(group) ?? [];
  }

  /** Returns the series of each kind of request that failed more often than the built-in limit allows, and has no threshold. */
  failingRequestsOf(group: string, excusedCount = 0, clientErrors: 'excused' | 'counted' = 'excused'): FailureSeries[][] {
    const unlimited = this.failuresOf(group).filter((series) => series.request !== undefined && this.#limitsOn(series).length === 0);
    const failing = [...Map.groupBy(unlimited, ({ metric }) => metric)].flatMap(([metric, series]) => {
      const stream = interruptedStreamOf(metric);
      if (stream === null || this.#deliveryLimitsOn(group, stream).length > 0) return [];
      const { failed, total } = lossOf(series);
      // The client errors may be those of the requests that have a threshold.
      const limitedCount = lossOf(this.failuresOf(group).filter((each) => each.metric === metric)).failed - failed;
      const rejectedCount = clientErrors === 'excused' ? Math.max(0, clientErrorCountOf(this.#aggregate, group, metric) - limitedCount) : 0;
      const unexcused = failed - rejectedCount - excusedCount - this.#allowedSessionCount(group);
      return isFailingTooOften(unexcused, total) ? [series] : [];
    });
    // An ignored BYE interrupts no stream, but leaves its call on the server. A rejected one may only have crossed the peer's.
    const byes = unlimited.filter(({ metric, tags }) => metric === 'sip_request_failed' && tags.method === 'BYE');
    const ignored = [...this.#aggregate.errors.values()].filter((error) => error.group === group && error.cause === 'goodbye-lost');
    const { failed, total } = lossOf(byes);
    const ignoredCount = Math.min(failed, sum(ignored.map(({ count }) => count)));
    return isFailingTooOften(ignoredCount - excusedCount, total) ? [...failing, byes] : failing;
  }

  /** Returns whether these series of one request may fail as often as they did. */
  allowsFailures(group: string, series: readonly FailureSeries[], loss = lossOf(series)): boolean {
    if (lossOf(series).failed <= this.#unexplainedSessionCount(group, series)) return true;
    const checks = series[0]?.metric === CONTENT_FAILED ? this.failuresOf(group).filter(({ metric }) => metric === METRIC.checks) : [];
    return this.#countUnallowed([...series, ...checks], (limit, { scale }) => holdsFor(limit, scale, loss)) === 0;
  }

  /** An error rate allows a request to stop working only if it is looser than the built-in limit. */
  allowsFailureStreak(group: string, series: readonly FailureSeries[]): boolean {
    const beyondBuiltIn = { failed: VERDICT_LIMITS.failedFractionMax + Number.EPSILON, total: 1 };
    return this.allowsFailures(group, series) && this.allowsFailures(group, series, beyondBuiltIn);
  }

  /** Returns whether a threshold allows the stream's undelivered time. */
  allowsUndelivered(row: StreamDelivery): boolean {
    const ratio = deliveredRatio(row) ?? 0;
    return this.#deliveryLimitsOn(row.group, row.stream).some(({ operator, limit }) => satisfiesThreshold(operator, ratio, limit));
  }

  allowsLostStreams(row: StreamDelivery): boolean {
    if (this.allowsUndelivered(row)) return true;
    const { group, stream } = row;
    const outcomes = this.#outcomesOf(group, stream);
    const isUnlimited = (series: FailureSeries): boolean =>
      !this.#limitsOn(series).some((limit) => limit.tags.outcome !== undefined && holdsFor(limit, 'count', series));
    if (row.never + row.stopped === 0) return !outcomes.some(isUnlimited);
    const lost = lossOf(outcomes.filter((series) => series.tags.outcome !== 'waiting' && isUnlimited(series))).failed;
    const lostWithSessions = SESSION_STREAMS.includes(stream) ? this.#allowedSessionCount(group) : 0;
    return this.#followsFromAllowedFailures(group, [stream], { failed: lost - lostWithSessions, total: streamCount(row) });
  }

  allowsFailedSessions(group: string, sessions: LossCounts): boolean {
    return this.#allowedSessionCount(group) > 0 || this.#followsFromAllowedFailures(group, SESSION_STREAMS, sessions);
  }

  /** Returns whether requests failed, and their thresholds allow a failure rate as high as this loss. */
  allowsAsFailureRate(group: string, streams: readonly string[], lost: LossCounts): boolean {
    return this.#isExplained(group, streams, lost, lost.failed, (limit, scale) => holdsFor(limit, scale, lost));
  }

  /**
   * An error rate allows the same rate of lost sessions or streams, and those that ended after an isolated failure. It
   * does not allow users that hang, or an outage, which can both cause very few failed requests.
   */
  #followsFromAllowedFailures(group: string, streams: readonly string[], lost: LossCounts): boolean {
    if (this.allowsAsFailureRate(group, streams, lost)) return true;
    const isolated = streams.flatMap((stream) => this.#outcomesOf(group, stream)).filter(({ tags }) => matchesTags(tags, ISOLATED_FAILURE));
    const isExplained = this.#isExplained(group, streams, lost, lossOf(isolated).failed, () => true);
    return isExplained && !endsInFailureBurst(this.#aggregate, this.#rules, group);
  }

  /** Returns whether the loss is within the built-in limit once allowed failures have explained up to `countMax` of it. */
  #isExplained(
    group: string,
    streams: readonly string[],
    lost: LossCounts,
    countMax: number,
    isTolerant: (limit: LossLimit, scale: LossScale) => boolean,
  ): boolean {
    const series = this.failuresOf(group).filter(({ metric }) => streams.includes(interruptedStreamOf(metric) ?? ''));
    const selectedBy = (limit: LossLimit): LossCounts =>
      lossOf(series.filter(({ metric, tags }) => metric === limit.metric && matchesTags(tags, limit.tags)));
    const failed = this.#countUnallowed(series, () => false);
    const unallowed = this.#countUnallowed(
      series,
      (limit, { scale }) => isTolerant(limit, scale) && holdsFor(limit, scale, selectedBy(limit)),
    );
    // Any failure that is not allowed may have caused one of the losses.
    const explained = Math.max(0, Math.min(countMax, failed) - unallowed);
    return isWithinBuiltInLimit(lost.failed - explained, lost.total);
  }

  /** A wrong response is recorded both as such and as a failed check, and a threshold on either metric allows it. */
  #countUnallowed(series: readonly FailureSeries[], allows: (limit: LossLimit, series: FailureSeries) => boolean): number {
    const unallowed = series.filter((each) => each.failed > 0 && !this.#limitsOn(each).some((limit) => allows(limit, each)));
    const countOf = (list: readonly FailureSeries[], name: string): number => lossOf(list.filter(({ metric }) => metric === name)).failed;
    const [checks, wrong] = [countOf(unallowed, METRIC.checks), countOf(unallowed, CONTENT_FAILED)];
    const requests = lossOf(unallowed).failed - checks - wrong;
    const otherFailures = sum(series.map(({ metric, failed }) => (metric === METRIC.checks ? 0 : failed)));
    if (otherFailures === 0) return checks;
    const wrongWithoutCheck = Math.max(0, wrong - countOf(series, METRIC.checks));
    return requests + Math.min(wrong, checks + wrongWithoutCheck);
  }

  /** Returns the thresholds that select a series and limit its failures from above. */
  #limitsOn({ metric, tags, scale }: Pick<FailureSeries, 'metric' | 'tags' | 'scale'>): LossLimit[] {
    const direction = scale === 'passed' ? '>' : '<';
    const aggregation = scale === 'count' ? 'count' : 'rate';
    // A rate that must exceed the built-in limit, as in a test of a rate limiter, declares the failures too.
    const demandsFailures = ({ operator, limit }: LossLimit): boolean =>
      scale === 'failed' && operator.startsWith('>') && limit >= VERDICT_LIMITS.failedFractionMax;
    return this.#limits
      .filter((limit) => limit.metric === metric && limit.aggregation === aggregation && matchesTags(tags, limit.tags))
      .filter((limit) => limit.operator === '==' || limit.operator.startsWith(direction) || demandsFailures(limit));
  }

  /** A threshold that is stricter than the built-in limit adds to that limit instead of replacing it. */
  #deliveryLimitsOn(group: string, stream: string): LossLimit[] {
    const recorded = this.#seriesOf(METRIC.delivered, { group, stream });
    const [first = [], ...others] = recorded.map(({ metric, tags }) => this.#limitsOn({ metric, tags, scale: 'passed' }));
    return first.filter((each) => each.limit < 1 - VERDICT_LIMITS.failedFractionMax && others.every((limits) => limits.includes(each)));
  }

  /** Returns the counts of the streams that were not delivered. */
  #outcomesOf(group: string, stream: string): FailureSeries[] {
    return this.#seriesOf(METRIC.streams, { group, stream }).flatMap((series) => {
      if (series.kind !== 'counter' || series.tags.outcome === 'delivered') return [];
      return { metric: series.metric, tags: series.tags, scale: 'count', failed: series.sum, total: series.sum } as const;
    });
  }

  /** Returns the number of the group's failed sessions if a threshold on `ep_failed` allows them, and 0 otherwise. */
  #allowedSessionCount(group: string): number {
    const { failed = 0, started = 0 } = this.#aggregate.groups.get(group) ?? {};
    const limits = this.#limitsOn({ metric: METRIC.failed, tags: { group }, scale: 'count' });
    return limits.some((limit) => holdsFor(limit, 'count', { failed, total: started })) ? failed : 0;
  }

  /** Returns how many of the allowed failed sessions can be due to these series, and not to the group's other requests. */
  #unexplainedSessionCount(group: string, series: readonly FailureSeries[]): number {
    const requests = this.failuresOf(group).filter(({ request, metric }) => request !== undefined && interruptedStreamOf(metric) !== null);
    const { started = 0 } = this.#aggregate.groups.get(group) ?? {};
    const allowed = this.#allowedSessionCount(group);
    // If all sessions failed, none is left in which an unrelated request could have.
    return allowed >= started ? allowed : Math.max(0, allowed - lossOf(requests.filter((each) => !series.includes(each))).failed);
  }

  #seriesOf(metric: string, tags: Tags): SeriesTotals[] {
    return [...this.#aggregate.series.values()].filter((series) => series.metric === metric && matchesTags(series.tags, tags));
  }
}
