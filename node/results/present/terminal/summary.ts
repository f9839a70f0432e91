// Renders the summary of a run in the terminal. Both forms end with the story, so that it stays on the screen. The default
// form has the load and the brief sections before it, and the full form has every section.

import { sanitizeLine } from '../../../base/sanitize-text.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { loadText, runTitle } from '../view/load-text.ts';
import { OUTCOME_TONES, outcomeOf, runDurationText } from '../view/outcome.ts';
import { briefSectionsOf, sectionsOf } from '../view/sections.ts';
import { type Story, storyOf } from '../view/story.ts';
import { blockLines, contentLines, hangingLines } from './blocks.ts';
import { loadCurveLines } from './load-curve.ts';
import { createPage, type TerminalFormat, type TerminalPage } from './page.ts';
import { displayWidth, justify, truncate } from './text.ts';

const COLUMNS_MAX = { compact: 100, full: 140 } as const;
const NAME_WIDTH_MIN = 12;
const NAME_WIDTH_MAX = 40;

/** Puts an empty line before each part that has content. */
const joinParts = (parts: readonly (readonly string[])[]): string[] =>
  parts.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])).map((line) => line.trimEnd());

function badgeOf({ verdict }: Summary, { style }: TerminalPage): string {
  const outcome = outcomeOf(verdict);
  return style.badge(outcome.toUpperCase(), OUTCOME_TONES[outcome]);
}

function headline(summary: Summary, page: TerminalPage): string {
  const { verdict, run } = summary;
  const { style, width } = page;
  const badge = badgeOf(summary, page);
  const author = run.madeAloneBy === undefined ? '' : `measured by ${sanitizeLine(run.madeAloneBy)} only · `;
  const facts = `${style.dim(`${author}${runDurationText(summary)} · run ${sanitizeLine(run.runId)} · exit ${verdict.exitCode}`)}  `;
  // A long name is shortened so that the duration and the exit code stay on the line.
  const room = width - displayWidth(badge) - displayWidth(facts) - 4;
  const name = truncate(sanitizeLine(run.scenario), room < NAME_WIDTH_MIN ? NAME_WIDTH_MAX : Math.min(room, NAME_WIDTH_MAX));
  return justify(` ${badge} ${style.bold(name)}`, facts, width);
}

function storyLines(summary: Summary, { result, causes, advice }: Story, page: TerminalPage): string[] {
  const { style } = page;
  const { exitCode } = summary.verdict;
  return [
    ...hangingLines(` ${badgeOf(summary, page)} `, exitCode === 0 ? result : `${result} · exit ${exitCode}`, page, style.bold),
    ...causes.flatMap((cause) => hangingLines('  • ', cause, page)),
    ...blockLines(advice, page),
  ];
}

/** Returns the lines without line endings. */
export function renderCompactSummary(summary: Summary, format: TerminalFormat): string[] {
  const page = createPage(format, COLUMNS_MAX.compact);
  const story = storyOf(summary);
  return joinParts([
    blockLines(story.alerts, page),
    hangingLines('  ', `${runTitle(summary.run)}: ${loadText(summary)}`, page),
    ...briefSectionsOf(summary).map((section) => contentLines(section, page)),
    storyLines(summary, story, page),
  ]);
}

/** Returns the lines without line endings. */
export function renderSummary(summary: Summary, format: TerminalFormat): string[] {
  const page = createPage(format, COLUMNS_MAX.full);
  const story = storyOf(summary);
  const sections = sectionsOf(summary).map((section) => [
    ...contentLines(section, page),
    ...(section.id === 'load' ? loadCurveLines(summary, page) : []),
  ]);
  return joinParts([
    blockLines(story.alerts, page),
    [headline(summary, page), ...hangingLines('    ', loadText(summary), page)],
    ...sections,
    storyLines(summary, story, page),
  ]);
}
