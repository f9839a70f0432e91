// The WebRTC side of the target: its network and links, the WHIP and WHEP sessions, and the SFU rooms. It is loaded on
// the first request that needs it (routes.ts). Unlike the rest of the target, it is built on the generator's own code
// and therefore cannot verify that code; the Janus and Chromium tests in test/long do that.

import type { WebSocket } from 'ws';
import { createUdpNetwork } from '../../../node/media/udp-network.ts';
import { createLinks } from '../../../node/webrtc/link/links.ts';
import { createTimers } from '../../../node/worker/timers.ts';
import type { Service } from '../service.ts';
import { isFull } from './connection.ts';
import { Member, refuse } from './member.ts';
import { OwnStream } from './own-stream.ts';
import { Room } from './room.ts';
import { Stages } from './stages.ts';

/** Every member is notified of every other, so the cost of joins is quadratic. */
const MEMBERS_MAX = 200;
const OTHERS_USUAL = 4;
const OTHERS_MAX = 50;
const NAME_CHARACTERS_MAX = 100;

export interface Webrtc {
  readonly stages: Stages;
  /** Accepts a WebSocket for /sfu/ROOM. `address` is the client's address. */
  join(socket: WebSocket, address: string, url: URL): void;
  stop(): void;
}

export function startWebrtc(service: Service): Webrtc {
  const nowMs = (): number => service.clock.nowMs();
  const clock = createTimers({
    nowMs,
    onFired() {},
    onFault(error) {
      throw error;
    },
  });
  const network = createUdpNetwork({ nowMs });
  const links = createLinks({ clock, network });
  const stages = new Stages(service, links, new OwnStream(clock, service.options));
  const rooms = new Map<string, Room>();

  function join(socket: WebSocket, address: string, { pathname, searchParams }: URL): void {
    const name = searchParams.get('name') || `guest-${service.nextViewer()}`;
    const others = Number(searchParams.get('others') ?? OTHERS_USUAL);
    if (name.length > NAME_CHARACTERS_MAX) return refuse(socket, `name: expected at most ${NAME_CHARACTERS_MAX} characters`);
    if (!Number.isInteger(others) || others < 0 || others > OTHERS_MAX) return refuse(socket, `others: expected 0 to ${OTHERS_MAX}`);
    if (isFull(service)) return refuse(socket, 'the limit of peer connections is reached');
    const room = rooms.get(pathname) ?? new Room(service.clock, () => rooms.delete(pathname));
    if (room.members.size >= MEMBERS_MAX) return refuse(socket, `the room is full: the limit is ${MEMBERS_MAX}`);
    rooms.set(pathname, room);
    const member = new Member(service, links, room, { socket, address, name, others });
    room.members.add(member);
    void member.open();
  }

  function stop(): void {
    stages.stop();
    for (const room of rooms.values()) room.stop();
    links.close();
    network.close();
    clock.close();
  }

  return { stages, join, stop };
}
