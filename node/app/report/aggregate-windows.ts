// Aggregates a file of windows, and decides which of them belong to this run, because windows carry no run ID. Windows
// from unknown nodes, or with load at a time when the run had none, are deferred to a second pass. An intact folder
// yields exactly the coordinator's result, and anomalies are recorded for the report.

import { completeGroups, type DecodedWindow } from '../../core/delivery/window-groups.ts';
import { type AggregationFacts, limitsText } from '../../results/explain/analysis/aggregate-preconditions.ts';
import { createDataProblems, type DataProblems } from '../../results/explain/analysis/missing.ts';
import {
  collectWindowData,
  hasLoad,
  isOutsideRunTime,
  type OnWindow,
  type RunAggregation,
} from '../../results/explain/analysis/run-aggregation.ts';
import { addWindowToAggregate, hasWindow, withoutLosingClaims } from '../../results/measure/aggregate.ts';
import { compactTimeline } from '../../results/measure/timeline.ts';
import { type ReadOptions, readWindowFile } from '../../runtime/statistics/window-file.ts';

export interface AggregateWindowsOptions extends Omit<ReadOptions, 'onDamage'> {
  readonly path: string;
  readonly facts: AggregationFacts;
  readonly onWindow: OnWindow;
  /** Most windows in this file are already aggregated, and do not count as duplicates. */
  readonly isCopy?: boolean;
}

/**
 * Maximum number of open seconds before the timeline is compressed. A file that is not in time order would otherwise
 * decompress all of it.
 */
const OPEN_SECONDS_MAX = 64;

function readGroups(
  init: AggregateWindowsOptions,
  flaws: DataProblems,
  isWanted: (node: string, number: number) => boolean,
): Iterable<DecodedWindow[]> {
  const onDamage = (bytes: number): void => {
    flaws.damagedBytes = bytes + (init.isCopy ? flaws.damagedBytes : 0);
  };
  const onUnreadable = (): void => {
    flaws.unreadable += 1;
  };
  return completeGroups(readWindowFile(init.path, { ...init, onDamage }), { isWanted, onUnreadable });
}

function createGroupConsumer(
  aggregation: RunAggregation,
  { facts, onWindow }: AggregateWindowsOptions,
): (group: readonly DecodedWindow[]) => void {
  const { aggregate } = aggregation;
  const openSeconds = new Set<number>();
  return (group) => {
    if (group.some(({ node, window }) => hasWindow(aggregate, node, window.number))) {
      aggregate.duplicates += group.length;
      return;
    }
    for (const { node, window: stored } of group) {
      const window = facts.upgradeWindow?.(stored) ?? stored;
      addWindowToAggregate(aggregate, node, window);
      onWindow(node, collectWindowData(aggregation, node, window, facts.possible));
      openSeconds.add(Math.floor(window.startMs / 1000));
    }
    if (openSeconds.size > OPEN_SECONDS_MAX) {
      compactTimeline(aggregate.timeline);
      openSeconds.clear();
    }
  };
}

export function aggregateWindows(aggregation: RunAggregation, init: AggregateWindowsOptions): void {
  const { aggregate, flaws, premises } = aggregation;
  const { members, possible } = init.facts;
  const consume = createGroupConsumer(aggregation, init);
  const isUnknownNode = (node: string): boolean => members.size > 0 && !members.has(node);
  const isSuspect = ({ node, window }: DecodedWindow): boolean => isUnknownNode(node) || isOutsideRunTime(window, possible);
  const isNew = (node: string, number: number): boolean => !init.isCopy || !hasWindow(aggregate, node, number);

  const deferred = new Set<string>();
  // A node that joined too late for the roster is also unknown, but it never has load that counts.
  let hasOtherRun = false;
  for (const group of readGroups(init, flaws, isNew)) {
    if (group.some(isSuspect)) for (const { node } of group) deferred.add(node);
    else consume(group);
    hasOtherRun ||= group.some(({ node, window }) => isUnknownNode(node) && hasLoad(withoutLosingClaims(aggregate, node, window)));
  }
  if (deferred.size > 0 || flaws.damagedBytes > 0) premises.settledFor = limitsText(init.facts);
  if (deferred.size === 0) return;

  const isDeferred = (node: string, number: number): boolean => deferred.has(node) && isNew(node, number);
  const isSurplus = (node: string, number: number): boolean =>
    hasWindow(aggregate, node, number) || number > (members.get(node) || Number.POSITIVE_INFINITY);
  const isForeign = ({ node, window }: DecodedWindow): boolean => (isUnknownNode(node) ? hasOtherRun : isSurplus(node, window.number));
  for (const group of readGroups({ ...init, onProgress: () => {} }, createDataProblems(), isDeferred)) {
    if (!group.some(isSuspect)) continue;
    if (group.some(isForeign)) flaws.foreign += group.length;
    else consume(group);
  }
}
