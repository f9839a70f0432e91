// Adds the artifact upload status to a finished summary. The last files reach the store only after the swarm has sealed
// the verdict, so missing artifacts add a note and never change the verdict.

import { plural, truncatedList } from '../../../stats/units.ts';
import type { ArtifactsSummary, Summary, VerdictReason } from '../../schemas/summary-types.ts';

const CODE = 'artifacts-missing';

export function withArtifacts(summary: Summary, artifacts: ArtifactsSummary): Summary {
  const others = summary.verdict.reasons.filter(({ code }) => code !== CODE);
  const reason = missingArtifactsReason(artifacts);
  return { ...summary, artifacts, verdict: { ...summary.verdict, reasons: reason === null ? others : [...others, reason] } };
}

function missingArtifactsReason({ store, gaps, gapsLeftOut, problem }: ArtifactsSummary): VerdictReason | null {
  if (problem !== null) return { code: CODE, level: 'note', message: `the artifacts in ${store} could not be verified: ${problem}` };
  const count = gaps.length + gapsLeftOut;
  if (count === 0) return null;
  const names = [...new Set(gaps.map(({ name }) => name))];
  const shown = truncatedList(names, 3, (rest) => ` and ${plural(rest, 'more node')}`);
  return { code: CODE, level: 'note', message: `artifacts are missing in ${store}: ${plural(count, 'gap')} from ${shown}` };
}
