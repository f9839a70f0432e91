// Faults in the summary: what is still broken, before anything else; the impact table, with what is known of each fault
// below it; and the hosts that scouts watched. The words are report/impact/words.ts.

import { clean } from '../../node/base/clean-text.ts';
import type { FaultsSummary, PlaySummary } from '../../node/report/impact/types.ts';
import {
  HOST_TITLES,
  hostRows,
  IMPACT_TITLES,
  impactCells,
  playDetails,
  playName,
  playText,
  stuckOf,
} from '../../node/report/impact/words.ts';
import type { Summary } from '../../node/report/summary-types.ts';
import { formatDuration } from '../../node/report/units.ts';
import { heading, more, type Page } from './page.ts';
import { type Cell, type Column, renderTable } from './table.ts';
import { padRight, wrap } from './text.ts';

const PLAYS_SHOWN = 40;
const COMPACT_PLAYS_SHOWN = 6;
const HOSTS_SHOWN = 16;
const LABEL_WIDTH = 13;
/** Columns that a narrow page does without, the last first. */
const OPTIONAL: readonly string[] = ['failed starts', 'first effect', 'for', 'errors', 'reconnected', 'counted', 'in max', 'out max'];

/** Commands are neither cut nor wrapped: they are there to be pasted. */
export const stuckLines = (summary: Summary, { style, edge }: Page): string[] =>
  stuckOf(summary).flatMap(({ text, commands }) => [
    ...wrap(clean(text), edge - 4).map((line) => `  ${style.bold(style.bad(line))}`),
    ...commands.flatMap((command) => command.split('\n').map((line, at) => `${at === 0 ? '      ' : ''}${clean(line)}`)),
  ]);

function tableOf(titles: readonly string[], rows: readonly Cell[][], { style, edge }: Page): string[] {
  const columns = titles.map((title, at): Column => {
    if (at === 0) return { title: '', align: 'left', isFlexible: true };
    return {
      title,
      align: title === 'counted' ? 'left' : 'right',
      ...(OPTIONAL.includes(title) ? { optional: OPTIONAL.indexOf(title) } : {}),
    };
  });
  return renderTable({ columns, width: edge - 2, indent: 4, paintTitle: style.dim, hasTitles: true }, rows);
}

const namedRow = (texts: readonly string[], { style }: Page): Cell[] =>
  texts.map((text, at) => ({ text: clean(text), ...(at === 0 ? { paint: style.name } : {}) }));

function playRow(play: PlaySummary, page: Page): Cell[] {
  const { good, warn, bad } = page.style;
  const paint = { unfelt: good, recovered: good, unknown: warn, 'not-recovered': bad }[play.impact?.outcome ?? 'unknown'];
  return namedRow(impactCells(play), page).map((cell, at) => (IMPACT_TITLES[at] === 'recovery' ? { ...cell, paint } : cell));
}

function playLines(play: PlaySummary, { style, edge }: Page): string[] {
  const details = playDetails(play).flatMap(([label, texts]) =>
    texts
      .flatMap((text) => wrap(clean(text), edge - LABEL_WIDTH - 8))
      .map((line, at) => `      ${padRight(style.dim(at === 0 ? label : ''), LABEL_WIDTH)}${line}`),
  );
  const title = wrap(clean(`${playName(play)}: ${playText(play)}`), edge - 6).map((line) => `    ${style.name(line)}`);
  return details.length === 0 ? [] : ['', ...title, ...details];
}

const impactHeading = ({ stepMs }: FaultsSummary, page: Page): string =>
  heading('FAULT IMPACT', `recovery is timed from the end of the fault · ±${formatDuration(stepMs + 1000)}`, page);

const isUnhealed = ({ hosts }: PlaySummary): boolean => hosts.some(({ state }) => state === 'stuck' || state === 'unconfirmed');

/** Sorts what the reader needs most to the top: no recovery before slow recovery. */
function severityOf(play: PlaySummary): number {
  const { impact } = play;
  if (isUnhealed(play)) return Number.MAX_SAFE_INTEGER;
  if (impact?.outcome === 'not-recovered') return Number.MAX_SAFE_INTEGER - 1;
  return impact === null || impact.outcome === 'unknown' ? Number.MAX_SAFE_INTEGER - 2 : (impact.recoveryMs ?? -1);
}

/** The table alone, in time order. Of many faults it lists the worst, and every one that was not healed. */
export function compactImpactLines({ faults }: Summary, page: Page): string[] {
  if (faults === undefined || faults.plays.length === 0) return [];
  const { plays } = faults;
  const worst = new Set(plays.toSorted((left, right) => severityOf(right) - severityOf(left)).slice(0, COMPACT_PLAYS_SHOWN));
  const rows = plays.filter((play) => worst.has(play) || isUnhealed(play)).map((play) => playRow(play, page));
  return [impactHeading(faults, page), ...tableOf(IMPACT_TITLES, rows, page), ...more(plays.length - rows.length, 'fault', page)];
}

export function impactLines({ faults }: Summary, page: Page): string[] {
  if (faults === undefined) return [];
  const shown = faults.plays.slice(0, PLAYS_SHOWN);
  const rows = shown.map((play) => playRow(play, page));
  const method = wrap(clean(faults.method), page.width - 6).map((line) => `    ${page.style.dim(line)}`);
  return [
    impactHeading(faults, page),
    ...tableOf(IMPACT_TITLES, rows, page),
    ...more(faults.plays.length - shown.length, 'fault', page),
    ...shown.flatMap((play) => playLines(play, page)),
    ...(shown.some(({ impact }) => impact !== null) ? ['', ...method] : []),
  ];
}

export function hostLines({ hosts = [] }: Summary, page: Page): string[] {
  const rows = hosts.slice(0, HOSTS_SHOWN).flatMap((host) => hostRows(host).map((texts) => namedRow(texts, page)));
  if (rows.length === 0) return [];
  return [
    heading('HOSTS', 'measured by scouts', page),
    ...tableOf(HOST_TITLES, rows, page),
    ...more(hosts.length - HOSTS_SHOWN, 'host', page),
  ];
}
