// Test harness for H.323 stacks with in-memory TCP and a manual clock. Other implementations are simulated by rewriting
// our own messages in transit, or by raw connections that the test writes to.

import { expect } from 'vitest';
import { assert } from '../../../node/base/assert.ts';
import { createRng } from '../../../node/base/rng.ts';
import { H323UserInformation, type H323UuPdu } from '../../../node/protocols/h323/codec/h225.ts';
import { MultimediaSystemControlMessage } from '../../../node/protocols/h323/codec/h245.ts';
import { choiceName, decodePer, encodePer } from '../../../node/protocols/h323/codec/per/codec.ts';
import { decodeQ931, encodeQ931, Q931_TYPE, type Q931Message } from '../../../node/protocols/h323/codec/q931.ts';
import { encodeTpkt, TpktFramer } from '../../../node/protocols/h323/codec/tpkt.ts';
import type { H323LocalMedia, LocalStream } from '../../../node/protocols/h323/control/types.ts';
import type { H323Stack } from '../../../node/protocols/h323/stack.ts';
import { createH323Stack } from '../../../node/protocols/h323/stack.ts';
import type { H323Terminal } from '../../../node/protocols/h323/terminal.ts';
import type {
  H323Address,
  H323Call,
  H323CallEvent,
  H323IncomingCall,
  H323Procedures,
  H323StackInit,
  H323TerminalInit,
  TcpStream,
} from '../../../node/protocols/h323/types.ts';
import { createUdpNetwork } from '../../../node/protocols/media/udp/network.ts';
import { ManualClock } from '../manual-clock.ts';
import { MemoryTcp } from './h323-tcp.ts';

export const CALLER = '192.0.2.1';
export const CALLEE: H323Address = { host: '192.0.2.2', port: 1720 };
/** An address that `admit` rejects. */
export const DISALLOWED_ADDRESS: H323Address = { host: '198.51.100.1', port: 1720 };

/** Parses a list of the keywords fast, tunnel and early. */
const proceduresOf = (keywords: string): H323Procedures => ({
  isFastConnect: keywords.includes('fast'),
  isTunnelling: keywords.includes('tunnel'),
  isEarlyH245: keywords.includes('early'),
});

export function mediaAt(host: string, hasVideo = true, audio = 'PCMA'): H323LocalMedia {
  const stream = (codec: string, port: number): LocalStream => ({
    codecs: [codec],
    bitsPerSecond: 64_000,
    rtp: { host, port },
    rtcp: { host, port: port + 1 },
  });
  const videoStream = (port: number) => (hasVideo ? stream('H264', port) : null);
  return { audio: stream(audio, 5000), video: videoStream(5002), content: videoStream(5004), hasTelephoneEvents: true };
}

export interface ObservedCall<Call = H323Call> {
  readonly call: Call;
  readonly events: H323CallEvent[];
}

function unwrap<Value>(result: { ok: true; value: Value } | { ok: false }): Value {
  assert(result.ok, 'sent messages are decodable');
  return result.value;
}

function packetsOf(bytes: Uint8Array): Uint8Array[] {
  const packets: Uint8Array[] = [];
  new TpktFramer({ onPacket: (payload) => packets.push(payload) }).push(bytes);
  return packets;
}

export type DecodedQ931Message = Q931Message & { pdu?: H323UuPdu };

const messagesOf = (bytes: Uint8Array): DecodedQ931Message[] =>
  packetsOf(bytes).map((packet) => {
    const message = unwrap(decodeQ931(packet));
    return { ...message, pdu: message.userUser && unwrap(decodePer(H323UserInformation, message.userUser)).h323UuPdu };
  });

const bytesOf = (messages: readonly DecodedQ931Message[]): Uint8Array =>
  encodeTpkt(
    messages.map(({ pdu, ...rest }) => encodeQ931(pdu ? { ...rest, userUser: encodePer(H323UserInformation, { h323UuPdu: pdu }) } : rest)),
  );

function pduName(bytes: Uint8Array): string {
  const pdu = unwrap(decodePer(MultimediaSystemControlMessage, bytes));
  const name: string = choiceName(pdu[choiceName(pdu)] as object);
  return name.replace('terminalCapabilitySet', 'TCS').replace('masterSlaveDetermination', 'MSD').replace('openLogicalChannel', 'OLC');
}

function messageName({ pdu }: DecodedQ931Message): string {
  const body = pdu?.h323MessageBody ?? {};
  const fields = body.setup ?? body.alerting ?? body.connect ?? body.facility;
  const parallel = body.setup?.parallelH245Control?.map((each) => `parallel-${pduName(each)}`);
  const parts = [fields?.fastStart && 'fastStart', fields?.h245Address && 'h245Address', parallel, pdu?.h245Control?.map(pduName)];
  return `${choiceName(body)}(${parts.flat().filter(Boolean).join(' ')})`.replace('()', '');
}

export class H323StackHarness {
  readonly clock = new ManualClock(1000);
  readonly tcp = new MemoryTcp(this.clock);
  readonly network = createUdpNetwork({ nowMs: this.clock.nowMs, kind: 'dgram' });
  readonly counts: string[] = [];
  readonly incoming: ObservedCall<H323IncomingCall>[] = [];
  readonly stacks: H323Stack[] = [];
  hasVideo = true;
  /** Overrides for subsequently created stacks. */
  init: Partial<H323StackInit> = {};
  readonly #rng = createRng(21);

  terminal(host: string, keywords: string, init: Partial<H323TerminalInit> = {}): Promise<H323Terminal> {
    const stack = createH323Stack({
      clock: this.clock,
      wallMs: this.clock.nowMs,
      random: () => this.#rng.float(),
      network: this.network,
      tcp: this.tcp.at(host),
      host,
      product: 'lab',
      admit: (to) => assert(to !== DISALLOWED_ADDRESS.host, 'not invited'),
      onCount: (kind) => this.counts.push(kind),
      ...this.init,
    });
    this.stacks.push(stack);
    const aliases = [{ kind: 'name', text: 'Ann' }] as const;
    return stack.createTerminal({ role: 'terminal', aliases, displayName: 'Ann', procedures: proceduresOf(keywords), ...init });
  }

  /** Creates a callee with the number 42. */
  callee(
    keywords: string,
    onIncoming = (call: H323IncomingCall) => call.answer(),
    { host, port } = CALLEE,
    init: Partial<H323TerminalInit> = {},
  ): Promise<H323Terminal> {
    const onCall = (call: H323IncomingCall): void => {
      const events: H323CallEvent[] = [];
      this.incoming.push({ call, events });
      call.listen((event) => events.push(event));
      call.accept(mediaAt(call.localHost, this.hasVideo));
      onIncoming(call);
    };
    return this.terminal(host, keywords, { listenPort: port, aliases: [{ kind: 'digits', text: '42' }], onCall, ...init });
  }

  place(terminal: H323Terminal, address: H323Address | null = CALLEE): ObservedCall {
    const events: H323CallEvent[] = [];
    const media = mediaAt(CALLER, this.hasVideo);
    const onEvent = (event: H323CallEvent) => events.push(event);
    return {
      events,
      call: terminal.call({ to: [{ kind: 'digits', text: '42' }], address, media, bitsPerSecond: 128_000, onEvent }),
    };
  }

  /** Places a call and returns once the immediate message exchange has finished. */
  async call(keywords: string): Promise<ObservedCall> {
    const observed = this.place(await this.terminal(CALLER, keywords));
    await this.clock.advance(100);
    return observed;
  }

  /** Rewrites every call signaling message in transit. */
  edit(change: (pdu: H323UuPdu, message: DecodedQ931Message) => unknown): void {
    this.tcp.rewrite = (bytes, port) => {
      if (port !== CALLEE.port) return bytes;
      const messages = messagesOf(bytes);
      for (const message of messages) if (message.pdu) change(message.pdu, message);
      return bytesOf(messages);
    };
  }

  /** Starts a callee that responds to each Setup with exactly these messages. */
  async script(response: Uint8Array | readonly (Partial<DecodedQ931Message> & Pick<DecodedQ931Message, 'type'>)[]): Promise<void> {
    await this.tcp.at(CALLEE.host).listen(CALLEE.port, (pipe) => ({
      onOpen() {},
      onEnd: () => pipe.destroy(),
      onBytes(bytes) {
        const [first] = messagesOf(bytes);
        if (first?.type !== Q931_TYPE.setup) return;
        const { callReference } = first;
        const reply =
          response instanceof Uint8Array ? response : bytesOf(response.map((each) => ({ callReference, isFromCallee: true, ...each })));
        pipe.write(Buffer.from(reply));
      },
    }));
  }

  /** Sends an additional message from the callee of the first call. */
  sendFromCallee(message: Partial<DecodedQ931Message> & Pick<DecodedQ931Message, 'type'>): void {
    const pipe = [...this.tcp.pipes].find((each) => each.local?.host === CALLEE.host);
    const bytes = bytesOf([{ callReference: this.sentByCaller()[0]?.callReference ?? 0, isFromCallee: true, ...message }]);
    pipe?.write(Buffer.from(bytes));
  }

  /** Connects to the callee and sends only these bytes. */
  sendRaw(bytes: Uint8Array): void {
    const pipe: TcpStream = this.tcp
      .at(CALLER)
      .connect(CALLEE, { onOpen: () => pipe.write(Buffer.from(bytes)), onBytes() {}, onEnd: () => pipe.destroy() });
  }

  sentByCaller(): DecodedQ931Message[] {
    return this.tcp.writes.filter(({ host, port }) => host === CALLER && port === CALLEE.port).flatMap(({ bytes }) => messagesOf(bytes));
  }

  /** Returns one line per write: `>` from the caller, `<` to the caller. */
  transcript(): string[] {
    return this.tcp.writes.map(({ host, port, bytes }) => {
      const names = port === CALLEE.port ? messagesOf(bytes).map(messageName) : packetsOf(bytes).map(pduName);
      return `${host === CALLER ? '>' : '<'} ${names.join(' ')}`;
    });
  }

  /** Hangs up the remaining calls and asserts that no call, connection or per-call port has leaked. */
  async close(): Promise<void> {
    for (const { call } of this.incoming) call.hangUp();
    await this.clock.advance(2000);
    const gauges = this.stacks.map((stack) => stack.gauges());
    const leaked = [...this.tcp.pipes, ...[...this.tcp.listeners.keys()].filter((key) => !key.endsWith(` ${CALLEE.port}`))];
    await Promise.all(this.stacks.map((stack) => stack.close()));
    this.network.close();
    expect(gauges.filter(({ calls, connections }) => calls !== 0 || connections !== 0)).toEqual([]);
    expect(leaked).toEqual([]);
  }
}
