// Tests that the summary that a run stored stands, and that a run without one gets today's rules.

import { cpSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { readRun } from '../../../../node/app/history/compared-run.ts';
import { rebuildReport } from '../../../../node/app/report/rebuild-report.ts';
import { reportFromStore } from '../../../../node/app/report/stored-report.ts';
import { analyzeRun } from '../../../../node/results/explain/analysis/analyze.ts';
import { describeDataProblems } from '../../../../node/results/explain/analysis/missing.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { openRunFolder, RUN_FILES } from '../../../../node/runtime/run-folder.ts';
import { createStatistics } from '../../../../node/stats/stats.ts';
import { encodeWindow } from '../../../../node/stats/window-codec.ts';
import { makeWindow } from '../../../support/results/windows.ts';
import { unwrap } from '../../../support/unwrap.ts';

const root = mkdtempSync(join(tmpdir(), 'quilt-stored-'));
afterAll(() => rmSync(root, { recursive: true, force: true }));

function copyOf(release: string, sample = 'run'): string {
  const folder = mkdtempSync(join(root, `${release}-`));
  cpSync(new URL(`../../../golden/released/${release}/${sample}`, import.meta.url), folder, { recursive: true });
  return folder;
}

const read = (folder: string, name: string) => JSON.parse(readFileSync(join(folder, name), 'utf8'));
const write = (folder: string, name: string, value: unknown): void => writeFileSync(join(folder, name), JSON.stringify(value));
const summaryOf = async (folder: string): Promise<Summary> => unwrap(await rebuildReport(folder)).summary;
const statesOf = ({ defaultThresholds = [] }: Summary) =>
  Object.fromEntries(defaultThresholds.map(({ selector, state }) => [selector, state]));

/** Returns a run without a summary and with the metadata of this release, in which 3 of 10 requests get this status. */
function runWithFailures(release: string, status: number): string {
  const folder = copyOf(release);
  const saved = read(folder, RUN_FILES.facts);
  const { t0SwarmMs, groups, nodes } = saved.facts;
  const { group } = groups.find(({ type }: { type: string }) => type === 'http');
  const facts = {
    ...saved.facts,
    endSwarmMs: t0SwarmMs + 10_000,
    groups: [{ group, type: 'http', livesDue: 0, activePeakPlanned: 0 }],
    nodes: [{ ...nodes.find(({ role }: { role: string }) => role === 'load'), node: 'only', windowLast: 10 }],
    plannedCurve: { stepMs: 0, total: [] },
    thresholds: [],
    plays: undefined,
  };
  write(folder, RUN_FILES.facts, { ...saved, facts });
  for (const name of [RUN_FILES.summary, RUN_FILES.windows]) rmSync(join(folder, name));
  const run = openRunFolder(folder);
  for (let number = 1; number <= 10; number++) {
    const statistics = createStatistics();
    const recorder = statistics.tagged({ group, name: 'buy' });
    for (let index = 0; index < 10; index++) {
      const tags = { status: String(index < 3 ? status : 200) };
      recorder.counter('http_reqs', tags).add(1);
      recorder.trend('http_req_duration', tags).record(20);
      recorder.rate('http_req_failed').add(index < 3);
    }
    const window = { ...makeWindow({ number, startMs: t0SwarmMs + (number - 1) * 1000 }), series: statistics.snapshot().series };
    run.appendWindows('only', [{ number, payload: encodeWindow(window) }]);
  }
  run.close();
  return folder;
}

describe('a stored result', () => {
  it("stays a pass where today's rules would fail the run, and gets none of their judgments", async () => {
    const folder = runWithFailures('e9befba5', 503);
    const { defaultThresholds: _, ...failed } = await summaryOf(folder);
    expect(failed.verdict.exitCode).toBe(99);
    const stored = { ...failed, verdict: { verdict: 'pass', exit: 'pass', exitCode: 0, reasons: [] } };
    write(folder, RUN_FILES.summary, stored);
    expect(await summaryOf(folder)).toEqual(stored);
  });

  it('keeps its rows and their order, and each row is completed from the same request', async () => {
    const folder = copyOf('411175e4');
    const stored = read(folder, RUN_FILES.summary);
    const rows = stored.requests.rows.toReversed().slice(1);
    const { total, ...requests } = { ...stored.requests, rows: rows.map((row: object) => ({ ...row, count: 1, ratePerS: undefined })) };
    write(folder, RUN_FILES.summary, { ...stored, requests });
    expect((await summaryOf(folder)).requests).toEqual({ ...requests, total, rows: rows.map((row: object) => ({ ...row, count: 1 })) });
  });

  it('gets findings only if they agree with what it says of its faults', async () => {
    const folder = copyOf('2615698b');
    expect((await summaryOf(folder)).findings).not.toHaveLength(0);
    const stored = read(folder, RUN_FILES.summary);
    stored.faults.plays[0].impact.outcome = 'not-recovered';
    write(folder, RUN_FILES.summary, stored);
    expect(await summaryOf(folder)).not.toHaveProperty('findings');
  });

  it('stands if windows were lost since, which the report says and a comparison heeds', async () => {
    const folder = copyOf('411175e4');
    const windows = join(folder, RUN_FILES.windows);
    truncateSync(windows, statSync(windows).size >> 1);
    const report = unwrap(await rebuildReport(folder));
    expect(report.summary).toEqual(read(folder, RUN_FILES.summary));
    expect(describeDataProblems(report)).toContainEqual(
      expect.objectContaining({ text: expect.stringContaining('stored summary covers') }),
    );
    expect(unwrap(await readRun(folder, {})).profile).toBeNull();
  });

  it('stands in the folder of the coordinator that took over', async () => {
    const folder = copyOf('e9befba5');
    const { verdict } = read(folder, RUN_FILES.summary);
    const successor = join(folder, RUN_FILES.nodes, 'successor', 'report');
    mkdirSync(successor, { recursive: true });
    for (const name of [RUN_FILES.facts, RUN_FILES.summary]) renameSync(join(folder, name), join(successor, name));
    const summary = await summaryOf(folder);
    expect([summary.verdict, summary.defaultThresholds]).toEqual([verdict, undefined]);
  });

  it.each([
    ['another run', { runId: 'other' }],
    ['a single node, once the swarm has evaluated the run', { madeAloneBy: 'node-1' }],
  ])('of %s does not count', async (_, changes) => {
    const folder = copyOf('e9befba5');
    const stored = read(folder, RUN_FILES.summary);
    write(folder, RUN_FILES.summary, { ...stored, run: { ...stored.run, ...changes }, thresholds: [] });
    expect((await summaryOf(folder)).thresholds).toHaveLength(stored.thresholds.length);
  });

  it('is named as damaged if it cannot be read', async () => {
    const folder = copyOf('e9befba5');
    writeFileSync(join(folder, RUN_FILES.summary), '{"summaryVer');
    expect(unwrap(await rebuildReport(folder)).factsFlaw).toContain('summary.json is damaged');
  });

  it('is named as missing, because the budgets of its command are lost with it', async () => {
    const folder = copyOf('e9befba5');
    rmSync(join(folder, RUN_FILES.summary));
    expect(unwrap(await rebuildReport(folder)).factsFlaw).toMatch(/summary.json is missing.*budgets/);
  });

  it('is masked in the analysis', async () => {
    const folder = copyOf('e9befba5');
    const secret = 'k7Qx9vLm2Zp4';
    const [stored, started] = [read(folder, RUN_FILES.summary), read(folder, RUN_FILES.started)];
    stored.verdict.reasons.push({ code: 'remarks', level: 'note', message: `the target said ${secret}` });
    write(folder, RUN_FILES.summary, stored);
    write(folder, RUN_FILES.started, { ...started, variables: { password: secret } });
    const report = unwrap(await rebuildReport(folder));
    const analysis = JSON.stringify(analyzeRun(report, report.details));
    expect([analysis.includes('the target said'), analysis.includes(secret)]).toEqual([true, false]);
  });

  it('has the secrets of a stored scenario that is no longer valid', async () => {
    const folder = copyOf('a6e31f57', 'failed/run');
    const scenario = 'groups: { web: { share: 1, retryPause: 1s, headers: { authorization: Bearer k7Qx9vLm2Zp4 } } }';
    writeFileSync(join(folder, RUN_FILES.scenario), scenario);
    expect(unwrap(await rebuildReport(folder))).toMatchObject({ secrets: ['k7Qx9vLm2Zp4'], summary: { verdict: { exitCode: 99 } } });
  });

  it('is the same in its artifact store, with the same command and secrets', async () => {
    const inFolder = unwrap(await rebuildReport(copyOf('2615698b')));
    const inStore = unwrap(await reportFromStore({ artifacts: `dir:${copyOf('2615698b', 'evidence')}`, artifactsEvery: 0 }, undefined));
    const { files, artifacts } = inFolder.summary;
    expect({ ...inStore.summary, files, artifacts }).toEqual(inFolder.summary);
    expect([inStore.reproduction, inStore.secrets]).toEqual([inFolder.reproduction, inFolder.secrets]);
  });
});

describe("a run without a summary gets today's rules", () => {
  const MET = { lost_sessions: 'pass', failed_requests: 'pass', downtime: 'pass', broken_requests: 'pass' };
  const WITHOUT_ACCOUNT = { ...MET, lost_sessions: 'note', downtime: 'note' };

  it.each([
    ['d10c96f', WITHOUT_ACCOUNT],
    ['2615698b', WITHOUT_ACCOUNT],
    ['e9befba5', MET],
    ['e850f7f9', MET],
    ['411175e4', MET],
  ])('which pass the healthy run of %s, and say what they could not judge', async (release, states) => {
    const folder = copyOf(release);
    rmSync(join(folder, RUN_FILES.summary));
    const summary = await summaryOf(folder);
    expect([summary.verdict.exitCode, statesOf(summary)]).toMatchObject([0, states]);
    expect(summary.verdict.reasons.some(({ message }) => message.includes('were not judged'))).toBe(states === WITHOUT_ACCOUNT);
    expect(summary.journeys).toBeUndefined();
  });

  it.each([
    ['d10c96f', 503, 'fail'],
    ['d10c96f', 409, 'pass'],
    ['e850f7f9', 503, 'fail'],
    ['e850f7f9', 404, 'pass'],
  ])('for which a run of %s with frequent status %d is a %s', async (release, status, expected) => {
    const summary = await summaryOf(runWithFailures(release, status));
    expect([summary.verdict.verdict, statesOf(summary).failed_requests]).toEqual([expected, expected]);
  });
});
