// The artifacts section of a summary: the size of the store, and the files that are missing from each node.

import { sanitizeLine } from '../../../base/sanitize-text.ts';
import { formatCount } from '../../../stats/units.ts';
import type { ArtifactsSummary, Summary } from '../../schemas/summary-types.ts';
import { artifactStateText } from '../view/run.ts';
import { heading, type TerminalPage } from './page.ts';
import { truncate } from './text.ts';

const GAPS_SHOWN = 6;

export function artifactWarnings(
  { gaps, gapsLeftOut, problem }: ArtifactsSummary,
  gapsMax: number,
  { style, truncateAt }: TerminalPage,
): string[] {
  const warn = (text: string): string => `    ${style.warn('!')} ${truncate(sanitizeLine(text), truncateAt - 8)}`;
  const shown = gaps.slice(0, gapsMax);
  const omittedCount = gaps.length + gapsLeftOut - shown.length;
  return [
    ...(problem === null ? [] : [warn(problem)]),
    ...shown.map(({ node, name, what, detail }) => warn(`${name}: ${what === node ? '' : `${what}: `}${detail}`)),
    ...(omittedCount > 0 ? [style.dim(`    … ${formatCount(omittedCount)} more in the store's artifacts.json`)] : []),
  ];
}

export function artifactLines({ artifacts }: Summary, page: TerminalPage): string[] {
  if (artifacts === undefined) return [];
  return [
    heading('ARTIFACTS', artifactStateText(artifacts), page),
    // A truncated path cannot be pasted.
    `    ${sanitizeLine(artifacts.store)}`,
    ...artifactWarnings(artifacts, GAPS_SHOWN, page),
  ];
}
