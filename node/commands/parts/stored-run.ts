// What a run left in its folder, for pages that are opened after its end: its report, and itself by the second. The
// folder may be a run's, or the data folder of a node that coordinated it, which has the same files below report/. Of a
// run that was killed, or from which nodes were cut off, each of those judged by what it had: such a report counts only
// until there is one of the whole swarm, which may be written seconds later.

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fail, ok, type Result } from '../../base/errors.ts';
import type { EndReason } from '../../core/messages.ts';
import { isProcessAlive } from '../../programs/process-facts.ts';
import type { Summary } from '../../report/summary-types.ts';
import type { LiveTimeline, RunReport } from '../../runtime/collector.ts';
import { socketPathOf } from '../../runtime/control.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';

const REPORT_FOLDER = 'report';

const sizeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;

/** Reports of single nodes, the one with most windows first. */
export function nodePlaces(folder: string): string[] {
  const nodes = join(folder, RUN_FILES.nodes);
  if (!existsSync(nodes)) return [];
  const places = readdirSync(nodes).map((node) => join(nodes, node, REPORT_FOLDER));
  const windowBytes = (place: string): number => sizeOf(join(place, RUN_FILES.windows));
  return places.sort((left, right) => windowBytes(right) - windowBytes(left));
}

const jsonIn = <T>(place: string, name: string): T => JSON.parse(readFileSync(join(place, name), 'utf8')) as T;

/** How a run ends for a node that judges alone. */
const CUT_OFF: ReadonlySet<EndReason> = new Set(['coordinator-lost', 'quorum-lost']);

/**
 * Name of the node whose own measurements the report in this place is; null = it is of the whole swarm. Reports of
 * older versions do not say it: in a node's folder only the one that coordinated to the end has the swarm's.
 */
function loneAuthor(folder: string, place: string, { run, nodes }: Summary): string | null {
  if (run.madeAloneBy !== undefined) return run.madeAloneBy;
  if (!place.startsWith(join(folder, RUN_FILES.nodes, '/'))) return null;
  const author = basename(dirname(place));
  const hasCoordinated = nodes.some(({ name, isCoordinator }) => isCoordinator && name === author);
  return hasCoordinated && !CUT_OFF.has(run.end) ? null : author;
}

/** False also where there is no report, or none that can be read. */
function isOfSwarm(folder: string, place: string): boolean {
  try {
    return loneAuthor(folder, place, jsonIn<Summary>(place, RUN_FILES.summary)) === null;
  } catch {
    return false;
  }
}

/** Where this file of the run lies, the whole swarm's before that of one node; null = nowhere, or nowhere yet. */
export function storedPlace(folder: string, name: string = RUN_FILES.summary): string | null {
  const has = (place: string): boolean => existsSync(join(place, name));
  const own = [folder, join(folder, REPORT_FOLDER)].filter(has);
  const whole = own.find((place) => isOfSwarm(folder, place));
  if (whole !== undefined) return whole;
  const ofNodes = nodePlaces(folder).filter(has);
  return ofNodes.find((place) => isOfSwarm(folder, place)) ?? own[0] ?? ofNodes[0] ?? null;
}

/**
 * Whether the node that made this run is there. It leaves its socket behind when it is killed, so that alone says
 * nothing.
 */
export function isRunning(folder: string): boolean {
  const seed = join(folder, RUN_FILES.nodes, 'seed');
  return existsSync(socketPathOf(seed)) && hasProcess(seed);
}

/** The node with this data folder lives. */
function hasProcess(dataFolder: string): boolean {
  try {
    return isProcessAlive(Number(readFileSync(join(dataFolder, 'pid'), 'utf8')));
  } catch {
    return false;
  }
}

/** Load of it was measured: there is something to look at, or will be when those that outlived it have judged. */
export function hasRun(folder: string): boolean {
  const places = [folder, join(folder, REPORT_FOLDER), ...nodePlaces(folder)];
  return places.some((place) => existsSync(join(place, RUN_FILES.summary)) || sizeOf(join(place, RUN_FILES.windows)) > 0);
}

/**
 * Where most windows lie of a run that was measured and that nobody will judge: all of its processes are gone, and none
 * wrote a report. Null for any other.
 */
export function lostPlace(folder: string): string | null {
  if (storedPlace(folder) !== null) return null;
  const nodes = nodePlaces(folder);
  if ([folder, ...nodes.map(dirname)].some(hasProcess)) return null;
  return [folder, join(folder, REPORT_FOLDER), ...nodes].find((place) => sizeOf(join(place, RUN_FILES.windows)) > 0) ?? null;
}

/** Half of a run must not pass for the whole. */
function madeAlone(summary: Summary, node: string): Summary {
  if (summary.run.madeAloneBy !== undefined) return summary;
  const message = `no report of the whole run was written; this one, from ${node}, is of what that node knew alone`;
  const { run, verdict } = summary;
  const reasons = [...verdict.reasons, { code: 'one-node', message, level: 'taint' as const }];
  return { ...summary, run: { ...run, madeAloneBy: node }, verdict: { ...verdict, reasons } };
}

/**
 * What the run came to; null = nothing that can be read, perhaps because it is being written: the next second may have
 * it.
 */
export function storedReport(folder: string): RunReport | null {
  const place = storedPlace(folder);
  if (place === null) return null;
  try {
    const summary = jsonIn<Summary>(place, RUN_FILES.summary);
    const text = readFileSync(join(place, RUN_FILES.summaryText), 'utf8');
    const author = loneAuthor(folder, place, summary);
    return { summary: author === null ? summary : madeAlone(summary, author), text };
  } catch {
    return null;
  }
}

/**
 * `name`: what it is called in the problem. Runs from before there were heat maps have none. Problem:
 * QUILT_NO_TIMELINE.
 */
export function storedTimeline(folder: string, name = folder): Result<LiveTimeline> {
  const place = storedPlace(folder, RUN_FILES.timeline);
  const hint = `${RUN_FILES.timeline} is written where the run was coordinated, at its end`;
  if (place === null) return fail({ code: 'QUILT_NO_TIMELINE', message: `${name} holds no run by the second`, hint });
  try {
    const heat = existsSync(join(place, RUN_FILES.heat)) ? jsonIn<LiveTimeline['heat']>(place, RUN_FILES.heat) : [];
    return ok({ timeline: jsonIn<LiveTimeline['timeline']>(place, RUN_FILES.timeline), heat });
  } catch (error) {
    return fail({ code: 'QUILT_NO_TIMELINE', message: `${name} by the second cannot be read: ${(error as Error).message}`, hint });
  }
}
