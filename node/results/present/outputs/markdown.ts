// `--out md=FILE` writes the result as Markdown, for a merge request or a CI job summary. For a run it has the story and the
// sections, with the details folded. For a comparison it has the budgets, the differences and the requests of both runs.

import { ok } from '../../../base/errors.ts';
import { sanitizeLine } from '../../../base/sanitize-text.ts';
import type { BudgetVerdict } from '../../judge/compare/evaluate.ts';
import type { RunComparisonResult } from '../../judge/compare/runs.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { type Block, omittedText, textBlocks } from '../view/blocks.ts';
import { requestComparison } from '../view/comparison.ts';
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
import { loadText, runTitle } from '../view/load-text.ts';
import { outcomeOf } from '../view/outcome.ts';
import { placedSectionsOf, type Section, type SectionId } from '../view/sections.ts';
import { storyOf } from '../view/story.ts';
import { documentTable, isNumeric, type Table, type TableCell } from '../view/table.ts';
import type { OutputType } from './output.ts';
import { openSummaryFile } from './summary-file.ts';

/** Maximum number of rows in a table, so that the text stays readable in a merge request. */
const ROWS_MAX = 30;
/** These would take several times the space of the rest. */
const LEFT_OUT: readonly SectionId[] = ['metrics', 'events', 'files'];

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

/** Code is indented, so that no content can terminate it early. */
const blockLines = (blocks: readonly Block[]): string[] =>
  blocks.flatMap((block) => {
    if (block.kind === 'code') return ['', ...block.lines.map((line) => `    ${sanitizeLine(line)}`)];
    if (block.kind === 'group') return ['', `**${escapeMarkdown(block.title)}**`, ...blockLines(block.blocks)];
    if (block.kind === 'text') return ['', `${block.label ? `*${escapeMarkdown(block.label)}* ` : ''}${escapeMarkdown(block.text)}`];
    const { table: shown, omitted = '' } = block.excerpt ?? { table: block.table };
    // Every threshold is listed.
    const rowsMax = block.overflow === 'wrap' ? Number.POSITIVE_INFINITY : ROWS_MAX;
    const rest = [omittedText(shown.rows.length - rowsMax, 'row'), omitted].filter((text) => text !== '');
    return [...table(shown, rowsMax), ...rest.flatMap((text) => ['', `… ${text}`])];
  });

function sectionLines({ id, title, note, blocks, place }: Section): string[] {
  if (blocks.length === 0 || LEFT_OUT.includes(id)) return [];
  const hiddenText = omittedText(blocks.length - ROWS_MAX, 'item');
  const content = [
    ...(note ? ['', `*${escapeMarkdown(note)}*`] : []),
    ...blockLines([...blocks.slice(0, ROWS_MAX), ...textBlocks([hiddenText])]),
  ];
  return place === 'detail'
    ? ['', `<details><summary>${title}</summary>`, ...content, '', '</details>']
    : ['', `#### ${title}`, ...content];
}

export function markdownText(summary: Summary): string {
  const { run, verdict } = summary;
  const { alerts, result, causes, advice } = storyOf(summary);
  const { lead, body, detail } = placedSectionsOf(summary);
  const items = causes.map((text) => `- ${escapeMarkdown(text)}`);
  const lines = [
    ...blockLines(alerts),
    '',
    `### ${outcomeOf(verdict).toUpperCase()}: ${escapeMarkdown(runTitle(run))}`,
    '',
    `**${escapeMarkdown(result)}**`,
    ...(items.length === 0 ? [] : ['', ...items]),
    '',
    `${escapeMarkdown(loadText(summary))}; exit code ${verdict.exitCode}, run \`${run.runId.replace(/[^\w-]/g, '')}\``,
    ...blockLines(advice),
    ...[...lead, ...body, ...detail].flatMap(sectionLines),
  ];
  return `${lines.slice(1).join('\n')}\n`;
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
