// What workers tell of calls, sessions and meetings, the same for every endpoint type, so that a fault's impact can be
// counted. Any run may get a fault by hand, so they always do. These rows travel among a window's series and are no
// metrics: the aggregate keeps them by the second only, and outputs pass them over.

import type { Series, Tags } from './stats-types.ts';

const PREFIX = 'session:';

export const SESSION_ROW = {
  /** Gauges: who is in, and who has dropped and tries to come back. */
  up: `${PREFIX}up`,
  out: `${PREFIX}out`,
  /** Counters. Who comes back after a drop has not `begun`. */
  begun: `${PREFIX}begun`,
  dropped: `${PREFIX}dropped`,
  refused: `${PREFIX}refused`,
  /** A trend. */
  reconnect: `${PREFIX}reconnect`,
  meetings: `${PREFIX}meetings`,
} as const;

export const isSessionRow = ({ metric }: Series): boolean => metric.startsWith(PREFIX);

/** A bit for each meeting: somebody was in it, somebody in it had an error, and an interval of poor media ended. */
export interface MeetingBits {
  readonly held: bigint;
  readonly hit: bigint;
  readonly poor: bigint;
}

/**
 * Sound: the MOS at which "many users are dissatisfied" (ITU-T G.107, Annex B). Video: a score that small or slow
 * pictures stay above as long as they flow.
 */
export const POOR_BELOW = { audio: 3.6, video: 2.5 } as const;
export type ScoredMedia = keyof typeof POOR_BELOW;

/** Of one stream and interval. */
export interface MeetingScore {
  readonly meeting: number;
  readonly media: ScoredMedia;
  readonly score: number;
}

export const joinMeetings = (left: MeetingBits | undefined, right: MeetingBits): MeetingBits =>
  left === undefined ? right : { held: left.held | right.held, hit: left.hit | right.hit, poor: left.poor | right.poor };

/** Meetings of a row: as hexadecimal digits they must fit a tag. */
const BLOCK = 1024;
const HEX_BLOCK = /^[0-9a-f]{1,256}$/;
/** Later meetings are not followed: a point of the timeline takes 12 kB with so many. */
const BLOCKS_MAX = 32;
/** Of a row. They must fit a tag; further poor meetings have their bit alone. */
const SCORES_MAX = 16;

function blocksOf(meetings: Iterable<number>): Map<number, bigint> {
  const blocks = new Map<number, bigint>();
  for (const meeting of meetings) {
    const block = Math.floor(meeting / BLOCK);
    if (block < BLOCKS_MAX) blocks.set(block, (blocks.get(block) ?? 0n) | (1n << BigInt(meeting % BLOCK)));
  }
  return blocks;
}

/** Nothing where all is well. */
function poorTags(block: number, all: readonly MeetingScore[]): Tags {
  const scores = all.filter(({ meeting }) => Math.floor(meeting / BLOCK) === block);
  const bits = blocksOf(scores.map(({ meeting }) => meeting)).get(block);
  if (bits === undefined) return {};
  const lowest = scores.sort((left, right) => left.score - right.score).slice(0, SCORES_MAX);
  return {
    poor: bits.toString(16),
    scores: lowest.map(({ meeting, media, score }) => `${meeting}:${media}:${score.toFixed(2)}`).join(' '),
  };
}

/** `hit` and `poor` are among `held`. */
export function meetingRows(group: string, held: Iterable<number>, hit: Iterable<number>, poor: readonly MeetingScore[] = []): Series[] {
  const hits = blocksOf(hit);
  return [...blocksOf(held)].map(([block, bits]) => ({
    metric: SESSION_ROW.meetings,
    tags: { group, block: String(block), held: bits.toString(16), hit: (hits.get(block) ?? 0n).toString(16), ...poorTags(block, poor) },
    data: { kind: 'counter', sum: 1 },
  }));
}

/** What cannot be read names no meeting. */
export function meetingsOfRow({ tags }: Series): MeetingBits {
  const block = Number(tags.block);
  const isBlock = Number.isInteger(block) && block >= 0 && block < BLOCKS_MAX;
  const bitsOf = (digits = ''): bigint => (isBlock && /^[0-9a-f]+$/.test(digits) ? BigInt(`0x${digits}`) << BigInt(block * BLOCK) : 0n);
  return { held: bitsOf(tags.held), hit: bitsOf(tags.hit), poor: bitsOf(tags.poor) };
}

export function scoresOfRow({ tags: { scores = '' } }: Series): MeetingScore[] {
  return [...scores.matchAll(/(\d+):(audio|video):(\d\.\d+)/g)]
    .map(([, meeting, media, score]) => ({ meeting: Number(meeting), media: media as ScoredMedia, score: Number(score) }))
    .filter(({ meeting }) => meeting < BLOCK * BLOCKS_MAX);
}

/** A row of meetings without errors or poor media. No analysis asks which node it came from. */
export const isQuietMeetingRow = ({ metric, tags }: Series): boolean =>
  metric === SESSION_ROW.meetings && tags.hit === '0' && tags.poor === undefined && HEX_BLOCK.test(tags.held ?? '');

/** One row for each group and block, with the meetings of all `rows`, which must be quiet. */
export function joinQuietMeetingRows(rows: readonly Series[]): Series[] {
  return [...Map.groupBy(rows, ({ tags }) => `${tags.block} ${tags.group}`).values()].map((same) => {
    const held = same.reduce((bits, { tags }) => bits | BigInt(`0x${tags.held}`), 0n);
    return { ...same[0]!, tags: { ...same[0]!.tags, held: held.toString(16) } };
  });
}
