// Tests that a report claims no more than its run folder supports when facts are missing, seconds have no data, or only
// individual requests change.

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { rebuildReport } from '../../../../../node/app/report/rebuild-report.ts';
import { analyzeRun } from '../../../../../node/results/explain/analysis/analyze.ts';
import type { SummaryFacts } from '../../../../../node/results/measure/summary-facts.ts';
import { RUN_FILES, windowRecord } from '../../../../../node/runtime/run-folder.ts';
import { createStatistics } from '../../../../../node/stats/stats.ts';
import { encodeWindow } from '../../../../../node/stats/window-codec.ts';
import { scratchFolder } from '../../../../support/results/metric-source-harness.ts';
import { sampleFacts } from '../../../../support/results/sample-run.ts';
import { makeWindow } from '../../../../support/results/windows.ts';

const SECONDS = 24;
const sample = sampleFacts({ t0SwarmMs: 1000, endSwarmMs: 1000 * (SECONDS + 1), missing: [], events: [] });
const active = Array(SECONDS + 1).fill(10);
const media = [
  { name: 'rtp_first_packet', kind: 'trend', unit: 'ms', help: '' },
  { name: 'rtp_bitrate', kind: 'trend', unit: 'percent', help: '' },
] as const;
const facts: SummaryFacts = {
  ...sample,
  types: [...sample.types, { type: 'rtp', metrics: media }],
  nodes: ['a', 'b'].map((node) => ({ ...sample.nodes[1]!, node, name: node, windowLast: 0 })),
  plannedCurve: { stepMs: 1000, total: active, groups: [{ name: 'viewers', active }] },
};

type SecondHalfValues = Partial<Record<'homeMs' | 'payMs' | 'firstMs' | 'bitrate' | 'offMs', number>>;

/** `secondHalf` overrides values in the second half of the run. */
const recordsOf = (node: string, secondHalf: SecondHalfValues = {}): Uint8Array[] =>
  Array.from({ length: SECONDS }, (_, second) => {
    const { homeMs = 40, payMs = 40, firstMs = 2, bitrate = 1, offMs = 0 }: SecondHalfValues = second < SECONDS / 2 ? {} : secondHalf;
    const statistics = createStatistics();
    const group = statistics.tagged({ group: 'viewers' });
    for (let count = 0; count < 30; count++) group.trend('http_req_duration', { name: 'GET /' }).record(homeMs);
    group.trend('http_req_duration', { name: 'GET /pay?key=k9' }).record(payMs);
    group.trend('rtp_first_packet').record(firstMs);
    group.trend('rtp_bitrate').record(bitrate);
    const number = second + 1;
    const window = makeWindow({ number, startMs: number * 1000 + offMs, load: [{ owned: 5, active: 5 }] });
    return windowRecord(node, { number, payload: encodeWindow({ ...window, series: statistics.snapshot().series }) });
  });
const [recordsOfA, recordsOfB] = [recordsOf('a'), recordsOf('b')];

function write(records: readonly Uint8Array[], savedFacts: SummaryFacts | null = facts, reportFolder = scratchFolder()): string {
  mkdirSync(reportFolder, { recursive: true });
  writeFileSync(join(reportFolder, RUN_FILES.manifest), JSON.stringify({ runId: facts.runId }));
  writeFileSync(join(reportFolder, RUN_FILES.windows), Buffer.concat(records));
  if (savedFacts !== null)
    writeFileSync(join(reportFolder, RUN_FILES.facts), JSON.stringify({ factsVersion: 1, facts: savedFacts, claimsLost: [] }));
  return reportFolder;
}

async function read(folder: string) {
  const run = await rebuildReport(folder);
  if (!run.ok) throw new Error(run.problems[0]?.message);
  const analysis = analyzeRun(run.value, run.value.details);
  const words = [...analysis.summary.verdict.reasons.map(({ message }) => message), ...analysis.missing.map(({ text }) => text)];
  return { ...analysis, words: words.join('\n') };
}

it('rebuilds a run whose coordinator was killed from the data of its nodes', async () => {
  const folder = write([...recordsOfA.slice(0, 9), ...recordsOfB.slice(0, 9)], null);
  const alone = { ...facts, end: 'coordinator-lost', soleReporter: 'a', missing: [{ node: 'b', from: 1, to: null }] } as const;
  const reportFolder = write(recordsOfA, alone, join(folder, 'nodes/a/report'));
  write(recordsOfB, null, join(folder, 'nodes/b/report'));
  const { summary, words } = await read(folder);
  expect(summary).toMatchObject({ integrity: { windows: 2 * SECONDS, duplicates: 0 }, verdict: { exit: 'quorumLost' } });
  expect(summary.thresholds).toHaveLength(facts.thresholds.length);
  expect(words).toContain('the measurements of a, b,');
  expect(words).not.toContain('only the measurements of');
  expect((await read(reportFolder)).words).toMatch(/unknown whether 50.*only the data that a had/s);
});

it.each([
  ['stopped', null, 'never evaluated'],
  ['storage-failed', 'coordinator-lost', 'the copy in nodes/b/report'],
] as const)('does not end a killed run at the time of a node that ended early: %s', async (earlyEnd, lateEnd, text) => {
  const folder = write([...recordsOfA.slice(0, 4), ...recordsOfB], null);
  const early = { ...facts, end: earlyEnd, soleReporter: 'a', endSwarmMs: facts.t0SwarmMs! + 4000 };
  write(recordsOfA.slice(0, 4), early, join(folder, 'nodes/a/report'));
  write(recordsOfB, lateEnd && { ...facts, end: lateEnd, soleReporter: 'b' }, join(folder, 'nodes/b/report'));
  const { summary, words } = await read(folder);
  expect([summary.run.durationMs, summary.verdict.exit]).toEqual([1000 * SECONDS, 'quorumLost']);
  expect(words).toContain(text);
});

it('keeps the verdict of a run whose facts are damaged', async () => {
  const folder = write([...recordsOfA, ...recordsOfB]);
  const { summary } = await read(folder);
  writeFileSync(join(folder, RUN_FILES.summary), JSON.stringify(summary));
  writeFileSync(join(folder, RUN_FILES.facts), '{"factsVer');
  expect(await read(folder)).toMatchObject({
    summary: { verdict: summary.verdict },
    words: expect.stringContaining('facts.json is damaged'),
  });
});

it.each([
  ['windows are missing', recordsOfB.toSpliced(8, 8)],
  ['a clock jumped', recordsOf('b', { offMs: 8000 })],
  ['a clock was off', recordsOf('b', { offMs: 3_600_000 })],
])('reports load and throughput as unknown when %s', async (_title, records) => {
  expect(await read(write([...recordsOfA, ...records]))).toMatchObject({
    changes: [],
    words: expect.stringContaining('it is unknown whether'),
  });
});

it('reports the missing load of a lost node, which is no change of the target', async () => {
  const nodes = facts.nodes.with(1, { ...facts.nodes[1]!, state: 'lost' });
  const folder = write([...recordsOfA, ...recordsOfB.slice(0, 12)], { ...facts, nodes, missing: [{ node: 'b', from: 13, to: null }] });
  expect(await read(folder)).toMatchObject({ changes: [], words: expect.stringContaining('no node ran') });
});

it.each<[SecondHalfValues, string[]]>([
  [{ payMs: 200 }, ['http_req_duration p50 of GET /pay?key=...']],
  [{ payMs: 200, homeMs: 190 }, ['http_req_duration p95 of viewers']],
  [{ firstMs: 0, bitrate: 0.982 }, []],
])('reports a step to %o as %j', async (secondHalf, expectedChanges) => {
  expect((await read(write(recordsOf('a', secondHalf)))).changes.map(({ what }) => what)).toEqual(expectedChanges);
});
