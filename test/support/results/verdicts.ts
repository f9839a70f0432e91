// Assertions about how a real run ended. On a busy test machine a correct run can be tainted (exit 116). That exit code
// also stands for generator errors, missing windows and missing load, and it outranks a failed threshold, so a test
// accepts it only after it has read the reasons of the verdict, and never from a generator that overloaded itself.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { EXIT } from '../../../node/base/errors.ts';
import type { Summary, Verdict } from '../../../node/results/schemas/summary-types.ts';
import { noteAcceptedTaint } from '../accepted-taints.ts';
import { selfOverloadOf } from './self-overload.ts';

/** The reason code for an overloaded generator. */
const BUSY = 'tainted';

/** The text of summary.json in a run folder; empty when the run wrote none. */
export function readSummaryText(runFolder: string): string {
  const path = join(runFolder, 'summary.json');
  return existsSync(path) ? readFileSync(path, 'utf8') : '';
}

/** `json` is a summary, possibly after other lines such as the ticket that `seed` prints. */
function summaryOf(json: string, output: string): Summary {
  const start = json.search(/^\{/m);
  if (start < 0) expect.fail(`The run produced no summary.\n${output}`);
  return JSON.parse(json.slice(start)) as Summary;
}

/**
 * Returns the reasons of a run apart from notes and a busy machine. A taint is counted, and fails the test if the generator
 * overloaded itself on an idle machine.
 */
export function reasonsBesidesTaint(summary: Summary, output = ''): Verdict['reasons'] {
  const reasons = summary.verdict.reasons.filter(({ level }) => level !== 'note');
  if (reasons.some(({ code }) => code === BUSY)) {
    const overload = selfOverloadOf(summary);
    if (overload !== null) expect.fail(`${overload}\n${output}`);
    noteAcceptedTaint(summary.run.runId);
  }
  return reasons.filter(({ code }) => code !== BUSY);
}

/**
 * Asserts that a run has exactly these reasons apart from notes and a busy machine, and returns the exit code that it must
 * have: `exitCode`, or 116 when the machine was busy. `output` is shown when the assertion fails.
 */
export function exitCodeFor(json: string, exitCode: number, reasons: readonly string[], output = ''): number {
  const summary = summaryOf(json, output);
  const { verdict } = summary;
  const explanation = [...verdict.reasons.map(({ code, message }) => `${code}: ${message}`), output].join('\n');
  expect(
    reasonsBesidesTaint(summary, explanation).map(({ code }) => code),
    explanation,
  ).toEqual(reasons);
  const expected = verdict.reasons.find(({ level }) => level !== 'note')?.code === BUSY ? EXIT.generatorOverloaded : exitCode;
  expect(verdict.exitCode, explanation).toBe(expected);
  return expected;
}

/** Asserts that a run passed, or that a busy machine is the only reason why it did not, and that `code` says the same. */
export function expectPassed(code: unknown, json: string, output = ''): void {
  expect(code, output).toBe(exitCodeFor(json, EXIT.pass, [], output));
}

/** Asserts that the target failed a run, with `reason` among others, and that only a busy machine may have tainted it. */
export function expectFailed(code: unknown, json: string, reason: string, output = ''): void {
  const failures = reasonsBesidesTaint(summaryOf(json, output), output).flatMap((each) => (each.level === 'fail' ? each.code : []));
  expect(failures, output).toContain(reason);
  expect(code, output).toBe(exitCodeFor(json, EXIT.thresholdFailed, failures, output));
}

/** Returns a summary that has the verdict of the run alone, without what its command added. */
export function withRunVerdict(json: string, output = ''): string {
  const { command, ...summary } = summaryOf(json, output);
  return JSON.stringify({ ...summary, verdict: command?.runVerdict ?? summary.verdict });
}

/**
 * The exit code of a comparison that exceeds its budget: 99, or 116 when a busy machine tainted one of the passing runs.
 * The summary of a run that had the budget itself must have that code too.
 */
export function exitCodeOverBudget(jsons: readonly string[], output = ''): number {
  const isBusy = jsons.map((json) => exitCodeFor(withRunVerdict(json, output), EXIT.pass, [], output)).includes(EXIT.generatorOverloaded);
  const exitCode = isBusy ? EXIT.generatorOverloaded : EXIT.thresholdFailed;
  for (const { verdict, command } of jsons.map((json) => summaryOf(json, output)))
    if (command?.gate !== undefined) expect(verdict.exitCode, output).toBe(exitCode);
  return exitCode;
}

/** For a test that kills a large part of a short run: the load that no node ran until the takeover must taint the run. */
export function expectLoadMissing(code: unknown, json: string, output = ''): void {
  expect(code, output).toBe(exitCodeFor(json, EXIT.generatorOverloaded, ['load-missing'], output));
}
