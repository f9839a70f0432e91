// How many of an audience heard each message, for groups in which everybody is meant to. A message is owed to who had got
// in when it was sent, also while that one's connection is lost; each counts once. Of a message that nobody heard a worker
// knows by the gap in its sender's numbers, and of those after the last one heard only by the silence. A worker counts its
// own listeners, and the report adds them up over all workers and nodes.

import { SentIds } from './gaps.ts';
import type { WebsocketSeries } from './metrics.ts';

/** After a worker learnt of a message: later is as bad as never. */
const PATIENCE_MS = 10_000;
/** Who leaves so soon after the last of the others heard a message may have had it on its way. */
const ON_ITS_WAY_MS = 1_000;
/** Messages that are waited for, with a bit for each seat; beyond them the oldest are judged early. */
const MESSAGES_MAX = 4_096;
/** Judged messages and senders that are remembered. A forgotten message that comes again is taken for a new one. */
const REMEMBERED_MAX = 16_384;

interface Message {
  readonly id: string;
  sentMs: number;
  readonly knownMs: number;
  lastHeardMs: number;
  /** A bit for each seat: nothing is owed there any more. */
  readonly served: Uint8Array;
  count: number;
}

export class Audience {
  readonly #series: Pick<WebsocketSeries, 'audience' | 'silence'>;
  /** By seat: when its listener got in, and when it left (Infinity: it has not). */
  readonly #sinceMs: number[] = [];
  readonly #untilMs: number[] = [];
  /** Seats whose listeners left, in that order, and may still be owed something. */
  readonly #left = new Set<number>();
  readonly #free: number[] = [];
  #listeners = 0;
  readonly #messages = new Map<string, Message>();
  readonly #judged = new Set<string>();
  readonly #ids = new SentIds();
  /** The highest message of each sender. */
  readonly #senders = new Map<string, { readonly number: number; readonly sentMs: number }>();
  /** The seats of senders who listen here. */
  readonly #speakers = new Map<string, number>();
  #latest: Message | null = null;
  #silentSinceMs = 0;

  constructor(series: Pick<WebsocketSeries, 'audience' | 'silence'>) {
    this.#series = series;
  }

  /** The listener's seat. All times are the clock's. */
  enter(nowMs: number): number {
    if (this.#listeners++ === 0) this.#silentSinceMs = nowMs;
    const seat = this.#free.pop() ?? this.#sinceMs.length;
    this.#sinceMs[seat] = nowMs;
    this.#untilMs[seat] = Number.POSITIVE_INFINITY;
    return seat;
  }

  leave(seat: number, nowMs: number): void {
    this.#untilMs[seat] = nowMs;
    this.#left.add(seat);
    if (--this.#listeners > 0) return;
    this.#endSilence(nowMs);
    this.settle(Number.POSITIVE_INFINITY);
  }

  /** False for what was sent before the listener came: history that a server tells newcomers. */
  isOwed(seat: number, sentMs: number): boolean {
    return (this.#sinceMs[seat] as number) <= sentMs;
  }

  /** This listener numbers messages, as `sender`: nobody is owed its own. */
  speakAs(seat: number, sender: string): void {
    this.#speakers.set(sender, seat);
    forgetOldest(this.#speakers);
  }

  /** Of a message that is owed. */
  hear(seat: number, id: string, sentMs: number, nowMs: number): void {
    // All hear the same one after the other.
    if (this.#latest?.id !== id) this.#latest = this.#find(id, sentMs, nowMs);
    const message = this.#latest;
    if (message === null || !maybeServe(message, seat)) return;
    message.lastHeardMs = nowMs;
    if (message.count++ > 0) return;
    message.sentMs = sentMs;
    this.#endSilence(nowMs);
  }

  /** Judges what nobody is waited for any more. */
  settle(nowMs: number): void {
    for (const message of this.#messages.values()) {
      if (nowMs - message.knownMs < PATIENCE_MS) break;
      this.#judge(message);
    }
    for (const seat of this.#left) {
      if (nowMs - (this.#untilMs[seat] as number) < PATIENCE_MS) break;
      this.#left.delete(seat);
      this.#free.push(seat);
    }
  }

  #endSilence(nowMs: number): void {
    this.#series.silence.record(Math.max(0, nowMs - this.#silentSinceMs));
    this.#silentSinceMs = nowMs;
  }

  /** Null when it has been judged. */
  #find(id: string, sentMs: number, nowMs: number): Message | null {
    if (this.#judged.has(id)) return null;
    const known = this.#messages.get(id);
    if (known !== undefined) return known;
    this.#expectSkipped(id, sentMs, nowMs);
    return this.#expect(id, sentMs, nowMs);
  }

  /** Those between a sender's last message and this one, taken to have been sent at even distances. */
  #expectSkipped(id: string, sentMs: number, nowMs: number): void {
    const { sender, number } = this.#ids.read(id);
    const last = this.#senders.get(sender);
    if (number <= (last?.number ?? -1)) return;
    this.#senders.set(sender, { number, sentMs });
    forgetOldest(this.#senders);
    // Numbers that jump further do not count messages.
    if (last === undefined || number - last.number > MESSAGES_MAX) return;
    const steps = number - last.number;
    for (let step = 1; step < steps; step++)
      this.#expect(`${sender}.${last.number + step}`, last.sentMs + ((sentMs - last.sentMs) * step) / steps, nowMs);
  }

  #expect(id: string, sentMs: number, knownMs: number): Message {
    if (this.#messages.size >= MESSAGES_MAX) this.#judge(this.#messages.values().next().value as Message);
    const served = new Uint8Array(Math.ceil(this.#sinceMs.length / 8));
    const message = { id, sentMs, knownMs, lastHeardMs: sentMs, served, count: 0 };
    this.#messages.set(id, message);
    const speaker = this.#speakers.get(this.#ids.read(id).sender);
    if (speaker !== undefined) maybeServe(message, speaker);
    return message;
  }

  #judge(message: Message): void {
    const { id, sentMs, lastHeardMs, count } = message;
    this.#messages.delete(id);
    this.#judged.add(id);
    forgetOldest(this.#judged);
    if (message === this.#latest) this.#latest = null;
    let missed = 0;
    for (let seat = 0; seat < this.#sinceMs.length; seat++) {
      const hasWaited = (this.#untilMs[seat] as number) >= lastHeardMs + ON_ITS_WAY_MS;
      if (hasWaited && this.isOwed(seat, sentMs) && maybeServe(message, seat)) missed++;
    }
    if (count > 0) this.#series.audience.add(true, count);
    if (missed > 0) this.#series.audience.add(false, missed);
  }
}

/** False when the seat has been served, or is younger than the message. */
function maybeServe({ served }: Message, seat: number): boolean {
  const byte = served[seat >> 3];
  const bit = 1 << (seat & 7);
  if (byte === undefined || (byte & bit) !== 0) return false;
  served[seat >> 3] = byte | bit;
  return true;
}

function forgetOldest(known: Set<string> | Map<string, unknown>): void {
  if (known.size > REMEMBERED_MAX) known.delete(known.keys().next().value as string);
}
