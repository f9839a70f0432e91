// A stored result stands. The summary.json that a run wrote is its verdict and its figures, whatever today's rules and
// methods would make of the same windows. The windows only add the measurements that it lacks, and never a judgment.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { SUMMARY_VERSION, type Summary } from '../../results/schemas/summary-types.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { isMapping, type Mapping } from '../../scenario/validate/schema.ts';
import { readJson } from './run-metadata.ts';
import { ISOLATED_END_REASONS } from './stored-run.ts';
import { findInvalidSummaryField } from './summary-validation.ts';

/**
 * What the windows may add to each section. A `closed` section holds judgments, or figures that the verdict quotes, so even
 * its absence stands. A `measured` one is added or completed. The sections of the `analysis` refer to each other, so they are
 * added together or not at all.
 */
const SECTIONS: Readonly<Record<keyof Summary, 'closed' | 'measured' | 'analysis'>> = {
  summaryVersion: 'closed',
  run: 'closed',
  verdict: 'closed',
  thresholds: 'closed',
  defaultThresholds: 'closed',
  toleratedFailures: 'closed',
  command: 'closed',
  errors: 'closed',
  backends: 'closed',
  nodes: 'closed',
  events: 'closed',
  integrity: 'closed',
  faults: 'closed',
  files: 'closed',
  artifacts: 'closed',
  serverLogs: 'closed',
  journeys: 'measured',
  load: 'measured',
  categories: 'measured',
  places: 'measured',
  spending: 'measured',
  requests: 'measured',
  delivery: 'measured',
  warmUp: 'measured',
  webrtc: 'measured',
  conversation: 'measured',
  pictures: 'measured',
  stages: 'measured',
  tls: 'measured',
  hosts: 'measured',
  findings: 'analysis',
  incidents: 'analysis',
  ramps: 'analysis',
};

/** The fields that say what a row of a list is about. */
const ROW_KEYS = ['category', 'metric', 'tags', 'group', 'name', 'type', 'stream', 'node', 'label', 'value', 'transport'];

/** A list keeps its rows and their order. A row is completed only from the one row that is about the same thing. */
function completedRows(stored: readonly unknown[], measured: readonly unknown[]): unknown[] {
  const keyOf = (row: unknown): string => (isMapping(row) ? JSON.stringify(ROW_KEYS.map((key) => row[key])) : '');
  const [storedByKey, measuredByKey] = [Map.groupBy(stored, keyOf), Map.groupBy(measured, keyOf)];
  return stored.map((row) => {
    const matches = measuredByKey.get(keyOf(row));
    return matches?.length === 1 && storedByKey.get(keyOf(row))?.length === 1 ? completed(row, matches[0]) : row;
  });
}

/** Stored values win at every depth. */
function completed(stored: unknown, measured: unknown): unknown {
  if (stored === undefined) return measured;
  if (Array.isArray(stored) && Array.isArray(measured)) return completedRows(stored, measured);
  if (!isMapping(stored) || !isMapping(measured)) return stored;
  return { ...stored, ...Object.fromEntries(Object.entries(measured).map(([key, value]) => [key, completed(stored[key], value)])) };
}

const sectionsOf = (summary: Summary, kind: 'measured' | 'analysis'): Mapping =>
  Object.fromEntries(Object.entries(summary).filter(([name]) => SECTIONS[name as keyof Summary] === kind));

const faultOutcomesOf = ({ faults }: Summary): unknown => faults?.plays.map(({ impact }) => impact?.outcome);

/** Findings say what the faults did, so they must agree with the stored outcomes. */
const mayAddAnalysis = (stored: Summary, evaluated: Summary): boolean =>
  stored.findings === undefined && stored.incidents === undefined && isDeepStrictEqual(faultOutcomesOf(stored), faultOutcomesOf(evaluated));

const measurementsOf = ({ run, integrity }: Summary): string => `${run.runId} ${run.durationMs} ${integrity?.windows}`;

/** Whether two summaries cover the same windows of the same run. */
export const hasSameMeasurements = (one: Summary, other: Summary): boolean => measurementsOf(one) === measurementsOf(other);

/** A node that lost the swarm reported only what it had. That gives way to the swarm's evaluation, or to windows that it lacked. */
function isSuperseded({ run, integrity }: Summary, evaluated: Summary): boolean {
  if (run.madeAloneBy !== undefined && run.madeAloneBy !== evaluated.run.madeAloneBy) return true;
  const isProvisional = run.madeAloneBy !== undefined || ISOLATED_END_REASONS.has(run.end);
  return isProvisional && evaluated.integrity.windows > integrity.windows;
}

/** Returns null if the folder has no valid summary. */
function readStoredSummary(folder: string): Summary | null {
  const stored = readJson<Summary>(join(folder, RUN_FILES.summary));
  const isValid = stored?.summaryVersion === SUMMARY_VERSION && findInvalidSummaryField(stored) === null;
  return isValid && stored.integrity !== undefined ? stored : null;
}

/** Says so if none of the folders has a summary that can be read, because the verdict may then differ from the run's own. */
export function summaryFlawOf(...folders: string[]): string | null {
  if (folders.some((folder) => readStoredSummary(folder) !== null)) return null;
  const state = folders.some((folder) => existsSync(join(folder, RUN_FILES.summary))) ? 'damaged' : 'missing';
  return `${RUN_FILES.summary} is ${state}: the run is evaluated from its windows, without the budgets that its command may have had`;
}

/** Returns the first result that stands in one of `folders`, or else `evaluated`, which today's rules made of the windows. */
export function storedResultOr(evaluated: Summary, ...folders: string[]): Summary {
  const candidates = folders.flatMap((folder) => readStoredSummary(folder) ?? []);
  const stored = candidates.find((candidate) => candidate.run.runId === evaluated.run.runId && !isSuperseded(candidate, evaluated));
  if (stored === undefined) return evaluated;
  if (!hasSameMeasurements(stored, evaluated)) return stored;
  const analysis = mayAddAnalysis(stored, evaluated) ? sectionsOf(evaluated, 'analysis') : {};
  return completed(stored, { ...sectionsOf(evaluated, 'measured'), ...analysis }) as Summary;
}
