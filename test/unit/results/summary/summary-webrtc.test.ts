// Tests the WebRTC section of the report: the worst pairs from the workers to the terminal, and protocol-level
// participants compared with browsers.

import { expect, it } from 'vitest';
import { createRng } from '../../../../node/base/rng.ts';
import { visitMetrics } from '../../../../node/endpoints/webrtc/metrics.ts';
import { createWorstPairs } from '../../../../node/protocols/webrtc/worst-pairs.ts';
import { runNotesOf } from '../../../../node/results/judge/notes/run-notes.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import type { SummaryFacts } from '../../../../node/results/measure/summary-facts.ts';
import { rowsOf } from '../../../../node/results/present/outputs/rows.ts';
import { renderSummary } from '../../../../node/results/present/terminal/summary.ts';
import { summarySchema as summaryShape } from '../../../../node/results/schemas/summary.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { addWindowToFamilies, createFamilies } from '../../../../node/stats/metrics/metric-families.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import type { Series, Window } from '../../../../node/stats/stats-types.ts';
import { decodeWindow, encodeWindow } from '../../../../node/stats/window-codec.ts';
import { sampleFacts } from '../../../support/results/sample-run.ts';
import { makeWindow } from '../../../support/results/windows.ts';

function windowOf(series: readonly Series[], index = 0): Window {
  const decoded = decodeWindow(encodeWindow({ ...makeWindow({ number: index + 1 }), series }));
  return decoded.ok ? decoded.value : expect.fail(decoded.problems[0]?.message);
}

function reportOf(deltas: readonly Series[][], changes: Partial<SummaryFacts> = {}) {
  const aggregate = createAggregate({ isWinner: () => true });
  for (const window of deltas.map(windowOf)) addWindowToAggregate(aggregate, 'node', window);
  const groups = ['browser', 'webrtc'].map((type) => ({ group: type, type, sessionsDue: 0, activePeakPlanned: 0 }));
  const summary = summarize(aggregate, sampleFacts({ groups, ...changes }));
  summaryShape.parse(summary);
  return { aggregate, summary, text: renderSummary(summary, { color: false, columns: 140 }).join('\n') };
}

it('finds the worst ten of 100,000 pairs on 200 workers, in any order, and keeps no series for them', () => {
  const rng = createRng(18);
  const lowest = new Float64Array(100_000).fill(5);
  const workers = Array.from({ length: 200 }, () => createWorstPairs('room'));
  const deltas = [1, 2].flatMap(() => {
    for (let pair = 0; pair < lowest.length; pair++) {
      const score = (100 + Math.max(rng.below(400), rng.below(400))) / 100;
      lowest[pair] = Math.min(lowest[pair]!, score);
      workers[pair % 200]!.add({ publisher: 'ann', subscriber: String(pair), kind: 'video', score });
    }
    return workers.map((worker) => worker.takeSeries());
  });
  const { aggregate, summary } = reportOf(deltas);
  const pairs = summary.webrtc!.worstPairs;
  expect(pairs.map(({ score }) => score)).toEqual([...lowest.toSorted().slice(0, 10)]);
  for (const { subscriber, score } of pairs) expect(lowest[Number(subscriber)]).toBe(score);
  expect(reportOf(deltas.toReversed()).summary.webrtc).toEqual(summary.webrtc);
  expect(Math.max(...deltas.map(({ length }) => length))).toBe(10);
  expect(aggregate.series.size).toBe(0);
});

it('reports a pair only when it gets worse, shows it once, and excludes it from outputs', () => {
  const worker = createWorstPairs('room');
  const deltas = [3, 3, 4, Number.NaN, 2.5].map((score) => {
    worker.add({ publisher: '\u001b[2Jann', subscriber: 'room-1', kind: 'audio', score });
    return worker.takeSeries();
  });
  expect(deltas.map(({ length }) => length)).toEqual([1, 0, 0, 0, 1]);
  const { text } = reportOf(deltas);
  expect(text).toMatch(/score\n.*ann +room-1 +audio +2\.50?\n\n/);
  expect(text).not.toContain('\u001b');
  const outputsOf = (window: Window) => {
    const families = createFamilies({ declarations: () => new Map() });
    addWindowToFamilies(families, window);
    const source = { id: 'node', name: 'node', vendor: '', region: '' };
    return [families.seriesCount, rowsOf({ source, run: 'run', window, startWallMs: 0, declarations: new Map() }).length];
  };
  expect(outputsOf(windowOf(deltas[0]!))).toEqual(outputsOf(windowOf([])));
});

it.each([
  [[4.2, 4.2, 1], 1, null],
  [[3.9, 3.9, 4.4], 0, 'webrtc_mos'],
  [[1, 1], 10, 'webrtc_frozen'],
])('browsers with MOS %j, frozen %i of 100, differ from flawless protocol-level participants in %s', (scores, frozen, differingMetric) => {
  const statistics = createStatistics();
  for (const score of scores) statistics.trend('webrtc_mos', { group: 'browser' }).record(score);
  for (const score of [4.4, 4.4, 4.4]) statistics.trend('webrtc_mos', { group: 'webrtc' }).record(score);
  statistics.rate('webrtc_frozen', { group: 'browser' }).add(true, frozen);
  for (const group of ['browser', 'webrtc']) statistics.rate('webrtc_frozen', { group }).add(false, 100 - frozen);
  const { summary, text } = reportOf([statistics.snapshot().series]);
  const note = summary.verdict.reasons.find(({ code }) => code === 'remarks')?.message;
  expect(note?.split('differ in ')[1] ?? null).toBe(differingMetric);
  expect(text).toContain(differingMetric === null ? 'simulated participants match' : 'simulated participants do not match');
});

it('reports why connections used the fallback', () => {
  const statistics = createStatistics();
  statistics.counter('webrtc_connections', { group: 'room' }).add(2);
  statistics.counter('webrtc_fallback', { group: 'room', reason: 'no koffi' }).add(1);
  const { aggregate } = reportOf([statistics.snapshot().series]);
  const notes = runNotesOf(aggregate, [{ group: 'room', type: 'webrtc' }], [{ type: 'webrtc', metrics: visitMetrics }], []);
  expect(notes).toEqual([expect.stringMatching(/^50.* fell back to node-datachannel: no koffi \(room\)$/)]);
});

it('lists the kinds of unexpected H.323 events', () => {
  const statistics = createStatistics();
  statistics.counter('h323_unexpected', { group: 'room', kind: 'video-declined' }).add(2);
  const { aggregate } = reportOf([statistics.snapshot().series]);
  expect(runNotesOf(aggregate, [{ group: 'room', type: 'h323' }], [], [])).toEqual(['h323_unexpected: video-declined 2 (room)']);
});

it('lists the quality of each transport, including one on which nobody joined', () => {
  const statistics = createStatistics();
  const udp = statistics.tagged({ group: 'webrtc' });
  udp.rate('webrtc_join_failed').add(false, 8);
  udp.rate('webrtc_lost', { media: 'audio' }).add(true, 1);
  udp.rate('webrtc_lost', { media: 'video' }).add(false, 99);
  udp.trend('webrtc_mos').record(4);
  statistics.trend('webrtc_mos', { group: 'browser' }).record(1);
  const { series } = statistics.snapshot();
  expect(reportOf([series]).summary.webrtc).toBeUndefined();
  statistics.rate('webrtc_join_failed', { group: 'webrtc', ice_transport: 'tcp' }).add(true, 2);
  const { summary, text } = reportOf([series, statistics.snapshot().series]);
  expect(summary.webrtc?.transports).toMatchObject([
    { transport: 'udp', joined: 8, failed: 0, lostRatio: 0.01, mosP5: 4 },
    { transport: 'tcp', joined: 0, failed: 2, lostRatio: null, mosP5: null },
  ]);
  expect(text).toMatch(/QUALITY BY TRANSPORT.*\n.*\n.*udp +8 .*\n.*tcp +0 +2 +0( +-){6}/);
});

it.each([
  [0, 3, ['all 3 attempts to join over turn-tls in group webrtc failed']],
  [0, 2, []],
  [1, 3, []],
])('with %i joins and %i failures on a small share of a group, the run fails for %j', (joined, failed, messages) => {
  const statistics = createStatistics();
  statistics.rate('webrtc_join_failed', { group: 'webrtc', ice_transport: 'udp' }).add(false, 95);
  const relayed = statistics.rate('webrtc_join_failed', { group: 'webrtc', ice_transport: 'turn-tls' });
  relayed.add(true, failed);
  if (joined > 0) relayed.add(false, joined);
  const types = [{ type: 'webrtc', metrics: visitMetrics }];
  const { reasons } = reportOf([statistics.snapshot().series], { types }).summary.verdict;
  expect(reasons.filter(({ code }) => code === 'transport-lost')).toMatchObject(messages.map((message) => ({ level: 'fail', message })));
});

it('does not count participants without a connection under udp', () => {
  const statistics = createStatistics();
  statistics.rate('webrtc_join_failed', { group: 'webrtc', ice_transport: 'tcp' }).add(false, 95);
  statistics.rate('webrtc_join_failed', { group: 'webrtc' }).add(true, 4);
  statistics.counter('webrtc_unconnected', { group: 'webrtc' }).add(3);
  expect(reportOf([statistics.snapshot().series]).summary.webrtc?.transports).toMatchObject([
    { transport: 'tcp', joined: 95, failed: 0 },
    { transport: 'none', joined: 0, failed: 3 },
    { transport: 'udp', joined: 0, failed: 1 },
  ]);
});
