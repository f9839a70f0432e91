// Writes the end-of-test results of k6 groups on the operator's machine: the file of --summary-export, and whatever the
// script's `handleSummary()` returns.

import { writeFileSync } from 'node:fs';
import { err, errLines, write } from '../../adapters/terminal.ts';
import { derivedPath } from '../../api/user-code.ts';
import { fail, ok, type Problem, type Result } from '../../base/errors.ts';
import { createRedactor, type Redactor } from '../../base/redactor.ts';
import { k6ProgramIn } from '../../endpoints/k6/command.ts';
import { isSwitchedOn, settingOf } from '../../endpoints/k6/flags.ts';
import { callHandleSummary } from '../../endpoints/k6/handle-summary.ts';
import { archiveName } from '../../endpoints/k6/inspect.ts';
import type { K6Options } from '../../endpoints/k6/options.ts';
import { exportedSummaryOf, type SummaryData, summaryDataOf } from '../../endpoints/k6/summary-data.ts';
import type { ScenarioWithTypes } from '../../runtime/load-run.ts';
import { SetupData } from '../../runtime/worker/setup-data.ts';
import { outputPathProblems } from '../output-paths.ts';
import { rebuildReport } from '../report/rebuild-report.ts';

interface EndedRun {
  readonly folder: string;
  /** The result of the run's setup, as JSON. */
  readonly setupResult: string;
  readonly hasColor: boolean;
  /** Standard output holds JSON or a ticket, so the script's text goes to standard error. */
  readonly isStdoutReserved: boolean;
}

export type WriteK6Summaries = (run: EndedRun) => Promise<void>;

interface SummaryRequest {
  readonly group: string;
  readonly options: K6Options;
  /** The index of the script's first threshold among those of the run. */
  readonly firstThreshold: number;
  readonly exportPath: string | undefined;
  /** Present if the script has a `handleSummary()`. */
  readonly archive: Uint8Array | undefined;
}

type ParsedScenario = Pick<ScenarioWithTypes, 'scenario' | 'built'>;

function requestsOf({ scenario, built }: ParsedScenario): SummaryRequest[] {
  return scenario.groups.flatMap(({ name: group, type, behavior }) => {
    const options = behavior as K6Options;
    if (type !== 'k6' || isSwitchedOn(options, '--no-summary') || settingOf(options, '--summary-mode') === 'disabled') return [];
    const exportPath = settingOf(options, '--summary-export') || undefined;
    const archive = options.test?.hasHandleSummary ? built?.get(derivedPath(archiveName(options))) : undefined;
    const firstThreshold = scenario.thresholds.findIndex(({ isK6, tags }) => isK6 && (tags.group ?? group) === group);
    return exportPath === undefined && archive === undefined ? [] : { group, options, firstThreshold, exportPath, archive };
  });
}

/** Tags are already masked, but the selectors of thresholds and the result of `setup()` are not. */
function exportTextOf(data: SummaryData, { values: redact }: Redactor): string {
  const mask = (_key: string, value: unknown): unknown =>
    typeof value === 'object' || redact(String(value)) === String(value) ? value : redact(String(value));
  const setupData = data.setup_data === undefined ? undefined : JSON.parse(JSON.stringify(data.setup_data), mask);
  const metrics = Object.entries(data.metrics).map(([selector, metric]) => [selector.replace(/\{.*/s, (tags) => redact(tags)), metric]);
  return `${JSON.stringify(exportedSummaryOf({ ...data, metrics: Object.fromEntries(metrics), setup_data: setupData }), null, 4)}\n`;
}

function writeExport(path: string, text: string): Problem[] {
  try {
    writeFileSync(path, text);
    return [];
  } catch (error) {
    const message = `--summary-export ${path} cannot be written: ${(error as Error).message}`;
    return [{ code: 'QUILT_OUT', message, hint: 'choose a file in an existing folder that this user can write to' }];
  }
}

async function writeSummaries(
  requests: readonly SummaryRequest[],
  program: string,
  secrets: readonly string[],
  run: EndedRun,
): Promise<void> {
  if (requests.length === 0) return;
  const report = await rebuildReport(run.folder);
  if (!report.ok) return err(`the summary of the k6 script was not written: ${report.problems[0]?.message}`);
  const { aggregate, summary } = report.value;
  const redactor = createRedactor(secrets);
  const setup = new SetupData(redactor);
  setup.learn(run.setupResult);
  for (const { group, options, firstThreshold, exportPath, archive } of requests) {
    const thresholds = summary.thresholds.slice(firstThreshold);
    const setupData = setup.result.groups[group]?.data;
    const data = summaryDataOf({
      group,
      options,
      aggregate,
      thresholds,
      setupData,
      durationMs: summary.run.durationMs,
      hasColor: run.hasColor,
    });
    if (exportPath !== undefined) {
      for (const { message } of writeExport(exportPath, exportTextOf(data, redactor))) err(message);
    }
    if (archive === undefined) continue;
    const { stdout, messages } = await callHandleSummary(program, Buffer.from(archive), options, data);
    if (stdout !== '') (run.isStdoutReserved ? errLines : write)(redactor.values(stdout));
    for (const message of messages) errLines(redactor.values(message));
  }
}

/** Empties the export files, so that a wrong path is reported early and a killed run never shows an earlier result. */
export function openK6Summaries(parsed: ParsedScenario, extrasFolder: string | null): Result<WriteK6Summaries> {
  const requests = requestsOf(parsed);
  const paths = requests.flatMap(({ exportPath }) => exportPath ?? []);
  const conflicts = outputPathProblems(paths.map((path) => ({ label: `--summary-export ${path}`, path })));
  const problems = conflicts.length > 0 ? conflicts : paths.flatMap((path) => writeExport(path, ''));
  const { values } = parsed.scenario.secrets;
  return problems.length > 0 ? fail(...problems) : ok((run) => writeSummaries(requests, k6ProgramIn(extrasFolder), values, run));
}
