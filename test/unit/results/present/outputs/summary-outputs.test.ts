// Tests the JUnit XML and Markdown outputs of a run, including the escaping of untrusted text.

import { SaxesParser } from 'saxes';
import { describe, expect, it } from 'vitest';
import { junitText } from '../../../../../node/results/present/outputs/junit.ts';
import { markdownText } from '../../../../../node/results/present/outputs/markdown.ts';
import type { Summary, ThresholdResult } from '../../../../../node/results/schemas/summary-types.ts';
import { summarize } from '../../../../../node/results/summarize.ts';
import { sampleAggregate, sampleFacts } from '../../../../support/results/sample-run.ts';

const failedThreshold: ThresholdResult = {
  selector: 'http_req_duration{name:"<a|b>"}',
  expression: 'p(95)<300',
  unit: 'ms',
  observed: 412,
  limit: 300,
  state: 'fail',
  abortOnFail: false,
};
const failed = (changes: Partial<Summary> = {}): Summary => {
  const summary = summarize(sampleAggregate(), sampleFacts());
  const reason = { code: 'threshold-failed', level: 'fail', message: '1 of 1 thresholds not met' } as const;
  const verdict = { verdict: 'fail', exit: 'thresholdFailed', exitCode: 99, reasons: [reason] } as const;
  return { ...summary, run: { ...summary.run, scenario: 'a & "b" <c>\u0007' }, thresholds: [failedThreshold], verdict, ...changes };
};

/** Returns the name and failure message of each test case. */
function testCasesOf(xml: string): (readonly [string, string | null])[] {
  const cases: [string, string | null][] = [];
  const parser = new SaxesParser();
  parser.on('opentag', ({ name, attributes }) => {
    if (name === 'testcase') cases.push([attributes.name ?? '', null]);
    if (name === 'failure') cases.at(-1)![1] = attributes.message ?? '';
  });
  parser.write(xml).close();
  return cases;
}

it('marks a partial report as such, and judges neither its thresholds nor its teardown', () => {
  const facts = { ...sampleFacts(), end: 'stopped', isPartial: true, teardownProblem: 'no node finished the teardown' } as const;
  const summary = summarize(sampleAggregate(), facts);
  expect(summary.verdict).toMatchObject({ exitCode: 105, isPartial: true, reasons: [{ code: 'partial-left' }] });
  expect(testCasesOf(junitText(summary))[0]).toEqual(['run', expect.stringContaining('this report is partial')]);
  expect(junitText(summary).match(/<skipped/g)).toHaveLength(summary.thresholds.length);
  expect(markdownText(summary)).toContain('this report is partial');
});

describe('JUnit', () => {
  it('has a test for each threshold, and one for the run', () => {
    expect(testCasesOf(junitText(failed()))).toEqual([
      ['run', null],
      ['http_req_duration{name:"<a|b>"} p(95)<300', 'measured 412 ms'],
    ]);
  });

  it('fails the run for a reason that no threshold covers', () => {
    const reasons = [{ code: 'load-missing', level: 'taint', message: 'no node ran\nhalf of it' }] as const;
    const verdict = { verdict: 'tainted', exit: 'generatorOverloaded', exitCode: 116, reasons } as const;
    expect(testCasesOf(junitText(failed({ verdict, thresholds: [] })))).toEqual([['run', 'tainted: no node ran\nhalf of it']]);
  });
});

it('Markdown has the verdict and thresholds, with names escaped', () => {
  const text = markdownText(failed());
  expect(text.split('\n')[0]).toBe('### FAIL: a \\& "b" \\<c\\>\ufffd');
  expect(text).toContain('| **not met** | http\\_req\\_duration\\{name:"\\<a\\|b\\>"\\} | p(95)\\<300 | **412 ms** |');
});

it('Markdown has the error causes, each with the identifier of its example', () => {
  const identifier = { kind: 'requestId', value: 'a|b' } as const;
  const cause = {
    side: 'target',
    group: 'web',
    cause: 'status-500',
    count: 7,
    exampleId: 'a1',
    example: 'x',
    exampleMessage: '<b>',
    identifier,
  } as const;
  const text = markdownText(failed({ errors: { targetTotal: 9, generatorTotal: 0, causes: [cause] } }));
  expect(text).toContain('such as: \\<b\\>; Request ID a\\|b (example a1)\n- 2 errors with other causes');
});

it('Markdown fits a comment on a merge request, however many groups the run has', () => {
  const summary = failed();
  const groups = Array.from({ length: 1000 }, (_, index) => ({ ...summary.load.groups[0]!, group: `group ${index}` }));
  const text = markdownText({ ...summary, load: { ...summary.load, groups } });
  expect(text).toContain('971 more rows');
  expect(text.length).toBeLessThan(20_000);
});
