// Renders the table of exit codes, with the meaning of each and advice for it.

import { EXIT, type ExitName } from '../../node/base/errors.ts';
import { EXIT_HELP } from '../../node/cli/exit-help.ts';
import { escapeText, type Page, table } from './markdown.ts';

export function exitCodesPage(): Page {
  const rows = (Object.keys(EXIT) as ExitName[]).map((name) => {
    const { meaning, advice } = EXIT_HELP[name];
    return [String(EXIT[name]), escapeText(meaning), escapeText(advice)];
  });
  const blocks = [
    `The codes match those of k6 where it has an equivalent. If several apply to a run, the order of the [verdict rules](verdict.md) decides.
    [Troubleshooting](../support/troubleshooting.md) has advice by symptom.`,
    table(['Exit code', 'Meaning', 'What to do'], rows),
  ];
  return { path: 'exit-codes.md', title: 'Exit codes', summary: 'What each code means, and what to do about it.', blocks };
}
