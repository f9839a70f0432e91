// `--out md=FILE`: the result as Markdown, for a merge request or a job's summary: verdict and why, thresholds, requests.
// Of a comparison: what is over its budget, and each request of both runs.

import { clean } from '../base/clean-text.ts';
import { EXIT, ok } from '../base/errors.ts';
import { type BudgetVerdict, budgetChange, budgetSentence } from '../report/compare-judge.ts';
import { firstReason } from '../report/first-reason.ts';
import {
  HOST_TITLES,
  hostRows,
  IMPACT_TITLES,
  impactCells,
  playDetails,
  playName,
  playText,
  searchText,
  stuckOf,
} from '../report/impact/words.ts';
import type { RequestSummary, Summary } from '../report/summary-types.ts';
import { formatCount, formatDuration, formatMeasured, formatMs, formatRate, formatValue } from '../report/units.ts';
import type { OutputType } from './output.ts';
import { openSummaryFile } from './summary-file.ts';

/** Of the requests; the file is read in a browser's column. */
const ROWS_MAX = 30;

/** Names are the user's, or the target's: text, whatever stands in them. */
const escaped = (text: string): string => clean(text).replace(/[\\`*_{}[\]<>|#@~$&]/g, (found) => `\\${found}`);
const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
const table = (titles: readonly string[], rows: readonly (readonly string[])[]): string[] =>
  rows.length === 0 ? [] : ['', row(titles), row(titles.map((_, at) => (at === 0 ? '---' : '---:'))), ...rows.map(row)];

/** Commands are indented as code: nothing in them can end that. */
const stuckText = (summary: Summary): string[] =>
  stuckOf(summary).flatMap(({ text, commands }) => {
    const lines = commands.flatMap((command) => command.split('\n'));
    return [`**${escaped(text)}**`, '', ...lines.map((line) => `    ${clean(line)}`), ''];
  });

function impactText({ faults, hosts = [] }: Summary): string[] {
  const plays = faults?.plays.slice(0, ROWS_MAX) ?? [];
  const ofPlays = plays.map((play) => impactCells(play).map(escaped));
  const ofHosts = hosts.flatMap(hostRows).map((cells) => cells.map(escaped));
  const sentences = faults === undefined ? [] : [...faults.searches.map(searchText), `Recovery counts from the healing. ${faults.method}`];
  return [
    ...table(IMPACT_TITLES, ofPlays),
    ...plays.flatMap((play) => [
      '',
      `**${escaped(playName(play))}**: ${escaped(playText(play))}`,
      ...playDetails(play).map(([label, texts]) => `- ${label}: ${escaped(texts.join('; '))}`),
    ]),
    ...sentences.flatMap((sentence) => ['', escaped(sentence)]),
    ...table(HOST_TITLES, ofHosts.slice(0, ROWS_MAX)),
  ];
}

export function markdownText(summary: Summary): string {
  const { run, verdict, thresholds, requests } = summary;
  const { text, remedy } = firstReason(summary);
  const time = (ms: number | null): string => (ms === null ? '–' : formatMs(ms));
  const whole = (requests?.rows ?? []).filter(({ group }) => group === null).slice(0, ROWS_MAX);
  return [
    ...stuckText(summary),
    `### ${verdict.verdict.toUpperCase()}: ${escaped(run.scenario)}`,
    '',
    `${escaped(text)}${remedy === null ? '' : ` (${escaped(remedy)})`}`,
    '',
    `${formatDuration(run.durationMs)}, exit code ${verdict.exitCode}, run \`${run.runId.replace(/[^\w-]/g, '')}\``,
    ...table(
      ['threshold', 'measured', ''],
      thresholds.map(({ selector, expression, state, observed, limit, unit, why = 'no samples' }) => [
        escaped(`${selector} ${expression}`),
        observed === null ? why : formatMeasured(observed, limit, unit),
        state === 'pass' ? 'met' : '**not met**',
      ]),
    ),
    ...impactText(summary),
    ...table(
      ['request', 'count', 'per s', 'failed', 'p50', 'p95', 'p99'],
      whole.map(({ name, count, ratePerS, failed, p50, p95, p99 }) => [
        escaped(name),
        formatCount(count),
        formatRate(ratePerS),
        formatCount(failed),
        ...[p50, p95, p99].map(time),
      ]),
    ),
    '',
  ].join('\n');
}

const STATES = { pass: 'met', fail: '**exceeded**', chance: 'may be chance', 'no-samples': '**no samples**' } as const;

export interface ComparedRuns {
  readonly second: Summary;
  readonly pairs: readonly (readonly [RequestSummary | undefined, RequestSummary | undefined])[];
  /** Null = nobody said how much worse it may be. */
  readonly budget: BudgetVerdict | null;
  /** Why the figures of the two are not the same thing; null = they are. */
  readonly warning: string | null;
}

export function markdownComparison({ second, pairs, budget, warning }: ComparedRuns): string {
  const results = budget?.results ?? [];
  const word =
    budget === null ? 'Compared' : budget.exit === 'pass' ? 'PASS' : EXIT[budget.exit] === EXIT.generatorOverloaded ? 'TAINTED' : 'FAIL';
  const both = (pair: (typeof pairs)[number], textOf: (row: RequestSummary) => string): string =>
    pair.map((row) => (row === undefined ? '–' : textOf(row))).join(' → ');
  const time = (ms: number | null): string => (ms === null ? '–' : formatMs(ms));
  return [
    `### ${word}: ${escaped(second.run.scenario)} beside an earlier run`,
    ...(budget === null ? [] : ['', escaped(budgetSentence(budget))]),
    ...(budget?.obstacles ?? []).flatMap((text) => ['', escaped(text)]),
    ...(warning === null ? [] : ['', escaped(warning)]),
    ...table(
      ['budget', 'first', 'second', 'change', ''],
      results
        .slice(0, ROWS_MAX)
        .map((result) => [
          escaped(`${result.what} ${result.budget}`),
          ...[result.first, result.second].map((value) => (value === null ? '–' : formatValue(value, result.unit))),
          budgetChange(result),
          STATES[result.state],
        ]),
    ),
    ...table(
      ['request', 'failed', 'p50', 'p95', 'p99'],
      pairs
        .slice(0, ROWS_MAX)
        .map((pair) => [
          escaped((pair[1] ?? pair[0])?.name ?? ''),
          both(pair, ({ failed }) => formatCount(failed)),
          both(pair, ({ p50 }) => time(p50)),
          both(pair, ({ p95 }) => time(p95)),
          both(pair, ({ p99 }) => time(p99)),
        ]),
    ),
    '',
  ].join('\n');
}

export const markdown: OutputType = {
  scope: 'summary',
  about: 'FILE for the result as Markdown',
  check(argument) {
    const opened = openSummaryFile('md', argument);
    return opened.ok ? ok((summary) => opened.value(markdownText(summary))) : opened;
  },
};
