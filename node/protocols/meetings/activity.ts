// The report in which a worker tells all others what its members of meetings did in one time slot. The plan cannot say
// that a remote member has failed to join, has muted itself or was lost with its node. Listeners therefore expect only
// what a report confirms, and whatever goes wrong in the generator leaves a slot unverified instead of blaming the bridge.

import { deflateRawSync, inflateRawSync } from 'node:zlib';
import * as z from 'zod';
import { orNull } from '../../base/results.ts';
import { IDENTIFIER_KINDS } from '../../base/trace/session-history.ts';

/** Identifies one call of one endpoint in the whole swarm. */
export type MemberId = number;

/** The user of a script can have several calls at once. Further ones are not verified. */
export const CALLS_PER_ENDPOINT = 16;
const ENDPOINTS_PER_GROUP = 2 ** 28;

export const firstMemberId = (groupIndex: number, endpointIndex: number): MemberId =>
  (groupIndex * ENDPOINTS_PER_GROUP + endpointIndex) * CALLS_PER_ENDPOINT;
export const groupIndexOf = (member: MemberId): number => Math.floor(member / CALLS_PER_ENDPOINT / ENDPOINTS_PER_GROUP);
export const endpointIndexOf = (member: MemberId): number => Math.floor(member / CALLS_PER_ENDPOINT) % ENDPOINTS_PER_GROUP;

/** The flags of a member that publishes media. `speaks`: its microphone is open, and its codec has marks. */
export const ACTIVITY = {
  speaks: 1,
  sentSound: 2,
  takesTurns: 4,
  hasLeft: 8,
  sendsVideo: 16,
  /** It certainly sent no sound. */
  wasSilent: 32,
  /** Its server lists the publishers of its room, and has had time to list it. */
  isListed: 64,
  /** The scenario makes its link lose packets. */
  isLossy: 128,
  /** It may send video. The next two flags confirm that its video carried its identity during the whole slot. */
  hasCamera: 256,
  stampsVideo: 512,
  marksVideo: 1024,
} as const;

const sentMarkSchema = z.object({
  speaker: z.int().min(0),
  /** False if it was cut short or its packets left late. */
  isIntact: z.boolean(),
  /** The speaker may still be listening to a prompt. */
  isJoining: z.boolean(),
  /** The speaker has heard nobody yet, as while a bridge announces the members before it one by one. */
  isWaiting: z.boolean().optional(),
  /** The scenario impairs the speaker's link. */
  isImpaired: z.boolean(),
  isSpoken: z.boolean().optional(),
});
export type SentMark = z.output<typeof sentMarkSchema>;

/** These lists have an item for every member, so a schema for each item would be too slow. */
const integersSchema = z.custom<number[]>((value) => Array.isArray(value) && value.every(Number.isSafeInteger));

export const IDENTIFIER_LENGTH_MAX = 256;
const callSchema = z.object({ member: z.int(), kind: z.enum(IDENTIFIER_KINDS), value: z.string().max(IDENTIFIER_LENGTH_MAX) });

const reportSchema = z.object({
  slot: z.int(),
  members: integersSchema,
  /** The `ACTIVITY` of each of the members. */
  flags: integersSchema,
  marks: z.array(sentMarkSchema),
  /** The identifiers of the calls of members that a listener suspects. */
  calls: z.array(callSchema).optional(),
  /** The speakers whose last mark one of the worker's listeners missed or heard badly. */
  suspects: integersSchema,
  /** The senders whose video one of the worker's viewers missed, or saw late or in another meeting. */
  videoSuspects: integersSchema.optional(),
  /** The speakers whose tones do not reach one of the worker's listeners. */
  toneless: integersSchema.optional(),
  /** The listeners that ask their meeting to pause, because they receive a steady sound. */
  pauseRequests: integersSchema.optional(),
  /** Each list is a member with limited subscriptions, followed by the members that it receives. */
  links: z.array(integersSchema).optional(),
  /** Triples of a listener, a speaker, and the percentage of the speaker's marks that the listener has heard so far. */
  hearing: integersSchema.optional(),
  /** The same for viewers and the senders of video. */
  seeing: integersSchema.optional(),
});
export type ActivityReport = z.output<typeof reportSchema>;

/** Enough for more members than one worker can run. */
const REPORT_BYTES_MAX = 2 ** 20;

/** The differences between the members of a stripe repeat, so they compress to almost nothing. */
export function encodeReport(report: ActivityReport): Uint8Array {
  const members = report.members.map((member, index) => member - (report.members[index - 1] ?? 0));
  return deflateRawSync(JSON.stringify({ ...report, members }), { level: 1 });
}

/** Returns null if the report is malformed. */
export function decodeReport(bytes: Uint8Array): ActivityReport | null {
  const report = orNull(() => reportSchema.parse(JSON.parse(inflateRawSync(bytes, { maxOutputLength: REPORT_BYTES_MAX }).toString())));
  let member = 0;
  return report && { ...report, members: report.members.map((difference) => (member += difference)) };
}
