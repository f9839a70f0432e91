// Runs a worker inside the test process, with the real host, timers, registry and endpoint types, but without a child
// process and its IPC channel. Tests send it the messages of runtime/worker/protocol.ts and read its output, with deltas
// summed.

import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { monotonicNowMs, wallNowMs } from '../../../node/adapters/clock.ts';
import { readWholeFile } from '../../../node/adapters/whole-file.ts';
import { makePlan } from '../../../node/plan/plan.ts';
import type { Shard } from '../../../node/plan/plan-types.ts';
import { usedTypeNames, type ValidScenario } from '../../../node/plan/scenario-types.ts';
import {
  type EndpointRegistry,
  loadEndpointTypes,
  loadNamedEndpointTypes,
  loadWorkerTypes,
  typesMentionedIn,
} from '../../../node/runtime/registry/endpoint-registry.ts';
import { WorkerHost } from '../../../node/runtime/worker/host.ts';
import type { FromWorker, ToWorker } from '../../../node/runtime/worker/protocol.ts';
import { parseScenario } from '../../../node/scenario/parse.ts';
import { UNKNOWN_TYPE } from '../../../node/scenario/validate/groups.ts';
import { withoutDueStages } from '../../../node/stats/due-stage.ts';
import { mergeData, seriesKey } from '../../../node/stats/series.ts';
import type { ErrorCount, Series, SeriesData } from '../../../node/stats/stats-types.ts';
import { mergeErrors } from '../../../node/stats/worker-deltas.ts';
import { derivedFilesIn } from '../../../tools/bench/shared/derived-files.ts';
import { until } from '../until.ts';

export type WorkerCondition = (harness: WorkerHarness) => boolean;

export interface WorkerHarness {
  readonly host: WorkerHost;
  readonly scenario: ValidScenario;
  /** Its deltas lack the tags of stages, as they do for every reader but the results by stage. */
  readonly sent: FromWorker[];
  /** The series of all deltas, with those tags. */
  readonly recorded: Series[];
  readonly shards: readonly Shard[];
  /** Waits until the worker has sent a message that satisfies `predicate`, and returns it. */
  readonly waitForMessage: <T extends FromWorker['type']>(
    type: T,
    predicate?: (message: Extract<FromWorker, { type: T }>) => boolean,
  ) => Promise<Extract<FromWorker, { type: T }>>;
  /** Waits until the condition holds. It sees current values, without waiting for the next second's delta. */
  readonly waitUntil: (condition: WorkerCondition) => Promise<void>;
  /** Loads every endpoint shard with T0 = now and waits until all have stopped. */
  readonly runAll: (options?: { fromMs?: number; restartRatePerS?: number }) => Promise<void>;
  /**
   * Runs one group, or all, until the condition holds or its endpoints have ended, and then stops it gracefully. Plan a
   * long stay, so that a slow machine only delays the result.
   */
  readonly runUntil: (condition: WorkerCondition, group?: string) => Promise<void>;
  /** Like `runUntil`, but the load continues until the returned function stops it. */
  readonly startUntil: (condition: WorkerCondition, group?: string) => Promise<() => Promise<void>>;
  readonly load: (shard: Shard, options?: { fromMs?: number; restartRatePerS?: number; t0Ms?: number }) => void;
  readonly grant: (ms: number) => void;
  readonly metric: (name: string, tags?: Record<string, string>) => SeriesData | undefined;
  /** Returns one entry per side, group and cause, however many deltas reported it. */
  readonly errors: () => ErrorCount[];
  readonly counts: () => { started: number; finished: number; failed: number };
  readonly nowMs: () => number;
  readonly workFolder: string;
  readonly close: () => Promise<void>;
}

export interface WorkerHarnessInit {
  readonly scenario: string;
  readonly targets: readonly string[];
  readonly scenarioFolder?: string;
  readonly variables?: Record<string, string>;
  readonly nowMs?: () => number;
  readonly wallMs?: () => number;
  readonly needsWarmUp?: boolean;
}

export async function startWorkerHarness({
  scenario,
  targets,
  scenarioFolder = tmpdir(),
  variables = {},
  nowMs = monotonicNowMs,
  wallMs = wallNowMs,
  needsWarmUp = false,
}: WorkerHarnessInit): Promise<WorkerHarness> {
  const files = {
    read: (path: string) => readWholeFile(join(scenarioFolder, path), path, Number.POSITIVE_INFINITY),
    fileExists: () => true,
    commandExists: () => true,
  };
  const parseWith = (types: EndpointRegistry) =>
    parseScenario(scenario, 'lab.yaml', {
      variables,
      endpointTypes: [...types.values()],
      files,
      derived: derivedFilesIn(scenarioFolder),
    });
  // Loading every type takes seconds of the first test's time limit, but a plug-in can use a type that the text lacks.
  const attempt = parseWith(await loadNamedEndpointTypes(typesMentionedIn(scenario)));
  const lacksType = !attempt.ok && attempt.problems.some(({ code }) => code === UNKNOWN_TYPE);
  const parsed = lacksType ? parseWith(await loadEndpointTypes()) : attempt;
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems, null, 1));
  const { shards } = makePlan(parsed.value);
  const sent: FromWorker[] = [];
  const recorded: Series[] = [];
  const listeners = new Set<() => void>();
  const workFolder = mkdtempSync(join(tmpdir(), 'quilt-lab-'));
  const host = new WorkerHost({
    wallNowMs: wallMs,
    nowMs,
    send(message) {
      const copy = structuredClone(message);
      if (copy.type === 'delta') recorded.push(...copy.series);
      sent.push(copy.type === 'delta' ? withoutDueStages(copy) : copy);
      for (const listener of listeners) listener();
    },
    loadTypes: loadWorkerTypes,
    onExit: () => {},
  });
  const waitForMessage: WorkerHarness['waitForMessage'] = (type, predicate = () => true) =>
    new Promise((resolve) => {
      const check = (): void => {
        const found = sent.find((message) => message.type === type && predicate(message as never));
        if (found === undefined) return;
        listeners.delete(check);
        resolve(found as never);
      };
      listeners.add(check);
      check();
    });
  const send = (message: ToWorker): void => host.handle(structuredClone(message));
  const grant = (ms: number): void => send({ type: 'grant', untilMs: nowMs() + ms });
  const load: WorkerHarness['load'] = (shard, { fromMs = 0, restartRatePerS = 1000, t0Ms = nowMs() - fromMs } = {}) =>
    send({ type: 'load', id: `${shard.id}.1`, shard, t0Ms, fromMs, restartRatePerS, scales: [] });
  const deltas = () => sent.filter((message) => message.type === 'delta');
  const endpointShards = shards.filter(({ kind }) => kind === 'endpoints');
  const runShards = async (own: readonly Shard[], options?: Parameters<typeof load>[1]): Promise<void> => {
    grant(60_000);
    for (const shard of own) load(shard, options);
    await Promise.all(own.map(({ id }) => waitForMessage('stopped', ({ ids }) => ids.includes(`${id}.1`))));
  };
  const waitUntil: WorkerHarness['waitUntil'] = (condition) =>
    until('the condition holds', () => {
      send({ type: 'flush' });
      return condition(harness);
    }).catch((cause) => {
      throw new Error(`${cause.message}; the worker reported ${JSON.stringify({ ...harness.counts(), errors: harness.errors() })}`, {
        cause,
      });
    });
  const groupOf = ({ groupIndex }: Shard) => parsed.value.groups[groupIndex]!;
  const startUntil: WorkerHarness['startUntil'] = async (condition, group) => {
    const own = endpointShards.filter((shard) => group === undefined || groupOf(shard).name === group);
    let hasEnded = false;
    const ended = runShards(own).then(() => {
      hasEnded = true;
    });
    await waitUntil(() => hasEnded || condition(harness));
    return () => {
      if (hasEnded) return ended;
      for (const shard of own) send({ type: 'stop', ids: [`${shard.id}.1`], graceMs: groupOf(shard).gracefulStopMs, reason: 'drain' });
      return ended;
    };
  };

  send({
    type: 'setup',
    needsWarmUp,
    scenarioText: scenario,
    scenarioFile: 'lab.yaml',
    scenarioFolder,
    variables,
    targets,
    workFolder,
    workerIndex: 0,
    types: usedTypeNames(parsed.value),
  });
  await Promise.race([waitForMessage('ready'), waitForMessage('setup-failed').then(({ message }) => Promise.reject(new Error(message)))]);
  const harness: WorkerHarness = {
    host,
    scenario: parsed.value,
    sent,
    recorded,
    shards,
    waitForMessage,
    load,
    grant,
    workFolder,
    nowMs,
    runAll: (options) => runShards(endpointShards, options),
    waitUntil,
    startUntil,
    runUntil: (condition, group) => startUntil(condition, group).then((stop) => stop()),
    metric: (name, tags = {}) =>
      sumOf(
        deltas().flatMap(({ series }) => series),
        name,
        tags,
      ),
    errors: () => mergeErrors(deltas().flatMap(({ errors }) => errors)),
    counts: () =>
      deltas()
        .flatMap((delta) => delta.load)
        .reduce(
          (sum, { started, finished, failed }) => ({
            started: sum.started + started,
            finished: sum.finished + finished,
            failed: sum.failed + failed,
          }),
          { started: 0, finished: 0, failed: 0 },
        ),
    close: () => host.close(),
  };
  return harness;
}

/** Merges all series of a metric that have the given tags. */
function sumOf(all: readonly Series[], name: string, tags: Record<string, string>): SeriesData | undefined {
  const matching = all.filter(
    ({ metric, tags: own }) => metric === name && Object.entries(tags).every(([tag, value]) => own[tag] === value),
  );
  return matching
    .map(({ data }) => data)
    .reduce<SeriesData | undefined>((sum, data) => (sum === undefined ? data : (mergeData(sum, data) ?? sum)), undefined);
}

export const hasJoined =
  (endpoints: number): WorkerCondition =>
  ({ metric }) =>
    trendOf(metric('ep_join_duration')).count >= endpoints;
export const hasErrors =
  (total: number): WorkerCondition =>
  ({ errors }) =>
    errors().reduce((sum, { count }) => sum + count, 0) >= total;

export const labelsOf = (series: readonly Series[]): string[] => series.map(({ metric, tags }) => seriesKey(metric, tags));
export const counterOf = (data: SeriesData | undefined): number => (data?.kind === 'counter' ? data.sum : 0);
export const trendOf = (data: SeriesData | undefined) => (data?.kind === 'trend' ? data : { count: 0, min: 0, max: 0, sum: 0 });
export const rateOf = (data: SeriesData | undefined) => (data?.kind === 'rate' ? data : { pass: 0, total: 0 });
