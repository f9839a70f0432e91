import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { deflateSync } from 'node:zlib';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { HistogramLogReader } from 'hdr-histogram-js';
import { afterAll, describe, expect, it } from 'vitest';
import { rebuildReport } from '../../../../node/app/report/rebuild-report.ts';
import { reproductionOf } from '../../../../node/app/report/reproduction.ts';
import { writeStartRecord } from '../../../../node/app/report/start-record.ts';
import { csvField } from '../../../../node/base/csv-field.ts';
import { analyzeRun } from '../../../../node/results/explain/analysis/analyze.ts';
import { csvLines, hlogLines } from '../../../../node/results/present/outputs/timeline-formats.ts';
import { analysisSchema, describeAnalysis } from '../../../../node/results/schemas/analysis.ts';
import { RUN_FILES, windowRecord } from '../../../../node/runtime/run-folder.ts';
import { createSessionCounters } from '../../../../node/runtime/worker/session-counters.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { encodeWindow } from '../../../../node/stats/window-codec.ts';
import { sampleFacts } from '../../../support/results/sample-run.ts';
import { makeWindow } from '../../../support/results/windows.ts';

const folder = mkdtempSync(join(tmpdir(), 'quilt-analysis-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const HOUR_MS = 3_600_000;
const sample = sampleFacts({ t0SwarmMs: 1000, endSwarmMs: 11_000, seconds: 10, missing: [], events: [] });
const nodes = [{ ...sample.nodes[1], node: 'a', name: 'anna', labels: { region: 'eu' }, windowLast: 10 }];
writeFileSync(join(folder, RUN_FILES.facts), JSON.stringify({ factsVersion: 1, facts: { ...sample, nodes }, claimsLost: [] }));

function meetingRows(hit: readonly number[], mosByMeeting: Readonly<Record<number, number>> = {}) {
  const sessions = createSessionCounters('viewers', createStatistics());
  for (const meeting of [0, 2, 7, ...Object.keys(mosByMeeting).map(Number)]) sessions.attend(meeting, 1);
  for (const meeting of hit) sessions.hit(meeting);
  for (const [meeting, mos] of Object.entries(mosByMeeting)) sessions.scored(Number(meeting), 'audio', mos);
  return sessions.takeMeetings();
}

/** Ten seconds of one node. The fourth and fifth have errors, and the last two have the given scores. */
const recordsOf = (node: string, clockOffsetMs = 0, mosByMeeting = {}, cause = 'reset'): Uint8Array[] =>
  Array.from({ length: 10 }, (_, index) => {
    const number = index + 1;
    const hit = { 4: [7], 5: [2, 7] }[number] ?? [];
    const errors = [{ side: 'target', group: 'viewers', cause, count: 3, example: 'ws://me:pw@a/?page=2&apiKey=k9' } as const];
    const failureFields = hit.length > 0 ? { errors, tainted: ['busy'] } : {};
    const window = makeWindow({
      number,
      startMs: number * 1000 + clockOffsetMs,
      durations: { viewers: [1, 2] },
      load: [{ active: 5 }],
      ...failureFields,
    });
    const series = [...window.series, ...meetingRows(hit, number > 8 ? mosByMeeting : {})];
    return windowRecord(node, { number, payload: encodeWindow({ ...window, series }) });
  });

async function read(parts: readonly Uint8Array[]) {
  writeFileSync(join(folder, RUN_FILES.windows), Buffer.concat(parts));
  const run = await rebuildReport(folder);
  if (!run.ok) throw new Error(run.problems[0]?.message);
  return { run: run.value, analysis: analyzeRun(run.value, run.value.details) };
}

/** The folder has no summary, so that the windows of each test are evaluated. */
const NO_SUMMARY = { text: expect.stringContaining('summary.json is missing'), fromMs: null, toMs: null };

const records = recordsOf('a');
const { run, analysis: baseline } = await read(records);

describe('the analysis', () => {
  it('reports what failed, in which meetings, and when the generator was busy', () => {
    const span = { fromMs: 3000, toMs: 5000 };
    expect(baseline).toMatchObject({
      missing: [NO_SUMMARY],
      failures: {
        byCause: [{ name: 'reset', target: 6 }],
        byRegion: [{ name: 'eu', target: 6 }],
        byNode: [{ name: 'anna', generator: 0 }],
      },
      meetings: {
        held: 3,
        worst: [{ meeting: 7, heldMs: 10_000, nodes: ['anna'], troubles: [{ ...span, causes: ['reset'] }] }, { meeting: 2 }],
      },
      tainted: [{ ...span, windows: 2, reasons: ['busy'] }],
      spectra: [{ metric: 'http_req_duration', count: 20 }],
    });
  });

  it('also ranks meetings by poor media, regardless of window order', async () => {
    const scored = recordsOf('a', 0, { 0: 1.5, 2: 3.5, 7: 4.4 });
    const { meetings } = (await read(scored)).analysis;
    expect(meetings).toMatchObject({ troubled: 2, poor: 2, worst: [{ meeting: 0, troubledMs: 0 }, { meeting: 2 }, { meeting: 7 }] });
    expect(meetings.worst[0]?.media).toEqual({
      poorMs: 7000,
      groups: ['viewers'],
      nodes: ['anna'],
      lowest: [{ media: 'audio', score: 1.5, atMs: 8000 }],
      spans: [{ fromMs: 3000, toMs: 10_000 }],
    });
    expect((await read(scored.toReversed())).analysis.meetings).toEqual(meetings);
  });

  it('counts thousands of poor meetings, finds the worst, and keeps them out of the summary and timeline', async () => {
    const { meetings, summary, timeline } = (await read(recordsOf('a', 0, { ...Array(2000).fill(3.5), 1999: 1, 0: 4, 2: 4, 7: 4 })))
      .analysis;
    expect([meetings.poor, meetings.worst.length, meetings.worst[0]?.meeting]).toEqual([1997, 10, 1999]);
    expect([summary, timeline]).toEqual([baseline.summary, baseline.timeline]);
  });

  it('conforms to its JSON Schema, which allows additional fields', async () => {
    const written = JSON.parse(JSON.stringify((await read(recordsOf('a', 0, { 0: 2 }).slice(1))).analysis));
    expect(analysisSchema.safeParse(written).error).toBeUndefined();
    const isValid = new Ajv2020({ validateSchema: false, code: { optimize: false } }).compile(describeAnalysis());
    expect([written, { ...written, later: 1 }, { ...written, meetings: {} }].map((value) => isValid(value))).toEqual([true, true, false]);
  });

  it('redacts secrets in URLs', () => {
    expect(baseline.summary.errors.causes[0]?.example).toBe('ws://...@a/?page=2&apiKey=...');
  });

  it('redacts a secret in the error causes that an earlier release recorded', async () => {
    const { run: stored, analysis } = await read(recordsOf('a', 0, {}, 'check-failed:$.echo equals "FLAG-MARKER"'));
    expect(JSON.stringify(analysis)).toContain('FLAG-MARKER');
    expect(JSON.stringify(analyzeRun({ ...stored, secrets: ['FLAG-MARKER'] }, stored.details))).not.toContain('FLAG-MARKER');
  });

  it('is the same for reordered and duplicate windows', async () => {
    const { analysis } = await read([...records.toReversed(), ...records]);
    expect(analysis).toEqual({
      ...baseline,
      summary: { ...baseline.summary, integrity: { ...baseline.summary.integrity, duplicates: 10 } },
    });
  });

  it.each([
    ['missing', records.toSpliced(2, 3), 2, 3],
    ['truncated', [...records.slice(0, 8), records[8]!.subarray(0, 30)], 8, 2],
    ['overwritten', records.toSpliced(2, 2, Buffer.alloc(99, 0x83)), 2, 2],
    ['zeros up to the end of the read buffer', records.toSpliced(0, 1, Buffer.alloc(256 * 1024 - 20)), 0, 1],
  ])('reports the gap for windows that are %s, and keeps the rest', async (_title, parts, fromS, seconds) => {
    const { missing, summary } = (await read(parts)).analysis;
    const text = expect.stringContaining(`anna are missing for ${seconds}`);
    expect(missing.at(-1)).toEqual({ text, fromMs: fromS * 1000, toMs: (fromS + seconds) * 1000 });
    expect(summary.integrity.windows).toBe(10 - seconds);
  });

  it.each([
    ['other nodes', recordsOf('b')],
    ['the same node', recordsOf('a', -HOUR_MS)],
  ])('ignores another run of %s', async (_title, others) => {
    const missing = [NO_SUMMARY, { text: 'ignored because they belong to another run: 10 windows', fromMs: null, toMs: null }];
    expect((await read([...others, ...records])).analysis).toEqual({ ...baseline, missing });
  });

  it.each([
    [HOUR_MS, 'the clock of anna was wrong for 4'],
    [-3000, 'the clock of anna jumped back by 3'],
  ])('counts measurements from a clock that was off by %d ms, and reports it', async (clockOffsetMs, text) => {
    const { missing, summary, timeline } = (await read([...records.slice(0, 6), ...recordsOf('a', clockOffsetMs).slice(6)])).analysis;
    expect(missing[1]?.text).toContain(text);
    expect(summary.integrity.windows).toBe(10);
    expect(timeline.atMs.at(-1)).toBeLessThan(10_000);
  });
});

describe('exports', () => {
  it('writes an interval log that hdr-histogram-js can read', () => {
    const reader = new HistogramLogReader([...hlogLines(run, deflateSync)].join('\n'));
    for (let second = 0; second < 10; second++) {
      const { tag, totalCount, maxValue, startTimeStampMsec } = reader.nextIntervalHistogram()!;
      expect([tag, totalCount, maxValue]).toEqual(['http_req_duration/viewers', 2, 2000]);
      expect(startTimeStampMsec).toBe(sample.startedWallMs! + second * 1000);
    }
    expect(reader.nextIntervalHistogram()).toBeNull();
  });

  it('writes per-second CSV rows in which no text is a formula', () => {
    const rows = ['4,http_req_duration,viewers,2,1,2,2,2,,,1', '5,ep_active,viewers,,,,,,,5,0'];
    expect([...csvLines(baseline)]).toEqual(expect.arrayContaining(rows));
    expect(['=A1', '-1+A1', '-1.5', 'a,"b"'].map(csvField)).toEqual(["'=A1", "'-1+A1", '-1.5', '"a,""b"""']);
    expect(['a\u001b[2J\0\u009b', 'a\r\nb', '\t=A1'].map(csvField)).toEqual(['a\ufffd[2J\ufffd\ufffd', 'a b', "' =A1"]);
  });
});

it.each([
  ['s.yaml -e A=secret -eB=secret --variable=C=secret --for=5s', 's.yaml -e A=... -e B=... --variable C=... --for 5s'],
  ['s.yaml -e meetings=2 -e pin=12 -e room=4711 -e users=me:pw', 's.yaml -e meetings=2 -e pin=... -e room=... -e users=...'],
  ['https://me:secret@shop.example/secret?key=secret --users 3', 'https://shop.example/... --users 3'],
  ['s.yaml --out influx=http://me:secret@db --password --secret', 's.yaml --out influx=... --password ...'],
  ['a.yaml --spot-percent 30 --max-run-time 5m', 'a.yaml --spot-percent 30 --max-run-time 5m'],
  ['a.yaml --spot-share 30 --max-wall 5m', 'a.yaml --spot-percent 30 --max-run-time 5m'],
])('shows how to rerun %s without its secrets', (given, shown) => {
  const args = given.split(' ');
  writeStartRecord(folder, 'run', args[0]!, args, { nodes: 2 });
  expect(reproductionOf(folder, null).command).toBe(`quilt-swarm run ${shown} -n 2`);
});
