// The verdict in a terminal summary: the headline, the reasons, and the main reason with its hint.

import { sanitizeLine } from '../../../base/sanitize-text.ts';
import type { Summary, VerdictReason } from '../../schemas/summary-types.ts';
import { declarationBlocks } from '../view/declarations.ts';
import { mainReasonOf } from '../view/main-reason.ts';
import { outcomeOf, runDurationText } from '../view/outcome.ts';
import type { TerminalPage } from './page.ts';
import { displayWidth, justify, truncate, wrap } from './text.ts';

const OUTCOME_TONES = { pass: 'good', fail: 'bad', tainted: 'warn', stopped: 'warn', partial: 'warn', inconclusive: 'warn' } as const;
const NAME_WIDTH_MIN = 12;
const NAME_WIDTH_MAX = 40;

export function headline(summary: Summary, { style, width }: TerminalPage): string {
  const { verdict, run } = summary;
  const outcome = outcomeOf(verdict);
  const badge = style.badge(outcome.toUpperCase(), OUTCOME_TONES[outcome]);
  const author = run.madeAloneBy === undefined ? '' : `measured by ${sanitizeLine(run.madeAloneBy)} only · `;
  const facts = `${style.dim(`${author}${runDurationText(summary)} · run ${sanitizeLine(run.runId)} · exit ${verdict.exitCode}`)}  `;
  // A long name is shortened so that the duration and the exit code stay on the line.
  const room = width - displayWidth(badge) - displayWidth(facts) - 4;
  const name = truncate(sanitizeLine(run.scenario), room < NAME_WIDTH_MIN ? NAME_WIDTH_MAX : Math.min(room, NAME_WIDTH_MAX));
  return justify(` ${badge} ${style.bold(name)}`, facts, width);
}

export function reasonLines({ level, message }: VerdictReason, { style, truncateAt }: TerminalPage): string[] {
  const paint = { fail: style.bad, taint: style.warn, note: style.dim }[level];
  return wrap(sanitizeLine(message), truncateAt - 6).map(
    (line, index) => `  ${paint(index === 0 ? '•' : ' ')} ${level === 'note' ? style.dim(line) : line}`,
  );
}

/** The lines are neither wrapped nor truncated, because users paste them. */
export function declarationLines({ verdict }: Summary, { style }: TerminalPage): string[] {
  return declarationBlocks(verdict).flatMap(({ heading, lines }) => [
    `    ${style.dim(sanitizeLine(heading))}`,
    ...lines.map((line) => `      ${sanitizeLine(line)}`),
  ]);
}

export function mainReasonLines(summary: Summary, { style, truncateAt }: TerminalPage): string[] {
  const { text, hint } = mainReasonOf(summary);
  const paint = style[OUTCOME_TONES[summary.verdict.isInconclusive ? 'inconclusive' : summary.verdict.verdict]];
  const advice = hint === null ? [] : wrap(sanitizeLine(hint), truncateAt - 6);
  return [...wrap(sanitizeLine(text), truncateAt - 6).map((line) => paint(line)), ...advice].map((line) => `    ${line}`);
}

/** The run folder, or the run's address in an artifact store. Callers never truncate it, because users paste it. */
export function reportPath({ files, verdict }: Summary): string | null {
  // Without its summary, the folder has no report to point to.
  if (verdict.exit === 'storageFailed' && !files.some(({ what }) => what === 'summary')) return null;
  const found = files.find(({ what }) => what.endsWith('folder') || what === 'artifact store');
  return found === undefined ? null : sanitizeLine(found.path);
}
