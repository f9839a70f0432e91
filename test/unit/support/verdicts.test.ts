// The assertions that decide whether a real run passed must not let exit 116 hide anything but a busy machine.

import { expect, it } from 'vitest';
import { VERDICT_TABLE } from '../../../node/results/verdict/rules.ts';
import { exitCodeOverBudget, expectPassed } from '../../support/results/verdicts.ts';

function summary(exitCode: number, ...codes: string[]): string {
  const reasons = codes.map((code) => ({ code, message: code, level: VERDICT_TABLE.find((row) => row.code === code)?.level }));
  return JSON.stringify({ verdict: { exitCode, reasons } });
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
