// Tests a voter's statistics: the collector, with the state of a simulated run, and the thread that hosts it.

import { closeSync, copyFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { monotonicNowMs, wallNowMs } from '../../../../node/adapters/clock.ts';
import { RUN_OUTPUTS } from '../../../../node/app/compose/run-outputs.ts';
import { entryPaths } from '../../../../node/app/entry-paths.ts';
import { programVersion } from '../../../../node/app/program-version.ts';
import { rebuildReport } from '../../../../node/app/report/rebuild-report.ts';
import { reportHtmlOf } from '../../../../node/app/report/report-html.ts';
import { encodeDelivery } from '../../../../node/core/codec/delivery-codec.ts';
import { mergeWindows, type NodeWindow } from '../../../../node/core/delivery/merge-windows.ts';
import { EMPTY_VIEW } from '../../../../node/core/delivery/messages.ts';
import type { EventDraft } from '../../../../node/core/events.ts';
import type { NodeState } from '../../../../node/core/state.ts';
import { nodeName } from '../../../../node/core/view.ts';
import type { RecentEvaluations } from '../../../../node/faults/scheduler/recent-thresholds.ts';
import { withoutRows } from '../../../../node/plan/plan.ts';
import { createAggregate } from '../../../../node/results/measure/aggregate.ts';
import type { MergedWindow } from '../../../../node/results/present/outputs/output.ts';
import { openRowFile, type RowFile } from '../../../../node/results/present/outputs/row-file.ts';
import { type OutputRow, rowsOf } from '../../../../node/results/present/outputs/rows.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import type { RuntimeClock } from '../../../../node/runtime/dependencies.ts';
import type { LoadedRun } from '../../../../node/runtime/load-run.ts';
import { createNoteList } from '../../../../node/runtime/note-list.ts';
import { openRunFolder, RUN_FILES, type RunFolder, readWindows } from '../../../../node/runtime/run-folder.ts';
import { createRuntimeClock } from '../../../../node/runtime/runtime-clock.ts';
import { openBatchLog, readRawWindows } from '../../../../node/runtime/statistics/batch-log.ts';
import { mergeRulesOf } from '../../../../node/runtime/statistics/claim-winner.ts';
import { Collector, type CollectorInit } from '../../../../node/runtime/statistics/collector.ts';
import { OutputFiles, type OutputFilesInit } from '../../../../node/runtime/statistics/output-files.ts';
import { summaryFacts } from '../../../../node/runtime/statistics/run-facts.ts';
import { NodeStatistics } from '../../../../node/runtime/statistics/statistics.ts';
import { substituteReportInput } from '../../../../node/runtime/surviving-report.ts';
import { sum } from '../../../../node/stats/numbers.ts';
import type { Window } from '../../../../node/stats/stats-types.ts';
import { parseExpression, parseSelector, type Threshold } from '../../../../node/stats/threshold-syntax.ts';
import { simulate } from '../../../../tools/bench/results/report-long/simulated.ts';
import { scenarioOf } from '../../../../tools/sim/final-report.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';
import { makeWindow } from '../../../support/results/windows.ts';
import { framed, MERGE_ALL } from '../../../support/swarm/swarm-windows.ts';
import { unwrap } from '../../../support/unwrap.ts';

const simulated = simulate(1, 25);
const { plan, manifest, lostAtMs, end } = simulated;
const log = { info() {}, warn() {}, error() {}, flush() {}, tail: () => [] };
const types = [{ type: 'http', metrics: [{ name: 'http_req_duration', kind: 'trend', unit: 'ms', help: '' }] }];
const run = { manifest, plan, scenario: scenarioOf(plan), bundle: { tags: {}, variables: {} }, types } as unknown as LoadedRun;
const raw = simulated.windows.flatMap(({ window, nodes }) =>
  nodes.map((node) => framed(node, { ...window, series: makeWindow({ number: 1, durations: { g0: [10, 20] } }).series })),
);
const lastStartMs = Math.max(...simulated.windows.map(({ window }) => window.startMs));
const asSingleGroups = (windows: readonly NodeWindow[]): NodeWindow[][] => windows.map((window) => [window]);
const request = { ...end, notes: [], lostAtMs };

function thresholdOf(text: string): Threshold {
  const [selector, expression] = [parseSelector('http_req_duration'), parseExpression(text)];
  const parsed = { ...(selector.ok && selector.value), ...(expression.ok && expression.value) };
  return { ...parsed, selectorText: '', expressionText: '', abortOnFail: true, delayAbortEvalMs: 0 } as Threshold;
}

function createFolder(): RunFolder {
  const runFolder = openRunFolder(mkdtempSync(join(tmpdir(), 'quilt-statistics-')));
  onTestFinished(() => {
    runFolder.close();
    rmSync(runFolder.path, { recursive: true });
  });
  return runFolder;
}

function createCollector(init: Partial<CollectorInit> = {}) {
  const state: NodeState = { ...simulated.state, facts: { ...simulated.state.facts, claims: new Map() } };
  const [clock, runFolder] = [createManualRuntimeClock(), init.runFolder ?? createFolder()];
  const noopCallbacks = { onCounted() {}, note() {}, onAbortWanted() {}, renderSummary: () => '', version: '', uploadMsMax: 0 };
  return {
    state,
    clock,
    runFolder,
    collector: new Collector({ clock, log, runFolder, state, run: () => run, actingTerm: () => null, ...noopCallbacks, ...init }),
  };
}

function storedCount(runFolder: RunFolder): number {
  runFolder.flush();
  return [...readWindows(runFolder.path)].length;
}

describe('the collector', () => {
  it('aggregates on every voter, but requests an abort only on the acting coordinator', async () => {
    const thresholds = [thresholdOf('p(95)<5')];
    const [actingTerm, onAbortWanted, note] = [vi.fn((): number | null => null), vi.fn(), vi.fn()];
    const strict = { ...run, scenario: { ...run.scenario, thresholds } } as LoadedRun;
    const { collector, clock } = createCollector({ run: () => strict, actingTerm, onAbortWanted, note });
    collector.start();
    collector.add(asSingleGroups(raw));
    await clock.advance(10_000);
    expect(collector.views().live.thresholds).toMatchObject([{ state: 'fail' }]);
    expect([onAbortWanted.mock.calls, note.mock.calls]).toEqual([[], []]);
    actingTerm.mockReturnValue(2);
    await clock.advance(1000);
    expect(onAbortWanted.mock.calls).toMatchObject([[{ reason: 'aborted-by-threshold' }]]);
  });

  it('holds windows until the scenario is loaded, so that they count toward their location', () => {
    const loaded = vi.fn((): LoadedRun | null => null);
    const { collector, runFolder } = createCollector({ run: loaded });
    collector.add(asSingleGroups(raw));
    expect([collector.isReady(), storedCount(runFolder)]).toEqual([false, 0]);
    loaded.mockReturnValue(run);
    collector.aggregateWaiting();
    expect([collector.isReady(), storedCount(runFolder)]).toEqual([true, raw.length]);
  });

  it('rejects a group with a duplicate window, and a single window that claims to be merged', () => {
    const { collector, runFolder } = createCollector();
    const [first = [], second = []] = mergeWindows(raw, MERGE_ALL).filter(({ length }) => length > 2);
    collector.add([raw.filter(({ node, frame }) => node === first[1]?.node && frame.number === first[1].frame.number)]);
    collector.add([first, ...asSingleGroups(second)]);
    expect(storedCount(runFolder)).toBe(1);
  });

  it('rewrites windows.bin after a restart', () => {
    const { collector, runFolder } = createCollector();
    collector.add(asSingleGroups(raw));
    expect(storedCount(runFolder)).toBe(raw.length);
    createCollector({ runFolder }).collector.add(asSingleGroups(raw.slice(0, 3)));
    expect(storedCount(runFolder)).toBe(3);
  });

  it.each([
    ['raw windows', asSingleGroups(raw), 1000, false],
    ['merged windows', mergeWindows(raw, MERGE_ALL), 1000, true],
    ['too many windows to aggregate again', asSingleGroups(raw), 10, true],
  ])('handles %s of a claim that later loses', async (_title, groups, reaggregateWindowsMax, isTainted) => {
    const { collector, state, runFolder } = createCollector({ reaggregateWindowsMax });
    collector.add(groups);
    state.facts.claims.set('0.1', new Set(['another']));
    const { summary } = (await collector.evaluateRun(request)).report;
    expect(summary.verdict.reasons.some(({ code }) => code === 'merged-claim-lost')).toBe(isTainted);
    expect(summary.integrity.discardedWindows > 0).toBe(reaggregateWindowsMax > raw.length);
    const rebuilt = await rebuildReport(runFolder.path);
    expect(rebuilt.ok && rebuilt.value.summary.verdict).toEqual(summary.verdict);
  });
});

it('merges only the windows of load nodes in the roster, under uncontested claims', () => {
  const { state } = createCollector();
  const [[claimId, holder] = ['', '']] = state.assignmentState?.holders ?? [];
  const { locationOf, isSettled } = mergeRulesOf(state);
  expect([...state.chain.roster.values()].map(({ node }) => locationOf(node) !== null)).toEqual(
    [...state.chain.roster.values()].map(({ role }) => role === 'load'),
  );
  expect([locationOf('stranger'), isSettled(claimId, holder)]).toEqual([null, false]);
  state.facts.claims.set(claimId, new Set([holder]));
  expect([isSettled(claimId, holder), isSettled(claimId, 'another')]).toEqual([true, false]);
  state.facts.claims.get(claimId)?.add('another');
  expect(isSettled(claimId, holder)).toBe(false);
});

describe('the statistics thread', { timeout: 60_000 }, () => {
  function createStatistics(
    statisticsPath: string | undefined,
    runFolder = createFolder(),
    chain = simulated.state.chain,
    outputFiles: RowFile[] = [],
  ) {
    const config = { ...simulated.state.config, expectWitnesses: 2, isLedBySeed: false, version: programVersion() };
    const clock: RuntimeClock = createRuntimeClock(monotonicNowMs, wallNowMs);
    // The last window has just ended.
    const swarmClock = { ...simulated.state.clock, offsetMs: lastStartMs + 1000 - clock.nowMs() };
    const [evaluated, onInternalError] = [Promise.withResolvers<EventDraft>(), vi.fn()];
    const statistics = new NodeStatistics({
      swarmId: 'swarm',
      privateKey: new Uint8Array(32),
      clock,
      log,
      runFolder,
      dataFolder: runFolder.path,
      statisticsPath,
      renderSummary: () => '',
      state: { ...simulated.state, config, chain, clock: swarmClock },
      notes: createNoteList(simulated.state, () => 0),
      lostAtMs,
      uploadMsMax: 0,
      outputFiles,
      outputTypes: RUN_OUTPUTS,
      onReplica() {},
      emit: evaluated.resolve,
      onInternalError,
    });
    onTestFinished(() => statistics.close());
    statistics.setRun(run);
    return { statistics, runFolder, judged: evaluated.promise, onFault: onInternalError };
  }

  function startStatistics(...args: Parameters<typeof createStatistics>) {
    const created = createStatistics(...args);
    created.statistics.start();
    return created;
  }

  /** Returns the rows of a CSV output without their timestamps. Windows after the first `counted` are fetched at the end. */
  async function csvRows(statisticsPath: string | undefined, counted: number): Promise<string[]> {
    const runFolder = createFolder();
    const path = join(runFolder.path, 'out.csv');
    writeFileSync(path, 'a row of an earlier, longer run\n'.repeat(50_000));
    const file = openRowFile('csv', path);
    const { statistics } = createStatistics(statisticsPath, runFolder, undefined, file.ok ? [file.value] : []);
    if (counted > 0) statistics.start();
    statistics.add(asSingleGroups(raw.slice(0, counted)));
    await statistics.timeline();
    if (counted < raw.length) {
      for (const { node, frame } of raw) runFolder.appendWindows(node, [frame]);
      runFolder.flush();
      await statistics.completeOutputFiles();
    }
    await statistics.close();
    return readFileSync(path, 'utf8')
      .replaceAll(/^(\w+),\d+,/gm, '$1,')
      .split('\n');
  }

  it('writes the same --out rows as the main thread, and completes them from fetched windows', async () => {
    const rows = await csvRows(undefined, raw.length);
    expect(rows.filter((row) => row.startsWith('http_req_duration,'))).toHaveLength(raw.length);
    expect(rows).not.toContain('a row of an earlier, longer run');
    for (const counted of [raw.length, 3, 0]) expect(await csvRows(entryPaths().statistics, counted)).toEqual(rows);
  });

  it.each<{ written: number[]; hasLog: boolean }>([
    { written: [], hasLog: true },
    { written: [0], hasLog: true },
    { written: [1, 2], hasLog: true },
    { written: [1], hasLog: false },
  ])('completes an output that has the windows $written of a merged group (log: $hasLog)', async ({ written, hasLog }) => {
    const durations = [[10, 900], [5, 20], [30], [40, 50]];
    const loaded = simulated.windows.filter(({ window }) => window.load.length > 0)[5]!.window;
    const windows = durations.map((g0, index): Window => {
      const trends = makeWindow({ number: 1, durations: { g0 } }).series.filter(({ data }) => data.kind === 'trend');
      const counter = { metric: 'bytes', tags: {}, data: { kind: 'counter', sum: 10 ** index } } as const;
      const rate = { metric: 'checks', tags: {}, data: { kind: 'rate', pass: index, total: 5 } } as const;
      return { ...loaded, series: [...trends, counter, rate] };
    });
    const frames = windows.map((window, index) => framed(`n${index}`, window));
    const [group = []] = mergeWindows(frames, MERGE_ALL);
    expect(group).toHaveLength(frames.length);

    const { path } = createFolder();
    const batchLog = openBatchLog(join(path, 'log'), () => {});
    const signature = new Uint8Array(64);
    const groups = [group, ...written.map((index) => [frames[index]!])].map((each) =>
      each.map(({ node, frame }) => ({ node, frame: { ...frame, proof: signature } })),
    );
    if (hasLog) await batchLog.append([{ origin: 'voter/1', seq: 1, groups, signature }]);
    batchLog.close();

    const file = unwrap(openRowFile('csv', join(path, 'out.csv')));
    onTestFinished(() => closeSync(file.fd));
    const rows: OutputRow[] = [];
    const types = { csv: { start: () => (window: MergedWindow) => rows.push(...rowsOf(window)) } } as unknown as OutputFilesInit['types'];
    const clock = { ...createManualRuntimeClock(), turn: async () => {} };
    const files = new OutputFiles({
      files: [{ ...file, isFollowed: true }],
      types,
      clock,
      state: simulated.state,
      run: () => run,
      note() {},
    });
    for (const index of written) files.add(`n${index}`, windows[index]!);

    expect(await files.complete(() => group, readRawWindows(join(path, 'log')))).toBe(hasLog);
    const figuresOf = (metric: string) => rows.filter((row) => row.metric === metric).map(({ figures }) => figures);
    expect(sum(figuresOf('bytes').map(({ value = 0 }) => value))).toBe(hasLog ? 1111 : 10);
    if (!hasLog) return;
    expect(figuresOf('ep_active')).toHaveLength(frames.length * loaded.load.length);
    expect(figuresOf('checks').at(-1)).toMatchObject({ pass: 6 - sum(written), total: 20 - 5 * written.length });
    const rest = durations.filter((_, index) => !written.includes(index)).flat();
    const [min, max] = [Math.min(...rest), Math.max(...rest)].map((value) => expect.closeTo(value, 1));
    expect(figuresOf('http_req_duration').at(-1)).toMatchObject({ count: rest.length, sum: sum(rest), min, max });
  });

  it('accepts a scenario with a data table', () => {
    const { statistics } = startStatistics(entryPaths().statistics);
    const data = { name: 'people', file: 'people.csv', unique: false, columns: ['user'], rows: [['ann']] };
    const scenario = withoutRows({ ...run.scenario, groups: run.scenario.groups.map((group) => ({ ...group, data })) });
    expect(scenario.groups).not.toHaveLength(0);
    expect(() => statistics.setRun({ ...run, scenario })).not.toThrow();
  });

  it('evaluates the steady state', async () => {
    const { statistics } = startStatistics(entryPaths().statistics);
    const faultSchedule = { faults: [], steady: [thresholdOf('p(95)<5')], steadyWindowMs: 600_000, scoutsExpected: 0 };
    statistics.setRun({ ...run, scenario: { ...run.scenario, faultSchedule } });
    statistics.add(mergeWindows(raw, MERGE_ALL));
    const range = { fromMs: lastStartMs - 5000, untilMs: lastStartMs };
    const { steady } = await new Promise<RecentEvaluations>((resolve) => statistics.evaluateRecent(range, resolve));
    expect(steady).toEqual({ violation: expect.stringContaining('observed 20'), hasNoSamples: false });
  });

  it('writes a report whose HTML page is the same without the windows', async () => {
    const { statistics, runFolder, judged: evaluated, onFault } = startStatistics(entryPaths().statistics);
    statistics.add(mergeWindows(raw, MERGE_ALL));
    statistics.evaluateRun(end);
    expect(await evaluated).toMatchObject({ type: 'evaluated', exit: statistics.report()?.summary.verdict.exit });
    const { summary } = statistics.report()!;
    expect(summary.integrity.windows).toBe(raw.length);
    expect(await statistics.hasWindowsOf(summary)).toBe(true);
    await statistics.close();
    expect(statistics.views().live.health.size).toBe(new Set(raw.map(({ node }) => node)).size);
    expect(onFault).not.toHaveBeenCalled();

    const pathOf = (name: string): string => join(runFolder.path, name);
    const withWindows = await reportHtmlOf(runFolder.path);
    copyFileSync(pathOf(RUN_FILES.servedAnalysis), pathOf(RUN_FILES.fetchedAnalysis));
    writeFileSync(pathOf(RUN_FILES.windows), '');
    expect(withWindows.ok).toBe(true);
    expect(await reportHtmlOf(runFolder.path)).toEqual(withWindows);
    expect(await rebuildReport(runFolder.path)).toMatchObject({ problems: [{ code: 'QUILT_NO_WINDOWS' }] });
  });

  it("writes a witness's own report of a sealed run, unless that contradicts the coordinator's verdict", async () => {
    const coordinator = startStatistics(undefined);
    coordinator.statistics.add(asSingleGroups(raw));
    coordinator.statistics.evaluateRun(end);
    await coordinator.judged;
    const { verdict, load } = coordinator.statistics.report()!.summary;
    const stateAs = (role: 'witness' | 'load'): NodeState => ({
      ...simulated.state,
      config: { ...simulated.state.config, role },
      chain: { ...simulated.state.chain, exit: verdict.exit },
    });
    expect(substituteReportInput(stateAs('load'))).toBeNull();
    const input = substituteReportInput(stateAs('witness'))!;

    const { statistics, runFolder } = startStatistics(undefined);
    statistics.add(asSingleGroups(raw));
    await expect(statistics.evaluateRunAlone({ ...input, sealedExit: 'stoppedByOperator' }, async () => [])).rejects.toThrow('verdict');
    expect(existsSync(join(runFolder.path, RUN_FILES.summary))).toBe(false);
    await statistics.evaluateRunAlone(input, async () => []);
    const { summary } = statistics.report()!;
    expect(summary).toMatchObject({ load, verdict: { exit: verdict.exit } });
    expect(summary.integrity.gaps.filter(({ node }) => simulated.state.facts.done.has(node))).toEqual([]);
  });

  it('reports a node that has used up its budget', async () => {
    // This time limit yields a budget of zero.
    const chain = { ...simulated.state.chain, manifest: { ...manifest, wallMsMax: -3_600_000 } };
    const { statistics, judged: evaluated } = startStatistics(undefined, createFolder(), chain);
    const [self, { node, frame }] = [simulated.state.config.self, raw[0]!];
    const frames = [{ ...frame, proof: new Uint8Array(64) }];
    const bytes = encodeDelivery({ type: 'windows', serial: 1, last: frame.number, isFirstOffer: false, frames });
    statistics.send({ type: 'replica', message: { type: 'view', view: { ...EMPTY_VIEW, coordinator: self, replicas: [self] } } });
    statistics.send({ type: 'replica', message: { type: 'message', from: node, bytes } });
    statistics.evaluateRun(end);
    await evaluated;
    const { events, verdict } = statistics.report()!.summary;
    expect(events).toMatchObject([
      { level: 'error', text: expect.stringContaining(`${nodeName(simulated.state, node)} used up its budget`) },
    ]);
    expect(verdict.reasons.map(({ code }) => code)).toContain('windows-missing');
  });

  it.each(['throw new Error("broken")', 'process.exit(0)'])('reports an internal fault when it ends with %s', async (program) => {
    const runFolder = createFolder();
    const path = join(runFolder.path, 'broken.mjs');
    writeFileSync(path, program);
    const { statistics, judged: evaluated, onFault } = startStatistics(path, runFolder);
    statistics.evaluateRun(end);
    expect(await evaluated).toMatchObject({ type: 'evaluated', exit: 'internalFault' });
    expect(onFault.mock.calls).toMatchObject([[{ message: expect.stringContaining('the statistics thread') }]]);
    expect(await statistics.timeline()).toBeNull();
    expect(existsSync(join(runFolder.path, RUN_FILES.summary))).toBe(false);
  });
});

it('the summary names the enrolled hosts that were absent or never joined', () => {
  const enrolledHosts = { invited: ['db'], absent: ['cache.example:4100'], areRequired: false };
  const aggregate = createAggregate({ isWinner: () => true });
  const ending = { ...request, end: end.reason, endMessage: '', version: '', wallMs: 0, files: [] };
  const facts = summaryFacts({ ...ending, state: simulated.state, run: { ...run, manifest: { ...manifest, enrolledHosts } }, aggregate });
  const reason = summarize(aggregate, facts).verdict.reasons.find(({ code }) => code === 'scouts-lost');
  expect(reason).toMatchObject({ level: 'note', message: expect.stringMatching(/were absent.*cache\.example:4100.*db$/) });
});
