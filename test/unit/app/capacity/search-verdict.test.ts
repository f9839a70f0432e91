// Tests that the summary of a capacity search has the verdict of the search, and not that of the run which it stopped.

import { expect, it } from 'vitest';
import { withSizing } from '../../../../node/app/capacity/search-verdict.ts';
import { withoutCommandResult } from '../../../../node/app/report/command-result.ts';
import { searchResultsOf } from '../../../../node/results/explain/capacity/results.ts';
import type { SearchStep, Sizing } from '../../../../node/results/explain/capacity/types.ts';
import { storyOf } from '../../../../node/results/present/view/story.ts';
import { summarySchema } from '../../../../node/results/schemas/summary.ts';
import { summarize } from '../../../../node/results/summarize.ts';
import { sampleAggregate, sampleFacts } from '../../../support/results/sample-run.ts';

const stopped = summarize(sampleAggregate(), { ...sampleFacts({ limitMs: 30 }), end: 'stopped' });
const threshold = { ...stopped.thresholds[0]!, state: 'pass', observed: 20 } as const;

const stepOf = (load: number, outcome: SearchStep['outcome']): SearchStep => ({
  load,
  outcome,
  why: outcome === 'held' ? '' : 'too slow',
  isConfirmation: true,
  fromS: 0,
  untilS: 10,
  throughputPerS: load,
  latencyMs: 10,
  cpuCores: 0.1,
  thresholds: [{ ...threshold, isRare: true }],
});
const steps = [stepOf(90, 'held'), stepOf(95, 'broke')];

const sizingOf = (ending: Sizing['ending'], need?: number): Sizing => ({
  sizingVersion: 1,
  scenario: 'shop',
  unit: 'endpoints',
  upTo: 200,
  ending,
  steps,
  ...searchResultsOf(steps, need),
  generator: null,
  notes: [],
});

it('records a finished search as a pass, with its capacity and the thresholds at that load', () => {
  const summary = summarySchema.parse(withSizing(stopped, sizingOf('done')));
  expect(summary.verdict).toMatchObject({ verdict: 'pass', exitCode: 0 });
  expect(storyOf(summary).result).toBe('The target sustains 90 users, but not 95');
  expect(summary.command?.capacity).toEqual({ unit: 'endpoints', load: 90, isConfirmed: true });
  expect(summary.thresholds).toEqual([threshold]);
  expect(withoutCommandResult(summary)).toEqual(stopped);
});

it.each([
  [sizingOf('done', 180), 99, 'For 180 users the target needs 1.89 to 2 times its current capacity.'],
  [sizingOf('interrupted'), 105, 'The search was stopped.'],
  [sizingOf('out-of-time'), 115, 'The search ran out of time.'],
])('records the exit code and the reason of a search that did not pass (%#)', (sizing, exitCode, reason) => {
  const summary = withSizing(stopped, sizing);
  expect(summary.verdict).toMatchObject({ verdict: 'fail', exitCode });
  expect(storyOf(summary).result).toContain(reason);
});
