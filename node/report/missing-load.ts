// Load that no node ran, by group: what the plan wanted active against what the shards with an owner planned for, second
// by second. It does not look at what was active: endpoints may be over before their time, and whether that is well is
// for thresholds and errors to say. A second that a lost node measured and nobody else has counts as missing too. What
// is shorter than the windows can tell is left out: they follow each node's estimate of swarm time, which moves a
// little, so that there are gaps between them where the load had none.

import type { Aggregate } from './aggregate.ts';
import type { Gap } from './aggregate-read.ts';
import type { Span } from './impact/departures.ts';
import { LOST_PART } from './lost-parts.ts';
import type { NodeFacts, SummaryFacts } from './summary-facts.ts';

export interface MissingLoad {
  /** Of the group's planned endpoint time, 0 to 1. */
  readonly share: number;
  readonly seconds: number;
  /** Most endpoints that were missing at once. */
  readonly endpoints: number;
}

/** Nodes tell their levels once a second, each at a moment of its own, and in the window that closes after it. */
const BLUR_MS = 2000;
/** Of what is planned: less is how far the clocks of nodes may move against one another in a second. */
const MISSING_SHARE_MIN = 0.01;

interface Second {
  /** In the middle of it. */
  readonly planned: number;
  /** The least that was planned about it: what only begins or ends then is not missed. Zero = nothing can be said. */
  readonly least: number;
  readonly missing: number;
}

/** Groups of which nothing is missing, and runs whose plan is not known by group, are left out; so are `excused` times. */
export function missingLoad(
  { timeline }: Pick<Aggregate, 'timeline'>,
  { t0SwarmMs, endSwarmMs, plannedCurve }: Pick<SummaryFacts, 't0SwarmMs' | 'endSwarmMs' | 'plannedCurve'>,
  excused: readonly Span[] = [],
): ReadonlyMap<string, MissingLoad> {
  const found = new Map<string, MissingLoad>();
  const { stepMs: curveMs, groups = [] } = plannedCurve;
  if (t0SwarmMs === null || endSwarmMs === null || curveMs <= 0) return found;
  const pointMs = 1000 * timeline.stepS;
  const lengthMs = endSwarmMs - t0SwarmMs;
  for (const { name, active } of groups) {
    const leastAbout = (fromMs: number, toMs: number): number => {
      if (fromMs < BLUR_MS || toMs + BLUR_MS > lengthMs) return 0;
      const near = active.slice(Math.floor((fromMs - BLUR_MS) / curveMs), Math.ceil((toMs + BLUR_MS) / curveMs) + 1);
      return near.length === 0 ? 0 : Math.min(...near);
    };
    const seconds: Second[] = [];
    for (let key = Math.ceil(t0SwarmMs / pointMs); (key + 1) * pointMs <= endSwarmMs; key++) {
      const fromMs = key * pointMs - t0SwarmMs;
      const least = leastAbout(fromMs, fromMs + pointMs);
      // A node's last windows are lost with it.
      const isExcused = excused.some((span) => (key + 1) * pointMs + BLUR_MS > span.fromMs && key * pointMs < span.toMs);
      const missing = isExcused ? 0 : least - (timeline.points.get(key)?.load.get(name)?.ownedMs ?? 0) / pointMs;
      seconds.push({ planned: active[Math.round((fromMs + pointMs / 2) / curveMs)] ?? 0, least, missing });
    }
    const gone = sumOf(seconds, pointMs);
    if (gone.points === 0) continue;
    const plannedMs = active.reduce((sum, count, at) => sum + (at * curveMs < lengthMs ? count * curveMs : 0), 0);
    const share = Math.min(1, (gone.missing * pointMs) / plannedMs);
    found.set(name, { share, seconds: gone.points * timeline.stepS, endpoints: Math.round(gone.endpoints) });
  }
  return found;
}

/** What dies takes its load with it. A node that lived on may well have run the load of which its windows are missing. */
export function hasGapsOfLiving(gaps: readonly Gap[], nodes: readonly Pick<NodeFacts, 'node' | 'state'>[]): boolean {
  const living = new Set(nodes.flatMap(({ node, state }) => (state === 'finished' ? node : [])));
  return gaps.some(({ node, isPart }) => !isPart && living.has(node));
}

/** Whether a node that had load was restarted, or one of the `lost` nodes sent its last window before the load ended. */
export function hasDiedUnderLoad(
  { nodes, tainted }: Pick<Aggregate, 'nodes' | 'tainted'>,
  lost: readonly Pick<NodeFacts, 'node'>[],
  endSwarmMs: number | null,
): boolean {
  const endedEarly = ({ node }: Pick<NodeFacts, 'node'>): boolean =>
    (nodes.get(node)?.newestStartMs ?? Number.NEGATIVE_INFINITY) + BLUR_MS < (endSwarmMs ?? Number.NEGATIVE_INFINITY);
  return (
    lost.some(endedEarly) || tainted.some(({ node, reasons }) => reasons.includes(LOST_PART.node) && (nodes.get(node)?.started ?? 0) > 0)
  );
}

/** Less than half an endpoint is the edge of a window. */
const isMissing = ({ least, missing }: Second): boolean => missing >= Math.max(0.5, least * MISSING_SHARE_MIN);

/** What is missing to the last moment of which something can be said was missing in those beside it as well. */
function sumOf(seconds: readonly Second[], pointMs: number): { missing: number; points: number; endpoints: number } {
  const gone = { missing: 0, points: 0, endpoints: 0 };
  const isEdge = (at: number): boolean => (seconds[at]?.least ?? 1) === 0 && (seconds[at]?.planned ?? 0) > 0;
  const isPairAt = (at: number): boolean => at >= 0 && seconds.slice(at, at + 2).filter(isMissing).length === 2;
  for (let from = 0; from < seconds.length; from++) {
    if (!isMissing(seconds[from]!)) continue;
    let to = from;
    while (to < seconds.length && isMissing(seconds[to]!)) to += 1;
    // A node that stood still tells the level that it had afterwards, which may fill one second of a hole: the halves are one.
    const isHalf = to - from === 2 && (isPairAt(from - 3) || isPairAt(to + 1));
    if ((to - from) * pointMs > BLUR_MS || isHalf) {
      let [first, last] = [from, to];
      while (isEdge(first - 1)) first -= 1;
      while (isEdge(last)) last += 1;
      for (let at = first; at < last; at++) {
        const { planned, missing } = seconds[Math.min(Math.max(at, from), to - 1)]!;
        gone.missing += at < from || at >= to ? Math.min(missing, seconds[at]!.planned, planned) : missing;
        gone.endpoints = Math.max(gone.endpoints, at < from || at >= to ? 0 : missing);
      }
      gone.points += last - first;
    }
    from = to;
  }
  return gone;
}
