// Tests that every output of a run has the verdict with which its command exits, that a missed budget leaves the run a
// valid measurement, and that an output which fails is named without changing the verdict.

import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { baselineText, readRun } from '../../../../node/app/history/compared-run.ts';
import type { GateFlags } from '../../../../node/app/history/gate-flags.ts';
import { runGateOf } from '../../../../node/app/history/run-gate.ts';
import { readHistory } from '../../../../node/app/history/run-history.ts';
import type { RunFlags } from '../../../../node/app/options/run-flags.ts';
import { withStoredVerdict } from '../../../../node/app/report/stored-verdict.ts';
import { concludeRun } from '../../../../node/app/run/conclude-run.ts';
import { summaryText } from '../../../../node/app/run-report.ts';
import { EXIT } from '../../../../node/base/errors.ts';
import { createRunList } from '../../../../node/console/server/run-list.ts';
import { outcomeOf } from '../../../../node/results/render/view/outcome.ts';
import { summarySchema } from '../../../../node/results/schemas/summary.ts';
import type { Summary } from '../../../../node/results/schemas/summary-types.ts';
import { loadEndpointTypes } from '../../../../node/runtime/registry/endpoint-registry.ts';
import { writeSummaryTo } from '../../../../node/runtime/run-folder.ts';
import { syntheticRun } from '../../../../tools/bench/results/regression-power/synthetic-run.ts';

// The gate needs them, and loading them can take longer than a test may.
await loadEndpointTypes();

const runOf = (seed: number, slowdown: number) => syntheticRun({ seed, seconds: 20, wander: 0, slowerAt: () => slowdown });
const baseline = runOf(1, 1);
const [same, borderline, slow] = [runOf(2, 1).summary, runOf(2, 1.5).summary, runOf(2, 3).summary];
const BUDGET = { budget: ['http_req_duration{name:buy}: p(50)<+50%'] };
const BUDGET_NAME = 'http_req_duration{name:buy} p(50)&lt;+50%';

let root: string;
let folder: string;
let printed: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'quilt-conclude-'));
  folder = join(root, 'runs', 'shop');
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(root, 'main.json'), baselineText(baseline));
  printed = '';
  vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => {
    printed += text;
    return true;
  });
});
afterEach(() => {
  vi.restoreAllMocks();
  process.exitCode = undefined;
  rmSync(root, { recursive: true });
});

const read = (name: string): string => readFileSync(join(folder, name), 'utf8');
const stored = (): Summary => summarySchema.parse(JSON.parse(read('summary.json')));

async function conclude(summary: Summary, given: GateFlags & Partial<RunFlags>): Promise<number> {
  writeSummaryTo(folder, summary, summaryText(summary));
  const out = [`junit=${join(folder, 'run.xml')}`, `md=${join(folder, 'run.md')}`];
  const flags = { baseline: 'main', baselines: root, color: false, variable: {}, out, ...given } as RunFlags & GateFlags;
  const gate = await runGateOf('shop.yaml', flags);
  if (!gate.ok) expect.fail(gate.problems[0]?.message);
  return EXIT[await concludeRun({ folder, exit: summary.verdict.exit, summary, message: '', flags, gate: gate.value })];
}

it.each([
  ['is met', same, {}, 'pass', 0, 'budget-met', '/>'],
  ['is exceeded', slow, {}, 'fail', 99, 'budget-failed', '>\n      <failure'],
  ['is undecided', borderline, {}, 'inconclusive', 0, 'budget-inconclusive', '>\n      <skipped'],
  ['must be decided', borderline, { failInconclusive: true }, 'inconclusive', 117, 'budget-inconclusive', '>\n      <failure'],
])('has one verdict in every output if the budget %s', async (_name, summary, flags, outcome, exitCode, code, testCaseEnd) => {
  expect(await conclude(summary, { ...BUDGET, ...flags })).toBe(exitCode);
  const { verdict } = stored();
  expect([outcomeOf(verdict), verdict.exitCode, verdict.reasons[0]?.code]).toEqual([outcome, exitCode, code]);
  const headline = new RegExp(`^ +${outcome.toUpperCase()} +shop .* exit ${exitCode} *$`, 'm');
  expect(printed).toMatch(headline);
  expect(read('summary.txt')).toMatch(headline);
  expect(read('run.md')).toMatch(
    new RegExp(`^### ${outcome.toUpperCase()}: shop\n\ncompared with baseline main: .*\n\n.*exit code ${exitCode},`),
  );
  expect(read('run.xml')).toContain(`tests="2" failures="${exitCode === 0 ? 0 : 1}"`);
  expect(read('run.xml')).toContain(`name="${BUDGET_NAME}" time="20"${testCaseEnd}`);
  expect(
    createRunList(root)
      .runs()
      .map((row) => [outcomeOf(row), row.exitCode]),
  ).toEqual([[outcome, exitCode]]);
  expect(withStoredVerdict(summary, folder)).toEqual(stored());
});

it('prints the stored summary for --json', async () => {
  await conclude(slow, { ...BUDGET, json: true });
  expect(JSON.parse(printed)).toEqual(stored());
});

it('gives comparisons, baselines and trends the run as it was before the gate', async () => {
  await conclude(slow, BUDGET);
  expect(await readRun(folder, {})).toEqual({ ok: true, value: { label: folder, summary: slow, profile: null } });
  expect(await readHistory(folder, {})).toEqual({ ok: true, value: [{ where: folder, summary: slow }] });
});

it('keeps the verdict of a run that did not pass, and notes what the gate found', async () => {
  const reasons = [{ code: 'stopped', level: 'fail', message: 'the run was stopped early' }] as const;
  const verdict = { verdict: 'fail', exit: 'stoppedByOperator', exitCode: 105, reasons } as const;
  expect(await conclude({ ...slow, verdict }, BUDGET)).toBe(105);
  expect(stored().verdict).toMatchObject({ ...verdict, reasons: [...reasons, { code: 'budget-not-evaluated', level: 'note' }] });
});

it('fails a run that has nothing in common with the baseline', async () => {
  const rows = same.requests!.rows.map((row) => ({ ...row, name: `new ${row.name}` }));
  expect(await conclude({ ...same, requests: { ...same.requests!, rows } }, { maxWorse: 0.1 })).toBe(104);
  expect(stored().verdict).toMatchObject({ verdict: 'fail', exitCode: 104 });
  expect(read('run.xml')).toContain('<failure message="fail: the run cannot be compared with baseline main: these runs have no request');
});

it.each([
  ['pass', ['nodes gone', 'gate', 'summary']],
  ['stoppedByOperator', ['summary', 'nodes gone', 'gate']],
] as const)('applies the gate to a run that ended with %s only after its nodes are gone', async (exit, expected) => {
  const events: string[] = [];
  const noteEvent = (event: string): void => {
    if (printed !== '' && !events.includes('summary')) events.push('summary');
    events.push(event);
  };
  const nodesGone = new Promise(setImmediate).then(() => noteEvent('nodes gone'));
  const gate = async () => {
    noteEvent('gate');
    return { exit: 'pass', amend: (summary: Summary) => summary, print: () => {} } as const;
  };
  await concludeRun({ folder, exit, summary: same, message: '', flags: { color: false, out: [] } as never, gate, nodesGone });
  noteEvent('end');
  expect(events).toEqual([...expected, 'end']);
});

it('leaves the summary unchanged without a budget', async () => {
  expect(await conclude(slow, {})).toBe(0);
  expect(stored()).toEqual(slow);
});

it('names an output that failed, and still passes', async () => {
  const path = join(root, 'removed', 'run.xml');
  expect(await conclude(same, { baseline: undefined, out: [`junit=${path}`] })).toBe(0);
  const note = { code: 'output-failed', level: 'note', message: expect.stringContaining(`--out junit=${path} cannot be written: ENOENT`) };
  expect(stored().verdict).toEqual({ ...same.verdict, reasons: [...same.verdict.reasons, note] });
  expect(printed).toContain('cannot be written');
  expect(existsSync(path)).toBe(false);
});
