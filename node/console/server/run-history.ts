// Reads what the console's folder knows about its runs besides their summaries: which runs are baselines, what a
// capacity search found, and the trend of a scenario.

import { readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { RUNS_FOLDER } from '../../app/control/control-client.ts';
import { readHistory } from '../../app/history/run-history.ts';
import { secretsOf } from '../../app/report/reproduction.ts';
import { readJson } from '../../app/report/run-metadata.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { createRedactor, redactStrings } from '../../base/redactor.ts';
import { orNull } from '../../base/results.ts';
import type { Sizing } from '../../results/explain/capacity/types.ts';
import { trendOf } from '../../results/explain/trend/trend.ts';
import { sizePage } from '../../results/present/html/size-page.ts';
import { trendPage } from '../../results/present/html/trend-page.ts';
import { planWarning } from '../../results/present/view/run-pairs.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';

/** The defaults of `quilt-swarm trend`. */
const TREND_SETTINGS = { stepMin: 0.05, runsMax: 200, keepsTainted: false } as const;

/** Returns the baselines that are stored next to the scenarios in these folders. */
export function baselinesIn(scenarioFolders: ReadonlySet<string>): { readonly name: string; readonly runId: string }[] {
  return [...scenarioFolders].flatMap((scenarioFolder) => {
    const folder = join(scenarioFolder, 'baselines');
    const files = (orNull(() => readdirSync(folder)) ?? []).filter((file) => file.endsWith('.json'));
    return files.flatMap((file) => {
      const runId = readJson<Partial<Summary>>(join(folder, file))?.run?.runId ?? null;
      return runId === null ? [] : [{ name: file.slice(0, -'.json'.length), runId }];
    });
  });
}

/** Returns null unless the run was a capacity search that wrote its result. */
export function sizingOf(folder: string): Sizing | null {
  const sizing = readJson<Sizing>(join(folder, 'size.json'));
  return sizing?.sizingVersion === 1 ? sizing : null;
}

export function capacityPageOf(folder: string): Result<string> {
  const sizing = sizingOf(folder);
  const page = sizing && orNull(() => sizePage(redactStrings(sizing, createRedactor(secretsOf(folder)).values)));
  if (page !== null) return ok(page);
  return fail({ code: 'QUILT_NO_SUMMARY', message: 'this run has no readable size.json', hint: 'quilt-swarm size writes that file' });
}

export async function trendPageOf(root: string, scenario: string): Promise<Result<string>> {
  const history = await readHistory(join(root, RUNS_FOLDER), {});
  const runs = (history.ok ? history.value : []).map((run) => ({ ...run, where: relative(root, run.where) }));
  const found = runs.filter((run) => 'summary' in run).filter(({ summary }) => summary.run.scenario === scenario);
  if (found.length === 0)
    return fail({ code: 'QUILT_NO_SUMMARY', message: `no finished run of ${scenario}`, hint: 'a trend leaves out capacity searches' });
  const unreadable = runs.filter((run) => 'why' in run);
  return ok(trendPage(trendOf({ ...TREND_SETTINGS, found, unreadable, isSamePlan: (one, other) => planWarning(one, other) === null })));
}
