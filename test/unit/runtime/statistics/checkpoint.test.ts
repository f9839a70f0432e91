// A checkpoint is only a cache. The analysis must equal that of the raw windows whether the checkpoint is used alone,
// with later windows, from a store, or rejected.

import { appendFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { createDirStore } from '../../../../node/adapters/dir-store.ts';
import { programVersion } from '../../../../node/app/program-version.ts';
import type { AggregateRunOptions } from '../../../../node/app/report/aggregate-run.ts';
import { openRun } from '../../../../node/app/report/open-run.ts';
import { readFacts } from '../../../../node/app/report/rebuild-report.ts';
import { mergeWindows } from '../../../../node/core/delivery/merge-windows.ts';
import { analyzeRun } from '../../../../node/results/explain/analysis/analyze.ts';
import type { WindowWatcher } from '../../../../node/results/explain/analysis/run-aggregation.ts';
import { addWindowToAggregate, createAggregate } from '../../../../node/results/measure/aggregate.ts';
import { createNodeArtifacts, OWN_WINDOWS } from '../../../../node/runtime/node-artifacts.ts';
import { RUN_FILES, windowRecord } from '../../../../node/runtime/run-folder.ts';
import { Checkpointer, type CheckpointerInit } from '../../../../node/runtime/statistics/checkpointer.ts';
import { meetingRows } from '../../../../node/stats/session-rows.ts';
import { encodeWindow } from '../../../../node/stats/window-codec.ts';
import { createManualRuntimeClock } from '../../../../tools/sim/runtime/manual-runtime-clock.ts';
import { sampleFacts } from '../../../support/results/sample-run.ts';
import { makeWindow } from '../../../support/results/windows.ts';
import { framed, MERGE_ALL } from '../../../support/swarm/swarm-windows.ts';

let root: string;
const pathOf = (name = ''): string => join(root, 'seed', name);
const clock = createManualRuntimeClock();
const log = { info: () => {}, warn: vi.fn(), error: () => {}, flush: () => {}, tail: () => [] };
const sample = sampleFacts({ t0SwarmMs: 1000, endSwarmMs: 41_000, seconds: 40, missing: [], events: [] });
const [anna, bert] = ['a', 'b'].map((node) => ({ ...sample.nodes[1], node, name: node, labels: { region: node }, windowLast: 40 }));

function writeFacts(overrides: object = {}, claimsLost: string[] = []): void {
  writeFileSync(
    pathOf(RUN_FILES.facts),
    JSON.stringify({ factsVersion: 1, facts: { ...sample, nodes: [anna, bert], ...overrides }, claimsLost }),
  );
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'quilt-checkpoint-'));
  mkdirSync(pathOf());
  writeFacts();
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

/** Enough windows for the first timeline points to be packed. */
const all = Array.from({ length: 80 }, (_, index) => {
  const [node, number] = [index % 2 === 0 ? 'a' : 'b', 1 + (index >> 1)];
  const isBad = index % 7 === 0;
  const errors = [{ side: 'target', group: 'viewers', cause: 'reset', count: 3, example: 'x' } as const];
  const spec = { number, startMs: number * 1000, durations: { viewers: [1, 1 + index / 100] }, load: [{ active: 5, claims: ['0.0'] }] };
  const base = makeWindow({ ...spec, gauge: index, ...(isBad ? { errors, tainted: ['busy'] } : {}) });
  const window = { ...base, series: [...base.series, ...meetingRows('viewers', [0, 70], isBad ? [70] : [])] };
  return { node, window, record: windowRecord(node, { number, payload: encodeWindow(window) }) };
});
const append = (windows: typeof all, path = pathOf(RUN_FILES.windows)): void =>
  appendFileSync(path, Buffer.concat(windows.map(({ record }) => record)));

async function coordinate(first: typeof all, init: Partial<CheckpointerInit> = {}) {
  const aggregate = createAggregate((await readFacts(pathOf())).terms.rules);
  const runFolder = { path: pathOf(), flush: () => {} };
  const checkpointer = new Checkpointer({
    clock,
    log,
    runFolder,
    aggregate,
    version: programVersion(),
    windowsPlanned: () => 80,
    windowsMin: 2,
    ...init,
  });
  const add = (windows: typeof all): void => {
    for (const { node, window } of windows)
      if (addWindowToAggregate(aggregate, node, window) === 'absorbed') checkpointer.add(node, window);
    append(windows);
  };
  // The first window arrives before the metric sources are loaded.
  add(first.slice(0, 1));
  await checkpointer.prepare();
  add(first.slice(1));
  return { store: checkpointer, add, aggregate };
}
const finished = async (...args: Parameters<typeof coordinate>): Promise<void> => (await coordinate(...args)).store.finish();

async function read(options: AggregateRunOptions = {}, location = pathOf()) {
  let stderrText = '';
  const stderr = vi.spyOn(process.stderr, 'write').mockImplementation((text) => {
    stderrText += text;
    return true;
  });
  const run = await openRun(location, {}, options).finally(() => stderr.mockRestore());
  if (!run.ok) throw new Error(run.problems[0]?.message);
  return { run: run.value, resumed: run.value.windowsResumed, told: stderrText };
}

async function expectAsRaw(resumed: number, location = pathOf()): Promise<void> {
  const [fromCheckpoint, raw] = [await read({}, location), await read({ raw: true }, location)];
  expect([fromCheckpoint.resumed, fromCheckpoint.told, raw.resumed]).toEqual([resumed, '', 0]);
  expect(analyzeRun(fromCheckpoint.run, fromCheckpoint.run.details)).toEqual(analyzeRun(raw.run, raw.run.details));
  expect(fromCheckpoint.run.watched).toEqual(raw.run.watched);
}

/** Uploads each node's folder to a store, including the node's own windows that `isUploaded` selects. */
async function upload(isUploaded = (_window: (typeof all)[number]): boolean => true): Promise<void> {
  const artifacts = { store: createDirStore({ path: join(root, 'store') }), everyMs: 1000, random: () => 0.5 };
  for (const self of ['seed', 'a', 'b']) {
    const path = join(root, self);
    mkdirSync(path, { recursive: true });
    append(
      all.filter((window) => window.node === self && isUploaded(window)),
      join(path, OWN_WINDOWS),
    );
    const sender = createNodeArtifacts({ artifacts, config: { self }, dataFolder: path, runFolder: { path }, clock, log }, () => {});
    sender?.start('run');
    await sender?.finish();
  }
}

describe('merged windows yield the same analysis as raw windows', () => {
  const merged = mergeWindows(
    all.map(({ node, window }) => framed(node, window)),
    MERGE_ALL,
  ).flat();
  const writeMerged = (windows: typeof merged): void =>
    writeFileSync(pathOf(RUN_FILES.windows), Buffer.concat(windows.map(({ node, frame }) => windowRecord(node, frame))));
  async function analysisOf(location = pathOf()) {
    const { run } = await read({}, location);
    const { summary, ...analysis } = analyzeRun(run, run.details);
    return { ...analysis, summary: { ...summary, files: [], artifacts: null, verdict: summary.verdict.exit }, watched: run.watched };
  }
  async function rawAnalysis() {
    writeFacts({ nodes: [anna, { ...bert, labels: anna?.labels }] });
    append(all);
    return analysisOf();
  }

  it('from a run folder', async () => {
    const raw = await rawAnalysis();
    writeMerged(merged);
    expect(await analysisOf()).toEqual(raw);
  });

  it('from a store, when they end mid-group and a lost node uploaded only its later windows', async () => {
    const raw = await rawAnalysis();
    writeMerged(merged.slice(0, 11));
    await upload(({ node, window }) => node === 'a' || window.number > 3);
    expect(await analysisOf(`dir:${join(root, 'store')}`)).toEqual(raw);
  });
});

describe('the report matches the raw windows', () => {
  it('from the final checkpoint, which replaces earlier ones', async () => {
    const { store: checkpointer, add } = await coordinate(all.slice(0, 30));
    void checkpointer.writeIfDue();
    add(all.slice(30));
    await checkpointer.finish();
    expect(readdirSync(pathOf()).sort()).toEqual([RUN_FILES.checkpoint, RUN_FILES.facts, RUN_FILES.windows]);
    await expectAsRaw(80);
  });

  it('from a mid-run checkpoint followed by late, duplicate and truncated windows, with or without facts', async () => {
    const { store: checkpointer, add } = await coordinate(all.slice(1, 75));
    const writing = checkpointer.writeIfDue();
    add([...all.slice(75), ...all.slice(0, 2)]);
    await writing;
    appendFileSync(pathOf(RUN_FILES.windows), all[0]!.record.subarray(0, 30));
    await expectAsRaw(74);
    rmSync(pathOf(RUN_FILES.facts));
    await expectAsRaw(74);
  });

  it('from a store, with the window that a lost node never delivered', async () => {
    writeFacts({ nodes: [anna, { ...bert, state: 'lost', windowLast: 0 }] });
    await finished(all.slice(0, -1));
    await upload();
    await expectAsRaw(79, `dir:${join(root, 'store')}`);
  });

  it('from the checkpoint of an earlier report, until more windows follow a suspect one', async () => {
    writeFacts({ nodes: [anna] });
    append(all);
    await read({ windowsMin: 2 });
    await expectAsRaw(40);
    append(all.slice(0, 1));
    expect((await read()).told).toContain('evaluated again');
  });
});

describe('a checkpoint is rejected', () => {
  const few = all.slice(0, 4);
  const change = (name: string, transform: (bytes: Buffer) => Uint8Array) => () =>
    writeFileSync(pathOf(name), transform(readFileSync(pathOf(name))));
  it.each([
    ['damaged', change(RUN_FILES.checkpoint, (bytes) => bytes.with(500, bytes[500]! ^ 1))],
    ['damaged', change(RUN_FILES.checkpoint, (bytes) => bytes.subarray(0, 0))],
    ['a different windows.bin', change(RUN_FILES.windows, (bytes) => bytes.subarray(0, -1))],
    ['a different windows.bin', change(RUN_FILES.windows, (bytes) => Buffer.concat([all[9]!.record, bytes]))],
    ['different claims', () => writeFacts({}, ['0.0 b'])],
    ['different locations', () => writeFacts({ nodes: [anna, { ...bert, labels: {} }] })],
    ['different locations', () => writeFacts({ types: [] })],
    ['when the run had none', () => writeFacts({ t0SwarmMs: 9000 })],
  ])('%s (%#)', async (reason, invalidate) => {
    await finished(few);
    invalidate();
    const { told: stderrText, resumed } = await read();
    expect(stderrText).toContain(reason);
    expect(resumed).toBe(0);
  });

  it('if another program version wrote it', async () => {
    await finished(few, { version: '0.0.1' });
    expect((await read()).told).toContain('another version');
  });

  it('if it contains an unknown node', async () => {
    writeFacts({ nodes: [anna] });
    await finished(few);
    expect((await read()).told).toContain('not part of the run');
  });

  it('once, if the reader needs additional watcher state', async () => {
    const watcher: WindowWatcher<number[]> = {
      name: 'numbers',
      watch: (state = []) => ({ state, onWindow: (_node, { number }) => state.push(number) }),
    };
    await finished(few);
    expect((await read({ watchers: [watcher], windowsMin: 2 })).told).toContain('has no numbers');
    const { resumed, run } = await read({ watchers: [watcher] });
    expect([resumed, run.watched.get('numbers')]).toEqual([4, [1, 1, 2, 2]]);
  });
});

describe('a coordinator', () => {
  it('writes no checkpoint for a small run or over windows of an earlier incarnation', async () => {
    await finished(all.slice(0, 4), { windowsPlanned: () => 1 });
    await finished(all.slice(4, 8));
    expect(existsSync(pathOf(RUN_FILES.checkpoint))).toBe(false);
  });

  it.each([
    [1, true],
    [1000, false],
  ])('after a checkpoint that blocked for %i ms, writes another during the run: %s', async (stallMs, isWritten) => {
    const nowMs = vi.fn(() => stallMs).mockReturnValueOnce(0);
    const { store: checkpointer, add } = await coordinate(all.slice(0, 20), { clock: { nowMs } });
    await checkpointer.writeIfDue();
    rmSync(pathOf(RUN_FILES.localCheckpoint));
    add(all.slice(20, 40));
    await checkpointer.writeIfDue();
    expect(existsSync(pathOf(RUN_FILES.localCheckpoint))).toBe(isWritten);
  });

  it('continues when the write fails', async () => {
    mkdirSync(pathOf(RUN_FILES.checkpoint));
    await finished(all.slice(0, 4));
    expect(log.warn).toHaveBeenCalledWith(expect.anything(), 'checkpoint not written');
  });
});
