// The fault sections of a terminal summary: faults that are still active, the impact table with the details of each
// fault, and the hosts that scouts monitored.

import { sanitizeLine } from '../../../base/sanitize-text.ts';
import { formatElapsed } from '../../../stats/units.ts';
import { injectionName } from '../../measure/impact/fault-names.ts';
import type { FaultsSummary, InjectionSummary } from '../../schemas/impact-types.ts';
import type { Summary } from '../../schemas/summary-types.ts';
import { injectionDetails, injectionText, unhealedFaults } from '../view/fault-texts.ts';
import { hostTable, impactTable } from '../view/faults.ts';
import { omittedLines, type TerminalPage } from './page.ts';
import { sectionLines } from './sections.ts';
import { padRight, wrap } from './text.ts';

const INJECTIONS_SHOWN = 40;
const COMPACT_INJECTIONS_SHOWN = 6;
const HOSTS_SHOWN = 16;
const LABEL_WIDTH = 13;

/** Commands are neither truncated nor wrapped, so that they can be pasted. */
export const unhealedFaultLines = (summary: Summary, { style, truncateAt }: TerminalPage): string[] =>
  unhealedFaults(summary).flatMap(({ text, commands }) => [
    ...wrap(sanitizeLine(text), truncateAt - 4).map((line) => `  ${style.bold(style.bad(line))}`),
    ...commands.flatMap((command) => command.split('\n').map((line, index) => `${index === 0 ? '      ' : ''}${sanitizeLine(line)}`)),
  ]);

function injectionLines(injection: InjectionSummary, { style, truncateAt }: TerminalPage): string[] {
  const details = injectionDetails(injection).flatMap(([label, texts]) =>
    texts
      .flatMap((text) => wrap(sanitizeLine(text), truncateAt - LABEL_WIDTH - 8))
      .map((line, index) => `      ${padRight(style.dim(index === 0 ? label : ''), LABEL_WIDTH)}${line}`),
  );
  const title = wrap(sanitizeLine(`${injectionName(injection)}: ${injectionText(injection)}`), truncateAt - 6).map(
    (line) => `    ${style.name(line)}`,
  );
  return details.length === 0 ? [] : ['', ...title, ...details];
}

const impactTableLines = ({ stepMs, plays }: FaultsSummary, shown: readonly InjectionSummary[], page: TerminalPage): string[] => [
  ...sectionLines({ ...impactTable(shown), note: `recovery is timed from the end of the fault · ±${formatElapsed(stepMs + 1000)}` }, page),
  ...omittedLines(plays.length - shown.length, 'fault', page),
];

const isUnhealed = ({ hosts }: InjectionSummary): boolean => hosts.some(({ state }) => state === 'stuck' || state === 'unconfirmed');

/** Ranks a fault by severity: not healed, then not recovered, then unknown, then by recovery time. */
function severityOf(injection: InjectionSummary): number {
  const { impact } = injection;
  if (isUnhealed(injection)) return Number.MAX_SAFE_INTEGER;
  if (impact?.outcome === 'not-recovered') return Number.MAX_SAFE_INTEGER - 1;
  return impact === null || impact.outcome === 'unknown' ? Number.MAX_SAFE_INTEGER - 2 : (impact.recoveryMs ?? -1);
}

/** The table does not show that a fault ended early, or what became of its service. */
function healingRemarkLines(plays: readonly InjectionSummary[], page: TerminalPage): string[] {
  const remarks = plays
    .filter(({ miss }) => miss === undefined)
    .flatMap((play) =>
      play.hosts.flatMap(({ name, state, why }) => (state === 'healed' && why !== '' ? `${injectionName(play)} on ${name}: ${why}` : [])),
    );
  const shown = remarks.slice(0, COMPACT_INJECTIONS_SHOWN);
  return [
    ...shown.flatMap((text) => wrap(sanitizeLine(text), page.truncateAt - 6)).map((line) => `    ${line}`),
    ...omittedLines(remarks.length - shown.length, 'remark', page),
  ];
}

/** Returns the table, in time order. With many faults, it lists the most severe ones and all that were not healed. */
export function compactImpactLines({ faults }: Summary, page: TerminalPage): string[] {
  if (faults === undefined || faults.plays.length === 0) return [];
  const { plays } = faults;
  const worst = new Set(plays.toSorted((left, right) => severityOf(right) - severityOf(left)).slice(0, COMPACT_INJECTIONS_SHOWN));
  const shown = plays.filter((injection) => worst.has(injection) || isUnhealed(injection));
  return [...impactTableLines(faults, shown, page), ...healingRemarkLines(plays, page)];
}

export function impactLines({ faults }: Summary, page: TerminalPage): string[] {
  if (faults === undefined) return [];
  const shown = faults.plays.slice(0, INJECTIONS_SHOWN);
  const method = wrap(sanitizeLine(faults.method), page.width - 6).map((line) => `    ${page.style.dim(line)}`);
  return [
    ...impactTableLines(faults, shown, page),
    ...shown.flatMap((injection) => injectionLines(injection, page)),
    ...(shown.some(({ impact }) => impact !== null) ? ['', ...method] : []),
  ];
}

export function hostLines({ hosts = [] }: Summary, page: TerminalPage): string[] {
  const lines = sectionLines(hostTable(hosts.slice(0, HOSTS_SHOWN)), page);
  return lines.length === 0 ? [] : [...lines, ...omittedLines(hosts.length - HOSTS_SHOWN, 'host', page)];
}
