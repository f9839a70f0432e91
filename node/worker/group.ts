// A group of the scenario in one worker: its prepared endpoint factory, its tagged statistics, and the counts of its
// lives. Shared by all claims of the group that this worker runs, so that pools and compiled templates exist once.

import { metricsOfBehavior } from '../../scenarios/check-groups.ts';
import type { Clock } from '../base/clock.ts';
import type { Admission, EndpointFactory, EndpointType, GeneratorNotes } from '../endpoints/endpoint.ts';
import type { ValidGroup } from '../plan/scenario-types.ts';
import { METRIC } from '../report/builtin-metrics.ts';
import type { Statistics } from '../report/stats.ts';
import type { Recorder, Tags } from '../report/stats-types.ts';

export interface LevelCounts {
  active: number;
  /** Most at one time since the last delta. */
  activePeak: number;
}

export interface GroupCounts extends LevelCounts {
  started: number;
  finished: number;
  failed: number;
}

export interface WorkerGroup {
  readonly name: string;
  readonly tags: Tags;
  readonly gracefulStopMs: number;
  readonly factory: EndpointFactory;
  readonly load: GroupCounts;
  /** Of all groups of the worker together. */
  readonly all: LevelCounts;
  readonly joinDuration: ReturnType<Recorder['trend']>;
  readonly startLateness: ReturnType<Recorder['trend']>;
  readonly targetFault: (cause: string, example: string) => void;
  readonly generatorFault: (cause: string, example: string) => void;
}

export interface GroupInit {
  readonly group: ValidGroup;
  readonly type: EndpointType<unknown>;
  readonly statistics: Statistics;
  readonly clock: Clock;
  readonly wallNowMs: () => number;
  readonly health: GeneratorNotes;
  readonly all: LevelCounts;
  readonly admitTarget: Admission;
  readonly workFolder: string;
  readonly scenarioFolder: string;
  /** Told of every fault that is the generator's. */
  readonly onGeneratorFault: (cause: string) => void;
}

/** Rejects when the type cannot be prepared: then the group cannot run here at all. */
export async function prepareGroup(init: GroupInit): Promise<WorkerGroup> {
  const { group, type, statistics, clock, health, admitTarget, workFolder, scenarioFolder } = init;
  const tags: Tags = { ...group.tags, group: group.name };
  statistics.declare(metricsOfBehavior({ kind: type, options: group.behavior }));
  const recorder = statistics.tagged(tags);
  const factory = await type.prepare({
    group: group.name,
    options: group.behavior,
    recorder,
    clock,
    wallNowMs: init.wallNowMs,
    admitTarget,
    health,
    workFolder,
    scenarioFolder,
  });
  return {
    name: group.name,
    tags,
    gracefulStopMs: group.gracefulStopMs,
    factory,
    load: { active: 0, activePeak: 0, started: 0, finished: 0, failed: 0 },
    all: init.all,
    joinDuration: recorder.trend(METRIC.joinDuration),
    startLateness: recorder.trend(METRIC.startLateness),
    targetFault: (cause, example) => statistics.error('target', group.name, cause, example),
    generatorFault(cause, example) {
      statistics.error('generator', group.name, cause, example);
      init.onGeneratorFault(cause);
    },
  };
}
