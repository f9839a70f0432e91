// Merged windows must give the same statistics as the raw windows that they were made from.

import { describe, expect, it } from 'vitest';
import { MERGE_LIMITS, type MergeRules, mergeWindows, type NodeWindow } from '../../node/core/delivery/merge-windows.ts';
import { completeGroups } from '../../node/core/delivery/window-groups.ts';
import {
  ANY_TIME,
  collectWindowData,
  createRunAggregation,
  type RunAggregation,
  startWatchers,
  toStoredAggregation,
} from '../../node/results/explain/analysis/run-aggregation.ts';
import { addWindowToAggregate, createAggregate } from '../../node/results/measure/aggregate.ts';
import { metricSource } from '../../node/results/measure/sources/nodes.ts';
import { cellAt, compactTimeline } from '../../node/results/measure/timeline.ts';
import { rowsOf } from '../../node/results/present/outputs/rows.ts';
import { cases, fc } from '../support/fast-check.ts';
import { makeWindow } from '../support/results/windows.ts';
import { busyWindow, framed, fullWindow, MERGE_ALL } from '../support/swarm/swarm-windows.ts';

const LABELS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  a: { region: 'eu', vendor: 'aws' },
  b: { region: 'eu', vendor: 'aws' },
  c: { region: 'eu', vendor: 'aws' },
  d: { region: 'eu', vendor: 'gce' },
  e: {},
  f: {},
};
const GROUPS = ['viewers', 'speakers'];
const RULES: MergeRules = {
  locationOf: (node) => JSON.stringify(LABELS[node]),
  isSettled: (claimId) => claimId !== 'lost.1',
  t0SwarmMs: 500,
};

const count = fc.integer({ min: 0, max: 9 });
const windowSpec = fc.record({
  startMs: fc.integer({ min: 0, max: 2999 }),
  durationMs: fc.oneof({ weight: 9, arbitrary: fc.integer({ min: 950, max: 1050 }) }, fc.integer({ min: 0, max: 5000 })),
  durations: fc.dictionary(fc.constantFrom(...GROUPS), fc.array(fc.integer({ min: 0, max: 100_000 }), { minLength: 1, maxLength: 5 })),
  counters: fc.dictionary(fc.constantFrom('bytes', 'messages'), fc.integer({ min: 1, max: 1000 })),
  checks: fc.array(fc.boolean(), { maxLength: 4 }),
  gauge: count,
  errors: fc.array(
    fc.record({
      side: fc.constantFrom('target' as const, 'generator' as const),
      group: fc.constantFrom(...GROUPS),
      cause: fc.constantFrom('timeout', 'reset'),
      count,
      example: fc.constantFrom('one', 'two'),
    }),
    { maxLength: 2 },
  ),
  load: fc.array(
    fc.record({
      group: fc.constantFrom(...GROUPS),
      owned: count,
      active: count,
      started: count,
      claims: fc.oneof({ weight: 9, arbitrary: fc.constant(['0.1']) }, fc.constant(['0.1', 'lost.1'])),
    }),
    { maxLength: 3 },
  ),
  tainted: fc.subarray(['cpu', 'lateness']),
});
const swarmWindows = fc
  .array(fc.tuple(fc.constantFrom(...Object.keys(LABELS)), windowSpec, fc.integer({ min: 0, max: 150 })), { minLength: 15, maxLength: 50 })
  .map((parts) => parts.map(([node, part, variant], index) => framed(node, fullWindow({ ...part, number: index + 1 }, variant))));

const IN_EUROPE = { selectorText: 'eu', nodeLabels: { region: 'eu' }, metrics: ['http_req_duration'], tags: {} };

function aggregationOf(windows: readonly NodeWindow[], isWinner = (claimId: string): boolean => claimId !== 'lost.1'): RunAggregation {
  const locations = {
    labelsOf: (node: string) => LABELS[node] ?? {},
    isKept: (metric: string) => metric === 'http_req_duration',
    selectors: () => [IN_EUROPE],
  };
  const aggregation = createRunAggregation(createAggregate({ isWinner, places: locations }));
  const watch = startWatchers(aggregation, [metricSource]);
  const decoded = [...completeGroups(windows)].flat().sort((left, right) => left.window.number - right.window.number);
  for (const { node, window } of decoded) {
    addWindowToAggregate(aggregation.aggregate, node, window);
    watch(node, collectWindowData(aggregation, node, window, ANY_TIME));
  }
  compactTimeline(aggregation.aggregate.timeline);
  return aggregation;
}

/** The summary, thresholds, timeline, locations and analysis are all computed from this state. */
function stateOf(aggregation: RunAggregation): unknown {
  const { premises: _rulesAsked, ...state } = toStoredAggregation(aggregation);
  // The order of the columns depends on the order of the windows, so the cells are compared by key.
  const { columns, points, ...timeline } = state.aggregate.timeline;
  const cells = [...columns.keys()].map(
    (column) => [column, new Map([...points].map(([key, point]) => [key, cellAt(point, column)]))] as const,
  );
  const rest = [...points].map(([key, { load, meetings }]) => [key, { load, meetings }] as const);
  return { ...state, aggregate: { ...state.aggregate, timeline: { ...timeline, cells: new Map(cells), points: new Map(rest) } } };
}

const sizesOf = (windows: readonly NodeWindow[], rules: MergeRules): number[] => mergeWindows(windows, rules).map(({ length }) => length);
const three = ['a', 'b', 'c'].map((node) => busyWindow(node, 1));

describe('merged windows', () => {
  it('aggregate to the same state as the raw windows', async () => {
    let merged = 0;
    await fc.assert(
      fc.property(swarmWindows, (raw) => {
        const groups = mergeWindows(raw, RULES);
        merged += groups.filter(({ length }) => length > 1).length;
        expect(groups.flat()).toHaveLength(raw.length);
        for (const group of groups) if (group.length === 1) expect(raw).toContainEqual(group[0]);
        expect(stateOf(aggregationOf(groups.flat()))).toEqual(stateOf(aggregationOf(raw)));
      }),
      cases(40),
    );
    expect(merged).toBeGreaterThan(40);
  });

  it('exclude scouts, unsettled claims, windows before the start and already merged windows', () => {
    expect(sizesOf(three, MERGE_ALL)).toEqual([3]);
    expect(sizesOf(three, { ...MERGE_ALL, locationOf: (node) => (node === 'a' ? null : 'here') })).toEqual([1, 2]);
    expect(sizesOf(three, { ...MERGE_ALL, isSettled: (_claimId, node) => node !== 'b' })).toEqual([1, 2]);
    expect(sizesOf(three, { ...MERGE_ALL, t0SwarmMs: 1001 })).toEqual([1, 1, 1]);
    expect(sizesOf(three, { ...MERGE_ALL, t0SwarmMs: null })).toEqual([1, 1, 1]);
    expect(sizesOf(mergeWindows(three, MERGE_ALL).flat(), MERGE_ALL)).toEqual([1, 1, 1]);
  });

  it('keep the samples of tainted windows apart from the others', () => {
    const late = ['d', 'e'].map((node) => framed(node, makeWindow({ number: 1, load: [{ active: 1 }], tainted: ['worker stalled'] })));
    const groups = mergeWindows([...three, ...late], MERGE_ALL);
    expect(groups.map((group) => group.map(({ node }) => node).join(''))).toEqual(['abc', 'de']);
  });

  it('exclude a long window, an unreadable one, and one whose values could overflow a sum', () => {
    const load = [{ active: 1 }];
    const unmergeable = [
      framed('d', makeWindow({ number: 1, durationMs: 3000, load })),
      { node: 'e', frame: { number: 1, payload: Uint8Array.of(1, 2, 3) } },
      framed('f', makeWindow({ number: 1, counters: { bytes: 1e308 }, load })),
    ];
    expect(mergeWindows([...three, ...unmergeable], MERGE_ALL).slice(0, 3)).toEqual(unmergeable.map((window) => [window]));
  });

  it('stay readable when one of them has no room for the marker', () => {
    const level = { metric: 'level', tags: {}, data: { kind: 'gauge', last: 0, min: 0, max: 0 } } as const;
    const full = framed('d', { ...makeWindow({ number: 1, load: [{ active: 1 }] }), series: new Array(50_000).fill(level) });
    const stored = mergeWindows([...three, full], MERGE_ALL).flat();
    expect([...completeGroups(stored)].flat().map(({ node }) => node)).toEqual(['a', 'b', 'c', 'd']);
  });

  it('form groups of bounded size', () => {
    const many = Array.from({ length: MERGE_LIMITS.windowsMax + 2 }, (_, index) => ({ ...three[0]!, node: `n${index}` }));
    expect(sizesOf(many, MERGE_ALL)).toEqual([129, 129]);
  });

  it('do not count when a part of their group is missing', () => {
    const [first = [], second = []] = mergeWindows([...three, ...['a', 'b', 'c'].map((node) => busyWindow(node, 2))], MERGE_ALL);
    const numbersIn = (stored: NodeWindow[], isWanted = (_node: string, _number: number): boolean => true): number[] =>
      [...completeGroups(stored, { isWanted })].flat().map(({ window }) => window.number);
    expect(numbersIn([...first.slice(0, 2), ...second])).toEqual([2, 2, 2]);
    expect(numbersIn([...first.slice(1), ...second])).toEqual([2, 2, 2]);
    expect(numbersIn([...first, ...second.slice(0, 2)])).toEqual([1, 1, 1]);
    expect(numbersIn([...first, ...second], (node, number) => (node === 'a') === (number === 1))).toEqual([]);
  });

  it('are counted as discarded when their claim later loses', () => {
    expect(aggregationOf(mergeWindows(three, MERGE_ALL).flat(), () => false).aggregate.discarded).toMatchObject({ windows: 3, merged: 3 });
    expect(aggregationOf(three, () => false).aggregate.discarded.merged).toBeUndefined();
  });

  it('give outputs sums tagged with the location but not a node', () => {
    const rows = [...completeGroups(mergeWindows(three, MERGE_ALL).flat())].flat().flatMap(({ node, window }) => {
      const source = { id: node, name: node, vendor: 'aws', region: 'eu' };
      return rowsOf({ source, window, run: '', startWallMs: 0, declarations: new Map() });
    });
    const sums = rows.filter(({ metric }) => metric !== 'ep_active' && metric !== 'ep_planned');
    expect(sums.map(({ metric, tags, figures }) => [metric, tags, figures.count])).toEqual([
      ['http_req_duration', { group: 'viewers', status: '200', vendor: 'aws', region: 'eu' }, 9],
    ]);
    expect(rows.filter(({ metric }) => metric === 'ep_active').map(({ tags }) => tags.node)).toEqual(['a', 'b', 'c']);
  });
});
