// Formats problems with one line each: the position, the error, and then the hint. Terminals and logs use the same
// format, and color only highlights the position and the hint. Problems are sorted by line, so that they can be fixed
// from top to bottom.

import type { Problem } from '../errors.ts';
import { sanitizeLine } from '../sanitize-text.ts';

const RED = '\u001b[31m';
const DIM = '\u001b[2m';
const RESET = '\u001b[0m';

/** `scenario.yaml:12:5  groups.viewers.load.shape[1].over  must be a duration  (10s, 1m30s)` */
export function renderProblem(problem: Problem, withColor = false): string {
  const colorize = (code: string, text: string): string => (withColor && text !== '' ? `${code}${text}${RESET}` : text);
  const position = problem.line === undefined ? '' : `:${problem.line}:${problem.column ?? 1}`;
  const location = problem.file === undefined ? '' : sanitizeLine(`${problem.file}${position}`);
  const hint = problem.hint === undefined ? '' : colorize(DIM, `(${sanitizeLine(problem.hint)})`);
  return [colorize(RED, location), sanitizeLine(problem.key ?? ''), sanitizeLine(problem.message), hint]
    .filter((part) => part !== '')
    .join('  ');
}

/** Formats an informational note about a file. */
export const renderNote = (note: Problem): string => `note: ${renderProblem(note)}`;

/** More problems than this usually mean that the file is of the wrong kind. */
const PROBLEMS_SHOWN_MAX = 50;

/** Formats the problems in file order, followed by a line with their count. */
export function renderProblems(problems: readonly Problem[], withColor = false): string {
  const lines = sortProblems(problems)
    .slice(0, PROBLEMS_SHOWN_MAX)
    .flatMap((problem) => [renderProblem(problem, withColor), ...(problem.details ?? []).map(sanitizeLine)]);
  if (problems.length > PROBLEMS_SHOWN_MAX) lines.push(`... and ${problems.length - PROBLEMS_SHOWN_MAX} more`);
  const files = new Set(problems.map((problem) => problem.file).filter((file) => file !== undefined));
  const fileSuffix = files.size === 1 ? ` in ${sanitizeLine([...files][0] ?? '')}` : '';
  return [...lines, `${problems.length} ${problems.length === 1 ? 'problem' : 'problems'}${fileSuffix}`].join('\n');
}

/** Stable sort by file and line. Problems without a line, such as those of the command line, come first. */
export function sortProblems(problems: readonly Problem[]): Problem[] {
  return [...problems].sort(
    (a, b) => (a.file ?? '').localeCompare(b.file ?? '') || (a.line ?? 0) - (b.line ?? 0) || (a.column ?? 0) - (b.column ?? 0),
  );
}

/** Formats a key path: `groups`, `viewers`, `shape`, 1 becomes `groups.viewers.shape[1]`. Keys with special characters are quoted. */
export function keyText(path: readonly PropertyKey[]): string {
  let text = '';
  for (const step of path) {
    if (typeof step === 'number') text += `[${step}]`;
    else if (/^[\w-]+$/.test(String(step))) text += text === '' ? String(step) : `.${String(step)}`;
    else text += `['${String(step)}']`;
  }
  return text;
}
