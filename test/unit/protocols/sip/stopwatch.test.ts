// Tests that a SIP latency is the time spent waiting for the target, whatever the generator's own delays are (P8).

import { expect, it } from 'vitest';
import type { Stalls } from '../../../../node/base/clock.ts';
import { createRng } from '../../../../node/base/rng.ts';
import { pendingWriteTime, type UdpSocketInit } from '../../../../node/protocols/media/udp/udp.ts';
import { Stopwatch } from '../../../../node/protocols/sip/stopwatch.ts';
import { SipConnection } from '../../../../node/protocols/sip/transport/connection.ts';
import { StreamTiming } from '../../../../node/protocols/tcp/stream-timing.ts';
import { answer } from '../../../support/sip/sipstack-calls.ts';
import { agentInit, createSipHarness } from '../../../support/sip/sipstack-harness.ts';
import { peerRequest, type ReplyParts, replyText, SDP } from '../../../support/sip/sipstack-wire.ts';

const CHALLENGE = { headers: ['WWW-Authenticate: Digest realm="test", nonce="n"'] };

/** Returns a phone whose writes and reads happen when the test says so. */
async function setUp(stalls?: Stalls) {
  const { clock, network, host } = createSipHarness();
  const peer = network.address('10.0.0.2', 5060);
  const sent: string[] = [];
  const unread: (() => void)[] = [];
  const replyDelaysMs: number[] = [];
  let write = pendingWriteTime();
  let onPacket: UdpSocketInit['onPacket'];
  const open = async (init: UdpSocketInit) => {
    onPacket = init.onPacket;
    return { ...(await network.open(init)), send: (text: unknown) => void sent.push(String(text)), writeTime: () => write };
  };
  const { stack } = await host('10.0.0.1', {
    clock: Object.assign(clock, { stalls }),
    network: { ...network, open, runPass: () => unread.shift()?.() },
    onReply: (delayMs) => void replyDelaysMs.push(delayMs),
  });
  const agent = await stack.createAgent(agentInit('a', '10.0.0.1', { auth: { user: 'a', password: 'pw' } }));
  const events: object[] = [];
  const onEvent = (event: object): void => void events.push(event);
  const wait = (ms: number): void => clock.runTo(clock.nowMs() + ms);
  const receive = (text: string, atMs: number): void => onPacket(Buffer.from(text), peer, atMs, stalls === undefined);
  return {
    sent,
    events,
    unread,
    replyDelaysMs,
    wait,
    receive,
    invite: () => agent.invite({ target: 'sip:peer@10.0.0.2', sdp: SDP, dueMs: 0, onEvent }),
    register: () => agent.register({ registrar: 'sip:10.0.0.2', expiresS: 600, dueMs: 0, onState: onEvent }),
    exchange({ writeMs = 0, targetMs = 0, readMs = 0 }, status: number, parts: ReplyParts = answer): void {
      wait(writeMs);
      write.atMs = clock.nowMs();
      write = pendingWriteTime();
      wait(targetMs + readMs);
      receive(replyText(sent.at(-1) as string, status, parts), clock.nowMs() - readMs);
    },
  };
}

it.each(['invite', 'register'] as const)('counts all waits for the target and no others in a challenged %s', async (start) => {
  const rng = createRng(1);
  const draw = () => ({ writeMs: rng.below(200), targetMs: rng.below(3000), readMs: rng.below(200) });
  for (let round = 0; round < 30; round++) {
    const phone = await setUp();
    const [lateMs, first, second] = [rng.below(200), draw(), draw()];
    phone.wait(lateMs);
    phone[start]();
    phone.exchange(first, 401, CHALLENGE);
    phone.exchange(second, 200);
    const generatorDelayMs = lateMs + first.writeMs + first.readMs + second.writeMs;
    expect(phone.events).toMatchObject([{ responseMs: first.targetMs + second.targetMs, generatorDelayMs }]);
  }
});

it('measures a BYE and its retransmission timer from the write', async () => {
  const phone = await setUp();
  const call = phone.invite();
  phone.exchange({}, 200);
  call.hangUp();
  phone.exchange({ writeMs: 400, targetMs: 300 }, 200);
  expect(phone.events.at(-1)).toMatchObject({ kind: 'ended', responseMs: 300, generatorDelayMs: 400, uncertaintyMs: 0 });
  expect(phone.sent.filter((text) => text.startsWith('BYE'))).toHaveLength(1);
});

it('reads a waiting response instead of retransmitting', async () => {
  const phone = await setUp();
  phone.register();
  phone.unread.push(() => phone.receive(replyText(phone.sent[0] as string, 200), 499));
  phone.wait(1000);
  expect(phone.sent).toHaveLength(1);
  expect(phone.events).toMatchObject([{ kind: 'registered', responseMs: 499 }]);
});

it('keeps the longer value, with its uncertainty, if a response without a timestamp is read after a stall', async () => {
  const phone = await setUp({ unreadSinceMs: () => 20, totalMs: () => 150, setUnread() {} });
  phone.invite();
  phone.exchange({ targetMs: 170 }, 200);
  expect(phone.events).toMatchObject([{ responseMs: 170, uncertaintyMs: 150 }]);
});

it('reports how long an INVITE has waited for the callee', async () => {
  const phone = await setUp();
  phone.wait(160);
  phone.receive(peerRequest('INVITE'), 10);
  expect(phone.replyDelaysMs).toEqual([150]);
});

it('counts only the round trips of a connection setup, and trusts only the time of the last message of a read', () => {
  const clock = { nowMs: () => 0 };
  const timing = Object.assign(new StreamTiming(200), { waitedMs: 30, isExact: true });
  const exactness: boolean[] = [];
  const connection = new SipConnection({
    open: () => ({ isConnected: false, timing }),
    transport: 'tls',
    limits: {},
    port: { local: { host: '10.0.0.1', port: 5061 } },
    clock,
    onOpen() {},
    onMessage: (_message: unknown, _path: unknown, _atMs: number, isExact: boolean) => exactness.push(isExact),
  } as never);
  const stopwatch = new Stopwatch({ clock, isArrivalExact: true });
  stopwatch.resume(0, connection.writeTime());
  connection.onOpen();
  connection.onBytes(Buffer.from(peerRequest('OPTIONS').repeat(2)), 210);
  expect(stopwatch.read(210)).toMatchObject({ responseMs: 40, generatorDelayMs: 170 });
  expect(exactness).toEqual([false, true]);
});

it('counts a timestamp from before the request as the time of the read', () => {
  const stopwatch = new Stopwatch({ clock: { nowMs: () => 150 }, isArrivalExact: true }, 100);
  stopwatch.resume(100, undefined);
  expect(stopwatch.read(99).responseMs).toBe(50);
});
