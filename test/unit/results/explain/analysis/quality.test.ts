// Tests media quality over time when streams are scored in different seconds.

import { expect, it } from 'vitest';
import { qualityOf } from '../../../../../node/results/explain/analysis/quality.ts';
import { addToTimeline, createTimeline } from '../../../../../node/results/measure/timeline.ts';
import { createStatistics } from '../../../../../node/stats/stats.ts';

it('stays level when a good and a poor stream are scored in different seconds, and has a gap where none was scored', () => {
  const timeline = createTimeline({ pointsMax: 100 });
  const recordScores = (second: number, mos: number, lost: number): void => {
    const statistics = createStatistics();
    const recorder = statistics.tagged({ group: 'phones' });
    recorder.trend('sip_mos').record(mos);
    recorder.rate('sip_rtp_lost').add(true, lost);
    recorder.rate('sip_rtp_lost').add(false, 250 - lost);
    for (const { metric, data } of statistics.snapshot().series) addToTimeline(timeline, second * 1000, metric, 'phones', data);
  };
  for (const second of [0, 5]) {
    recordScores(second, 4, 0);
    recordScores(second + 2, 2, 50);
  }
  const metrics = [
    { metric: 'sip_mos', kind: 'trend', unit: 'mos' },
    { metric: 'sip_rtp_lost', kind: 'rate', unit: 'percent' },
  ] as const;
  expect(qualityOf(metrics, timeline, [...new Array(15).keys()], 0)).toMatchObject([
    { name: 'sip_mos', tags: { group: 'phones' }, atMs: [2500, 7500, 12_500], values: [3, 3, null] },
    { name: 'sip_rtp_lost', values: [0.1, 0.1, null] },
  ]);
});
