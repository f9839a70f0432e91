// Reads what the author's thresholds say about the losses of one group. A threshold decides about the failures that it
// measures. It also allows the same fraction of the losses that follow from them, such as users who give up.

import { recordedNames } from '../../../stats/call-metric-aliases.ts';
import { highestAllowed } from '../../../stats/default-thresholds.ts';
import { METRIC } from '../../../stats/metrics/builtin-metrics.ts';
import { MEETING_METRIC } from '../../../stats/metrics/meeting-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import { matchesTags } from '../../../stats/series.ts';
import type { MetricDeclaration } from '../../../stats/stats-types.ts';
import { satisfiesThreshold, type Threshold } from '../../../stats/threshold-syntax.ts';
import type { StreamDelivery, ThresholdResult } from '../../schemas/summary-types.ts';
import { streamCount } from '../delivery.ts';
import { countOf, oncePerResponse, ratedFailuresOf } from './failed-checks.ts';
import { type GroupAccount, SESSION_STREAMS } from './group-account.ts';
import { byRequest, type FailureMetric, fractionOf, type OutcomeSeries, RESPONSE_STREAM } from './outcomes.ts';

/** A threshold under the name with which its metric is recorded, and with its limit in the scale of the values. */
export interface LossLimit extends Pick<Threshold, 'metric' | 'tags' | 'operator' | 'limit'> {
  readonly aggregation: Threshold['aggregation']['name'];
}

export const lossLimitsOf = (
  thresholds: readonly Threshold[],
  results: readonly ThresholdResult[],
  metrics: readonly MetricDeclaration[],
): LossLimit[] =>
  thresholds.flatMap(({ metric, tags, operator, aggregation, nodeLabels, stage }, index) => {
    // Losses are not recorded by node label or stage, so it is unknown which of them such a threshold selects.
    if (nodeLabels !== undefined || stage !== undefined) return [];
    const names = new Set([metric, ...recordedNames(metric, metrics)]);
    return [...names].map((name) => ({ metric: name, tags, operator, aggregation: aggregation.name, limit: results[index]!.limit }));
  });

const MIRRORED = { '>': '<', '>=': '<=', '<': '>', '<=': '>=', '==': '==', '!=': '!=' } as const;

/** Returns the fraction of failures that a threshold on a rate allows, or null if it sets no limit on them. */
export function allowedRate({ aggregation, operator, limit }: LossLimit, scale: 'failed' | 'passed'): number | null {
  if (aggregation !== 'rate') return null;
  if (scale === 'passed') return highestAllowed({ operator: MIRRORED[operator], limit: 1 - limit });
  // A test of a rate limiter demands failures.
  return operator.startsWith('>') && limit > 0 ? 1 : highestAllowed({ operator, limit });
}

const allowedCount = (limit: LossLimit): number | null => (limit.aggregation === 'count' ? highestAllowed(limit) : null);

const highestOf = (values: readonly (number | null)[]): number | null =>
  values.reduce<number | null>((highest, value) => (value === null ? highest : Math.max(highest ?? 0, value)), null);

/** What the thresholds on checks and on a script's own rates cover. */
interface CheckCover {
  /** The fraction of a checked request that may fail, or null without such a threshold. */
  readonly rate: number | null;
  /** The fraction of the whole group's requests and time that may be lost. */
  readonly groupRate: number;
  /** The responses that failed one of these checks. */
  readonly responses: readonly OutcomeSeries[];
  /** The failures that name no request: those of k6, and of checks on other values than a response. */
  readonly unattributed: number;
}

export class Allowances {
  readonly #account: GroupAccount;
  readonly #limits: readonly LossLimit[];
  readonly #checks: CheckCover;
  readonly #totals = new Map<string, number>();
  readonly #holding = new Map<LossLimit, boolean>();
  #failedRequests: number | undefined;
  /** The number of failed users that a threshold on `ep_failed` allows. */
  readonly users: number;

  constructor(account: GroupAccount, limits: readonly LossLimit[], checkMetrics: readonly MetricDeclaration[]) {
    this.#account = account;
    this.#limits = limits;
    this.#checks = this.#checkCoverOf(checkMetrics);
    this.users = highestOf(this.#limitsOn(METRIC.failed, { group: account.name }).map(allowedCount)) ?? 0;
  }

  #limitsOn(metric: string, tags: OutcomeSeries['tags']): LossLimit[] {
    return this.#limits.filter((limit) => limit.metric === metric && matchesTags(tags, limit.tags));
  }

  #checkCoverOf(metrics: readonly MetricDeclaration[]): CheckCover {
    const account = this.#account;
    const limited = account.series.flatMap((series) => {
      const role = metrics.find(({ name }) => name === series.metric)?.role;
      if (series.kind !== 'rate' || role === undefined) return [];
      const limits = this.#limitsOn(series.metric, series.tags);
      // Only the direction of its threshold says whether a script's own rate counts failures or successes.
      const scale = series.metric === METRIC.checks || limits.some(({ operator }) => operator.startsWith('>')) ? 'passed' : 'failed';
      const rate = highestOf(limits.map((limit) => allowedRate(limit, scale)));
      if (rate === null) return [];
      const samples = { ...series.tags, rate_name: series.metric, rate_value: String(scale === 'failed') };
      const followed = role.ratedFailures === undefined ? null : ratedFailuresOf(account, role.ratedFailures, samples);
      return { rate, followed, failures: scale === 'passed' ? series.total - series.pass : series.pass };
    });
    const checks = limited.filter(({ followed }) => followed === null);
    const ownRates = limited.filter(({ followed }) => followed !== null && followed.length > 0);
    const checked = account.failedChecks.filter(({ tags }) =>
      this.#limitsOn(METRIC.checks, tags).some((limit) => allowedRate(limit, 'passed') !== null),
    );
    const rated = [...new Map(ownRates.flatMap(({ followed }) => followed ?? []).map((each) => [each.source, each])).values()];
    // A rate that follows few of the failures says little about the whole group.
    const ratedShare =
      rated.length === 0 ? 0 : fractionOf(countOf(oncePerResponse(rated)), account.tally(account.outcomesOf(RESPONSE_STREAM)).failed);
    return {
      rate: highestOf([...checks, ...ownRates].map(({ rate }) => rate)),
      groupRate: Math.max(0, ...checks.map(({ rate }) => rate), ...ownRates.map(({ rate }) => rate * ratedShare)),
      responses: oncePerResponse([...checked, ...rated]),
      unattributed: Math.max(0, sum(checks.map(({ failures }) => failures)) - countOf(checked)),
    };
  }

  /** Returns how many failures of one request are known to have failed a check with a threshold. */
  #checkedFailuresOf([first]: readonly OutcomeSeries[]): number {
    const { metric, request } = first!;
    const isSame = (each: OutcomeSeries): boolean =>
      each.request === request && (each.tags.response === 'expected' ? metric.records === 'content' : each.metric === metric);
    return countOf(this.#checks.responses.filter(isSame));
  }

  /** Returns the series of the responses that would count as failed requests of this metric, but failed a check with a threshold. */
  checkedErrors(metric: FailureMetric): OutcomeSeries[] {
    return this.#checks.responses.filter((each) => each.metric === metric && each.tags.response === 'unexpected' && !this.decides(each));
  }

  /** Returns the failure rate that thresholds on the series' own metric allow, or null if none selects it. */
  #ownRateOf({ metric, tags }: OutcomeSeries): number | null {
    const limits = this.#limitsOn(metric.name, tags);
    if (limits.length === 0) return null;
    const { scale } = metric;
    if (scale !== 'count') return highestOf(limits.map((limit) => allowedRate(limit, scale)));
    const count = highestOf(limits.map(allowedCount));
    return count === null ? null : fractionOf(count, this.#totalOf(metric.name));
  }

  #totalOf(metric: string): number {
    const total =
      this.#totals.get(metric) ?? this.#account.tally(this.#account.outcomes.filter((each) => each.metric.name === metric)).total;
    this.#totals.set(metric, total);
    return total;
  }

  /** Returns whether a threshold on its own metric decides how often this series may fail. */
  decides(series: OutcomeSeries): boolean {
    return series.part !== 'total' && this.#ownRateOf(series) !== null;
  }

  /** Returns how many failed requests of this stream also failed a check with a threshold. Wrong content fails checks too. */
  checkedFailures(stream: string | null): number {
    if (stream !== RESPONSE_STREAM || this.#checks.rate === null) return 0;
    const { responses, unattributed } = this.#checks;
    const ofContent = countOf(responses.filter(({ tags }) => tags.response === 'expected'));
    const content = this.#account.outcomes.filter(({ metric }) => metric.records === 'content');
    const otherContent = Math.max(0, this.#account.tally(content).failed - ofContent);
    return countOf(responses) - ofContent + Math.max(0, unattributed - otherContent);
  }

  /**
   * The users whom a threshold on `ep_failed` allows to fail, each with its session and one request. It is not the number
   * that did fail, or a user who fails entirely would count for less than one who loses a stream.
   */
  get allowedFailedUsers(): number {
    const { failed, started } = this.#account.users;
    return failed <= this.users ? Math.min(started, Math.floor(this.users)) : 0;
  }

  /** Returns whether one request may fail as often as it did. */
  allowsRequest(series: readonly OutcomeSeries[]): boolean {
    const { failed, total } = this.#account.tally(series);
    if (fractionOf(failed, total) <= this.#rateOfRequest(series)) return true;
    const users = this.allowedFailedUsers;
    if (users === 0) return false;
    // If all users failed, none is left in which another request could have.
    if (users >= this.#account.users.started) return failed <= users;
    this.#failedRequests ??= this.#account.tally(
      this.#account.outcomes.filter(({ metric }) => metric.records === 'requests' && metric.stream !== null),
    ).failed;
    return Math.max(failed, this.#failedRequests) <= users;
  }

  /** Returns the fraction of one request that may fail. */
  #rateOfRequest(series: readonly OutcomeSeries[]): number {
    const failing = series.filter((each) => each.part === 'outcomes' && this.#account.tally([each]).failed > 0);
    const own = Math.min(1, ...failing.map((each) => this.#ownRateOf(each) ?? 0));
    const checked = this.#checkedFailuresOf(series) + this.#checks.unattributed;
    const isChecked = series[0]!.metric.stream === RESPONSE_STREAM && this.#account.tally(series).failed <= checked;
    return Math.max(own, isChecked ? (this.#checks.rate ?? 0) : 0);
  }

  /** Returns whether any threshold limits the failures of a stream's requests. */
  limitsFailures(stream: string): boolean {
    return (
      (stream === RESPONSE_STREAM && this.#checks.rate !== null) || this.#account.outcomesOf(stream).some((each) => this.decides(each))
    );
  }

  /** Returns the fraction of these requests that their own thresholds allow to fail. A rare request that may always fail adds little. */
  ownRate(series: readonly OutcomeSeries[]): number {
    const rates = [...Map.groupBy(series, ({ metric }) => metric).values()].map((ofMetric) => {
      const { metric } = ofMetric[0]!;
      if (metric.scale === 'count') return highestOf(ofMetric.map((each) => this.#ownRateOf(each))) ?? 0;
      const allowed = sum(ofMetric.map((each) => (this.#ownRateOf(each) ?? 0) * this.#account.tally([each]).total));
      return fractionOf(allowed, this.#account.tally(ofMetric).total);
    });
    return Math.max(0, ...rates);
  }

  /** Like `ownRate`, but also with the rate of failed checks. */
  overallRate(series: readonly OutcomeSeries[]): number {
    const hasResponses = series.some(({ metric }) => metric.stream === RESPONSE_STREAM);
    return Math.max(this.ownRate(series), hasResponses ? this.#checks.groupRate : 0);
  }

  /** Returns the failures of a stream's requests that no threshold allows for that request alone. */
  unallowedFailures(stream: string): number {
    const counts = byRequest(this.#account.outcomesOf(stream)).map((series) => {
      const { failed } = this.#account.tally(series);
      return failed === 0 || this.#holdsForGroup(series) || this.allowsRequest(series)
        ? 0
        : Math.max(0, failed - this.#checkedFailuresOf(series));
    });
    return Math.max(0, sum(counts) - (stream === RESPONSE_STREAM ? this.#checks.unattributed : 0));
  }

  /** Returns whether a threshold selects these series, and holds for all that it selects in this group. */
  #holdsForGroup(series: readonly OutcomeSeries[]): boolean {
    const { metric } = series[0]!;
    if (metric.scale === 'count') return false;
    const scale = metric.scale;
    const holds = (limit: LossLimit): boolean => {
      const selected = this.#account.outcomes.filter((each) => each.metric === metric && matchesTags(each.tags, limit.tags));
      const { failed, total } = this.#account.tally(selected);
      return fractionOf(failed, total) <= (allowedRate(limit, scale) ?? -1);
    };
    return this.#limitsOn(metric.name, series[0]!.tags).some((limit) => {
      if (!this.#holding.has(limit)) this.#holding.set(limit, holds(limit));
      return this.#holding.get(limit) && series.every(({ tags }) => matchesTags(tags, limit.tags));
    });
  }

  /** Returns the undelivered fraction that a threshold on `ep_delivered` allows a whole stream, or null if it has none. */
  undeliveredRate(stream: string): number | null {
    const recorded = this.#account.series.filter(({ metric, tags }) => metric === METRIC.delivered && tags.stream === stream);
    const limits = this.#limits.filter(
      (limit) => limit.metric === METRIC.delivered && recorded.length > 0 && recorded.every(({ tags }) => matchesTags(tags, limit.tags)),
    );
    return highestOf(limits.map((limit) => allowedRate(limit, 'passed')));
  }

  /** Returns whether a threshold on `ep_delivered` holds for this stream alone, and so has decided about its losses. */
  decidesStream({ stream, expectedMs, deliveredMs }: StreamDelivery): boolean {
    return 1 - fractionOf(deliveredMs, expectedMs) <= (this.undeliveredRate(stream) ?? -1);
  }

  /** Returns whether a threshold expects this group to hear nobody, as in a test of a wrong PIN. */
  expectsNoSpeakers(): boolean {
    return this.#limitsOn(MEETING_METRIC.heard, { group: this.#account.name }).some(
      ({ aggregation, operator, limit }) => aggregation === 'rate' && satisfiesThreshold(operator, 0, limit),
    );
  }

  /** Returns how many streams with this outcome a threshold on `ep_streams` allows. */
  streamCount(stream: string, outcome: string): number {
    const recorded = this.#account.series.filter(({ metric, tags }) => metric === METRIC.streams && tags.stream === stream);
    const candidates = [{ group: this.#account.name, stream }, ...recorded.map(({ tags }) => tags)];
    const limits = candidates.flatMap((tags) => this.#limitsOn(METRIC.streams, { ...tags, outcome }));
    return highestOf(limits.filter(({ tags }) => tags.outcome !== undefined).map(allowedCount)) ?? 0;
  }

  /** Returns the fraction of a stream's time that the group's users may lose. */
  timeRate(row: StreamDelivery): number {
    const { stream } = row;
    const streams = fractionOf(this.streamCount(stream, 'never') + this.streamCount(stream, 'stopped'), streamCount(row));
    const users = SESSION_STREAMS.includes(stream) ? fractionOf(this.users, this.#account.users.started) : 0;
    return Math.max(this.overallRate(this.#account.outcomesOf(stream)), this.undeliveredRate(stream) ?? 0, streams, users);
  }
}
