// The degradation suite. It runs an endpoint type in a real worker against a healthy target and against each partial
// failure, builds the summaries as a run does, and asserts two properties: worse service never improves a quality
// metric, and a total loss of anything expected is never a pass.

import { monitorEventLoopDelay } from 'node:perf_hooks';
import { beforeAll, describe, expect, it } from 'vitest';
import type { EndpointType } from '../../../node/api/endpoint.ts';
import { addWindowToAggregate, createAggregate } from '../../../node/results/measure/aggregate.ts';
import { qualityValues } from '../../../node/results/measure/sections/quality-metrics.ts';
import { CURRENT_REVISION } from '../../../node/results/schemas/revision.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { summarize } from '../../../node/results/summarize.ts';
import { metricsOfBehavior } from '../../../node/scenario/validate/groups.ts';
import { betterDirectionOf } from '../../../node/stats/direction.ts';
import type { MetricUnit } from '../../../node/stats/stats-types.ts';
import { systemClock } from '../../../node/target/clock.ts';
import { needs } from '../../support/prerequisites.ts';
import { sampleFacts } from '../../support/results/sample-run.ts';
import { CLEAN_HEALTH } from '../../support/results/windows.ts';
import { startWorkerHarness, trendOf, type WorkerHarness } from '../../support/swarm/worker-harness.ts';
import { until } from '../../support/until.ts';
import { scenarioFolder } from '../endpoint-samples.ts';
import { type DegradationSubject, FAILURES, type Failure } from './subject.ts';
import { turnClock, wallNowMsOf } from './turn-clock.ts';

const ENDPOINTS = 5;
/** The target is healthy for this long after the last endpoint has joined, however slow the machine is. */
const HEALTHY_MS = 2000;
/** The failure outlasts buffers and idle timeouts. */
const DEGRADED_MS = 13_000;
/** The suite stops the load long before its planned end. */
const PLANNED_MS = 120_000;
const GRACE_MS = 3000;
/** The target runs in this process, so a stall of this length can freeze the video that a program receives. */
const STALL_MS = 100;
const CONTROL_REPEATS_MAX = 3;
const DELIVERED_RATIO_MIN = 0.9;
/** Two runs of the same target differ by this much on a busy machine. */
const NOISE: Partial<Record<MetricUnit, (value: number) => number>> = {
  mos: () => 0.2,
  percent: () => 0.03,
  ms: (value) => Math.max(1000, value / 4),
};

interface CellResult {
  readonly summary: Summary;
  readonly withThreshold: Summary;
  /** Leaves out the joins, whose times depend on the machine and not on the failure. */
  readonly afterOnset: Summary;
  /** A cell on the turn clock never stalls. */
  readonly hasStalled: boolean;
}

function summariesOf(
  type: EndpointType<unknown>,
  worker: WorkerHarness,
  elapsedMs: number,
  firstDelta = 0,
): Pick<CellResult, 'summary' | 'withThreshold'> {
  const { groups, thresholds } = worker.scenario;
  const t0SwarmMs = 1_000_000;
  const metrics = metricsOfBehavior({ kind: type, options: groups[0]?.behavior });
  const aggregate = createAggregate({ isWinner: () => true, metrics: () => metrics });
  const deltas = worker.sent.filter((message) => message.type === 'delta').slice(firstDelta);
  for (const [index, { series, errors, load }] of deltas.entries()) {
    const window = { number: index + 1, startMs: t0SwarmMs + index * 1000, durationMs: 1000, series, errors, load, health: CLEAN_HEALTH };
    addWindowToAggregate(aggregate, 'node-1', window);
  }
  const planned = groups.map(({ name, index }) => {
    const peak = worker.shards.reduce((sum, { groupIndex, activeMax }) => sum + (groupIndex === index ? activeMax : 0), 0);
    return { group: name, type: type.type, sessionsDue: peak, activePeakPlanned: peak };
  });
  const sample = sampleFacts({ seconds: deltas.length });
  const facts = {
    ...sample,
    revision: CURRENT_REVISION,
    t0SwarmMs,
    endSwarmMs: t0SwarmMs + elapsedMs,
    plannedDurationMs: elapsedMs,
    groups: planned,
    plannedCurve: {
      stepMs: 1000,
      total: Array(Math.ceil(elapsedMs / 1000)).fill(planned.reduce((sum, { sessionsDue }) => sum + sessionsDue, 0)),
    },
    types: [{ type: type.type, metrics }],
    nodes: sample.nodes.filter(({ node }) => node === 'node-1'),
    missing: [],
    events: [],
  };
  return { summary: summarize(aggregate, { ...facts, thresholds: [] }), withThreshold: summarize(aggregate, { ...facts, thresholds }) };
}

/** Prepares one cell, and returns the function that runs its load. */
async function prepareCell(type: EndpointType<unknown>, subject: DegradationSubject, failure: Failure | null) {
  const { readyMetric = 'ep_join_duration' } = subject;
  const isRealTime = subject.needs !== undefined;
  const clock = isRealTime ? systemClock : turnClock;
  const sleep = (delayMs: number) => new Promise<void>((resolve) => clock.after(delayMs, resolve));
  const closers: (() => unknown)[] = [];
  let onsetMs = Number.POSITIVE_INFINITY;
  const sinceOnsetMs = () => Math.max(0, clock.nowMs() - onsetMs);
  const of = (endpoint: number) => (sinceOnsetMs() === 0 || (failure === 'one endpoint in five' && endpoint !== 0) ? null : failure);
  const started = await subject.start({ clock, of, sinceOnsetMs, onEnd: (close) => closers.push(close) }, failure);
  const groups = Object.entries(started).map(([name, { behavior, endpoints = ENDPOINTS }]) => [
    name,
    { type: type.type, gracefulStop: `${GRACE_MS}ms`, load: { endpoints, shape: [{ step: '100%', for: `${PLANNED_MS}ms` }] }, behavior },
  ]);
  const scenario = JSON.stringify({ name: 'degraded', groups: Object.fromEntries(groups), thresholds: { ep_started: 'count>0' } });
  const workerClocks = isRealTime ? {} : { nowMs: clock.nowMs, wallMs: () => wallNowMsOf(clock) };
  const worker = await startWorkerHarness({ scenario, targets: ['127.0.0.1:*'], scenarioFolder, ...workerClocks });
  return async (): Promise<CellResult> => {
    const startMs = clock.nowMs();
    const shards = worker.shards.filter(({ kind }) => kind === 'endpoints');
    const ids = shards.map(({ id }) => `${id}.1`);
    const endpoints = shards.reduce((sum, { activeMax }) => sum + activeMax, 0);
    const loopDelay = monitorEventLoopDelay();
    if (isRealTime) loopDelay.enable();
    try {
      worker.grant(PLANNED_MS);
      for (const shard of shards) worker.load(shard);
      await until('every endpoint has joined', () => trendOf(worker.metric(readyMetric)).count >= endpoints, 60_000);
      onsetMs = clock.nowMs() + HEALTHY_MS;
      await sleep(HEALTHY_MS);
      const healthyDeltas = worker.sent.filter((message) => message.type === 'delta').length;
      await sleep(DEGRADED_MS);
      const elapsedMs = clock.nowMs() - startMs;
      worker.host.handle({ type: 'stop', ids, graceMs: GRACE_MS, reason: 'drain' });
      await Promise.all(ids.map((id) => worker.waitForMessage('stopped', (stopped) => stopped.ids.includes(id))));
      worker.host.handle({ type: 'flush' });
      return {
        ...summariesOf(type, worker, elapsedMs),
        afterOnset: summariesOf(type, worker, DEGRADED_MS, healthyDeltas).summary,
        hasStalled: loopDelay.max / 1e6 >= STALL_MS,
      };
    } finally {
      loopDelay.disable();
      await worker.close();
      for (const close of closers.reverse()) await close();
    }
  };
}

/** Returns the quality values of the summary, the failure rate and latency of the requests, and the delivered fractions. */
function qualityOf({ categories, requests, delivery = [] }: Summary) {
  const metrics = categories.flatMap((category) => category.metrics).filter(({ tags }) => Object.keys(tags).length === 0);
  const values = qualityValues(metrics).map(({ metric, label, unit, value }) => {
    const kind = metrics.find((each) => each.metric === metric)?.kind ?? 'trend';
    return { name: `${metric} (${label})`, unit, value, better: betterDirectionOf(metric, { kind, unit }) };
  });
  const { count = 0, failed = 0, p95 = null } = requests?.total ?? {};
  if (count > 0) values.push({ name: 'failed requests', unit: 'percent', value: failed / count, better: 'less' });
  if (p95 !== null) values.push({ name: 'request p95', unit: 'ms', value: p95, better: 'less' });
  for (const { group, stream, expectedMs, deliveredMs } of delivery)
    if (expectedMs > 0) values.push({ name: `${group} ${stream}`, unit: 'percent', value: deliveredMs / expectedMs, better: 'more' });
  return values;
}

function improvements(better: Summary, worse: Summary): string[] {
  const before = new Map(qualityOf(better).map(({ name, value }) => [name, value]));
  return qualityOf(worse).flatMap(({ name, unit, value, better: direction }) => {
    const reference = before.get(name);
    if (reference === undefined || direction === null) return [];
    const gain = direction === 'more' ? value - reference : reference - value;
    return gain > (NOISE[unit]?.(reference) ?? reference / 4) ? [`${name}: ${reference} became ${value}`] : [];
  });
}

const explain = ({ verdict, delivery, errors }: Summary): string =>
  JSON.stringify({ reasons: verdict.reasons.map(({ message }) => message), delivery, errors: errors.causes.map(({ example }) => example) });

export function degradationSuite(type: EndpointType<unknown>, subject: DegradationSubject): void {
  const need = needs(...(subject.needs ?? []));
  const failures = FAILURES.filter((failure) => subject.impossible?.[failure] === undefined);
  const results = new Map<Failure | null, CellResult>();
  const gains = (better: Failure | null, worse: Failure): string =>
    improvements(results.get(better)!.afterOnset, results.get(worse)!.afterOnset).join('; ');

  describe.skipIf(need.isMissing)(need.title(`${type.type} against a degraded target`), () => {
    // The cells mostly wait, so they run concurrently.
    beforeAll(async () => {
      const cells = [];
      for (const failure of [null, ...failures]) cells.push({ failure, run: await prepareCell(type, subject, failure) });
      const first = subject.isExpensive ? cells.splice(0, 1) : [];
      const last = cells.filter(({ failure }) => failure === subject.runsLast);
      for (const batch of [first, cells.filter((cell) => !last.includes(cell)), last])
        await Promise.all(batch.map(async ({ failure, run }) => results.set(failure, await run())));
      // A stall lowers the scores of the control, but not those of a cell whose media had ended by then, or had not begun.
      const isControlInvalid = (): boolean => {
        const { hasStalled, summary } = results.get(null)!;
        const hasLostTime = summary.delivery?.some(({ expectedMs, deliveredMs }) => deliveredMs < expectedMs * DELIVERED_RATIO_MIN);
        return hasStalled && (hasLostTime || failures.some((failure) => gains(null, failure) !== ''));
      };
      for (let repeats = 0; repeats < CONTROL_REPEATS_MAX && isControlInvalid(); repeats++) {
        const run = await prepareCell(type, subject, null);
        results.set(null, await run());
      }
    }, 480_000);

    it('passes against a healthy target, with everything delivered', () => {
      const { summary } = results.get(null)!;
      expect(summary.verdict.verdict, explain(summary)).toBe('pass');
      expect(summary.delivery?.length, explain(summary)).toBeGreaterThan(0);
      for (const { expectedMs, deliveredMs, never, stopped } of summary.delivery ?? []) {
        expect(never + stopped, explain(summary)).toBe(0);
        expect(deliveredMs, explain(summary)).toBeGreaterThanOrEqual(expectedMs * DELIVERED_RATIO_MIN);
      }
    });

    it.each(failures)('%s', (failure) => {
      const { summary, withThreshold } = results.get(failure)!;
      expect(gains(null, failure), explain(summary)).toBe('');
      if (subject.tolerable?.includes(failure)) return;
      expect([summary.verdict.verdict, withThreshold.verdict.verdict], explain(summary)).toEqual(['fail', 'fail']);
      if (subject.mos === undefined || !['half speed', 'one stream of several', 'outage to the end'].includes(failure)) return;
      const mos = summary.categories.flatMap(({ metrics }) => metrics).find(({ metric }) => metric === subject.mos)?.values;
      expect(mos?.kind === 'trend' && mos.min, explain(summary)).toBeLessThan(1.5);
    });

    if (!failures.includes('one endpoint in five')) return;
    it('does not rate an outage of all endpoints above the failure of one', () => {
      expect(gains('one endpoint in five', 'outage to the end')).toBe('');
    });
  });
}
