// The meetings that fared worst: those in which somebody had an error for the longest time. Windows say of a meeting only
// that it was held and whether it was hit (session-rows.ts), so causes are those of its groups at that time, and media
// that was poor without an error does not show here but among the worst pairs.

import type { MeetingBits } from '../session-rows.ts';
import type { Summary, TimelineReport } from '../summary-types.ts';
import { type Details, namesOf, rowsOf } from './details.ts';
import type { MeetingRow, Meetings } from './types.ts';

const WORST_MAX = 10;
const TROUBLES_MAX = 20;

/** One for each point of the timeline. */
type Points = readonly (MeetingBits | undefined)[];

function* meetingsIn(bits: bigint): Generator<number> {
  const digits = bits.toString(2);
  for (let at = digits.indexOf('1'); at >= 0; at = digits.indexOf('1', at + 1)) yield digits.length - 1 - at;
}

function rowOf(
  meeting: number,
  summary: Summary,
  { atMs, stepMs, causes = [] }: TimelineReport,
  points: Points,
  details: Details,
): MeetingRow {
  const bit = 1n << BigInt(meeting);
  const isIn = (bits = 0n): boolean => (bits & bit) !== 0n;
  const whoOf = (hits: ReadonlyMap<string, bigint>): string[] => [...hits.keys()].filter((who) => isIn(hits.get(who))).sort();
  const groups = whoOf(details.hitByGroup);
  const troubled = [...points.keys()].filter((index) => isIn(points[index]?.hit));
  const troubles = rowsOf(troubled, (index) => atMs[index] ?? 0, stepMs).slice(0, TROUBLES_MAX);
  return {
    meeting,
    heldMs: points.filter((point) => isIn(point?.held)).length * stepMs,
    troubledMs: troubled.length * stepMs,
    groups,
    nodes: namesOf(summary, new Set(whoOf(details.hitByNode))),
    troubles: troubles.map(({ from, to, items }) => {
      const meanwhile = causes.filter(({ group, perS }) => groups.includes(group) && items.some((index) => (perS[index] ?? 0) > 0));
      return { fromMs: from, toMs: to + stepMs, causes: [...new Set(meanwhile.map(({ cause }) => cause))] };
    }),
  };
}

export function meetingsOf(summary: Summary, timeline: TimelineReport, points: Points, details: Details): Meetings {
  const hits = new Map<number, number>();
  for (const point of points) for (const meeting of meetingsIn(point?.hit ?? 0n)) hits.set(meeting, (hits.get(meeting) ?? 0) + 1);
  const worst = [...hits].sort(([left, leftHits], [right, rightHits]) => rightHits - leftHits || left - right).slice(0, WORST_MAX);
  return {
    held: [...meetingsIn(points.reduce((all, point) => all | (point?.held ?? 0n), 0n))].length,
    troubled: hits.size,
    worst: worst.map(([meeting]) => rowOf(meeting, summary, timeline, points, details)),
  };
}
