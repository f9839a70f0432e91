// Renders the HTML report of a finished run for the end of the run and the console's download. The result matches the
// file that `quilt-swarm report` writes without options.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { out } from '../../adapters/terminal.ts';
import { EXIT, fail, ok, type Result } from '../../base/errors.ts';
import { analyzeRun } from '../../results/explain/analysis/analyze.ts';
import { reportPage } from '../../results/present/html/report-page.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { readFetchedReport } from './coordinator-analysis.ts';
import { rebuildReport } from './rebuild-report.ts';
import { secretsOf } from './reproduction.ts';
import { openSources } from './sources.ts';
import { examplesOf, lostRunFolder, storedReportFolder } from './stored-run.ts';

export interface ReportHtml {
  readonly runId: string;
  readonly html: string;
}

/** `folder` is a run folder or a node's data folder. Fails with QUILT_NO_SUMMARY while the run is still active. */
export async function reportHtmlOf(folder: string): Promise<Result<ReportHtml>> {
  const stored = storedReportFolder(folder) ?? lostRunFolder(folder);
  if (stored === null)
    return fail({
      code: 'QUILT_NO_SUMMARY',
      message: 'this run has stored no results so far',
      hint: 'try again when the run has finished',
    });
  const location = existsSync(join(folder, RUN_FILES.windows)) ? folder : stored;
  const fetched = readFetchedReport(location, folder);
  if (fetched !== null) return ok({ runId: fetched.summary.run.runId, html: reportPage(fetched.analysis()) });
  const [rebuilt, sources] = await Promise.all([rebuildReport(location), openSources({})]);
  if (!rebuilt.ok) return rebuilt;
  if (!sources.ok) return sources;
  const { summary, t0SwarmMs, watched, details } = rebuilt.value;
  const readings = await sources.value.pull({ folder: location, summary, t0SwarmMs, watched });
  // Only the run folder records the variables, even if the report comes from a node's folder inside it.
  const analysis = analyzeRun({ ...rebuilt.value, secrets: secretsOf(folder), examples: examplesOf(folder) }, details, readings);
  return ok({ runId: summary.run.runId, html: reportPage(analysis) });
}

/** The hidden command that prints the result of `reportHtmlOf` as JSON (run/leave-report.ts). */
export async function run(folder: string): Promise<number> {
  out(JSON.stringify(await reportHtmlOf(folder)));
  return EXIT.pass;
}
