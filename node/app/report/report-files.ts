// Writes the files of `report`, and parses the flags that select them and add annotations. Failing to write a requested
// file is a problem. The default HTML page falls back to the working folder and never affects the exit code.

import { closeSync, existsSync, openSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { deflateSync } from 'node:zlib';
import { InvalidArgumentError } from 'commander';
import { err } from '../../adapters/terminal.ts';
import { parseDuration } from '../../base/duration.ts';
import type { Problem } from '../../base/errors.ts';
import { DISK_FULL, isDiskFull } from '../../base/errors.ts';
import type { AnalyzedRun } from '../../results/explain/analysis/analyze.ts';
import { reportPage } from '../../results/present/html/report-page.ts';
import { csvLines, hlogLines } from '../../results/present/outputs/timeline-formats.ts';
import type { Analysis, Marker } from '../../results/schemas/analysis-types.ts';
import type { RunSummary } from '../../results/schemas/summary-types.ts';
import { REPORT_PAGE } from '../../runtime/run-folder.ts';
import { showReportPath } from '../run-report.ts';

const FORMATS = {
  html: (analysis) => [reportPage(analysis)],
  json: (analysis) => [JSON.stringify(analysis)],
  csv: csvLines,
  hlog: (_analysis, run) => (run === null ? [] : hlogLines(run, deflateSync)),
} satisfies Record<string, (analysis: Analysis, run: AnalyzedRun | null) => Iterable<string>>;

export interface ReportFile {
  readonly format: keyof typeof FORMATS;
  readonly path: string;
}

const isFormat = (name: string): name is ReportFile['format'] => Object.hasOwn(FORMATS, name);

export function fileArgument(text: string, previous: readonly ReportFile[] = []): ReportFile[] {
  const [, format = '', path = ''] = /^(\w+)=(.+)$/s.exec(text) ?? [];
  if (!isFormat(format)) throw new InvalidArgumentError('Expected html=FILE, json=FILE, csv=FILE or hlog=FILE.');
  if (!existsSync(dirname(path))) throw new InvalidArgumentError('The parent folder does not exist. Create it first.');
  return [...previous, { format, path }];
}

export interface AnnotationFlag {
  readonly since: 'start' | 'epoch';
  readonly ms: number;
  readonly text: string;
}

export function annotationArgument(argument: string, previous: readonly AnnotationFlag[] = []): AnnotationFlag[] {
  const [, time = '', text = ''] = /^([^=]+)=(.+)$/s.exec(argument) ?? [];
  const isDate = /^\d{4}-\d\d-\d\dT.+(Z|[+-]\d\d:?\d\d)$/.test(time);
  const ms = isDate ? Date.parse(time) : parseDuration(time);
  if (ms === null || Number.isNaN(ms))
    throw new InvalidArgumentError(
      'Expected TIME=TEXT, where TIME is an offset from the start of the load (1m30s, at most 7 days) or a date with a time zone (2026-03-01T14:05:00Z).',
    );
  return [...previous, { since: isDate ? 'epoch' : 'start', ms, text }];
}

/** Converts annotations to chart markers, and warns about those outside the run. */
export function toAnnotationMarkers(annotations: readonly AnnotationFlag[], { startedWallMs, durationMs }: RunSummary): Marker[] {
  return annotations.flatMap(({ since, ms, text }) => {
    const atMs = since === 'start' ? ms : ms - (startedWallMs ?? 0);
    if (atMs >= 0 && atMs <= durationMs) return { atMs, kind: 'deployment', text };
    err(`the annotation "${text}" is outside the run and is ignored`);
    return [];
  });
}

/** Returns null on success. Only the hlog format needs `run`. */
function writeFile({ format, path }: ReportFile, analysis: Analysis, run: AnalyzedRun | null): Problem | null {
  const lines = FORMATS[format](analysis, run);
  let fd: number | undefined;
  try {
    fd = openSync(path, 'w');
    for (const line of lines) writeFileSync(fd, `${line}\n`);
  } catch (error) {
    if (!(error instanceof Error && 'syscall' in error)) throw error;
    return {
      code: isDiskFull(error) ? DISK_FULL : 'QUILT_REPORT_FILE',
      message: `cannot write ${path}: ${error.message}`,
      hint: `choose another path: --out ${format}=FILE`,
    };
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
  return null;
}

/** Writes the file and prints its path. Returns null on success. */
export function writeReportFile(file: ReportFile, analysis: Analysis, run: AnalyzedRun | null): Problem | null {
  const problem = writeFile(file, analysis, run);
  if (problem === null) err(`written: ${file.path}`);
  return problem;
}

/** Writes the default page into the run folder, or into the working folder if that fails or there is none. */
export function writeDefaultPage(folder: string | null, analysis: Analysis): void {
  const path = join(folder ?? '.', REPORT_PAGE);
  const problem = writeFile({ format: 'html', path }, analysis, null);
  if (problem === null) showReportPath(path, {});
  else if (folder !== null) writeDefaultPage(null, analysis);
  else err(`${problem.message}; ${problem.hint}`);
}
