// Detects lost, reordered and repeated messages from the sequence numbers at the end of their IDs. TCP keeps the order of
// a connection, but a server may write in any order, so a gap is a loss only after the reordering window. Numbers below
// the lowest that arrived from a sender are not expected. Most receivers in a large audience have one sender and no
// gaps, so a table is allocated only for a second sender, and a list of gaps only while one is open.

import { OpenGaps } from './open-gaps.ts';

/** Maximum senders tracked per receiver. Messages from additional senders are counted without gap detection. */
const SENDERS_MAX = 512;
/** The granularity of timers can stamp a message slightly later than its successor. */
const STAMP_JITTER_MS = 10;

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

/** What the listeners of a group in one worker share. */
export interface Reordering {
  /** How long a skipped message may still arrive. */
  readonly windowMs: number;
  /** Whether any of them has received a message out of order. */
  hasOccurred: boolean;
}

/** `expired` is a message that is older than the reordering window, and was already counted as lost or as delivered. */
export type Arrival = 'in-order' | 'reordered' | 'duplicate' | 'expired';

/** The lowest and highest sequence number that arrived from a sender. */
interface ReceivedRange {
  lowest: number;
  highest: number;
}

/** The detector itself holds the range of its first sender. */
export class GapDetector implements ReceivedRange {
  lowest = -1;
  highest = -1;
  readonly #reordering: Reordering;
  #sender = '';
  #otherSenders: Map<string, ReceivedRange> | null = null;
  #gaps: OpenGaps | null = null;
  /** Rounded up to whole milliseconds, which need no allocation. */
  #newestSentMs = 0;

  constructor(reordering: Reordering) {
    this.#reordering = reordering;
  }

  /** Records a message that was sent at `sentMs` and arrived at `nowMs`. */
  record({ sender, number }: MessageId, sentMs: number, nowMs: number): Arrival {
    const isNewest = sentMs > this.#newestSentMs + STAMP_JITTER_MS;
    this.#newestSentMs = Math.max(this.#newestSentMs, Math.ceil(sentMs));
    const range = number < 0 ? undefined : this.#rangeOf(sender, number);
    if (range === undefined) return 'in-order';
    if (number > range.highest) {
      this.#openGap(sender, range.highest + 1, number - 1, nowMs);
      range.highest = number;
      return 'in-order';
    }
    if (isNewest) {
      // Neither a late message nor a copy can be the newest, so the sender has restarted its numbers.
      range.lowest = number;
      range.highest = number;
      return 'in-order';
    }
    const isOld = nowMs - sentMs > this.#reordering.windowMs;
    if (number < range.lowest) {
      // History that a server replays does not show that the messages after it were due.
      if (isOld) return 'in-order';
      this.#openGap(sender, number + 1, range.lowest - 1, nowMs);
      range.lowest = number;
    } else if (this.#gaps?.fill(sender, number) !== true) return isOld ? 'expired' : 'duplicate';
    this.#reordering.hasOccurred = true;
    return 'reordered';
  }

  /** Returns how many messages have been lost since the last call. */
  takeLost(nowMs: number): number {
    if (this.#gaps === null) return 0;
    const lost = this.#gaps.takeLost(nowMs - this.#reordering.windowMs);
    if (this.#gaps.isEmpty) this.#gaps = null;
    return lost;
  }

  /** Like `takeLost`, at the end of the connection. If the server reorders, the latest gaps may be messages in flight. */
  close(nowMs: number): number {
    return this.takeLost(this.#reordering.hasOccurred ? nowMs : Number.POSITIVE_INFINITY);
  }

  /** A new sender's range is empty, and ends just before `number`. Returns undefined if there are too many senders. */
  #rangeOf(sender: string, number: number): ReceivedRange | undefined {
    if (this.lowest < 0) {
      this.#sender = sender;
      this.lowest = number;
      this.highest = number - 1;
    }
    if (sender === this.#sender) return this;
    this.#otherSenders ??= new Map();
    let range = this.#otherSenders.get(sender);
    if (range === undefined && this.#otherSenders.size < SENDERS_MAX - 1) {
      range = { lowest: number, highest: number - 1 };
      this.#otherSenders.set(sender, range);
    }
    return range;
  }

  #openGap(sender: string, from: number, to: number, nowMs: number): void {
    if (from > to) return;
    this.#gaps ??= new OpenGaps();
    this.#gaps.open(sender, from, to, nowMs);
  }
}
