// Aggregates the windows of a run folder, resuming from a checkpoint if a valid one exists. The result is the same
// either way. A long aggregation reports its progress on stderr and writes a checkpoint for the next time.

import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicNowMs } from '../../adapters/clock.ts';
import { err } from '../../adapters/terminal.ts';
import { ok, type Result } from '../../base/errors.ts';
import { type AggregationFacts, violatedPrecondition } from '../../results/explain/analysis/aggregate-preconditions.ts';
import {
  createRunAggregation,
  type RunAggregation,
  type StoredRunAggregation,
  startWatchers,
  toStoredAggregation,
  type WindowWatcher,
} from '../../results/explain/analysis/run-aggregation.ts';
import { createAggregate } from '../../results/measure/aggregate.ts';
import { deleteCells, rollupKey } from '../../results/measure/timeline.ts';
import { regionScope } from '../../results/measure/traces.ts';
import { loadWindowSources } from '../../runtime/registry/metric-registry.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import {
  CHECKPOINT_WINDOWS_MIN,
  fileFingerprintOf,
  readCheckpoint,
  unusableCheckpoint,
  writeCheckpoint,
} from '../../runtime/statistics/checkpoint-file.ts';
import { formatBytes, formatElapsed } from '../../stats/units.ts';
import { programVersion } from '../program-version.ts';
import { aggregateWindows } from './aggregate-windows.ts';

export interface AggregateRunOptions {
  /** In addition to the metric sources that read windows. */
  readonly watchers?: readonly WindowWatcher[];
  /** Ignores checkpoints. */
  readonly raw?: boolean | undefined;
  /** Minimum number of newly aggregated windows for which a checkpoint is written. */
  readonly windowsMin?: number;
  /** The aggregation of windows that are not in the folder. */
  readonly before?: RunAggregation | undefined;
}

interface ResumePoint {
  readonly aggregation: RunAggregation;
  readonly fromByte: number;
}

const PROGRESS_MS = 10_000;

const watchersOf = async ({ watchers = [] }: AggregateRunOptions): Promise<WindowWatcher[]> => [
  ...(await loadWindowSources()),
  ...watchers,
];

/** A run without a recorded verdict is reported without regions, even though its coordinator had them. */
function dropRegions({ aggregate: { places, timeline }, premises }: RunAggregation): void {
  places.clear();
  premises.placeByNode.clear();
  const keys = [...timeline.traces].filter((key) => key.includes(rollupKey('', regionScope(''))));
  for (const key of keys) timeline.traces.delete(key);
  deleteCells(timeline, keys);
}

function resume(
  stored: StoredRunAggregation,
  config: AggregationFacts,
  watchers: readonly WindowWatcher[],
  hasTail: boolean,
): Result<RunAggregation> {
  const missingWatcher = watchers.find(({ name }) => !stored.watched.has(name));
  if (missingWatcher !== undefined) return unusableCheckpoint(`it has no ${missingWatcher.name}`);
  const aggregation = { ...stored, windowsResumed: stored.windows, aggregate: { ...stored.aggregate, init: config.rules, requests: null } };
  const violation = violatedPrecondition(aggregation.premises, aggregation.aggregate, config, hasTail);
  if (violation !== null) return unusableCheckpoint(violation);
  if (config.rules.places === undefined) dropRegions(aggregation);
  return ok(aggregation);
}

function valueOrWarn<T>(name: string, result: Result<T>): T | undefined {
  if (result.ok) return result.value;
  err(`${name} is not used: ${result.problems[0]?.message}`);
  return undefined;
}

/** Resumes from a checkpoint that was fetched from a run's artifact store without its windows. */
export async function resumeFetched(
  path: string,
  config: AggregationFacts,
  options: AggregateRunOptions,
): Promise<RunAggregation | undefined> {
  const read = readCheckpoint(path, programVersion());
  return valueOrWarn(RUN_FILES.checkpoint, read.ok ? resume(read.value.fold, config, await watchersOf(options), true) : read);
}

function findResumePoint(
  folder: string,
  sizeBytes: number,
  config: AggregationFacts,
  watchers: readonly WindowWatcher[],
): ResumePoint | undefined {
  const resumeFrom = (path: string): Result<ResumePoint> => {
    const read = readCheckpoint(path, programVersion());
    if (!read.ok) return read;
    const { fold: aggregation, coveredBytes, fingerprint } = read.value;
    if (coveredBytes > sizeBytes || fileFingerprintOf(join(folder, RUN_FILES.windows), coveredBytes) !== fingerprint)
      return unusableCheckpoint(`it was built from a different ${RUN_FILES.windows}`);
    const resumed = resume(aggregation, config, watchers, coveredBytes < sizeBytes);
    return resumed.ok ? ok({ aggregation: resumed.value, fromByte: coveredBytes }) : resumed;
  };
  // If both exist, the local checkpoint is the newer one.
  for (const path of [RUN_FILES.localCheckpoint, RUN_FILES.checkpoint].map((name) => join(folder, name))) {
    const start = existsSync(path) ? valueOrWarn(path, resumeFrom(path)) : undefined;
    if (start !== undefined) return start;
  }
  return undefined;
}

function progressReporter(bytes: number): (doneBytes: number) => void {
  const startedMs = monotonicNowMs();
  let dueMs = PROGRESS_MS;
  return (doneBytes) => {
    const spentMs = monotonicNowMs() - startedMs;
    if (spentMs < dueMs) return;
    dueMs = spentMs + Math.max(PROGRESS_MS, spentMs / 4);
    const remainingS = Math.ceil((spentMs / 1000) * (bytes / doneBytes - 1));
    err(`reading windows: ${formatBytes(doneBytes)} of ${formatBytes(bytes)}, about ${formatElapsed(remainingS * 1000)} left`);
  };
}

/** `copies` lists further window files, which checkpoints never include. */
export async function aggregateRun(
  folder: string,
  config: AggregationFacts,
  options: AggregateRunOptions,
  copies: readonly string[] = [],
): Promise<RunAggregation> {
  const { raw, before, windowsMin = CHECKPOINT_WINDOWS_MIN } = options;
  const watchers = await watchersOf(options);
  const path = join(folder, RUN_FILES.windows);
  const toByte = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  const start = raw ? undefined : findResumePoint(folder, toByte, config, watchers);
  const { aggregation, fromByte } = start ?? { aggregation: before ?? createRunAggregation(createAggregate(config.rules)), fromByte: 0 };
  const onWindow = startWatchers(aggregation, watchers);
  const windowsBefore = aggregation.windows;
  if (fromByte < toByte)
    aggregateWindows(aggregation, { path, fromByte, toByte, facts: config, onWindow, onProgress: progressReporter(toByte - fromByte) });
  if (aggregation.windows - windowsBefore >= windowsMin) {
    const checkpoint = { fold: toStoredAggregation(aggregation), coveredBytes: toByte, fingerprint: fileFingerprintOf(path, toByte) };
    await writeCheckpoint(join(folder, RUN_FILES.localCheckpoint), programVersion(), checkpoint).catch((error: Error) =>
      err(`cannot write a checkpoint: ${error.message}`),
    );
  }
  for (const copy of copies) aggregateWindows(aggregation, { path: copy, facts: config, onWindow, isCopy: true });
  return aggregation;
}
