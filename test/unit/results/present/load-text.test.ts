// Tests how a summary states its load, from the scenario's text to the sentence.

import { expect, it } from 'vitest';
import { endpointType } from '../../../../node/endpoints/http/index.ts';
import { stagesOfGroups } from '../../../../node/plan/named-stages.ts';
import { createAggregate } from '../../../../node/results/measure/aggregate.ts';
import type { SummaryFacts } from '../../../../node/results/measure/summary-facts.ts';
import { loadText, peakLevelOf, plannedLoadText, runTitle } from '../../../../node/results/present/view/load-text.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { NO_FILES } from '../../../../node/scenario/endpoint-kind.ts';
import { parseScenario } from '../../../../node/scenario/parse.ts';
import { sampleFacts } from '../../../support/results/sample-run.ts';
import { unwrap } from '../../../support/unwrap.ts';

interface Group {
  readonly load: string;
  readonly behavior?: string;
  readonly type?: string;
  /** Replace the peak of the shape. */
  readonly planned?: number;
  readonly reached?: number;
  readonly meetings?: number;
}

function summaryOf(given: readonly Group[], changes: Partial<SummaryFacts> = {}): Summary {
  const lines = given.map(({ load, behavior = '' }, index) => {
    const stay = load.startsWith('rate') ? 'stay: 5s, ' : '';
    return `  g${index}: { type: http, load: { ${load} }, ${stay}behavior: { requests: [{ url: 'http://127.0.0.1/' }], ${behavior} } }`;
  });
  const text = `name: shop\ngroups:\n${lines.join('\n')}\n`;
  const { groups } = unwrap(parseScenario(text, 'shop.yaml', { variables: {}, endpointTypes: [endpointType], files: NO_FILES }));
  const plannedDurationMs = Math.max(...groups.map(({ load }) => load.segments.at(-1)!.toMs));
  const groupFacts = groups.map(({ name, load, pacing }, index) => ({
    group: name,
    type: given[index]!.type ?? 'http',
    sessionsDue: 1,
    activePeakPlanned: given[index]!.planned ?? peakLevelOf(load.stages!),
    meetings: given[index]!.meetings ?? 0,
    ...(pacing && { pacing }),
  }));
  const times = { t0SwarmMs: 0, endSwarmMs: plannedDurationMs + 40, plannedDurationMs, plannedCurve: { stepMs: 0, total: [] } };
  const facts = sampleFacts({ nodes: [], missing: [], ...times, groups: groupFacts, stages: stagesOfGroups(groups), ...changes });
  const summary = summarize(createAggregate({ isWinner: () => true }), facts);
  const measured = summary.load.groups.map((group, index) => ({ ...group, activePeak: given[index]!.reached ?? group.activePeakPlanned }));
  const total = { ...summary.load.total, activePeak: measured.reduce((peak, group) => peak + group.activePeak, 0) };
  return { ...summary, load: { ...summary.load, groups: measured, total } };
}

const TEN = 'endpoints: 10, shape: [{ ramp: 100%, over: 6s }, { hold: 24s }]';
const RAMP = 'endpoints: 80, shape: [{ ramp: 100%, over: 50s }]';
const constant = (level: string, time: string): string => `${level}, shape: [{ step: 100%, for: ${time} }]`;

it.each<[string, Group[]]>([
  ['10 users for 30 s, 1 s between requests', [{ load: TEN, behavior: 'think: 1s' }]],
  ['10 users for 30 s, 1.5 s between requests', [{ load: TEN, behavior: 'think: { uniform: [1s, 2s] }' }]],
  ['10 users for 30 s, one iteration every 2 s', [{ load: TEN, behavior: 'every: 2s' }]],
  ['20 users for 30 s', [{ load: TEN, behavior: 'think: 1s' }, { load: TEN }]],
  ['0 → 80 users in 50 s, 100 ms between requests', [{ load: RAMP, behavior: 'think: 100ms' }]],
  ['50 arrivals/s for 2 min', [{ load: constant('rate: 50', '2m'), planned: 250, reached: 3 }]],
  ['1 user for 1 h 30 min', [{ load: constant('endpoints: 1', '90m') }]],
  ['40 calls for 1 min', [{ load: constant('endpoints: 40', '1m'), type: 'sip' }]],
  ['46 users and 8 calls for 20 s', [{ load: constant('endpoints: 46', '20s') }, { load: constant('endpoints: 8', '20s'), type: 'h323' }]],
  ['up to 90 users for 26 s', [{ load: 'endpoints: 30, shape: [{ step: 30, for: 8s }, { spike: 90, over: 1s, for: 8s }, { hold: 8s }]' }]],
  ['10 users for 30 s; only 7 at the peak', [{ load: TEN, reached: 7 }]],
])('states "%s"', (text, groups) => {
  expect(loadText(summaryOf(groups))).toBe(text);
});

it('states how much of the plan ran', () => {
  const stopped = { end: 'stopped', endSwarmMs: 12_300 } as const;
  expect(loadText(summaryOf([{ load: TEN }], stopped))).toBe('10 users for 12 s of the planned 30 s');
  expect(loadText(summaryOf([{ load: RAMP, planned: 20 }], stopped))).toBe('0 → 20 users in 12 s of the planned 50 s');
  expect(loadText(summaryOf([{ load: TEN }], { t0SwarmMs: null, endSwarmMs: null, startedWallMs: null }))).toBe('the load never started');
  expect(loadText(summaryOf([{ load: TEN }], { groups: [] }))).toBe('no measurements of the load were stored');
});

it('states the peak of a summary without stages', () => {
  expect(loadText(summaryOf([{ load: RAMP }], { stages: [] }))).toBe('up to 80 users for 50 s');
});

it('records what the scenario was generated from', () => {
  const sources = [{}, { isUrl: true }, { isScript: true }] as const;
  expect(sources.map((facts) => summaryOf([{ load: TEN }], facts).run.source)).toEqual([undefined, 'url', 'script']);
});

it('names the nodes only if there are several', () => {
  const { nodes } = sampleFacts();
  expect(loadText(summaryOf([{ load: TEN }], { nodes }))).toBe('10 users for 30 s, on 4 nodes (1 lost)');
});

it('tells a node that a fault stopped from one that was lost', () => {
  const summary = summaryOf([{ load: TEN }], { nodes: sampleFacts().nodes });
  const reasons = [{ code: 'lost-on-purpose', level: 'note', message: '' } as const];
  expect(loadText({ ...summary, verdict: { ...summary.verdict, reasons } })).toContain('on 4 nodes (1 stopped on purpose)');
});

it('calls a run of one URL by its address', () => {
  const run = { scenario: 'example-com', targets: ['example.com:443'] };
  expect([runTitle(run), runTitle({ ...run, source: 'url' })]).toEqual(['example-com', 'example.com:443']);
});

it('states only the part of an arrival ramp that ran', () => {
  const ramp = [{ load: 'rate: 1000, shape: [{ ramp: 100%, over: 200s }]' }];
  const stopped = { end: 'stopped', endSwarmMs: 20_000 } as const;
  expect(loadText(summaryOf(ramp, stopped))).toBe('0 → 100 arrivals/s in 20 s of the planned 3 min 20 s');
});

it('calls the arrivals at one URL requests', () => {
  expect(loadText(summaryOf([{ load: constant('rate: 200', '30s') }], { isUrl: true }))).toBe('200 requests/s for 30 s');
});

it('does not count the stay of the last arrivals', () => {
  const summary = summaryOf([{ load: constant('rate: 10', '30s') }], { plannedDurationMs: 35_000, endSwarmMs: 35_040 });
  expect(loadText(summary)).toBe('10 arrivals/s for 30 s');
});

it('counts the members of meetings in meetings', () => {
  const members = { load: constant('endpoints: 6', '30s'), type: 'sip', meetings: 2 };
  expect(loadText(summaryOf([members]))).toBe('2 meetings of 3 (6 calls) for 30 s');
  expect(loadText(summaryOf([members, { ...members, type: 'h323', meetings: 5 }, { load: constant('endpoints: 4', '30s') }]))).toBe(
    '5 meetings of about 2 (12 calls) and 4 users for 30 s',
  );
});

it('states the requests of a URL run in place of its time limit', () => {
  const stages = [{ kind: 'step', fromMs: 0, toMs: 600_000, fromLevel: 3, toLevel: 3, peakLevel: 3 }] as never;
  const group = { type: 'http', unit: 'endpoints', stages, peak: 3, isUrl: true, pacing: { thinkMs: 0, iterations: 30 } } as const;
  expect(plannedLoadText([group], 600_000)).toBe('3 users for 30 requests');
});
