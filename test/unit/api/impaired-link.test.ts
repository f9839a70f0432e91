// Tests caller link impairment without a network: the configuration syntax, per-packet decisions, and what the engine
// measures behind an impaired link.

import { describe, expect, it } from 'vitest';
import { ImpairedDirection } from '../../../node/api/impaired-direction.ts';
import { ImpairedLink } from '../../../node/api/impaired-link.ts';
import { endpointRanker } from '../../../node/plan/client-fault.ts';
import { impairmentMixSchema } from '../../../node/plan/impairment.ts';
import { DelayLine } from '../../../node/protocols/media/delay-line.ts';
import { createMediaEngine } from '../../../node/protocols/media/engine/engine.ts';
import { ImpairedPath } from '../../../node/protocols/media/impaired-path.ts';
import type { PacketNetwork } from '../../../node/protocols/media/packet-batch.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { tone } from '../../support/media/media-harness.ts';
import { createRecordingSeries } from '../../support/media/media-series.ts';
import { createManualNetwork } from '../../support/swarm/manual-network.ts';

const LOST = -1;
const directionOf = (input: unknown, seed = 1): ImpairedDirection => new ImpairedDirection(impairmentMixSchema.parse(input)[0]!.up!, seed);
const dueTimesOf = (model: ImpairedDirection, count: number, everyMs = 20): number[] =>
  Array.from({ length: count }, (_, at) => (model.pass(at * everyMs, 172) === 0 ? LOST : model.dueMs));
const mean = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length;
const expectNear = (value: number, expected: number, tolerance = 0.05): void =>
  expect(Math.abs(value / expected - 1), `${value}`).toBeLessThan(tolerance);

describe('the configuration', () => {
  it('lets explicit values override the preset, and per-direction values override both', () => {
    expect(impairmentMixSchema.parse({ preset: '3g', bandwidth: '1Mbit', loss: '4%', down: { loss: '0%' } })).toMatchObject([
      { name: '3g', share: 1, up: { loss: 0.04, rateBps: 1e6, delayMs: 100 }, down: { loss: 0, rateBps: 1e6 } },
    ]);
  });

  it.each([
    [{ percentage: '5%' }, 'no impairment is set'],
    [{ delay: '10ms', jitter: '20ms' }, 'needs at least as much delay'],
    [[{ preset: '3g' }, { preset: '4g', percentage: '5%' }], 'add up to 105%'],
    [{ name: 'clean', loss: '1%' }, 'is already in use'],
  ])('rejects %j', (input, message) => expect(impairmentMixSchema.safeParse(input).error?.message).toContain(message));

  it('matches a percentage closely with few endpoints, and a fault hits its percentage of each network', () => {
    for (let seed = 0; seed < 20; seed++) {
      const inMix = endpointRanker('mix', seed, 0);
      const inFault = endpointRanker('fault', seed, 0);
      const onWifi = [...Array(1000).keys()].filter((index) => inMix(index) < 0.05);
      expect(Math.abs(onWifi.filter((index) => index < 100).length - 5)).toBeLessThanOrEqual(2);
      expectNear(onWifi.filter((index) => inFault(index) < 0.5).length, 25, 0.3);
    }
  });
});

describe('a lane', () => {
  it('is deterministic for a seed', () => {
    expect(dueTimesOf(directionOf('bad-wifi'), 500)).toEqual(dueTimesOf(directionOf('bad-wifi'), 500));
    expect(dueTimesOf(directionOf('bad-wifi', 2), 500)).not.toEqual(dueTimesOf(directionOf('bad-wifi'), 500));
  });

  it('drops bursts of the configured length and frequency, without delaying packets', () => {
    const dueTimes = dueTimesOf(directionOf({ bursts: { every: '1s', length: '200ms' } }), 300_000, 10);
    expectNear(dueTimes.filter((dueMs) => dueMs === LOST).length, 60_000);
    expectNear(dueTimes.filter((dueMs, at) => dueMs === LOST && dueTimes[at - 1] === (at - 1) * 10).length, 3000, 0.08);
  });

  it('passes its bandwidth through a bounded queue', () => {
    const waitsMs = dueTimesOf(directionOf({ bandwidth: '40kbit' }), 1000).flatMap((dueMs, at) =>
      dueMs === LOST ? [] : [dueMs - at * 20],
    );
    expectNear(waitsMs.length, 500);
    expect(Math.max(...waitsMs)).toBe(200 + 40);
  });
});

describe('the delay line', () => {
  it('delivers datagrams of all sizes intact and in order, even after a stall', () => {
    const network = createManualNetwork();
    let nowMs = 0;
    const arrived: string[] = [];
    const path = new ImpairedPath(new DelayLine(network, () => nowMs), 'down', 0, (packet, length) =>
      arrived.push(Buffer.from(packet.head(length)).toString()),
    );
    const model = directionOf({ delay: '50ms', jitter: '50ms' });
    const sent = Array.from({ length: 2000 }, (_, at) => ''.padEnd((at * 37) % 2000, String(at)));
    for (const text of sent) {
      path.carry(model, new TextEncoder().encode(`x${text}`), 1, text.length + 1, nowMs);
      nowMs += 0.125;
      network.pass(nowMs);
    }
    network.pass(60_000);
    expect(arrived).toEqual(sent);
  });

  it('has a size limit, and taints the run on overflow', () => {
    const line = new DelayLine(createManualNetwork(), () => 0);
    const receiver = { batch: 0, deliver() {} };
    let queuedCount = 0;
    while (line.tryEnqueue(receiver, 0, 0, 0, { dueMs: 100 })) queuedCount++;
    expect([queuedCount, line.takeTaint(), line.takeTaint()]).toEqual([2 ** 20, expect.stringContaining('impaired'), null]);
  });
});

/** Sets up one stream against a zero-latency echo. */
async function echoedCall(isSecure = false) {
  const manualNetwork = createManualNetwork();
  let nowMs = 0;
  const timers: { atMs: number; callback: () => void }[] = [];
  const wire: Uint8Array[] = [];
  const network: PacketNetwork = {
    ...manualNetwork,
    openPackets: async (init) => ({
      ...(await manualNetwork.openPackets(init)),
      send: (bytes) => wire.push(bytes.slice()),
      push(markerAndType, sequence, timestamp, ssrc) {
        const packet = Buffer.alloc(172);
        for (const [at, word] of [(0x80 << 24) | (markerAndType << 16) | (sequence & 0xffff), timestamp, ssrc].entries())
          packet.writeInt32BE(word | 0, at * 4);
        wire.push(packet);
      },
    }),
  };
  const taints: unknown[] = [];
  const note = (reason: unknown): void => void taints.push(reason);
  const engine = createMediaEngine({ nowMs: () => nowMs, network, random: () => 0.5, health: { taint: note, socketDrops: note } });
  const impairedLink = new ImpairedLink(
    { ...new ManualClock(0), nowMs: () => nowMs, at: (atMs, callback) => timers.push({ atMs, callback }) as never },
    7,
  );
  const port = await engine.openPort({ host: '127.0.0.1', isMuxed: true });
  const series = createRecordingSeries();
  const digits: string[] = [];
  const key = { suite: 'AES_CM_128_HMAC_SHA1_80', keyAndSalt: new Uint8Array(30) } as const;
  const stream = engine.openStream({
    port,
    remote: { host: '127.0.0.1', port: 4000, rtcpPort: null, ssrc: null },
    ssrc: 0x9000_0001,
    firstSequence: 65_000,
    firstTimestamp: 0xffff_0000,
    cname: 'test',
    script: tone,
    sendPayloadType: 0,
    startAtMs: 20,
    receive: { payloadTypes: [0], clockRateHz: 8000, codec: 'PCMU', expectedBitsPerSecond: 80_000 },
    dtmfPayloadType: 101,
    srtp: isSecure ? { send: key, receive: key } : null,
    series,
    impairedLink,
    onDtmf: (digit) => digits.push(digit),
  });
  const pass = (ms: number): void => {
    for (const untilMs = nowMs + ms; nowMs < untilMs;) {
      nowMs += 2;
      while (timers[0] !== undefined && timers[0].atMs <= nowMs) timers.shift()?.callback();
      manualNetwork.pass(nowMs);
      for (const packet of wire.splice(0)) manualNetwork.receive(port.rtp.port, packet, manualNetwork.address('127.0.0.1', 4000), nowMs);
    }
    engine.flush();
  };
  return { mile: impairedLink, stream, series, taints, digits, wire, pass };
}

describe('a stream behind an impaired link', () => {
  it.each([
    ['up', false],
    ['down', false],
    ['up', true],
    ['down', true],
  ])('measures %s impairments (SRTP: %s) without counting them as send lateness', async (direction, isSecure) => {
    const { mile, stream, series, taints, digits, pass } = await echoedCall(isSecure);
    mile.set(impairmentMixSchema.parse({ [direction]: { loss: '20%', delay: '100ms', jitter: '9ms' } }));
    pass(100_000);
    stream.sendDtmf('47');
    pass(1000);
    const { lost, packetsExpected, reordered } = stream.totals();
    expectNear(lost / packetsExpected, 0.2, 0.08);
    expectNear(mean(series.values.roundTripMs), 100);
    expectNear(mean(series.values.jitterMs), 6, 0.1);
    expect(Math.max(...series.values.mos)).toBeLessThan(3.5);
    expect([reordered, Math.max(...series.values.sendLatenessMs), taints, digits]).toEqual([0, 0, [], ['4', '7']]);
  });

  it('combines two impairments', async () => {
    const { mile, stream, pass } = await echoedCall();
    mile.set([...impairmentMixSchema.parse({ down: { reorder: '5%' } }), ...impairmentMixSchema.parse({ down: { duplicate: '10%' } })]);
    pass(100_000);
    expectNear(stream.totals().reordered, 250, 0.2);
    expectNear(stream.totals().duplicates, 500, 0.1);
  });

  it('heals without loss or reordering', async () => {
    const { mile, stream, pass } = await echoedCall();
    mile.set(impairmentMixSchema.parse({ delay: '1s' }));
    pass(3000);
    mile.set([]);
    pass(2000);
    expect(stream.totals()).toMatchObject({ packetsSent: 250, packetsReceived: 250, reordered: 0 });
    expect([mile.up, mile.down]).toEqual([null, null]);
  });

  it.each([false, true])('sends BYE unless the link is cut (%s), and receives nothing afterward', async (isCut) => {
    const { mile, stream, series, wire, pass } = await echoedCall();
    mile.set(impairmentMixSchema.parse({ delay: '100ms' }));
    pass(1000);
    mile.isCut = isCut;
    const { packetsReceived } = stream.close();
    expect(wire.splice(0)).toHaveLength(isCut ? 0 : 1);
    pass(1000);
    expect([series.sums.packetsReceived, series.rejections.size]).toEqual([packetsReceived, 0]);
  });
});
