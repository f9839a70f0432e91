// Sends data channel messages on a fixed schedule, regardless of responses. Each message carries its sender and its
// scheduled time since the start of the run. An echoed message measures round-trip time, and another participant's
// message measures delivery time. Other messages are only counted. A message also announces its sender's rate and
// planned end, from which a receiver knows that further messages are due. The first message is due if the server echoes,
// or if media arrives from a participant that is known to send messages.

import type { GroupContext } from '../../api/endpoint.ts';
import { startAfterTimerMs } from '../../base/clock.ts';
import { parseJson } from '../../base/json-path.ts';
import { DELIVERY_INTERVAL_MS } from '../../protocols/webrtc/expectations.ts';
import type { DataChannel } from '../../protocols/webrtc/link/types.ts';
import type { Expectation } from '../../stats/delivery-account.ts';
import type { VisitContext } from './speaker-turns.ts';

/** The framing that a signaling protocol adds to user messages. */
export interface DataEnvelope {
  wrap(text: string): string | Uint8Array;
  /** Returns null for the protocol's internal messages. */
  unwrap(message: string | Uint8Array): string | null;
}

export interface DataSenders {
  readonly route: 'echo' | 'room' | undefined;
  /** Messages per second, for the groups of this worker. */
  readonly ratesByGroup: ReadonlyMap<string, number>;
}

/** The groups of a worker share its clock. */
const ratesByWorker = new WeakMap<object, Map<string, number>>();

export function registerDataSenders(
  { clock, group }: Pick<GroupContext<unknown>, 'clock' | 'group'>,
  rate: number,
  route: DataSenders['route'],
): DataSenders {
  const ratesByGroup = ratesByWorker.get(clock) ?? new Map<string, number>();
  ratesByWorker.set(clock, ratesByGroup.set(group, rate));
  return { route, ratesByGroup };
}

interface DataMessagesOptions extends DataSenders {
  readonly rate: number;
  readonly size: number;
}

/** Messages have stopped when the next one is this late. */
const OVERDUE_MS = 2_000;

const NO_ENVELOPE: DataEnvelope = {
  wrap: (text) => text,
  unwrap: (message) => (typeof message === 'string' ? message : Buffer.from(message).toString()),
};

/** A script's use of the data channel. */
export interface DataListener {
  /** `send` returns false after reporting an error. */
  channelOpened(send: (text: string) => boolean): void;
  received(text: string): void;
}

export class DataMessages {
  /** Whether any channel has opened. */
  isOpen = false;
  readonly #options: DataMessagesOptions;
  readonly #visit: VisitContext;
  readonly #listener: DataListener | undefined;
  #isSending = false;
  #isBlocked = false;
  #expectation: Expectation | null = null;
  /** When the next message should have arrived, or infinity if none is announced. */
  #nextDueMs = Number.POSITIVE_INFINITY;
  /** Since when media has arrived from each participant that sends messages. Null after the first message. */
  #sendersSinceMs: Map<string, number> | null = new Map();

  constructor(options: DataMessagesOptions, visit: VisitContext, listener?: DataListener) {
    this.#listener = listener;
    this.#options = options;
    this.#visit = visit;
  }

  /** Listens on a newly opened channel. Sending uses the first locally created channel. */
  attach(channel: DataChannel, isLocal: boolean, envelope = NO_ENVELOPE): void {
    const { clock, context } = this.#visit;
    const { rate } = this.#options;
    this.isOpen = true;
    channel.onMessage = (message) => this.#receive(envelope.unwrap(message));
    if (isLocal) this.#listener?.channelOpened((text) => this.#send(channel, envelope.wrap(text)));
    if (isLocal && !this.#isSending && rate > 0) {
      this.#isSending = true;
      this.#sendAt(clock.nowMs() + (context.rng.float() * 1000) / rate, channel, envelope);
    }
    // The session may end before the next second.
    this.#measure();
  }

  /** Reports every second whether a channel is open, accepts messages, and delivers those that were announced. */
  measureDelivery(expectation: Expectation): void {
    const { client, clock } = this.#visit;
    this.#expectation = expectation;
    this.#measure();
    client.at(clock.nowMs() + DELIVERY_INTERVAL_MS, () => this.measureDelivery(expectation));
  }

  /** `publisher` is the `endpoint.id` of a participant of this run, or any other name. */
  onMediaFrom(publisher: string): void {
    const { route, ratesByGroup } = this.#options;
    const rate = ratesByGroup.get(publisher.replace(/-\d+$/, '')) ?? 0;
    if (route !== 'room' || rate === 0 || this.#sendersSinceMs === null) return;
    const nowMs = this.#visit.clock.nowMs();
    const sinceMs = this.#sendersSinceMs.getOrInsert(publisher, nowMs);
    // A sender that leaves sooner may never have sent a message.
    const dueMs = sinceMs + 1000 / rate;
    if (nowMs >= dueMs + OVERDUE_MS) this.#expectFirst(dueMs);
  }

  #expectFirst(dueMs: number): void {
    if (this.#sendersSinceMs !== null) this.#nextDueMs = Math.min(this.#nextDueMs, dueMs);
  }

  #measure(): void {
    const isReady = this.#options.rate === 0 ? this.isOpen : this.#isSending && !this.#isBlocked;
    this.#expectation?.measure(isReady && this.#visit.clock.nowMs() < this.#nextDueMs + OVERDUE_MS ? 1 : 0);
  }

  #sendAt(dueMs: number, channel: DataChannel, envelope: DataEnvelope): void {
    const { client, name, context } = this.#visit;
    const { size, rate } = this.#options;
    client.at(dueMs, () => {
      const sentMs = startAfterTimerMs(dueMs, this.#visit.clock.nowMs());
      const times = `"sentAtMs":${(sentMs - context.runStartMs).toFixed(2)},"untilMs":${Math.round(context.stopAtMs - context.runStartMs)}`;
      const prefix = `{"from":${JSON.stringify(name)},${times},"rate":${rate},"padding":"`;
      this.#isBlocked = !this.#send(channel, envelope.wrap(`${prefix.padEnd(size - 2, 'x')}"}`));
      if (this.#options.route === 'echo') this.#expectFirst(dueMs);
      this.#sendAt(dueMs + 1000 / rate, channel, envelope);
    });
  }

  #send(channel: DataChannel, message: string | Uint8Array): boolean {
    const isSent = channel.send(message);
    if (isSent) this.#visit.series.dataSent.add(1);
    else this.#visit.context.fail('data-blocked', `data channel ${channel.label} is closed or its send buffer is full`);
    return isSent;
  }

  #receive(text: string | null): void {
    if (text === null) return;
    const { name, context, clock, series } = this.#visit;
    series.dataReceived.add(1);
    this.#listener?.received(text);
    // Echo servers may prefix the message with text.
    const { from, sentAtMs, untilMs, rate } = (parseJson(text.slice(text.indexOf('{'))) ?? {}) as Record<string, unknown>;
    if (typeof sentAtMs !== 'number' || !Number.isFinite(sentAtMs)) return;
    this.#sendersSinceMs = null;
    const intervalMs = 1000 / Number(rate);
    // A sender that is about to leave announces nothing, because its last messages may be cut off.
    const isAnnounced = sentAtMs + intervalMs + OVERDUE_MS < Number(untilMs);
    this.#nextDueMs = isAnnounced ? clock.nowMs() + intervalMs : Number.POSITIVE_INFINITY;
    (from === name ? series.dataRoundTrip : series.dataDelivery).record(Math.max(0, clock.nowMs() - context.runStartMs - sentAtMs));
  }
}
