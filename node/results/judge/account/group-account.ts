// The account of one group: the service that its endpoints expected, what the target delivered, and what the scenario's own
// faults and impairments excuse, by stream, request and point in time. It states facts, and judge.ts applies the limits.
// No figure here depends on how often the target usually fails, so more failures can never make one look better.

import { NETWORK_TAG } from '../../../plan/impairment.ts';
import { UNITS_PER_VALUE } from '../../../stats/histogram.ts';
import { CONVERSATION_STREAMS } from '../../../stats/metrics/meeting-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import { EVIDENCE, isUnusualSeries } from '../../../stats/outage-evidence.ts';
import type { Aggregate, GroupTotals, SeriesTotals } from '../../measure/aggregate.ts';
import { maxLatencyOf } from '../../measure/outages.ts';
import { errorResponsesKey } from '../../measure/outcome-traces.ts';
import { WINDOW_MS } from '../../measure/signals/deviations.ts';
import { cellAt, rollupKey } from '../../measure/timeline.ts';
import { deliveryKey } from '../../measure/traces.ts';
import type { StreamDelivery } from '../../schemas/summary-types.ts';
import { Excuses, type ExcusesInit } from './excuses.ts';
import {
  byRequest,
  cellsOf,
  type FailureMetric,
  failedCheckSeriesOf,
  fractionOf,
  NO_OUTCOMES,
  OutcomeReader,
  type OutcomeSeries,
  outcomeSeriesOf,
  RESPONSE_STREAM,
  requestOf,
  sumTallies,
  type Tally,
} from './outcomes.ts';

/** The streams without which a session has failed. */
export const SESSION_STREAMS: readonly string[] = [RESPONSE_STREAM, 'connection', 'registration', 'playback', 'call'];

export interface GroupAccountInit extends ExcusesInit {
  readonly aggregate: Aggregate;
  /** The group's part of the aggregate's series. */
  readonly series: readonly SeriesTotals[];
  readonly metrics: readonly FailureMetric[];
  readonly streams: readonly StreamDelivery[];
  /** Returns the planned load in a point, as a fraction of the group's peak. */
  readonly loadAt: (point: number) => number;
  /** The points in which the generator may have caused the failures itself. */
  readonly overloaded: ReadonlySet<number>;
}

export interface Loss {
  readonly lost: number;
  readonly total: number;
}

export interface Downtime extends Loss {
  /** Whether the stream was down when it was last expected. */
  readonly isDownAtEnd: boolean;
  /** Set if the timeline had no room for the seconds in which time was lost. */
  readonly isUnjudged?: boolean;
}

/** The failures after the last success. */
export interface FinalFailures {
  readonly count: number;
  readonly fromSwarmMs: number;
}

const INACCESSIBLE_FRACTION_MIN = 0.9;

type Scope = 'request' | 'group';

interface StreamPoint {
  readonly at: number;
  /** The time of all the group's users, or the stream's expected time if each has several. */
  readonly loadMs: number;
  readonly lostMs: number;
  readonly excusedMs: number;
}

const unexplained = ({ failed, clientErrors }: Tally): number => failed - clientErrors;

const breaking = (tally: Tally): number => unexplained(tally) + tally.inaccessible;

/** Whether consecutive failures are too many for chance. 401 and 404 are often scattered, so they need a longer series. */
const isEvident = (tally: Tally): boolean => unexplained(tally) >= EVIDENCE.failuresMin || breaking(tally) >= EVIDENCE.certainSeriesMin;

/** 401 and 404 can break a request, but the target that sends them is not down. */
const inScope = (tally: Tally, countsInaccessible: boolean): Tally => (countsInaccessible ? tally : { ...tally, inaccessible: 0 });

/** Whether 401 and 404 ended a request, and are neither its usual scatter nor a few among other statuses, such as 409. */
function hasBecomeInaccessible(earlier: Tally, final: Tally): boolean {
  const dominates = final.inaccessible >= INACCESSIBLE_FRACTION_MIN * final.clientErrors;
  return dominates && isUnusualSeries(final.inaccessible, fractionOf(earlier.inaccessible, earlier.total));
}

export class GroupAccount {
  readonly name: string;
  /** The whole run, including the other groups. */
  readonly aggregate: Aggregate;
  readonly streams: readonly StreamDelivery[];
  readonly users: GroupTotals;
  readonly series: readonly SeriesTotals[];
  readonly outcomes: readonly OutcomeSeries[];
  readonly failedChecks: readonly OutcomeSeries[];
  readonly #init: GroupAccountInit;
  readonly #reader: OutcomeReader;
  readonly #downtimes = new Map<string, Downtime>();
  #unanswered: Map<number, number> | undefined;
  readonly #latencies = new Map<FailureMetric, ReadonlyMap<string | null, SeriesTotals[]>>();

  constructor(init: GroupAccountInit) {
    this.#init = init;
    this.name = init.group.group;
    this.aggregate = init.aggregate;
    this.streams = init.streams;
    this.series = init.series;
    this.users = init.aggregate.groups.get(this.name) ?? { started: 0, finished: 0, failed: 0 };
    this.outcomes = outcomeSeriesOf(init.series, init.metrics);
    this.failedChecks = failedCheckSeriesOf(init.series, init.metrics);
    this.#reader = new OutcomeReader(init.aggregate);
  }

  outcomesOf(stream: string): OutcomeSeries[] {
    return this.outcomes.filter(({ metric }) => metric.stream === stream);
  }

  /** Returns the outcomes of the whole run, including the excused ones. */
  tally(series: readonly OutcomeSeries[]): Tally {
    return this.#reader.tally(series);
  }

  errorCount(isSelected: (error: { readonly side: string; readonly cause: string }) => boolean): number {
    return sum(
      [...this.#init.aggregate.errors.values()].map((error) => (error.group === this.name && isSelected(error) ? error.count : 0)),
    );
  }

  /** Returns the outcomes of series of one metric that nothing excuses. `isSkipped` leaves out further points. */
  unexcused(series: readonly OutcomeSeries[], isSkipped?: (point: number) => boolean): Tally {
    const whole = this.tally(series);
    const excuses = this.#excusesOf(series[0]?.metric.stream ?? null);
    if (whole.failed === 0 || (excuses.isEmpty && isSkipped === undefined)) return whole;
    const isLeftOut = (point: number): boolean => excuses.excusesAllAt(point) || isSkipped?.(point) === true;
    const judged = this.#reader.tally(series, isLeftOut);
    const byNetwork = Math.min(unexplained(judged), this.#networkFailures(series, excuses, isLeftOut));
    const failed = judged.failed - byNetwork;
    // The successes during a fault stay, so that a fault which the target withstands changes nothing.
    return { ...judged, total: whole.total - (whole.failed - failed), failed };
  }

  /** A network can keep a response from arriving, but cannot give it an error status or the wrong content. */
  #networkFailures(series: readonly OutcomeSeries[], excuses: Excuses, isLeftOut: (point: number) => boolean): number {
    if (excuses.isEmpty || series[0]?.metric.records === 'content') return 0;
    const { lossy = [], clean = [] } = Object.groupBy(series, ({ tags }) =>
      excuses.lossyNetworks.includes(tags[NETWORK_TAG] ?? '') ? 'lossy' : 'clean',
    );
    const isUndisturbed = (point: number): boolean => isLeftOut(point) || excuses.disruptedShareAt(point) === 0;
    const disturbed = [...this.#reader.tallyByPoint(clean)].filter(([point]) => !isUndisturbed(point));
    const failedInFaults = sum(disturbed.map(([, tally]) => unexplained(tally)));
    const exposedToFaults = sum(disturbed.map(([point, { total }]) => total * excuses.disruptedShareAt(point)));
    const failedOnLossyLinks = unexplained(this.#reader.tally(lossy, isLeftOut));
    const unanswered = this.#unansweredCount(lossy.length > 0 ? isLeftOut : isUndisturbed);
    return Math.min(unanswered, failedOnLossyLinks + Math.min(failedInFaults, exposedToFaults));
  }

  #unansweredCount(isSkipped: (point: number) => boolean): number {
    this.#unanswered ??= this.#unansweredByPoint();
    return Math.max(0, sum([...this.#unanswered].map(([point, count]) => (isSkipped(point) ? 0 : count))));
  }

  #unansweredByPoint(): Map<number, number> {
    const requests = this.outcomes.filter(({ metric }) => metric.records === 'requests');
    const counts = new Map([...this.#reader.tallyByPoint(requests)].map(([point, { failed }]) => [point, failed]));
    for (const [point, cell] of cellsOf(this.#init.aggregate.timeline, errorResponsesKey(this.name)))
      if (cell.kind === 'counter') counts.set(point, (counts.get(point) ?? 0) - cell.sum);
    return counts;
  }

  /**
   * Returns whether these requests failed often enough for an outage, but the timeline had no room for their seconds. The
   * seconds of their whole group show an outage of the group, but not that of one request.
   */
  hasUntimedFailures(series: readonly OutcomeSeries[], scope: Scope): boolean {
    const { rollups } = this.aggregate.timeline;
    const isTimed = ({ source }: OutcomeSeries): boolean =>
      source.trace !== undefined || (scope === 'group' && rollups.has(rollupKey(source.metric, this.name)));
    return !series.every(isTimed) && isEvident(inScope(this.tally(series), scope === 'request'));
  }

  /**
   * Returns null unless these requests worked at first, and then only failed for long enough to be an outage. A fault can
   * excuse one request, but not a whole group.
   */
  finalFailures(series: readonly OutcomeSeries[], scope: Scope): FinalFailures | null {
    if (!isEvident(inScope(this.tally(series), scope === 'request'))) return null;
    const { stepMs, loadAt, overloaded } = this.#init;
    const tallies = [...this.#reader.tallyByPoint(series)];
    const lastSuccess = Math.max(...tallies.map(([point, { total, failed }]) => (total > failed ? point : Number.NEGATIVE_INFINITY)));
    if (!Number.isFinite(lastSuccess)) return null;
    const isSkipped = (point: number): boolean => point <= lastSuccess || overloaded.has(point);
    const earlier = sumTallies(tallies.flatMap(([point, tally]) => (point <= lastSuccess ? tally : [])));
    const final = sumTallies(tallies.flatMap(([point, tally]) => (isSkipped(point) ? [] : tally)));
    const countsInaccessible = scope === 'request' && hasBecomeInaccessible(earlier, final);
    const afterSuccess = inScope(final, countsInaccessible);
    if (!isEvident(afterSuccess)) return null;
    const judged = scope === 'request' ? inScope(this.unexcused(series, isSkipped), countsInaccessible) : afterSuccess;
    if (!isEvident(judged)) return null;
    // Timeouts trail the last success of any run, so the outage lasts only until the last of its requests began.
    const untilMs = Math.max(...byRequest(series).map((ofRequest) => this.#lastFailureStartMs(ofRequest, countsInaccessible)));
    let durationMs = 0;
    for (let point = lastSuccess + 1; point * stepMs < untilMs; point++)
      if (loadAt(point) >= EVIDENCE.loadFractionMin) durationMs += Math.min(stepMs, untilMs - point * stepMs);
    // The last success is somewhere within its second.
    return durationMs + WINDOW_MS / 2 >= EVIDENCE.outageMsMin ? { count: breaking(judged), fromSwarmMs: (lastSuccess + 1) * stepMs } : null;
  }

  /** `series` are of one request. A failure without a latency, such as a refused connection, began when it was recorded. */
  #lastFailureStartMs(series: readonly OutcomeSeries[], countsInaccessible: boolean): number {
    const { stepMs } = this.#init;
    const { metric, request } = series[0]!;
    const failing = [...this.#reader.tallyByPoint(series)].filter(([, tally]) => breaking(inScope(tally, countsInaccessible)) > 0);
    const lastPointMs = Math.max(...failing.map(([point]) => point * stepMs));
    const latencies = this.#latenciesOf(metric).get(request) ?? [];
    const starts = latencies.flatMap(({ latest }) => (latest !== undefined && latest.endMs > lastPointMs + 1 ? latest.startMs : []));
    return Math.min(lastPointMs + stepMs, starts.length === 0 ? Number.POSITIVE_INFINITY : Math.max(...starts));
  }

  #latenciesOf(metric: FailureMetric): ReadonlyMap<string | null, SeriesTotals[]> {
    const byName =
      this.#latencies.get(metric) ??
      Map.groupBy(
        this.series.filter((each) => each.metric === metric.latency),
        ({ tags }) => requestOf(metric, tags),
      );
    this.#latencies.set(metric, byName);
    return byName;
  }

  downtime(row: StreamDelivery): Downtime {
    return this.#downtimes.getOrInsertComputed(row.stream, () => this.#downtimeOf(row));
  }

  /**
   * Outages are measured in the time of the run, because a few users who wait long can have most of a stream's expected time.
   * Of a conversation, every lost second of every listener counts.
   */
  #downtimeOf(row: StreamDelivery): Downtime {
    if (row.deliveredMs >= row.expectedMs) return { lost: 0, total: 1, isDownAtEnd: false };
    const points = this.#pointsOf(row);
    if (points.length === 0) return { lost: 0, total: 1, isDownAtEnd: false, isUnjudged: true };
    if (CONVERSATION_STREAMS.includes(row.stream)) {
      const total = row.expectedMs - sum(points.map(({ excusedMs }) => excusedMs));
      return { lost: sum(points.map(({ lostMs }) => lostMs)), total, isDownAtEnd: false };
    }
    const outages = this.#outagesOf(row.stream, points);
    const lost = sum(outages.flat().map(({ lostMs, loadMs }) => lostMs / loadMs));
    const excused = sum(points.map(({ excusedMs, loadMs }) => excusedMs / loadMs));
    const span = points.at(-1)!.at - points[0]!.at + 1;
    const isUnjudged = this.hasUntimedFailures(this.outcomesOf(row.stream), 'group');
    return { lost, total: span - excused, isDownAtEnd: outages.at(-1)?.at(-1) === points.at(-1), isUnjudged };
  }

  /** Returns the points in which something was expected, in time order. */
  #pointsOf({ stream, expectedMs, deliveredMs }: StreamDelivery): StreamPoint[] {
    const { timeline } = this.#init.aggregate;
    const excuses = this.#excusesOf(stream);
    const cells = cellsOf(timeline, deliveryKey(stream, this.name));
    // Even if the timeline had no room for a conversation, its totals suffice as long as nothing is excused.
    if (cells.length === 0 && CONVERSATION_STREAMS.includes(stream) && excuses.isEmpty)
      return [{ at: 0, loadMs: expectedMs, lostMs: expectedMs - deliveredMs, excusedMs: 0 }];
    const points = cells.flatMap(([at, cell]) => {
      if (cell.kind !== 'rate' || cell.total === 0) return [];
      const loadMs = Math.max(cell.total, timeline.points.get(at)?.load.get(this.name)?.ownedMs ?? 0);
      const excusedMs = Math.min(cell.total - cell.pass, cell.total * excuses.timeShareAt(at));
      return { at, loadMs, excusedMs, lostMs: cell.total - cell.pass - excusedMs };
    });
    return points.sort((left, right) => left.at - right.at);
  }

  #excusesOf(stream: string | null): Excuses {
    const isCall = this.outcomes.some(({ metric }) => metric.stream === stream && metric.hasPeers === true);
    return new Excuses(this.#init, isCall || (stream !== null && !SESSION_STREAMS.includes(stream)));
  }

  #outagesOf(stream: string, points: readonly StreamPoint[]): StreamPoint[][] {
    const { requests = [], content = [] } = Object.groupBy(this.outcomesOf(stream), ({ metric }) =>
      metric.records === 'content' ? 'content' : 'requests',
    );
    const [answers, contents] = [this.#reader.tallyByPoint(requests), this.#reader.tallyByPoint(content)];
    const outcomesAt = (point: number): Tally => {
      const answered = answers.get(point) ?? NO_OUTCOMES;
      return { ...answered, failed: answered.failed + (contents.get(point)?.failed ?? 0) };
    };
    const isDown = ({ at, loadMs, lostMs }: StreamPoint): boolean =>
      lostMs > loadMs * EVIDENCE.downFractionMin && outcomesAt(at).total <= unexplained(outcomesAt(at));
    const periods: StreamPoint[][] = [[]];
    for (const point of points) {
      if (isDown(point)) periods.at(-1)!.push(point);
      else if (periods.at(-1)!.length > 0) periods.push([]);
    }
    return periods.filter((period) => {
      if (period.length * this.#init.stepMs < EVIDENCE.outageMsMin) return false;
      if (stream !== RESPONSE_STREAM || requests.length === 0) return true;
      // A response stays undelivered during the think time after a single failure, which is no outage.
      const around = [period[0]!.at - 1, ...period.map(({ at }) => at), period.at(-1)!.at + 1];
      const failures = unexplained(sumTallies(around.map(outcomesAt)));
      if (failures >= EVIDENCE.failuresMin) return true;
      // A wait that ends with successes, as a long poll does, was served within the author's timeout.
      return failures > 0 && this.#longestWaitMs(requests, around) >= EVIDENCE.outageMsMin;
    });
  }

  #longestWaitMs(series: readonly OutcomeSeries[], points: readonly number[]): number {
    const { timeline } = this.#init.aggregate;
    let longestMs = 0;
    for (const latency of new Set(series.flatMap(({ metric }) => metric.latency ?? []))) {
      const key = rollupKey(latency, this.name);
      // Without a time series, any long wait of the run may belong to these points.
      for (const each of timeline.rollups.has(key) ? [] : this.series)
        if (each.metric === latency && each.kind === 'trend') longestMs = Math.max(longestMs, each.histogram.maxUnits / UNITS_PER_VALUE);
      for (const point of points) {
        const cell = cellAt(timeline.points.get(point), key);
        if (cell?.kind !== 'trend') continue;
        longestMs = Math.max(longestMs, maxLatencyOf(cell));
      }
    }
    return longestMs;
  }
}
