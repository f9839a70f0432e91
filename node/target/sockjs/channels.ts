// Channels over SockJS. A message from any session goes to all sessions of its channel, including the sender.

import type { WebSocket } from 'ws';
import { parseJson } from '../../base/json-path.ts';
import { countEnd, countStart } from '../counters.ts';
import { relayMessage } from '../rooms.ts';
import type { TargetService } from '../service.ts';
import { type SockJsReceiver, SockJsSession } from './session.ts';

export interface SockJsChannels {
  readonly members: Map<string, Set<SockJsSession>>;
  /** The sessions of the HTTP transports. A WebSocket needs no lookup. */
  readonly sessionsById: Map<string, SockJsSession>;
}

export function openSession(service: TargetService, channel: string, id?: string): SockJsSession {
  const { members, sessionsById } = service.sockJs;
  const sessions = members.get(channel) ?? new Set();
  const session = new SockJsSession(service, channel, () => {
    countEnd(service.counters.sockets);
    if (id !== undefined) sessionsById.delete(id);
    sessions.delete(session);
    if (sessions.size === 0) members.delete(channel);
  });
  countStart(service.counters.sockets);
  members.set(channel, sessions.add(session));
  if (id !== undefined) sessionsById.set(id, session);
  return session;
}

/** Returns false unless the payload is a JSON array of strings. */
export function publishPayload(service: TargetService, channel: string, payload: string): boolean {
  const messages = parseJson(payload);
  if (!Array.isArray(messages) || !messages.every((message) => typeof message === 'string')) return false;
  for (const message of messages) {
    service.counters.messages.bytesIn += Buffer.byteLength(message);
    relayMessage(service, () => {
      for (const session of service.sockJs.members.get(channel) ?? []) session.send(message);
    });
  }
  return true;
}

export function joinOverWebSocket(service: TargetService, channel: string, socket: WebSocket): void {
  const session = openSession(service, channel);
  const receiver: SockJsReceiver = {
    write(frame) {
      socket.send(frame);
      return true;
    },
    bufferedBytes: () => socket.bufferedAmount,
    end: () => socket.close(1000),
  };
  socket.on('close', () => session.onDisconnect(receiver));
  socket.on('message', (data) => {
    if (!publishPayload(service, channel, String(data))) session.close(3000, 'Broken framing.');
  });
  session.attach(receiver);
}

export function closeChannels({ sockJs }: TargetService, code: number, reason: string): void {
  for (const sessions of sockJs.members.values()) for (const session of sessions) session.close(code, reason);
}
