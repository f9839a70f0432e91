// Tests baselines through the real command line: saving to a folder and to a store, rejection, comparison, and use as a
// run's gate.

import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { baselineText } from '../../../node/app/history/compared-run.ts';
import { syntheticRun } from '../../../tools/bench/results/regression-power/synthetic-run.ts';
import { exitCodeOverBudget, readSummaryText } from '../../support/results/verdicts.ts';
import { runInProcess } from '../../support/run-command.ts';
import { builtProgram } from '../../support/shared-build.ts';

const program = await builtProgram();
const SLOW = { timeout: 180_000 };
const cwd = mkdtempSync(join(tmpdir(), 'quilt-baselines-'));
afterAll(() => rmSync(cwd, { recursive: true }));

const runProgram = (commandLine: string): Promise<{ code: unknown; text: string }> =>
  new Promise((resolve) => {
    execFile(process.execPath, [program, ...commandLine.split(' ')], { cwd }, (error, out, err) =>
      resolve({ code: error?.code ?? 0, text: out + err }),
    );
  });

async function quilt(commandLine: string): Promise<{ code: number; text: string }> {
  const { status, stdout, stderr } = await runInProcess(commandLine.split(' '), { cwd });
  return { code: status, text: stdout + stderr };
}

const outcome = (code: number, text: string) => ({ code, text: expect.stringContaining(text) });

const good = syntheticRun({ seed: 1, seconds: 60 });
const withRun = (run: object): string => JSON.stringify({ ...good.summary, run: { ...good.summary.run, ...run } });
writeFileSync(join(cwd, 'good.json'), baselineText(good));
writeFileSync(join(cwd, 'slow.json'), baselineText(syntheticRun({ seed: 2, seconds: 60, slowerAt: () => 1.5 })));
writeFileSync(join(cwd, 'short.json'), withRun({ end: 'stopped' }));
writeFileSync(join(cwd, 'other.json'), withRun({ scenario: 'other' }));

it.each(['kept', 'dir:store'])('saves, lists, compares with and removes one in %s', SLOW, async (location) => {
  const quiltAtLocation = (commandLine: string) => quilt(`${commandLine} --baselines ${location}`);
  expect(await quiltAtLocation('baseline save main good.json')).toEqual(outcome(0, 'saved main'));
  expect(await quiltAtLocation('baseline list')).toEqual(outcome(0, 'main  shop, run 1'));
  const { code, text } = await quiltAtLocation('compare --baseline main good.json slow.json --max-worse 10% --json --out junit=j.xml');
  const { budget, more } = JSON.parse(text);
  expect([code, budget.exitCode, more[0].budget.exitCode]).toEqual([99, 0, 99]);
  expect(more[0].comparison.differences[0]).toMatchObject({ name: 'buy', verdict: 'worse', method: 'windows' });
  expect(readFileSync(join(cwd, 'j.xml'), 'utf8')).toContain('slow.json: buy p(95)');
  expect(await quiltAtLocation('baseline remove main')).toEqual(outcome(0, 'removed'));
  expect(await quiltAtLocation('compare --baseline main good.json')).toEqual(outcome(104, 'no baseline main'));
});

it('names baseline save when a baseline is missing', SLOW, async () => {
  expect(await quilt('compare baseline.json good.json')).toEqual(outcome(104, 'baseline save NAME'));
  await quilt('baseline save older good.json --baselines others');
  expect(await quilt('compare --baseline main good.json --baselines others')).toEqual(outcome(104, 'baseline save main (known: older)'));
});

it("saves neither a shortened run nor over another scenario's baseline without --force", SLOW, async () => {
  expect(await quilt('baseline save main short.json')).toEqual(outcome(104, 'ended early'));
  expect(await quilt('baseline save main short.json --force')).toEqual(outcome(0, 'no per-window data'));
  expect(await quilt('baseline save main other.json')).toEqual(outcome(104, 'another scenario'));
  expect(await quilt('baseline save ../main good.json')).toEqual(outcome(104, 'a name made of letters'));
});

it('compares a run with the baseline next to its scenario', SLOW, async () => {
  let delayMs = 20;
  const server = createServer((_request, response) => setTimeout(() => response.end(), delayMs));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  mkdirSync(join(cwd, 'load'));
  await runProgram(`run http://127.0.0.1:${(server.address() as AddressInfo).port}/ --rate 20 --for 11s --quiet`);
  writeFileSync(join(cwd, 'load/s.yaml'), readFileSync(join(cwd, 'runs/latest/scenario.yaml')));
  expect(await runProgram('run load/s.yaml --baseline quick')).toEqual(outcome(104, 'no baseline quick in load/baselines'));
  await runProgram('baseline save quick --force --baselines load/baselines');
  const baseline = readSummaryText(join(cwd, 'runs/latest'));
  delayMs = 300;
  const { code, text } = await runProgram('run load/s.yaml --quiet --baseline quick --max-worse 10%');
  expect(text).toContain('compared with baseline quick');
  expect(text).not.toContain('based on counts only');
  expect(code).toBe(exitCodeOverBudget([baseline, readSummaryText(join(cwd, 'runs/latest'))], text));
  const page = readFileSync(join(cwd, 'runs/latest/report.html'), 'utf8');
  expect(await runProgram('report')).toEqual(outcome(0, `exit ${code}`));
  expect(readFileSync(join(cwd, 'runs/latest/report.html'), 'utf8')).toBe(page);
  expect(page).toContain(`exit code ${code}<`);
  await quilt('baseline save slow --force');
  expect(existsSync(join(cwd, 'load/baselines/slow.json'))).toBe(true);
});
