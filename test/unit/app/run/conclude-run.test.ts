// Tests that every output of a run has the verdict with which its command exits, that a missed budget leaves the run a
// valid measurement, and that an output which fails is named without changing the verdict.

import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { baselineText, readRun } from '../../../../node/app/history/compared-run.ts';
import type { GateFlags } from '../../../../node/app/history/gate-flags.ts';
import { runGateOf } from '../../../../node/app/history/run-gate.ts';
import { readHistory } from '../../../../node/app/history/run-history.ts';
import type { RunFlags } from '../../../../node/app/options/run-flags.ts';
import { reportFromStore } from '../../../../node/app/report/stored-report.ts';
import { storedResultOr } from '../../../../node/app/report/stored-result.ts';
import { concludeRun, type EndedRun } from '../../../../node/app/run/conclude-run.ts';
import { summaryText } from '../../../../node/app/run-report.ts';
import { EXIT, type Problem } from '../../../../node/base/errors.ts';
import { createRunList } from '../../../../node/console/server/run-list.ts';
import { outcomeOf } from '../../../../node/results/present/view/outcome.ts';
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

async function conclude(summary: Summary, given: GateFlags & Partial<RunFlags>, run: Partial<EndedRun> = {}): Promise<number> {
  writeSummaryTo(folder, summary, summaryText(summary));
  const out = [`junit=${join(folder, 'run.xml')}`, `md=${join(folder, 'run.md')}`];
  const flags = { baseline: 'main', baselines: root, color: false, variable: {}, out, ...given } as RunFlags & GateFlags;
  const gate = await runGateOf('shop.yaml', flags);
  if (!gate.ok) expect.fail(gate.problems[0]?.message);
  return EXIT[await concludeRun({ folder, exit: summary.verdict.exit, summary, message: '', flags, gate: gate.value, ...run })];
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
  const exitText = exitCode === 0 ? '' : `.* exit ${exitCode}$`;
  expect(printed).toMatch(new RegExp(`^ +${outcome.toUpperCase()} +compared with baseline main${exitText}`, 'm'));
  expect(read('summary.txt')).toMatch(headline);
  expect(read('run.md')).toMatch(
    new RegExp(`^### ${outcome.toUpperCase()}: shop\n\n\\*\\*compared with baseline main: .*exit code ${exitCode},`, 's'),
  );
  expect(read('run.xml')).toContain(`tests="2" failures="${exitCode === 0 ? 0 : 1}"`);
  expect(read('run.xml')).toContain(`name="${BUDGET_NAME}" time="20"${testCaseEnd}`);
  expect(
    createRunList(root)
      .runs()
      .map((row) => [outcomeOf(row), row.exitCode]),
  ).toEqual([[outcome, exitCode]]);
  expect(storedResultOr(summary, folder)).toEqual(stored());
});

it('prints the stored summary for --json', async () => {
  await conclude(slow, { ...BUDGET, json: true });
  expect(JSON.parse(printed)).toEqual(stored());
});

it('gives comparisons, baselines and trends the run as it was before the gate', async () => {
  await conclude(slow, BUDGET);
  expect(await readRun(folder, {})).toEqual({ ok: true, value: { label: folder, summary: slow, profile: null, servers: [] } });
  expect(await readHistory(folder, {})).toEqual({ ok: true, value: [{ where: folder, servers: [], summary: slow }] });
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

it('shows a run that the operator stopped as stopped in every output', async () => {
  const verdict = { verdict: 'fail', exit: 'stoppedByOperator', exitCode: 105, reasons: [] } as const;
  await conclude({ ...same, verdict }, { baseline: undefined });
  expect(printed).toMatch(/^ +STOPPED .*exit 105/m);
  expect(read('run.md')).toMatch(/^### STOPPED: shop/);
});

/** The teardown ends only once the command waits for it. */
function slowTeardown(problems: readonly Problem[]) {
  const seen = { printedBefore: '', problems: [] as readonly Problem[] };
  const end = async (): Promise<void> => {
    await new Promise(setImmediate);
    Object.assign(seen, { printedBefore: printed, problems });
  };
  // biome-ignore lint/suspicious/noThenProperty: unlike a promise, a thenable notices when it is awaited.
  const nodesGone = { then: (onEnded) => end().then(onEnded) } as Promise<void>;
  return { seen, run: { nodesGone, teardownProblems: () => seen.problems } };
}
const INSTANCES_LEFT = [{ code: 'QUILT_FLEET_LEFT', message: '2 instances may remain', hint: 'run quilt-swarm reap' }] as const;
/** Leaves out the headline of the budgets, whose exit code is at the right edge. */
const headlines = (text: string): string[] => text.match(/(?<=^ {2})(PASS|FAIL)(?= {2}(?!.* {2}exit))/gm) ?? [];

it.each([
  ['without a budget', { baseline: undefined }],
  ['with a missed budget', BUDGET],
])('has exit 101 in every output if instances may remain after a run %s', async (_name, flags) => {
  expect(await conclude(slow, flags, slowTeardown(INSTANCES_LEFT).run)).toBe(101);
  const reason = { code: 'teardown-failed', level: 'fail', message: '2 instances may remain (run quilt-swarm reap)' };
  expect([stored().verdict.exitCode, stored().verdict.reasons[0], stored().command?.runVerdict]).toEqual([101, reason, slow.verdict]);
  expect(headlines(printed)).toEqual(['FAIL']);
  expect(read('run.md')).toMatch(/^### FAIL: shop\n\n\*\*2 instances may remain.*exit code 101,/s);
  expect(read('run.xml')).toContain('<failure message="fail: 2 instances may remain');
});

it.each([
  [[], 0, ['PASS']],
  [INSTANCES_LEFT, 101, ['PASS', 'FAIL']],
])('prints a text summary before the teardown, and corrects it after the problems %j', async (problems, exitCode, expected) => {
  const { seen, run } = slowTeardown(problems);
  expect(await conclude(same, { baseline: undefined, out: [] }, run)).toBe(exitCode);
  expect([headlines(seen.printedBefore), headlines(printed), stored().verdict.exitCode]).toEqual([['PASS'], expected, exitCode]);
});

it('prints one object for --json, after the teardown', async () => {
  await conclude(same, { baseline: undefined, out: [], json: true }, slowTeardown(INSTANCES_LEFT).run);
  expect(JSON.parse(printed)).toMatchObject({ verdict: { exitCode: 101 } });
});

it('gives the verdict of the command to the artifact store, and the run without it to comparisons', { timeout: 30_000 }, async () => {
  cpSync(new URL('../../../golden/released/e9befba5/evidence', import.meta.url), join(root, 'store'), { recursive: true });
  const flags = { artifacts: `dir:${join(root, 'store')}`, artifactsEvery: 0 };
  const reported = async (): Promise<Summary> => {
    const report = await reportFromStore(flags, undefined);
    return report.ok ? report.value.summary : expect.fail(report.problems[0]?.message);
  };
  const before = await reported();
  expect(await conclude(before, { baseline: undefined, ...flags }, slowTeardown(INSTANCES_LEFT).run)).toBe(101);
  const after = await reported();
  expect([before.verdict.exitCode, after.verdict, after.artifacts]).toEqual([0, stored().verdict, before.artifacts]);
  expect(await readRun(flags.artifacts, {})).toMatchObject({ value: { summary: { verdict: before.verdict } } });
});

it('names an artifact store that did not get the verdict', async () => {
  const artifacts = `dir:${join(root, 'main.json', 'store')}`;
  expect(await conclude(slow, { ...BUDGET, artifacts })).toBe(99);
  const note = { code: 'output-failed', message: expect.stringContaining(`${artifacts} lacks the result of this command`) };
  expect(stored().verdict.reasons.at(-1)).toMatchObject(note);
});
