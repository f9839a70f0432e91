// The verdict and the advice for verified meetings in which some groups, or all, are not heard.

import { describe, expect, it } from 'vitest';
import { addWindowToAggregate, createAggregate } from '../../../../../node/results/measure/aggregate.ts';
import { CURRENT_REVISION } from '../../../../../node/results/schemas/revision.ts';
import { summarize } from '../../../../../node/results/summarize.ts';
import type { StreamPolicies } from '../../../../../node/stats/delivery-account.ts';
import { MEETING_METRICS } from '../../../../../node/stats/metrics/meeting-metrics.ts';
import { createStatistics } from '../../../../../node/stats/stats.ts';
import { sampleFacts } from '../../../../support/results/sample-run.ts';
import { thresholdOf } from '../../../../support/results/scripted-run.ts';
import { failureCodesOf } from '../../../../support/results/simulated-users.ts';
import { makeWindow } from '../../../../support/results/windows.ts';

interface Listeners {
  /** The numbers of marks, by the group of the speaker. */
  readonly heard?: Record<string, number>;
  readonly missed?: Record<string, number>;
  /** The error of all listeners. Without one, missed marks mean that `speakers` is optional. */
  readonly error?: string;
  readonly type?: string;
  readonly streams?: StreamPolicies;
}

function summaryOf(listeners: Record<string, Listeners>, thresholds: readonly string[] = []) {
  const statistics = createStatistics();
  const groups = Object.entries(listeners).map(([group, { heard = {}, missed = {}, error, type = 'sip', streams }]) => {
    const recorder = statistics.tagged({ group });
    for (const [speaker, count] of Object.entries(heard)) recorder.rate('meeting_heard', { speaker_group: speaker }).add(true, count);
    for (const [speaker, count] of Object.entries(missed)) recorder.rate('meeting_heard', { speaker_group: speaker }).add(false, count);
    const lost = error === undefined ? [] : error === 'audio-silent' ? ['speakers', 'audio-in'] : ['speakers'];
    for (const stream of lost) recorder.counter('ep_streams', { stream, outcome: 'never' }).add(4);
    if (error !== undefined) statistics.error('target', group, error, '');
    const isOptional = error === undefined && Object.keys(missed).length > 0;
    return {
      group,
      type,
      sessionsDue: 0,
      activePeakPlanned: 0,
      ...(isOptional && { streams: { speakers: 'optional' as const, ...streams } }),
    };
  });
  const aggregate = createAggregate({ isWinner: () => true });
  addWindowToAggregate(aggregate, 'node', { ...makeWindow({ number: 1 }), ...statistics.snapshot() });
  const types = [{ type: 'sip', metrics: MEETING_METRICS }];
  const changes = { groups, types, thresholds: thresholds.map(thresholdOf), nodes: [], missing: [] };
  return summarize(aggregate, sampleFacts({ revision: CURRENT_REVISION, plannedCurve: { stepMs: 0, total: [] }, ...changes }));
}

const SILENT_HOST = { missed: { audience: 20 }, error: 'audio-silent' };
const MUTED_AUDIENCE = { heard: { host: 16 }, missed: { audience: 60 }, error: 'speaker-missing' };
const MUTE = 'groups.audience.behavior do: [{ mute: 1h }]';

it.each<[string, Record<string, Listeners>, string[]]>([
  ['a muted audience', { host: SILENT_HOST, audience: MUTED_AUDIENCE }, [MUTE]],
  ['a muted audience of one, which has no fault itself', { host: SILENT_HOST, audience: { heard: { host: 9 } } }, [MUTE]],
  [
    'a muted audience in browsers',
    { host: SILENT_HOST, audience: { ...MUTED_AUDIENCE, type: 'webrtc' } },
    ['groups.audience.behavior.publish audio: false'],
  ],
  [
    'a waiting room beside a meeting',
    {
      host: { heard: { host: 20 }, missed: { audience: 20 }, error: 'speaker-missing' },
      audience: { missed: { host: 20, audience: 20 }, error: 'meeting-unheard' },
    },
    [MUTE, 'groups.audience streams: { speakers: optional }'],
  ],
  ['an audience on hold', { host: SILENT_HOST, audience: { missed: { host: 16, audience: 60 }, error: 'meeting-unheard' } }, []],
  ['one missing speaker', { phones: { heard: { phones: 40 }, missed: { phones: 20 }, error: 'speaker-missing' } }, []],
  ['an echo', { phones: { heard: { phones: 40 }, error: 'own-echo' } }, []],
])('the advice for %s', (_name, listeners, lines) => {
  const summary = summaryOf(listeners);
  expect(failureCodesOf(summary)).toEqual(['stream-lost']);
  expect((summary.verdict.declarations ?? []).map(({ under, line }) => `${under} ${line}`)).toEqual(lines);
});

describe('a run whose listeners may lack speakers', () => {
  const NOBODY = { host: { missed: { audience: 20 } }, audience: { missed: { host: 16 } } };

  const DEAF = { streams: { 'audio-in': 'optional' } } as const;

  it.each([
    ['both groups expect audio', NOBODY],
    ['only the audience expects audio', { ...NOBODY, host: { ...NOBODY.host, ...DEAF } }],
  ])('fails if nobody heard anyone and %s, and no advice would change that', (_name, listeners) => {
    const summary = summaryOf(listeners);
    expect(failureCodesOf(summary)).toEqual(['stream-lost']);
    expect(summary.verdict.reasons[0]?.message).toContain('group audience: nobody was heard');
    expect(summary.verdict.declarations ?? []).toEqual([]);
  });

  it.each<[string, Record<string, Listeners>, string[]]>([
    ['another group heard someone', { ...NOBODY, audience: { heard: { host: 16 } } }, []],
    ['no mark was expected, as with G.729 or an impairment', { phones: {} }, []],
    ['a short call missed a few marks', { phones: { missed: { phones: 4 } } }, []],
    ['all groups are meant to hear nothing', { host: { ...NOBODY.host, ...DEAF }, audience: { ...NOBODY.audience, ...DEAF } }, []],
    ['the only group stays in a waiting room', { phones: { missed: { phones: 40 } } }, []],
    ['a threshold expects that nobody is heard', NOBODY, ['meeting_heard: rate==0']],
  ])('passes if %s', (_name, listeners, thresholds) => {
    expect(failureCodesOf(summaryOf(listeners, thresholds))).toEqual([]);
  });
});
