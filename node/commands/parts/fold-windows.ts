// Folds the windows of a run folder, and decides which of them are of this run: windows do not name theirs. Those of a
// node that the run does not know, and those with load at a time when it had none, wait for a second reading, when the
// rest is known. A sound folder comes to exactly what its coordinator had; whatever is odd is noted for the report.

import { absorb, hasWindow } from '../../report/aggregate.ts';
import { createFlaws, type Flaws } from '../../report/analysis/missing.ts';
import { boundsText, type FoldTerms } from '../../report/fold-premises.ts';
import { gather, hasLoad, isUntimely, type OnWindow, type RunFold, withoutLosers } from '../../report/run-fold.ts';
import type { Window } from '../../report/stats-types.ts';
import { packTimeline } from '../../report/timeline.ts';
import { decodeWindow } from '../../report/window-codec.ts';
import { type ReadOptions, readWindowFile } from '../../runtime/window-file.ts';

export interface FoldInit extends Omit<ReadOptions, 'onDamage'> {
  readonly path: string;
  readonly terms: FoldTerms;
  readonly onWindow: OnWindow;
  /** Most of its windows are folded already, and are no repeats. */
  readonly isCopy?: boolean;
}

/** Seconds written to before the timeline is packed: a file in another order than that of time would open all of it. */
const OPEN_SECONDS_MAX = 64;

function* decoded(init: FoldInit, flaws: Flaws, isWanted: (node: string, number: number) => boolean): Generator<[string, Window]> {
  const onDamage = (bytes: number): void => {
    flaws.damagedBytes = bytes + (init.isCopy ? flaws.damagedBytes : 0);
  };
  for (const { node, frame } of readWindowFile(init.path, { ...init, onDamage })) {
    if (!isWanted(node, frame.number)) continue;
    const window = decodeWindow(frame.payload);
    if (window.ok) yield [node, { ...window.value, number: frame.number }];
    else flaws.unreadable += 1;
  }
}

function taker(fold: RunFold, { terms, onWindow }: FoldInit): OnWindow {
  const openSeconds = new Set<number>();
  return (node, window) => {
    if (absorb(fold.aggregate, node, window) === 'duplicate') return;
    onWindow(node, gather(fold, node, window, terms.possible));
    if (openSeconds.add(Math.floor(window.startMs / 1000)).size > OPEN_SECONDS_MAX) {
      packTimeline(fold.aggregate.timeline);
      openSeconds.clear();
    }
  };
}

export function foldWindows(fold: RunFold, init: FoldInit): void {
  const { aggregate, flaws, premises } = fold;
  const { members, possible } = init.terms;
  const take = taker(fold, init);
  const isStranger = (node: string): boolean => members.size > 0 && !members.has(node);
  const isDoubtful = (node: string, window: Window): boolean => isStranger(node) || isUntimely(window, possible);
  const isNew = (node: string, number: number): boolean => !init.isCopy || !hasWindow(aggregate, node, number);

  const waiting = new Set<string>();
  // A node that came too late for the roster is a stranger too, but it never has load that counts.
  let hasOtherRun = false;
  for (const [node, window] of decoded(init, flaws, isNew)) {
    if (isDoubtful(node, window)) waiting.add(node);
    else take(node, window);
    hasOtherRun ||= isStranger(node) && hasLoad(withoutLosers(aggregate, node, window));
  }
  if (waiting.size > 0 || flaws.damagedBytes > 0) premises.settledFor = boundsText(init.terms);
  if (waiting.size === 0) return;

  const isWaiting = (node: string, number: number): boolean => waiting.has(node) && isNew(node, number);
  for (const [node, window] of decoded({ ...init, onProgress: () => {} }, createFlaws(), isWaiting)) {
    if (!isDoubtful(node, window)) continue;
    const isSpare = hasWindow(aggregate, node, window.number) || window.number > (members.get(node) || Number.POSITIVE_INFINITY);
    if (isStranger(node) ? hasOtherRun : isSpare) flaws.foreign += 1;
    else take(node, window);
  }
}
