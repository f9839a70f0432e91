// Writes the HTML report of a run that has ended, into its folder and to `--out html`. It is the last step of a command,
// so it has the final verdict and delays neither the summary nor the teardown. Nothing here changes the exit code.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { err } from '../../adapters/terminal.ts';
import { fail, type Result } from '../../base/errors.ts';
import { killedWithParent } from '../../base/programs/setpriv.ts';
import { shellJoin } from '../../base/shell-quote.ts';
import { REPORT_PAGE, RUN_FILES, replaceFile } from '../../runtime/run-folder.ts';
import { htmlOutputPaths } from '../compose/outputs.ts';
import { resultsFolderOf } from '../control/report-location.ts';
import { entryPaths, REPORT_COMMAND } from '../entry-paths.ts';
import type { RunFlags } from '../options/run-flags.ts';
import type { ReportHtml } from '../report/report-html.ts';
import { showReportPath } from '../run-report.ts';
import { onSignals } from '../signals.ts';

/** The analysis of this much data takes about a second, during which this process would not notice Ctrl-C. */
export const IN_PROCESS_BYTES_MAX = 2 ** 20;

/** A child process can be stopped at any moment, and cannot take the exit code with it if it runs out of memory. */
async function renderInChild(folder: string): Promise<Result<ReportHtml>> {
  const [command = '', ...args] = killedWithParent([process.execPath, entryPaths().node, REPORT_COMMAND, folder]);
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  onSignals(() => child.kill('SIGKILL'));
  err('writing the HTML report; press Ctrl-C to skip it');
  const [response, [code, signal]] = await Promise.all([text(child.stdout), once(child, 'close')]);
  if (code === 0) return JSON.parse(response) as Result<ReportHtml>;
  const message = child.killed || signal === 'SIGINT' ? 'it was skipped' : `its process ended with ${signal ?? `exit code ${code}`}`;
  return fail({ code: 'QUILT_REPORT_FILE', message });
}

/** Rejects with the reason why there is no report. */
async function render(folder: string): Promise<string> {
  const windowBytes = statSync(join(folder, RUN_FILES.windows), { throwIfNoEntry: false })?.size ?? 0;
  const renderer = windowBytes > IN_PROCESS_BYTES_MAX ? renderInChild : (await import('../report/report-html.ts')).reportHtmlOf;
  const report = await renderer(folder);
  if (!report.ok) throw new Error(report.problems[0]?.message);
  return `${report.value.html}\n`;
}

/** `runFolder` may also be the data folder of a seed. Never rejects. */
export async function leaveReport(runFolder: string, flags: Pick<RunFlags, 'out'> & Partial<Pick<RunFlags, 'json'>>): Promise<void> {
  const folder = resultsFolderOf(runFolder);
  const page = render(folder);
  const warnAbout = (name: string) => (error: Error) =>
    err(`${name} was not written: ${error.message}; to try again, run ${shellJoin('quilt-swarm', 'report', folder)}`);
  for (const path of htmlOutputPaths(flags)) await page.then((html) => writeFileSync(path, html)).catch(warnAbout(`--out html=${path}`));
  try {
    replaceFile(join(folder, REPORT_PAGE), await page);
    showReportPath(join(folder, REPORT_PAGE), flags);
  } catch (error) {
    warnAbout(REPORT_PAGE)(error as Error);
  }
}
