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
  /** How long the delivery account waits for it, unless longer delays have been seen. A long window must not hide loss. */
  readonly overdueAfterMs: number;
  /** The longest time by which a message has arrived after a later one. Null while all have arrived in order. */
  longestDelayMs: number | null;
}

/** The skipped messages whose wait has ended since the last count. */
export interface MissingMessages {
  readonly lost: number;
  /** Those that the delivery account no longer waits for, although they may still arrive within the window. */
  readonly overdue: number;
  /** Those of the lost messages that were given up early, because too many gaps were open. */
  readonly untracked: number;
}

/** `expired` is a message that is older than the reordering window, and was already counted as lost or as delivered. */
export type Arrival = 'in-order' | 'reordered' | 'duplicate' | 'expired';

/** The lowest and highest sequence number that arrived from a sender. */
interface ReceivedRange {
  lowest: number;
  highest: number;
  /** When the sender's first message arrived, in whole milliseconds. */
  firstArrivalMs: number;
}

/** The detector itself holds the range of its first sender. */
export class GapDetector implements ReceivedRange {
  lowest = -1;
  highest = -1;
  firstArrivalMs = 0;
  /** How many messages the last recorded one skipped. */
  skipped = 0;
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
    this.skipped = 0;
    const range = number < 0 ? undefined : this.#rangeOf(sender, number, nowMs);
    if (range === undefined) return 'in-order';
    if (number > range.highest) {
      this.skipped = number - range.highest - 1;
      this.#openGap(sender, range.highest + 1, number - 1, nowMs);
      range.highest = number;
      return 'in-order';
    }
    if (isNewest) {
      // Neither a late message nor a copy can be the newest, so the sender has restarted its numbers.
      range.lowest = number;
      range.highest = number;
      range.firstArrivalMs = Math.floor(nowMs);
      return 'in-order';
    }
    const isOld = nowMs - sentMs > this.#reordering.windowMs;
    if (number < range.lowest) {
      // History that a server replays does not show that the messages after it were due.
      if (isOld) return 'in-order';
      this.#openGap(sender, number + 1, range.lowest - 1, nowMs);
      range.lowest = number;
      return this.#recordReordering(nowMs - range.firstArrivalMs);
    }
    const openedMs = this.#gaps?.fill(sender, number) ?? null;
    if (openedMs !== null) return this.#recordReordering(nowMs - openedMs);
    return isOld ? 'expired' : 'duplicate';
  }

  /** Ends the wait for the messages that are too late. Returns null if no gap is open. */
  expire(nowMs: number): MissingMessages | null {
    return this.#takeMissing(nowMs, this.#reordering.windowMs);
  }

  /** Like `expire`, at the end of the connection. Only a gap that an observed delay explains can be a message in flight. */
  close(nowMs: number): MissingMessages | null {
    const { windowMs, longestDelayMs } = this.#reordering;
    return this.#takeMissing(nowMs, longestDelayMs === null ? 0 : Math.min(windowMs, longestDelayMs + 1));
  }

  #takeMissing(nowMs: number, lostAfterMs: number): MissingMessages | null {
    const gaps = this.#gaps;
    if (gaps === null) return null;
    const { overdueAfterMs, longestDelayMs } = this.#reordering;
    const lost = gaps.takeLost(nowMs - lostAfterMs);
    const overdue = gaps.takeOverdue(nowMs - Math.max(overdueAfterMs, (longestDelayMs ?? 0) + 1));
    if (gaps.isEmpty) this.#gaps = null;
    return { lost, overdue, untracked: gaps.takeUntracked() };
  }

  #recordReordering(delayMs: number): Arrival {
    this.#reordering.longestDelayMs = Math.max(this.#reordering.longestDelayMs ?? 0, delayMs);
    return 'reordered';
  }

  /** A new sender's range is empty, and ends just before `number`. Returns undefined if there are too many senders. */
  #rangeOf(sender: string, number: number, nowMs: number): ReceivedRange | undefined {
    if (this.lowest < 0) {
      this.#sender = sender;
      this.lowest = number;
      this.highest = number - 1;
      this.firstArrivalMs = Math.floor(nowMs);
    }
    if (sender === this.#sender) return this;
    this.#otherSenders ??= new Map();
    let range = this.#otherSenders.get(sender);
    if (range === undefined && this.#otherSenders.size < SENDERS_MAX - 1) {
      range = { lowest: number, highest: number - 1, firstArrivalMs: Math.floor(nowMs) };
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
