// Measures the delivery rate of broadcast messages, for groups in which every listener should receive each one. A
// message is expected by every listener that had joined when it was sent, even during a lost connection, and counts
// once per listener. A message that no listener received is inferred from a gap in its sender's sequence numbers;
// losses after the last received message show only as silence. Each worker counts its own listeners, and the report
// sums the counts.

import { MessageIdParser } from './gap-detector.ts';
import type { WebsocketSeries } from './metrics.ts';

/** Time after a worker first learns of a message within which it must be delivered. A later delivery counts as missed. */
const DELIVERY_TIMEOUT_MS = 10_000;
/** A listener that leaves within this time after the last delivery may have had the message in flight. */
const IN_FLIGHT_MS = 1_000;
/** Maximum pending messages, each with one bit per slot. Beyond it, the oldest are evaluated early. */
const MESSAGES_MAX = 4_096;
/** Maximum remembered messages and senders. A forgotten message that arrives again counts as new. */
const HISTORY_SIZE_MAX = 16_384;

interface TrackedMessage {
  readonly id: string;
  sentMs: number;
  readonly knownMs: number;
  lastDeliveredMs: number;
  /** One bit per slot, set when the message is no longer expected there. */
  readonly served: Uint8Array;
  count: number;
}

interface NumberedMessage {
  readonly number: number;
  readonly sentMs: number;
}

export class DeliveryTracker {
  readonly #series: Pick<WebsocketSeries, 'audience' | 'silence'>;
  /** By slot: when its listener joined, and when it left (Infinity if it has not). */
  readonly #sinceMs: number[] = [];
  readonly #untilMs: number[] = [];
  /** Slots of departed listeners that may still have pending messages, in order of departure. */
  readonly #departedSlots = new Set<number>();
  readonly #freeSlots: number[] = [];
  #listenerCount = 0;
  readonly #messages = new Map<string, TrackedMessage>();
  readonly #evaluated = new Set<string>();
  readonly #ids = new MessageIdParser();
  /** The messages of each sender with the lowest and the highest number. */
  readonly #senders = new Map<string, { lowest: NumberedMessage; highest: NumberedMessage }>();
  /** The slots of senders that also listen in this worker. */
  readonly #senderSlots = new Map<string, number>();
  #latest: TrackedMessage | null = null;
  #silentSinceMs = 0;

  constructor(series: Pick<WebsocketSeries, 'audience' | 'silence'>) {
    this.#series = series;
  }

  /** Adds a listener and returns its slot. All times are clock times. */
  enter(nowMs: number): number {
    if (this.#listenerCount++ === 0) this.#silentSinceMs = nowMs;
    const slot = this.#freeSlots.pop() ?? this.#sinceMs.length;
    this.#sinceMs[slot] = nowMs;
    this.#untilMs[slot] = Number.POSITIVE_INFINITY;
    return slot;
  }

  leave(slot: number, nowMs: number): void {
    this.#untilMs[slot] = nowMs;
    this.#departedSlots.add(slot);
    if (--this.#listenerCount > 0) return;
    this.#endSilence(nowMs);
    this.evaluateExpired(Number.POSITIVE_INFINITY);
  }

  /** Returns false for a message sent before the listener joined, such as history that a server replays. */
  isExpected(slot: number, sentMs: number): boolean {
    return (this.#sinceMs[slot] as number) <= sentMs;
  }

  /** Registers this listener as `sender`, so that it is not expected to receive its own messages. */
  registerSender(slot: number, sender: string): void {
    this.#senderSlots.set(sender, slot);
    evictOldest(this.#senderSlots);
  }

  /** Records the delivery of an expected message. */
  recordDelivery(slot: number, id: string, sentMs: number, nowMs: number): void {
    // Consecutive calls are usually for the same message.
    if (this.#latest?.id !== id) this.#latest = this.#find(id, sentMs, nowMs);
    const message = this.#latest;
    if (message === null || !markAccounted(message, slot)) return;
    message.lastDeliveredMs = nowMs;
    if (message.count++ > 0) return;
    message.sentMs = sentMs;
    this.#endSilence(nowMs);
  }

  /** Evaluates the messages whose delivery timeout has passed. */
  evaluateExpired(nowMs: number): void {
    for (const message of this.#messages.values()) {
      if (nowMs - message.knownMs < DELIVERY_TIMEOUT_MS) break;
      this.#evaluate(message);
    }
    for (const slot of this.#departedSlots) {
      if (nowMs - (this.#untilMs[slot] as number) < DELIVERY_TIMEOUT_MS) break;
      this.#departedSlots.delete(slot);
      this.#freeSlots.push(slot);
    }
  }

  #endSilence(nowMs: number): void {
    this.#series.silence.record(Math.max(0, nowMs - this.#silentSinceMs));
    this.#silentSinceMs = nowMs;
  }

  /** Returns null if the message has already been evaluated. */
  #find(id: string, sentMs: number, nowMs: number): TrackedMessage | null {
    if (this.#evaluated.has(id)) return null;
    const existing = this.#messages.get(id);
    if (existing !== undefined) return existing;
    this.#expectSkipped(id, sentMs, nowMs);
    return this.#expect(id, sentMs, nowMs);
  }

  /** Adds the messages between a sender's known ones and this one, which may have been overtaken by the first. */
  #expectSkipped(id: string, sentMs: number, nowMs: number): void {
    const { sender, number } = this.#ids.read(id);
    if (number < 0) return;
    const message = { number, sentMs };
    const known = this.#senders.get(sender) ?? { lowest: message, highest: message };
    this.#senders.set(sender, known);
    evictOldest(this.#senders);
    this.#expectBetween(sender, known.highest, message, nowMs);
    this.#expectBetween(sender, message, known.lowest, nowMs);
    if (number > known.highest.number) known.highest = message;
    if (number < known.lowest.number) known.lowest = message;
  }

  /** Assumes that the messages were sent at equal intervals. */
  #expectBetween(sender: string, earlier: NumberedMessage, later: NumberedMessage, nowMs: number): void {
    const steps = later.number - earlier.number;
    // A larger jump means that the numbers are not sequence numbers.
    if (steps > MESSAGES_MAX) return;
    for (let step = 1; step < steps; step++)
      this.#expect(`${sender}.${earlier.number + step}`, earlier.sentMs + ((later.sentMs - earlier.sentMs) * step) / steps, nowMs);
  }

  #expect(id: string, sentMs: number, knownMs: number): TrackedMessage {
    if (this.#messages.size >= MESSAGES_MAX) this.#evaluate(this.#messages.values().next().value as TrackedMessage);
    const served = new Uint8Array(Math.ceil(this.#sinceMs.length / 8));
    const message = { id, sentMs, knownMs, lastDeliveredMs: sentMs, served, count: 0 };
    this.#messages.set(id, message);
    const senderSlot = this.#senderSlots.get(this.#ids.read(id).sender);
    if (senderSlot !== undefined) markAccounted(message, senderSlot);
    return message;
  }

  #evaluate(message: TrackedMessage): void {
    const { id, sentMs, lastDeliveredMs, count } = message;
    this.#messages.delete(id);
    this.#evaluated.add(id);
    evictOldest(this.#evaluated);
    if (message === this.#latest) this.#latest = null;
    let missed = 0;
    for (let slot = 0; slot < this.#sinceMs.length; slot++) {
      const hasWaited = (this.#untilMs[slot] as number) >= lastDeliveredMs + IN_FLIGHT_MS;
      if (hasWaited && this.isExpected(slot, sentMs) && markAccounted(message, slot)) missed++;
    }
    if (count > 0) this.#series.audience.add(true, count);
    if (missed > 0) this.#series.audience.add(false, missed);
  }
}

/** Marks the slot as served. Returns false if it already was, or if the slot is newer than the message. */
function markAccounted({ served }: TrackedMessage, slot: number): boolean {
  const byte = served[slot >> 3];
  const bit = 1 << (slot & 7);
  if (byte === undefined || (byte & bit) !== 0) return false;
  served[slot >> 3] = byte | bit;
  return true;
}

function evictOldest(existing: Set<string> | Map<string, unknown>): void {
  if (existing.size > HISTORY_SIZE_MAX) existing.delete(existing.keys().next().value as string);
}
