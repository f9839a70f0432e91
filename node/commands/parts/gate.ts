// The regression gate: compares runs with a reference run and evaluates the budgets from the flags. It is used by
// `compare`, and after a run with --baseline.

import { existsSync, readFileSync, statSync } from 'node:fs';
import { renderVerdicts } from '../../../tools/scoreboard/comparison.ts';
import { columns, errLines, isTty, write } from '../../adapters/terminal.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { secretsAmong } from '../../base/secrets.ts';
import { type Budget, parseBudget, parseBudgets } from '../../report/compare-budget.ts';
import { judgeBudgets } from '../../report/compare-judge.ts';
import { type ComparedRun, compareRuns, gateIntervals, scenarioNotes } from '../../report/compare-runs.ts';
import { runWithoutSecrets } from '../../report/compare-secrets.ts';
import type { JudgedRun } from '../../report/page/compare-page.ts';
import { hiddenIn, hiderOf } from '../../report/secrets.ts';
import { planWarning, requestPairs } from '../../report/view/run-pairs.ts';
import { loadEndpointTypes } from '../../runtime/registry.ts';
import { withShelf } from './baseline-shelf.ts';
import { readBaseline, readRun } from './compared-run.ts';
import { finishWithProblems } from './finish.ts';
import type { GateFlags, RunGate, RunGateFlags } from './gate-flags.ts';
import { wantsColor } from './live-board.ts';

/** A value with a comparison operator is a budget. Otherwise it may name a file of budgets. */
function readBudgets(given: string): Result<readonly Budget[]> {
  if (/[<>]/.test(given) || !existsSync(given) || !statSync(given).isFile()) {
    const budget = parseBudget(given);
    return budget.ok ? ok([budget.value]) : budget;
  }
  return parseBudgets(readFileSync(given, 'utf8'), given);
}

export const allOf = <T>(results: readonly Result<T>[]): Result<readonly T[]> => {
  const problems: readonly Problem[] = results.flatMap((each) => (each.ok ? [] : each.problems));
  return problems.length > 0 ? fail(...problems) : ok(results.flatMap((each) => (each.ok ? [each.value] : [])));
};

export interface Allowance {
  readonly budgets: readonly Budget[];
  readonly worseMax: number | null;
}

export function readAllowance({ budget = [], maxWorse }: GateFlags): Result<Allowance> {
  const budgets = allOf(budget.map(readBudgets));
  return budgets.ok ? ok({ budgets: budgets.value.flat(), worseMax: maxWorse ?? null }) : budgets;
}

/** `base` is already redacted. The other runs are redacted here, as are budgets that name their requests. */
export async function judgeRuns(
  base: ComparedRun,
  others: readonly ComparedRun[],
  allowance: Allowance,
  secrets: readonly string[] = [],
): Promise<Result<readonly JudgedRun[]>> {
  const isGate = allowance.budgets.length > 0 || allowance.worseMax !== null;
  const types = isGate ? [...(await loadEndpointTypes()).values()] : [];
  const judged: JudgedRun[] = [];
  for (const recorded of others) {
    const other = runWithoutSecrets(recorded, secrets);
    const allowed = hiddenIn(allowance, hiderOf(recorded.summary, secrets));
    const [first, second] = [base.summary, other.summary];
    const pairs = requestPairs(first, second);
    const ofWindows = { intervals: gateIntervals(base, other), aggregates: [base.aggregate, other.aggregate] };
    const budget = isGate ? judgeBudgets({ ...allowed, first, second, pairs, types, ...ofWindows }) : ok(null);
    if (!budget.ok)
      return fail(...scenarioNotes(base, other).map((message): Problem => ({ code: 'QUILT_BASELINE', message })), ...budget.problems);
    judged.push({
      ...other,
      budget: budget.value,
      comparison: compareRuns(base, other, others.length),
      warning: planWarning(first, second),
    });
  }
  return ok(judged);
}

/** Validates the baseline and budgets before the run, so that a mistake does not waste one. A run that fails anyway keeps its exit code. */
export async function openRunGate(scenario: string, flags: RunGateFlags): Promise<Result<RunGate>> {
  const { baseline } = flags;
  if (baseline === undefined)
    return fail({ code: 'QUILT_BUDGET', message: 'a budget needs a run to compare with', hint: 'add --baseline NAME' });
  const allowance = readAllowance(flags);
  if (!allowance.ok) return allowance;
  const first = await withShelf(flags, scenario, (shelf) => readBaseline(shelf, baseline));
  if (!first.ok) return first;
  const tried = await judgeRuns(runWithoutSecrets(first.value, []), [first.value], allowance.value);
  if (!tried.ok) return tried;
  return ok(async (exit, folder) => {
    const second = await readRun(folder, flags);
    const secrets = secretsAmong(flags.variable);
    const base = runWithoutSecrets(first.value, secrets);
    const judged = second.ok ? await judgeRuns(base, [{ ...second.value, label: 'this run' }], allowance.value, secrets) : second;
    if (!judged.ok) {
      finishWithProblems(judged.problems);
      return exit === 'pass' ? 'badConfiguration' : exit;
    }
    const { comparison, budget, warning } = judged.value[0]!;
    const notes = warning === null ? comparison.notes : [warning, ...comparison.notes];
    const format = { color: wantsColor(flags.color), columns: columns(), isEndless: !isTty() };
    const text = renderVerdicts(first.value.label, { ...comparison, notes }, budget, format).join('\n');
    if (flags.json) errLines(text);
    else write(`${text}\n`);
    return exit === 'pass' ? (budget?.exit ?? exit) : exit;
  });
}
