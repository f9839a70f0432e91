// Simulates users or arrivals against a pool of servers with one queue, and summarizes the run. The knee is known from the pool.

import { createRng } from '../../../node/base/rng.ts';
import { httpMetrics } from '../../../node/protocols/http/metrics.ts';
import { addWindowToAggregate, createAggregate } from '../../../node/results/measure/aggregate.ts';
import type { SummaryFacts } from '../../../node/results/measure/summary-facts.ts';
import { summarize } from '../../../node/results/summarize.ts';
import { factsOf, loadOf, SECONDS, T0_MS, windowsOf } from '../faults/fault-run.ts';
import { CLEAN_HEALTH } from './windows.ts';

export interface QueueModel {
  /** The users, or the arrivals per second, at a time. */
  load: (second: number) => number;
  isOpen?: boolean;
  slots: number;
  serviceMs: (second: number) => number;
  thinkMs?: (second: number) => number;
  /** A request that would wait longer is rejected at once. */
  waitMsMax?: number;
  isDown?: (second: number) => boolean;
  /** The time at which a pause of the server that covers `atMs` ends. */
  resumeMs?: (atMs: number) => number;
  isLate?: (second: number) => boolean;
  /** The wait is for a shared connection of the generator. */
  isOwnPool?: boolean;
  hasScout?: boolean;
  /** The window of this second begins a moment early, and so falls into the previous point. */
  isEarly?: (second: number) => boolean;
  /** Further counters of the server's exporter. */
  counters?: (second: number) => Record<string, number>;
  facts?: Partial<SummaryFacts>;
}

function requestsOf(model: QueueModel, seed: number) {
  const { load, slots, serviceMs, thinkMs = () => 100, waitMsMax = Number.POSITIVE_INFINITY, isDown, resumeMs = (atMs) => atMs } = model;
  const { float } = createRng(seed);
  const freeAtMs = new Array<number>(slots).fill(0);
  const requests: { atMs: number; startMs: number; endMs: number; hasFailed: boolean }[] = [];
  const serve = (atMs: number): number => {
    const slot = freeAtMs.indexOf(Math.min(...freeAtMs));
    const startMs = Math.max(atMs, freeAtMs[slot]!);
    const hasFailed = startMs - atMs > waitMsMax || isDown?.(atMs / 1000) === true;
    const endMs = hasFailed ? atMs + 1 : resumeMs(startMs + serviceMs(atMs / 1000) * (0.5 + float()));
    if (!hasFailed) freeAtMs[slot] = endMs;
    requests.push({ atMs, startMs: hasFailed ? endMs : startMs, endMs, hasFailed });
    return endMs;
  };
  const endMs = SECONDS * 1000;
  if (model.isOpen) {
    const rateMax = load(SECONDS);
    const gapMs = (): number => (-1000 * Math.log(1 - float())) / rateMax;
    for (let atMs = 0; atMs < endMs; atMs += gapMs()) if (float() * rateMax < load(atMs / 1000)) serve(atMs);
    return requests;
  }
  const usersMax = Math.ceil(Math.max(...Array.from({ length: SECONDS + 1 }, (_, second) => load(second))));
  const dueMs = Array.from({ length: usersMax }, () => 200 * float());
  for (let atMs = 0; atMs < endMs; atMs = Math.min(...dueMs)) {
    const user = dueMs.indexOf(Math.min(...dueMs));
    const second = dueMs[user]! / 1000;
    dueMs[user] = user + 0.5 < load(second) ? serve(dueMs[user]!) + thinkMs(second) * (0.5 + float()) : dueMs[user]! + 200;
  }
  return requests;
}

export function queueRun(model: QueueModel, seed = 1) {
  const requests = requestsOf(model, seed);
  const bySecond = Map.groupBy(requests, ({ endMs }) => Math.floor(endMs / 1000));
  const load = windowsOf('east', (second, statistics) => {
    const tags = { group: 'people', name: 'search' };
    for (const { atMs, startMs, endMs, hasFailed } of bySecond.get(second) ?? []) {
      statistics.trend('http_req_duration', tags).record(endMs - atMs);
      statistics.rate('http_req_failed', tags).add(hasFailed);
      if (hasFailed) statistics.error('target', 'people', 'status-503', 'search returned 503', { request: 'search' });
      if (model.isOwnPool && startMs > atMs) statistics.counter('http_reqs_queued', { group: 'people' }).add(1);
    }
    const startMs = T0_MS + second * 1000 - Number(model.isEarly?.(second) ?? false);
    const health = model.isLate?.(second) ? { ...CLEAN_HEALTH, tainted: ['event-loop'] } : CLEAN_HEALTH;
    return { load: loadOf('people', Math.round(model.load(second + 0.5))), health, startMs };
  });
  const scout = windowsOf('app1', (second, statistics) => {
    const nowMs = second * 1000 + 500;
    const pending = requests.filter(({ atMs, endMs }) => atMs <= nowMs && endMs > nowMs);
    const busy = pending.filter(({ startMs }) => startMs <= nowMs).length;
    const exported = statistics.tagged({ host: 'app1', exporter: 'app' });
    for (const [metric, value] of Object.entries({ pool_busy: busy, pool_max: model.slots, pool_waiting: pending.length - busy }))
      exported.trend('host_exporter_value', { metric }).record(value);
    for (const [metric, value] of Object.entries(model.counters?.(second) ?? {}))
      exported.counter('host_exporter_count', { metric }).add(value);
    return {};
  });
  const levels = { fromLevel: model.load(0), toLevel: model.load(SECONDS), peakLevel: model.load(SECONDS) };
  const ramp = { name: 'ramp', kind: 'ramp', fromMs: 0, toMs: SECONDS * 1000, ...levels } as const;
  const stages = model.isOpen ? [{ group: 'people', unit: 'rate', stages: [ramp] } as const] : [];
  const facts = factsOf({ types: [{ type: 'http', metrics: httpMetrics }], stages, ...model.facts });
  const aggregate = createAggregate({ isWinner: () => true, types: () => facts.types, isScout: (node) => node === 'app1' });
  for (const { node, window } of [...load, ...(model.hasScout ? scout : [])]) addWindowToAggregate(aggregate, node, window);
  return summarize(aggregate, facts);
}
