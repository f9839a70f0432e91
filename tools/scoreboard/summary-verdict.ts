// The verdict in a terminal summary: the headline, the reasons, and the main reason with its hint.

import { clean } from '../../node/base/clean-text.ts';
import { firstReason } from '../../node/report/first-reason.ts';
import type { Reason, Summary } from '../../node/report/summary-types.ts';
import { outcomeOf, ranText } from '../../node/report/view/outcome.ts';
import type { Page } from './page.ts';
import { displayWidth, spread, truncate, wrap } from './text.ts';

const MEANING = { pass: 'good', fail: 'bad', tainted: 'warn', stopped: 'warn' } as const;
const NAME_WIDTH_MIN = 12;
const NAME_WIDTH_MAX = 40;

export function headline({ verdict, run }: Summary, { style, width }: Page): string {
  const outcome = outcomeOf(verdict);
  const badge = style.badge(outcome.toUpperCase(), MEANING[outcome]);
  const ran = run.madeAloneBy === undefined ? ranText(run) : `measured by ${clean(run.madeAloneBy)} only · ${ranText(run)}`;
  const facts = `${style.dim(`${ran} · run ${clean(run.runId)} · exit ${verdict.exitCode}`)}  `;
  // A long name is shortened so that the duration and the exit code stay on the line.
  const room = width - displayWidth(badge) - displayWidth(facts) - 4;
  const name = truncate(clean(run.scenario), room < NAME_WIDTH_MIN ? NAME_WIDTH_MAX : Math.min(room, NAME_WIDTH_MAX));
  return spread(` ${badge} ${style.bold(name)}`, facts, width);
}

export function reasonLines({ level, message }: Reason, { style, edge }: Page): string[] {
  const paint = { fail: style.bad, taint: style.warn, note: style.dim }[level];
  return wrap(clean(message), edge - 6).map(
    (line, index) => `  ${paint(index === 0 ? '•' : ' ')} ${level === 'note' ? style.dim(line) : line}`,
  );
}

export function mainReasonLines(summary: Summary, { style, edge }: Page): string[] {
  const { text, remedy } = firstReason(summary);
  const paint = { pass: style.good, fail: style.bad, tainted: style.warn }[summary.verdict.verdict];
  const advice = remedy === null ? [] : wrap(clean(remedy), edge - 6);
  return [...wrap(clean(text), edge - 6).map((line) => paint(line)), ...advice].map((line) => `    ${line}`);
}

/** The run folder, or the run's address in an artifact store. Callers never truncate it, because users paste it. */
export function reportPath({ files }: Summary): string | null {
  const found = files.find(({ what }) => what.endsWith('folder') || what === 'artifact store');
  return found === undefined ? null : clean(found.path);
}
