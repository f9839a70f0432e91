// Runs endpoints with the context that a worker provides, and records their samples and failures. Undeclared metrics,
// undeclared tags and wrong metric kinds are collected as violations.

import { tmpdir } from 'node:os';
import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import type { EndpointContext, EndpointType } from '../../api/endpoint.ts';
import { createRng } from '../../base/rng.ts';
import { createAdmission } from '../../runtime/worker/target-allowlist.ts';
import { createTimers } from '../../runtime/worker/timers.ts';
import { DeliveryAccount, type OpenExpectation } from '../../stats/delivery-account.ts';
import { BUILTIN_METRICS, METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { createStatistics } from '../../stats/stats.ts';
import type { ErrorCount, MetricKind, Recorder, Tags } from '../../stats/stats-types.ts';

export interface RunningEndpoint {
  /** Resolves to the time from the abort to the end, or to null if it ended earlier. Rejects if run() does. */
  readonly ended: Promise<number | null>;
  readonly abort: (reason: 'leave' | 'drain' | 'now') => void;
  readonly canBeCut: boolean;
  readonly cut: () => void;
}

const ACTIVE_OWNER = { leftAtMs: Number.POSITIVE_INFINITY, impairment: 'none' } as const;

function createCheckingRecorder(
  type: EndpointType<unknown>,
  options: unknown,
  recorded: Map<string, number[]>,
  violations: string[],
): Recorder {
  // The shared protocol code records these built-in metrics through the recorder of any type.
  const sharedNames: readonly string[] = [METRIC.handshakes, METRIC.generatorDelay, METRIC.latencyUncertainty];
  const shared = BUILTIN_METRICS.filter(({ name }) => sharedNames.includes(name));
  const declared = new Map([...shared, ...type.metrics, ...(type.metricsOf?.(options) ?? [])].map((metric) => [metric.name, metric]));
  const checkDeclared = (kind: MetricKind, name: string, tags: Tags = {}): ((value: number | boolean) => void) => {
    const metric = declared.get(name);
    if (metric === undefined) violations.push(`${name} is not declared`);
    else if (metric.kind !== kind) violations.push(`${name} is declared as ${metric.kind}, not ${kind}`);
    for (const tag of Object.keys(tags)) if (!metric?.tags?.includes(tag)) violations.push(`tag ${tag} of ${name} is not declared`);
    const keys = [name, ...Object.values(tags).map((value) => `${name}:${value}`)];
    return (value) => {
      for (const key of keys) {
        const values = recorded.get(key) ?? [];
        values.push(Number(value));
        recorded.set(key, values);
      }
    };
  };
  const finite =
    (name: string, record: (value: number) => void) =>
    (value: number): void => {
      record(value);
      if (!Number.isFinite(value) || value < 0) violations.push(`${name} recorded ${value}`);
    };
  return {
    trend: (name, tags) => ({ record: finite(name, checkDeclared('trend', name, tags)) }),
    counter: (name, tags) => ({ add: finite(name, checkDeclared('counter', name, tags)) }),
    rate: (name, tags) => ({ add: checkDeclared('rate', name, tags) }),
    gauge: (name, tags) => {
      const record = checkDeclared('gauge', name, tags);
      return { set: record, add: record };
    },
  };
}

function createIterations(index: number, numbers: { next: number }): EndpointContext['iterations'] {
  const iterations = {
    number: -1,
    count: -1,
    rng: createRng(index),
    next(total = Number.POSITIVE_INFINITY) {
      if (numbers.next >= total) return false;
      iterations.number = numbers.next++;
      iterations.count++;
      return true;
    },
  };
  return iterations;
}

export async function openEndpointHarness(
  type: EndpointType<unknown>,
  options: unknown,
  targets: readonly string[],
  { group = 'sample', scenarioFolder = tmpdir() } = {},
) {
  const recorded = new Map<string, number[]>();
  const [violations, failures, broken]: [string[], string[], string[]] = [[], [], []];
  const errors: Required<Pick<ErrorCount, 'cause' | 'example' | 'fields'>>[] = [];
  const joined = new Set<number>();
  let runs = 0;
  const clock = createTimers({ nowMs: monotonicNowMs, onFired: () => {}, onError: (error) => broken.push(String(error)) });
  const account = new DeliveryAccount(createStatistics(), clock.nowMs);
  const factory = await type.prepare({
    group,
    options,
    recorder: createCheckingRecorder(type, options, recorded, violations),
    clock,
    wallNowMs,
    health: { taint: () => {}, socketDrops: () => {} },
    admitTarget: createAdmission(targets),
    workFolder: tmpdir(),
    scenarioFolder,
  });
  const numbers = { next: 0 };
  const run = (graceMs: number): RunningEndpoint => {
    const controller = new AbortController();
    const nowMs = clock.nowMs();
    const index = runs++;
    let abortedMs = Number.NaN;
    let expectations: OpenExpectation | null = null;
    const context: EndpointContext = {
      partition: { stripe: 0, stripes: 1, endpointsMax: 1 },
      endpointIndex: index,
      sessionIndex: 0,
      values: { 'endpoint.index': String(index), 'endpoint.id': `${group}-${index}`, 'group.name': group },
      rng: createRng(index),
      iterations: createIterations(index, numbers),
      dueMs: nowMs,
      stopAtMs: nowMs + 60_000,
      runStartMs: nowMs,
      graceMs,
      signal: controller.signal,
      get leaving() {
        return controller.signal.aborted ? controller.signal.reason : null;
      },
      tags: { group },
      expect: (stream, options) => (expectations = account.expect(ACTIVE_OWNER, expectations, stream, options)),
      fail(cause, example, fields = {}) {
        failures.push(`${cause}: ${example}`);
        errors.push({ cause, example, fields });
      },
      reportGeneratorError: (cause, example) => void broken.push(`${cause}: ${example}`),
      joined: () => void joined.add(index),
      disconnected: () => void joined.delete(index),
    };
    const endpoint = factory.create(context);
    const ended = endpoint.run().then(() => (Number.isNaN(abortedMs) ? null : clock.nowMs() - abortedMs));
    return {
      ended,
      canBeCut: endpoint.cut !== undefined,
      cut: () => endpoint.cut?.(),
      abort(reason) {
        abortedMs = clock.nowMs();
        controller.abort(reason);
        endpoint.leave?.();
      },
    };
  };
  return {
    factory,
    /** The values recorded so far, keyed by METRIC and by METRIC:VALUE for each tag. */
    recorded,
    violations,
    failures,
    /** The failures with their fields. */
    errors,
    broken,
    /** Returns the number of sessions that are currently joined. */
    joined: () => joined.size,
    run,
    async close() {
      await factory.close();
      clock.close();
    },
  };
}

export type EndpointHarness = Awaited<ReturnType<typeof openEndpointHarness>>;
