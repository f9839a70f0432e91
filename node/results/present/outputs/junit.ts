// `--out junit=FILE` writes the result as JUnit XML for CI servers. A run has one test case for each threshold and
// budget, one for a breached stop condition, and one for the run itself that covers all other failures. A comparison has
// one test case for each budget.

import { ok } from '../../../base/errors.ts';
import { formatMeasured, formatValue } from '../../../stats/units.ts';
import { stopBreachText, whyUncertain } from '../../judge/breaches.ts';
import type { BudgetResult, BudgetVerdict } from '../../judge/compare/evaluate.ts';
import type { GateBudget, Summary, ThresholdResult } from '../../schemas/summary-types.ts';
import { budgetChange, undecidedSentence } from '../view/differences.ts';
import { unhealedFaults } from '../view/fault-texts.ts';
import type { OutputType } from './output.ts';
import { openSummaryFile } from './summary-file.ts';

/** XML 1.0 cannot represent most control characters, even as references. */
const INVALID_XML_CHARACTERS = /[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu;
const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;', '\n': '&#10;' };
const escapeXml = (text: string): string =>
  text.replace(INVALID_XML_CHARACTERS, '\ufffd').replace(/[&<>"\n]/g, (found) => ENTITIES[found]!);

interface TestCase {
  readonly name: string;
  /** Null if the test case passed. */
  readonly failure: string | null;
  /** Reason why the test case neither passed nor failed. */
  readonly skipped?: string | null;
}

function testCaseXml(suite: string, { name, failure, skipped = null }: TestCase, seconds: number): string {
  const openingTag = `    <testcase classname="${escapeXml(suite)}" name="${escapeXml(name)}" time="${seconds}"`;
  const [element, message] = failure === null ? ['skipped', skipped] : ['failure', failure];
  return message === null ? `${openingTag}/>` : `${openingTag}>\n      <${element} message="${escapeXml(message)}"/>\n    </testcase>`;
}

function suiteText(suite: string, cases: readonly TestCase[], seconds: number): string {
  const failures = cases.filter(({ failure }) => failure !== null).length;
  const counts = `name="${escapeXml(suite)}" tests="${cases.length}" failures="${failures}" time="${seconds}"`;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites ${counts}>`,
    `  <testsuite ${counts}>`,
    ...cases.map((testCase) => testCaseXml(suite, testCase, seconds)),
    '  </testsuite>',
    '</testsuites>',
    '',
  ].join('\n');
}

const failureOf = ({ state, observed, limit, unit, why = 'no samples' }: ThresholdResult): string | null =>
  state === 'pass' ? null : observed === null ? why : `measured ${formatMeasured(observed, limit, unit)}`;

/** An uncertain miss taints the run, which the test case of the run reports. */
const outcomeOf = (failure: string | null, miss: Pick<ThresholdResult, 'isUncertain' | 'why'>): Omit<TestCase, 'name'> =>
  miss.isUncertain ? { failure: null, skipped: `inconclusive: ${failure}, but ${whyUncertain(miss)}` } : { failure };

/** If one of these decides the verdict, the test cases of the budgets report the failure. */
const BUDGET_REASONS: ReadonlySet<string | undefined> = new Set(['budget-failed', 'budget-inconclusive']);

const UNDECIDED = { failure: null, skipped: 'a partial report decides no threshold' };

function gateCase({ what, budget, state, message }: GateBudget, failsUndecided: boolean): TestCase {
  return { name: `${what} ${budget}`, failure: state === 'failed' || failsUndecided ? (message ?? null) : null, skipped: message ?? null };
}

export function junitText(summary: Summary): string {
  const { run, verdict, thresholds, faults } = summary;
  const seconds = run.durationMs / 1000;
  const thresholdCases = thresholds.map((result) => ({
    name: `${result.selector} ${result.expression}`,
    ...(verdict.isPartial === true ? UNDECIDED : outcomeOf(failureOf(result), result)),
  }));
  const reasons = verdict.reasons.filter(({ level, code }) => level !== 'note' || code === 'one-node').map(({ message }) => message);
  const unhealedCases = unhealedFaults(summary).map(({ text, commands }) => ({ name: 'healed', failure: [text, ...commands].join('\n') }));
  const stop = run.stopCondition;
  const stopCases =
    stop === undefined ? [] : [{ name: `stop condition ${stop.selector} ${stop.expression}`, ...outcomeOf(stopBreachText(stop), stop) }];
  const gateCases = (summary.command?.gate?.budgets ?? []).map((budget) => gateCase(budget, verdict.exit === 'inconclusive'));
  // Faults can fail a run for reasons that no threshold covers.
  const isExplainedByThreshold =
    faults === undefined && verdict.exit === 'thresholdFailed' && thresholdCases.some(({ failure }) => failure !== null);
  const isExplained = isExplainedByThreshold || BUDGET_REASONS.has(verdict.reasons[0]?.code);
  const runCase = { name: 'run', failure: verdict.verdict === 'pass' || isExplained ? null : `${verdict.verdict}: ${reasons.join('; ')}` };
  return suiteText(run.scenario, [...unhealedCases, runCase, ...stopCases, ...thresholdCases, ...gateCases], seconds);
}

export function budgetCase(result: BudgetResult, failsUndecided: boolean): TestCase {
  const { what, budget, unit, first, second, limit, state } = result;
  const text = (value: number | null): string => (value === null ? 'no samples' : formatValue(value, unit));
  const found = `${text(second)}, ${budgetChange(result)}: the baseline is ${text(first)} and the limit is ${text(limit)}`;
  const failure = state === 'fail' ? found : state === 'no-samples' ? (result.gap ?? `first ${text(first)}, second ${text(second)}`) : null;
  const undecided = result.undecided === undefined ? null : `inconclusive: ${found}. ${undecidedSentence(result)}`;
  return { name: `${what} ${budget}`, failure: failure ?? (failsUndecided ? undecided : null), skipped: undecided };
}

/** The summary is that of the run under evaluation. */
export function junitComparison({ run }: Summary, { exit, obstacles, results }: BudgetVerdict): string {
  const measured = { name: 'both runs can be judged', failure: obstacles.length === 0 ? null : obstacles.join('; ') };
  return suiteText(
    `${run.scenario} compared`,
    [measured, ...results.map((result) => budgetCase(result, exit === 'inconclusive'))],
    run.durationMs / 1000,
  );
}

export const junit: OutputType = {
  scope: 'summary',
  about: 'FILE for the result as JUnit XML',
  check(argument) {
    const opened = openSummaryFile('junit', argument);
    return opened.ok ? ok((summary) => opened.value(junitText(summary))) : opened;
  },
};
