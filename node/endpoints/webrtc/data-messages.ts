// Sends data channel messages on a fixed schedule, regardless of responses. Each message carries its sender and its
// scheduled time since the start of the run. An echoed message measures round-trip time, and another participant's
// message measures delivery time. Other messages are only counted.

import { parseJson } from '../../base/json-path.ts';
import type { DataChannel } from '../../protocols/webrtc/link/types.ts';
import type { VisitContext } from './speaker-turns.ts';

/** The framing that a signaling protocol adds to user messages. */
export interface DataEnvelope {
  wrap(text: string): string | Uint8Array;
  /** Returns null for the protocol's internal messages. */
  unwrap(message: string | Uint8Array): string | null;
}

interface DataMessagesOptions {
  readonly rate: number;
  readonly size: number;
}

const NO_ENVELOPE: DataEnvelope = {
  wrap: (text) => text,
  unwrap: (message) => (typeof message === 'string' ? message : Buffer.from(message).toString()),
};

export class DataMessages {
  /** Whether any channel has opened. */
  isOpen = false;
  readonly #options: DataMessagesOptions;
  readonly #visit: VisitContext;
  #isSending = false;

  constructor(options: DataMessagesOptions, visit: VisitContext) {
    this.#options = options;
    this.#visit = visit;
  }

  /** Listens on a newly opened channel. Sending uses the first locally created channel. */
  attach(channel: DataChannel, isLocal: boolean, envelope = NO_ENVELOPE): void {
    const { clock, context } = this.#visit;
    const { rate } = this.#options;
    this.isOpen = true;
    channel.onMessage = (message) => this.#receive(envelope.unwrap(message));
    if (!isLocal || this.#isSending || rate === 0) return;
    this.#isSending = true;
    this.#sendAt(clock.nowMs() + (context.rng.float() * 1000) / rate, channel, envelope);
  }

  #sendAt(dueMs: number, channel: DataChannel, envelope: DataEnvelope): void {
    const { client, name, context, series } = this.#visit;
    const { size, rate } = this.#options;
    client.at(dueMs, () => {
      const prefix = `{"from":${JSON.stringify(name)},"sentAtMs":${(dueMs - context.runStartMs).toFixed(2)},"padding":"`;
      if (channel.send(envelope.wrap(`${prefix.padEnd(size - 2, 'x')}"}`))) series.dataSent.add(1);
      else context.fail('data-blocked', `data channel ${channel.label} is closed or its send buffer is full`);
      this.#sendAt(dueMs + 1000 / rate, channel, envelope);
    });
  }

  #receive(text: string | null): void {
    if (text === null) return;
    const { name, context, clock, series } = this.#visit;
    series.dataReceived.add(1);
    // Echo servers may prefix the message with text.
    const { from, sentAtMs } = (parseJson(text.slice(text.indexOf('{'))) ?? {}) as { from?: unknown; sentAtMs?: unknown };
    if (typeof sentAtMs !== 'number' || !Number.isFinite(sentAtMs)) return;
    (from === name ? series.dataRoundTrip : series.dataDelivery).record(Math.max(0, clock.nowMs() - context.runStartMs - sentAtMs));
  }
}
