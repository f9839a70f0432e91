// Aggregates the windows of a run folder, resuming from a checkpoint if a valid one exists. The result is the same
// either way. A long aggregation reports its progress on stderr and writes a checkpoint for the next time.

import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { monotonicNowMs } from '../../adapters/clock.ts';
import { err } from '../../adapters/terminal.ts';
import { ok, type Result } from '../../base/errors.ts';
import { createAggregate } from '../../report/aggregate.ts';
import { brokenPremise, type FoldTerms } from '../../report/fold-premises.ts';
import { regionScope } from '../../report/impact/traces.ts';
import { createRunFold, type KeptFold, keptOf, type OnWindow, type RunFold, startWatchers, type Watcher } from '../../report/run-fold.ts';
import { rollupKey } from '../../report/timeline.ts';
import { formatBytes, formatDuration } from '../../report/units.ts';
import { CHECKPOINT_WINDOWS_MIN, fingerprintOf, readCheckpoint, unusable, writeCheckpoint } from '../../runtime/checkpoint-file.ts';
import { loadWindowSources } from '../../runtime/metric-registry.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { foldWindows } from './fold-windows.ts';
import { programVersion } from './program-version.ts';

export interface FoldOptions {
  /** In addition to the metric sources that read windows. */
  readonly watchers?: readonly Watcher[];
  /** Called for each window that is read, but not for those in a checkpoint. */
  readonly onWindow?: OnWindow;
  /** Ignores checkpoints. */
  readonly raw?: boolean | undefined;
  /** Minimum number of newly aggregated windows for which a checkpoint is written. */
  readonly windowsMin?: number;
  /** The aggregation of windows that are not in the folder. */
  readonly before?: RunFold | undefined;
}

interface Start {
  readonly fold: RunFold;
  readonly fromByte: number;
}

const PROGRESS_MS = 10_000;

const watchersOf = async ({ watchers = [] }: FoldOptions): Promise<Watcher[]> => [...(await loadWindowSources()), ...watchers];

/** A run without a recorded verdict is reported without regions, even though its coordinator had them. */
function forgetPlaces({ aggregate: { places, timeline }, premises }: RunFold): void {
  places.clear();
  premises.placeByNode.clear();
  for (const key of timeline.traces) {
    if (!key.includes(rollupKey('', regionScope('')))) continue;
    timeline.traces.delete(key);
    for (const { cells } of timeline.points.values()) cells.delete(key);
  }
}

function resume(kept: KeptFold, terms: FoldTerms, watchers: readonly Watcher[], hasTail: boolean): Result<RunFold> {
  const lacking = watchers.find(({ name }) => !kept.watched.has(name));
  if (lacking !== undefined) return unusable(`it has no ${lacking.name}`);
  const fold = { ...kept, windowsResumed: kept.windows, aggregate: { ...kept.aggregate, init: terms.rules, requests: null } };
  const broken = brokenPremise(fold.premises, fold.aggregate, terms, hasTail);
  if (broken !== null) return unusable(broken);
  if (terms.rules.places === undefined) forgetPlaces(fold);
  return ok(fold);
}

function usedOrTold<T>(name: string, result: Result<T>): T | undefined {
  if (result.ok) return result.value;
  err(`${name} is not used: ${result.problems[0]?.message}`);
  return undefined;
}

/** Resumes from a checkpoint that was fetched from a run's artifact store without its windows. */
export async function resumeFetched(path: string, terms: FoldTerms, options: FoldOptions): Promise<RunFold | undefined> {
  const read = readCheckpoint(path, programVersion());
  return usedOrTold(RUN_FILES.checkpoint, read.ok ? resume(read.value.fold, terms, await watchersOf(options), true) : read);
}

function startIn(folder: string, sizeBytes: number, terms: FoldTerms, watchers: readonly Watcher[]): Start | undefined {
  const startAt = (path: string): Result<Start> => {
    const read = readCheckpoint(path, programVersion());
    if (!read.ok) return read;
    const { fold, coveredBytes, fingerprint } = read.value;
    if (coveredBytes > sizeBytes || fingerprintOf(join(folder, RUN_FILES.windows), coveredBytes) !== fingerprint)
      return unusable(`it was built from a different ${RUN_FILES.windows}`);
    const resumed = resume(fold, terms, watchers, coveredBytes < sizeBytes);
    return resumed.ok ? ok({ fold: resumed.value, fromByte: coveredBytes }) : resumed;
  };
  // If both exist, the local checkpoint is the newer one.
  for (const path of [RUN_FILES.localCheckpoint, RUN_FILES.checkpoint].map((name) => join(folder, name))) {
    const start = existsSync(path) ? usedOrTold(path, startAt(path)) : undefined;
    if (start !== undefined) return start;
  }
  return undefined;
}

function progressTeller(bytes: number): (doneBytes: number) => void {
  const beganMs = monotonicNowMs();
  let dueMs = PROGRESS_MS;
  return (doneBytes) => {
    const spentMs = monotonicNowMs() - beganMs;
    if (spentMs < dueMs) return;
    dueMs = spentMs + Math.max(PROGRESS_MS, spentMs / 4);
    const leftS = Math.ceil((spentMs / 1000) * (bytes / doneBytes - 1));
    err(`reading windows: ${formatBytes(doneBytes)} of ${formatBytes(bytes)}, about ${formatDuration(leftS * 1000)} left`);
  };
}

/** `copies` lists further window files, which checkpoints never include. */
export async function foldRun(folder: string, terms: FoldTerms, options: FoldOptions, copies: readonly string[] = []): Promise<RunFold> {
  const { raw, before, windowsMin = CHECKPOINT_WINDOWS_MIN } = options;
  const watchers = await watchersOf(options);
  const path = join(folder, RUN_FILES.windows);
  const toByte = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  const start = raw ? undefined : startIn(folder, toByte, terms, watchers);
  const { fold, fromByte } = start ?? { fold: before ?? createRunFold(createAggregate(terms.rules)), fromByte: 0 };
  const tellWatchers = startWatchers(fold, watchers);
  const onWindow: OnWindow = (node, window) => {
    tellWatchers(node, window);
    options.onWindow?.(node, window);
  };
  const windowsBefore = fold.windows;
  if (fromByte < toByte) foldWindows(fold, { path, fromByte, toByte, terms, onWindow, onProgress: progressTeller(toByte - fromByte) });
  if (fold.windows - windowsBefore >= windowsMin) {
    const checkpoint = { fold: keptOf(fold), coveredBytes: toByte, fingerprint: fingerprintOf(path, toByte) };
    await writeCheckpoint(join(folder, RUN_FILES.localCheckpoint), programVersion(), checkpoint).catch((error: Error) =>
      err(`cannot write a checkpoint: ${error.message}`),
    );
  }
  for (const copy of copies) foldWindows(fold, { path: copy, terms, onWindow, isCopy: true });
  return fold;
}
