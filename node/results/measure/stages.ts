// Sums the requests of each stage of a load shape. A series belongs to the stage that its tag names (stats/due-stage.ts),
// or else to the stage of its group that contains the middle of its window.

import type { GroupStages } from '../../plan/named-stages.ts';
import type { NamedStage } from '../../plan/scenario-types.ts';
import { DUE_STAGE_TAG } from '../../stats/due-stage.ts';
import { mergeEncoded } from '../../stats/histogram.ts';
import { memoizeKeys } from '../../stats/series.ts';
import type { Tags, Window } from '../../stats/stats-types.ts';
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

interface PlacedStage extends Pick<NamedStage, 'name' | 'fromMs'> {
  /** The position among the stages of all groups. */
  readonly index: number;
}

/** Returns the stage of a series with these tags, if it has one. */
export type StageLookup = (tags: Tags) => PlacedStage | undefined;

export function stagesIn({ t0SwarmMs, groups }: StageSchedule, { startMs, durationMs }: Window): StageLookup {
  const middleMs = startMs + durationMs / 2 - t0SwarmMs;
  const byGroup = new Map<string, { stages: readonly NamedStage[]; firstIndex: number; windowIndex: number }>();
  let firstIndex = 0;
  for (const { group, stages } of groups) {
    const windowIndex = stages.findIndex(({ fromMs, toMs }) => middleMs >= fromMs && middleMs < toMs);
    byGroup.set(group, { stages, firstIndex, windowIndex });
    firstIndex += stages.length;
  }
  return (tags) => {
    const group = byGroup.get(tags.group ?? '');
    if (group === undefined) return undefined;
    const index = Number(tags[DUE_STAGE_TAG] ?? group.windowIndex);
    const stage = group.stages[index];
    return stage && { name: stage.name, fromMs: stage.fromMs, index: group.firstIndex + index };
  };
}

export function addToStages(tallies: StageTallies, rules: RequestRules, stageOf: StageLookup, window: Window): void {
  for (const { metric, tags, data } of window.series) {
    const stage = rules.has(metric) ? stageOf(tags) : undefined;
    if (stage === undefined || stage.index >= STAGES_MAX || data.kind === 'gauge') continue;
    const key = stageKey(stage.fromMs, tags.group ?? '');
    const kinds = tallies.getOrInsertComputed(key, () => new Map<string, RequestTally>());
    for (const rule of rules.get(metric) ?? []) {
      if (rule.rows.isReceived || requestName(rule, tags) === null) continue;
      const tally = kinds.getOrInsertComputed(rule.latency, () => createRequestTally());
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
