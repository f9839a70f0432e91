// Records the result of the regression gate in the summary of the run that it evaluated. The gate decides the verdict
// of a run that passed. Any other run keeps its verdict, and gets the gate's finding as a note.

import { type ExitName, exitForProblems, type Problem } from '../../base/errors.ts';
import type { BudgetResult, BudgetVerdict } from '../../results/judge/compare/evaluate.ts';
import { budgetCase } from '../../results/present/outputs/junit.ts';
import { budgetSentence } from '../../results/present/view/differences.ts';
import type { GateBudget, Summary, Verdict, VerdictReason } from '../../results/schemas/summary-types.ts';
import { verdictFor, withCommandResult } from '../report/command-result.ts';

function gatedVerdict(run: Verdict, exit: ExitName, reason: Omit<VerdictReason, 'level'>): Verdict {
  if (run.exit === 'pass') return verdictFor(exit, reason, run.reasons);
  return { ...run, reasons: [...run.reasons, { ...reason, level: 'note' }] };
}

function gateBudgetOf(result: BudgetResult): GateBudget {
  const { what, budget, unit, first, second, limit } = result;
  const { failure, skipped = null } = budgetCase(result, false);
  const message = failure ?? skipped;
  const state = failure !== null ? 'failed' : skipped !== null ? 'undecided' : 'met';
  return { what, budget, unit, first, second, limit, state, ...(message !== null && { message }) };
}

function reasonCodeOf({ exit, isInconclusive, obstacles }: BudgetVerdict): string {
  if (obstacles.length > 0) return 'budget-not-evaluated';
  if (isInconclusive) return 'budget-inconclusive';
  return exit === 'pass' ? 'budget-met' : 'budget-failed';
}

export function withBudgets(summary: Summary, baseline: string, budget: BudgetVerdict): Summary {
  const message = `compared with baseline ${baseline}: ${budget.obstacles[0] ?? budgetSentence(budget)}`;
  const verdict = gatedVerdict(summary.verdict, budget.exit, { code: reasonCodeOf(budget), message });
  const isInconclusive = budget.isInconclusive && summary.verdict.exit === 'pass';
  const gate = { baseline, budgets: budget.results.map(gateBudgetOf) };
  return withCommandResult(summary, { ...verdict, ...(isInconclusive && { isInconclusive }) }, { gate });
}

/** For a comparison that could not be made, for example because the runs have no request in common. */
export function withGateProblems(summary: Summary, baseline: string, problems: readonly Problem[]): Summary {
  const message = `the run cannot be compared with baseline ${baseline}: ${problems.map((problem) => problem.message).join('; ')}`;
  return withCommandResult(summary, gatedVerdict(summary.verdict, exitForProblems(problems), { code: 'budget-not-evaluated', message }));
}
