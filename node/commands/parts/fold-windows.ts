// Folds the windows of a run folder, and decides which of them are of this run: windows do not name theirs. Those of a
// node that the run does not know, and those with load at a time when it had none, wait for a second reading, when the
// rest is known. A sound folder comes to exactly what its coordinator had; whatever is odd is noted for the report.

import { absorb, hasWindow } from '../../report/aggregate.ts';
import { createFlaws, type Flaws } from '../../report/analysis/missing.ts';
import { boundsText, type FoldTerms } from '../../report/fold-premises.ts';
import { gather, hasLoad, isUntimely, type OnWindow, type RunFold, withoutLosers } from '../../report/run-fold.ts';
import { packTimeline } from '../../report/timeline.ts';
import { completeGroups, type DecodedWindow } from '../../report/window-groups.ts';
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

function groupsIn(init: FoldInit, flaws: Flaws, isWanted: (node: string, number: number) => boolean): Iterable<DecodedWindow[]> {
  const onDamage = (bytes: number): void => {
    flaws.damagedBytes = bytes + (init.isCopy ? flaws.damagedBytes : 0);
  };
  const onUnreadable = (): void => {
    flaws.unreadable += 1;
  };
  return completeGroups(readWindowFile(init.path, { ...init, onDamage }), { isWanted, onUnreadable });
}

function taker(fold: RunFold, { terms, onWindow }: FoldInit): (group: readonly DecodedWindow[]) => void {
  const { aggregate } = fold;
  const openSeconds = new Set<number>();
  return (group) => {
    if (group.some(({ node, window }) => hasWindow(aggregate, node, window.number))) {
      aggregate.duplicates += group.length;
      return;
    }
    for (const { node, window } of group) {
      absorb(aggregate, node, window);
      onWindow(node, gather(fold, node, window, terms.possible));
      openSeconds.add(Math.floor(window.startMs / 1000));
    }
    if (openSeconds.size > OPEN_SECONDS_MAX) {
      packTimeline(aggregate.timeline);
      openSeconds.clear();
    }
  };
}

export function foldWindows(fold: RunFold, init: FoldInit): void {
  const { aggregate, flaws, premises } = fold;
  const { members, possible } = init.terms;
  const take = taker(fold, init);
  const isStranger = (node: string): boolean => members.size > 0 && !members.has(node);
  const isDoubtful = ({ node, window }: DecodedWindow): boolean => isStranger(node) || isUntimely(window, possible);
  const isNew = (node: string, number: number): boolean => !init.isCopy || !hasWindow(aggregate, node, number);

  const waiting = new Set<string>();
  // A node that came too late for the roster is a stranger too, but it never has load that counts.
  let hasOtherRun = false;
  for (const group of groupsIn(init, flaws, isNew)) {
    if (group.some(isDoubtful)) for (const { node } of group) waiting.add(node);
    else take(group);
    hasOtherRun ||= group.some(({ node, window }) => isStranger(node) && hasLoad(withoutLosers(aggregate, node, window)));
  }
  if (waiting.size > 0 || flaws.damagedBytes > 0) premises.settledFor = boundsText(init.terms);
  if (waiting.size === 0) return;

  const isWaiting = (node: string, number: number): boolean => waiting.has(node) && isNew(node, number);
  const isSpare = (node: string, number: number): boolean =>
    hasWindow(aggregate, node, number) || number > (members.get(node) || Number.POSITIVE_INFINITY);
  const isForeign = ({ node, window }: DecodedWindow): boolean => (isStranger(node) ? hasOtherRun : isSpare(node, window.number));
  for (const group of groupsIn({ ...init, onProgress: () => {} }, createFlaws(), isWaiting)) {
    if (!group.some(isDoubtful)) continue;
    if (group.some(isForeign)) flaws.foreign += group.length;
    else take(group);
  }
}
