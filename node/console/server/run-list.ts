// Reads the stored runs in the console's folder: verdict, summary, timeline and start arguments. Run IDs are untrusted,
// so only plain names of folders in runs/ are accepted.

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { RUNS_FOLDER } from '../../app/control/control-client.ts';
import { secretsOf } from '../../app/report/reproduction.ts';
import { reportOf, timelineOf } from '../../app/report/run-results.ts';
import { readStartRecord, type StartRecord } from '../../app/report/start-record.ts';
import { examplesOf, isRunInProgress, lostRunFolder, storedReportFolder } from '../../app/report/stored-run.ts';
import { upgradeSummary } from '../../app/report/upgrade.ts';
import { EXIT, fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { redactStrings } from '../../base/redactor.ts';
import { capacityOf } from '../../results/explain/capacity/results.ts';
import { leadingP95Ms } from '../../results/measure/sections/key-metrics.ts';
import { createRunRedactor } from '../../results/measure/sections/secrets.ts';
import { NOT_EVALUATED_MESSAGE } from '../../results/measure/summary-facts.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { RUN_FILES, startOfFolder } from '../../runtime/run-folder.ts';
import type { LiveTimeline } from '../../runtime/statistics/collector.ts';
import type { StoredExamples } from '../../stats/examples/example-file.ts';
import { LISTED_RUNS_MAX } from '../limits.ts';
import type { RunRow } from '../protocol.ts';
import { parseTagArgs } from './run-arguments.ts';
import { baselinesIn, capacityPageOf, sizingOf, trendPageOf } from './run-history.ts';

const CHARTS_WAIT_MS_MAX = 10_000;
const CHARTS_POLL_MS = 100;
const NO_RUN: Problem = { code: 'QUILT_NO_RUN', message: 'no such run', hint: 'GET /api/v1/runs lists them' };

export function createRunList(root: string) {
  const folderOf = (id: string): string | null =>
    /^[\w.-]+$/.test(id) && !id.startsWith('.') && existsSync(join(root, RUNS_FOLDER, id)) ? join(root, RUNS_FOLDER, id) : null;
  const withFolder = <T>(id: string, use: (folder: string) => Result<T>): Result<T> => {
    const folder = folderOf(id);
    return folder === null ? fail({ ...NO_RUN, code: 'QUILT_NO_SUMMARY' }) : use(folder);
  };
  return {
    runs(): readonly RunRow[] {
      const runsFolder = join(root, RUNS_FOLDER);
      if (!existsSync(runsFolder)) return [];
      const names = readdirSync(runsFolder).filter((name) => name !== 'latest' && statSync(join(runsFolder, name)).isDirectory());
      const ids = names.sort().reverse().slice(0, LISTED_RUNS_MAX);
      const records = ids.map((id) => readStartRecord(join(runsFolder, id)));
      const scenarioFolders = records.map((record) => resolve(root, dirname(record?.scenario ?? '.')));
      const baselines = baselinesIn(new Set([root, ...scenarioFolders]));
      return ids.map((id, index) => {
        const row = runRow(id, join(runsFolder, id), records[index] ?? null);
        const baselineNames = baselines.filter(({ runId }) => runId === row.runId).map(({ name }) => name);
        return baselineNames.length === 0 ? row : { ...row, baselines: baselineNames };
      });
    },
    /** Returns the HTML page of a capacity search. */
    capacityPage: (id: string): Result<string> => withFolder(id, capacityPageOf),
    /** Returns the HTML page of a scenario's trend. */
    trendPage: (scenario: string): Promise<Result<string>> => trendPageOf(root, scenario),
    /** The path of the run's folder. */
    folder: (id: string): Result<string> => withFolder(id, ok),
    async summary(id: string): Promise<Result<Summary>> {
      const folder = folderOf(id);
      const stored = folder === null ? null : await reportOf(folder);
      if (stored === null)
        return fail({ code: 'QUILT_NO_SUMMARY', message: `run ${id} has no summary`, hint: 'the run may still be in progress' });
      return ok(stored.summary);
    },
    /** Returns the per-second timeline of a run. */
    async timeline(id: string): Promise<Result<LiveTimeline>> {
      const folder = folderOf(id);
      if (folder === null) return fail(NO_RUN);
      await waitForCharts(folder);
      return timelineOf(folder, id);
    },
    examples: (id: string): Result<StoredExamples> => withFolder(id, (folder) => ok(examplesOf(folder))),
    /** Returns the start record and the scenario text of a run. The text is null if it was not stored. */
    startRecord(id: string): Result<{ readonly record: StartRecord; readonly text: string | null }> {
      const folder = folderOf(id);
      const record = folder === null ? null : readStartRecord(folder);
      if (folder === null || record === null)
        return fail({
          code: 'QUILT_NOT_KEPT',
          message: `the start arguments of run ${id} were not recorded`,
          hint: 'start the scenario from the tab New test',
        });
      const path = join(folder, RUN_FILES.scenario);
      return ok({ record, text: existsSync(path) ? readFileSync(path, 'utf8') : null });
    },
  };
}

/** A run is listed as ended once it has a summary, but its timeline and then its heat map can take seconds longer. */
async function waitForCharts(folder: string): Promise<void> {
  const has = (file: string): boolean => existsSync(join(folder, file));
  for (let waitedMs = 0; waitedMs < CHARTS_WAIT_MS_MAX; waitedMs += CHARTS_POLL_MS) {
    const arePending = has(RUN_FILES.summary) && !has(RUN_FILES.heat) && isRunInProgress(folder);
    if (!arePending) return;
    await new Promise((resolve) => setTimeout(resolve, CHARTS_POLL_MS));
  }
}

/** A stored summary may have a secret in a tag. */
function tagsOf(summary: Summary, folder: string): Summary['run']['tags'] {
  const { tags } = summary.run;
  return Object.keys(tags).length === 0 ? tags : redactStrings(tags, createRunRedactor(summary, secretsOf(folder)));
}

function runRow(id: string, folder: string, record: StartRecord | null): RunRow {
  const dataFolder = isRunInProgress(folder) ? folder : storedReportFolder(folder);
  const path = join(dataFolder ?? folder, RUN_FILES.summary);
  const defaultRow: RunRow = {
    id,
    scenario: id.replace(/^[\dT-]+-/, ''),
    startedWallMs: startOfFolder(id),
    durationMs: 0,
    verdict: 'unknown',
    exitCode: null,
    reason: '',
    isKept: record !== null,
  };
  if (!existsSync(path)) {
    if (isRunInProgress(folder)) return { ...defaultRow, verdict: 'running', tags: parseTagArgs(record?.words ?? []) };
    // Use the verdict that the report will have, because building the report is slow.
    const lostVerdict = {
      verdict: 'fail',
      exitCode: EXIT.quorumLost,
      reason: `the coordinator was lost: ${NOT_EVALUATED_MESSAGE}`,
    } as const;
    return lostRunFolder(folder) === null ? defaultRow : { ...defaultRow, ...lostVerdict };
  }
  try {
    const summary = upgradeSummary(JSON.parse(readFileSync(path, 'utf8')) as Summary);
    const { run, verdict, load } = summary;
    const sizing = sizingOf(folder);
    const { scenario, startedWallMs, durationMs } = run;
    return {
      ...defaultRow,
      scenario,
      startedWallMs: startedWallMs ?? defaultRow.startedWallMs,
      durationMs,
      verdict: verdict.verdict,
      ...(verdict.isInconclusive && { isInconclusive: true }),
      exitCode: verdict.exitCode,
      reason: verdict.reasons[0]?.message ?? '',
      runId: run.runId,
      tags: tagsOf(summary, folder),
      usersPeak: load.total.activePeak,
      p95Ms: leadingP95Ms(summary),
      ...(sizing && { capacity: capacityOf(sizing) }),
    };
  } catch {
    return defaultRow;
  }
}
