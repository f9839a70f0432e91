// Detects lost messages from gaps in the sequence numbers at the end of their IDs. Messages sent before a receiver's
// first message from a sender are not counted, and TCP preserves the order within a connection. Most receivers in a
// large audience have one sender, so a table is allocated only for a second one.

import type { Recorder } from '../../stats/stats-types.ts';

/** Maximum senders tracked per receiver. Messages from additional senders are counted without gap detection. */
const SENDERS_MAX = 512;

/** A parsed message ID of the form `<sender>.<number>`. */
export interface MessageId {
  readonly text: string;
  readonly sender: string;
  /** Negative if the ID has no sequence number. */
  readonly number: number;
  /** The sender's schedule: its longest pause, and its planned end in milliseconds from T0. Both are 0 if the ID has none. */
  readonly pauseMs: number;
  readonly untilMs: number;
}

/** Returns the part of a message ID that tells listeners the sender's schedule, in seconds. It precedes the sequence number. */
export const scheduleIdPart = (pauseMs: number, untilMs: number): string => `p${Math.ceil(pauseMs / 1000)}u${Math.floor(untilMs / 1000)}.`;

const SCHEDULE = /\.p(\d+)u(\d+)$/;

/** Parses message IDs and caches the last one, because thousands of receivers in a group get the same message in a row. */
export class MessageIdParser {
  #last: MessageId = { text: '', sender: '', number: -1, pauseMs: 0, untilMs: 0 };

  read(text: string): MessageId {
    if (text === this.#last.text) return this.#last;
    const dot = text.lastIndexOf('.');
    const number = Number(text.slice(dot + 1));
    const sender = text.slice(0, Math.max(0, dot));
    const isNumbered = dot > 0 && Number.isSafeInteger(number);
    const [, pauseS = 0, untilS = 0] = SCHEDULE.exec(sender) ?? [];
    this.#last = {
      text,
      sender: sender === this.#last.sender ? this.#last.sender : sender,
      number: isNumbered ? number : -1,
      pauseMs: 1000 * Number(pauseS),
      untilMs: 1000 * Number(untilS),
    };
    return this.#last;
  }
}

export class GapDetector {
  readonly #ids: MessageIdParser;
  /** It is replaced when the session moves to another transport. */
  ratio: ReturnType<Recorder['rate']>;
  #sender = '';
  #last = -1;
  #missed = 0;
  #otherSenders: Map<string, number> | null = null;

  constructor(ids: MessageIdParser, ratio: ReturnType<Recorder['rate']>) {
    this.#ids = ids;
    this.ratio = ratio;
  }

  /** Records the arrival of a message with this ID. Returns how many of the sender's messages were skipped. */
  record(text: string): number {
    this.#missed = 0;
    this.ratio.add(true);
    const { sender, number } = this.#ids.read(text);
    if (number < 0) return 0;
    if (this.#last < 0) {
      this.#sender = sender;
      this.#last = number;
    } else if (sender === this.#sender) this.#last = this.#recordGap(this.#last, number);
    else this.#recordOtherSender(sender, number);
    return this.#missed;
  }

  #recordOtherSender(sender: string, number: number): void {
    this.#otherSenders ??= new Map();
    const last = this.#otherSenders.get(sender);
    if (last !== undefined) this.#otherSenders.set(sender, this.#recordGap(last, number));
    else if (this.#otherSenders.size < SENDERS_MAX - 1) this.#otherSenders.set(sender, number);
  }

  /** Counts any gap, and returns the highest number received. */
  #recordGap(last: number, number: number): number {
    this.#missed = Math.max(0, number - last - 1);
    if (this.#missed > 0) this.ratio.add(false, this.#missed);
    return Math.max(last, number);
  }
}
