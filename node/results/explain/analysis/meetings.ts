// Ranks meetings by the time with errors plus the time with poor media. The poor-media time is weighted by how far the
// lowest score fell below the limit, so the worse of two meetings that were poor throughout ranks first. Windows do not
// record which error affected a meeting (session-rows.ts), so the causes shown are those of its groups at that time.

import { type MeetingBits, POOR_SCORE_BELOW } from '../../../stats/session-rows.ts';
import type { MeetingAnalysis, MeetingRow, PoorMedia } from '../../schemas/analysis-types.ts';
import type { Summary, TimelineReport } from '../../schemas/summary-types.ts';
import { clustersOf, lowestKey, nodeNamesOf, type WindowDetails } from './details.ts';
import { SCORING_INTERVAL_MS } from './quality.ts';

const WORST_MAX = 10;
const SPANS_MAX = 20;

interface MeetingFacts {
  readonly summary: Summary;
  readonly timeline: TimelineReport;
  /** One entry for each point of the timeline. */
  readonly points: readonly (MeetingBits | undefined)[];
  readonly details: WindowDetails;
  readonly t0SwarmMs: number;
}

function* meetingsOfBits(bits: bigint): Generator<number> {
  const digits = bits.toString(2);
  for (let at = digits.indexOf('1'); at >= 0; at = digits.indexOf('1', at + 1)) yield digits.length - 1 - at;
}

const hasMeeting = (meeting: number, bits = 0n): boolean => (bits & (1n << BigInt(meeting))) !== 0n;
const namesWithMeeting = (meeting: number, byName: ReadonlyMap<string, bigint>): string[] =>
  [...byName.keys()].filter((name) => hasMeeting(meeting, byName.get(name))).sort();

/** Marks `poor` at every point that a poor scoring interval covers, not only at its end. */
function backdatePoorMedia({ points, timeline: { atMs } }: MeetingFacts): MeetingFacts['points'] {
  return points.map((point, index) => {
    const untilMs = (atMs[index] ?? 0) + SCORING_INTERVAL_MS;
    let poor = 0n;
    for (let later = index; (atMs[later] ?? Number.POSITIVE_INFINITY) <= untilMs; later++) poor |= points[later]?.poor ?? 0n;
    return point && { ...point, poor: poor & point.held };
  });
}

/** Returns the total duration and the periods. `items` are timeline points. */
function periodsOf(meeting: number, field: keyof MeetingBits, { points, timeline: { atMs, stepMs } }: MeetingFacts) {
  const indexes = [...points.keys()].filter((index) => hasMeeting(meeting, points[index]?.[field]));
  const rows = clustersOf(indexes, (index) => atMs[index] ?? 0, stepMs).slice(0, SPANS_MAX);
  return {
    sumMs: indexes.length * stepMs,
    spans: rows.map(({ from, to, items }) => ({ fromMs: Math.max(0, from), toMs: to + stepMs, items })),
  };
}

function lowestOf(meeting: number, { details, t0SwarmMs }: MeetingFacts): PoorMedia['lowest'] {
  return (['audio', 'video'] as const).flatMap((media) => {
    const lowest = details.lowest.get(lowestKey(meeting, media));
    return lowest === undefined ? [] : { media, score: lowest.score, atMs: Math.round(lowest.startMs - t0SwarmMs) };
  });
}

function mediaOf(meeting: number, facts: MeetingFacts): PoorMedia {
  const { summary, details } = facts;
  const { sumMs, spans } = periodsOf(meeting, 'poor', facts);
  return {
    poorMs: sumMs,
    groups: namesWithMeeting(meeting, details.poorByGroup),
    nodes: nodeNamesOf(summary, new Set(namesWithMeeting(meeting, details.poorByNode))),
    lowest: lowestOf(meeting, facts),
    spans: spans.map(({ fromMs, toMs }) => ({ fromMs, toMs })),
  };
}

function rowOf(meeting: number, facts: MeetingFacts): MeetingRow {
  const { summary, timeline, details } = facts;
  const groups = namesWithMeeting(meeting, details.hitByGroup);
  const causes = (timeline.causes ?? []).filter(({ group }) => groups.includes(group));
  const errorPeriods = periodsOf(meeting, 'hit', facts);
  const media = mediaOf(meeting, facts);
  return {
    meeting,
    heldMs: periodsOf(meeting, 'held', facts).sumMs,
    troubledMs: errorPeriods.sumMs,
    groups,
    nodes: nodeNamesOf(summary, new Set(namesWithMeeting(meeting, details.hitByNode))),
    troubles: errorPeriods.spans.map(({ fromMs, toMs, items }) => {
      const concurrent = causes.filter(({ perS }) => items.some((index) => (perS[index] ?? 0) > 0));
      return { fromMs, toMs, causes: [...new Set(concurrent.map(({ cause }) => cause))] };
    }),
    ...(media.poorMs > 0 && { media }),
  };
}

function pointsByMeeting(field: keyof MeetingBits, { points }: MeetingFacts): Map<number, number> {
  const counts = new Map<number, number>();
  for (const point of points)
    for (const meeting of meetingsOfBits(point?.[field] ?? 0n)) counts.set(meeting, (counts.get(meeting) ?? 0) + 1);
  return counts;
}

export function analyzeMeetings(recorded: MeetingFacts): MeetingAnalysis {
  const facts = { ...recorded, points: backdatePoorMedia(recorded) };
  const hit = pointsByMeeting('hit', facts);
  const poor = pointsByMeeting('poor', facts);
  const severities = new Map(hit);
  for (const [meeting, count] of poor) {
    const depth = Math.max(0, ...lowestOf(meeting, facts).map(({ media, score }) => POOR_SCORE_BELOW[media] - score));
    severities.set(meeting, (hit.get(meeting) ?? 0) + count * (1 + depth));
  }
  const worst = [...severities]
    .sort(([left, leftSeverity], [right, rightSeverity]) => rightSeverity - leftSeverity || left - right)
    .slice(0, WORST_MAX);
  return {
    held: [...meetingsOfBits(facts.points.reduce((all, point) => all | (point?.held ?? 0n), 0n))].length,
    troubled: hit.size,
    ...(poor.size > 0 && { poor: poor.size }),
    worst: worst.map(([meeting]) => rowOf(meeting, facts)),
  };
}
