// Decides which of two reports of the same run is more complete. An isolated node writes a local report, which may
// arrive before or after the swarm's, so the latest report is not necessarily the best. Both the page and the server
// use this rule.

import type { Summary } from '../results/schemas/summary-types.ts';

/** Returns whether the report covers the whole swarm, so that no report with more measurements will follow. */
export const coversWholeSwarm = ({ run }: Summary): boolean => run.madeAloneBy === undefined;

/** Returns false for reports of different runs. */
export function isMoreComplete(report: Summary, previous: Summary): boolean {
  if (report.run.runId !== previous.run.runId) return false;
  if (coversWholeSwarm(report) !== coversWholeSwarm(previous)) return coversWholeSwarm(report);
  if (report.integrity.windows !== previous.integrity.windows) return report.integrity.windows > previous.integrity.windows;
  // The command that started the run can amend the swarm's verdict, for example because a budget is exceeded.
  return report.command !== undefined && previous.command === undefined;
}
