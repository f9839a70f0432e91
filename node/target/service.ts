// The state of the running target, and the two operations that affect meetings, rooms, calls and counters together.
// Handlers depend only on this object, so tests can build one without listening.

import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';
import { bracketed } from '../protocols/sip/codec/text.ts';
import type { Caller } from './calls/seat.ts';
import type { TargetClock } from './clock.ts';
import { countEnd, createCounters, type TargetCounters } from './counters.ts';
import { createGate, type RequestGate } from './gate.ts';
import {
  createMeetingStore,
  deleteMeeting,
  type MeetingResult,
  type MeetingStore,
  removeParticipant,
  type TargetMeeting,
} from './meetings.ts';
import { AudioMixer } from './mixer/mixer.ts';
import { type TargetOptions, type TargetSettings, targetSettingsOf } from './options.ts';
import { endRoom, leaveRoom, type Rooms } from './rooms.ts';
import type { SockJsChannels } from './sockjs/channels.ts';
import type { Webcasts } from './webcast/webcasts.ts';
import type { WebrtcServer } from './webrtc/server.ts';

export interface TargetService {
  readonly options: TargetOptions;
  readonly clock: TargetClock;
  readonly counters: TargetCounters;
  readonly gate: RequestGate;
  readonly meetings: MeetingStore;
  readonly rooms: Rooms;
  readonly sockJs: SockJsChannels;
  readonly mixer: AudioMixer;
  readonly startedAtMs: number;
  settings: TargetSettings;
  /** True if the target depends on a store and has no connection to it. */
  isStoreDown: boolean;
  /** SIP and H.323 callers, from ringing on. */
  readonly callers: { readonly byMeeting: WeakMap<TargetMeeting, Set<Caller>>; readonly byParticipant: Map<string, Caller> };
  /** Null for a server that is not running. */
  readonly ports: Record<'sip' | 'h323' | 'gatekeeper', number | null>;
  /** Null until the target is listening. */
  webcasts: Webcasts | null;
  /** Takes a WebSocket and its TCP connection. Null if SIP is off. */
  acceptSipSocket: ((webSocket: WebSocket, socket: Socket) => void) | null;
  /** Null until a request needs it; see `webrtcOf`. */
  webrtc: Promise<WebrtcServer | null> | null;
  /** Returns the next viewer number for webcasts and streams. */
  nextViewer(): number;
}

export function createTargetService(options: TargetOptions, clock: TargetClock): TargetService {
  let viewerCount = 0;
  const service: TargetService = {
    options,
    clock,
    counters: createCounters(),
    gate: createGate(),
    meetings: createMeetingStore(),
    rooms: new Map(),
    sockJs: { members: new Map(), sessionsById: new Map() },
    mixer: new AudioMixer(clock, options.seed, () => service.settings.mixFault),
    startedAtMs: clock.nowMs(),
    settings: targetSettingsOf(options),
    isStoreDown: false,
    callers: { byMeeting: new WeakMap(), byParticipant: new Map() },
    ports: { sip: null, h323: null, gatekeeper: null },
    webcasts: null,
    acceptSipSocket: null,
    webrtc: null,
    nextViewer: () => ++viewerCount,
  };
  return service;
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
export function endMeeting(service: TargetService, meetingId: string): MeetingResult<null> {
  const deleted = deleteMeeting(service.meetings, meetingId);
  if (!deleted.ok) return deleted;
  countEnd(service.counters.meetings);
  countEnd(service.counters.participants, deleted.value.participants.size);
  endRoom(service, meetingId);
  for (const caller of service.callers.byMeeting.get(deleted.value) ?? []) caller.hangUp('meeting');
  return { ok: true, value: null };
}

/** Removes a participant, closes its socket, sends `left` to the room and hangs up its call. */
export function dismissParticipant(service: TargetService, meetingId: string, participantId: string): MeetingResult<null> {
  const removed = removeParticipant(service.meetings, meetingId, participantId);
  if (!removed.ok) return removed;
  countEnd(service.counters.participants);
  leaveRoom(service, meetingId, participantId);
  service.callers.byParticipant.get(participantId)?.hangUp('participant');
  return { ok: true, value: null };
}
