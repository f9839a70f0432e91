// Sums the requests of each stage of a load shape. A window belongs to the stage of its group that contains its middle,
// so workers need no tag, and a long run is as accurate as a short one.

import type { GroupStages } from '../../plan/named-stages.ts';
import type { NamedStage } from '../../plan/scenario-types.ts';
import { mergeEncoded } from '../../stats/histogram.ts';
import { memoizeKeys } from '../../stats/series.ts';
import type { Window } from '../../stats/stats-types.ts';
import { addSums, createRequestTally, type RequestRules, type RequestTally, requestName } from './request-tally.ts';

/** Each takes up to 50 kB for each kind of request. The stages of a run count in the order of their groups. */
export const STAGES_MAX = 200;

export interface StageSchedule {
  readonly t0SwarmMs: number;
  readonly groups: readonly GroupStages[];
}

/** By `stageKey`, and then by the latency metric of each kind of request. */
export type StageTallies = Map<string, Map<string, RequestTally>>;

export const stageKey = memoizeKeys((fromMs: number, group) => `${fromMs}\u001f${group}`);

export interface CurrentStage extends Pick<NamedStage, 'name' | 'fromMs'> {
  /** The position among the stages of all groups. */
  readonly index: number;
}

/** Returns the stage of each group during a window. */
export function stagesDuring({ t0SwarmMs, groups }: StageSchedule, { startMs, durationMs }: Window): Map<string, CurrentStage> {
  const atMs = startMs + durationMs / 2 - t0SwarmMs;
  const current = new Map<string, CurrentStage>();
  let firstIndex = 0;
  for (const { group, stages } of groups) {
    const index = stages.findIndex(({ fromMs, toMs }) => atMs >= fromMs && atMs < toMs);
    if (index >= 0) current.set(group, { name: stages[index]!.name, fromMs: stages[index]!.fromMs, index: firstIndex + index });
    firstIndex += stages.length;
  }
  return current;
}

export function addToStages(tallies: StageTallies, rules: RequestRules, current: ReadonlyMap<string, CurrentStage>, window: Window): void {
  for (const { metric, tags, data } of window.series) {
    const stage = rules.has(metric) ? current.get(tags.group ?? '') : undefined;
    if (stage === undefined || stage.index >= STAGES_MAX || data.kind === 'gauge') continue;
    const key = stageKey(stage.fromMs, tags.group ?? '');
    const kinds = tallies.get(key) ?? new Map<string, RequestTally>();
    tallies.set(key, kinds);
    for (const rule of rules.get(metric) ?? []) {
      if (rule.rows.isReceived || requestName(rule, tags) === null) continue;
      const tally = kinds.get(rule.latency) ?? createRequestTally();
      kinds.set(rule.latency, tally);
      if (data.kind !== 'trend') addSums(tally, rule.part, data);
      else if (rule.part === 'latency') mergeEncoded(tally.latency, data.histogram, data);
    }
  }
}

/** Returns when the stages with this name began, and for how long they have run by `elapsedMs`. Overlapping time counts once. */
export function stageTime(groups: readonly GroupStages[], name: string, elapsedMs: number): { fromMs: number; durationMs: number } {
  const periods = groups.flatMap(({ stages }) => stages.filter((stage) => stage.name === name));
  let [durationMs, coveredToMs] = [0, 0];
  for (const { fromMs, toMs } of periods.sort((left, right) => left.fromMs - right.fromMs)) {
    durationMs += Math.max(0, Math.min(toMs, elapsedMs) - Math.max(fromMs, coveredToMs));
    coveredToMs = Math.max(coveredToMs, toMs);
  }
  return { fromMs: periods[0]?.fromMs ?? 0, durationMs };
}
