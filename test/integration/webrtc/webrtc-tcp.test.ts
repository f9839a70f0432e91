// Tests ICE over TCP between two links on loopback, through a bridge that acts as the passive candidate.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { ImpairedLink } from '../../../node/api/impaired-link.ts';
import { impairmentOf } from '../../../node/plan/impairment.ts';
import { parseCandidate } from '../../../node/protocols/webrtc/link/candidate.ts';
import { TCP_WAIT_MS } from '../../../node/protocols/webrtc/link/ice.ts';
import type { LinkInit } from '../../../node/protocols/webrtc/link/types.ts';
import { createAdmission } from '../../../node/runtime/worker/target-allowlist.ts';
import { freePort } from '../../../tools/lab/ports.ts';
import { until } from '../../support/until.ts';
import { connect, exchange, LinkHarness, type LinkSignalingOptions, rtpOf, signal } from '../../support/webrtc/link-harness.ts';
import { passiveCandidate, startTcpBridge } from '../../support/webrtc/tcp-bridge.ts';

let local: LinkHarness;
let remote: LinkHarness;
beforeEach(() => {
  [local, remote] = [new LinkHarness(), new LinkHarness()];
});
afterEach(() => {
  local.close();
  remote.close();
});

/** The offerer receives the bridge's candidate, followed by `others` of the answerer's UDP candidate. */
async function bridged(offerer: Partial<LinkInit> = {}, others = (_: string): string[] => []) {
  const bridge = await startTcpBridge();
  const options: LinkSignalingOptions = {
    offerer,
    candidates(line) {
      bridge.udpPort = parseCandidate(line)?.port ?? 0;
      return [bridge.line, ...others(line)];
    },
  };
  return { bridge, options };
}

describe.each(['direct system calls', "Node's sockets"])('with %s', (kind) => {
  beforeEach(() => {
    if (kind === 'direct system calls') return;
    local.close();
    local = new LinkHarness({ kind: 'dgram' });
  });

  it('uses TCP if the peer offers nothing else, and restarts ICE on a new connection', async () => {
    const { bridge, options } = await bridged();
    const [ours, theirs] = await connect(local, remote, options);
    await exchange([ours, theirs]);
    ours.link.restart();
    theirs.link.setRemote(ours.link.local);
    ours.link.setRemote(theirs.link.local);
    await until('both have a new path', () => ours.reached.length === 2 && theirs.reached.length === 2);
    await until('the old connection is closed', () => bridge.connections[0]?.closed === true);
    await exchange([ours, theirs]);
    expect([ours.transports, bridge.connections.length, ours.failure]).toEqual([['tcp', 'tcp'], 2, null]);
    ours.link.close();
    expect(await theirs.failed()).toMatchObject({ cause: 'dtls-closed' });
  });

  it.each([
    ['ice-reset', 'closed the connection', (connection: Socket) => connection.end()],
    ['ice-reset', 'ECONNRESET', (connection: Socket) => connection.resetAndDestroy()],
    ['ice-framing', '0x48545450', (connection: Socket) => connection.write('HTTP/1.1 400 Bad Request\r\n')],
  ])('fails with %s: %s', async (cause, text, misbehave) => {
    const { bridge, options } = await bridged();
    const [ours] = await connect(local, remote, options);
    misbehave(bridge.connections[0] as Socket);
    expect(await ours.failed()).toMatchObject({ side: 'target', cause, detail: expect.stringContaining(text) });
  });

  it('counts the packets that a stalled peer does not accept, and then fails', async () => {
    const { bridge, options } = await bridged({ timeoutMs: 10_000 });
    const [ours] = await connect(local, remote, options);
    bridge.connections[0]?.pause();
    let sequence = 0;
    const sendBurst = (): void => {
      for (let count = 0; count < 2_000; count++) ours.send(rtpOf(1, sequence++, 1_200));
    };
    await until('the link fails', async () => {
      sendBurst();
      await local.skip(ours.unsent > 0 ? 4_000 : 0);
      return ours.failure !== null;
    });
    expect(ours.unsent).toBeGreaterThan(0);
    expect(ours.failure).toMatchObject({ side: 'target', cause: 'ice-stalled' });
  });
});

it('carries data channels, and media with the portable fallback', async () => {
  local.close();
  local = new LinkHarness({ library: 'no OpenSSL', kind: 'dgram' });
  const { options } = await bridged({ transport: 'tcp', channels: ['chat'] });
  const [ours, theirs] = await connect(local, remote, { ...options, answerer: { channels: [] } });
  await exchange([ours, theirs]);
  await until('the channel is open', () => ours.channels.length + theirs.channels.length === 2);
  const received = new Promise((resolve) => Object.assign(theirs.channels[0] ?? {}, { onMessage: resolve }));
  ours.channels[0]?.send('hello');
  expect(await received).toBe('hello');
});

it('opens no connection while UDP works', async () => {
  const { bridge, options } = await bridged({}, (line) => [line]);
  const ends = await connect(local, remote, options);
  await local.skip(2 * TCP_WAIT_MS);
  await exchange(ends);
  expect([ends[0].transports, bridge.connections]).toEqual([['udp'], []]);
});

it('moves to TCP if UDP is not answered', async () => {
  const silent = createSocket('udp4').bind(0, '127.0.0.1');
  onTestFinished(() => void silent.close());
  await once(silent, 'listening');
  const { options } = await bridged({}, () => [`candidate:1 1 udp 2130706431 127.0.0.1 ${silent.address().port} typ host`]);
  const checked = once(silent, 'message');
  const [ours] = await signal(local, remote, options);
  await checked;
  await local.skip(TCP_WAIT_MS);
  await until('the link is secured', () => ours.isSecured);
  expect(ours.transports).toEqual(['tcp']);
});

it('signals only an active candidate with transport tcp, and ignores UDP', async () => {
  const { options } = await bridged({ transport: 'tcp' }, (line) => [line]);
  const [ours] = await connect(local, remote, options);
  expect(ours.transports).toEqual(['tcp']);
  expect(ours.candidates).toEqual([expect.stringMatching(/^candidate:\d+ 1 tcp 1524629503 127.0.0.1 9 typ host tcptype active$/), null]);
});

async function failureOf(options: LinkSignalingOptions) {
  const [ours] = await signal(local, remote, options);
  await until('the link times out', () => local.skip(2_000).then(() => ours.failure !== null));
  return ours.failure;
}

it('never uses another transport than the required one', async () => {
  const { bridge, options } = await bridged({ transport: 'udp' });
  expect(await failureOf(options)).toMatchObject({ cause: 'ice-no-candidate', detail: expect.stringContaining('no usable UDP candidate') });
  expect(await failureOf({ offerer: { transport: 'tcp' }, candidates: (line) => [line] })).toMatchObject({
    cause: 'ice-no-candidate',
    detail: expect.stringContaining('no usable passive TCP candidate'),
  });
  const iceServers = [{ url: `turn:127.0.0.1:${parseCandidate(bridge.line)?.port}?transport=tcp` }];
  expect((await local.open({ transport: 'turn-tls', iceServers })).failure).toMatchObject({
    cause: 'turn-no-server',
    detail: expect.stringContaining('turn-tls'),
  });
  expect(bridge.connections).toEqual([]);
});

it('does not connect to a candidate outside the targets', async () => {
  const { bridge, options } = await bridged({ admitTarget: createAdmission(['127.0.0.2:*']) });
  expect(await failureOf(options)).toMatchObject({ side: 'generator', cause: 'ice-not-admitted' });
  expect(bridge.connections).toEqual([]);
});

it('names a refused connection', async () => {
  const line = passiveCandidate('127.0.0.1', await freePort());
  expect(await failureOf({ candidates: () => [line] })).toMatchObject({ side: 'target', cause: 'ice-connect-refused' });
});

it('delivers every packet in order over a lossy link', async () => {
  const impairedLink = new ImpairedLink(local.clock, 1);
  const ends = await connect(local, remote, (await bridged({ impairedLink })).options);
  impairedLink.set([impairmentOf({ loss: 0.2, duplicate: 0.2 })]);
  const packets = Array.from({ length: 50 }, (_, sequence) => rtpOf(1, sequence));
  for (const end of ends) for (const packet of packets) end.send(packet);
  await until('all have arrived', () => local.skip(200).then(() => ends.every(({ rtp }) => rtp.length === packets.length)));
  for (const { rtp, rejected } of ends) expect([rtp, rejected]).toEqual([packets, []]);
});
