// Reads the report and timeline that a finished run left in its folder, for the console. The folder is a run folder, or
// the data folder of a coordinator, which has the same files below report/. If the run was killed or partitioned,
// individual nodes wrote reports from their own data. Such a report is used only until the swarm's report appears,
// which may be seconds later.

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fail, ok, type Result } from '../../base/errors.ts';
import { isProcessAlive } from '../../base/programs/process-status.ts';
import { orNull } from '../../base/results.ts';
import type { EndReason } from '../../core/messages.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { socketPathOf } from '../../runtime/control.ts';
import { exampleFilesIn, readExampleFiles } from '../../runtime/examples/read-examples.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { serverLogIndexIn, withServerLines } from '../../runtime/server-logs/log-index.ts';
import type { LiveTimeline, RunReport } from '../../runtime/statistics/collector.ts';
import type { StoredExamples } from '../../stats/examples/example-file.ts';
import { upgradeSummary, upgradeTimeline } from './upgrade.ts';

const REPORT_FOLDER = 'report';

const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;

/** Returns the report folders of the individual nodes, the one with the most windows first. */
export function nodeReportFolders(folder: string): string[] {
  const nodes = join(folder, RUN_FILES.nodes);
  if (!existsSync(nodes)) return [];
  const locations = readdirSync(nodes).map((node) => join(nodes, node, REPORT_FOLDER));
  const windowBytes = (location: string): number => sizeOf(join(location, RUN_FILES.windows));
  return locations.sort((left, right) => windowBytes(right) - windowBytes(left));
}

const readJsonFile = <T>(location: string, name: string): T => JSON.parse(readFileSync(join(location, name), 'utf8')) as T;

/** The end reasons of a node that evaluated the run alone. */
export const ISOLATED_END_REASONS: ReadonlySet<EndReason> = new Set(['coordinator-lost', 'quorum-lost']);

/**
 * Returns the name of the node that wrote this report alone, or null if it covers the whole swarm. If the report does not
 * say, then in a node's folder, only the final coordinator's report covers the swarm.
 */
function loneAuthor(folder: string, location: string, { run, nodes }: Summary): string | null {
  if (run.madeAloneBy !== undefined) return run.madeAloneBy;
  if (!location.startsWith(join(folder, RUN_FILES.nodes, '/'))) return null;
  const author = basename(dirname(location));
  const hasCoordinated = nodes.some(({ name, isCoordinator }) => isCoordinator && name === author);
  return hasCoordinated && !ISOLATED_END_REASONS.has(run.end) ? null : author;
}

/** Also false if there is no readable report. */
const coversWholeSwarm = (folder: string, location: string): boolean =>
  orNull(() => loneAuthor(folder, location, readJsonFile<Summary>(location, RUN_FILES.summary)) === null) ?? false;

/** Returns the folder with this file of the run, preferring the swarm's copy to a single node's, or null if there is none yet. */
export function storedReportFolder(folder: string, name: string = RUN_FILES.summary): string | null {
  const hasFile = (location: string): boolean => existsSync(join(location, name));
  const topLevelFolders = [folder, join(folder, REPORT_FOLDER)].filter(hasFile);
  const swarmFolder = topLevelFolders.find((location) => coversWholeSwarm(folder, location));
  if (swarmFolder !== undefined) return swarmFolder;
  const nodeFolders = nodeReportFolders(folder).filter(hasFile);
  return nodeFolders.find((location) => coversWholeSwarm(folder, location)) ?? topLevelFolders[0] ?? nodeFolders[0] ?? null;
}

/** Whether the run's seed is running. The socket alone is not proof, because a killed node leaves it behind. */
export function isRunInProgress(folder: string): boolean {
  const seed = join(folder, RUN_FILES.nodes, 'seed');
  return existsSync(socketPathOf(seed)) && hasProcess(seed);
}

/** Whether the node with this data folder is running. */
export const hasProcess = (dataFolder: string): boolean =>
  orNull(() => isProcessAlive(Number(readFileSync(join(dataFolder, 'pid'), 'utf8')))) ?? false;

/** Whether any load was measured, so that a report exists or the surviving nodes will write one. */
export function hasRun(folder: string): boolean {
  const locations = [folder, join(folder, REPORT_FOLDER), ...nodeReportFolders(folder)];
  return locations.some((location) => existsSync(join(location, RUN_FILES.summary)) || sizeOf(join(location, RUN_FILES.windows)) > 0);
}

/**
 * Returns the folder with the most windows of a run whose processes all exited without writing a report. Returns null
 * for any other run.
 */
export function lostRunFolder(folder: string): string | null {
  if (storedReportFolder(folder) !== null) return null;
  const nodes = nodeReportFolders(folder);
  if ([folder, ...nodes.map(dirname)].some(hasProcess)) return null;
  return [folder, join(folder, REPORT_FOLDER), ...nodes].find((location) => sizeOf(join(location, RUN_FILES.windows)) > 0) ?? null;
}

/** Marks a single node's report as partial, so that it cannot pass for the whole run. */
function markAsPartial(summary: Summary, node: string): Summary {
  if (summary.run.madeAloneBy !== undefined) return summary;
  const message = `no report of the whole run was written; this one covers only the data of ${node}`;
  const { run, verdict } = summary;
  const reasons = [...verdict.reasons, { code: 'one-node', message, level: 'taint' as const }];
  return { ...summary, run: { ...run, madeAloneBy: node }, verdict: { ...verdict, reasons } };
}

/** Returns the stored report, or null if none is readable. It may be in the middle of being written, so a later call may succeed. */
export function storedReport(folder: string): RunReport | null {
  const location = storedReportFolder(folder);
  if (location === null) return null;
  try {
    const summary = upgradeSummary(readJsonFile<Summary>(location, RUN_FILES.summary));
    const text = readFileSync(join(location, RUN_FILES.summaryText), 'utf8');
    const author = loneAuthor(folder, location, summary);
    return { summary: author === null ? summary : markAsPartial(summary, author), text };
  } catch {
    return null;
  }
}

/** `name` identifies the run in the problem. The heat map is optional. Fails with QUILT_NO_TIMELINE. */
export function storedTimeline(folder: string, name = folder): Result<LiveTimeline> {
  const location = storedReportFolder(folder, RUN_FILES.timeline);
  const hint = `the coordinator writes ${RUN_FILES.timeline} at the end of the run`;
  if (location === null) return fail({ code: 'QUILT_NO_TIMELINE', message: `${name} has no timeline`, hint });
  try {
    const heat = existsSync(join(location, RUN_FILES.heat)) ? readJsonFile<LiveTimeline['heat']>(location, RUN_FILES.heat) : [];
    return ok({ timeline: upgradeTimeline(readJsonFile(location, RUN_FILES.timeline)), heat });
  } catch (error) {
    return fail({ code: 'QUILT_NO_TIMELINE', message: `cannot read the timeline of ${name}: ${(error as Error).message}`, hint });
  }
}

/** Returns the examples of the swarm's report. During a run, or if it has no such report, it merges those of its nodes. */
export function examplesOf(folder: string): StoredExamples {
  const final = storedReportFolder(folder, RUN_FILES.examples);
  const isFinal = final !== null && coversWholeSwarm(folder, final);
  const files = (isFinal ? [final] : [folder, join(folder, REPORT_FOLDER), ...nodeReportFolders(folder)]).flatMap(exampleFilesIn);
  const isMissing = files.length === 0 && storedReport(folder)?.summary.errors?.causes?.some(({ exampleId }) => exampleId !== undefined);
  return isMissing
    ? { examples: [], flaw: `this copy of the run lacks ${RUN_FILES.examples}, so no examples are shown` }
    : withServerLines(readExampleFiles(files), serverLogIndexIn(folder));
}
