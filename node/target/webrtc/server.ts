// The WebRTC side of the target: its network and links, the WHIP and WHEP sessions, and the SFU rooms. It is loaded on
// demand (routes.ts). Unlike the rest of the target, it is built on the generator's own code
// and therefore cannot verify that code; the Janus and Chromium tests in test/long do that.

import type { WebSocket } from 'ws';
import { createUdpNetwork } from '../../protocols/media/udp/network.ts';
import { createLinks } from '../../protocols/webrtc/link/links.ts';
import { createTimers } from '../../runtime/worker/timers.ts';
import type { StreamOwner } from '../calls/media-stream.ts';
import { isMixed, type TargetService } from '../service.ts';
import { WebrtcCall } from './call.ts';
import { isFull } from './connection.ts';
import { rejectSocket, SfuMember } from './member.ts';
import { SfuRoom } from './room.ts';
import { TestStream } from './test-stream.ts';
import { WhipSessions } from './whip-sessions.ts';

/** Every member is notified of every other, so the cost of joins is quadratic. */
const MEMBERS_MAX = 200;
const OTHERS_DEFAULT = 4;
const OTHERS_MAX = 50;
const NAME_CHARACTERS_MAX = 100;

export type WebrtcServer = ReturnType<typeof startWebrtc>;

export function startWebrtc(service: TargetService) {
  const nowMs = (): number => service.clock.nowMs();
  const clock = createTimers({
    nowMs,
    onFired() {},
    onError(error) {
      throw error;
    },
  });
  const network = createUdpNetwork({ nowMs });
  const links = createLinks({ clock, network });
  const whipSessions = new WhipSessions(service, links, new TestStream(clock, service.options));
  const rooms = new Map<string, SfuRoom>();

  /** Accepts a WebSocket for /sfu/ROOM. `address` is the client's address. */
  function join(socket: WebSocket, address: string, { pathname, searchParams }: URL): void {
    const name = searchParams.get('name') || `guest-${service.nextViewer()}`;
    const others = Number(searchParams.get('others') ?? OTHERS_DEFAULT);
    if (name.length > NAME_CHARACTERS_MAX) return rejectSocket(socket, `name: expected at most ${NAME_CHARACTERS_MAX} characters`);
    if (!Number.isInteger(others) || others < 0 || others > OTHERS_MAX) return rejectSocket(socket, `others: expected 0 to ${OTHERS_MAX}`);
    if (isFull(service)) return rejectSocket(socket, 'the limit of peer connections is reached');
    const room = rooms.get(pathname) ?? new SfuRoom(service.clock, () => rooms.delete(pathname));
    if (room.members.size >= MEMBERS_MAX) return rejectSocket(socket, `the room is full: the limit is ${MEMBERS_MAX}`);
    rooms.set(pathname, room);
    const meetingId = pathname.slice('/sfu/'.length);
    const mixedMeetingId = isMixed(service, meetingId) ? meetingId : null;
    const hasSelfView = mixedMeetingId !== null && service.meetings.byId.get(meetingId)?.switchesVideo === true;
    const member = new SfuMember(service, links, room, { socket, address, name, others, mixedMeetingId, hasSelfView });
    room.members.add(member);
    void member.open();
  }

  /** Returns null at the limit of peer connections. */
  const createCall = (owner: StreamOwner, onClosed: () => void): WebrtcCall | null =>
    isFull(service) ? null : new WebrtcCall(service, links, owner, onClosed);

  function stop(): void {
    whipSessions.stop();
    for (const room of rooms.values()) room.stop();
    links.close();
    network.close();
    clock.close();
  }

  return { whipSessions, join, createCall, stop };
}
