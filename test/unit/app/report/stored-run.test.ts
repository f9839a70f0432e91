// Tests locating a stored run: in its folder, in the coordinator's folder, or with the nodes that survived a killed run.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { hasRun, isRunInProgress, storedReport, storedReportFolder, storedTimeline } from '../../../../node/app/report/stored-run.ts';
import { CURRENT_REVISION } from '../../../../node/results/schemas/revision.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'quilt-stored-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

const timeline = { timelineVersion: 1, stepMs: 1000, atMs: [0], groups: [], metrics: [] };

function write(subfolder: string, files: Readonly<Record<string, unknown>>): void {
  mkdirSync(join(folder, subfolder), { recursive: true });
  for (const [name, content] of Object.entries(files))
    writeFileSync(join(folder, subfolder, name), typeof content === 'string' ? content : JSON.stringify(content));
}
const report = (scenario: string, run: object = {}, nodes: readonly object[] = []) => ({
  'summary.json': { run: { scenario, revision: CURRENT_REVISION, ...run }, verdict: { reasons: [] }, nodes },
  'summary.txt': 'text',
  'timeline.json': timeline,
});

it("finds a run in its own folder and in its coordinator's", () => {
  expect([storedReport(folder), storedTimeline(folder)]).toMatchObject([null, { ok: false, problems: [{ code: 'QUILT_NO_TIMELINE' }] }]);
  write('report', report('a'));
  expect(storedReport(folder)).toMatchObject({ summary: { run: { scenario: 'a' }, verdict: { reasons: [] } }, text: 'text' });
  write('.', { ...report('b'), 'heat.json': [{ metric: 'm', boundsMs: [1], rows: [[1, 2]] }] });
  expect(storedReport(folder)).toMatchObject({ summary: { run: { scenario: 'b' } } });
  expect(storedTimeline(folder)).toMatchObject({ ok: true, value: { timeline, heat: [{ metric: 'm' }] } });
});

it('uses the report of the node with the most data if the run was killed before reporting', () => {
  write('nodes/one/report', { ...report('little'), 'windows.bin': 'xx' });
  write('nodes/two/report', { ...report('much'), 'windows.bin': 'xxxx' });
  write('nodes/seed', { 'node.log': '' });
  expect(storedReport(folder)).toMatchObject({
    summary: {
      run: { scenario: 'much', madeAloneBy: 'two' },
      verdict: { reasons: [{ level: 'taint', message: expect.stringContaining('only the data of two') }] },
    },
  });
  expect(storedTimeline(folder)).toMatchObject({ ok: true, value: { heat: [] } });
  expect(storedReportFolder(folder)).toBe(join(folder, 'nodes', 'two', 'report'));
});

it("prefers the whole swarm's report to a single node's, wherever they are stored", () => {
  write('nodes/one/report', { ...report('alone', { madeAloneBy: 'one' }), 'windows.bin': 'xxxx' });
  expect(storedReport(folder)).toMatchObject({ summary: { run: { scenario: 'alone', madeAloneBy: 'one' } } });
  write('.', report('cut off', { madeAloneBy: 'seed' }));
  expect(storedReport(folder)).toMatchObject({ summary: { run: { scenario: 'cut off', madeAloneBy: 'seed' } } });
  const coordinator = { name: 'two', isCoordinator: true };
  write('nodes/two/report', { ...report('whole', { end: 'completed' }, [coordinator]), 'windows.bin': 'x' });
  expect(storedReport(folder)?.summary.run).toEqual({ scenario: 'whole', revision: CURRENT_REVISION, end: 'completed' });
  expect(storedReportFolder(folder, 'timeline.json')).toBe(join(folder, 'nodes', 'two', 'report'));
  write('nodes/two/report', report('lost', { end: 'quorum-lost' }, [coordinator]));
  expect(storedReport(folder)?.summary.run, 'a coordinator that lost quorum').toMatchObject({ scenario: 'cut off' });
});

it('distinguishes a run without a report yet from a failed start', () => {
  write('nodes/seed', { 'node.log': 'forming' });
  write('.', { 'windows.bin': '', 'manifest.json': '{}' });
  expect(hasRun(folder)).toBe(false);
  write('nodes/one/report', { 'windows.bin': 'x' });
  expect(hasRun(folder)).toBe(true);
});

it('reports unreadable files', () => {
  write('.', { ...report('b'), 'summary.json': '{"run"', 'timeline.json': '[' });
  expect(storedReport(folder)).toBe(null);
  expect(storedTimeline(folder, 'that run')).toMatchObject({ ok: false, problems: [{ message: expect.stringContaining('that run') }] });
});

it('does not treat a run as active when its killed node left a socket behind', () => {
  write('nodes/seed', { 'control.sock': '', pid: `${process.pid}\n` });
  expect(isRunInProgress(folder)).toBe(true);
  // No process can have this PID, because the maximum is 2^22.
  write('nodes/seed', { pid: `${2 ** 22 + 1}\n` });
  expect(isRunInProgress(folder)).toBe(false);
});
