// Runs the embedded target's SIP server without sockets and on a manual clock. Messages go in as text, sent messages
// are recorded, and media uses an in-memory network.

import type { NetAddress, UdpNetwork, UdpSocketInit } from '../../../node/protocols/media/udp/udp.ts';
import { parseSip } from '../../../node/protocols/sip/codec/parse.ts';
import { MediaHub } from '../../../node/target/calls/media.ts';
import type { TargetClock } from '../../../node/target/clock.ts';
import type { TargetMeeting } from '../../../node/target/meetings.ts';
import { checkOptions, type TargetOptions } from '../../../node/target/options.ts';
import { meetingUri, TargetService } from '../../../node/target/service.ts';
import { receiveMessage } from '../../../node/target/sip/agent.ts';
import { SipBridge } from '../../../node/target/sip/bridge.ts';
import type { BridgeFlow } from '../../../node/target/sip/flow.ts';
import { type ReceivedSipMessage, readMessage, requestText, type SipRequestParts } from './target-sip-messages.ts';

export interface TargetTestClock extends TargetClock {
  /** Advances time and runs the due timers in order, letting promises settle after each. */
  advance(ms: number): Promise<void>;
  timers(): number;
}

const settle = async (): Promise<void> => {
  for (let turn = 0; turn < 40; turn += 1) await Promise.resolve();
};

export function createTargetTestClock(): TargetTestClock {
  let nowMs = 1_000;
  let timers: { atMs: number; action: () => void }[] = [];
  const after = (delayMs: number, action: () => void): (() => void) => {
    if (delayMs < 0.5) {
      action();
      return () => {};
    }
    const timer = { atMs: nowMs + delayMs, action };
    timers.push(timer);
    return () => {
      timers = timers.filter((each) => each !== timer);
    };
  };
  return {
    nowMs: () => nowMs,
    epochMs: 0,
    after,
    every(periodMs, action) {
      let cancel = (): void => {};
      const wait = (): void => {
        cancel = after(periodMs, () => {
          wait();
          action();
        });
      };
      wait();
      return () => cancel();
    },
    within: (_limitMs, work) => work.then(() => true),
    async advance(ms) {
      const endMs = nowMs + ms;
      await settle();
      for (;;) {
        const [next] = timers.filter(({ atMs }) => atMs <= endMs).sort((a, b) => a.atMs - b.atMs);
        if (next === undefined) break;
        timers = timers.filter((each) => each !== next);
        nowMs = next.atMs;
        next.action();
        await settle();
      }
      nowMs = endMs;
    },
    timers: () => timers.length,
  };
}

const FIRST_PORT = 20_000;

export interface Datagram {
  fromPort: number;
  to: NetAddress;
  bytes: Uint8Array;
}

export interface TargetTestNetwork extends UdpNetwork {
  sent: Datagram[];
  openPorts(): number[];
  deliver(bytes: Uint8Array, from: NetAddress, toPort: number): void;
}

export function createTargetTestNetwork(): TargetTestNetwork {
  const addresses: NetAddress[] = [];
  const sockets = new Map<number, UdpSocketInit>();
  const sent: Datagram[] = [];
  let nextPort = FIRST_PORT;
  const address = (host: string, port: number): NetAddress => {
    const known = addresses.find((each) => each.host === host && each.port === port);
    const entry = known ?? { host, port, family: 4, index: addresses.length };
    if (known === undefined) addresses.push(entry);
    return entry;
  };
  return {
    kind: 'dgram',
    sent,
    address,
    open(init) {
      while (sockets.has(nextPort)) nextPort += 1;
      const port = init.port === 0 ? nextPort++ : init.port;
      if (sockets.has(port)) throw Object.assign(new Error('in use'), { code: 'EADDRINUSE' });
      sockets.set(port, init);
      const send = (message: Uint8Array | string, to: NetAddress): void =>
        void sent.push({ fromPort: port, to, bytes: new Uint8Array(Buffer.from(message)) });
      return { local: address(init.host, port), send, flush() {}, close: () => void sockets.delete(port) };
    },
    counters: () => ({ packetsSent: sent.length, packetsReceived: 0, sendFailures: new Map(), receiveDrops: 0 }),
    close: () => sockets.clear(),
    openPorts: () => [...sockets.keys()],
    deliver: (bytes, from, toPort) => sockets.get(toPort)?.onPacket(Uint8Array.from(bytes), from, 0),
  };
}

export interface TargetSipHarness {
  service: TargetService;
  bridge: SipBridge;
  clock: TargetTestClock;
  network: TargetTestNetwork;
  meeting: TargetMeeting;
  uri: string;
  /** All messages sent to the caller, in order. */
  sent: ReceivedSipMessage[];
  flow: BridgeFlow;
  receive(text: string): Promise<void>;
  request(method: string, parts: Omit<SipRequestParts, 'uri'> & { uri?: string }): Promise<void>;
  last(): ReceivedSipMessage;
  close(): void;
}

export function createTargetSipHarness(options: Partial<TargetOptions> = {}, transport: 'UDP' | 'TCP' = 'UDP'): TargetSipHarness {
  const checked = checkOptions({ sipAnswerDelayMs: 0, ...options });
  if (!checked.ok) throw new Error(checked.errors.join('; '));
  const clock = createTargetTestClock();
  const network = createTargetTestNetwork();
  const service = new TargetService(checked.value, clock);
  const sent: ReceivedSipMessage[] = [];
  const flow: BridgeFlow = {
    transport,
    host: '192.0.2.9',
    port: 5060,
    localHost: '192.0.2.1',
    localPort: 5070,
    send: (bytes) => sent.push(readMessage(Buffer.from(bytes).toString('utf8'))),
  };
  const media = new MediaHub(service, network, '127.0.0.1');
  const bridge = new SipBridge(service, { udpTo: () => flow }, media);
  service.ports.sip = 5070;
  const meeting = service.meetings.create('lab');
  if (typeof meeting === 'string') throw new Error(meeting);
  const uri = meetingUri(service, 'sip', meeting.id, '192.0.2.1')!;
  const receive = async (text: string): Promise<void> => {
    const parsed = parseSip(Buffer.from(text, 'utf8'));
    if (!parsed.ok) throw new Error(`${parsed.failure.kind}: ${parsed.failure.detail}`);
    receiveMessage(bridge, parsed.message, flow);
    await settle();
  };
  return {
    service,
    bridge,
    clock,
    network,
    meeting,
    uri,
    sent,
    flow,
    receive,
    request: (method, parts) => receive(requestText(method, { uri, transport, ...parts })),
    last: () => sent.at(-1)!,
    close() {
      bridge.transactions.stop();
      media.stop();
    },
  };
}

/** Establishes a call that is answered and, by default, acknowledged. Returns the target's To tag. */
export async function establishCall(
  harness: TargetSipHarness,
  callId: string,
  parts: Pick<SipRequestParts, 'headers' | 'body'>,
  isAcknowledged = true,
): Promise<string> {
  await harness.request('INVITE', { callId, ...parts });
  const ok = harness.last();
  if (ok.status !== 200) throw new Error(`not answered: ${ok.start}`);
  const toTag = /;tag=([^;]+)/.exec(ok.headers.get('to')?.[0] ?? '')?.[1] ?? '';
  if (isAcknowledged) await harness.request('ACK', { callId, toTag });
  return toTag;
}
