// Tracks the lowest and highest total of a swarm-wide gauge, such as the number of concurrent calls. Nodes begin their
// windows at different times, so each window counts for the whole seconds of swarm time that it covers, and the extremes
// of all windows that cover a second are added. Sums commute, so the order of the windows does not matter.

import type { NodeId } from '../../core/messages.ts';
import type { WindowSpan } from '../../stats/window-span.ts';

export interface Extremes {
  readonly min: number;
  readonly max: number;
}

/** The first and last second that a node's windows cover, and the highest level in them. */
interface NodeCoverage {
  first: number;
  last: number;
  max: number;
}

/** The levels of one series. */
export interface SwarmLevels {
  /** The minimum and maximum of each second in turn, keyed by floor(second / PAGE_SECONDS). A page of zeros is absent. */
  readonly pages: Map<number, Float64Array>;
  readonly byNode: Map<NodeId, NodeCoverage>;
}

const PAGE_SECONDS = 256;
/** Two weeks take 19 MB. Later seconds are not added. */
const PAGES_MAX = Math.ceil((14 * 86_400) / PAGE_SECONDS);
/** A node that has been silent or stalled for longer no longer counts, because other nodes may take over its load. */
const SILENCE_S_MAX = 5;

export const createSwarmLevels = (): SwarmLevels => ({ pages: new Map(), byNode: new Map() });

export function addSwarmLevel({ pages, byNode }: SwarmLevels, node: NodeId, span: WindowSpan, { min, max }: Extremes): void {
  const first = Math.floor(span.startMs / 1000) + 1;
  const last = Math.min(Math.floor((span.startMs + span.durationMs) / 1000), first + SILENCE_S_MAX - 1);
  const known = byNode.get(node) ?? { first, last, max };
  byNode.set(node, { first: Math.min(known.first, first), last: Math.max(known.last, last), max: Math.max(known.max, max) });
  if (max === 0) return;
  for (let step = 0; step <= last - first; step++) {
    const pageNumber = Math.floor((first + step) / PAGE_SECONDS);
    if (!pages.has(pageNumber) && pages.size < PAGES_MAX) pages.set(pageNumber, new Float64Array(2 * PAGE_SECONDS));
    const page = pages.get(pageNumber);
    if (page === undefined) return;
    const slot = 2 * (first + step - pageNumber * PAGE_SECONDS);
    page[slot]! += min;
    page[slot + 1]! += max;
  }
}

/** Returns the seconds that every node has reported. At both ends, the windows of some nodes are cut off or still arriving. */
function completeSeconds(nodes: readonly NodeCoverage[]): { from: number; to: number } {
  const first = nodes.reduce((earliest, node) => Math.min(earliest, node.first), Number.POSITIVE_INFINITY);
  const last = nodes.reduce((latest, node) => Math.max(latest, node.last), Number.NEGATIVE_INFINITY);
  return {
    from: nodes.some((node) => node.first === first + 1) ? first + 1 : first,
    to: nodes.reduce((earliest, node) => (node.last >= last - SILENCE_S_MAX ? Math.min(earliest, node.last) : earliest), last),
  };
}

/**
 * Returns the extremes of the sum of these series. `value` is their current sum. `perNode` has the extremes of any one
 * series on one node, which the sum cannot be below.
 */
export function swarmExtremesOf(series: readonly SwarmLevels[], value: number, perNode: Extremes): Extremes {
  const nodes = series.flatMap(({ byNode }) => [...byNode.values()]);
  const { from, to } = completeSeconds(nodes);
  let [min, max, secondsRead] = [value, value, 0];
  for (const pageNumber of new Set(series.flatMap(({ pages }) => [...pages.keys()]))) {
    const parts = series.flatMap(({ pages }) => pages.get(pageNumber) ?? []);
    for (let slot = 0; slot < PAGE_SECONDS; slot++) {
      let [low, high] = [0, 0];
      for (const page of parts) {
        low += page[2 * slot]!;
        high += page[2 * slot + 1]!;
      }
      max = Math.max(max, high);
      const second = pageNumber * PAGE_SECONDS + slot;
      if (second < from || second > to) continue;
      min = Math.min(min, low);
      secondsRead++;
    }
  }
  // A clock correction can make a node's windows overlap, so the sum of the nodes' own peaks limits the maximum.
  const possibleMax = nodes.reduce((total, node) => total + node.max, 0);
  const hasAbsentPage = secondsRead < to - from + 1;
  return { min: Math.max(perNode.min, hasAbsentPage ? 0 : min), max: Math.max(perNode.max, Math.min(max, possibleMax)) };
}
