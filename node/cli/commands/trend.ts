// `quilt-swarm trend [FOLDER|STORE]`: finds the builds at which a scenario's metrics changed, and by how much
// (report/trend). The exit code only shows whether there were runs to analyze, unless --fail-within makes it a gate.

import { Command } from 'commander';
import { out } from '../../adapters/terminal.ts';
import { finish, finishWithProblems, nameValue, repeated, wholeNumber, wholePercent } from '../../app/finish.ts';
import { readHistory } from '../../app/history/run-history.ts';
import { s3Options } from '../../app/options/artifact-store.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { outFlagPaths, outputPathProblems, runInputsOf } from '../../app/output-paths.ts';
import type { OpenFlags } from '../../app/report/open-run.ts';
import { isStoreAddress } from '../../app/report/stored-report.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { allResults, problemsIn } from '../../base/results.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import { type FoundRun, gateExit, trendOf } from '../../results/explain/trend/trend.ts';
import type { Trend } from '../../results/explain/trend/types.ts';
import { serverSeriesHint } from '../../results/judge/compare/server-budgets.ts';
import { selectInRuns } from '../../results/judge/compare/server-selection.ts';
import { trendPage } from '../../results/present/html/trend-page.ts';
import { openSummaryFile } from '../../results/present/outputs/summary-file.ts';
import { planWarning } from '../../results/present/view/run-pairs.ts';
import { trendHeadline, trendLines } from '../../results/present/view/trend.ts';
import type { Tags } from '../../stats/stats-types.ts';
import { type MetricSelector, parseSelector } from '../../stats/threshold-syntax.ts';

interface Flags extends OpenFlags {
  readonly scenario?: string;
  readonly tag: Tags;
  readonly metric: readonly string[];
  readonly last: number;
  readonly minStep: number;
  readonly withTainted?: boolean;
  readonly failWithin?: number;
  readonly out: readonly string[];
  readonly json?: boolean;
  readonly line?: boolean;
}

/** The search is quadratic in the number of runs. */
const RUNS_MAX = 1000;

function selectRuns(location: string, all: readonly FoundRun[], { scenario, tag }: Flags): Result<readonly FoundRun[]> {
  const noRuns = (contents: string, hint: string) => fail({ code: 'QUILT_NO_RUN', message: `${location} holds ${contents}`, hint });
  if (all.length === 0) return noRuns('no run with a summary', 'specify a folder of run folders, or a store: dir:PATH, s3://BUCKET/PREFIX');
  const tagged = all.filter(({ summary }) => Object.entries(tag).every(([name, value]) => summary.run.tags[name] === value));
  if (tagged.length === 0) return noRuns('no run with these tags', 'tag runs with quilt-swarm run --tag NAME=VALUE');
  const byName = Map.groupBy(tagged, ({ summary }) => summary.run.scenario);
  const hint = `select one with --scenario: ${[...byName.keys()].slice(0, 20).join(', ')}`;
  if (scenario === undefined) return byName.size === 1 ? ok(tagged) : noRuns(`runs of ${byName.size} scenarios`, hint);
  const matching = byName.get(scenario);
  return matching === undefined ? noRuns(`no run of ${scenario}`, hint) : ok(matching);
}

function namedMetricOf(text: string, runs: readonly FoundRun[]): Result<MetricSelector> {
  const selector = parseSelector(text);
  const serverRuns = runs.map((run) => ({ ...run, profile: null }));
  if (!selector.ok || selectInRuns(serverRuns, selector.value).some((series) => series !== null)) return selector;
  const hint = serverSeriesHint(selector.value.metric, runs.findLast(({ servers }) => servers?.length) ?? {});
  return fail({ code: 'QUILT_NO_RUN', message: `--metric ${text}: no run has such a metric of scouts, sources or faults`, hint });
}

function openFile(text: string): Result<(trend: Trend) => void> {
  const [, name, path = ''] = /^(html|json)=(.*)$/s.exec(text) ?? [];
  if (name === undefined)
    return fail({ code: 'QUILT_OUT', message: `--out ${text}: trend has no such output`, hint: 'html=FILE or json=FILE' });
  const opened = openSummaryFile(name, path);
  return opened.ok ? ok((trend) => opened.value(name === 'html' ? trendPage(trend) : `${JSON.stringify(trend)}\n`)) : opened;
}

async function showTrend(location: string, flags: Flags): Promise<void> {
  const history = await readHistory(location, flags);
  if (!history.ok) return finishWithProblems(history.problems);
  const readable = history.value.filter((each) => 'summary' in each);
  const found = selectRuns(location, readable, flags);
  if (!found.ok) return finishWithProblems(found.problems);
  const pathProblems = outputPathProblems(
    outFlagPaths(flags.out),
    (isStoreAddress(location) ? [location] : readable.map(({ where }) => where)).flatMap(runInputsOf),
  );
  if (pathProblems.length > 0) return finishWithProblems(pathProblems);
  const named = allResults(flags.metric.map((text) => namedMetricOf(text, found.value)));
  const files = allResults(flags.out.map(openFile));
  if (!named.ok || !files.ok) return finishWithProblems(problemsIn([named, files]));
  const runs = { found: found.value, unreadable: history.value.filter((each) => 'why' in each) };
  const trend = trendOf({
    ...runs,
    isSamePlan: (one, other) => planWarning(one, other) === null,
    stepMin: flags.minStep / 100,
    runsMax: flags.last,
    keepsTainted: flags.withTainted === true,
    namedMetrics: named.value,
  });
  if (flags.json) out(JSON.stringify(trend));
  else for (const line of flags.line ? [trendHeadline(trend)] : trendLines(trend)) out(sanitizeLine(line));
  if (flags.failWithin !== undefined) finish(gateExit(trend, runs, flags.failWithin));
  for (const writeTo of files.value) writeTo(trend);
}

export function command(): Command {
  const trendCommand = new Command('trend')
    .description('find the builds at which the results of a scenario regressed or improved')
    .addArgument(
      new PathArgument('[folder]', 'folder of runs or summaries, or an artifact store such as dir:PATH or s3://BUCKET/PREFIX').default(
        'runs',
      ),
    )
    .option('--scenario <name>', 'scenario to analyze if the runs belong to several')
    .option('--tag <name=value>', 'include only runs with this tag; repeatable', nameValue, {})
    .option(
      '--metric <selector>',
      "count a rise in this metric of scouts, sources or faults as a regression, e.g. 'process_memory{process:app}'; repeatable",
      repeated,
      [],
    )
    .option('--last <runs>', 'number of most recent runs to analyze', wholeNumber(1, RUNS_MAX), 200)
    .option('--min-step <percent>', 'minimum change to report', wholePercent(0, 1000), 5)
    .option('--with-tainted', 'include tainted and briefly late runs, whose measurements are unreliable')
    .option(
      '--fail-within <runs>',
      'exit 99 if a regression began within this many recent runs and still persists',
      wholeNumber(1, RUNS_MAX),
    )
    .option('--out <name=file>', 'also write the result to html=FILE or json=FILE; repeatable', repeated, [])
    .option('--line', 'print a one-line result for CI')
    .option('--json', 'print runs, metrics, step changes and drifts as JSON')
    .action(showTrend);
  for (const option of s3Options()) trendCommand.addOption(option);
  return trendCommand;
}
