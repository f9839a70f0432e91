// Tests WebRTC links on loopback: with each other, with node-datachannel, through coturn, through a middlebox that
// drops and forges packets, and with invalid descriptions.

import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { setDefaultCACertificates } from 'node:tls';
import { PeerConnection } from 'node-datachannel';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { networkCause } from '../../../node/base/network-cause.ts';
import type { SrtpSuite } from '../../../node/protocols/media/codec/srtp-cipher.ts';
import { type OpenSsl, openSsl } from '../../../node/protocols/media/openssl.ts';
import { dial } from '../../../node/protocols/tcp/dial.ts';
import { secureContextOf } from '../../../node/protocols/tls/secure-context.ts';
import { parseCandidate } from '../../../node/protocols/webrtc/link/candidate.ts';
import { DtlsTransport, fingerprintOf } from '../../../node/protocols/webrtc/link/dtls.ts';
import { FramedStreams } from '../../../node/protocols/webrtc/link/framed-stream.ts';
import { MDNS_GROUP } from '../../../node/protocols/webrtc/link/mdns.ts';
import { LINKS_TO_PROVE, SocketSharing } from '../../../node/protocols/webrtc/link/ports.ts';
import { ATTRIBUTE, CLASS, decodeStun, encodeStun, METHOD, usernameOf } from '../../../node/protocols/webrtc/link/stun.ts';
import { createStreamTurnTransport } from '../../../node/protocols/webrtc/link/turn-transport.ts';
import type { LinkInit, LinkParameters } from '../../../node/protocols/webrtc/link/types.ts';
import { createAdmission } from '../../../node/runtime/worker/target-allowlist.ts';
import { selfSigned } from '../../../tools/self-signed.ts';
import { type Coturn, startCoturn, TURN_USER } from '../../support/peers/coturn.ts';
import { needs } from '../../support/prerequisites.ts';
import { until } from '../../support/until.ts';
import {
  connect,
  exchange,
  type LinkEnd,
  LinkHarness,
  type LinkSignalingOptions,
  openSslNeed,
  rtpOf,
  signal,
} from '../../support/webrtc/link-harness.ts';

let localHarness: LinkHarness;
let remoteHarness: LinkHarness;
beforeEach(() => {
  [localHarness, remoteHarness] = [new LinkHarness(), new LinkHarness()];
});
afterEach(() => {
  localHarness.close();
  remoteHarness.close();
});

const candidateLine = (host: string, port: number): string => `candidate:1 1 udp 1 ${host} ${port} typ host`;
const portOf = (line: string | null | undefined): number => parseCandidate(line ?? '')?.port ?? 0;

async function listen(onMessage: (bytes: Buffer, from: RemoteInfo) => void, host = '127.0.0.1', port = 0): Promise<Socket> {
  const socket = createSocket({ type: 'udp4', reuseAddr: port !== 0 }, onMessage);
  await new Promise<void>((resolve) => socket.bind(port, host, resolve));
  onTestFinished(() => void socket.close());
  return socket;
}

/** Routes all packets through a middlebox that forwards whatever `pass` returns. */
async function throughMiddlebox(pass: (bytes: Buffer, isFromOfferer: boolean) => Buffer[]): Promise<LinkSignalingOptions> {
  let [offerer, answerer] = [0, 0];
  const middlebox = await listen((bytes, { port }) => {
    if (port !== answerer) offerer = port;
    for (const packet of pass(bytes, port === offerer)) middlebox.send(packet, port === offerer ? answerer : offerer, '127.0.0.1');
  });
  return {
    candidates(line) {
      answerer = portOf(line);
      return [candidateLine('127.0.0.1', middlebox.address().port)];
    },
  };
}

function withSuite(suite: SrtpSuite): LinkHarness {
  const library = openSsl() as OpenSsl;
  return new LinkHarness({ library: { ...library, handshake: (isClient) => library.handshake(isClient, [suite]) } });
}

async function restart(ends: readonly [LinkEnd, LinkEnd]): Promise<void> {
  const [first, second] = ends;
  const count = first.reached.length;
  first.link.restart();
  second.link.setRemote(first.link.local);
  await exchange(ends);
  first.link.setRemote(second.link.local);
  await until('both have a path again', () => ends.every(({ reached }) => reached.length === count + 1));
  await exchange(ends);
}

const WRONG_FINGERPRINT = { fingerprints: [{ algorithm: 'SHA-256', value: new Array(32).fill('ab').join(':') }] };

describe.skipIf(openSslNeed.isMissing)(openSslNeed.title('two links'), () => {
  it.each<[string, LinkSignalingOptions]>([
    ['with default settings', {}],
    ['with reversed DTLS roles', { offer: { setup: 'active' } }],
    ['with an ICE role conflict', { offer: { isLite: true } }],
    ['over IPv6', { offerer: { toward: '[::1]' }, answerer: { toward: '::1' } }],
    ['when media and signaling use different addresses', { answerer: { toward: '::1' }, candidates: (line) => [line] }],
    ['with a host name candidate', { candidates: (line) => [`a=${candidateLine('localhost', portOf(line))}`] }],
    ['with a target that is listed by name', { offerer: { toward: 'localhost', admitTarget: createAdmission(['localhost:*']) } }],
  ])('connect %s, and one detects that the other closes', async (_, options) => {
    const ends = await connect(localHarness, remoteHarness, options);
    await exchange(ends);
    expect(ends[0]).toMatchObject({ reached: ['host'], rejected: [], link: { roundTripMs: expect.any(Number) } });
    ends[0].link.close();
    expect(await ends[1].failed()).toMatchObject({ side: 'target', cause: 'dtls-closed' });
    expect([ends[0].failure, localHarness.clock.waiting(), remoteHarness.clock.waiting()]).toEqual([null, 0, 0]);
  });

  it('offer the same curves as browsers, cheapest first', () => {
    const handshake = (openSsl() as OpenSsl).handshake(true, ['AEAD_AES_128_GCM']);
    expect(Buffer.from(handshake.step(null).records).toString('hex')).toContain('000a00080006001d00170018');
    handshake.free();
  });

  it('continue with a server that omits the renegotiation extension', () => {
    const handshake = (openSsl() as OpenSsl).handshake(true, ['AEAD_AES_128_GCM']);
    onTestFinished(() => handshake.free());
    handshake.step(null);
    const headers = '16fefd00000000000000000032020000260000000000000026';
    const serverHello = Buffer.from(`${headers}fefd${'07'.repeat(32)}00c02b00`, 'hex');
    expect(handshake.step(serverHello).outcome).toBeNull();
  });

  it('send no retransmission with the last flight, however late the previous flight is answered', async () => {
    const library = openSsl() as OpenSsl;
    const client = library.handshake(true, ['AEAD_AES_128_GCM']);
    onTestFinished(() => client.free());
    const sent: Uint8Array[] = [];
    const server = new DtlsTransport({
      clock: localHarness.clock,
      library,
      isClient: false,
      fingerprints: [{ algorithm: 'sha-256', value: fingerprintOf(library.certificate(), 'sha-256') }],
      timeoutMs: 20_000,
      carrier: { send: (datagram) => sent.push(datagram), ended: (cause) => expect.fail(cause) },
      onKeys: () => {},
    });
    server.receive(client.step(null).records);
    const { records } = client.step(Buffer.concat(sent.splice(0)));
    // OpenSSL's timer uses the system clock.
    await sleep(300);
    server.receive(records);
    const changeCipherSpec = 20;
    expect(sent.map(([type]) => type)).toEqual([changeCipherSpec]);
    expect(client.step(Buffer.concat(sent)).outcome).toMatchObject({ suite: 'AEAD_AES_128_GCM' });
  });

  it('restart ICE from either side while media continues', async () => {
    const [first, second] = await connect(localHarness, localHarness);
    const before = second.link.local;
    await restart([first, second]);
    expect(second.link.local.password).not.toBe(before.password);
    await restart([second, first]);
    expect(first.candidates.filter((line) => line === null)).toHaveLength(3);
  });

  it('reassemble fragmented messages from a TURN server', async () => {
    const messages = [Buffer.from('400000050102030405000000', 'hex'), encodeStun(METHOD.data | CLASS.indication, '', [], null)];
    const stream = Buffer.concat(new Array<Buffer[]>(5_000).fill(messages).flat());
    const server = createServer((socket) => socket.resume().end(stream)).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const received: Uint8Array[] = [];
    await new Promise((onError) => {
      const iceServer = { url: '', host: '127.0.0.1', address: '127.0.0.1', port, isRelay: true, transport: 'tcp' } as const;
      const streams = new FramedStreams(localHarness.clock, dial);
      createStreamTurnTransport(
        iceServer,
        { streams, stallMs: 1_000, onUnsent() {} },
        {
          onError,
          receive: (bytes, start, end) => received.push(Buffer.from(bytes.subarray(start, end))),
        },
      ).send(messages[1] as Uint8Array);
    });
    expect([received.length, Buffer.concat(received).equals(stream)]).toEqual([10_000, true]);
  });

  it('resolve an mDNS name', async () => {
    const record = Buffer.from('c00c000100010000000a00047f000001', 'hex');
    const responder = await listen(
      (query, from) =>
        query.includes('\x04peer\x05local\0') && responder.send([query.fill(0x84, 2, 3).fill(1, 7, 8), record], from.port, from.address),
      MDNS_GROUP.host,
      MDNS_GROUP.port,
    );
    responder.addMembership(MDNS_GROUP.host, '127.0.0.1');
    const offerer = { admitTarget: createAdmission(['127.0.0.1:*', '224.0.0.251:5353']) };
    await exchange(
      await connect(localHarness, remoteHarness, { offerer, candidates: (line) => [candidateLine('peer.local', portOf(line))] }),
    );
  });

  it('gather a server-reflexive candidate from a STUN server', async () => {
    const server = await listen((bytes, from) => {
      const mapped = [ATTRIBUTE.mappedAddress, { host: '127.0.0.7', port: 7 }] as const;
      server.send(encodeStun(METHOD.binding | CLASS.success, decodeStun(bytes)?.id ?? '', [mapped], null), from.port, from.address);
    });
    const { candidates } = await localHarness.open({ iceServers: [{ url: `stun:127.0.0.1:${server.address().port}` }] });
    expect(candidates).toEqual([expect.stringContaining('typ host'), expect.stringContaining('127.0.0.7 7 typ srflx'), null]);
  });

  it.each([
    ['own', LINKS_TO_PROVE + 1],
    // The second pair that shares a socket finds the address in use, which turns sharing off.
    ['shared', LINKS_TO_PROVE + 3],
  ] as const)('share sockets as far as a server with %s ports allows', async (ports, sockets) => {
    const pairs: [LinkEnd, LinkEnd][] = [];
    while (pairs.length < LINKS_TO_PROVE + 4)
      pairs.push(await connect(localHarness, remoteHarness, { offerer: { ports: 'shared' }, answerer: { ports } }));
    expect(new Set(pairs.map(([{ candidates }]) => candidates[0])).size).toBe(sockets);
    pairs.splice(LINKS_TO_PROVE, 1)[0]?.[0].link.close();
    await Promise.all(pairs.map(exchange));
  });

  it('resume sharing after a server has reassigned a port that a link still held', () => {
    const sharing = new SocketSharing();
    const isSafeAfter = (port: number): boolean => {
      sharing.recordAddress(localHarness.network.address('127.0.0.1', port), {});
      return sharing.isSafe;
    };
    const from = (first: number, length: number) => Array.from({ length }, (_, index) => isSafeAfter(first + index));
    expect(from(1, LINKS_TO_PROVE).at(-1)).toBe(true);
    expect(from(LINKS_TO_PROVE, 200)).not.toContain(true);
    expect(from(1_000, 200).at(-1)).toBe(true);
  });

  it('use a separate local address each for a single-port server', async () => {
    const senders = new Map<string, number>();
    const server = await listen((bytes, { port }) => senders.set(usernameOf(decodeStun(bytes)!), port));
    const reported: number[] = [];
    while (reported.length < LINKS_TO_PROVE + 3) {
      const [end] = await signal(localHarness, remoteHarness, {
        offerer: { ports: 'shared' },
        candidates: () => [candidateLine('127.0.0.1', server.address().port)],
      });
      reported.push(portOf(end.candidates[0]));
    }
    await until('the server has received checks from all links', () => senders.size === reported.length);
    expect([...new Set(senders.values())].sort()).toEqual(reported.sort());
  });

  it.each([0, 1, 2, 3])('recover from the loss of DTLS flight %i', async (lost) => {
    let count = 0;
    await exchange(
      await connect(localHarness, remoteHarness, await throughMiddlebox((bytes) => (bytes[0]! >= 20 && count++ === lost ? [] : [bytes]))),
    );
  });

  it('count forged, replayed and malformed packets, and ignore a forged alert', async () => {
    const alert = Buffer.concat([Buffer.from('15fefd0001000000000001001a', 'hex')], 39);
    const corrupt = (bytes: Buffer) => [
      alert,
      Buffer.from(bytes).fill(0, 20),
      bytes,
      bytes,
      bytes.subarray(0, 14),
      Buffer.alloc(3_000, 0x80),
    ];
    const [first, second] = await connect(
      localHarness,
      remoteHarness,
      await throughMiddlebox((bytes) => (bytes[0] === 0x80 ? corrupt(bytes) : [bytes])),
    );
    first.send(rtpOf(1, 1));
    await until('all packets have arrived', () => second.rejected.length === 4);
    expect(second).toMatchObject({
      reached: ['srflx'],
      rejected: ['auth', 'replayed', 'malformed', 'malformed'],
      rtp: [rtpOf(1, 1)],
      failure: null,
    });
  });
});

describe.skipIf(openSslNeed.isMissing)(openSslNeed.title('a link fails'), () => {
  const shortTimeout = { timeoutMs: 100 };
  it.each<[string, string, LinkSignalingOptions]>([
    ['dtls-no-fingerprint', 'no SHA-1 or SHA-2 a=fingerprint', { answer: { fingerprints: [] } }],
    ['dtls-fingerprint', 'does not match', { answer: WRONG_FINGERPRINT }],
    ['dtls-fingerprint', 'does not match', { answer: WRONG_FINGERPRINT, offerer: { channels: [] } }],
    ['ice-no-credentials', 'ice-ufrag', { answer: { ufrag: 'x'.repeat(70_000) } }],
    ['ice-no-answer', 'no response from 127.0.0.1:', { answer: { password: 'wrong' }, offerer: shortTimeout }],
    [
      'ice-no-candidate',
      'no usable UDP or passive TCP candidate',
      { offerer: shortTimeout, candidates: (line) => [line.replace('udp', 'tcp')] },
    ],
    ['ice-no-candidate', 'add "224.0.0.251:5353"', { offerer: shortTimeout, candidates: () => [candidateLine('peer.local', 9)] }],
    ['ice-no-candidate', 'it advertises 0.0.0.0', { offerer: shortTimeout, candidates: () => [candidateLine('0.0.0.0', 9)] }],
    ['turn-no-server', 'no turn: server', { offerer: { isRelayOnly: true } }],
  ])('with %s: %s', async (cause, expectedDetail, options) => {
    const [end] = await signal(localHarness, remoteHarness, options);
    expect(await end.failed()).toEqual({ side: 'target', cause, detail: expect.stringContaining(expectedDetail) });
    expect(end.isSecured).toBe(false);
  });

  it('without sending to a peer or server that is not a target, and suggests what to add', async () => {
    const { port } = (await listen(() => {})).address();
    const iceServers = [{ url: `stun:127.0.0.1:${port}` }];
    const [end] = await signal(localHarness, remoteHarness, {
      offerer: { iceServers, timeoutMs: 600_000, admitTarget: createAdmission([]) },
    });
    await until('a check from the peer has arrived', () => localHarness.network.counters().packetsReceived > 0);
    await localHarness.skip(2_000);
    expect(end.failure).toMatchObject({ side: 'generator', cause: 'ice-not-admitted' });
    expect(end.failure?.detail).toMatch(new RegExp(`add "127.0.0.1:\\*" to .targets.*add "127.0.0.1:${port}"`));
    expect(localHarness.network.counters().packetsSent).toBe(0);
  });

  it('after a limited number of checks, given 10,000 candidates', async () => {
    const received = new Set<number>();
    const sockets = await Promise.all(Array.from({ length: 40 }, (_, index) => listen(() => received.add(index))));
    const lines = sockets.map((socket) => candidateLine('127.0.0.1', socket.address().port));
    const [end] = await signal(localHarness, remoteHarness, { candidates: () => new Array<string[]>(250).fill(lines).flat() });
    await until('each candidate has been checked', () =>
      localHarness.skip(20).then(() => localHarness.network.counters().packetsSent > 45),
    );
    await localHarness.skip(20_000);
    expect(end.failure).toMatchObject({ cause: 'ice-no-answer', detail: expect.stringContaining('only its first 100') });
    expect(received.size).toBe(24);
  });

  it('on both sides when DTLS passes in one direction only', async () => {
    let hasAnswered = false;
    const middlebox = await throughMiddlebox((bytes, isFromOfferer) => {
      if (!isFromOfferer || bytes[0]! < 20) return [bytes];
      hasAnswered = true;
      return [];
    });
    const ends = await signal(localHarness, localHarness, middlebox);
    await until('the ClientHello is answered', () => hasAnswered);
    await localHarness.skip(20_000);
    expect(ends.map(({ failure }) => failure?.cause)).toEqual(['dtls-timeout', 'dtls-no-answer']);
  });

  it('with a generator error when the address table is full', async () => {
    Object.assign(localHarness.network, { openPackets: () => Promise.reject(new RangeError('the address table is full')) });
    expect(await localHarness.open().catch(networkCause)).toEqual({ side: 'generator', cause: 'sockets-exhausted' });
  });

  it('without a common SRTP profile', async () => {
    [localHarness, remoteHarness] = [withSuite('AEAD_AES_128_GCM'), withSuite('AES_CM_128_HMAC_SHA1_80')];
    for (const end of await signal(localHarness, remoteHarness)) expect(await end.failed()).toMatchObject({ cause: 'dtls-no-srtp' });
  });

  it('when the server stops mid-session', async () => {
    let isStopped = false;
    const ends = await connect(localHarness, remoteHarness, await throughMiddlebox((bytes) => (isStopped ? [] : [bytes])));
    await exchange(ends);
    isStopped = true;
    await localHarness.skip(30_000);
    expect(await ends[0].failed()).toMatchObject({ side: 'target', cause: 'consent-expired' });
  });
});

describe.skipIf(openSslNeed.isMissing)(openSslNeed.title('node-datachannel'), () => {
  it.each([
    ['AEAD_AES_128_GCM', 'actpass'],
    ['AEAD_AES_128_GCM', 'active'],
    ['AES_CM_128_HMAC_SHA1_80', 'actpass'],
    ['AES_CM_128_HMAC_SHA1_80', 'active'],
  ] as const)('replaces OpenSSL, and negotiates %s with it when offered %s', async (suite, setup) => {
    [localHarness, remoteHarness] = [withSuite(suite), new LinkHarness({ library: 'none here', kind: 'dgram' })];
    expect([localHarness.links.fallback, remoteHarness.links.fallback]).toEqual([
      null,
      expect.stringMatching(/^none here; .* as much CPU$/),
    ]);
    const ends = await connect(localHarness, remoteHarness, { offer: { setup }, candidates: (line) => [line] });
    await exchange(ends);
    // The sequence number wraps, and one packet from before the wrap arrives late.
    const packets = [30_000, 60_000, 65_540, 65_000].map((sequence) => rtpOf(0xffff_fff0, sequence));
    for (const end of ends) for (const packet of packets) end.send(packet);
    for (const end of ends) await expect.poll(() => end.rtp.slice(1)).toEqual(packets);
    ends[0].link.close();
    expect(await ends[1].failed()).toMatchObject({ cause: 'dtls-closed' });
  });

  it('carries data channels alongside media across a restart', async () => {
    const ends = await connect(localHarness, remoteHarness, { offerer: { channels: ['chat'] }, answerer: { channels: [] } });
    for (const end of ends) await expect.poll(() => end.channels.map(({ label }) => label)).toEqual(['chat']);
    const [ours, theirs] = [ends[0].channels[0]!, ends[1].channels[0]!];
    const received: unknown[] = [];
    ours.onMessage = (message) => received.push(message);
    theirs.onMessage = (message) => theirs.send(message);
    await restart(ends);
    expect(['grüß dich', new Uint8Array(5_000), new Uint8Array(1e6)].map(ours.send)).toEqual([true, true, false]);
    await expect.poll(() => received).toEqual(['grüß dich', Buffer.alloc(5_000)]);
    ends[0].link.close();
    expect(ours.send('too late')).toBe(false);
  });

  it('connects with its own ICE agent, multiplexed on one port', async () => {
    const joinOne = async (): Promise<void> => {
      const server = new PeerConnection('server', { iceServers: [], bindAddress: '127.0.0.1', enableIceUdpMux: true });
      server.onStateChange(() => server);
      const channel = server.createDataChannel('news');
      channel.onClosed(() => channel);
      onTestFinished(() => server.close());
      await until('gathering is complete', () => server.gatheringState() === 'complete');
      const sdp = server.localDescription()?.sdp ?? '';
      const attribute = (name: string): string => new RegExp(`a=${name}(.*)`).exec(sdp)?.[1] ?? '';
      const fingerprints = [{ algorithm: 'sha-256', value: attribute('fingerprint:sha-256 ') }];
      const offered: LinkParameters = {
        ufrag: attribute('ice-ufrag:'),
        password: attribute('ice-pwd:'),
        fingerprints,
        setup: 'actpass',
        isLite: false,
      };
      const end = await localHarness.open({ offered, channels: [], ports: 'shared' });
      const { local } = end.link;
      const answer = sdp
        .replace(/(?<=ice-ufrag:).*/g, local.ufrag)
        .replace(/(?<=ice-pwd:).*/g, local.password)
        .replace(/(?<=sha-256 ).*/g, local.fingerprints[0]!.value)
        .replace(/(?<=setup:).*/g, local.setup)
        .replace(/candidate:.*/g, end.candidates[0]!);
      server.setRemoteDescription(answer, 'answer');
      end.link.addCandidate(attribute('candidate:'));
      await expect.poll(() => end.channels[0]?.label).toBe('news');
    };
    await Promise.all([joinOne(), joinOne()]);
  });
});

const coturnNeed = needs('turnserver');

describe.skipIf(coturnNeed.isMissing)(coturnNeed.title('coturn'), () => {
  let coturn: Coturn;
  beforeAll(async () => {
    coturn = await startCoturn();
    setDefaultCACertificates([coturn.certificate]);
  });
  afterAll(() => coturn.stop());
  const relayOptions = (url: string, user = TURN_USER) => ({
    isRelayOnly: true,
    iceServers: [{ url: url.replace('PORT', String(coturn.port)), ...user }],
    admitTarget: createAdmission(['localhost:*', '127.0.0.*:*']),
  });

  it.each(['turn:127.0.0.1:PORT', 'turn:127.0.0.1:PORT?transport=tcp', 'turns:localhost:PORT'])('relays through %s', async (url) => {
    const releasedCount = (): number => coturn.output().split('lifetime=0').length;
    const before = releasedCount();
    const ends = await connect(localHarness, remoteHarness, { offerer: relayOptions(url) });
    expect(ends[0]).toMatchObject({ reached: ['relay'], candidates: [expect.stringContaining('typ relay'), null] });
    await restart(ends);
    for (let sequence = 0; sequence < 16; sequence++) ends[1].send(rtpOf(0, sequence, 1_350 + sequence));
    await until('the burst has arrived', () => ends[0].rtp.length === 18);
    ends[0].link.close();
    await until('the allocation is released', () => releasedCount() > before);
  });

  it('is bypassed when there is a direct path', async () => {
    const iceServers = [...relayOptions('turn:127.0.0.1:PORT').iceServers, ...relayOptions('stun:127.0.0.1:PORT').iceServers];
    const [end] = await connect(localHarness, remoteHarness, { offerer: { iceServers }, candidates: (line) => [line] });
    expect(end).toMatchObject({ reached: ['host'], candidates: [expect.stringContaining('host'), expect.stringContaining('relay'), null] });
  });

  it('rejects a wrong credential, and is rejected under the wrong host name', async () => {
    const { failure } = await localHarness.open(relayOptions('turn:127.0.0.1:PORT', { username: 'ann', credential: 'wrong' }));
    expect(failure).toMatchObject({ cause: 'turn-refused', detail: expect.stringMatching(/401 .*credential/) });
    expect((await localHarness.open(relayOptions('turns:127.0.0.1:PORT'))).failure).toMatchObject({ cause: 'turn-tls' });
  });

  it('verifies a TLS server with the given CA and name', async () => {
    setDefaultCACertificates([]);
    onTestFinished(() => setDefaultCACertificates([coturn.certificate]));
    const options = relayOptions('turns:127.0.0.1:PORT');
    const named = { ...options, iceServers: options.iceServers.map((server) => ({ ...server, serverName: 'localhost' })) };
    const trusting = (ca: string, isVerified = true) => ({
      isVerified,
      secureContext: secureContextOf({ ca }, () => expect.unreachable()),
    });
    const [own, other] = [coturn.certificate, selfSigned('localhost').cert];
    const hintOf = async (init: Partial<LinkInit>) => (await localHarness.open(init)).failure?.detail;
    expect(await hintOf({ ...options, tls: trusting(own) })).toContain('set `serverName`');
    expect(await hintOf({ ...named, tls: trusting(other) })).toContain('set `tls.ca`');
    expect(await hintOf({ ...options, tls: trusting(other, false) })).toBeUndefined();
    const iceServers = [...relayOptions('turn:127.0.0.1:PORT').iceServers, ...named.iceServers];
    const ends = await connect(localHarness, remoteHarness, { offerer: { iceServers, transport: 'turn-tls', tls: trusting(own) } });
    await exchange(ends);
    expect(ends[0]).toMatchObject({ transports: ['turn-tls'], candidates: [expect.stringContaining('typ relay'), null] });
  });

  it('rejects a denied peer', async () => {
    const { port } = (await listen(() => {}, '127.0.0.9')).address();
    const [end] = await signal(localHarness, remoteHarness, {
      offerer: relayOptions('turn:127.0.0.1:PORT'),
      candidates: () => [candidateLine('127.0.0.9', port)],
    });
    await until('coturn has logged the error', () => coturn.output().includes('error 403'));
    await until('the link times out', () => localHarness.skip(2_000).then(() => end.failure !== null));
    expect(end.failure).toMatchObject({
      cause: 'turn-peer-refused',
      detail: expect.stringContaining(`127.0.0.9:${port} was rejected with 403`),
    });
  });
});
