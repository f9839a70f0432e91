// Two runs of one plan can differ in length, because a run ends with its last endpoint or is stopped.

import { expect, it } from 'vitest';
import { planWarning } from '../../../../../node/results/present/view/run-pairs.ts';
import { summarize } from '../../../../../node/results/summarize.ts';
import { sampleAggregate, sampleFacts } from '../../../../support/results/sample-run.ts';

const whole = summarize(sampleAggregate(), sampleFacts());
const shorter = (end: 'completed' | 'stopped') => ({ ...whole, run: { ...whole.run, end, durationMs: whole.run.durationMs / 2 } });

it('accepts a run that completed the same plan sooner', () => {
  expect(planWarning(whole, shorter('completed'))).toBeNull();
});

it('warns of a run that was stopped halfway', () => {
  expect(planWarning(whole, shorter('stopped'))).toContain('the load lasted');
});
