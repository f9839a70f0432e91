// A card board that speaks Socket.IO (protocol revision 5, over the WebSocket transport and in the main namespace only).
// Clients join channels and create cards, and the members of a channel are told of each card.

import type { WebSocket } from 'ws';
import { parseJson } from '../base/json-path.ts';
import { sendOrDrop } from './rooms.ts';
import type { TargetService } from './service.ts';

const ENGINE_SETTINGS = { upgrades: [], pingInterval: 25_000, pingTimeout: 20_000, maxPayload: 1_000_000 };
const CHANNELS_PER_CLIENT_MAX = 100;
const EVENT = /^42(\d*)(\[.*)$/s;

export class Board {
  readonly #service: TargetService;
  readonly #members = new Map<string, Set<WebSocket>>();
  #clients = 0;
  #cards = 0;

  constructor(service: TargetService) {
    this.#service = service;
  }

  enter(socket: WebSocket): void {
    const sid = `client-${++this.#clients}`;
    const channels = new Set<string>();
    const stopPings = this.#service.clock.every(ENGINE_SETTINGS.pingInterval, () => sendOrDrop(this.#service, socket, '2'));
    socket.on('close', () => {
      stopPings();
      for (const channel of channels) {
        const members = this.#members.get(channel);
        if (members?.delete(socket) && members.size === 0) this.#members.delete(channel);
      }
    });
    socket.on('message', (data) => {
      const text = String(data);
      if (/^40(\{|$)/.test(text)) return sendOrDrop(this.#service, socket, `40${JSON.stringify({ sid })}`);
      const [, ackId = '', json = ''] = EVENT.exec(text) ?? [];
      const [event, argument] = (parseJson(json) as unknown[] | undefined) ?? [];
      const result = this.#handle(socket, channels, event, argument);
      if (ackId !== '') sendOrDrop(this.#service, socket, `43${ackId}${JSON.stringify([result])}`);
    });
    sendOrDrop(this.#service, socket, `0${JSON.stringify({ sid, ...ENGINE_SETTINGS })}`);
  }

  /** Returns the argument of the acknowledgment. */
  #handle(socket: WebSocket, channels: Set<string>, event: unknown, argument: unknown): object {
    const { channel, title } = (argument ?? {}) as { channel?: unknown; title?: unknown };
    if (typeof channel !== 'string' || (event !== 'join' && event !== 'createCard')) return { ok: false, error: 'bad_request' };
    if (event === 'join') {
      if (channels.size >= CHANNELS_PER_CLIENT_MAX) return { ok: false, error: 'too_many_channels' };
      channels.add(channel);
      this.#members.set(channel, (this.#members.get(channel) ?? new Set()).add(socket));
      return { ok: true };
    }
    if (!channels.has(channel)) return { ok: false, error: 'not_joined' };
    const id = ++this.#cards;
    const message = `42${JSON.stringify(['cardCreated', { id, channel, title }])}`;
    for (const member of this.#members.get(channel) ?? []) sendOrDrop(this.#service, member, message);
    return { ok: true, id };
  }
}
