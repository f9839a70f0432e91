// Tests the `trend` command on folders of summaries: which build it identifies, which runs it excludes, and when it fails.

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { runCommand } from '../../../../node/app/finish.ts';
import { command as trendCommand } from '../../../../node/cli/commands/trend.ts';
import type { Trend } from '../../../../node/results/explain/trend/types.ts';
import { twoTailedPValue } from '../../../../node/results/judge/compare/student.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { sampleAggregate, sampleFacts } from '../../../support/results/sample-run.ts';

const SAMPLE = summarize(sampleAggregate(), sampleFacts());
const STABLE = [100, 102, 99, 101, 98, 100, 101, 99];
const SLOW = [130, 132, 128];
const DRIFTING = [...STABLE, ...STABLE, ...STABLE].map((p95, build) => p95 + build);

function writeHistory(p95s: readonly number[], changes: Record<number, (summary: Summary) => unknown> = {}): string {
  const folder = mkdtempSync(join(tmpdir(), 'quilt-trend-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [build, p95] of p95s.entries()) {
    const row = { name: 'GET /<cart>', type: 'http', group: null, count: 900, ratePerS: 9, failed: 0, p50: 40, p95, p99: 500, max: 900 };
    const summary: Summary = {
      ...SAMPLE,
      run: { ...SAMPLE.run, scenario: 'shop', runId: `r${build}`, startedWallMs: build, tags: { build: `${build}`, branch: 'main' } },
      verdict: { ...SAMPLE.verdict, reasons: [] },
      requests: { rows: [row], leftOut: 0 },
    };
    mkdirSync(join(folder, `${build}`));
    writeFileSync(join(folder, `${build}`, 'summary.json'), JSON.stringify(changes[build]?.(summary) ?? summary));
  }
  return folder;
}

async function trend(...argv: string[]) {
  const output: string[] = [];
  // Use spies instead of a module mock. Test files in this project share a module cache, so a mock would depend on load
  // order.
  const spies = [process.stdout, process.stderr].map((stream) =>
    vi.spyOn(stream, 'write').mockImplementation((text) => output.push(String(text)) > 0),
  );
  const code = await runCommand(trendCommand(), argv).finally(() => {
    for (const spy of spies) spy.mockRestore();
  });
  process.exitCode = undefined;
  return { code, text: output.join('').trimEnd() };
}

it.each([
  [12.706, 1],
  [4.303, 2],
  [2.571, 5],
  [2.042, 30],
])('t = %f with %i degrees of freedom matches the tabulated p = 0.05', (t, degreesOfFreedom) => {
  expect(twoTailedPValue(t, degreesOfFreedom)).toBeCloseTo(0.05, 3);
});

it.each([
  [[...STABLE, ...SLOW], 99, 'shop, 11 runs: worse since build=8: GET /<cart> p95 +30'],
  [[...STABLE, ...SLOW, 130], 0, 'worse since build=8'],
  [[...STABLE, 130], 99, 'one run so far'],
  [[...STABLE, 300, 100], 0, 'no step found'],
  [[...STABLE, 750, 225], 99, 'worse since build=8'],
  [[...STABLE, 30, 225], 99, 'worse since build=9'],
  [[...STABLE, 130, 131, 100], 0, 'no regression remains'],
  [[...SLOW, ...STABLE], 0, 'no regression remains'],
  [[...STABLE, 140, ...STABLE, 150, 100, 101, 145], 0, 'no step found'],
  [[100, 130, 100, 101, 1000], 99, 'worse since build=4'],
  [DRIFTING, 99, '24 runs: gradually worse from about build=0 to build=23: GET /<cart> p95 +2'],
  [DRIFTING.toReversed(), 0, 'no step found'],
  [[...DRIFTING, 200], 99, 'one run so far); gradually worse'],
  [[...DRIFTING, 100], 0, 'no regression remains'],
  [[...DRIFTING, ...[...STABLE, ...STABLE].map((p95) => p95 + 23)], 0, 'gradually worse'],
  [[...STABLE, ...STABLE, ...[...STABLE, ...STABLE].map((p95) => p95 + 20)], 0, 'runs: worse since build=16'],
  [[100, 100, 900], 0, 'comparable runs are needed'],
])('%j exits %i: %s', async (p95s, code, message) => {
  expect(await trend(writeHistory(p95s), '--line', '--fail-within', '3')).toEqual({ code, text: expect.stringContaining(message) });
});

it('says that few runs show only large steps', async () => {
  const folders = [STABLE, [...STABLE, ...STABLE]].map((p95s) => writeHistory(p95s));
  expect((await trend(folders[0]!, '--line')).text).toContain('no step found, but so few runs show only large steps');
  expect((await trend(folders[1]!, '--line')).text).toMatch(/no step found$/);
});

const streamRow = (stream: string, ratio: number) => {
  const outcomes = { delivered: 20, waiting: 0, stopped: 0, never: 0 };
  return { group: 'phones', stream, expectedMs: 1e6, deliveredMs: 1e6 * ratio, ...outcomes };
};

it.each<[string, number, Partial<Record<keyof Summary, unknown>>]>([
  ['audio-in of phones delivered -20', 99, { delivery: [streamRow('audio-in', 0.8), streamRow('video-in', 1)] }],
  ['audio-in of phones missing', 99, { delivery: [streamRow('video-in', 1)] }],
  ['GET /<cart> missing', 99, { requests: { rows: [], leftOut: 0 } }],
  ['no step found', 0, { delivery: undefined }],
])('reports "%s" for what the newest run did not deliver', async (message, code, newest) => {
  const delivery = [streamRow('audio-in', 1), streamRow('video-in', 1)];
  // The first run is from a release without the delivery account.
  const changes = STABLE.map((_, build) => (summary: Summary) => ({
    ...summary,
    ...(build > 0 && { delivery }),
    ...(build === 7 && newest),
  }));
  const folder = writeHistory(STABLE, { ...changes });
  expect(await trend(folder, '--line', '--fail-within', '1')).toEqual({ code, text: expect.stringContaining(message) });
});

it('fails only on request, and escapes names in its page', async () => {
  const folder = writeHistory([...STABLE, ...SLOW]);
  const page = join(folder, 'trend.html');
  expect(await trend(folder, '--out', `html=${page}`)).toEqual({ code: 0, text: expect.stringContaining('build=8, after build=7') });
  expect(readFileSync(page, 'utf8')).toMatch(/GET \/&[#\w]+;cart/);
  expect(readFileSync(page, 'utf8')).not.toMatch(/<cart>|NaN/);
});

it('excludes and lists runs that cannot be compared', async () => {
  const folder = writeHistory([900, ...STABLE, 900, 900, 900], {
    0: (summary) => ({ ...summary, load: { ...summary.load, groups: [] } }),
    9: (summary) => ({ ...summary, categories: [{}] }),
    10: (summary) => ({ ...summary, run: { ...summary.run, end: 'stopped' } }),
    11: (summary) => ({ ...summary, verdict: { reasons: [{ level: 'taint', message: 'overloaded' }] } }),
  });
  const found: Trend = JSON.parse((await trend(folder, '--json')).text);
  expect(found).toMatchObject({ steps: [], isNewestLeftOut: true });
  expect(found.leftOut.map(({ why }) => why).join()).toMatch(/^no readable.*,planned differently.*,ended early.*,tainted: overloaded$/);
  expect((await trend(folder, '--with-tainted')).text).toContain('worse since build=11');
});

it.each([
  [1, 0, 'no step found'],
  [8, 99, '+25 points (+10.2 points to +39.8 points)'],
  [32, 99, 'to +100 points)'],
])('%i failures out of 32, after runs with none, exits %i', async (failed, code, message) => {
  const folder = writeHistory(STABLE, {
    7: (summary) => ({ ...summary, requests: { rows: [{ ...summary.requests?.rows[0], count: 32, failed }] } }),
  });
  expect(await trend(folder, '--fail-within', '3')).toEqual({ code, text: expect.stringContaining(message) });
});

it('excludes a capacity search from the series', async () => {
  const folder = writeHistory(STABLE, { 7: (summary) => ({ ...summary, run: { ...summary.run, end: 'stopped' } }) });
  writeFileSync(join(folder, '7', 'size.json'), '{}');
  expect(await trend(folder, '--fail-within', '1')).toEqual({ code: 0, text: expect.stringContaining('a capacity search') });
});

it('requires --scenario when there are several', async () => {
  const folder = writeHistory(STABLE, { 7: (summary) => ({ ...summary, run: { ...summary.run, scenario: 'chat' } }) });
  expect(await trend(folder)).toEqual({ code: 104, text: expect.stringContaining('--scenario: shop, chat') });
  expect((await trend(folder, '--scenario', 'shop', '--tag', 'branch=main')).text).toMatch(/^shop, 7 runs: no step found, /);
});

it.each([
  ['thresholdFailed', 99],
  ['stoppedByOperator', 116],
])('does not pass when the newest run ended early as %s', async (exit, code) => {
  const folder = writeHistory([...STABLE, 900], {
    8: (summary) => ({ ...summary, run: { ...summary.run, end: 'stopped' }, verdict: { ...summary.verdict, exit } }),
  });
  expect(await trend(folder, '--fail-within', '1')).toEqual({ code, text: expect.stringContaining('including the newest') });
});

it('attributes a drift to no single build, in JSON and on the page', async () => {
  const folder = writeHistory(DRIFTING);
  const page = join(folder, 'trend.html');
  const { steps, drifts }: Trend = JSON.parse((await trend(folder, '--json', '--out', `html=${page}`)).text);
  expect({ steps, drifts }).toMatchObject({ steps: [], drifts: [{ fromRun: 0, toRun: 23, isWorse: true, state: 'stands' }] });
  expect(drifts[0]!.interval.map((end) => Math.sign(end - 23))).toEqual([-1, 1]);
  expect(readFileSync(page, 'utf8')).toContain('>Drift<');
});

it.each([
  ['manifest.json', { scenarioName: 'shop', submittedWallMs: 9 }, 116],
  ['manifest.json', { scenarioName: 'shop', submittedWallMs: 3 }, 0],
  ['manifest.json', { scenarioName: 'chat', submittedWallMs: 9 }, 0],
  ['started.json', {}, 116],
  ['summary.json', {}, 116],
])('a run that left only %s with %j makes the gate exit %i', async (file, content, code) => {
  const folder = writeHistory(STABLE);
  const killed = join(folder, '2026-03-01T14-05-09-shop');
  mkdirSync(killed);
  writeFileSync(join(killed, file), JSON.stringify(content));
  expect(await trend(folder, '--fail-within', '1')).toEqual({ code, text: expect.stringContaining('1 excluded') });
});
