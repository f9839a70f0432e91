// The regression gate: compares runs with a reference run and evaluates the budgets from the flags. It is used by
// `compare`, and after a run with --baseline.

import { existsSync, readFileSync, statSync } from 'node:fs';
import { columns, errLines, isTty, write } from '../../adapters/terminal.ts';
import { noteInput } from '../../adapters/whole-file.ts';
import { decodeText } from '../../base/decode-text.ts';
import { exitForProblems, fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { redactStrings } from '../../base/redactor.ts';
import { allResults } from '../../base/results.ts';
import { occursByChance, secretValuesOf } from '../../base/secrets.ts';
import { type Budget, parseBudget, parseBudgets } from '../../results/judge/compare/budget.ts';
import { evaluateBudgets } from '../../results/judge/compare/evaluate.ts';
import { type ComparedRun, compareRuns, gateIntervals, scenarioNotes, sparseKeysOf } from '../../results/judge/compare/runs.ts';
import { budgetWithoutSecrets, comparableRun, spelledOutSecrets } from '../../results/judge/compare/secrets.ts';
import { createRunRedactor } from '../../results/measure/sections/secrets.ts';
import type { EvaluatedRun } from '../../results/present/html/compare-page.ts';
import { renderVerdicts } from '../../results/present/terminal/comparison.ts';
import { planWarning, requestPairs } from '../../results/present/view/run-pairs.ts';
import { loadEndpointTypes } from '../../runtime/registry/endpoint-registry.ts';
import { finishWithProblems } from '../finish.ts';
import type { RunGate } from '../run/conclude-run.ts';
import { wantsColor } from '../run/live-dashboard.ts';
import { withBaselineStore } from './baseline-store.ts';
import { readBaseline, readRun } from './compared-run.ts';
import type { GateFlags, RunGateFlags } from './gate-flags.ts';
import { withBudgets, withGateProblems } from './gate-verdict.ts';

/** A value with a comparison operator is a budget. Otherwise it may name a file of budgets. */
function readBudgets(argument: string): Result<readonly Budget[]> {
  if (/[<>]/.test(argument) || !existsSync(argument) || !statSync(argument).isFile()) {
    const budget = parseBudget(argument);
    return budget.ok ? ok([budget.value]) : budget;
  }
  const text = decodeText(readFileSync(noteInput(argument)), { file: argument });
  return text.ok ? parseBudgets(text.value, argument) : text;
}

export interface RegressionLimits {
  readonly budgets: readonly Budget[];
  readonly worseMax: number | null;
  readonly failsInconclusive: boolean;
}

export function readRegressionLimits({ budget = [], maxWorse, failInconclusive = false }: GateFlags): Result<RegressionLimits> {
  if (failInconclusive && budget.length === 0 && maxWorse === undefined)
    return fail({ code: 'QUILT_BUDGET', message: '--fail-inconclusive needs a budget', hint: 'add --max-worse 10%' });
  const budgets = allResults(budget.map(readBudgets));
  return budgets.ok ? ok({ budgets: budgets.value.flat(), worseMax: maxWorse ?? null, failsInconclusive: failInconclusive }) : budgets;
}

/** `base` is already redacted. The other runs are redacted here, as are budgets that name their requests. */
export async function evaluateRuns(
  base: ComparedRun,
  others: readonly ComparedRun[],
  limits: RegressionLimits,
  secrets: readonly string[] = [],
): Promise<Result<readonly EvaluatedRun[]>> {
  const isGate = limits.budgets.length > 0 || limits.worseMax !== null;
  const types = isGate ? [...(await loadEndpointTypes()).values()] : [];
  const evaluated: EvaluatedRun[] = [];
  for (const recorded of others) {
    const other = comparableRun(recorded, secrets);
    const renamed = redactStrings(limits.budgets, createRunRedactor(recorded.summary, secrets));
    const budgets = renamed.map((each) => budgetWithoutSecrets(each, secrets));
    const [first, second] = [base.summary, other.summary];
    const pairs = requestPairs(first, second);
    const windowData = { intervals: gateIntervals(base, other), sparseKeys: sparseKeysOf(base, other), runs: [base, other] as const };
    const budget = isGate ? evaluateBudgets({ ...limits, budgets, first, second, pairs, types, ...windowData }) : ok(null);
    if (!budget.ok)
      return fail(...scenarioNotes(base, other).map((message): Problem => ({ code: 'QUILT_BASELINE', message })), ...budget.problems);
    evaluated.push({
      ...other,
      budget: budget.value,
      comparison: compareRuns(base, other, others.length),
      warning: planWarning(first, second),
    });
  }
  return ok(evaluated);
}

const SOURCE_BUDGET_PROBLEM: Problem = {
  code: 'QUILT_BUDGET',
  message: 'a budget names a metric of a monitoring source, which a run does not query',
  hint: 'check that budget after the run, with quilt-swarm compare --baseline NAME --sources FILE',
};

/** Validates the baseline and budgets before the run, so that a mistake does not waste one. A run that fails anyway keeps its exit code. */
export async function openRunGate(scenario: string, flags: RunGateFlags, scenarioSecrets: readonly string[]): Promise<Result<RunGate>> {
  const { baseline } = flags;
  if (baseline === undefined)
    return fail({ code: 'QUILT_BUDGET', message: 'a budget needs a run to compare with', hint: 'add --baseline NAME' });
  const limits = readRegressionLimits(flags);
  if (!limits.ok) return limits;
  const first = await withBaselineStore(flags, scenario, (baselines) => readBaseline(baselines, baseline));
  if (!first.ok) return first;
  const knownSecrets = [...secretValuesOf(flags.variable), ...scenarioSecrets.filter((secret) => !occursByChance(secret))];
  const secretsWith = (...others: ComparedRun[]): string[] => [
    ...knownSecrets,
    ...spelledOutSecrets([first.value, ...others], limits.value.budgets),
  ];
  const trialSecrets = secretsWith();
  // A run does not query monitoring sources, so its gate has no use for their series.
  const recorded = { ...first.value, servers: first.value.servers?.filter(({ tags }) => tags.source === undefined) };
  const evaluateItself = (run: ComparedRun) => evaluateRuns(comparableRun(run, trialSecrets), [run], limits.value, trialSecrets);
  const trialEvaluation = await evaluateItself(recorded);
  if (!trialEvaluation.ok) return (await evaluateItself(first.value)).ok ? fail(SOURCE_BUDGET_PROBLEM) : trialEvaluation;
  return ok(async (folder) => {
    const second = await readRun(folder, flags);
    const secrets = second.ok ? secretsWith(second.value) : trialSecrets;
    const base = comparableRun(recorded, secrets);
    const evaluated = second.ok ? await evaluateRuns(base, [{ ...second.value, label: 'this run' }], limits.value, secrets) : second;
    if (!evaluated.ok) {
      const { problems } = evaluated;
      return {
        exit: exitForProblems(problems),
        amend: (summary) => withGateProblems(summary, baseline, problems),
        print: () => finishWithProblems(problems),
      };
    }
    const { comparison, budget, warning } = evaluated.value[0]!;
    const notes = warning === null ? comparison.notes : [warning, ...comparison.notes];
    const format = { color: wantsColor(flags.color), columns: columns(), isUnlimitedWidth: !isTty() };
    // A script that reads the text needs every row.
    const mode = isTty() ? flags.summaryMode : 'full';
    const text = renderVerdicts(first.value.label, { ...comparison, notes }, budget, format, mode).join('\n');
    return {
      exit: budget?.exit ?? 'pass',
      amend: (summary) => (budget === null ? summary : withBudgets(summary, baseline, budget)),
      print: () => (flags.json ? errLines(text) : write(`${text}\n`)),
    };
  });
}
