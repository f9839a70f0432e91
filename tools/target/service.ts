// The state of the running target, and the two operations that affect meetings, rooms, calls and counters together.
// Handlers depend only on this object, so tests can build one without listening.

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
  /** True if the target depends on a store and has no connection to it. */
  isStoreGone: boolean;
  /** SIP and H.323 callers, from ringing on. */
  readonly callers: { readonly byMeeting: WeakMap<Meeting, Set<Caller>>; readonly byParticipant: Map<string, Caller> };
  /** Null for a server that is not running. */
  readonly ports: Record<'sip' | 'h323' | 'gatekeeper', number | null>;
  /** Null until the target is listening. */
  webcasts: Webcasts | null;
  /** Null until a request needs it; see `webrtcOf`. */
  webrtc: Promise<Webrtc | null> | null;
  /** Returns the next viewer number for webcasts and streams. */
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

/** Returns the URI that callers dial for a meeting. `host` is the name that the client used. */
export function meetingUri({ ports }: Service, scheme: 'sip' | 'h323', meetingId: string, host: string): string | undefined {
  return ports[scheme] === null ? undefined : `${scheme}:${meetingId}@${bracketed(host)}:${ports[scheme]}`;
}

/** Ends a meeting: removes its participants, sends `ended` to its sockets and closes them, and hangs up its calls. */
export function endMeeting(service: Service, meetingId: string): Result<null> {
  const deleted = deleteMeeting(service.meetings, meetingId);
  if (!deleted.ok) return deleted;
  end(service.counters.meetings);
  end(service.counters.participants, deleted.value.participants.size);
  endRoom(service, meetingId);
  for (const caller of service.callers.byMeeting.get(deleted.value) ?? []) caller.hangUp('meeting');
  return { ok: true, value: null };
}

/** Removes a participant, closes its socket, sends `left` to the room and hangs up its call. */
export function dismissParticipant(service: Service, meetingId: string, participantId: string): Result<null> {
  const removed = removeParticipant(service.meetings, meetingId, participantId);
  if (!removed.ok) return removed;
  end(service.counters.participants);
  leaveRoom(service, meetingId, participantId);
  service.callers.byParticipant.get(participantId)?.hangUp('participant');
  return { ok: true, value: null };
}
