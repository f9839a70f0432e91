// The advice on requests: the statuses that they expect, how long they may wait, and how often they may fail.

import { DELIVERY_LIMITS } from '../../../stats/delivery-account.ts';
import { UNITS_PER_VALUE } from '../../../stats/histogram.ts';
import { METRIC, UNANSWERED } from '../../../stats/metrics/builtin-metrics.ts';
import { isClientError } from '../../../stats/metrics/journey-metrics.ts';
import { matchesTags } from '../../../stats/series.ts';
import type { Tags } from '../../../stats/stats-types.ts';
import { type AdviceDraft, type Expression, limitFor } from './advice-draft.ts';
import type { LossLimit } from './allowances.ts';
import { SESSION_STREAMS } from './group-account.ts';
import type { Judgment } from './judge.ts';
import { byRequest, type FailureMetric, type OutcomeSeries, RESPONSE_STREAM, requestOf, requestTagsOf } from './outcomes.ts';

/** If more requests fail now and then, the advice is one threshold for all of them. If more are slow, the target stalled. */
const REQUESTS_NAMED_MAX = 3;
/** The same for requests that never work. */
const BROKEN_NAMED_MAX = 9;
/** The types whose requests take `expect` and `overdueAfter`. */
const JOURNEY_TYPES: readonly string[] = ['http', 'script'];
/** The next run may wait longer than any request of this one. */
const WAIT_MARGIN = 1.5;
/** For a poll whose length the run did not show. It is the default `timeout`, at which a poll that never ends still fails. */
const UNKNOWN_WAIT_MS = 30_000;

const ALL_MAY_FAIL: Expression = { aggregation: 'rate', operator: '<=', limit: 1 };
const NONE_MUST_ARRIVE: Expression = { aggregation: 'rate', operator: '>=', limit: 0 };

/** The series of one request. */
type Request = readonly OutcomeSeries[];

const tagsOf = ([first]: Request): Tags => requestTagsOf(first!.tags, first!.metric.by ?? first!.metric.rule?.rows.by);

const lostSessionCount = (breaches: readonly Judgment[]): number => breaches.filter(({ name }) => name === 'lost_sessions').length;

export class RequestAdvice {
  readonly #draft: AdviceDraft;
  /** The series of the requests whose statuses the advice expects. They will no longer fail. */
  readonly #expected = new Set<OutcomeSeries>();

  constructor(draft: AdviceDraft) {
    this.#draft = draft;
  }

  allowBroken(): void {
    const breaches = this.#draft.breaches();
    // Requests that stop together are an outage, which no threshold on one of them describes.
    const isOutage = breaches.some(({ code }) => code === 'stopped-answering');
    const broken = breaches.flatMap(({ name, code, subject, series = [] }) =>
      name === 'broken_requests' && subject.name !== undefined && !(isOutage && code === 'request-stopped') ? [series] : [],
    );
    for (const [metric, requests] of Map.groupBy(broken, (request) => request[0]!.metric)) {
      if (requests.length > BROKEN_NAMED_MAX) this.#allowRate(metric, {});
      else for (const request of requests) this.#allow(request);
    }
  }

  /** Allows the requests that fail most often, until the failures of the others no longer matter. */
  allowFailing(): void {
    const draft = this.#draft;
    const failuresOf = (request: Request): number => draft.account.tally(request).failed;
    for (let named = 0; named <= REQUESTS_NAMED_MAX; named++) {
      const breaches = draft.breaches();
      const failing = byRequest(this.#causesOf(breaches)).filter((request) => failuresOf(request) > 0);
      const [worst] = failing.toSorted((left, right) => failuresOf(right) - failuresOf(left));
      if (worst === undefined || !this.#wouldHelp(failing, breaches)) return;
      const isWidespread = failing.filter((request) => failuresOf(request) * 2 >= failuresOf(worst)).length > REQUESTS_NAMED_MAX;
      if (named < REQUESTS_NAMED_MAX && !isWidespread) this.#allow(worst);
      else for (const metric of new Set(failing.map((request) => request[0]!.metric))) this.#allowRate(metric, {});
    }
  }

  /** A request that is only slow, such as a long poll, needs more time, and must still fail if it never ends. */
  allowLongWaits(): void {
    const draft = this.#draft;
    const isWaiting = ({ code, subject, final }: Judgment): boolean =>
      subject.stream === RESPONSE_STREAM || (code === 'stopped-answering' && final === undefined);
    if (!JOURNEY_TYPES.includes(draft.type) || !draft.breaches().some(isWaiting)) return;
    const { account } = draft;
    const responses = account.outcomesOf(RESPONSE_STREAM).filter((series) => !this.#expected.has(series));
    if (account.tally(responses).failed > account.errorCount(({ cause }) => cause === UNANSWERED)) return;
    const waits = this.#normalWaitsMs();
    if (waits.size > REQUESTS_NAMED_MAX) return;
    const effect = draft.limitOn(METRIC.delivered, { stream: RESPONSE_STREAM }, NONE_MUST_ARRIVE);
    for (const [request, ms] of waits)
      draft.addLine(draft.writer.requestOption(request, 'overdueAfter', `'${Math.ceil(ms / 1000)}s'`), effect);
  }

  /** Any threshold in a k6 script turns the defaults into notes, so it must limit the failures of all requests. */
  allowInK6Script(): void {
    const { account } = this.#draft;
    for (const request of byRequest(this.#causesOf(this.#draft.breaches()))) if (this.#statusesOf(request) !== null) this.#allow(request);
    const failing = account.outcomesOf(RESPONSE_STREAM).find((series) => !this.#expected.has(series) && account.tally([series]).failed > 0);
    if (failing !== undefined && this.#draft.breaches().length > 0) this.#allowRate(failing.metric, {});
  }

  /** Returns the series whose failures can have caused these breaches. */
  #causesOf(breaches: readonly Judgment[]): OutcomeSeries[] {
    const streams = breaches.flatMap(({ code, subject }) =>
      code === 'not-in' ? SESSION_STREAMS : code === 'stream-lost' ? subject.stream : [],
    );
    const counted = new Set(
      breaches.flatMap(({ name, code, series = [] }) => (name === 'failed_requests' || code === 'request-lost' ? series : [])),
    );
    const { allowances } = this.#draft.advised();
    return this.#draft.account.outcomes.filter(
      (each) => counted.has(each) || (streams.includes(each.metric.stream ?? '') && !allowances.decides(each)),
    );
  }

  /** A few failed requests beside users who hang are not the cause of their loss. */
  #wouldHelp(requests: readonly Request[], breaches: readonly Judgment[]): boolean {
    if (breaches.some(({ name }) => name === 'failed_requests')) return true;
    return lostSessionCount(this.#draft.breaches(requests.map((request) => this.#effectOf(request)))) < lostSessionCount(breaches);
  }

  #allow(request: Request): void {
    const statuses = this.#statusesOf(request);
    if (statuses === null) this.#allowRate(request[0]!.metric, tagsOf(request));
    else {
      this.#draft.addLine(this.#draft.writer.expectedStatuses(request[0]!.request!, statuses), this.#effectOf(request));
      for (const series of request) this.#expected.add(series);
    }
  }

  #allowRate(metric: FailureMetric, tags: Tags): void {
    this.#draft.addThreshold(this.#rateLimitOn(metric, tags));
  }

  /** Returns the limit that stands for the advice on one request. An expected status is no failure at all. */
  #effectOf(request: Request): LossLimit {
    const { metric } = request[0]!;
    if (this.#statusesOf(request) === null) return this.#rateLimitOn(metric, tagsOf(request));
    return this.#draft.limitOn(metric.name, tagsOf(request), ALL_MAY_FAIL);
  }

  /** A threshold measures all failures that it selects, including those that a check or another threshold allows. */
  #rateLimitOn(metric: FailureMetric, tags: Tags): LossLimit {
    const { account } = this.#draft;
    const measured = account.outcomes.filter(({ part }) => part !== 'intended' && part !== 'retried');
    const selected = measured.filter((each) => each.metric === metric && matchesTags(each.tags, tags));
    const loss = { lost: account.tally(selected.filter((each) => !this.#expected.has(each))).failed, total: account.tally(selected).total };
    return this.#draft.limitOn(metric.name, tags, limitFor(metric.scale, loss));
  }

  /** Returns the statuses of a request whose only failures were client errors, and null for any other request. */
  #statusesOf(series: Request): number[] | null {
    const { account, type } = this.#draft;
    const { metric, request } = series[0]!;
    const { failed, clientErrors } = account.tally(series);
    if (failed === 0 || clientErrors < failed || ![...JOURNEY_TYPES, 'k6'].includes(type)) return null;
    const counts = account.series.filter((each) => each.metric === metric.rule?.rows.count && requestOf(metric, each.tags) === request);
    const statuses = [...new Set(counts.map(({ tags }) => Number(tags.status)))].filter((status) => status > 0);
    return statuses.some(isClientError) ? statuses.sort((left, right) => left - right) : null;
  }

  /** Returns the wait that each slow request needs, by name. */
  #normalWaitsMs(): Map<string, number> {
    const { account } = this.#draft;
    const waits = new Map<string, number>();
    const raise = (request: string | null | undefined, ms: number): void => {
      if (request) waits.set(request, Math.max(ms, waits.get(request) ?? 0));
    };
    const metric = account.outcomesOf(RESPONSE_STREAM).find((each) => each.metric.clientErrors !== undefined)?.metric;
    if (metric === undefined) return waits;
    for (const series of account.series) {
      const longestMs = series.kind === 'trend' && series.metric === metric.latency ? series.histogram.maxUnits / UNITS_PER_VALUE : 0;
      if (longestMs >= DELIVERY_LIMITS.withinMs) raise(requestOf(metric, series.tags), WAIT_MARGIN * longestMs);
    }
    for (const { group, cause, fields } of account.aggregate.errors.values())
      if (group === account.name && cause === UNANSWERED) raise(fields?.request, UNKNOWN_WAIT_MS);
    return waits;
  }
}
