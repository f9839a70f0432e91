// Connects the metric sources (node/results/measure/sources) to this machine's clock, environment and files. A report uses the sources
// that read the run's windows, those that the flags name, and the readings cached in the run folder. It also implements
// `doctor --source`.

import { dirname } from 'node:path';
import { monotonicNowMs, wallNowMs } from '../../adapters/clock.ts';
import { environmentVariable } from '../../adapters/environment.ts';
import { err, out, print } from '../../adapters/terminal.ts';
import { readFileOrPipe } from '../../adapters/whole-file.ts';
import type { MetricSourcePlugin } from '../../api/plugin.ts';
import { pluginProblem } from '../../api/plugin-exports.ts';
import { isPluginName } from '../../api/plugin-names.ts';
import { decodeText } from '../../base/decode-text.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { sanitizeLine } from '../../base/sanitize-text.ts';
import {
  type ChosenSource,
  checkSource,
  formatClockOffset,
  type PullComponents,
  pullSource,
  sourceTitleOf,
} from '../../results/measure/sources/shared/pull.ts';
import { gapOf } from '../../results/measure/sources/shared/reading-builder.ts';
import { mergeWithSaved, type PulledReading, settingsHashOf } from '../../results/measure/sources/shared/saved-readings.ts';
import { chooseSources, entriesOfFile, entryOfFlag, type SourceEntry } from '../../results/measure/sources/shared/source-config.ts';
import { sourceOfPlugin } from '../../results/measure/sources/shared/source-plugin.ts';
import { NOT_EVALUATED_MESSAGE } from '../../results/measure/summary-facts.ts';
import type { MetricSourceData } from '../../results/schemas/analysis-types.ts';
import type { RunSummary, Summary } from '../../results/schemas/summary-types.ts';
import { loadMetricSources } from '../../runtime/registry/metric-registry.ts';
import { createRuntimeClock } from '../../runtime/runtime-clock.ts';
import { formatClock } from '../../stats/units.ts';
import { finish, finishWithProblems } from '../finish.ts';
import type { SourceFlags } from '../options/source-flags.ts';
import { importPlugin } from '../plugins/import-plugin.ts';
import { windowReadings } from './window-readings.ts';

const FILE_BYTES_MAX = 2 ** 20;
/** Maximum number of gaps printed per source. The report lists all. */
const GAPS_PRINTED_MAX = 3;

const components: PullComponents = {
  // A key that was read from a file often ends in a line feed.
  env: (name) => environmentVariable(name)?.trim() || undefined,
  wallNowMs,
  after: createRuntimeClock(monotonicNowMs, wallNowMs).after,
};

export interface SourcedRun {
  /** Folder for caching readings, or null if there is none. */
  readonly folder: string | null;
  readonly summary: Pick<Summary, 'run' | 'nodes'>;
  readonly t0SwarmMs: number;
  /** The data that window-based sources have collected, by source name. */
  readonly watched?: ReadonlyMap<string, unknown>;
}

export interface Sources {
  /** The address of each source, which is a file for atop. */
  readonly addresses: readonly string[];
  /** Never rejects. */
  pull(run: SourcedRun): Promise<MetricSourceData[]>;
}

async function readEntries(path: string): Promise<Result<SourceEntry[]>> {
  const bytes = await readFileOrPipe(path, FILE_BYTES_MAX);
  if (!bytes.ok)
    return fail(...bytes.problems.map((problem) => ({ ...problem, hint: '--sources takes a YAML file, --source takes NAME=FROM' })));
  const decoded = decodeText(bytes.value, { file: path });
  return decoded.ok ? entriesOfFile(decoded.value, path) : decoded;
}

async function resolveSources({ source = [], sources }: SourceFlags): Promise<Result<ChosenSource[]>> {
  const listed = sources === undefined ? ok([]) : await readEntries(sources);
  if (!listed.ok) return listed;
  const builtIn = await loadMetricSources();
  const known = builtIn.filter((each) => each.kind === 'pulled');
  const builtInNames = builtIn.map(({ name }) => name);
  const named = [
    ...listed.value.map((entry) => ({ entry, folder: dirname(sources ?? '') })),
    ...source.map((text) => ({ entry: entryOfFlag(text), folder: '.' })),
  ];
  const entries: SourceEntry[] = [];
  const loaded = new Set<MetricSourcePlugin>();
  for (const { entry, folder } of named) {
    if (builtInNames.includes(entry.source) || !isPluginName(entry.source, folder)) {
      entries.push(entry);
      continue;
    }
    const plugin = await importPlugin(entry.source, folder, 'metricSource', builtInNames);
    if (!plugin.ok) return plugin;
    const { name } = plugin.value;
    if ([...loaded].some((other) => other !== plugin.value && other.name === name))
      return fail(pluginProblem(`two metric sources are named ${name}`, 'rename one of the plug-ins'));
    loaded.add(plugin.value);
    entries.push({ ...entry, source: name });
  }
  return chooseSources(entries, [...known, ...[...loaded].map(sourceOfPlugin)], components.env);
}

async function pullFor({ startedWallMs, durationMs, endMessage }: RunSummary, chosen: ChosenSource): Promise<MetricSourceData> {
  if (startedWallMs === null || durationMs <= 0)
    return { source: sourceTitleOf(chosen), series: [], markers: [], missing: [gapOf('not queried: the run has no known start')] };
  const reading = await pullSource(chosen, { fromMs: startedWallMs, toMs: startedWallMs + durationMs }, components);
  if (endMessage !== NOT_EVALUATED_MESSAGE) return reading;
  const caveat = gapOf('its times count from when the run was submitted: add the delay until the load started to clockAhead');
  return { ...reading, missing: [...reading.missing, caveat] };
}

function printGaps({ source, missing }: MetricSourceData): void {
  for (const { text, fromMs, toMs } of missing.slice(0, GAPS_PRINTED_MAX)) {
    const when = fromMs === null || toMs === null ? '' : ` from ${formatClock(fromMs)} to ${formatClock(toMs)}`;
    err(sanitizeLine(`${source}: ${text}${when}`));
  }
}

export async function openSources(flags: SourceFlags): Promise<Result<Sources>> {
  const chosen = await resolveSources(flags);
  if (!chosen.ok) return chosen;
  return ok({
    addresses: chosen.value.map(({ settings }) => settings.from),
    async pull({ folder, summary, t0SwarmMs, watched }) {
      const fresh: PulledReading[] = await Promise.all(
        chosen.value.map(async (each) => ({ question: settingsHashOf(each), reading: await pullFor(summary.run, each) })),
      );
      const pulled = folder === null ? fresh.map(({ reading }) => reading) : mergeWithSaved(folder, summary.run.runId, fresh);
      if (fresh.length > 0) for (const reading of pulled) printGaps(reading);
      return [...pulled, ...(await windowReadings(summary, t0SwarmMs, watched))];
    },
  });
}

async function checkSourceForDoctor(chosen: ChosenSource): Promise<{ source: string; isOk: boolean; detail: string }> {
  const source = sourceTitleOf(chosen);
  const checked = await checkSource(chosen, components);
  if (!checked.ok) return { source, isOk: false, detail: checked.problems.map(({ message }) => message).join('; ') };
  return { source, isOk: true, detail: checked.value === 0 ? 'can be read' : `can be read; ${formatClockOffset(checked.value)}` };
}

export async function doctorSources(flags: SourceFlags, asJson: boolean): Promise<void> {
  const chosen = await resolveSources(flags);
  if (!chosen.ok) return finishWithProblems(chosen.problems);
  const findings = await Promise.all(chosen.value.map(checkSourceForDoctor));
  if (asJson) out(JSON.stringify(findings, null, 2));
  else for (const { source, isOk, detail } of findings) print(`${(isOk ? 'ok' : 'BROKEN').padEnd(8)}${source}: ${detail}`);
  finish(findings.every(({ isOk }) => isOk) ? 'pass' : 'internalFault');
}
