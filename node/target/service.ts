// The state of the running target, and the two operations that affect meetings, rooms, calls and counters together.
// Handlers depend only on this object, so tests can build one without listening.

import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';
import { bracketed } from '../protocols/sip/codec/text.ts';
import type { Caller } from './calls/seat.ts';
import type { TargetClock } from './clock.ts';
import { createCounters } from './counters.ts';
import { createGate } from './gate.ts';
import { type MeetingError, MeetingStore, type TargetMeeting } from './meetings.ts';
import { AudioMixer } from './mixer/mixer.ts';
import { type TargetOptions, type TargetSettings, targetSettingsOf } from './options.ts';
import { endRoom, leaveRoom, type Rooms } from './rooms.ts';
import type { SockJsChannels } from './sockjs/channels.ts';
import type { Webcasts } from './webcast/webcasts.ts';
import type { WebrtcServer } from './webrtc/server.ts';

export class TargetService {
  readonly options: TargetOptions;
  readonly clock: TargetClock;
  readonly counters = createCounters();
  readonly gate = createGate();
  readonly meetings: MeetingStore;
  readonly rooms: Rooms = new Map();
  readonly sockJs: SockJsChannels = { members: new Map(), sessionsById: new Map() };
  readonly mixer: AudioMixer;
  readonly startedAtMs: number;
  settings: TargetSettings;
  /** True if the target depends on a store and has no connection to it. */
  isStoreDown = false;
  /** SIP and H.323 callers, from ringing on. */
  readonly callers = { byMeeting: new WeakMap<TargetMeeting, Set<Caller>>(), byParticipant: new Map<string, Caller>() };
  /** Null for a server that is not running. */
  readonly ports: Record<'sip' | 'h323' | 'gatekeeper', number | null> = { sip: null, h323: null, gatekeeper: null };
  /** Null until the target is listening. */
  webcasts: Webcasts | null = null;
  /** Takes a WebSocket and its TCP connection. Null if SIP is off. */
  acceptSipSocket: ((webSocket: WebSocket, socket: Socket) => void) | null = null;
  /** Null until a request needs it; see `webrtcOf`. */
  webrtc: Promise<WebrtcServer | null> | null = null;
  #viewerCount = 0;

  constructor(options: TargetOptions, clock: TargetClock) {
    this.options = options;
    this.clock = clock;
    this.meetings = new MeetingStore(options, this.counters);
    this.mixer = new AudioMixer(clock, options.seed, () => this.settings.mixFault);
    this.startedAtMs = clock.nowMs();
    this.settings = targetSettingsOf(options);
  }

  /** Returns the next viewer number for webcasts and streams. */
  nextViewer(): number {
    return ++this.#viewerCount;
  }
}

/** A meeting's own request for a mix replaces only the default, so that the other modes apply to all meetings. */
export function isMixed({ settings: { sipMedia }, meetings }: TargetService, meetingId: string): boolean {
  return sipMedia === 'mix' || (sipMedia === 'echo' && meetings.byId.get(meetingId)?.wantsMix === true);
}

/** Returns the URI that callers dial for a meeting. `host` is the name that the client used. */
export function meetingUri({ ports }: TargetService, scheme: 'sip' | 'h323', meetingId: string, host: string): string | undefined {
  return ports[scheme] === null ? undefined : `${scheme}:${meetingId}@${bracketed(host)}:${ports[scheme]}`;
}

/** Ends a meeting: removes its participants, sends `ended` to its sockets and closes them, and hangs up its calls. */
export function endMeeting(service: TargetService, meeting: TargetMeeting): void {
  service.meetings.delete(meeting);
  endRoom(service, meeting.id);
  for (const caller of service.callers.byMeeting.get(meeting) ?? []) caller.hangUp('meeting');
}

/** Removes a participant, closes its socket, sends `left` to the room and hangs up its call. */
export function dismissParticipant(service: TargetService, meetingId: string, participantId: string): MeetingError | null {
  const error = service.meetings.removeParticipant(meetingId, participantId);
  if (error !== null) return error;
  leaveRoom(service, meetingId, participantId);
  service.callers.byParticipant.get(participantId)?.hangUp('participant');
  return null;
}
