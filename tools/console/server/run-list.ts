// Runs that were made in the folder of the console, newest first, as their folders tell it: what each came to, its
// summary, and how it was started. Names come from a browser: only a plain name of a folder below runs/ is one.

import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { EXIT, fail, ok, type Problem, type Result } from '../../../node/base/errors.ts';
import { RUNS_FOLDER } from '../../../node/commands/parts/control-client.ts';
import { UNJUDGED } from '../../../node/commands/parts/rebuild-report.ts';
import { reportOf, timelineOf } from '../../../node/commands/parts/run-results.ts';
import { readStarted, type StartedRecord } from '../../../node/commands/parts/started.ts';
import { isRunning, lostPlace, storedPlace } from '../../../node/commands/parts/stored-run.ts';
import type { Summary } from '../../../node/report/summary-types.ts';
import type { LiveTimeline } from '../../../node/runtime/collector.ts';
import { RUN_FILES, startOfFolder } from '../../../node/runtime/run-folder.ts';
import type { RunRow } from '../protocol.ts';

const RUNS_MAX = 200;
const NO_RUN: Problem = { code: 'QUILT_NO_RUN', message: 'there is no such run here', hint: 'GET /api/v1/runs lists them' };

export interface RunList {
  runs(): readonly RunRow[];
  /** The path of the run's folder. */
  folder(id: string): Result<string>;
  summary(id: string): Promise<Result<Summary>>;
  /** By the second. */
  timeline(id: string): Promise<Result<LiveTimeline>>;
  /** How the run was started, and the scenario's text that it had; null = that is not known any more. */
  started(id: string): Result<{ readonly record: StartedRecord; readonly text: string | null }>;
}

export function createRunList(root: string): RunList {
  const folderOf = (id: string): string | null =>
    /^[\w.-]+$/.test(id) && !id.startsWith('.') && existsSync(join(root, RUNS_FOLDER, id)) ? join(root, RUNS_FOLDER, id) : null;
  return {
    runs() {
      const at = join(root, RUNS_FOLDER);
      if (!existsSync(at)) return [];
      const names = readdirSync(at).filter((name) => name !== 'latest' && statSync(join(at, name)).isDirectory());
      return names
        .sort()
        .reverse()
        .slice(0, RUNS_MAX)
        .map((id) => runRow(id, join(at, id)));
    },
    folder(id) {
      const folder = folderOf(id);
      return folder === null ? fail({ ...NO_RUN, code: 'QUILT_NO_SUMMARY' }) : ok(folder);
    },
    async summary(id) {
      const folder = folderOf(id);
      const stored = folder === null ? null : await reportOf(folder);
      if (stored === null) return fail({ code: 'QUILT_NO_SUMMARY', message: `run ${id} has no summary`, hint: 'it may still be going on' });
      return ok(stored.summary);
    },
    async timeline(id) {
      const folder = folderOf(id);
      return folder === null ? fail(NO_RUN) : timelineOf(folder, id);
    },
    started(id) {
      const folder = folderOf(id);
      const record = folder === null ? null : readStarted(folder);
      if (folder === null || record === null)
        return fail({
          code: 'QUILT_NOT_KEPT',
          message: `how run ${id} was started is not known`,
          hint: 'runs of older versions did not keep it: start its scenario in Catapult',
        });
      const path = join(folder, RUN_FILES.scenario);
      return ok({ record, text: existsSync(path) ? readFileSync(path, 'utf8') : null });
    },
  };
}

function runRow(id: string, folder: string): RunRow {
  const place = isRunning(folder) ? folder : storedPlace(folder);
  const path = join(place ?? folder, RUN_FILES.summary);
  const unknown: RunRow = {
    id,
    scenario: id.replace(/^[\dT-]+-/, ''),
    startedWallMs: startOfFolder(id),
    durationMs: 0,
    verdict: 'unknown',
    exitCode: null,
    reason: '',
    isKept: readStarted(folder) !== null,
  };
  if (!existsSync(path)) {
    if (isRunning(folder)) return { ...unknown, verdict: 'running' };
    // As its report will say it, which takes a while to make.
    const lost = { verdict: 'fail', exitCode: EXIT.quorumLost, reason: `the coordinator was lost: ${UNJUDGED}` } as const;
    return lostPlace(folder) === null ? unknown : { ...unknown, ...lost };
  }
  try {
    const { run, verdict } = JSON.parse(readFileSync(path, 'utf8')) as Summary;
    const { scenario, startedWallMs, durationMs } = run;
    return {
      ...unknown,
      scenario,
      startedWallMs: startedWallMs ?? unknown.startedWallMs,
      durationMs,
      verdict: verdict.verdict,
      exitCode: verdict.exitCode,
      reason: verdict.reasons[0]?.message ?? '',
    };
  } catch {
    return unknown;
  }
}
