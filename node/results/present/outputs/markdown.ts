// `--out md=FILE` writes the result as Markdown, for a merge request or a CI job summary. For a run it has the verdict,
// thresholds, budgets, errors, faults, requests and delivery. For a comparison it has the budgets, the differences and the requests
// of both runs.

import { ok } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/sanitize-text.ts';
import { formatCount, formatElapsed, plural } from '../../../stats/units.ts';
import type { BudgetVerdict } from '../../judge/compare/evaluate.ts';
import type { RunComparisonResult } from '../../judge/compare/runs.ts';
import { injectionName, searchFindingText } from '../../measure/impact/fault-names.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { backendTable, differingBackends } from '../view/backends.ts';
import { requestComparison } from '../view/comparison.ts';
import { conversationTable, conversationVideoTable } from '../view/conversation.ts';
import { deliveryTable } from '../view/delivery.ts';
import {
  budgetDetails,
  budgetOutcome,
  budgetSentence,
  budgetTable,
  comparisonHeadline,
  differenceTable,
  notableDifferences,
  verdictCounts,
  withoutBudgeted,
} from '../view/differences.ts';
import { injectionDetails, injectionText, unhealedFaults } from '../view/fault-texts.ts';
import { hostTable, impactTable, RECOVERY_NOTE } from '../view/faults.ts';
import { gateTable } from '../view/gate.ts';
import { searchText } from '../view/identifiers.ts';
import { findingTexts } from '../view/incidents.ts';
import { mainReasonOf } from '../view/main-reason.ts';
import { outcomeOf } from '../view/outcome.ts';
import { pictureTable } from '../view/pictures.ts';
import { overallRequests, requestTable } from '../view/requests.ts';
import { thresholdTable, traceText } from '../view/run.ts';
import { buildTable, documentTable, isNumeric, type Table, type TableCell } from '../view/table.ts';
import type { OutputType } from './output.ts';
import { openSummaryFile } from './summary-file.ts';

/** Maximum number of rows in a table, so that the text stays readable in a merge request. */
const ROWS_MAX = 30;
const CAUSES_MAX = 10;

/** Escapes Markdown syntax, because names come from users and targets. */
const escapeMarkdown = (text: string): string => sanitizeLine(text).replace(/[\\`*_{}[\]<>|#@~$&]/g, (found) => `\\${found}`);
const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
const cellText = ({ text, tone }: TableCell): string =>
  tone === 'bad' && text !== '' ? `**${escapeMarkdown(text)}**` : escapeMarkdown(text);

function table(model: Table, rowsMax = ROWS_MAX): string[] {
  const { columns, rows } = documentTable(model);
  if (rows.length === 0) return [];
  return [
    '',
    row(columns.map(({ title }) => title)),
    row(columns.map((column) => (isNumeric(column) ? '---:' : '---'))),
    ...rows.slice(0, rowsMax).map((cells) => row(cells.map(cellText))),
  ];
}

/** Commands are written as indented code, which no content can terminate early. */
const unhealedFaultLines = (summary: Summary): string[] =>
  unhealedFaults(summary).flatMap(({ text, commands }) => {
    const lines = commands.flatMap((command) => command.split('\n'));
    return [`**${escapeMarkdown(text)}**`, '', ...lines.map((line) => `    ${sanitizeLine(line)}`), ''];
  });

function impactLines({ faults, hosts = [] }: Summary): string[] {
  const plays = faults?.plays.slice(0, ROWS_MAX) ?? [];
  const sentences = faults === undefined ? [] : [...faults.searches.map(searchFindingText), `${RECOVERY_NOTE} ${faults.method}`];
  return [
    ...table(impactTable(plays)),
    ...plays.flatMap((injection) => [
      '',
      `**${escapeMarkdown(injectionName(injection))}**: ${escapeMarkdown(injectionText(injection))}`,
      ...injectionDetails(injection).map(([label, texts]) => `- ${label}: ${escapeMarkdown(texts.join('; '))}`),
    ]),
    ...sentences.flatMap((sentence) => ['', escapeMarkdown(sentence)]),
    ...table(hostTable(hosts)),
  ];
}

function findingLines(summary: Summary): string[] {
  const items = findingTexts(summary).map((text, index) => `${index + 1}. ${escapeMarkdown(text)}`);
  return items.length === 0 ? [] : ['', '**Findings**', '', ...items];
}

/** Lists the most frequent causes, each with an identifier to search for in the target's logs. */
function errorLines({ errors }: Summary): string[] {
  const shown = errors.causes.slice(0, CAUSES_MAX);
  const hiddenCount = errors.targetTotal + errors.generatorTotal - shown.reduce((sum, { count }) => sum + count, 0);
  const model = buildTable(shown, [
    { title: 'errors', cell: ({ count }) => formatCount(count) },
    { title: 'cause', kind: 'text', cell: ({ cause, side }) => (side === 'generator' ? `${cause} (load generator)` : cause) },
    { title: 'group', kind: 'text', cell: ({ group }) => group },
    { title: 'example', kind: 'prose', cell: ({ example, exampleMessage = example }) => exampleMessage },
    { title: 'identifier', kind: 'text', cell: ({ identifier, culprit, fields }) => searchText(identifier, culprit) || traceText(fields) },
  ]);
  return [...table(model), ...(hiddenCount > 0 ? ['', `Other causes account for ${plural(hiddenCount, 'error')}.`] : [])];
}

export function markdownText(summary: Summary): string {
  const { run, verdict, thresholds } = summary;
  const { text, hint } = mainReasonOf(summary);
  const outputFailures = verdict.reasons.filter(({ code, message }) => code === 'output-failed' && message !== text);
  return [
    ...unhealedFaultLines(summary),
    `### ${outcomeOf(verdict).toUpperCase()}: ${escapeMarkdown(run.scenario)}`,
    '',
    `${escapeMarkdown(text)}${hint === null ? '' : ` (${escapeMarkdown(hint)})`}`,
    '',
    `${formatElapsed(run.durationMs)}, exit code ${verdict.exitCode}, run \`${run.runId.replace(/[^\w-]/g, '')}\``,
    ...outputFailures.flatMap(({ message }) => ['', escapeMarkdown(message)]),
    ...findingLines(summary),
    ...table(thresholdTable(thresholds), Number.POSITIVE_INFINITY),
    ...table(gateTable(summary)),
    ...errorLines(summary),
    ...impactLines(summary),
    ...table(requestTable(overallRequests(summary))),
    ...table(backendTable(differingBackends(summary))),
    ...table(deliveryTable(summary.delivery)),
    ...table(conversationTable(summary)),
    ...table(conversationVideoTable(summary)),
    ...table(pictureTable(summary.pictures)),
    '',
  ].join('\n');
}

export interface MarkdownComparisonInput {
  readonly first: Summary;
  readonly second: Summary;
  /** Null if no budget was given. */
  readonly budget: BudgetVerdict | null;
  /** Explains why the runs are not comparable; null if they are. */
  readonly warning: string | null;
  readonly comparison?: RunComparisonResult | null;
}

const differenceLines = (comparison: RunComparisonResult, budget: BudgetVerdict | null): string[] => [
  ...[verdictCounts(withoutBudgeted(comparison, budget)), ...comparison.notes].flatMap((text) => ['', escapeMarkdown(text)]),
  ...table(differenceTable(notableDifferences(comparison, budget))),
];

export function markdownComparison({ first, second, budget, warning, comparison = null }: MarkdownComparisonInput): string {
  const outcome = budget === null ? 'Compared' : budgetOutcome(budget).word;
  const ungated = comparison === null ? [] : [comparisonHeadline(comparison)];
  const leading = budget === null ? ungated : [budgetSentence(budget), ...budgetDetails(budget)];
  return [
    `### ${outcome}: ${escapeMarkdown(second.run.scenario)} compared with an earlier run`,
    ...leading.flatMap((text) => ['', escapeMarkdown(text)]),
    ...(warning === null ? [] : ['', escapeMarkdown(warning)]),
    ...table(budgetTable(budget?.results ?? [])),
    ...(comparison === null ? [] : differenceLines(comparison, budget)),
    ...table(requestComparison(first, second, comparison && withoutBudgeted(comparison, budget))),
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
