// One webcast: its viewers and its broadcasts. A broadcast is framed once and written in batches, so that 100,000
// writes do not block other work. Viewer counts, poll results and chat are rate-limited. A webcast exists as long as it
// has a viewer.

import type { WebcastStats } from '../counters.ts';
import type { TargetService } from '../service.ts';
import { textFrame } from './frames.ts';
import type { WebcastViewer } from './viewer.ts';

interface Poll {
  readonly id: number;
  readonly question: string;
  readonly choices: readonly string[];
  readonly answers: number[];
  hasNewAnswers: boolean;
}

/** Viewers written to before yielding, which takes about 10 ms. */
const BATCH_VIEWERS = 2_000;
const BATCH_PAUSE_MS = 1;
const DEFAULT_POLL = { question: 'Can you hear us well?', choices: ['yes', 'no'] };

export class Webcast {
  readonly id: string;
  readonly viewers = new Set<WebcastViewer>();
  readonly #service: TargetService;
  readonly #stats: WebcastStats;
  readonly #queue: Buffer[] = [];
  #isSending = false;
  #poll: Poll | null = null;
  #pollCount = 0;
  #eventCount = 0;
  #announcedViewers = 0;
  #chatCount = 0;
  #chatSecond = 0;
  readonly #lastMs: { event: number; poll: number; news: number };

  constructor(service: TargetService, id: string) {
    this.id = id;
    this.#service = service;
    this.#stats = service.counters.webcasts;
    const nowMs = service.clock.nowMs();
    this.#lastMs = { event: nowMs, poll: nowMs, news: nowMs };
  }

  summary(): object {
    const { id, question, choices, answers } = this.#poll ?? {};
    return { id: this.id, viewers: this.viewers.size, events: this.#eventCount, poll: this.#poll && { id, question, choices, answers } };
  }

  startPoll({ question = DEFAULT_POLL.question, choices = DEFAULT_POLL.choices }: Partial<typeof DEFAULT_POLL>): number {
    this.#pollCount += 1;
    this.#poll = { id: this.#pollCount, question, choices, answers: choices.map(() => 0), hasNewAnswers: false };
    this.#lastMs.poll = this.#service.clock.nowMs();
    this.broadcast({ type: 'poll', poll: this.#pollCount, question, choices, sentAt: this.#wallMs() });
    return this.#pollCount;
  }

  /** Returns why the poll answer is rejected, or undefined if it was counted. */
  answer(viewer: WebcastViewer, pollId: unknown, choice: unknown): string | undefined {
    const poll = this.#poll;
    if (poll === null || pollId !== poll.id) return 'no such poll is open';
    const index = typeof choice === 'number' ? choice : poll.choices.indexOf(String(choice));
    if (poll.answers[index] === undefined) return "choice: expected one of the poll's choices, or its index from 0";
    if (viewer.answered === poll.id) return 'answered already';
    viewer.answered = poll.id;
    poll.answers[index] += 1;
    poll.hasNewAnswers = true;
    return undefined;
  }

  /** Returns whether the message was broadcast. Messages above the per-second limit are dropped. */
  chat(viewer: WebcastViewer, message: Readonly<Record<string, unknown>>): boolean {
    const second = Math.floor(this.#service.clock.nowMs() / 1_000);
    if (second !== this.#chatSecond) this.#chatCount = 0;
    this.#chatSecond = second;
    this.#chatCount += 1;
    if (this.#chatCount > this.#service.settings.webcastChatRps) return false;
    const { id, text, sentAt } = message;
    this.broadcast({ type: 'chat', id, from: viewer.id, text, sentAt });
    return true;
  }

  /** Called periodically to send the broadcasts that are due. */
  tick(nowMs: number): void {
    const { settings } = this.#service;
    if (nowMs - this.#lastMs.event >= settings.webcastEventMs) {
      this.#lastMs.event = nowMs;
      this.#eventCount += 1;
      this.broadcast({ type: 'event', id: this.#eventCount, sentAt: this.#wallMs() });
    }
    if (settings.webcastPollMs !== null && nowMs - this.#lastMs.poll >= settings.webcastPollMs) this.startPoll({});
    if (nowMs - this.#lastMs.news < settings.webcastNewsMs) return;
    const hasNewViewers = this.viewers.size !== this.#announcedViewers;
    if (!hasNewViewers && this.#poll?.hasNewAnswers !== true) return;
    this.#lastMs.news = nowMs;
    if (hasNewViewers) {
      this.#announcedViewers = this.viewers.size;
      this.broadcast({ type: 'presence', viewers: this.#announcedViewers });
    }
    if (this.#poll?.hasNewAnswers === true) {
      this.#poll.hasNewAnswers = false;
      this.broadcast({ type: 'results', poll: this.#poll.id, answers: this.#poll.answers });
    }
  }

  broadcast(message: object): void {
    this.#stats.broadcasts += 1;
    this.#queue.push(textFrame(message));
    if (!this.#isSending) this.#sendNext();
  }

  #wallMs(): number {
    const { clock } = this.#service;
    return Math.round(clock.epochMs + clock.nowMs());
  }

  #sendNext(): void {
    const frame = this.#queue.shift();
    this.#isSending = frame !== undefined;
    if (frame !== undefined) this.#deliver(frame, this.viewers.values());
  }

  #deliver(frame: Buffer, viewers: SetIterator<WebcastViewer>): void {
    for (let count = 0; count < BATCH_VIEWERS; count += 1) {
      const { value: viewer, done } = viewers.next();
      if (done) return void this.#service.clock.after(BATCH_PAUSE_MS, () => this.#sendNext());
      this.sendTo(viewer, frame);
    }
    this.#service.clock.after(BATCH_PAUSE_MS, () => this.#deliver(frame, viewers));
  }

  /** A viewer that reads too slowly is dropped, as in a room. */
  sendTo(viewer: WebcastViewer, frame: Buffer): void {
    if (viewer.isClosing || viewer.socket.destroyed) return;
    if (viewer.socket.writableLength > this.#service.options.bufferedBytesMax) {
      this.#stats.viewers.slowDropped += 1;
      viewer.socket.destroy();
      return;
    }
    viewer.socket.write(frame);
    this.#stats.out += 1;
  }
}
