// Models a node's disk. Local entries and windows are synced and survive every crash. Other nodes' entries are written
// without a sync, so a crash may lose the latest ones, which is the only loss that the core's contract allows (`keep`
// in events.ts).

import { addNumber, createNumberSet, type NumberSet } from '../../node/base/number-set.ts';
import type { BatchOrigin, WindowBatch, WindowRange } from '../../node/core/delivery/messages.ts';
import type { RestoredState } from '../../node/core/events.ts';
import type { Entry, NodeId } from '../../node/core/messages.ts';
import type { SimRandom } from './random.ts';

interface ReplicatedEntry {
  readonly entry: Entry;
  readonly atMs: number;
}

export interface SimDisk {
  readonly own: Entry[];
  kept: ReplicatedEntry[];
  /** Highest window number in the node's spool. */
  windowLast: number;
  /** The batch log, in file order and by origin. */
  readonly batches: WindowBatch[];
  readonly byOrigin: Map<BatchOrigin, WindowBatch[]>;
  /** By author: the windows in the batch log, and those that the current process has aggregated. */
  readonly stored: Map<NodeId, NumberSet>;
  readonly counted: Map<NodeId, NumberSet>;
}

/** How long an unsynced write may stay in memory. Older ones are durable. */
const UNSYNCED_MS = 3000;

export const createDisk = (): SimDisk => ({
  own: [],
  kept: [],
  windowLast: 0,
  batches: [],
  byOrigin: new Map(),
  stored: new Map(),
  counted: new Map(),
});

export function numbersOf(byNode: Map<NodeId, NumberSet>, node: NodeId): NumberSet {
  const numbers = byNode.get(node) ?? createNumberSet();
  byNode.set(node, numbers);
  return numbers;
}

export function addRange({ intervals }: NumberSet, range: WindowRange): void {
  const sorted = [...intervals.splice(0), { ...range }].sort((a, b) => a.first - b.first);
  for (const next of sorted) {
    const previous = intervals.at(-1);
    if (previous !== undefined && next.first <= previous.last + 1) previous.last = Math.max(previous.last, next.last);
    else intervals.push(next);
  }
}

export function storeBatch(disk: SimDisk, batch: WindowBatch): void {
  disk.batches.push(batch);
  const log = disk.byOrigin.get(batch.origin) ?? [];
  disk.byOrigin.set(batch.origin, log);
  log.push(batch);
  for (const group of batch.groups) for (const { node, frame } of group) addNumber(numbersOf(disk.stored, node), frame.number);
}

/** Yields the numbers of the windows of `node` that are in the report of the node with this disk. */
export function* countedNumbers({ counted }: SimDisk, node: NodeId): Generator<number> {
  for (const { first, last } of counted.get(node)?.intervals ?? []) for (let number = first; number <= last; number++) yield number;
}

/** Drops a random suffix of the unsynced entries. */
export function loseUnsynced(disk: SimDisk, nowMs: number, random: SimRandom): number {
  let durableCount = disk.kept.length;
  while (durableCount > 0 && disk.kept[durableCount - 1]!.atMs > nowMs - UNSYNCED_MS) durableCount -= 1;
  const lost = Math.floor((disk.kept.length - durableCount) * random.between(0, 1.0001));
  disk.kept.length -= lost;
  return lost;
}

export function restoredFrom(disk: SimDisk): RestoredState {
  return { entries: [...disk.own, ...disk.kept.map((kept) => kept.entry)], windowLast: disk.windowLast };
}
