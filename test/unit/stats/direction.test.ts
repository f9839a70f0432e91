// Tests whether higher or lower is better for each metric, and that the summary shows the worse tail.

import { expect, it } from 'vitest';
import { peerMetrics } from '../../../node/protocols/webrtc/metrics.ts';
import { addWindowToAggregate, createAggregate } from '../../../node/results/measure/aggregate.ts';
import { categoriesOf } from '../../../node/results/measure/sections/metrics.ts';
import { betterDirectionOf } from '../../../node/stats/direction.ts';
import { createStatistics } from '../../../node/stats/stats.ts';

it.each([
  ['hls_stalled', 'rate', 'percent', 'less'],
  ['webrtc_frozen', 'rate', 'percent', 'less'],
  ['sip_rtp_lost', 'rate', 'percent', 'less'],
  ['ws_audience', 'rate', 'percent', 'more'],
  ['hls_bitrate', 'trend', 'bps', 'more'],
  ['sip_mos', 'trend', 'mos', 'more'],
  ['webrtc_join', 'trend', 'ms', 'less'],
  ['http_reqs', 'counter', 'count', null],
  ['my_share', 'rate', 'percent', null],
] as const)('for %s (%s, %s), %s is better', (metric, kind, unit, better) => {
  expect(betterDirectionOf(metric, { kind, unit })).toBe(better);
});

it('the summary shows low percentiles of quality metrics, and separates audio from video', () => {
  const statistics = createStatistics();
  const recorder = statistics.tagged({ group: 'people' });
  for (let index = 0; index < 100; index++) recorder.trend('webrtc_frame_rate').record(index < 7 ? 4 : 30);
  recorder.trend('webrtc_jitter', { media: 'audio' }).record(1);
  recorder.trend('webrtc_jitter', { media: 'video' }).record(9);
  const aggregate = createAggregate({ isWinner: () => true });
  const health = { cpuCores: 0, memoryMb: 0, loopDelayMsMax: 0, latenessMsP99: 0, socketDrops: 0, tainted: [] };
  addWindowToAggregate(aggregate, 'node', { ...statistics.snapshot(), number: 1, startMs: 0, durationMs: 1000, health, load: [] });
  expect(categoriesOf(aggregate, [{ type: 'webrtc', metrics: peerMetrics }], 1000)[0]?.metrics).toMatchObject([
    { metric: 'webrtc_frame_rate', values: { low: { p10: expect.closeTo(30, 0), p5: expect.closeTo(4, 0) } } },
    { metric: 'webrtc_jitter', values: { count: 2 } },
    { tags: { media: 'audio' }, values: { max: 1 } },
    { tags: { media: 'video' }, values: { max: 9 } },
  ]);
});
