// Everything the running target holds, and the two acts that touch meetings, rooms, calls and counters together.
// Handlers get a Service and nothing else, so a test can build one without listening.

import { bracketed } from '../../node/wire/sip/text.ts';
import type { Caller } from './calls/seat.ts';
import type { Clock } from './clock.ts';
import { type Counters, createCounters, end } from './counters.ts';
import { createGate, type Gate } from './gate.ts';
import { createMeetings, deleteMeeting, type Meeting, type Meetings, type Result, removeParticipant } from './meetings.ts';
import { type Settings, settingsOf, type TargetOptions } from './options.ts';
import { createRooms, endRoom, leaveRoom, type Rooms } from './rooms.ts';
import type { Webcasts } from './webcast/webcasts.ts';
import type { Webrtc } from './webrtc/server.ts';

export interface Service {
  readonly options: TargetOptions;
  readonly clock: Clock;
  readonly counters: Counters;
  readonly gate: Gate;
  readonly meetings: Meetings;
  readonly rooms: Rooms;
  readonly startedAtMs: number;
  settings: Settings;
  /** It depends on a store, and has no session there. */
  isStoreGone: boolean;
  /** By SIP and H.323, from ringing on. */
  readonly callers: { readonly byMeeting: WeakMap<Meeting, Set<Caller>>; readonly byParticipant: Map<string, Caller> };
  /** Null while there is no such server. */
  readonly ports: Record<'sip' | 'h323' | 'gatekeeper', number | null>;
  /** Null while nobody listens. */
  webcasts: Webcasts | null;
  /** Null until a request needs it: see `webrtcOf`. */
  webrtc: Promise<Webrtc | null> | null;
  /** A number for one more viewer of webcasts and streams. */
  nextViewer(): number;
}

export function createService(options: TargetOptions, clock: Clock): Service {
  let viewerCount = 0;
  return {
    options,
    clock,
    counters: createCounters(),
    gate: createGate(),
    meetings: createMeetings(),
    rooms: createRooms(),
    startedAtMs: clock.nowMs(),
    settings: settingsOf(options),
    isStoreGone: false,
    callers: { byMeeting: new WeakMap(), byParticipant: new Map() },
    ports: { sip: null, h323: null, gatekeeper: null },
    webcasts: null,
    webrtc: null,
    nextViewer: () => {
      viewerCount += 1;
      return viewerCount;
    },
  };
}

/** What callers of a meeting dial; `host` as the asker reached the target. */
export function meetingUri({ ports }: Service, scheme: 'sip' | 'h323', meetingId: string, host: string): string | undefined {
  return ports[scheme] === null ? undefined : `${scheme}:${meetingId}@${bracketed(host)}:${ports[scheme]}`;
}

/** Ends the meeting for everyone: participants are gone, sockets hear `ended` and are closed, calls are ended. */
export function endMeeting(service: Service, meetingId: string): Result<null> {
  const deleted = deleteMeeting(service.meetings, meetingId);
  if (!deleted.ok) return deleted;
  end(service.counters.meetings);
  end(service.counters.participants, deleted.value.participants.size);
  endRoom(service, meetingId);
  for (const caller of service.callers.byMeeting.get(deleted.value) ?? []) caller.hangUp('meeting');
  return { ok: true, value: null };
}

/** Takes one participant out; its socket, if any, is closed and the room hears `left`; its call, if any, is ended. */
export function dismissParticipant(service: Service, meetingId: string, participantId: string): Result<null> {
  const removed = removeParticipant(service.meetings, meetingId, participantId);
  if (!removed.ok) return removed;
  end(service.counters.participants);
  leaveRoom(service, meetingId, participantId);
  service.callers.byParticipant.get(participantId)?.hangUp('participant');
  return { ok: true, value: null };
}
