// `quilt-swarm report [FOLDER|STORE]`: opens the summary and the windows of a run in its folder (rebuild-report.ts)
// or artifact store (stored-report.ts), and prints it as the run did. It also writes the analysis as an HTML page and
// in formats for other tools (report-files.ts).

import { Command, Option } from 'commander';
import { err, out } from '../../adapters/terminal.ts';
import { latestRun } from '../../app/control/control-client.ts';
import { collectReport, hasLocalNode } from '../../app/control/folder-target.ts';
import { operatorFolderOf, readDetachedRun, resultsFolderOf } from '../../app/control/report-location.ts';
import { finishWithProblems } from '../../app/finish.ts';
import { s3Options } from '../../app/options/artifact-store.ts';
import { PathArgument } from '../../app/options/path-argument.ts';
import { type SourceFlags, sourceOptions } from '../../app/options/source-flags.ts';
import { outputPathProblems, runInputsOf } from '../../app/output-paths.ts';
import { type FetchedReport, readFetchedReport } from '../../app/report/coordinator-analysis.ts';
import { type OpenFlags, openRun } from '../../app/report/open-run.ts';
import {
  type AnnotationFlag,
  annotationArgument,
  fileArgument,
  type ReportFile,
  toAnnotationMarkers,
  writeDefaultPage,
  writeReportFile,
} from '../../app/report/report-files.ts';
import { openSources, type Sources } from '../../app/report/sources.ts';
import { readStartRecord } from '../../app/report/start-record.ts';
import { isStoreAddress } from '../../app/report/stored-report.ts';
import { wantsColor } from '../../app/run/live-dashboard.ts';
import { type SummaryMode, showSummary, summaryModeOption } from '../../app/run-report.ts';
import { type AnalyzedRun, analyzeRun } from '../../results/explain/analysis/analyze.ts';
import { describeDataProblems } from '../../results/explain/analysis/missing.ts';
import { WINDOWS_ABSENT_HINT } from '../../results/measure/absent-windows.ts';
import { timelineReport } from '../../results/measure/sections/timeline-report.ts';
import type { Analysis } from '../../results/schemas/analysis-types.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { formatCount } from '../../stats/units.ts';

interface Flags extends OpenFlags, SourceFlags {
  readonly out?: readonly ReportFile[];
  readonly annotate?: readonly AnnotationFlag[];
  readonly json?: boolean;
  readonly timeline?: boolean;
  readonly raw?: boolean;
  readonly schema?: boolean;
  readonly summaryMode: SummaryMode;
  readonly color: boolean;
}

async function report(folder: string | undefined, flags: Flags): Promise<void> {
  if (flags.schema) {
    const { describeAnalysis } = await import('../../results/schemas/analysis.ts');
    return out(JSON.stringify(describeAnalysis(), null, 2));
  }
  const argument = folder ?? latestRun();
  if (argument === null) {
    return finishWithProblems([
      { code: 'QUILT_NO_RUN', message: 'there is no run here', hint: 'specify a run folder, or start a run with quilt-swarm run' },
    ]);
  }
  const location = resultsFolderOf(argument);
  const sources = await openSources(flags);
  if (!sources.ok) return finishWithProblems(sources.problems);
  const outputs = (flags.out ?? []).map(({ format, path }) => ({ label: `--out ${format}=${path}`, path }));
  const pathProblems = outputPathProblems(outputs, [...runInputsOf(location), ...sources.value.addresses]);
  if (pathProblems.length > 0) return finishWithProblems(pathProblems);
  if (!flags.timeline) await fetchSwarmReport(operatorFolderOf(location));
  const needsWindows = flags.raw === true || (flags.out ?? []).some(({ format }) => format === 'hlog');
  const fetched = needsWindows || isStoreAddress(location) ? null : readFetchedReport(location);
  if (fetched !== null) return reportFetched(location, fetched, sources.value, flags);
  const rebuilt = await openRun(location, flags, { raw: flags.raw });
  if (!rebuilt.ok) return finishWithProblems(rebuilt.problems);
  const { summary, aggregate, factsFlaw, t0SwarmMs, plannedAt, details, watched, windowsResumed } = rebuilt.value;
  // An active run has no metadata yet, so it would be mistaken for one that lost its coordinator.
  if (factsFlaw !== null && !flags.timeline && (await hasLocalNode(operatorFolderOf(location)))) {
    const hint = 'use quilt-swarm status to watch it, or --timeline for its metrics so far';
    return finishWithProblems([{ code: 'QUILT_RUN_GOING', message: `the run in ${location} is still active`, hint }]);
  }
  if (windowsResumed > 0) err(`${formatCount(windowsResumed)} windows were loaded from a checkpoint; use --raw to read them again`);
  for (const { text } of describeDataProblems(rebuilt.value)) err(text);
  if (rebuilt.value.examples.flaw !== null) err(rebuilt.value.examples.flaw);
  if (flags.timeline) out(JSON.stringify(timelineReport(aggregate, t0SwarmMs, {}, plannedAt)));
  else printSummary(summary, flags);
  const runFolder = isStoreAddress(location) ? null : location;
  await writeFiles(runFolder, rebuilt.value, flags, async () => {
    const readings = await sources.value.pull({ folder: runFolder, summary, t0SwarmMs, watched });
    return analyzeRun(rebuilt.value, details, readings, toAnnotationMarkers(flags.annotate ?? [], summary.run));
  });
}

/** The report of a run that outlived its seed is on nodes that still run, or on the disks of launched instances that have ended. */
async function fetchSwarmReport(folder: string): Promise<void> {
  const isAbandonedLaunch = readDetachedRun(folder) !== null && readStartRecord(folder)?.verb === 'launch';
  if (isAbandonedLaunch) await (await import('../../app/launch/abandoned-report.ts')).fetchAbandonedReport(folder);
  await collectReport(folder);
}

async function reportFetched(folder: string, { summary, analysis }: FetchedReport, sources: Sources, flags: Flags): Promise<void> {
  err(WINDOWS_ABSENT_HINT);
  if (flags.timeline) out(JSON.stringify(analysis().timeline));
  else printSummary(summary, flags);
  await writeFiles(folder, null, flags, async () =>
    analysis(await sources.pull({ folder, summary, t0SwarmMs: 0 }), toAnnotationMarkers(flags.annotate ?? [], summary.run)),
  );
}

const printSummary = (summary: Summary, flags: Flags): void =>
  showSummary(summary, '', { json: flags.json === true, color: wantsColor(flags.color), mode: flags.summaryMode });

async function writeFiles(
  folder: string | null,
  run: AnalyzedRun | null,
  flags: Flags,
  analyzeRun: () => Promise<Analysis>,
): Promise<void> {
  const { out: files = [] } = flags;
  const wantsDefaultPage = !flags.json && !flags.timeline && files.every(({ format }) => format !== 'html');
  const hasSourceFlags = (flags.source ?? []).length > 0 || flags.sources !== undefined;
  if (!wantsDefaultPage && files.length === 0 && !hasSourceFlags) return;
  const analysis = await analyzeRun();
  const problems = files.flatMap((file) => writeReportFile(file, analysis, run) ?? []);
  if (problems.length > 0) finishWithProblems(problems);
  if (wantsDefaultPage) writeDefaultPage(folder, analysis);
}

export function command(): Command {
  const cli = new Command('report')
    .description('print the summary of a stored run and write report.html')
    .addArgument(
      new PathArgument('[folder]', 'run folder, or an artifact store such as dir:PATH or s3://BUCKET/PREFIX (default: the latest run)'),
    )
    .option('--run <run>', 'run to select if the artifact store holds several')
    .addOption(summaryModeOption())
    .option('--json', 'print the summary as JSON')
    .option('--timeline', 'print per-second metrics as JSON columns')
    .option('--out <format=file>', 'write the analysis to a file as html, json, csv or hlog; repeatable', fileArgument)
    .addOption(
      new Option(
        '--annotate <time=text>',
        'annotate the charts, e.g. with a deployment: 1m30s=v2 or 2026-03-01T14:05:00Z=v2; repeatable',
      ).argParser(annotationArgument),
    )
    .option('--schema', 'print the JSON Schema of --out json')
    .option('--raw', 'read all stored metrics instead of the checkpoint of a large run')
    .option('--no-color', 'disable colored output')
    .action(report);
  for (const option of [...s3Options(), ...sourceOptions()]) cli.addOption(option);
  return cli;
}
