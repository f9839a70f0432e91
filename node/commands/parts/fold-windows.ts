// Folds the windows of a run folder, and decides which of them are of this run: windows do not name theirs. Those of a
// node that the run does not know, and those with load at a time when it had none, wait for a second reading, when the
// rest is known. A sound folder comes to exactly what its coordinator had; whatever is odd is noted for the report.

import { type Aggregate, absorb, hasWindow } from '../../report/aggregate.ts';
import { createFlaws, type Flaws, noteTimes } from '../../report/analysis/missing.ts';
import type { Span } from '../../report/analysis/types.ts';
import type { Window } from '../../report/stats-types.ts';
import { packTimeline } from '../../report/timeline.ts';
import { decodeWindow } from '../../report/window-codec.ts';
import { readWindows } from '../../runtime/run-folder.ts';

export interface FoldInit {
  readonly aggregate: Aggregate;
  /** The run's nodes, each with the number of its last window or 0. Empty = not known. */
  readonly members: ReadonlyMap<string, number>;
  /** When there can have been load (swarm time). */
  readonly possible: Span;
  /** Told each window that counts, once, in no promised order, without the groups whose claim lost. */
  readonly onWindow?: (node: string, window: Window) => void;
}

export interface Folded {
  readonly aggregate: Aggregate;
  readonly flaws: Flaws;
  /** When there was load, by the windows (swarm time); null = never. */
  loaded: Span | null;
}

/** Seconds written to before the timeline is packed: a file in another order than that of time would open all of it. */
const OPEN_SECONDS_MAX = 64;

const hasLoad = ({ load }: Window): boolean => load.some(({ active, started }) => active + started > 0);

const isUntimely = (window: Window, { fromMs, toMs }: Span): boolean =>
  hasLoad(window) && (window.startMs + window.durationMs < fromMs || window.startMs > toMs);

function withoutLosers({ init }: Aggregate, node: string, window: Window): Window {
  const losers = window.load.filter(({ claims }) => !claims.every((claim) => init.isWinner(claim, node)));
  if (losers.length === 0) return window;
  const counts = ({ group }: { readonly group?: string }): boolean => losers.every((loser) => loser.group !== group);
  const series = window.series.filter(({ tags }) => counts(tags));
  return { ...window, series, errors: window.errors.filter(counts), load: window.load.filter(counts) };
}

function* decoded(folder: string, flaws: Flaws, isWanted: (node: string) => boolean): Generator<[string, Window]> {
  const onDamage = (bytes: number): void => {
    flaws.damagedBytes = bytes;
  };
  for (const { node, frame } of readWindows(folder, onDamage)) {
    if (!isWanted(node)) continue;
    const window = decodeWindow(frame.payload);
    if (window.ok) yield [node, { ...window.value, number: frame.number }];
    else flaws.unreadable += 1;
  }
}

function taker(folded: Folded, { aggregate, possible, onWindow }: FoldInit): (node: string, window: Window) => void {
  const { flaws } = folded;
  const openSeconds = new Set<number>();
  return (node, window) => {
    if (absorb(aggregate, node, window) === 'duplicate') return;
    onWindow?.(node, withoutLosers(aggregate, node, window));
    const { startMs, durationMs } = window;
    if (openSeconds.add(Math.floor(startMs / 1000)).size > OPEN_SECONDS_MAX) {
      packTimeline(aggregate.timeline);
      openSeconds.clear();
    }
    if (isUntimely(window, possible)) flaws.untimely.set(node, (flaws.untimely.get(node) ?? 0) + 1);
    else if (hasLoad(window)) {
      noteTimes(flaws, aggregate, node, window);
      const { fromMs, toMs } = folded.loaded ?? { fromMs: startMs, toMs: startMs };
      folded.loaded = { fromMs: Math.min(fromMs, startMs), toMs: Math.max(toMs, startMs + durationMs) };
    }
  };
}

export function foldWindows(folder: string, init: FoldInit): Folded {
  const { aggregate, members, possible } = init;
  const flaws = createFlaws();
  const folded: Folded = { aggregate, flaws, loaded: null };
  const take = taker(folded, init);
  const isStranger = (node: string): boolean => members.size > 0 && !members.has(node);
  const isDoubtful = (node: string, window: Window): boolean => isStranger(node) || isUntimely(window, possible);

  const waiting = new Set<string>();
  // A node that came too late for the roster is a stranger too, but it never has load that counts.
  let hasOtherRun = false;
  for (const [node, window] of decoded(folder, flaws, () => true)) {
    if (isDoubtful(node, window)) waiting.add(node);
    else take(node, window);
    hasOtherRun ||= isStranger(node) && hasLoad(withoutLosers(aggregate, node, window));
  }
  if (waiting.size === 0) return folded;

  for (const [node, window] of decoded(folder, createFlaws(), (each) => waiting.has(each))) {
    if (!isDoubtful(node, window)) continue;
    const isSpare = hasWindow(aggregate, node, window.number) || window.number > (members.get(node) || Number.POSITIVE_INFINITY);
    if (isStranger(node) ? hasOtherRun : isSpare) flaws.foreign += 1;
    else take(node, window);
  }
  return folded;
}
