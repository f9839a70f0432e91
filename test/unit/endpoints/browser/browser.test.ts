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

function measured(...totals: object[]) {
  const statistics = createStatistics();
  const scores: number[] = [];
  const meter = new PeerMeter(statistics, ({ score }) => scores.push(score));
  for (const [index, each] of totals.entries()) {
    const streams = [{ id: 'a', type: 'inbound-rtp', kind: 'video', frameHeight: 720, flowingMs: 5_000 * (index + 1), ...each }];
    meter.record(pageMessageSchema.parse({ what: 'stats', connection: '0', rttMs: null, streams }) as StatsMessage);
  }
  return { scores, ...Object.fromEntries(statistics.snapshot().series.map(({ metric, data }) => [metric, data])) };
}

it('counts a freeze while it lasts, and not again when the browser reports its end', () => {
  expect(
    measured({ framesDecoded: 150 }, { framesDecoded: 150 }, { framesDecoded: 270, freezeCount: 1, totalFreezesDuration: 6 }),
  ).toMatchObject({
    scores: [5, 1, expect.closeTo(2.64)],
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
