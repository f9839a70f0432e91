// Holds everything that a report derives from the windows of a run: the aggregate and the data collected alongside it.
// `report` builds it from stored windows, and the coordinator of a large run builds it as windows arrive. Except for
// the aggregate's rules it is plain data, so that it can be saved as a checkpoint: it has no functions, no classes, and
// no Uint8Array that is modified in place.

import type { Window } from '../../../stats/stats-types.ts';
import { type Aggregate, type AggregateInit, withoutLosingClaims } from '../../measure/aggregate.ts';
import type { AnalysisPeriod } from '../../schemas/analysis-types.ts';
import { type AggregatePreconditions, createPreconditions, recordLoadTimes, recordRules } from './aggregate-preconditions.ts';
import { addWindowDetails, createWindowDetails, type WindowDetails } from './details.ts';
import { createDataProblems, type DataProblems, recordWindowTimes } from './missing.ts';

export type OnWindow = (node: string, window: Window) => void;

/** Receives each counted window once, in no guaranteed order, without the groups whose claim lost. */
export interface WindowWatcher<State = unknown> {
  readonly name: string;
  watch(state?: State, rules?: AggregateInit): { readonly state: State; readonly onWindow: OnWindow };
}

export interface RunAggregation {
  readonly aggregate: Aggregate;
  readonly premises: AggregatePreconditions;
  readonly flaws: DataProblems;
  readonly details: WindowDetails;
  /** The state of each watcher, by name. */
  watched: ReadonlyMap<string, unknown>;
  /** The time span with load according to the windows (swarm time), or null if there was no load. */
  loaded: AnalysisPeriod | null;
  windows: number;
  /** How many of the windows were restored from a checkpoint. */
  readonly windowsResumed: number;
}

export type StoredRunAggregation = Omit<RunAggregation, 'aggregate'> & { readonly aggregate: Omit<Aggregate, 'init' | 'requests'> };

export const ANY_TIME: AnalysisPeriod = { fromMs: Number.NEGATIVE_INFINITY, toMs: Number.POSITIVE_INFINITY };

export const createRunAggregation = (aggregate: Aggregate): RunAggregation => ({
  aggregate,
  premises: createPreconditions(),
  flaws: createDataProblems(),
  details: createWindowDetails(),
  watched: new Map(),
  loaded: null,
  windows: 0,
  windowsResumed: 0,
});

export function toStoredAggregation(aggregation: RunAggregation): StoredRunAggregation {
  const { init: _rules, requests: _dashboardRequests, ...aggregate } = aggregation.aggregate;
  return { ...aggregation, aggregate };
}

/**
 * Each watcher resumes from its saved state, if there is one. The states of other watchers are dropped, because they
 * would become stale.
 */
export function startWatchers(aggregation: RunAggregation, watchers: readonly WindowWatcher[]): OnWindow {
  const started = watchers.map((watcher) => ({
    name: watcher.name,
    ...watcher.watch(aggregation.watched.get(watcher.name), aggregation.aggregate.init),
  }));
  aggregation.watched = new Map(started.map(({ name, state }) => [name, state]));
  return (node, window) => {
    for (const { onWindow } of started) onWindow(node, window);
  };
}

export const hasLoad = ({ load }: Window): boolean => load.some(({ active, started }) => active + started > 0);

export const isOutsideRunTime = (window: Window, { fromMs, toMs }: AnalysisPeriod): boolean =>
  hasLoad(window) && (window.startMs + window.durationMs < fromMs || window.startMs > toMs);

/**
 * Collects the additional data from the window that was just added to the aggregate. Returns the part of the window
 * that watchers receive.
 */
export function collectWindowData(aggregation: RunAggregation, node: string, window: Window, loadPeriod: AnalysisPeriod): Window {
  const { aggregate, flaws, premises } = aggregation;
  const { startMs, durationMs } = window;
  aggregation.windows += 1;
  recordRules(premises, aggregate.init, node, window);
  if (isOutsideRunTime(window, loadPeriod)) flaws.untimely.set(node, (flaws.untimely.get(node) ?? 0) + 1);
  else if (hasLoad(window)) {
    recordWindowTimes(flaws, aggregate, node, window);
    recordLoadTimes(premises, window);
    const { fromMs, toMs } = aggregation.loaded ?? { fromMs: startMs, toMs: startMs };
    aggregation.loaded = { fromMs: Math.min(fromMs, startMs), toMs: Math.max(toMs, startMs + durationMs) };
  }
  const counted = withoutLosingClaims(aggregate, node, window);
  addWindowDetails(aggregation.details, node, counted, aggregate.timeline.stepS);
  return counted;
}
