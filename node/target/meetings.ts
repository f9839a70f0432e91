// The state of meetings and participants, with admission rules and limits. rooms.ts handles the sockets and api.ts the
// status codes. IDs are sequential, and passcodes and tokens derive from the seed, so runs are repeatable. Tokens are
// therefore predictable, which is acceptable only in a test target.

import type { TargetOptions } from './options.ts';
import { bitsAt, RANDOM_STREAMS } from './random.ts';

export interface TargetParticipant {
  id: string;
  name: string;
  token: string;
}

export interface TargetMeeting {
  id: string;
  title: string;
  passcode: string;
  /** The meeting was created with `mix: true`. */
  wantsMix?: boolean;
  /** The meeting was created with `switchVideo: true`. */
  switchesVideo?: boolean;
  participants: Map<string, TargetParticipant>;
}

export interface MeetingStore {
  byId: Map<string, TargetMeeting>;
  participantsTotal: number;
  meetingsCreated: number;
  participantsCreated: number;
}

export type MeetingError = 'unknown_meeting' | 'unknown_participant' | 'wrong_passcode' | 'too_many_meetings' | 'too_many_participants';
export type MeetingResult<Value> = { ok: true; value: Value } | { ok: false; error: MeetingError };

/** Nine digits, like common meeting IDs, so that they are not mistaken for counts. */
const FIRST_MEETING_ID = 100_000_000;

export function createMeetingStore(): MeetingStore {
  return { byId: new Map(), participantsTotal: 0, meetingsCreated: 0, participantsCreated: 0 };
}

/** Six digits without a leading zero, so that the passcode survives as an unquoted JSON number. */
function passcodeAt(seed: number, index: number): string {
  return String(100_000 + (bitsAt(seed, RANDOM_STREAMS.passcode, index) % 900_000));
}

function hexAt(seed: number, index: number): string {
  return bitsAt(seed, RANDOM_STREAMS.token, index).toString(16).padStart(8, '0');
}

export function createMeeting(store: MeetingStore, options: TargetOptions, title: string, passcode?: string): MeetingResult<TargetMeeting> {
  if (store.byId.size >= options.meetingsMax) return { ok: false, error: 'too_many_meetings' };
  const index = store.meetingsCreated;
  store.meetingsCreated += 1;
  const meeting: TargetMeeting = {
    id: String(FIRST_MEETING_ID + index),
    title,
    passcode: passcode ?? passcodeAt(options.seed, index),
    participants: new Map(),
  };
  store.byId.set(meeting.id, meeting);
  return { ok: true, value: meeting };
}

export function findMeeting(store: MeetingStore, meetingId: string): MeetingResult<TargetMeeting> {
  const meeting = store.byId.get(meetingId);
  return meeting === undefined ? { ok: false, error: 'unknown_meeting' } : { ok: true, value: meeting };
}

export function listMeetings(store: MeetingStore, offset: number, limit: number): TargetMeeting[] {
  return store.byId.values().drop(offset).take(limit).toArray();
}

export function deleteMeeting(store: MeetingStore, meetingId: string): MeetingResult<TargetMeeting> {
  const found = findMeeting(store, meetingId);
  if (!found.ok) return found;
  store.byId.delete(meetingId);
  store.participantsTotal -= found.value.participants.size;
  return found;
}

export function addParticipant(
  store: MeetingStore,
  options: TargetOptions,
  meetingId: string,
  name: string,
  passcode: string,
): MeetingResult<TargetParticipant> {
  const found = findMeeting(store, meetingId);
  if (!found.ok) return found;
  if (found.value.passcode !== passcode) return { ok: false, error: 'wrong_passcode' };
  const isFull = found.value.participants.size >= options.participantsMax || store.participantsTotal >= options.participantsTotalMax;
  if (isFull) return { ok: false, error: 'too_many_participants' };
  store.participantsCreated += 1;
  const id = `p${store.participantsCreated}`;
  const participant: TargetParticipant = { id, name, token: `${id}.${hexAt(options.seed, store.participantsCreated)}` };
  found.value.participants.set(id, participant);
  store.participantsTotal += 1;
  return { ok: true, value: participant };
}

export function removeParticipant(store: MeetingStore, meetingId: string, participantId: string): MeetingResult<TargetParticipant> {
  const found = findMeeting(store, meetingId);
  if (!found.ok) return found;
  const participant = found.value.participants.get(participantId);
  if (participant === undefined) return { ok: false, error: 'unknown_participant' };
  found.value.participants.delete(participantId);
  store.participantsTotal -= 1;
  return { ok: true, value: participant };
}

/** Returns the participant that a token admits to this meeting, if any. The token starts with the participant's ID. */
export function participantOfToken(meeting: TargetMeeting, token: string | null): TargetParticipant | undefined {
  if (token === null) return undefined;
  const participant = meeting.participants.get(token.slice(0, Math.max(0, token.indexOf('.'))));
  return participant?.token === token ? participant : undefined;
}

/** A login token encodes its user, so the server stores nothing per login. */
export function loginTokenOf(seed: number, user: string): string {
  const encoded = Buffer.from(user, 'utf8').toString('base64url');
  let index = 0;
  for (const character of encoded) index = (Math.imul(index, 31) + character.charCodeAt(0)) >>> 0;
  return `${encoded}.${hexAt(seed, index)}`;
}

export function userOfLoginToken(seed: number, token: string): string | undefined {
  const user = Buffer.from(token.slice(0, Math.max(0, token.indexOf('.'))), 'base64url').toString('utf8');
  return user !== '' && loginTokenOf(seed, user) === token ? user : undefined;
}
