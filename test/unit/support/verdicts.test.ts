// The assertions that decide whether a real run passed must not let exit 116 hide anything but a busy machine.

import { afterEach, expect, it } from 'vitest';
import { VERDICT_TABLE } from '../../../node/results/judge/rules.ts';
import type { Summary } from '../../../node/results/schemas/summary-types.ts';
import { TAINT_CAUSES, type TaintCause } from '../../../node/results/schemas/taint-causes.ts';
import { takeAcceptedTaints } from '../../support/accepted-taints.ts';
import { selfOverloadOf } from '../../support/results/self-overload.ts';
import { exitCodeOverBudget, expectFailed, expectPassed } from '../../support/results/verdicts.ts';

// These runs are made up, so CI must not count them.
afterEach(() => void takeAcceptedTaints());

/** A run of one node that uses a whole core, and is tainted in `tainted` of its windows. */
const measurements = (cause: TaintCause, tainted: number, windows = 12, startedWallMs = 0) => ({
  run: { runId: 'r1', startedWallMs, durationMs: windows * 1000 },
  nodes: [{ windows, cpuCoresMean: 1 }],
  integrity: { windowsTainted: tainted, taintedShare: tainted / windows, taintedReasons: { [TAINT_CAUSES[cause].reason]: tainted } },
});

function summary(exitCode: number, ...codes: string[]): string {
  const reasons = codes.map((code) => ({ code, message: code, level: VERDICT_TABLE.find((row) => row.code === code)?.level }));
  return JSON.stringify({ ...measurements('other-programs', 4), verdict: { exitCode, reasons } });
}

it('accepts a pass, and a taint that a busy machine alone explains', () => {
  expect(() => expectPassed(0, summary(0, 'no-thresholds'))).not.toThrow();
  expect(() => expectPassed(116, `ticket\n${summary(116, 'tainted', 'nodes-lost')}`)).not.toThrow();
});

it.each(VERDICT_TABLE.filter(({ code, level }) => level !== 'note' && code !== 'tainted'))('rejects exit 116 with $code', ({ code }) => {
  expect(() => expectPassed(116, summary(116, 'tainted', code))).toThrow(code);
  expect(() => exitCodeOverBudget([summary(116, 'tainted'), summary(116, code)])).toThrow(code);
});

it('rejects an exit code that the verdict does not explain', () => {
  expect(() => expectPassed(116, summary(0))).toThrow();
  expect(() => expectPassed(116, '', 'the worker died')).toThrow('the worker died');
});

it('accepts a taint beside an expected failure only from a busy machine', () => {
  const failedWith = (exitCode: number, ...codes: string[]) => expectFailed(exitCode, summary(exitCode, ...codes), 'threshold-failed');
  failedWith(99, 'threshold-failed', 'downtime');
  failedWith(116, 'tainted', 'threshold-failed');
  expect(() => failedWith(116, 'tainted')).toThrow();
  expect(() => failedWith(116, 'generator-errors', 'threshold-failed')).toThrow('generator-errors');
});

it('counts a tainted run once, however often it is checked', () => {
  expectPassed(0, summary(0));
  expect(takeAcceptedTaints()).toBe(0);
  expectPassed(116, summary(116, 'tainted'));
  exitCodeOverBudget([summary(116, 'tainted')]);
  expect(takeAcceptedTaints()).toBe(1);
});

it.each([
  ['ran out of CPU on an idle machine', measurements('saturated', 6), 0.1, true],
  ['ran out of CPU beside other programs', measurements('saturated', 6), 0.3, false],
  ['waited for other programs', measurements('other-programs', 6), 0.1, false],
  ['was paused', measurements('paused', 6), 0.1, false],
  ['ran out of CPU only at the start of a short run', measurements('saturated', 2, 3), 0.1, false],
  ['ran out of CPU for a small part of the run', measurements('saturated', 3), 0.1, false],
  ['ran before the test file was loaded', measurements('saturated', 6, 12, -5000), 0.1, false],
])('decides whether a generator that %s overloaded itself', (_title, run, otherCores, isOverloaded) => {
  const samples = Array.from({ length: 20 }, (_, second) => ({ wallMs: second * 1000, busyMs: second * 1000 * (1 + otherCores) }));
  const description = 'The generator ran out of CPU in 6 windows, although other programs used only 0.10 cores.';
  expect(selfOverloadOf(run as unknown as Summary, samples)).toBe(isOverloaded ? description : null);
});
