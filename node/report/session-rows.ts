// What workers tell of calls, sessions and meetings, the same for every endpoint type, so that a fault's impact can be
// counted. Any run may get a fault by hand, so they always do. These rows travel among a window's series and are no
// metrics: the aggregate keeps them by the second only, and outputs pass them over.

import type { Series } from './stats-types.ts';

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

/** A bit for each meeting: somebody was in it, and somebody in it had an error. */
export interface MeetingBits {
  readonly held: bigint;
  readonly hit: bigint;
}

export const joinMeetings = (left: MeetingBits | undefined, right: MeetingBits): MeetingBits =>
  left === undefined ? right : { held: left.held | right.held, hit: left.hit | right.hit };

/** Meetings of a row: as hexadecimal digits they must fit a tag. */
const BLOCK = 1024;
/** Later meetings are not followed: a point of the timeline takes 8 kB with so many. */
const BLOCKS_MAX = 32;

function blocksOf(meetings: Iterable<number>): Map<number, bigint> {
  const blocks = new Map<number, bigint>();
  for (const meeting of meetings) {
    const block = Math.floor(meeting / BLOCK);
    if (block < BLOCKS_MAX) blocks.set(block, (blocks.get(block) ?? 0n) | (1n << BigInt(meeting % BLOCK)));
  }
  return blocks;
}

/** `hit` are among `held`. */
export function meetingRows(group: string, held: Iterable<number>, hit: Iterable<number>): Series[] {
  const hits = blocksOf(hit);
  return [...blocksOf(held)].map(([block, bits]) => ({
    metric: SESSION_ROW.meetings,
    tags: { group, block: String(block), held: bits.toString(16), hit: (hits.get(block) ?? 0n).toString(16) },
    data: { kind: 'counter', sum: 1 },
  }));
}

/** What cannot be read names no meeting. */
export function meetingsOfRow({ tags }: Series): MeetingBits {
  const block = Number(tags.block);
  const isBlock = Number.isInteger(block) && block >= 0 && block < BLOCKS_MAX;
  const bitsOf = (digits = ''): bigint => (isBlock && /^[0-9a-f]+$/.test(digits) ? BigInt(`0x${digits}`) << BigInt(block * BLOCK) : 0n);
  return { held: bitsOf(tags.held), hit: bitsOf(tags.hit) };
}
