// All webcasts of the target. This file accepts viewers' sockets, handles their messages, and runs the timers for
// broadcasts and pings. Pings are spread over the heartbeat interval: each viewer belongs to one slot, and one slot is
// pinged at a time.

import type { IncomingMessage } from 'node:http';
import { countEnd, countStart } from '../counters.ts';
import { CLOSE_CODES, parseJsonObject } from '../room-protocol.ts';
import type { TargetService } from '../service.ts';
import { acceptKeyFor, textFrame } from './frames.ts';
import { viewerOfToken } from './tokens.ts';
import { WebcastViewer } from './viewer.ts';
import { Webcast } from './webcast.ts';

const TICK_MS = 100;
const SLOTS = 64;
/** Limits the error responses that one broken client can cause. */
const REJECTED_MESSAGES_MAX = 10;

export class Webcasts {
  readonly #service: TargetService;
  readonly #byId = new Map<string, Webcast>();
  readonly #slots = Array.from({ length: SLOTS }, () => new Set<WebcastViewer>());
  readonly #stopTimers: (() => void)[];
  #slot = 0;

  constructor(service: TargetService) {
    this.#service = service;
    const { clock, options } = service;
    this.#stopTimers = [
      clock.every(TICK_MS, () => {
        for (const webcast of this.#byId.values()) webcast.tick(clock.nowMs());
      }),
      clock.every(options.heartbeatMs / SLOTS, () => this.#pingSlot()),
    ];
  }

  find(id: string): Webcast | undefined {
    return this.#byId.get(id);
  }

  /** Handles an upgrade request. Returns 101, or the status with which to reject it. */
  enter(id: string, token: string | null, { method, headers, socket }: IncomingMessage, head: Buffer): 101 | 400 | 401 {
    const viewerId = viewerOfToken(this.#service.options.seed, token);
    if (viewerId === undefined) return 401;
    const key = headers['sec-websocket-key'] ?? '';
    const isValid = method === 'GET' && headers['sec-websocket-version'] === '13' && /^[\w+/]{22}==$/.test(key);
    if (!isValid || headers.upgrade?.toLowerCase() !== 'websocket') return 400;
    const webcast = this.#byId.getOrInsertComputed(id, () => new Webcast(this.#service, id));
    const { viewers } = this.#service.counters.webcasts;
    const slot = viewers.total % SLOTS;
    const viewer = new WebcastViewer(viewerId, webcast, slot, socket, this, this.#service.options.messageBytesMax);
    this.#slots[slot]!.add(viewer);
    countStart(viewers);
    webcast.viewers.add(viewer);
    const lines = [
      'HTTP/1.1 101 Switching Protocols',
      'upgrade: websocket',
      'connection: Upgrade',
      `sec-websocket-accept: ${acceptKeyFor(key)}`,
    ];
    const welcome = textFrame({ type: 'welcome', viewerId, viewers: webcast.viewers.size });
    socket.write(Buffer.concat([Buffer.from(`${lines.join('\r\n')}\r\n\r\n`), welcome]));
    if (head.length > 0) viewer.receive(head);
    return 101;
  }

  message(viewer: WebcastViewer, text: string): void {
    const { webcast } = viewer;
    const counts = this.#service.counters.webcasts.in;
    const message = parseJsonObject(text);
    let error: string | undefined;
    switch (message?.type) {
      case 'ping':
        counts.pings += 1;
        webcast.sendTo(viewer, textFrame({ type: 'pong', id: message.id }));
        return;
      case 'chat':
        if (webcast.chat(viewer, message)) counts.chat += 1;
        else counts.refused += 1;
        return;
      case 'answer':
        error = webcast.answer(viewer, message.poll, message.choice);
        if (error === undefined) counts.answers += 1;
        break;
      default:
        error = 'expected a JSON object with type chat, answer or ping';
    }
    if (error === undefined) return;
    counts.refused += 1;
    viewer.rejectedMessages += 1;
    webcast.sendTo(viewer, textFrame({ type: 'error', reason: error }));
    if (viewer.rejectedMessages < REJECTED_MESSAGES_MAX) return;
    this.#service.counters.webcasts.viewers.closedForErrors += 1;
    viewer.close(CLOSE_CODES.tooManyErrors, 'too many refused messages');
  }

  left(viewer: WebcastViewer): void {
    const { webcast, slot } = viewer;
    if (!this.#slots[slot]!.delete(viewer)) return;
    webcast.viewers.delete(viewer);
    if (webcast.viewers.size === 0) this.#byId.delete(webcast.id);
    countEnd(this.#service.counters.webcasts.viewers);
  }

  #pingSlot(): void {
    this.#slot = (this.#slot + 1) % SLOTS;
    for (const viewer of this.#slots[this.#slot]!) {
      if (viewer.isResponsive) viewer.ping();
      else {
        this.#service.counters.webcasts.viewers.silentDropped += 1;
        viewer.socket.destroy();
      }
    }
  }

  stop(): void {
    for (const stop of this.#stopTimers) stop();
    for (const viewer of this.#slots.flatMap((slot) => [...slot])) viewer.close(CLOSE_CODES.goingAway, 'server is stopping');
  }
}
