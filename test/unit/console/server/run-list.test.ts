// Tests the run list with folders as runs leave them. A run whose processes were all killed gets the outcome of its
// rebuilt report, and every run has a start time.

import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createRunList } from '../../../../node/console/server/run-list.ts';
import { socketPathOf } from '../../../../node/runtime/control.ts';
import { openRunFolder, RUN_FILES } from '../../../../node/runtime/run-folder.ts';
import { encodeWindow } from '../../../../node/stats/window-codec.ts';
import { makeWindow } from '../../../support/results/windows.ts';

const ID = '2026-11-28T10-00-00-mine';
/** No process can have this PID, because PIDs end at 2^22. */
const UNUSED_PID = 2 ** 22 + 1;

let root: string;
let list: ReturnType<typeof createRunList>;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'quilt-list-'));
  list = createRunList(root);
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

function writeRunFolder(pid: number): void {
  const folder = join(root, 'runs', ID);
  const run = openRunFolder(folder);
  const windows = [1, 2, 3].map((number) => makeWindow({ number, durations: { viewers: [5, 7] }, load: [{ active: 2, started: 1 }] }));
  run.appendWindows(
    'node-1',
    windows.map((window) => ({ number: window.number, payload: encodeWindow(window) })),
  );
  run.close();
  writeFileSync(join(folder, 'entries.jsonl'), '{"kind":"phase","body":{"phase":"running","atSwarmMs":2000}}\n{"kind":"pha');
  const node = join(folder, 'nodes', 'one');
  mkdirSync(node, { recursive: true });
  writeFileSync(join(node, 'pid'), `${pid}\n`);
}

it('lists a run whose processes were all killed with the outcome of its report and a timeline relative to T0', async () => {
  writeRunFolder(UNUSED_PID);
  const [row] = list.runs();
  expect(row).toMatchObject({ verdict: 'fail', exitCode: 112, startedWallMs: Date.UTC(2026, 10, 28, 10) });
  const summary = await list.summary(ID);
  expect(summary).toMatchObject({ ok: true, value: { load: { total: { started: 3 } }, verdict: { exitCode: 112 } } });
  expect(summary.ok && summary.value.verdict.reasons[0]?.message, 'the same reason').toBe(row?.reason);
  expect(await list.timeline(ID)).toMatchObject({ ok: true, value: { timeline: { atMs: [-1000, 0, 1000] } } });
});

it('lists the load and the latency of a released run, its baseline and the result of a capacity search', () => {
  const released = new URL('../../../golden/released/e9befba5/run', import.meta.url);
  const folder = join(root, 'runs', ID);
  cpSync(released, folder, { recursive: true });
  mkdirSync(join(root, 'baselines'));
  cpSync(join(folder, RUN_FILES.summary), join(root, 'baselines', 'main.json'));
  writeFileSync(join(root, 'baselines', 'damaged.json'), '{');
  writeFileSync(join(folder, 'size.json'), JSON.stringify({ sizingVersion: 1, unit: 'endpoints', carries: { load: 90 } }));
  expect(list.runs()).toMatchObject([
    { usersPeak: expect.any(Number), p95Ms: expect.any(Number), baselines: ['main'], capacity: { unit: 'endpoints', load: 90 } },
  ]);
  expect(list.capacityPage(ID), 'the file lacks its steps').toMatchObject({ ok: false, problems: [{ code: 'QUILT_NO_SUMMARY' }] });
});

it('reports an unknown verdict while one node is still running', async () => {
  writeRunFolder(process.pid);
  expect(list.runs()).toMatchObject([{ verdict: 'unknown', exitCode: null }]);
  expect(await list.summary(ID)).toMatchObject({ ok: false });
});

it('waits for the charts of a run that has just written its summary', async () => {
  writeRunFolder(UNUSED_PID);
  const [summary, charts] = [await list.summary(ID), await list.timeline(ID)];
  if (!summary.ok || !charts.ok) expect.fail('The report was not rebuilt.');
  const folder = join(root, 'runs', 'ending');
  const run = openRunFolder(folder);
  const seed = join(folder, RUN_FILES.nodes, 'seed');
  mkdirSync(seed, { recursive: true });
  writeFileSync(join(seed, 'pid'), `${process.pid}\n`);
  writeFileSync(socketPathOf(seed), '');
  run.writeSummary(summary.value, '');
  const pending = list.timeline('ending');
  run.writeJson('timeline', charts.value.timeline);
  run.writeJson('heat', charts.value.heat);
  run.close();
  expect(await pending).toMatchObject({ ok: true, value: { timeline: { atMs: [-1000, 0, 1000] } } });
});
