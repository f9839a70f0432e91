// Tests the pure modules of the console page: the columnar history, downsampling, the heat map, formatting,
// annotations, the node table, schema completion, reconnect backoff, and the comparison of two runs.

import { describe, expect, it } from 'vitest';
import { chartedLatencyMetrics, commonCauses, latencyChart, mediaCharts } from '../../../../node/console/page/src/charts/chart-list.ts';
import { downsampleColumns, isolatedIndexes, sumHistoryColumns } from '../../../../node/console/page/src/charts/downsample-columns.ts';
import { bandLabel, computeHeatGrid } from '../../../../node/console/page/src/charts/heat-bands.ts';
import { findNodes, sortNodes, sumsByLabel } from '../../../../node/console/page/src/report/node-rows.ts';
import { annotationsAt, annotationsOf, formatAnnotationLength } from '../../../../node/console/page/src/state/annotations.ts';
import { reconnectDelayMs } from '../../../../node/console/page/src/state/backoff.ts';
import { ChartWindow } from '../../../../node/console/page/src/state/chart-window.ts';
import { type CompletionSchema, completionsAt } from '../../../../node/console/page/src/state/completions.ts';
import { ALL_GROUPS_KEY, causeKey, loadKey, metricKey, TimelineStore } from '../../../../node/console/page/src/state/history.ts';
import {
  breakableSegments,
  displayCount,
  displayMs,
  displayOffset,
  displayPercent,
  displayText,
  displayUsd,
  nameLengthOf,
  plannedUsersText,
  truncateSentence,
  truncateText,
} from '../../../../node/console/page/src/state/text.ts';
import type { EventRow, TimelineMessage } from '../../../../node/console/protocol.ts';
import { compareRuns } from '../../../../node/results/judge/compare/runs.ts';
import { metricComparison, requestComparison } from '../../../../node/results/present/view/comparison.ts';
import { olderFirst } from '../../../../node/results/present/view/run-pairs.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { createDemoFeed } from '../../../support/console-demo/feed.ts';
import { cases, fc } from '../../../support/fast-check.ts';

const message = (isWhole: boolean, seconds: readonly number[], value = (second: number): number => second): TimelineMessage => ({
  type: 'timeline',
  isWhole,
  timeline: {
    timelineVersion: 1,
    stepMs: 1000,
    atMs: seconds.map((second) => second * 1000),
    groups: [
      { group: 'g', owned: seconds.map(value), active: seconds.map(value), started: seconds.map(value), failed: seconds.map(() => 0) },
    ],
    metrics: [{ metric: 'm', group: 'g', kind: 'trend', perS: seconds.map(() => null), p50: seconds.map(value) }],
  },
  heat: [{ metric: 'm', group: 'g', boundsMs: [10, 100], rows: seconds.map((second) => [0, second, 0, 1]) }],
});

const active = (history: TimelineStore): number[] => [...(history.column(loadKey('g', 'active')) ?? [])];

describe('the history', () => {
  it('appends points, overwrites changed ones, and keeps the order when one arrives late', () => {
    const history = new TimelineStore();
    history.apply(message(true, [0, 1, 3]));
    history.apply(message(false, [3, 4], (second) => second * 10));
    history.apply(message(false, [2]));
    expect([...history.times]).toEqual([0, 1000, 2000, 3000, 4000]);
    expect(active(history)).toEqual([0, 1, 2, 30, 40]);
    expect([...(history.heat('m')?.counts ?? [])]).toEqual([0, 0, 1, 1, 0, 1, 2, 0, 1, 3, 0, 1, 4, 0, 1]);
    expect(history.column(metricKey('m', 'g', 'perS'))?.every(Number.isNaN)).toBe(true);
  });

  it('is independent of the order and repetition of points', async () => {
    const seconds = fc.array(fc.integer({ min: 0, max: 3000 }), { minLength: 1, maxLength: 60 });
    await fc.assert(
      fc.property(seconds, (all) => {
        const history = new TimelineStore();
        for (const second of all) history.apply(message(false, [second]));
        const sorted = [...new Set(all)].sort((left, right) => left - right);
        expect([...history.times]).toEqual(sorted.map((second) => second * 1000));
        expect(active(history)).toEqual(sorted);
      }),
      cases(50),
    );
  });

  it('grows beyond its initial capacity, and then appends without copying a column', () => {
    const history = new TimelineStore();
    history.apply(
      message(
        true,
        Array.from({ length: 3000 }, (_, second) => second),
      ),
    );
    const { buffer } = history.times;
    history.apply(message(false, [3000]));
    expect(history.times.buffer).toBe(buffer);
    expect(active(history).at(-1)).toBe(3000);
  });

  it('is replaced by a full timeline, and takes the planned load from it', () => {
    const history = new TimelineStore();
    history.apply(message(true, [0, 1, 2]));
    const whole = message(true, [1, 2]);
    const groups = whole.timeline.groups.map((group) => ({ ...group, planned: [7, 8] }));
    history.apply({ ...whole, timeline: { ...whole.timeline, groups } });
    expect(active(history)).toEqual([1, 2]);
    expect([...(history.column(loadKey('g', 'planned')) ?? [])]).toEqual([7, 8]);
  });

  it('sums the heat maps of groups, including a group that appears later', () => {
    const history = new TimelineStore();
    history.apply(message(true, [0, 1]));
    const two = message(false, [1, 2]);
    const rows = [[], [1, 5]];
    history.apply({ ...two, heat: [...two.heat, { metric: 'm', group: 'h', boundsMs: [10, 100], rows }] });
    expect(history.heatGroups('m')).toEqual(['g', 'h']);
    expect([...(history.heat('m', 'h')?.counts ?? [])]).toEqual([0, 0, 0, 0, 0, 0, 0, 5, 0]);
    expect([...(history.heat('m')?.counts ?? [])]).toEqual([0, 0, 1, 1, 0, 1, 2, 5, 1]);
  });

  it('records zero errors for a cause that a message omits', () => {
    const history = new TimelineStore();
    history.apply(message(true, [0, 1]));
    const later = message(false, [1, 2]);
    const cause = { side: 'target', group: 'g', cause: 'timeout' } as const;
    history.apply({ ...later, timeline: { ...later.timeline, causes: [{ ...cause, perS: [3, 4] }] } });
    history.apply(message(false, [2, 3]));
    expect([...(history.column(causeKey(cause)) ?? [])]).toEqual([0, 3, 0, 0]);
    expect(commonCauses(history, ALL_GROUPS_KEY).map(({ label }) => label)).toEqual(['timeout']);
    expect(commonCauses(history, 'other')).toEqual([]);
  });

  it('keeps the chart of a latency that has no new samples', () => {
    const history = new TimelineStore();
    history.apply(message(true, [0, 1]));
    const later = message(false, [2]);
    const metrics = later.timeline.metrics.map(({ metric, group }) => ({ metric, group, kind: 'counter' as const, perS: [null] }));
    history.apply({ ...later, timeline: { ...later.timeline, metrics } });
    expect(chartedLatencyMetrics(history)).toEqual(['m']);
  });

  it('charts what a meeting heard before its packet statistics', () => {
    const history = new TimelineStore();
    const whole = message(true, [0, 1]);
    const metrics = ['sip_rtp_jitter', 'meeting_delay'].map((metric) => ({ ...whole.timeline.metrics[0]!, metric }));
    history.apply({ ...whole, timeline: { ...whole.timeline, metrics } });
    expect(mediaCharts(history, ALL_GROUPS_KEY).map(({ title }) => title)).toEqual(['meeting_delay', 'sip_rtp_jitter']);
  });

  it("uses the swarm's overall percentiles, or those of the only group", () => {
    const history = new TimelineStore();
    history.apply(message(true, [0, 1]));
    const p50 = (): number[] => [...(latencyChart(history, 'm', ALL_GROUPS_KEY, undefined).lines.at(-1)?.read() ?? [])];
    expect(p50()).toEqual([0, 1]);
    const whole = message(true, [0, 1]);
    const one = whole.timeline.metrics.flatMap((metric) => [metric, { ...metric, group: 'h', p50: [50, 50] }]);
    const overall = [{ metric: 'm', group: ALL_GROUPS_KEY, kind: 'trend' as const, perS: [2, 2], p50: [20, 21] }];
    history.apply({ ...whole, timeline: { ...whole.timeline, metrics: one, overall } });
    expect(p50()).toEqual([20, 21]);
  });

  it('holds three hours of 700 nodes in a few tens of megabytes', () => {
    const history = new TimelineStore();
    history.apply(createDemoFeed({ seed: 1, nodes: 700, groups: 10, totalS: 10_800 }).timeline(0, 10_800, true));
    expect(history.length).toBe(10_800);
    expect(history.bytes).toBeLessThan(40e6);
  });
});

describe('downsampling', () => {
  it('keeps the peak of one second in three hours, and draws few points', () => {
    const times = Float64Array.from({ length: 10_800 }, (_, second) => second * 1000);
    const column = new Float32Array(10_800).fill(1);
    column[7777] = 99;
    const { x, columns } = downsampleColumns(times, [column], 0, 10_800, 1000);
    expect(x.length).toBeLessThanOrEqual(1040);
    expect(Math.max(...(columns[0] as number[]))).toBe(99);
    expect(x.every((at, index) => index === 0 || at >= (x[index - 1] as number))).toBe(true);
  });

  it('leaves short series unchanged, with null for missing values', () => {
    const { x, columns } = downsampleColumns(Float64Array.of(0, 1000, 2000), [Float32Array.of(1, Number.NaN, 3), null], 0, 3, 100);
    expect({ x, columns }).toEqual({
      x: [0, 1000, 2000],
      columns: [
        [1, null, 3],
        [null, null, null],
      ],
    });
  });

  it('sums the values that are present', () => {
    expect([...sumHistoryColumns([Float32Array.of(1, Number.NaN, Number.NaN), null, Float32Array.of(2, 5, Number.NaN)], 3)]).toEqual([
      3,
      5,
      Number.NaN,
    ]);
  });
});

describe('the heat map', () => {
  const times = Float64Array.from({ length: 100 }, (_, second) => second * 1000);
  const counts = new Float32Array(100 * 3).fill(0);
  for (let second = 0; second < 100; second++) counts[second * 3 + 1] = 1000;
  counts[50 * 3 + 2] = 1;

  it('shows one slow response among thousands, only in its own column', () => {
    const { intensity, bandCount, columns } = computeHeatGrid({ times, stepMs: 1000, counts, bands: 3 }, 0, 100_000, 20);
    expect(columns).toHaveLength(20);
    const slow = columns.map((_, column) => intensity[column * bandCount + 2] as number);
    expect(slow.filter((value) => value > 0)).toHaveLength(1);
    expect(slow[10]).toBeGreaterThan(0.05);
    expect(Math.max(...intensity)).toBe(1);
  });

  it('keeps column boundaries fixed while the view scrolls', () => {
    const one = computeHeatGrid({ times, stepMs: 1000, counts, bands: 3 }, 10_000, 60_000, 10);
    const next = computeHeatGrid({ times, stepMs: 1000, counts, bands: 3 }, 11_000, 61_000, 10);
    expect(one.columns[0]?.left).toBeCloseTo(0);
    expect(next.columns[0]?.left).toBeCloseTo(-0.02);
  });

  it('labels its bands', () => {
    expect([0, 1, 2].map((band) => bandLabel([10, 100], band, (ms) => `${ms} ms`))).toEqual(['to 10 ms', 'to 100 ms', 'over 100 ms']);
  });
});

describe('texts', () => {
  it.each([
    [displayCount(0), '0'],
    [displayCount(9999), '9999'],
    [displayCount(12_345), '12.3 k'],
    [displayCount(1_000_000), '1 M'],
    [displayCount(Number.NaN), '–'],
    [displayMs(0.126), '0.126 ms'],
    [displayMs(1234), '1.23 s'],
    [displayMs(61_000), '1 m 01 s'],
    [displayOffset(3_723_000), '1:02:03'],
    [displayOffset(-4200), '−00:04'],
    [displayPercent(0.00001), '<0.01 %'],
    [displayPercent(0.99996), '>99.99 %'],
    [displayPercent(1), '100 %'],
    [displayUsd(0.0123), '0.0123 USD'],
    [displayUsd(12.4), '12.40 USD'],
  ])('%s', (actual, expected) => expect(actual).toBe(expected));

  it('make invisible characters visible, and truncate at character boundaries', () => {
    expect(displayText('a\u001b[31m\r\n\u202eb\u007f\u0085')).toBe('a␛[31m␍␊⟨202e⟩b␡⟨85⟩');
    expect(displayText('a\u200bb\u{e0041}\u3164\ud800\ufff9\u2800')).toBe('a⟨200b⟩b⟨e0041⟩⟨3164⟩⟨d800⟩⟨fff9⟩⟨2800⟩');
    expect(displayText('❤️ Zoë 東京 שלום'), 'text in real scripts is unchanged').toBe('❤️ Zoë 東京 שלום');
    expect(displayText(`e${'\u0301'.repeat(40)}!`)).toBe('e\u0301\u0301\u0301\u0301⟨36 marks⟩!');
    expect(truncateText('abc', 3)).toBeNull();
    expect(truncateText('ab😀c', 3)).toBe('ab');
  });

  it.each([
    ['list is slower', 14, null],
    ['list is slower', 12, 'list is'],
    ['list is slower', 8, 'list is'],
    ['list is slower', 7, 'list is'],
    ['x'.repeat(20), 10, 'x'.repeat(10)],
    [`a ${'x'.repeat(20)}`, 10, `a ${'x'.repeat(8)}`],
  ])('end the sentence "%s" with a whole word, unless that loses half of %i characters', (text, max, expected) => {
    expect(truncateSentence(text, max)).toBe(expected);
  });

  it('are truncated by default', () => {
    const long = displayText('x'.repeat(1_000_000));
    expect(long).toBe(`${'x'.repeat(300)}… (999700 more)`);
    expect(displayText('x'.repeat(50), 8)).toBe('xxxxxxxx… (42 more)');
  });

  it.each([
    ['short words stay whole', ['short words stay whole']],
    ['http_req_duration{group:viewers}', ['http_', 'req_', 'duration{group:', 'viewers}']],
    [`at ${'x'.repeat(45)} end`, ['at ', 'x'.repeat(20), 'x'.repeat(20), `${'x'.repeat(5)} `, 'end']],
    ['node-1.eu-central-1.example', ['node-1.', 'eu-central-1.', 'example']],
  ])('may be broken into lines: %s', (text, expected) => expect(breakableSegments(text)).toEqual(expected));

  it('split into short segments without losing anything', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'grapheme', maxLength: 400 }), (text) => {
        const actual = breakableSegments(text);
        return actual.join('') === text && actual.every((piece) => !/\S{21}/u.test(piece));
      }),
    );
  });

  it('contain no control characters for any input', async () => {
    const bad = /[\u0000-\u001f\u007f-\u009f\u202a-\u202e\u2066-\u2069]/;
    await fc.assert(fc.property(fc.string({ unit: 'binary' }), (text) => !bad.test(displayText(text))));
  });
});

it('names in a table stay distinguishable when truncated', () => {
  const long = `/api/v1/${'organisations/'.repeat(8)}`;
  const truncatedNames = (...names: string[]): Set<string> => {
    const length = nameLengthOf(names.map((name) => ({ name })));
    return new Set(names.map((name) => name.slice(0, length)));
  };
  expect(truncatedNames(`${long}members`, `${long}messages`, long, '/short').size).toBe(4);
  expect(nameLengthOf([{ name: 'x'.repeat(5000) }, { name: 'y' }])).toBeLessThan(100);
  expect(nameLengthOf([{ name: `${'x'.repeat(5000)}1` }, { name: `${'x'.repeat(5000)}2` }]), 'the length is limited').toBeLessThan(1000);
});

describe('annotations', () => {
  const events: EventRow[] = [
    { atMs: 0, level: 'info', kind: 'join', text: 'node-9 joined' },
    { atMs: 1000, level: 'warning', kind: 'leave', text: 'node-2 leaves' },
    { atMs: 2000, level: 'warning', kind: 'fault', text: 'latency', spans: [{ kind: 'fault', key: 'latency', is: 'begin' }] },
    { atMs: 4000, level: 'info', kind: 'fault', text: 'over', spans: [{ kind: 'fault', key: 'latency', is: 'end' }] },
    { atMs: 5000, level: 'info', text: 'a fault of a run before notes had kinds' },
    { atMs: 6000, level: 'warning', kind: 'threshold', text: 'x', spans: [{ kind: 'threshold', key: 'x', is: 'begin' }] },
  ];

  it("come from an event's kind and spans, not from its text", () => {
    expect(annotationsOf(events).map(({ kind, fromMs, toMs }) => [kind, fromMs, toMs])).toEqual([
      ['leave', 1000, 1000],
      ['fault', 2000, 4000],
      ['threshold', 6000, null],
    ]);
  });

  it('end for a threshold that is met again, even if the run ended before the event was recorded', () => {
    const breach = { atMs: 1000, level: 'warning', kind: 'threshold', text: 'x' } as const;
    const rows: EventRow[] = [{ ...breach, spans: [{ kind: 'threshold', key: 'http_reqs count>30', is: 'begin' }] }];
    const endMsOf = (state: 'pass' | 'fail', atMs: number): unknown =>
      annotationsOf(rows, { thresholds: [{ selector: 'http_reqs', expression: 'count>30', state }], atMs })[0]?.toMs;
    expect([endMsOf('fail', 9000), endMsOf('pass', 4000), endMsOf('pass', 8000)]).toEqual([null, 1000, 3000]);
  });

  it('are found by time, and report their duration', () => {
    const annotations = annotationsOf(events);
    const at = (ms: number): string[] => annotationsAt(annotations, ms, 100).map(({ kind }) => kind);
    expect([at(950), at(1200), at(3000), at(4001), at(9000)]).toEqual([['leave'], [], ['fault'], [], ['threshold']]);
    expect(annotations.map((annotation) => formatAnnotationLength(annotation, 10_000))).toEqual(['', '2.00 s', '4.00 s, ongoing']);
  });
});

describe('the node table', () => {
  const { nodes } = createDemoFeed({ seed: 1, nodes: 100, totalS: 600 }).state(500, 0, 1);

  it('sorts by number, with the unknown last in both directions', () => {
    for (const isDescending of [false, true]) {
      const sorted = sortNodes(nodes, 'cpu', isDescending).map(({ cpuCores }) => cpuCores);
      const known = sorted.filter((value) => value !== null);
      expect(sorted.slice(known.length).every((value) => value === null)).toBe(true);
      expect(known).toEqual([...known].sort((left, right) => (isDescending ? right - left : left - right)));
    }
    expect(
      sortNodes(nodes, 'name', false)
        .slice(0, 3)
        .map(({ name }) => name),
    ).toEqual(['node-1', 'node-2', 'node-3']);
    expect(sortNodes(nodes, 'state', false)[0]?.state).toBe('lost');
  });

  it('searches for all words, and sums by label without losing a node', () => {
    expect(findNodes(nodes, 'lost aws').every(({ state, labels }) => state === 'lost' && labels.vendor === 'aws')).toBe(true);
    const sums = sumsByLabel(nodes, 'vendor');
    expect(sums.reduce((total, { nodes: count }) => total + count, 0)).toBe(nodes.filter(({ role }) => role === 'load').length);
    expect(sumsByLabel(nodes, 'nothing')).toEqual([]);
  });
});

describe('schema completion', () => {
  const schema: CompletionSchema = {
    properties: {
      name: { type: 'string' },
      groups: {
        additionalProperties: { anyOf: [{ properties: { type: { examples: ['http', 'sip'] }, load: { $ref: '#/$defs/load' } } }] },
      },
      steps: { items: { properties: { wait: {} } } },
    },
    $defs: { load: { properties: { arrivals: { enum: ['even', 'poisson'] }, rate: {} } } },
  };
  const labels = (text: string): string[] => {
    const lines = text.split('\n');
    return completionsAt(schema, text, lines.length - 1, lines.at(-1)?.length ?? 0).items.map(({ label }) => label);
  };
  it.each([
    ['', ['name', 'groups', 'steps']],
    ['groups:\n  callers:\n    ', ['type', 'load']],
    ['groups:\n  callers:\n    type: s', ['http', 'sip']],
    ['groups:\n  callers:\n    type: sip\n    load:\n      arrivals: ', ['even', 'poisson']],
    ['groups:\n  callers:\n    load:\n      rate: 1\n      ', ['arrivals', 'rate']],
    ['steps:\n  - w', ['wait']],
    ['# groups: ', []],
  ])('after %j', (text, expected) => expect(labels(text)).toEqual(expected));
});

describe('the time range of the charts', () => {
  it('follows the run, stays where the user panned, and follows again at the end', () => {
    const window = new ChartWindow();
    window.setDataRange(0, 600_000);
    window.show(120_000);
    expect(window.range).toEqual({ fromMs: 480_000, toMs: 600_000 });
    window.pan(-60_000);
    window.setDataRange(0, 610_000);
    expect(window.range).toEqual({ fromMs: 420_000, toMs: 540_000 });
    window.pan(1e9);
    expect(window.isFollowing).toBe(true);
    window.pan(-1e9);
    expect(window.range).toEqual({ fromMs: 0, toMs: 120_000 });
    window.zoom(1000);
    expect(window.range).toEqual({ fromMs: 0, toMs: 610_000 });
  });
});

it('reconnect delays grow up to a limit', () => {
  const waits = Array.from({ length: 40 }, (_, attempt) => reconnectDelayMs(attempt, 0.5));
  expect(waits[0]).toBe(500);
  expect(waits.every((wait, index) => index === 0 || wait >= (waits[index - 1] as number))).toBe(true);
  expect(waits.at(-1)).toBe(15_000);
});

const comparisonOf = (first: Summary, second: Summary) =>
  compareRuns({ label: 'first', summary: first, profile: null }, { label: 'second', summary: second, profile: null });

/** The tone of each row's change, by the row's label and statistic. */
function changeTones(first: Summary, second: Summary): Record<string, string | undefined> {
  const rows = metricComparison(first, second, comparisonOf(first, second)).flatMap((section) => section.rows);
  return Object.fromEntries(rows.map((cells) => [`${cells[0]?.text} ${cells[1]?.text}`.trim(), cells.at(-1)?.tone]));
}

it('two runs are compared in the direction that is better for each metric', () => {
  const [slow, fast] = [9, 7].map((seed) => createDemoFeed({ seed, nodes: 10, totalS: 600 }).report(600, 0));
  if (slow === undefined || fast === undefined) throw new Error('no reports');
  const failing = { ...fast, load: { ...fast.load, total: { ...fast.load.total, failed: fast.load.total.started } } };
  expect([changeTones(slow, failing), changeTones(failing, slow)].map((tones) => tones['endpoints failed'])).toEqual(['bad', 'good']);
  expect(Object.values(changeTones(slow, slow)).filter(Boolean)).toEqual([]);
});

it('two runs: the older one is the baseline, whichever was selected first', () => {
  const stored = (id: string, startedWallMs: number | null) => {
    const summary = createDemoFeed({ seed: 7, nodes: 3, totalS: 60 }).report(60, 0);
    return { id, summary: { ...summary, run: { ...summary.run, startedWallMs } } };
  };
  const [older, newer, neverStarted] = [stored('z', 1000), stored('b', 2000), stored('a', null)] as const;
  const ids = (pair: ReturnType<typeof olderFirst>): string => pair.map(({ id }) => id).join();
  expect([ids(olderFirst(newer, older)), ids(olderFirst(older, newer))]).toEqual(['z,b', 'z,b']);
  expect(
    [ids(olderFirst(newer, neverStarted)), ids(olderFirst(neverStarted, newer))],
    'a run that never started is ordered by its folder name',
  ).toEqual(['a,b', 'a,b']);
});

it('two runs: a change from zero is marked as worse or better', () => {
  const good = createDemoFeed({ seed: 7, nodes: 3, totalS: 60 }).report(60, 0);
  const request = { name: 'log in', type: 'http', group: null, count: 100, ratePerS: 1, failed: 0, p50: 1, p95: 1, p99: 1, max: 1 };
  const summaryWith = (isBroken: boolean): typeof good => ({
    ...good,
    verdict: { ...good.verdict, verdict: isBroken ? 'fail' : 'pass' },
    load: { ...good.load, total: { ...good.load.total, started: 100, failed: isBroken ? 70 : 0 } },
    requests: { leftOut: 0, rows: [{ ...request, failed: isBroken ? 100 : 0 }] },
  });
  const tones = (one: Summary, other: Summary) => {
    const all = changeTones(one, other);
    const { columns, rows } = requestComparison(one, other, comparisonOf(one, other));
    const requestTones = ['failure rate', 'p95'].map((name) => rows[0]?.[columns.findIndex(({ title }) => title === name)]?.tone);
    return [all['endpoints failed'], ...requestTones];
  };
  expect(tones(summaryWith(false), summaryWith(true))).toEqual(['bad', 'bad', undefined]);
  expect(tones(summaryWith(true), summaryWith(false))).toEqual(['good', 'good', undefined]);
});

it.each([
  [10.3, 100_000, 'pass', { text: '+3.0 %', tone: undefined }],
  [12, 100_000, 'pass', { text: '+20 %', tone: 'bad' }],
  [12, 10, 'pass', { text: '+20 %', tone: undefined }],
  [12, 100_000, 'tainted', { text: '+20 %', tone: undefined }],
] as const)(
  'two runs: a p95 that rises from 10 to %d ms in %i samples, with the verdict %s, is shown as %o',
  (p95, count, verdict, change) => {
    const summary = createDemoFeed({ seed: 7, nodes: 3, totalS: 60 }).report(60, 0);
    const request = { name: 'log in', type: 'http', group: null, count, ratePerS: 1, failed: 0, p50: 1, p99: 20, max: 20 };
    const run = (ms: number): Summary => ({
      ...summary,
      verdict: { ...summary.verdict, verdict },
      requests: { leftOut: 0, rows: [{ ...request, p95: ms }] },
    });
    const { columns, rows } = requestComparison(run(10), run(p95), comparisonOf(run(10), run(p95)));
    expect(rows[0]?.[columns.findIndex(({ title }) => title === 'p95 change')]).toMatchObject(change);
  },
);

it.each([
  [10, 12, 'of 12 planned'],
  [37, 12, '(12 planned)'],
  [37, 0, 'active'],
])('%i active and %i planned users are shown with "%s"', (active, planned, text) => {
  expect(plannedUsersText(active, planned)).toBe(text);
});

it('a value between two gaps is drawn as a point', () => {
  expect(isolatedIndexes([0, null, 1, 2, null, 3, null])).toEqual([0, 5]);
});
