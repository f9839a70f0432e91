// `quilt-swarm compare FIRST SECOND...` shows what changed between the first run, or a named baseline, and each other
// run, and whether the change is statistically significant (results/judge/compare/runs.ts). Without a budget, the exit code
// only indicates whether the runs could be compared. With --max-worse or --budget, the command is a regression gate
// (results/judge/compare/evaluate.ts).

import { Command, type Option } from 'commander';
import { columns, isTty, out, write } from '../../adapters/terminal.ts';
import { finish, finishWithProblems, repeated } from '../../app/finish.ts';
import { withBaselineStore } from '../../app/history/baseline-store.ts';
import { LATEST_RUN, readBaseline, readRun } from '../../app/history/compared-run.ts';
import { evaluateRuns, readRegressionLimits } from '../../app/history/gate.ts';
import { type GateFlags, gateOptions, hasBudget } from '../../app/history/gate-flags.ts';
import { s3Options } from '../../app/options/artifact-store.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { type SourceFlags, sourceOptions } from '../../app/options/source-flags.ts';
import { outFlagPaths, outputPathProblems, runInputsOf } from '../../app/output-paths.ts';
import { secretsOf } from '../../app/report/reproduction.ts';
import { openSources } from '../../app/report/sources.ts';
import { readStartRecord } from '../../app/report/start-record.ts';
import { wantsColor } from '../../app/run/live-dashboard.ts';
import { type SummaryMode, summaryModeOption } from '../../app/run-report.ts';
import { EXIT, fail, ok, type Result } from '../../base/errors.ts';
import { allResults, problemsIn } from '../../base/results.ts';
import { suggestion } from '../../base/suggest.ts';
import type { BudgetVerdict } from '../../results/judge/compare/evaluate.ts';
import type { ComparedRun } from '../../results/judge/compare/runs.ts';
import { comparableRun, runWithoutSecrets, spelledOutSecrets } from '../../results/judge/compare/secrets.ts';
import { comparePage, type EvaluatedRun } from '../../results/present/html/compare-page.ts';
import { junitComparison } from '../../results/present/outputs/junit.ts';
import { markdownComparison } from '../../results/present/outputs/markdown.ts';
import { openSummaryFile } from '../../results/present/outputs/summary-file.ts';
import { renderComparison } from '../../results/present/terminal/comparison.ts';

interface Flags extends GateFlags, SourceFlags {
  readonly out: readonly string[];
  readonly json?: boolean;
  readonly color: boolean;
  readonly summaryMode: SummaryMode;
}

interface ComparisonSet {
  readonly first: ComparedRun;
  readonly others: readonly EvaluatedRun[];
}

/** Limited by the number of chart colors. */
const RUNS_MAX = 6;

/** Merges the budget verdicts of all runs. A regression takes precedence over a run that cannot be evaluated. */
function mergeBudgetVerdicts(others: readonly EvaluatedRun[]): BudgetVerdict {
  const runArguments = (label: string, text: string): string => (others.length === 1 ? text : `${label}: ${text}`);
  const exits = others.map(({ budget }) => budget?.exit ?? 'pass').filter((exit) => exit !== 'pass');
  return {
    exit: exits.includes('thresholdFailed') ? 'thresholdFailed' : (exits.find((exit) => exit !== 'inconclusive') ?? exits[0] ?? 'pass'),
    isInconclusive: exits.every((exit) => exit === 'inconclusive') && others.some(({ budget }) => budget?.isInconclusive),
    obstacles: others.flatMap(({ label, budget }) => budget?.obstacles.map((text) => runArguments(label, text)) ?? []),
    results: others.flatMap(
      ({ label, budget }) => budget?.results.map((result) => ({ ...result, what: runArguments(label, result.what) })) ?? [],
    ),
  };
}

const OUTPUT_RENDERERS: Readonly<Record<string, (compared: ComparisonSet) => string>> = {
  html: ({ first, others }) => comparePage(first, others),
  junit: ({ others }) => junitComparison(others[0]!.summary, mergeBudgetVerdicts(others)),
  md: ({ first, others }) =>
    others.map((other) => markdownComparison({ ...other, first: first.summary, second: other.summary })).join('\n'),
};

function openFile(text: string, isGate: boolean): Result<(compared: ComparisonSet) => void> {
  const [, name = text, path = ''] = /^([^=]*)=(.*)$/s.exec(text) ?? [];
  const textOf = Object.hasOwn(OUTPUT_RENDERERS, name) ? OUTPUT_RENDERERS[name] : undefined;
  if (textOf === undefined)
    return fail({
      code: 'QUILT_OUT',
      message: `--out ${name}: compare does not support this output`,
      hint: suggestion(name, Object.keys(OUTPUT_RENDERERS)),
    });
  if (name === 'junit' && !isGate)
    return fail({ code: 'QUILT_OUT', message: '--out junit: a budget is required', hint: 'add --max-worse 10%' });
  const opened = openSummaryFile(name, path);
  return opened.ok ? ok((compared) => opened.value(textOf(compared))) : opened;
}

async function readRuns(runArguments: readonly string[], flags: Flags): Promise<Result<readonly ComparedRun[]>> {
  const { baseline } = flags;
  const [runPath = LATEST_RUN, ...more] = runArguments;
  const sources = await openSources(flags);
  if (!sources.ok) return sources;
  const runs: Result<ComparedRun>[] = [];
  if (baseline !== undefined)
    runs.push(await withBaselineStore(flags, readStartRecord(runPath)?.scenario, (store) => readBaseline(store, baseline)));
  for (const location of [runPath, ...more]) runs.push(await readRun(location, flags, sources.value));
  return allResults(runs);
}

/** Includes the summaries as they were recorded, except for secrets. */
function jsonOf(recorded: readonly ComparedRun[], others: readonly EvaluatedRun[], secrets: readonly string[]): string {
  const runs = recorded.map((each) => runWithoutSecrets(each, secrets));
  const [second, ...more] = others.map(({ budget, comparison }, index) => ({
    second: runs[index + 1]!.summary,
    ...(budget === null ? {} : { budget: { exitCode: EXIT[budget.exit], ...budget } }),
    comparison,
  }));
  return JSON.stringify({ first: runs[0]!.summary, ...second, ...(more.length === 0 ? {} : { more }) });
}

async function compare(cmd: Command): Promise<void> {
  const flags = cmd.opts<Flags>();
  const { length } = cmd.args;
  if (flags.baseline === undefined && length < 2)
    cmd.error(`error: missing required argument '${length === 0 ? 'first' : 'second'}', or --baseline NAME`);
  if (length + (flags.baseline === undefined ? 0 : 1) > RUNS_MAX)
    cmd.error(`error: at most ${RUNS_MAX} runs can be compared; use quilt-swarm trend for more`);
  const runs = await readRuns(cmd.args, flags);
  const limits = readRegressionLimits(flags);
  const pathProblems = outputPathProblems(outFlagPaths(flags.out), (length === 0 ? [LATEST_RUN] : cmd.args).flatMap(runInputsOf));
  const files = pathProblems.length > 0 ? fail(...pathProblems) : allResults(flags.out.map((text) => openFile(text, hasBudget(flags))));
  if (!runs.ok || !limits.ok || !files.ok) return finishWithProblems(problemsIn([runs, limits, files]));
  const storedSecrets = cmd.args.length === 0 ? secretsOf(LATEST_RUN) : cmd.args.flatMap(secretsOf);
  const secrets = [...storedSecrets, ...spelledOutSecrets(runs.value, limits.value.budgets)];
  const first = comparableRun(runs.value[0]!, secrets);
  const evaluated = await evaluateRuns(first, runs.value.slice(1), limits.value, secrets);
  if (!evaluated.ok) return finishWithProblems(evaluated.problems);
  const others = evaluated.value;
  if (flags.json) out(jsonOf(runs.value, others, secrets));
  else {
    const format = { color: wantsColor(flags.color), columns: columns(), isUnlimitedWidth: !isTty() };
    for (const { summary, budget, comparison } of others)
      write(`${renderComparison(first.summary, summary, format, budget, comparison, flags.summaryMode).join('\n')}\n`);
  }
  for (const writeTo of files.value) writeTo({ first, others });
  finish(mergeBudgetVerdicts(others).exit);
}

/** A script that reads the text needs every row, and a person needs one screen. */
const modeOption = (): Option =>
  summaryModeOption('compact shows what changed; full shows every budget and value, and both runs side by side').default(
    isTty() ? 'compact' : 'full',
    'compact on a terminal, otherwise full',
  );

export function command(): Command {
  const cmd: Command = new Command('compare')
    .description(
      'compare runs and show which differences are statistically significant; with --max-worse or --budget, fail on a regression',
    )
    .addArgument(
      new PathArgument('[first]', 'run folder, STORE#RUN or summary.json; this is the reference run, unless --baseline is given'),
    )
    .addArgument(new PathArgument('[second]', `run to compare with the reference (default with --baseline: ${LATEST_RUN})`))
    .addArgument(new PathArgument('[more...]', 'more runs to compare'))
    .action(() => compare(cmd));
  for (const option of [...gateOptions(), ...s3Options(), ...sourceOptions()]) cmd.addOption(option);
  return cmd
    .option('--out <name=file>', 'also write the comparison to html=FILE, junit=FILE or md=FILE; repeatable', repeated, [])
    .addOption(modeOption())
    .option('--json', 'print the summaries, differences and budget results as JSON')
    .option('--no-color', 'disable colored output');
}
