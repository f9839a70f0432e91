// The state of one scenario group in a worker: its prepared endpoint factory, its tagged statistics, and its session
// counts. All claims of the group in this worker share it, so that pools and compiled templates exist only once. A
// group with `impairment` is prepared once per network, so that its measurements carry that tag.

import type { EndpointFactory, EndpointType, GroupContext } from '../../api/endpoint.ts';
import type { RunValues } from '../../api/value-source.ts';
import type { ReportError } from '../../base/error-fields.ts';
import type { Redactor } from '../../base/redactor.ts';
import { endpointRanker } from '../../plan/client-fault.ts';
import { tableSharesOf } from '../../plan/data-rows.ts';
import { type Impairment, type ImpairmentMixPart, NETWORK_TAG, withUnimpairedRemainder } from '../../plan/impairment.ts';
import type { ValidGroup } from '../../plan/scenario-types.ts';
import type { ClientFactory } from '../../protocols/clients/types.ts';
import { metricsOfBehavior } from '../../scenario/validate/groups.ts';
import { DeliveryAccount } from '../../stats/delivery-account.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { ITERATIONS_LEFT } from '../../stats/metrics/journey-metrics.ts';
import type { Statistics } from '../../stats/stats.ts';
import type { Recorder, Tags } from '../../stats/stats-types.ts';
import { AttemptCounters } from './attempt-counters.ts';
import { BackendCounters } from './backend-counters.ts';
import { type GroupClient, prepareWithClients } from './client-factories.ts';
import type { GroupSampler } from './examples/group-sampler.ts';
import { FailingRows } from './failing-rows.ts';
import { GroupIterations } from './iterations.ts';
import { WorkCounters } from './progress/work-counters.ts';
import { createSessionCounters, type SessionCounters } from './session-counters.ts';

export interface LevelCounts {
  active: number;
  /** Peak concurrency since the last delta. */
  activePeak: number;
}

export interface GroupCounts extends LevelCounts {
  started: number;
  finished: number;
  failed: number;
}

/** The endpoints of a group that have the same network conditions. Usually that is all of them. */
export interface GroupPart {
  readonly share: number;
  readonly impairment: Impairment;
  readonly tags: Tags;
  readonly factory: EndpointFactory;
  /** The factories of the group's clients, by name. `factory` flushes and closes them. */
  readonly clients: ReadonlyMap<string, ClientFactory>;
  readonly recorder: Recorder;
  readonly account: DeliveryAccount;
  readonly joinDuration: ReturnType<Recorder['trend']>;
  readonly startLateness: ReturnType<Recorder['trend']>;
}

export interface WorkerGroup {
  readonly name: string;
  readonly gracefulStopMs: number;
  readonly parts: readonly GroupPart[];
  readonly partOf: (endpointIndex: number) => GroupPart;
  readonly load: GroupCounts;
  /** Counts across all groups of the worker. */
  readonly workerLevels: LevelCounts;
  readonly sessions: SessionCounters;
  readonly attempts: AttemptCounters;
  readonly backends: BackendCounters;
  /** Absent if the group keeps no examples. */
  readonly sampler?: GroupSampler | undefined;
  readonly iterations: GroupIterations;
  readonly workCounters: WorkCounters;
  /** Null unless each endpoint keeps one data row. */
  readonly failingRows: FailingRows | null;
  /** Whether a handover waits for sessions even before one has been seen to end by itself. */
  readonly mayEndItself: boolean;
  /** True if each session takes a new data row, because its type has no iterations of its own. */
  readonly takesRowPerSession: boolean;
  /** True if the HTTP and WebSocket connections of its endpoints use their impaired links. */
  readonly hasTcpLinks: boolean;
  readonly redactor: Redactor;
  /** Template names of the secret values that differ between sessions. */
  readonly secretNames: ReadonlySet<string>;
  /** Those of them whose ordinary values are not secret. */
  readonly ambiguousNames: ReadonlySet<string>;
  readonly reportTargetError: ReportError;
  readonly reportGeneratorError: (cause: string, example: string) => void;
}

export interface GroupInit extends Pick<WorkerGroup, 'redactor' | 'secretNames' | 'ambiguousNames' | 'sampler'> {
  readonly group: ValidGroup;
  readonly type: EndpointType<unknown>;
  readonly clients: readonly GroupClient[];
  readonly seed: number;
  readonly runValues: RunValues;
  readonly statistics: Statistics;
  readonly workerLevels: LevelCounts;
  /** What the endpoint type receives, apart from its recorder. */
  readonly context: Omit<GroupContext<unknown>, 'recorder'> & { readonly countEndpoints: () => number };
  /** Called for every error that is attributed to the generator. */
  readonly onGeneratorError: (cause: string) => void;
  readonly onCloseError: (error: unknown) => void;
}

/** Rejects if the type cannot be prepared, in which case the group cannot run on this worker. */
export async function prepareGroup(init: GroupInit): Promise<WorkerGroup> {
  const { group, type, statistics, clients, context } = init;
  statistics.declare(metricsOfBehavior({ kind: type, options: group.behavior, clients }));
  const parts: GroupPart[] = [];
  try {
    for (const part of group.impairment === undefined ? [null] : withUnimpairedRemainder(group.impairment))
      parts.push(await preparePart(init, part));
  } catch (error) {
    await closeParts(parts);
    throw error;
  }
  const rankOf = endpointRanker('mix', init.seed, group.index);
  const recorder = statistics.tagged(tagsOf(group));
  const work = { iterates: type.iterationPlan !== undefined, ...type.iterationPlan?.(group.behavior) };
  const unstartedGauge = work.total === undefined ? null : recorder.gauge(ITERATIONS_LEFT);
  const iterations = new GroupIterations({
    options: group,
    work,
    run: init.runValues,
    countEndpoints: context.countEndpoints,
    unstartedGauge,
  });
  return {
    name: group.name,
    gracefulStopMs: group.gracefulStopMs,
    parts,
    partOf(endpointIndex) {
      let rank = rankOf(endpointIndex);
      for (const part of parts) {
        rank -= part.share;
        if (rank < 0) return part;
      }
      return parts.at(-1) as GroupPart;
    },
    load: { active: 0, activePeak: 0, started: 0, finished: 0, failed: 0 },
    iterations,
    hasTcpLinks: group.clientFaults.includes('tcp-impairment'),
    takesRowPerSession: iterations.takesRows && type.iterates !== true,
    workerLevels: init.workerLevels,
    redactor: init.redactor,
    secretNames: init.secretNames,
    ambiguousNames: init.ambiguousNames,
    sessions: createSessionCounters(group.name, recorder),
    attempts: new AttemptCounters(group.name, init.redactor, group.data?.rows.length),
    backends: new BackendCounters(group.name, init.redactor, context.settings?.backendHeader),
    sampler: init.sampler,
    workCounters: new WorkCounters(recorder, work.iterates),
    failingRows: tableSharesOf(group).some(({ data }) => data.perIteration === undefined) ? new FailingRows(recorder) : null,
    mayEndItself: type.mayEndItself === true || group.dataRowCount !== undefined,
    reportTargetError: (cause, example, fields) => statistics.error('target', group.name, cause, example, fields),
    reportGeneratorError(cause, example) {
      statistics.error('generator', group.name, cause, example);
      init.onGeneratorError(cause);
    },
  };
}

export const closeParts = (parts: readonly GroupPart[]): Promise<unknown> => Promise.all(parts.map(({ factory }) => factory.close()));

/** Offers an exception that nothing caught to the groups. Returns true if one has counted it as an error of the user's code. */
export const claimError = (groups: readonly Pick<WorkerGroup, 'parts' | 'reportGeneratorError'>[], error: unknown): boolean =>
  groups.some(({ parts, reportGeneratorError }) => parts[0]?.factory.claimError?.(error, reportGeneratorError));

const tagsOf = (group: ValidGroup): Tags => ({ ...group.tags, group: group.name });

async function preparePart(init: GroupInit, part: ImpairmentMixPart | null): Promise<GroupPart> {
  const { group, type, statistics, context } = init;
  const tags: Tags = { ...tagsOf(group), ...(part && { [NETWORK_TAG]: part.name }) };
  // Gauges stay tagged by the whole group, because its peak cannot be derived from the peaks of its parts.
  const recorder: Recorder = { ...statistics.tagged(tags), gauge: statistics.tagged(tagsOf(group)).gauge };
  return {
    share: part?.share ?? 1,
    impairment: part ?? { up: null, down: null },
    tags,
    ...(await prepareWithClients(type, { ...context, recorder }, init.clients, init.onCloseError)),
    recorder,
    account: new DeliveryAccount(recorder, () => context.clock.nowMs(), group.streams),
    joinDuration: recorder.trend(METRIC.joinDuration),
    startLateness: recorder.trend(METRIC.startLateness),
  };
}
