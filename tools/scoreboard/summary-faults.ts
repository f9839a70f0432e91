// The fault sections of a terminal summary: faults that are still active, the impact table with the details of each
// fault, and the hosts that scouts monitored.

import { clean } from '../../node/base/clean-text.ts';
import type { FaultsSummary, PlaySummary } from '../../node/report/impact/types.ts';
import { playDetails, playName, playText, stuckOf } from '../../node/report/impact/words.ts';
import type { Summary } from '../../node/report/summary-types.ts';
import { formatDuration } from '../../node/report/units.ts';
import { hostTable, impactTable } from '../../node/report/view/faults.ts';
import { more, type Page } from './page.ts';
import { sectionLines } from './sections.ts';
import { padRight, wrap } from './text.ts';

const PLAYS_SHOWN = 40;
const COMPACT_PLAYS_SHOWN = 6;
const HOSTS_SHOWN = 16;
const LABEL_WIDTH = 13;

/** Commands are neither truncated nor wrapped, so that they can be pasted. */
export const stuckLines = (summary: Summary, { style, edge }: Page): string[] =>
  stuckOf(summary).flatMap(({ text, commands }) => [
    ...wrap(clean(text), edge - 4).map((line) => `  ${style.bold(style.bad(line))}`),
    ...commands.flatMap((command) => command.split('\n').map((line, at) => `${at === 0 ? '      ' : ''}${clean(line)}`)),
  ]);

function playLines(play: PlaySummary, { style, edge }: Page): string[] {
  const details = playDetails(play).flatMap(([label, texts]) =>
    texts
      .flatMap((text) => wrap(clean(text), edge - LABEL_WIDTH - 8))
      .map((line, at) => `      ${padRight(style.dim(at === 0 ? label : ''), LABEL_WIDTH)}${line}`),
  );
  const title = wrap(clean(`${playName(play)}: ${playText(play)}`), edge - 6).map((line) => `    ${style.name(line)}`);
  return details.length === 0 ? [] : ['', ...title, ...details];
}

const impactTableLines = ({ stepMs, plays }: FaultsSummary, shown: readonly PlaySummary[], page: Page): string[] => [
  ...sectionLines({ ...impactTable(shown), note: `recovery is timed from the end of the fault · ±${formatDuration(stepMs + 1000)}` }, page),
  ...more(plays.length - shown.length, 'fault', page),
];

const isUnhealed = ({ hosts }: PlaySummary): boolean => hosts.some(({ state }) => state === 'stuck' || state === 'unconfirmed');

/** Ranks a fault by severity: not healed, then not recovered, then unknown, then by recovery time. */
function severityOf(play: PlaySummary): number {
  const { impact } = play;
  if (isUnhealed(play)) return Number.MAX_SAFE_INTEGER;
  if (impact?.outcome === 'not-recovered') return Number.MAX_SAFE_INTEGER - 1;
  return impact === null || impact.outcome === 'unknown' ? Number.MAX_SAFE_INTEGER - 2 : (impact.recoveryMs ?? -1);
}

/** Returns only the table, in time order. With many faults, it lists the most severe ones and all that were not healed. */
export function compactImpactLines({ faults }: Summary, page: Page): string[] {
  if (faults === undefined || faults.plays.length === 0) return [];
  const { plays } = faults;
  const worst = new Set(plays.toSorted((left, right) => severityOf(right) - severityOf(left)).slice(0, COMPACT_PLAYS_SHOWN));
  return impactTableLines(
    faults,
    plays.filter((play) => worst.has(play) || isUnhealed(play)),
    page,
  );
}

export function impactLines({ faults }: Summary, page: Page): string[] {
  if (faults === undefined) return [];
  const shown = faults.plays.slice(0, PLAYS_SHOWN);
  const method = wrap(clean(faults.method), page.width - 6).map((line) => `    ${page.style.dim(line)}`);
  return [
    ...impactTableLines(faults, shown, page),
    ...shown.flatMap((play) => playLines(play, page)),
    ...(shown.some(({ impact }) => impact !== null) ? ['', ...method] : []),
  ];
}

export function hostLines({ hosts = [] }: Summary, page: Page): string[] {
  const lines = sectionLines(hostTable(hosts.slice(0, HOSTS_SHOWN)), page);
  return lines.length === 0 ? [] : [...lines, ...more(hosts.length - HOSTS_SHOWN, 'host', page)];
}
