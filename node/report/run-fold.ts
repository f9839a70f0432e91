// Holds everything that a report derives from the windows of a run: the aggregate and the data collected alongside it.
// `report` builds it from stored windows, and the coordinator of a large run builds it as windows arrive. Except for
// the aggregate's rules it is plain data, so that it can be saved as a checkpoint: it has no functions, no classes, and
// no Uint8Array that is modified in place.

import { type Aggregate, hasWon } from './aggregate.ts';
import { addDetails, createDetails, type Details } from './analysis/details.ts';
import { createFlaws, type Flaws, noteTimes } from './analysis/missing.ts';
import type { Span } from './analysis/types.ts';
import { createPremises, noteLoadTimes, noteRules, type Premises } from './fold-premises.ts';
import type { Window } from './stats-types.ts';

export type OnWindow = (node: string, window: Window) => void;

/** Receives each counted window once, in no guaranteed order, without the groups whose claim lost. */
export interface Watcher<State = unknown> {
  readonly name: string;
  watch(state?: State): { readonly state: State; readonly onWindow: OnWindow };
}

export interface RunFold {
  readonly aggregate: Aggregate;
  readonly premises: Premises;
  readonly flaws: Flaws;
  readonly details: Details;
  /** The state of each watcher, by name. */
  watched: ReadonlyMap<string, unknown>;
  /** The time span with load according to the windows (swarm time), or null if there was no load. */
  loaded: Span | null;
  windows: number;
  /** How many of the windows were restored from a checkpoint. */
  readonly windowsResumed: number;
}

export type KeptFold = Omit<RunFold, 'aggregate'> & { readonly aggregate: Omit<Aggregate, 'init' | 'requests'> };

export const ANY_TIME: Span = { fromMs: Number.NEGATIVE_INFINITY, toMs: Number.POSITIVE_INFINITY };

export const createRunFold = (aggregate: Aggregate): RunFold => ({
  aggregate,
  premises: createPremises(),
  flaws: createFlaws(),
  details: createDetails(),
  watched: new Map(),
  loaded: null,
  windows: 0,
  windowsResumed: 0,
});

export function keptOf(fold: RunFold): KeptFold {
  const { init: _rules, requests: _ofBoards, ...aggregate } = fold.aggregate;
  return { ...fold, aggregate };
}

/**
 * Each watcher resumes from its saved state, if there is one. The states of other watchers are dropped, because they
 * would become stale.
 */
export function startWatchers(fold: RunFold, watchers: readonly Watcher[]): OnWindow {
  const started = watchers.map((watcher) => ({ name: watcher.name, ...watcher.watch(fold.watched.get(watcher.name)) }));
  fold.watched = new Map(started.map(({ name, state }) => [name, state]));
  return (node, window) => {
    for (const { onWindow } of started) onWindow(node, window);
  };
}

export const hasLoad = ({ load }: Window): boolean => load.some(({ active, started }) => active + started > 0);

export const isUntimely = (window: Window, { fromMs, toMs }: Span): boolean =>
  hasLoad(window) && (window.startMs + window.durationMs < fromMs || window.startMs > toMs);

export function withoutLosers(aggregate: Aggregate, node: string, window: Window): Window {
  const losers = window.load.filter((load) => !hasWon(aggregate, node, load));
  if (losers.length === 0) return window;
  const counts = ({ group }: { readonly group?: string }): boolean => losers.every((loser) => loser.group !== group);
  const series = window.series.filter(({ tags }) => counts(tags));
  return { ...window, series, errors: window.errors.filter(counts), load: window.load.filter(counts) };
}

/**
 * Collects the additional data from the window that was just added to the aggregate. Returns the part of the window
 * that watchers receive.
 */
export function gather(fold: RunFold, node: string, window: Window, possible: Span): Window {
  const { aggregate, flaws, premises } = fold;
  const { startMs, durationMs } = window;
  fold.windows += 1;
  noteRules(premises, aggregate.init, node, window);
  if (isUntimely(window, possible)) flaws.untimely.set(node, (flaws.untimely.get(node) ?? 0) + 1);
  else if (hasLoad(window)) {
    noteTimes(flaws, aggregate, node, window);
    noteLoadTimes(premises, window);
    const { fromMs, toMs } = fold.loaded ?? { fromMs: startMs, toMs: startMs };
    fold.loaded = { fromMs: Math.min(fromMs, startMs), toMs: Math.max(toMs, startMs + durationMs) };
  }
  const counted = withoutLosers(aggregate, node, window);
  addDetails(fold.details, node, counted);
  return counted;
}
