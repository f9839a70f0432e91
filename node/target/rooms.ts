// Signaling rooms: membership, fan-out, presence and per-client limits. A broadcast is encoded once for all sockets. A
// socket is dropped and counted if it reads too slowly (bufferedBytesMax), is silent for two heartbeats, or sends ten
// invalid messages. upgrade.ts handles admission.

import { type RawData, WebSocket } from 'ws';
import { countEnd, countStart } from './counters.ts';
import { drawAt, RANDOM_STREAMS } from './random.ts';
import { CLOSE_CODES, parseClientMessage, type ServerMessage } from './room-protocol.ts';
import type { TargetService } from './service.ts';

interface Member {
  participantId: string;
  meetingId: string;
  socket: WebSocket;
  rejectedMessages: number;
  heardSinceHeartbeat: boolean;
}

export type Rooms = Map<string, Map<string, Member>>;

/** Prevents a broken client from keeping the server busy with error replies. */
const REJECTED_MESSAGES_MAX = 10;

function encode(message: ServerMessage): Buffer {
  return Buffer.from(JSON.stringify(message), 'utf8');
}

/** For the sockets of other services: a client that reads too slowly is dropped as in a room, but is not counted. */
export function sendOrDrop({ options }: TargetService, socket: WebSocket, data: RawData | string, binary = false): void {
  if (socket.bufferedAmount > options.bufferedBytesMax) socket.terminate();
  else socket.send(data, { binary });
}

/** Returns true if the bytes were passed to the socket. */
function send(service: TargetService, member: Member, bytes: Buffer): boolean {
  if (member.socket.readyState !== WebSocket.OPEN) return false;
  if (member.socket.bufferedAmount > service.options.bufferedBytesMax) {
    service.counters.sockets.slowDropped += 1;
    member.socket.terminate();
    return false;
  }
  member.socket.send(bytes, { binary: false });
  service.counters.messages.bytesOut += bytes.length;
  return true;
}

function announce(service: TargetService, meetingId: string, type: 'joined' | 'left' | 'muted' | 'unmuted', participantId: string): void {
  const room = service.rooms.get(meetingId);
  if (room === undefined) return;
  if (room.size > service.options.presenceMembersMax) {
    service.counters.messages.presenceSuppressed += 1;
    return;
  }
  const bytes = encode({ type, participantId, participants: room.size });
  for (const member of room.values()) {
    const isNewcomer = type === 'joined' && member.participantId === participantId;
    if (!isNewcomer && send(service, member, bytes)) service.counters.messages.presenceOut += 1;
  }
}

/** Counts a client's message, and applies the injected loss and delay to its fan-out. */
export function relayMessage(service: TargetService, fanOut: () => void): void {
  service.counters.messages.in += 1;
  const isDropped =
    drawAt(service.options.seed, RANDOM_STREAMS.messageDrop, service.counters.messages.in) < service.settings.messageDropRate;
  if (isDropped) service.counters.injected.messageDrop += 1;
  else service.clock.after(service.settings.roomDelayMs, fanOut);
}

function deliver(service: TargetService, from: Member, message: ServerMessage): void {
  relayMessage(service, () => {
    const bytes = encode(message);
    for (const member of service.rooms.get(from.meetingId)?.values() ?? []) {
      if (send(service, member, bytes)) service.counters.messages.out += 1;
    }
  });
}

function reject(service: TargetService, member: Member, reason: string): void {
  service.counters.messages.refused += 1;
  member.rejectedMessages += 1;
  send(service, member, encode({ type: 'error', reason }));
  if (member.rejectedMessages < REJECTED_MESSAGES_MAX || member.socket.readyState !== WebSocket.OPEN) return;
  service.counters.sockets.closedForErrors += 1;
  member.socket.close(CLOSE_CODES.tooManyErrors, 'too many refused messages');
}

function receive(service: TargetService, member: Member, raw: Buffer, isBinary: boolean): void {
  member.heardSinceHeartbeat = true;
  service.counters.messages.bytesIn += raw.length;
  const message = parseClientMessage(raw, isBinary, service.options.messageBytesMax);
  switch (message.type) {
    case 'message':
      deliver(service, member, { ...message, from: member.participantId });
      break;
    case 'ping':
      service.counters.messages.pings += 1;
      service.clock.after(service.settings.roomDelayMs, () => send(service, member, encode({ type: 'pong', id: message.id })));
      break;
    case 'mute':
    case 'unmute':
      announce(service, member.meetingId, `${message.type}d`, member.participantId);
      break;
    case 'invalid':
      reject(service, member, message.reason);
      break;
  }
}

/** Removes the member unless a newer socket has replaced it. */
function removeMember(service: TargetService, member: Member): void {
  const room = service.rooms.get(member.meetingId);
  if (room?.get(member.participantId) !== member) return;
  room.delete(member.participantId);
  if (room.size === 0) service.rooms.delete(member.meetingId);
  announce(service, member.meetingId, 'left', member.participantId);
}

/** Adds an accepted socket to its room. A participant's second socket replaces the first, which is how clients reconnect. */
export function joinRoom(service: TargetService, meetingId: string, participantId: string, socket: WebSocket): void {
  const member: Member = { participantId, meetingId, socket, rejectedMessages: 0, heardSinceHeartbeat: true };
  const room = service.rooms.getOrInsertComputed(meetingId, () => new Map<string, Member>());
  const previous = room.get(participantId);
  room.set(participantId, member);
  countStart(service.counters.sockets);
  socket.on('message', (raw: Buffer, isBinary: boolean) => receive(service, member, raw, isBinary));
  socket.on('pong', () => {
    member.heardSinceHeartbeat = true;
  });
  socket.on('close', () => {
    countEnd(service.counters.sockets);
    removeMember(service, member);
  });
  send(service, member, encode({ type: 'welcome', participantId, participants: room.size }));
  if (previous === undefined) announce(service, meetingId, 'joined', participantId);
  else {
    service.counters.sockets.replaced += 1;
    previous.socket.close(CLOSE_CODES.replaced, 'replaced by a newer connection');
  }
}

export function leaveRoom(service: TargetService, meetingId: string, participantId: string): void {
  const member = service.rooms.get(meetingId)?.get(participantId);
  if (member === undefined) return;
  removeMember(service, member);
  member.socket.close(CLOSE_CODES.ended, 'participant removed');
}

export function endRoom(service: TargetService, meetingId: string): void {
  const bytes = encode({ type: 'ended' });
  const members = service.rooms.get(meetingId)?.values() ?? [];
  service.rooms.delete(meetingId);
  for (const member of members) {
    send(service, member, bytes);
    member.socket.close(CLOSE_CODES.ended, 'meeting ended');
  }
}

/** Called on every heartbeat: drops sockets that did not respond to the last ping, and pings the others. */
export function sweepRooms(service: TargetService): void {
  for (const member of service.rooms.values().flatMap((room) => room.values())) {
    if (!member.heardSinceHeartbeat) {
      service.counters.sockets.silentDropped += 1;
      member.socket.terminate();
    } else if (member.socket.readyState === WebSocket.OPEN) {
      member.heardSinceHeartbeat = false;
      member.socket.ping();
    }
  }
}
