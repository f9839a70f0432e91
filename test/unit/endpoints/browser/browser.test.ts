// Tests the parts of the `browser` endpoint type that need no Chromium: option validation and the metrics derived from
// a page's statistics.

import { expect, it } from 'vitest';
import { ok } from '../../../../node/base/errors.ts';
import { endpointType } from '../../../../node/endpoints/browser/index.ts';
import { pageMessageSchema, type StatsMessage } from '../../../../node/endpoints/browser/messages.ts';
import { PeerMeter } from '../../../../node/endpoints/browser/peer-meter.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';

it.each([
  [{ steps: [{ click: 'a', wait: 'b' }] }, 'a step needs exactly one of'],
  [{ steps: [{ fill: '#name' }] }, 'must be used together'],
  [{ camera: './clip.mp4' }, 'ffmpeg -i'],
  [{ timeout: '0s' }, 'more than'],
])('rejects %j', (overrides, expected) => {
  expect(endpointType.options.safeParse({ url: 'http://meet.test/', ...overrides }).error?.message).toContain(expected);
});

it('reports a missing file, a non-HTTP URL and a missing Chromium before the run', () => {
  const options = endpointType.options.parse({ url: 'http://meet.test/', steps: [{ goto: 'file:///page.html' }], script: './join.mjs' });
  const problems = endpointType.check?.(options, { fileExists: () => false, commandExists: () => false, read: () => ok(Buffer.of()) });
  expect(problems).toMatchObject([{ key: 'script' }, { key: 'steps[0].goto' }, { code: 'QUILT_BROWSER_MISSING' }]);
});

function measured(...totals: { others?: object[]; [stat: string]: unknown }[]) {
  const statistics = createStatistics();
  const scores: number[] = [];
  const meter = new PeerMeter(statistics, ({ score }) => scores.push(score));
  const ratios: unknown[] = [];
  for (const [index, each] of totals.entries()) {
    const streams = [
      { id: 'a', type: 'inbound-rtp', kind: 'video', frameHeight: 720, flowingMs: 5_000 * (index + 1), ...each },
      ...(each.others ?? []),
    ];
    const message = pageMessageSchema.parse({ what: 'stats', connection: '0', rttMs: null, streams }) as StatsMessage;
    ratios.push(meter.record(message)[0]?.ratio);
  }
  return { scores, ratios, ...Object.fromEntries(statistics.snapshot().series.map(({ metric, data }) => [metric, data])) };
}

it('counts a freeze while it lasts, and not again when the browser reports its end', () => {
  expect(
    measured(
      { framesDecoded: 150, bytesReceived: 1e6 },
      { framesDecoded: 150, bytesReceived: 1e6 },
      { framesDecoded: 270, bytesReceived: 2e6, freezeCount: 1, totalFreezesDuration: 6 },
    ),
  ).toMatchObject({
    scores: [5, 1, expect.closeTo(2.64)],
    ratios: [1, 0, 0.8],
    webrtc_frozen: { pass: 6_000, total: 15_000 },
    webrtc_freeze_duration: { count: 1, max: 6_000 },
  });
});

it('reports loss before and after repair, and ignores invalid values', () => {
  const audio = { kind: 'audio', codec: 'opus' };
  const lossy = { ...audio, packetsReceived: 198, retransmittedPacketsReceived: 8, packetsLost: 10 };
  expect(measured({ ...audio, packetsReceived: 100, packetsLost: -1, jitter: 'much' }, lossy)).toMatchObject({
    scores: [expect.closeTo(4.41), expect.closeTo(4.2, 1)],
    webrtc_lost: { pass: 10, total: 200 },
    webrtc_unrepaired: { pass: 2, total: 200 },
  });
});

const speech = { kind: 'audio', codec: 'opus', packetsReceived: 250, reportAgeMs: 0, reportedPackets: 250 };
const others = [{ id: 'b', mid: '1', type: 'inbound-rtp', kind: 'video', packetsReceived: 1 }];

it('counts an audio outage while it lasts, and not again when the browser reports its loss', () => {
  const resumed = { ...speech, packetsReceived: 500, packetsLost: 250 };
  expect(measured(speech, { ...speech, silentMs: 5_000, reportedPackets: 500, others }, resumed)).toMatchObject({
    ratios: [1, 0, 1],
    scores: [expect.closeTo(4.41), 1, expect.closeTo(4.41)],
    webrtc_lost: { pass: 250, total: 750 },
  });
});

it.each([
  ['concealed samples', { ...speech, totalSamplesReceived: 240_000, concealedSamples: 120_000 }, 0.5],
  ['comfort noise', { ...speech, totalSamplesReceived: 240_000, concealedSamples: 120_000, silentConcealedSamples: 120_000 }, 1],
  ['a pause that the sender reports confirm', { ...speech, silentMs: 4_000, others }, 'paused'],
  ['a promised track without packets', { kind: 'audio' }, 0],
])('measures the delivery of %s', (_, stats, ratio) => {
  expect(measured(stats).ratios).toEqual([ratio]);
});

it('measures a sent track by the receiver reports, until they stop', () => {
  const sent = (packetsSent: number, reportAgeMs: number) => ({ type: 'outbound-rtp', fractionLost: 0.25, packetsSent, reportAgeMs });
  expect(measured(sent(1, 0), sent(200, 0), sent(400, 10_000), sent(400, 15_000)).ratios).toEqual(['unknown', 0.75, 0, 'paused']);
});

/** The audio jitter that Janus reported to Chromium until a firewall dropped the RTP. All later reports repeated the last value. */
const JANUS_JITTER_TICKS = [1098, 1467, 1535, 981, 1143];
const constant = (ticks: number): number[] => new Array(5).fill(ticks);

it.each([
  ['stalls and recovers', 50, [JANUS_JITTER_TICKS, constant(1143), constant(1143), JANUS_JITTER_TICKS], [0, 0, 1]],
  ['stalls in infrequent reports', 250, [[981], [1143], [1143], [1143], [1143], [1143], [1143]], [1, 1, 1, 1, 1, 0]],
  ['repeats by chance', 50, [JANUS_JITTER_TICKS, constant(981), constant(1143)], [1, 1]],
  ['stalls at a low frame rate', 2, [JANUS_JITTER_TICKS, constant(1143)], [0]],
  ['is small and repeats during DTX', 3, [JANUS_JITTER_TICKS, constant(20), constant(20)], [1, 1]],
  ['repeats while a static screen sends only padding', 0, [JANUS_JITTER_TICKS, constant(1143), constant(1143)], [1, 1]],
  ['settles near zero', 50, [JANUS_JITTER_TICKS, constant(15), constant(15)], [1, 1]],
  ['is rounded to milliseconds', 50, [[144, 96, 144], constant(48), constant(48)], [1, 1]],
  ['is a constant', 50, [constant(100), constant(100), constant(100)], [1, 1]],
])('measures a sent track whose reported jitter %s', (_, framesPerReport, intervals, ratios) => {
  const clockRate = 48_000;
  let reportCount = 0;
  const totals = intervals.map((jitters, index) => ({
    type: 'outbound-rtp',
    clockRate,
    packetsSent: 250 * index,
    reportAgeMs: 0,
    receiverReports: jitters.map((ticks) => ({ jitter: ticks / clockRate, framesSent: framesPerReport * reportCount++ })),
  }));
  expect(measured(...totals).ratios).toEqual(['unknown', ...ratios]);
});

it.each([
  ['count no further packets', { reportedPackets: 190, reportAgeMs: 0 }, 'paused'],
  ['count further packets', { reportedPackets: 240, reportAgeMs: 0 }, 0],
  ['stop too', { reportedPackets: 190, reportAgeMs: 5_000 }, 0],
])('measures one of several tracks that stops, if its sender reports %s', (_, reports, ratio) => {
  const video = { packetsReceived: 190, framesDecoded: 150, reportedPackets: 190, reportAgeMs: 0, others };
  expect(measured(video, { ...video, silentMs: 5_000, ...reports }).ratios).toEqual([1, ratio]);
});
