// Tests that only a complete report of the same run lets the collector skip the other disks, which are deleted next (P6).

import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { ReportSource } from '../../../../bootstrap/fleet-record.ts';
import { createDiskCollector } from '../../../../node/app/launch/report-collector.ts';
import { ok } from '../../../../node/base/errors.ts';

type Files = Record<string, object | undefined>;
const COMPLETE: Files = { 'summary.json': { run: { runId: 'r1' } }, 'facts.json': {}, 'windows.bin': {} };

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-collector-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

const sourceOf = (name: string, files: Files): ReportSource => ({
  name,
  async fetch(to) {
    for (const [file, content] of Object.entries(files)) if (content !== undefined) writeFileSync(join(to, file), JSON.stringify(content));
    return ok(null);
  },
  remove: async () => ok(null),
});

it.each<[string, Files, string[]]>([
  ['is complete', {}, ['first']],
  ['lacks its facts', { 'facts.json': undefined }, ['crashed', 'first']],
  ['lacks its windows', { 'windows.bin': undefined }, ['crashed', 'first']],
  ['has only the analysis of its windows', { 'analysis.fetched': {} }, ['crashed', 'first']],
  ['belongs to another run', { 'summary.json': { run: { runId: 'r2' } } }, ['crashed', 'first']],
])('chooses the disks to save if the first report %s', async (_, files, saved) => {
  const runFolder = temporaryFolder();
  const sources = [sourceOf('first', { ...COMPLETE, ...files }), sourceOf('crashed', { 'windows.bin': {} }), sourceOf('empty', {})];
  await createDiskCollector({ runId: 'r1', runFolder }).fromDisks(sources);
  expect([readdirSync(runFolder), readdirSync(join(runFolder, 'nodes'))]).toEqual([['nodes'], saved]);
});

it('names a report that it fetched but could not store', async () => {
  const collector = createDiskCollector({ runId: 'r1', runFolder: null });
  const sources = [sourceOf('first', COMPLETE)];
  expect([...(await collector.fromDisks(sources)).keys()]).toEqual(sources);
  expect(await collector.fetchSwarmReport(sources)).toBe(false);
});
