// Reads the summaries of all runs below a folder or in an artifact store. Only summaries and the saved readings of
// monitoring sources are read, so hundreds of runs load quickly.
// A run with a missing or damaged summary is reported and skipped, and its submission time shows whether
// it is the newest.

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import * as z from 'zod';
import { fail, ok, type Result } from '../../base/errors.ts';
import { type FoundRun, readingsOf, type UnreadRun } from '../../results/explain/trend/trend.ts';
import { measuredSpanOf, sourceSeriesOf } from '../../results/judge/compare/server-series.ts';
import { withoutSecrets } from '../../results/measure/sections/secrets.ts';
import { mergeWithSaved } from '../../results/measure/sources/shared/saved-readings.ts';
import { planWarning } from '../../results/present/view/run-pairs.ts';
import { SUMMARY_VERSION, type Summary } from '../../results/schemas/summary-types.ts';
import { type FetchRunRequest, fetchRun, listStoredRuns } from '../../results/storage/artifacts/fetch-run.ts';
import { withTempFolder } from '../../results/storage/artifacts/files.ts';
import type { ArtifactStore } from '../../results/storage/artifacts/store.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { openConfiguredStore } from '../options/artifact-store.ts';
import { withoutCommandResult } from '../report/command-result.ts';
import type { OpenFlags } from '../report/open-run.ts';
import { secretsOf } from '../report/reproduction.ts';
import { readJson } from '../report/run-metadata.ts';
import { isSource, isStoreAddress } from '../report/stored-report.ts';
import { upgradeSummary } from '../report/upgrade.ts';
import { storedServersOf } from './compared-run.ts';

type PastRun = FoundRun | UnreadRun;
type Submission = Pick<UnreadRun, 'scenario' | 'orderedWallMs'>;

/** Allows for CI systems that extract each build's runs into a separate folder. */
const DEPTH_MAX = 4;
const NO_SUMMARY = 'it has no summary: it is still running or was killed';

/**
 * Returns null unless the file is a valid summary of this version. It reads every field that a trend uses, so that an
 * error can name the file.
 */
function readSummary(path: string): Summary | null {
  try {
    const summary = upgradeSummary(withoutCommandResult(JSON.parse(readFileSync(path, 'utf8')) as Summary));
    const { run, verdict, summaryVersion } = summary;
    readingsOf(summary);
    planWarning(summary, summary);
    const texts = [run.runId, run.scenario, ...Object.values(run.tags), ...verdict.reasons.map(({ message }) => message)];
    const hasTime = !Number.isNaN(new Date(run.startedWallMs ?? 0).getTime());
    return summaryVersion === SUMMARY_VERSION && hasTime && texts.every((text) => typeof text === 'string') ? summary : null;
  } catch {
    return null;
  }
}

function readRun(where: string, path: string): PastRun {
  const summary = readSummary(path);
  if (summary === null) return { where, why: `no readable summary of version ${SUMMARY_VERSION}` };
  const redacted = withoutSecrets(summary, secretsOf(path));
  const readings = basename(path) === RUN_FILES.summary ? mergeWithSaved(dirname(path), summary.run.runId, []) : [];
  // A trend uses one value of each run, and a thousand runs' curves would fill the memory.
  const pulled = sourceSeriesOf(readings, measuredSpanOf(summary)).map(({ curve: _, ...series }) => series);
  return { where, summary: redacted, servers: [...(storedServersOf(redacted) ?? []), ...pulled] };
}

const manifestSchema = z.object({ scenarioName: z.string(), submittedWallMs: z.number() });

/** Returns null if there is no manifest. */
function readSubmission(path: string): Submission | null {
  const manifest = manifestSchema.safeParse(readJson(path)).data;
  return manifest === undefined ? null : { scenario: manifest.scenarioName, orderedWallMs: manifest.submittedWallMs };
}

/** Without a manifest, the time comes from the folder name (`runFolderName`). */
function submissionByName(folder: string): Submission {
  const [, hour, minute, second] = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d)-/.exec(basename(folder)) ?? [];
  return hour === undefined ? {} : { orderedWallMs: Date.parse(`${hour}:${minute}:${second}Z`) || 0 };
}

/** Links, such as `latest`, are not followed. */
function findRunsBelow(folder: string, depth: number): PastRun[] {
  const has = (name: string): boolean => existsSync(join(folder, name));
  // No time is set, so that it never counts as the newest run.
  if (has('size.json')) return [{ where: folder, why: 'a capacity search' }];
  const submission = readSubmission(join(folder, RUN_FILES.manifest));
  if (submission !== null || [RUN_FILES.summary, RUN_FILES.windows, RUN_FILES.started].some(has)) {
    const run = has(RUN_FILES.summary) ? readRun(folder, join(folder, RUN_FILES.summary)) : { where: folder, why: NO_SUMMARY };
    return [{ ...run, ...(submission ?? submissionByName(folder)) }];
  }
  try {
    return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isFile()) return depth === 0 && entry.name.endsWith('.json') ? readRun(path, path) : [];
      return entry.isDirectory() && depth < DEPTH_MAX && !/^(\.|node_modules$)/.test(entry.name) ? findRunsBelow(path, depth + 1) : [];
    });
  } catch (error) {
    return [{ where: folder, why: (error as Error).message }];
  }
}

/** Applies `read` to each node's copy of a file. Returns an Error if a copy cannot be decompressed. */
async function readStoredCopies<T>(
  fetchRequest: Pick<FetchRunRequest, 'store' | 'runId' | 'signal'>,
  name: string,
  read: (path: string) => T,
): Promise<Result<readonly T[]> | Error> {
  const readInto = async (folder: string): Promise<Result<readonly T[]>> => {
    const fetched = await fetchRun({ ...fetchRequest, folder, isWanted: isSource(name) });
    return fetched.ok ? ok(fetched.value.files.filter(({ isComplete }) => isComplete).map(({ path }) => read(path))) : fetched;
  };
  return withTempFolder((folder) => readInto(folder).catch((error: Error) => error));
}

async function readStoredRun(store: ArtifactStore, runId: string, signal: AbortSignal): Promise<Result<PastRun>> {
  const where = `${store.address}#${runId}`;
  const read = await readStoredCopies({ store, runId, signal }, RUN_FILES.summary, (path) => readRun(where, path));
  const copies: Result<readonly PastRun[]> =
    read instanceof Error ? ok([{ where, why: `its summary cannot be decompressed: ${read.message}` }]) : read;
  if (!copies.ok) return copies;
  // Prefer the swarm's summary, because a partitioned node writes its own.
  const swarmSummary = copies.value.findLast((copy) => 'summary' in copy && copy.summary.run.madeAloneBy === undefined);
  const run = swarmSummary ?? copies.value.at(-1) ?? { where, why: NO_SUMMARY };
  if ('summary' in run && run.summary.run.startedWallMs !== null) return ok(run);
  const submissions = await readStoredCopies({ store, runId, signal }, RUN_FILES.manifest, readSubmission);
  if (submissions instanceof Error) return ok(run);
  return submissions.ok ? ok({ ...run, ...submissions.value.find((fetchRequest) => fetchRequest !== null) }) : submissions;
}

async function readStoredRuns(store: ArtifactStore): Promise<Result<readonly PastRun[]>> {
  const { signal } = new AbortController();
  const ids = await listStoredRuns(store, signal);
  if (!ids.ok) return ids;
  const runs: PastRun[] = [];
  for (const runId of ids.value) {
    const run = await readStoredRun(store, runId, signal);
    if (!run.ok) return run;
    runs.push(run.value);
  }
  return ok(runs);
}

export async function readHistory(where: string, flags: OpenFlags): Promise<Result<readonly PastRun[]>> {
  const folder = where.replace(/^dir:/, '');
  if (!where.startsWith('s3:') && !(existsSync(folder) && statSync(folder).isDirectory()))
    return fail({
      code: 'QUILT_NO_RUN',
      message: `the folder ${folder} does not exist`,
      hint: 'specify the folder that holds the run folders',
    });
  if (!isStoreAddress(where)) return ok(findRunsBelow(where, 0));
  const opened = await openConfiguredStore({ ...flags, artifacts: where, artifactsEvery: 0 });
  if (!opened.ok || opened.value === undefined) return opened.ok ? fail() : opened;
  const { store } = opened.value;
  return readStoredRuns(store).finally(() => store.close());
}
