// Tests how the quality meter scores intervals without packets: an outage gets the lowest MOS, and a pause gets none.

import { expect, it } from 'vitest';
import { writeRtcp } from '../../../../node/protocols/media/codec/rtcp.ts';
import { createMediaEngine } from '../../../../node/protocols/media/engine/engine.ts';
import { createMediaSeries } from '../../../../node/protocols/media/metrics.ts';
import { type IntervalInputs, QualityMeter } from '../../../../node/protocols/media/quality.ts';
import type { ReceiveTable } from '../../../../node/protocols/media/receive-stats.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { createRecordingSeries } from '../../../support/media/media-series.ts';
import { createManualNetwork } from '../../../support/swarm/manual-network.ts';

type Step = 'given up' | 'held' | (Partial<IntervalInputs> & { readonly came?: number; readonly lost?: number });

const [GOOD, SILENT] = [{ came: 250 }, {}];

it.each<[string, Step[], number[], string?]>([
  ['a pause', [GOOD, SILENT, SILENT, { came: 249, lost: 1 }], [4.4, 4.4]],
  ['an outage that the next packet reveals', [GOOD, SILENT, SILENT, { came: 250, lost: 500 }], [4.4, 1, 1, 1.4]],
  ['a peer whose RTCP also stops, only once', [SILENT, { rtcpOverdueMs: 9000 }, 'given up'], [1, 1]],
  ['an outage declared by the owner, until packets arrive', [SILENT, 'given up', SILENT, GOOD, SILENT], [1, 1, 4.4]],
  ['no long pause that precedes an outage', [SILENT, SILENT, SILENT, SILENT, 'given up'], [1, 1]],
  ['no silence that precedes a hold', [SILENT, 'held', 'given up'], []],
  ['no interval in which the local socket dropped packets', [{ socketDrops: 9 }, 'given up'], []],
  ['no codec without a MOS model', [GOOD, SILENT, 'given up'], [], 'G722'],
])('scores %s', (_what, steps, expectedScores, codec = 'PCMU') => {
  const scores: number[] = [];
  let [expected, received] = [0, 0];
  const meter = new QualityMeter({
    table: { expected: () => expected, received: () => received, jitterMs: () => 0 } as unknown as ReceiveTable,
    row: 0,
    series: createMediaSeries(createStatistics(), 'sip', 'audio'),
    codec,
    expectedBitsPerSecond: null,
    onMos: (mos) => scores.push(Number(mos.toFixed(1))),
  });
  const inputs = { atMs: 0, bytes: 0, socketDrops: 0, roundTripMs: null, rtcpOverdueMs: 0 };
  for (const step of steps) {
    if (step === 'given up') meter.markLost(10_000);
    else if (step === 'held') meter.begin(inputs);
    else {
      const { came = 0, lost = 0, ...overrides } = step;
      received += came;
      expected += came + lost;
      inputs.atMs += 5000;
      meter.end({ ...inputs, ...overrides });
    }
  }
  expect(scores).toEqual(expectedScores);
});

it.each([
  { packetMs: 10, packets: 600, share: 1 },
  { packetMs: 20, packets: 300, share: 1 },
  { packetMs: 60, packets: 100, share: 1 },
  { packetMs: 60, packets: 50, share: 0.5 },
])('$packets packets of $packetMs ms are $share of six seconds of G.711', ({ packetMs, packets, share }) => {
  const ratios: number[] = [];
  const meter = new QualityMeter({
    table: { expected: () => packets, received: () => packets, jitterMs: () => 0 } as unknown as ReceiveTable,
    row: 0,
    series: { ...createMediaSeries(createStatistics(), 'sip', 'audio'), bitrateRatio: { record: (value) => void ratios.push(value) } },
    codec: 'PCMU',
    expectedBitsPerSecond: 80_000,
    expectedPacketsPerSecond: 50,
    onMos: undefined,
  });
  meter.end({ atMs: 6000, bytes: packets * (packetMs * 8 + 40), socketDrops: 0, roundTripMs: null, rtcpOverdueMs: 0 });
  expect(ratios).toEqual([share]);
});

it.each([
  { everyS: 5, untilS: 0, outages: 0 },
  { everyS: 5, untilS: 120, outages: 0 },
  { everyS: 10, untilS: 120, outages: 0 },
  { everyS: 30, untilS: 120, outages: 0 },
  { everyS: 5, untilS: 102, outages: 4 },
])('two minutes of a silent peer that reports every $everyS s until $untilS s have $outages intervals of outage', async (peer) => {
  const network = createManualNetwork();
  let nowMs = 0;
  const engine = createMediaEngine({ nowMs: () => nowMs, network, random: () => 0.5, health: { taint() {}, socketDrops() {} } });
  const port = await engine.openPort({ host: '127.0.0.1', isMuxed: true });
  const series = createRecordingSeries();
  engine.openStream({
    port,
    remote: { host: '127.0.0.1', port: 4000, rtcpPort: null, ssrc: 2 },
    ssrc: 1,
    firstSequence: 0,
    firstTimestamp: 0,
    cname: 'test',
    script: null,
    sendPayloadType: 0,
    startAtMs: 0,
    receive: { payloadTypes: [0], clockRateHz: 8000, codec: 'PCMU', expectedBitsPerSecond: null },
    dtmfPayloadType: null,
    srtp: null,
    series,
  });
  const report = writeRtcp([{ type: 'rr', ssrc: 2, reports: [] }]);
  for (let second = 1; second <= 121; second++) {
    nowMs = second * 1000;
    network.pass(nowMs);
    if (second % peer.everyS === 1 && second < peer.untilS)
      network.receive(port.rtp.port, report, network.address('127.0.0.1', 4000), nowMs);
  }
  expect(series.values.mos).toEqual(Array(peer.outages).fill(1));
});
