// The state of meetings and participants, with admission rules and limits. rooms.ts handles the sockets and api.ts the
// status codes. IDs are sequential, and passcodes and tokens derive from the seed, so runs are repeatable. Tokens are
// therefore predictable, which is acceptable only in a test target.

import { countEnd, countStart, type TargetCounters } from './counters.ts';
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

export type MeetingError = 'unknown_meeting' | 'unknown_participant' | 'wrong_passcode' | 'too_many_meetings' | 'too_many_participants';

/** Nine digits, like common meeting IDs, so that they are not mistaken for counts. */
const FIRST_MEETING_ID = 100_000_000;
/** A meeting that is created on the first call, so that callers can dial in without creating one. */
export const OPEN_MEETING = 'echo';

/** Six digits without a leading zero, so that the passcode survives as an unquoted JSON number. */
function passcodeAt(seed: number, index: number): string {
  return String(100_000 + (bitsAt(seed, RANDOM_STREAMS.passcode, index) % 900_000));
}

function hexAt(seed: number, index: number): string {
  return bitsAt(seed, RANDOM_STREAMS.token, index).toString(16).padStart(8, '0');
}

/** It keeps the counters of meetings and participants, and enforces its limits with them. */
export class MeetingStore {
  readonly byId = new Map<string, TargetMeeting>();
  readonly #options: TargetOptions;
  readonly #counters: TargetCounters;
  #createdCount = 0;

  constructor(options: TargetOptions, counters: TargetCounters) {
    this.#options = options;
    this.#counters = counters;
  }

  create(title: string, passcode?: string): TargetMeeting | MeetingError {
    if (this.byId.size >= this.#options.meetingsMax) return 'too_many_meetings';
    const index = this.#createdCount++;
    return this.#add(String(FIRST_MEETING_ID + index), title, passcode ?? passcodeAt(this.#options.seed, index));
  }

  /** Returns the meeting that a caller reaches with this number. */
  dial(id: string): TargetMeeting | undefined {
    return this.byId.get(id) ?? (id === OPEN_MEETING ? this.#add(id, id, '0000') : undefined);
  }

  delete(meeting: TargetMeeting): void {
    this.byId.delete(meeting.id);
    countEnd(this.#counters.meetings);
    countEnd(this.#counters.participants, meeting.participants.size);
  }

  addParticipant(meetingId: string, name: string, passcode: string): TargetParticipant | MeetingError {
    const { participantsMax, participantsTotalMax, seed } = this.#options;
    const counter = this.#counters.participants;
    const meeting = this.byId.get(meetingId);
    if (meeting === undefined) return 'unknown_meeting';
    if (meeting.passcode !== passcode) return 'wrong_passcode';
    if (meeting.participants.size >= participantsMax || counter.active >= participantsTotalMax) return 'too_many_participants';
    countStart(counter);
    const id = `p${counter.total}`;
    const participant = { id, name, token: `${id}.${hexAt(seed, counter.total)}` };
    meeting.participants.set(id, participant);
    return participant;
  }

  removeParticipant(meetingId: string, participantId: string): MeetingError | null {
    const meeting = this.byId.get(meetingId);
    if (meeting === undefined) return 'unknown_meeting';
    if (!meeting.participants.delete(participantId)) return 'unknown_participant';
    countEnd(this.#counters.participants);
    return null;
  }

  #add(id: string, title: string, passcode: string): TargetMeeting {
    const meeting: TargetMeeting = { id, title, passcode, participants: new Map() };
    this.byId.set(id, meeting);
    countStart(this.#counters.meetings);
    return meeting;
  }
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
