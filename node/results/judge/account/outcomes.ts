// Reads the outcomes of requests from an aggregate in one form, whatever metrics an endpoint type records them in. The
// metrics declare their roles, so nothing here knows a protocol.

import { INACCESSIBLE } from '../../../stats/metrics/excused-requests.ts';
import { BLOCK_TAG } from '../../../stats/metrics/operation-metrics.ts';
import { sum } from '../../../stats/numbers.ts';
import { matchesTags } from '../../../stats/series.ts';
import type { FailureRole, MetricDeclaration, Tags } from '../../../stats/stats-types.ts';
import type { Aggregate, SeriesTotals } from '../../measure/aggregate.ts';
import { type RequestRule, type RequestRules, requestName, type SumSeries } from '../../measure/request-tally.ts';
import { cellAt, rollupKey, type Timeline } from '../../measure/timeline.ts';

export const RESPONSE_STREAM = 'response';

export interface FailureMetric extends FailureRole {
  readonly name: string;
  readonly stream: string | null;
  /** What its value is: the rate of failures, the rate of successes, or the number of failures. */
  readonly scale: 'failed' | 'passed' | 'count';
  /** Set if it is part of the per-request table. */
  readonly rule?: RequestRule | undefined;
  readonly latency?: string | undefined;
}

export interface OutcomeSeries {
  readonly metric: FailureMetric;
  readonly tags: Tags;
  /** The name under which these outcomes are judged. Null if they only explain other losses, as incoming calls do. */
  readonly request: string | null;
  readonly part: 'outcomes' | 'total' | 'intended' | 'retried' | 'clientErrors' | 'inaccessible' | 'checked';
  readonly source: SeriesTotals & SumSeries;
}

export interface Tally {
  readonly total: number;
  /** Without the failures that are intended, and the retries of reconnections that succeeded. */
  readonly failed: number;
  /** The part of `failed` that had a 4xx status. Series of failed checks add to it, because neither kind counts. */
  readonly clientErrors: number;
  /** The part of `clientErrors` that had the status 401 or 404. */
  readonly inaccessible: number;
}

export const NO_OUTCOMES: Tally = { total: 0, failed: 0, clientErrors: 0, inaccessible: 0 };

export const fractionOf = (part: number, total: number): number => (total <= 0 ? 0 : Math.min(1, part / total));

export function failureMetricsOf(metrics: readonly MetricDeclaration[], rules: RequestRules): FailureMetric[] {
  return [...Map.groupBy(metrics, ({ name }) => name)].flatMap(([name, declarations]): FailureMetric[] => {
    const rule = rules.get(name)?.find(({ part }) => part === 'failed' || part === 'passed');
    const role = declarations.find((each) => each.role !== undefined)?.role ?? (rule && ({ records: 'requests' } as const));
    if (role === undefined || role.records === 'checks') return [];
    const latency = [...rules].find(([, all]) => all.some(({ part, rows }) => part === 'latency' && rows === rule?.rows))?.[0];
    const scale = declarations[0]!.kind === 'counter' ? 'count' : rule?.part === 'passed' ? 'passed' : 'failed';
    return [{ ...role, name, stream: role.stream === undefined ? RESPONSE_STREAM : role.stream, scale, rule, latency }];
  });
}

export function requestOf({ rule, by }: FailureMetric, tags: Tags): string | null {
  if (rule !== undefined) return requestName(rule, tags);
  return by === undefined ? null : (tags[by] ?? null);
}

/** Returns the tag that selects one request, if its series has it. */
export const requestTagsOf = (tags: Tags, by = ''): Tags => (tags[by] === undefined ? {} : { [by]: tags[by] });

function partOf(metric: FailureMetric, { metric: recorded, tags }: SeriesTotals): OutcomeSeries['part'] | null {
  if (tags[BLOCK_TAG] !== undefined) return null;
  if (recorded === metric.name) return 'outcomes';
  if (recorded === metric.intended) return 'intended';
  if (recorded === metric.retried) return 'retried';
  if (recorded === metric.clientErrors) return matchesTags(tags, INACCESSIBLE) ? 'inaccessible' : 'clientErrors';
  return metric.scale === 'count' && recorded === metric.rule?.rows.count ? 'total' : null;
}

export function outcomeSeriesOf(series: readonly SeriesTotals[], metrics: readonly FailureMetric[]): OutcomeSeries[] {
  return series.flatMap((source) => {
    if (source.kind !== 'rate' && source.kind !== 'counter') return [];
    return metrics.flatMap((metric) => {
      const part = partOf(metric, source);
      return part === null ? [] : { metric, tags: source.tags, request: requestOf(metric, source.tags), part, source };
    });
  });
}

/** A series that lost its tags to a cardinality limit no longer says which responses it counts. */
export function failedCheckSeriesOf(series: readonly SeriesTotals[], metrics: readonly FailureMetric[]): OutcomeSeries[] {
  return series.flatMap((source): OutcomeSeries[] => {
    const { tags } = source;
    const metric = metrics.find(({ failedChecks }) => failedChecks === source.metric);
    if (metric === undefined || source.kind !== 'counter' || tags.response === undefined) return [];
    return [{ metric, tags, request: requestOf(metric, tags), part: 'checked', source }];
  });
}

export const byRequest = (series: readonly OutcomeSeries[]): OutcomeSeries[][] => [
  ...Map.groupBy(series, ({ metric, request }) => `${metric.name}\u001f${request}`).values(),
];

type Counts = Record<Exclude<OutcomeSeries['part'], 'outcomes'> | 'failed', number>;

const createCounts = (): Counts => ({ total: 0, failed: 0, intended: 0, retried: 0, clientErrors: 0, inaccessible: 0, checked: 0 });

function addCounts(counts: Counts, { metric, part }: OutcomeSeries, data: SumSeries, weight = 1): void {
  if (data.kind === 'counter') {
    counts[part === 'outcomes' ? 'failed' : part] += data.sum * weight;
    return;
  }
  counts.total += data.total * weight;
  counts.failed += (metric.scale === 'passed' ? data.total - data.pass : data.pass) * weight;
}

/** An intended failure is usually a client error too, and must be subtracted only once. */
function tallyOfCounts(counts: Counts): Tally {
  const failed = Math.max(0, counts.failed - counts.intended - counts.retried);
  const unintended = (count: number): number => Math.max(0, count - counts.intended);
  return {
    total: Math.max(counts.total, counts.failed),
    failed,
    clientErrors: Math.min(failed, unintended(counts.clientErrors + counts.inaccessible) + counts.checked),
    inaccessible: Math.min(failed, unintended(counts.inaccessible)),
  };
}

const addTallies = (left: Tally, right: Tally): Tally => ({
  total: left.total + right.total,
  failed: left.failed + right.failed,
  clientErrors: left.clientErrors + right.clientErrors,
  inaccessible: left.inaccessible + right.inaccessible,
});

export const sumTallies = (tallies: readonly Tally[]): Tally => tallies.reduce(addTallies, NO_OUTCOMES);

const amountOf = (data: SumSeries): number => (data.kind === 'counter' ? data.sum : data.total);

/** Returns the cells with this key, by point. */
export function cellsOf({ points }: Timeline, key: string): [number, SumSeries][] {
  const cells: [number, SumSeries][] = [];
  for (const [at, point] of points) {
    const cell = cellAt(point, key);
    if (cell !== undefined && cell.kind !== 'trend') cells.push([at, cell]);
  }
  return cells;
}

/** Adds up outcomes, for the whole run or by point of the timeline. */
export class OutcomeReader {
  readonly #timeline: Timeline;
  readonly #cells = new Map<string, [number, SumSeries][]>();

  constructor({ timeline }: Pick<Aggregate, 'timeline'>) {
    this.#timeline = timeline;
  }

  /** `isSkipped` selects points whose outcomes are left out. */
  tally(series: readonly OutcomeSeries[], isSkipped?: (point: number) => boolean): Tally {
    const tallies = byRequest(series).map((ofRequest) => {
      const counts = createCounts();
      for (const each of ofRequest) {
        addCounts(counts, each, each.source);
        if (isSkipped !== undefined) this.#forEachCell(each, (at, cell, weight) => isSkipped(at) && addCounts(counts, each, cell, -weight));
      }
      // A retry that is no failure must not dilute the real ones either.
      const tally = tallyOfCounts(counts);
      return { ...tally, total: tally.total - Math.min(counts.retried, counts.failed) };
    });
    return sumTallies(tallies);
  }

  tallyByPoint(series: readonly OutcomeSeries[]): Map<number, Tally> {
    const tallies = new Map<number, Tally>();
    for (const ofRequest of byRequest(series)) {
      const countsByPoint = new Map<number, Counts>();
      for (const each of ofRequest) {
        this.#forEachCell(each, (at, cell, weight) => {
          const counts = countsByPoint.get(at) ?? createCounts();
          addCounts(counts, each, cell, weight);
          countsByPoint.set(at, counts);
        });
      }
      for (const [at, counts] of countsByPoint) tallies.set(at, addTallies(tallies.get(at) ?? NO_OUTCOMES, tallyOfCounts(counts)));
    }
    return tallies;
  }

  /** A series without a trace of its own gets its share of the cells of its group. */
  #forEachCell({ source }: OutcomeSeries, visit: (point: number, cell: SumSeries, weight: number) => unknown): void {
    const key = source.trace ?? rollupKey(source.metric, source.tags.group ?? '');
    const cells = this.#cells.get(key) ?? cellsOf(this.#timeline, key);
    if (source.trace === undefined) this.#cells.set(key, cells);
    const weight = source.trace === undefined ? fractionOf(amountOf(source), sum(cells.map(([, cell]) => amountOf(cell)))) : 1;
    for (const [at, cell] of cells) visit(at, cell, weight);
  }
}
