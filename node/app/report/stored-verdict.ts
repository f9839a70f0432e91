// Keeps the verdict that a run was given when it ended. A report is recomputed from the run's windows, and a release
// whose rules differ from those of the run's release would otherwise turn a stored PASS into a FAIL, or the reverse.
// What the command added to the verdict (command-result.ts) cannot be recomputed at all.

import { join } from 'node:path';
import { REVISION, revisionOf } from '../../results/schemas/revision.ts';
import { SUMMARY_VERSION, type Summary } from '../../results/schemas/summary-types.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { readJson } from './run-metadata.ts';
import { findInvalidSummaryField } from './summary-validation.ts';

/** Equal for two summaries of the same measurements. A verdict does not carry over to more or fewer windows. */
const measurementsOf = ({ run, integrity }: Summary): string => `${run.runId} ${run.durationMs} ${integrity?.windows}`;

export const hasSameMeasurements = (one: Summary, other: Summary): boolean => measurementsOf(one) === measurementsOf(other);

const outcomeOf = ({ verdict, thresholds }: Summary): string =>
  JSON.stringify([verdict.exit, thresholds.map(({ state, limit }) => [state, limit])]);

/** Scripts may rely on the findings and incidents that an earlier release stored, so today's analysis does not replace them. */
function storedFindingsOf({ run, findings, incidents }: Summary): Partial<Summary> {
  const isFromEarlierRelease = revisionOf(run) < REVISION.correctedVerdicts;
  return isFromEarlierRelease && incidents !== undefined ? { findings, incidents } : {};
}

/** Returns `recomputed` with the outcome of the folder's summary.json, if that covers the same windows and differs. */
export function withStoredVerdict(recomputed: Summary, folder: string): Summary {
  const stored = readJson<Summary>(join(folder, RUN_FILES.summary));
  if (stored?.summaryVersion !== SUMMARY_VERSION || findInvalidSummaryField(stored) !== null) return recomputed;
  if (!hasSameMeasurements(stored, recomputed)) return recomputed;
  const explained = { ...recomputed, ...storedFindingsOf(stored) };
  const { verdict, thresholds, events, command } = stored;
  if (command !== undefined) return { ...explained, verdict, thresholds, events, command };
  return outcomeOf(stored) === outcomeOf(recomputed) ? explained : { ...explained, verdict, thresholds, events };
}
