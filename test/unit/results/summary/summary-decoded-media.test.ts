// Tests how verified meetings and decoded pictures appear in the summary.

import { expect, it } from 'vitest';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { recentQuality } from '../../../../node/results/present/live/recent-quality.ts';
import { renderCompactSummary, renderSummary } from '../../../../node/results/present/terminal/summary.ts';
import { CURRENT_REVISION } from '../../../../node/results/schemas/revision.ts';
import { summarySchema } from '../../../../node/results/schemas/summary.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { betterDirectionOf } from '../../../../node/stats/direction.ts';
import { MEETING_METRICS } from '../../../../node/stats/metrics/meeting-metrics.ts';
import { PICTURE_METRICS } from '../../../../node/stats/metrics/picture-metrics.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import type { Recorder } from '../../../../node/stats/stats-types.ts';
import { sampleFacts } from '../../../support/results/sample-run.ts';
import { makeWindow } from '../../../support/results/windows.ts';

function reportOf(recordByGroup: Record<string, (recorder: Recorder) => void>) {
  const statistics = createStatistics();
  for (const [group, record] of Object.entries(recordByGroup)) record(statistics.tagged({ group }));
  const aggregate = createAggregate({ isWinner: () => true });
  addWindowToAggregate(aggregate, 'node', { ...makeWindow({ number: 1 }), series: statistics.snapshot().series });
  const groups = Object.keys(recordByGroup).map((group) => ({ group, type: 'sip', sessionsDue: 0, activePeakPlanned: 0 }));
  const summary = summarize(
    aggregate,
    sampleFacts({ revision: CURRENT_REVISION, groups, types: [{ type: 'sip', metrics: [...MEETING_METRICS, ...PICTURE_METRICS] }] }),
  );
  summarySchema.parse(summary);
  return { aggregate, summary, text: renderCompactSummary(summary, { color: false, columns: 100 }).join(' ').replace(/\s+/g, ' ') };
}

it('shows what each group heard, and no value for listeners that were not verified', () => {
  const { summary, text } = reportOf({
    phones(recorder) {
      recorder.counter('meeting_listeners', { outcome: 'verified' }).add(4);
      recorder.rate('meeting_heard').add(true, 3);
      recorder.rate('meeting_heard').add(false);
      recorder.counter('meeting_crosstalk').add(7);
      recorder.trend('meeting_delay').record(200);
      recorder.trend('swarm_time_error').record(2);
    },
    legacy: (recorder) => recorder.counter('meeting_listeners', { outcome: 'codec' }).add(2),
  });
  expect(text).toContain('clock uncertainty 4.00 ms');
  expect(text).toContain('phones 4 of 4 75.0 % 7 0 200 ms');
  expect(text).toContain('legacy 0 of 2 - - - -');
  expect(text).toContain('the audio of 2 of 6 listeners is unverified');
  expect(summary.categories[0]?.category).toBe('meetings');
});

it('notes black video, says what was not checked, and leaves out the synthetic image', () => {
  const { summary, text } = reportOf({
    dark: (recorder) => recorder.counter('video_excerpts', { picture: 'black' }).add(3),
    blind: (recorder) => recorder.counter('video_unchecked', { reason: 'no-ffmpeg' }).add(1),
    usual: (recorder) => recorder.counter('video_excerpts', { picture: 'gray' }).add(3),
  });
  expect(text).toContain('dark 3 black');
  expect(renderSummary(summary, { color: false, columns: 120 }).join()).toMatch(/blind +not checked \(the node has no ffmpeg\)/);
  expect(text).toContain('the video was black in 3 of 3 excerpts');
  expect(text).not.toContain('gray');
  expect([summary.pictures?.length, summary.conversation]).toEqual([3, undefined]);
});

it.each([
  ['speakers', '3 of 3 listeners did not hear their meeting correctly'],
  ['pictures', '3 of 3 sampled videos were black, frozen or undecodable'],
])('explains the loss of %s, and suggests a declaration that also holds for a fault from the start', (stream, reason) => {
  const { text } = reportOf({ phones: (recorder) => recorder.counter('ep_streams', { stream, outcome: 'stopped' }).add(3) });
  expect(text).toContain(reason);
  expect(text).toContain(`streams: { ${stream}: optional }`);
});

it('shows one live value for the listeners of all types', () => {
  const { aggregate } = reportOf({
    sip: (recorder) => recorder.rate('meeting_heard').add(true, 3),
    h323: (recorder) => recorder.rate('meeting_heard').add(false),
  });
  // The live view leaves out the two newest seconds.
  for (const number of [2, 3]) addWindowToAggregate(aggregate, 'node', makeWindow({ number, checks: [true] }));
  const types = ['sip', 'h323'].map((type) => ({ type, group: type, metrics: MEETING_METRICS }));
  expect(recentQuality(aggregate, types, types)).toMatchObject([{ type: 'meetings', values: [{ value: 0.75 }] }]);
});

it('comparisons know which direction of each meeting metric is better', () => {
  const withDirection = (direction: string | null) =>
    MEETING_METRICS.filter((metric) => betterDirectionOf(metric.name, metric) === direction).map(({ name }) => name);
  expect([withDirection('more'), withDirection(null)]).toEqual([
    ['meeting_heard', 'meeting_seen'],
    ['meeting_level', 'meeting_tones_removed', 'meeting_listeners', 'meeting_viewers'],
  ]);
});
