// SIP stacks on real loopback sockets, and raw UDP and TCP peers that exchange text with them. Counters and events are
// recorded, and `closeAll` closes everything that was opened.

import { createSocket } from 'node:dgram';
import { connect, type Socket } from 'node:net';
import { createRng } from '../../../node/base/rng.ts';
import { createUdpNetwork } from '../../../node/protocols/media/udp/network.ts';
import type { SipAgent } from '../../../node/protocols/sip/agent.ts';
import type { SipStack } from '../../../node/protocols/sip/stack.ts';
import { createSipStack } from '../../../node/protocols/sip/stack.ts';
import type { InviteInit, SipAgentInit, SipCall, SipCallEvent, SipIncomingCall, SipStackInit } from '../../../node/protocols/sip/types.ts';
import { createTimers } from '../../../node/runtime/worker/timers.ts';
import { stallFreeNowMs } from '../stall-free-clock.ts';
import { until } from '../until.ts';
import { describeEvent } from './sipstack-calls.ts';
import { SDP } from './sipstack-wire.ts';

export const HOST = '127.0.0.1';

export interface Endpoint {
  readonly stack: SipStack;
  readonly agent: SipAgent;
  readonly counts: Map<string, number>;
  /** The events of all calls of the agent, in order. */
  readonly events: string[];
  readonly incoming: SipIncomingCall[];
  readonly timersWaiting: () => number;
  readonly port: number;
  invite(target: string, overrides?: Partial<InviteInit>): SipCall;
  waitForEvent(event: string): Promise<void>;
  waitForCount(kind: string): Promise<void>;
}

export interface EndpointInit {
  readonly stack?: Partial<Omit<SipStackInit, 'local'>>;
  readonly transport?: SipStackInit['local']['transport'];
  readonly agent?: Partial<SipAgentInit>;
  readonly onInvite?: (call: SipIncomingCall) => void;
  readonly onEvent?: (event: SipCallEvent, call: SipCall) => void;
}

const closers: (() => Promise<unknown> | unknown)[] = [];

export async function closeAll(): Promise<void> {
  for (const close of closers.splice(0).reverse()) await close();
}

export async function startEndpoint({
  stack: overrides,
  transport = 'udp',
  agent: agentOverrides,
  onInvite,
  onEvent,
}: EndpointInit = {}): Promise<Endpoint> {
  const counts = new Map<string, number>();
  const events: string[] = [];
  const incoming: SipIncomingCall[] = [];
  const network = createUdpNetwork({ nowMs: stallFreeNowMs });
  const timers = createTimers({
    nowMs: stallFreeNowMs,
    onFired() {},
    onError(error) {
      throw error;
    },
  });
  const stack = await createSipStack({
    clock: timers,
    random: createRng(closers.length + 1).float,
    network,
    local: { host: HOST, transport },
    onCount: (kind, count) => void counts.set(kind, (counts.get(kind) ?? 0) + count),
    ...overrides,
  });
  closers.push(async () => {
    await stack.close();
    network.close();
    timers.close();
  });
  const listen = (event: SipCallEvent, call: SipCall): void => {
    events.push(describeEvent(event));
    if (onEvent !== undefined) onEvent(event, call);
    else if (event.kind === 'offer') event.offer.answer(SDP);
  };
  const agent = await stack.createAgent({
    aor: 'sip:someone@example.test',
    contactUser: 'someone',
    auth: null,
    outboundProxy: null,
    localSocket: 'shared',
    userAgentName: 'test',
    onInvite(call) {
      incoming.push(call);
      call.listen(listen);
      if (onInvite === undefined) call.answer(SDP);
      else onInvite(call);
    },
    ...agentOverrides,
  });
  return {
    stack,
    agent,
    counts,
    events,
    incoming,
    timersWaiting: timers.waiting,
    port: stack.local.port,
    invite: (target, init = {}) => agent.invite({ target, sdp: SDP, onEvent: listen, ...init }),
    waitForEvent: (event) => until(`event ${event} occurs (so far: ${events.join(', ')})`, () => events.includes(event)),
    waitForCount: (kind) =>
      until(`counter ${kind} is incremented (so far: ${[...counts.keys()].join(', ')})`, () => (counts.get(kind) ?? 0) > 0),
  };
}

export interface Peer {
  readonly port: number;
  readonly received: string[];
  send(text: string | Uint8Array): void;
  /** Waits for the `index`-th received message with this prefix. */
  waitForMessage(prefix: string, index?: number): Promise<string>;
}

const messageWaiter =
  (received: readonly string[]) =>
  async (prefix: string, index = 0): Promise<string> => {
    const found = (): string | undefined => received.filter((text) => text.startsWith(prefix))[index];
    await until(`${prefix} is received (so far: ${received.map((text) => text.split('\r\n')[0]).join(', ')})`, () => found() !== undefined);
    return found() as string;
  };

/** Opens a UDP socket that sends to `toPort`. `onText` may send responses. */
export async function udpPeer(toPort: number, onText: (text: string, peer: Peer) => void = () => {}): Promise<Peer> {
  const socket = createSocket('udp4');
  await new Promise<void>((resolve) => socket.bind(0, HOST, resolve));
  closers.push(() => new Promise<void>((resolve) => socket.close(resolve)));
  const received: string[] = [];
  const peer: Peer = {
    port: socket.address().port,
    received,
    send: (text) => socket.send(text, toPort, HOST),
    waitForMessage: messageWaiter(received),
  };
  socket.on('message', (bytes, { port }) => {
    received.push(bytes.toString());
    onText(bytes.toString(), peer);
  });
  return peer;
}

export interface StreamPeer extends Peer {
  readonly socket: Socket;
  readonly isClosed: () => boolean;
}

/** Opens a TCP connection to `toPort` and splits the received stream into messages. */
export async function tcpPeer(toPort: number): Promise<StreamPeer> {
  const socket = connect(toPort, HOST);
  await new Promise<void>((resolve) => socket.once('connect', resolve));
  closers.push(() => socket.destroy());
  const received: string[] = [];
  let isClosed = false;
  let text = '';
  socket.on('error', () => {});
  socket.on('close', () => {
    isClosed = true;
  });
  socket.on('data', (bytes) => {
    text += bytes.toString();
    for (let end = text.indexOf('\r\n\r\n'); end >= 0; end = text.indexOf('\r\n\r\n')) {
      const length = end + 4 + Number(/^Content-Length: (\d+)/im.exec(text.slice(0, end))?.[1] ?? 0);
      if (text.length < length) return;
      received.push(text.slice(0, length));
      text = text.slice(length);
    }
  });
  const { localPort = 0 } = socket;
  return {
    socket,
    port: localPort,
    received,
    send: (bytes) => void socket.write(bytes),
    waitForMessage: messageWaiter(received),
    isClosed: () => isClosed,
  };
}
