// One side of an H.245 session without a network. Records the messages and events of the session. `deliver` connects
// two sides in a seeded order; alternatively a test acts as the peer with `receive`.

import { createRng, type Rng } from '../../../node/base/rng.ts';
import { type ControlMessage, MultimediaSystemControlMessage } from '../../../node/protocols/h323/codec/h245.ts';
import { choiceName, decodePer } from '../../../node/protocols/h323/codec/per/codec.ts';
import { encodeControl } from '../../../node/protocols/h323/control/local-capabilities.ts';
import { H245Session } from '../../../node/protocols/h323/control/session.ts';
import type { ChannelKind, H245Event, H245Request, H245SessionInit, H245SessionOwner } from '../../../node/protocols/h323/control/types.ts';

export const TIMEOUT_MS = 5000;

export interface H245SideInit extends Partial<Record<ChannelKind, readonly string[]>> {
  readonly host?: string;
  readonly role?: H245SessionInit['role'];
  readonly random?: () => number;
}

export const namesOf = (messages: readonly ControlMessage[]): string[] => messages.map((message) => choiceName(Object.values(message)[0]!));

export class H245Side implements H245SessionOwner {
  readonly control: H245Session;
  readonly core: H245SessionOwner['core'];
  readonly outbox: Uint8Array[] = [];
  readonly events: H245Event[] = [];
  readonly counts: string[] = [];
  readonly ends: string[] = [];
  #nowMs = 0;

  constructor({ audio = ['PCMU', 'PCMA'], video, content, host = '192.0.2.1', role = 'terminal', random }: H245SideInit = {}) {
    const stream = (codecs: readonly string[] | undefined, port: number) =>
      codecs?.length ? { codecs, bitsPerSecond: 256_000, rtp: { host, port }, rtcp: { host, port: port + 1 } } : null;
    const media = { audio: stream(audio, 5000), video: stream(video, 5002), content: stream(content, 5004), hasTelephoneEvents: true };
    this.core = { nowMs: () => this.#nowMs, random: random ?? createRng(1).float, count: (kind) => this.counts.push(kind) };
    this.control = new H245Session(this, { media, role, timeoutMs: TIMEOUT_MS, name: 'Room' });
  }

  sendControl(pdu: Uint8Array): void {
    this.outbox.push(pdu);
  }

  onControl(event: H245Event): void {
    this.events.push(event);
  }

  onControlEnd(cause: string): void {
    this.ends.push(cause);
  }

  begin(): this {
    this.control.start();
    this.control.openChannels();
    return this;
  }

  /** Drains the outbox and returns the decoded messages. */
  takeSent(): ControlMessage[] {
    return this.outbox.splice(0).map((pdu) => {
      const decoded = decodePer(MultimediaSystemControlMessage, pdu);
      if (!decoded.ok) throw new Error(decoded.failure.detail);
      return decoded.value;
    });
  }

  /** Delivers the messages in one packet and returns the responses. */
  receive(...messages: (ControlMessage | Uint8Array)[]): ControlMessage[] {
    this.outbox.length = 0;
    this.control.receive(Buffer.concat(messages.map((one) => (one instanceof Uint8Array ? one : encodeControl(one)))));
    return this.takeSent();
  }

  /** Advances the clock and returns the messages that the session sends as a result. */
  wait(ms = TIMEOUT_MS): ControlMessage[] {
    this.outbox.length = 0;
    this.#nowMs += ms;
    if (this.control.dueMs() <= this.#nowMs) this.control.expire();
    return this.takeSent();
  }

  flows(direction: 'send' | 'receive'): string[] {
    const channels = this.control.channels().filter((channel) => channel.direction === direction);
    return channels.map(({ kind, codec, payloadType }) => `${kind} ${codec.name} ${payloadType}`);
  }

  rejections(request: H245Request): (string | null)[] {
    return this.events.flatMap((event) => (event.kind === 'response' && event.request === request ? [event.rejection] : []));
  }
}

/** Exchanges packets until both outboxes are empty or `packetsMax` packets have been delivered. */
export function deliver(one: H245Side, second: H245Side, rng: Rng = createRng(1), packetsMax = 1000): void {
  for (let count = 0; count < packetsMax && one.outbox.length + second.outbox.length > 0; count++) {
    const isFromFirst = second.outbox.length === 0 || (one.outbox.length > 0 && rng.below(2) === 0);
    const [from, to] = isFromFirst ? [one, second] : [second, one];
    to.control.receive(Buffer.concat(from.outbox.splice(0, 1 + rng.below(2))));
  }
}
