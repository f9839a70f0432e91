// Saves the reports on the disks of ended instances in the run folder, as nodes/NAME/report, where `report` finds them.
// One complete report of the swarm suffices. Without one, each node may hold measurements that no other has, so all are saved.

import { cpSync, existsSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { ReportCollector, ReportSource } from '../../../bootstrap/fleet-record.ts';
import { CONCURRENT_DISKS_MAX } from '../../../bootstrap/fleet-reports.ts';
import { limitConcurrency } from '../../base/concurrency-limit.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { relocateFacts } from '../../runtime/fetch-report.ts';
import { makeFolder } from '../../runtime/make-folder.ts';
import { RUN_FILES, removeResults, writeSummaryTo } from '../../runtime/run-folder.ts';
import { runFileList } from '../../runtime/statistics/collector.ts';
import { readSwarmSummary } from '../control/report-location.ts';
import { readJson } from '../report/run-metadata.ts';
import { nodeReportFolders } from '../report/stored-run.ts';
import { summaryText } from '../run-report.ts';

export interface DiskCollectorInit {
  readonly runId: string;
  /** Null if the run has no folder on this computer. */
  readonly runFolder: string | null;
  /** Creates one. It is called only if there is a report to save. */
  readonly createFolder?: () => string;
}

export interface DiskCollector extends Pick<ReportCollector, 'fromDisks'> {
  /** Saves the swarm's report if a source has it. Resolves to whether it is on this computer afterward. */
  fetchSwarmReport(sources: readonly ReportSource[]): Promise<boolean>;
  /** Returns the run folder if this collector has saved anything in it. */
  savedIn(): string | null;
}

/** Whether a coordinator wrote the folder's report, and its windows are there too. */
export function holdsSwarmReport(folder: string): boolean {
  const has = (name: string): boolean => existsSync(join(folder, name));
  return readSwarmSummary(folder) !== null && has(RUN_FILES.facts) && has(RUN_FILES.windows) && !has(RUN_FILES.fetchedAnalysis);
}

const hasSwarmReport = (runFolder: string | null): boolean =>
  runFolder !== null && [runFolder, ...nodeReportFolders(runFolder)].some(holdsSwarmReport);

async function failingOnDiskErrors<T>(work: () => Promise<Result<T>>): Promise<Result<T>> {
  try {
    return await work();
  } catch (error) {
    return fail({ code: 'QUILT_RUN_FOLDER', message: (error as Error).message });
  }
}

async function withStagingFolder<T>(parent: string, work: (staging: string) => Promise<T>): Promise<T> {
  const staging = mkdtempSync(join(parent, '.fetching-'));
  return work(staging).finally(() => rmSync(staging, { recursive: true, force: true }));
}

/** Resolves to null if the source has no readable summary, as after a crash. */
const peekSummary = (source: ReportSource): Promise<Result<Partial<Summary> | null>> =>
  failingOnDiskErrors(() =>
    withStagingFolder(tmpdir(), async (staging) => {
      const fetched = await source.fetch(staging, RUN_FILES.summary);
      return fetched.ok ? ok(readJson<Partial<Summary>>(join(staging, RUN_FILES.summary))) : fetched;
    }),
  );

export function createDiskCollector({ runId, runFolder: knownFolder, createFolder }: DiskCollectorInit): DiskCollector {
  let runFolder = knownFolder;
  let hasSaved = false;
  const oneAtATime = limitConcurrency(1);
  const limit = limitConcurrency(CONCURRENT_DISKS_MAX);

  const store = (staging: string, { name }: ReportSource): void => {
    runFolder ??= createFolder?.() ?? null;
    if (runFolder === null) throw new Error('the run has no folder');
    const destination = join(runFolder, RUN_FILES.nodes, name.replace(/[^\w.-]+/g, '-'), 'report');
    makeFolder(dirname(destination), 0o700);
    // The temporary folder may be on another file system. An earlier copy may have files that the source has lost since.
    if (knownFolder === null || existsSync(destination)) cpSync(staging, destination, { recursive: true });
    else renameSync(staging, destination);
    hasSaved = true;
  };
  const save = (source: ReportSource): Promise<Result<null>> =>
    failingOnDiskErrors(() =>
      withStagingFolder(knownFolder ?? tmpdir(), async (staging) => {
        const fetched = await source.fetch(staging);
        if (fetched.ok && readdirSync(staging).length > 0) store(staging, source);
        return fetched;
      }),
    );

  /** Returns the sources that may have measurements, unless the swarm's report is on this computer afterward. */
  const saveSwarmReport = async (sources: readonly ReportSource[]): Promise<readonly ReportSource[]> => {
    if (hasSwarmReport(runFolder)) return [];
    const peeks = sources.map(async (source) => {
      const summary = await limit(() => peekSummary(source));
      return { source, run: summary.ok ? summary.value?.run : undefined };
    });
    const started = (await Promise.all(peeks)).filter(({ run }) => run?.startedWallMs !== null);
    for (const { source } of started.filter(({ run }) => run?.runId === runId && run.madeAloneBy === undefined)) {
      await save(source);
      if (hasSwarmReport(runFolder)) return [];
    }
    return started.map(({ source }) => source);
  };

  return {
    savedIn: () => (hasSaved ? runFolder : null),
    fetchSwarmReport: (sources) => oneAtATime(() => saveSwarmReport(sources)).then(() => hasSwarmReport(runFolder)),
    fromDisks: (sources) =>
      oneAtATime(async () => {
        const unsaved = new Map<ReportSource, readonly Problem[]>();
        const toBeDeleted = (await saveSwarmReport(sources)).filter(({ remove }) => remove !== undefined);
        const saving = toBeDeleted.map(async (source) => {
          const saved = await limit(() => save(source));
          if (!saved.ok) unsaved.set(source, saved.problems);
        });
        await Promise.all(saving);
        return unsaved;
      }),
  };
}

const { facts, windows, checkpoint, timeline, heat, examples, injections, entries } = RUN_FILES;
const REPLACED_FILES = [windows, checkpoint, timeline, heat, examples, injections, entries, facts];
/** The launcher's own copies of these are as good, or better. */
const ADDED_FILES = [RUN_FILES.manifest, RUN_FILES.scenario, RUN_FILES.plan, RUN_FILES.serverLogIndex, RUN_FILES.serverLogs];

/** Copies the swarm's report below `nodes`, from where a suspended launcher adopts it after overwriting the original. */
export function backUpSwarmReport(runFolder: string): void {
  if (!holdsSwarmReport(runFolder)) return;
  const destination = join(runFolder, RUN_FILES.nodes, 'swarm', 'report');
  makeFolder(destination, 0o700);
  const names = [windows, checkpoint, timeline, heat, examples, facts, RUN_FILES.summaryText, RUN_FILES.summary];
  for (const name of names.filter((each) => existsSync(join(runFolder, each)))) cpSync(join(runFolder, name), join(destination, name));
}

/**
 * Makes a saved report of the swarm the run folder's own, in place of what the launcher measured. No node may be writing to
 * the folder. Returns the summary, or null if there is no such report or the folder already has it.
 */
export function adoptSwarmReport(runFolder: string): Summary | null {
  const from = holdsSwarmReport(runFolder) ? undefined : nodeReportFolders(runFolder).find(holdsSwarmReport);
  const saved = from === undefined ? null : readSwarmSummary(from);
  if (from === undefined || saved === null) return null;
  // A summary that is already there may include the result of its command.
  const summary = readSwarmSummary(runFolder) ?? { ...saved, files: runFileList(runFolder) };
  try {
    removeResults(runFolder);
    rmSync(join(runFolder, RUN_FILES.fetchedAnalysis), { force: true });
    const names = [...ADDED_FILES.filter((name) => !existsSync(join(runFolder, name))), ...REPLACED_FILES];
    for (const name of names.filter((each) => existsSync(join(from, each)))) renameSync(join(from, name), join(runFolder, name));
    relocateFacts(runFolder, summary.files);
    writeSummaryTo(runFolder, summary, summaryText(summary));
    rmSync(dirname(from), { recursive: true, force: true });
  } catch {
    // On a full disk, `report` still rebuilds the summary from the files that have been moved.
  }
  return summary;
}
