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
  participants: Map<string, TargetParticipant>;
}

export interface MeetingStore {
  byId: Map<string, TargetMeeting>;
  participantsTotal: number;
  meetingsCreated: number;
  participantsCreated: number;
}

export type MeetingError = 'unknown_meeting' | 'unknown_participant' | 'wrong_passcode' | 'too_many_meetings' | 'too_many_participants';
export type MeetingResult<Value> = { ok: true; value: Value } | { ok: false; refusal: MeetingError };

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

export function createMeeting(state: MeetingStore, options: TargetOptions, title: string, passcode?: string): MeetingResult<TargetMeeting> {
  if (state.byId.size >= options.meetingsMax) return { ok: false, refusal: 'too_many_meetings' };
  const index = state.meetingsCreated;
  state.meetingsCreated += 1;
  const meeting: TargetMeeting = {
    id: String(FIRST_MEETING_ID + index),
    title,
    passcode: passcode ?? passcodeAt(options.seed, index),
    participants: new Map(),
  };
  state.byId.set(meeting.id, meeting);
  return { ok: true, value: meeting };
}

export function findMeeting(state: MeetingStore, meetingId: string): MeetingResult<TargetMeeting> {
  const meeting = state.byId.get(meetingId);
  return meeting === undefined ? { ok: false, refusal: 'unknown_meeting' } : { ok: true, value: meeting };
}

export function listMeetings(state: MeetingStore, offset: number, limit: number): TargetMeeting[] {
  return state.byId.values().drop(offset).take(limit).toArray();
}

export function deleteMeeting(state: MeetingStore, meetingId: string): MeetingResult<TargetMeeting> {
  const found = findMeeting(state, meetingId);
  if (!found.ok) return found;
  state.byId.delete(meetingId);
  state.participantsTotal -= found.value.participants.size;
  return found;
}

export function addParticipant(
  state: MeetingStore,
  options: TargetOptions,
  meetingId: string,
  name: string,
  passcode: string,
): MeetingResult<TargetParticipant> {
  const found = findMeeting(state, meetingId);
  if (!found.ok) return found;
  if (found.value.passcode !== passcode) return { ok: false, refusal: 'wrong_passcode' };
  const full = found.value.participants.size >= options.participantsMax || state.participantsTotal >= options.participantsTotalMax;
  if (full) return { ok: false, refusal: 'too_many_participants' };
  state.participantsCreated += 1;
  const id = `p${state.participantsCreated}`;
  const participant: TargetParticipant = { id, name, token: `${id}.${hexAt(options.seed, state.participantsCreated)}` };
  found.value.participants.set(id, participant);
  state.participantsTotal += 1;
  return { ok: true, value: participant };
}

export function removeParticipant(state: MeetingStore, meetingId: string, participantId: string): MeetingResult<TargetParticipant> {
  const found = findMeeting(state, meetingId);
  if (!found.ok) return found;
  const participant = found.value.participants.get(participantId);
  if (participant === undefined) return { ok: false, refusal: 'unknown_participant' };
  found.value.participants.delete(participantId);
  state.participantsTotal -= 1;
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
