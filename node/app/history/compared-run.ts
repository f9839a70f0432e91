// Loads one side of a comparison from a run folder, a run in an artifact store, a summary.json or a baseline file. A
// baseline is a summary with extra fields, the profile, the latencies on time and the series of the servers, so any reader of
// summaries can read it.

import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { noteInput } from '../../adapters/whole-file.ts';
import { decodeText } from '../../base/decode-text.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { orNull } from '../../base/results.ts';
import type { WindowWatcher } from '../../results/explain/analysis/run-aggregation.ts';
import { comparedSummary, onTimePartOf } from '../../results/judge/compare/on-time.ts';
import { createProfiler, PROFILE_BLOCKS, type Profiler } from '../../results/judge/compare/profile.ts';
import type { ComparedRun } from '../../results/judge/compare/runs.ts';
import {
  measuredSpanOf,
  type ScoutTracks,
  SERVER_KINDS,
  type ServerSeries,
  serverSeriesOf,
  sourceSeriesOf,
} from '../../results/judge/compare/server-series.ts';
import { isAfterWarmUp } from '../../results/measure/aggregate.ts';
import { windowCountOf } from '../../results/measure/sections/run.ts';
import { mergeWithSaved } from '../../results/measure/sources/shared/saved-readings.ts';
import { partAfterWarmUp } from '../../results/measure/warm-up.ts';
import { metricUnitSchema } from '../../results/schemas/metrics.ts';
import { SUMMARY_VERSION, type Summary } from '../../results/schemas/summary-types.ts';
import { loadEndpointTypes } from '../../runtime/registry/endpoint-registry.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { withoutCommandResult } from '../report/command-result.ts';
import { type OpenFlags, openRun } from '../report/open-run.ts';
import type { Sources } from '../report/sources.ts';
import { isStoreAddress } from '../report/stored-report.ts';
import { hasSameMeasurements } from '../report/stored-result.ts';
import { findInvalidSummaryField } from '../report/summary-validation.ts';
import { upgradeSummary } from '../report/upgrade.ts';
import { type BaselineStore, noSuchBaseline } from './baseline-store.ts';

export const LATEST_RUN = join('runs', 'latest');

/** Required fields. A summary without them was written or truncated by hand. */
const REQUIRED_FIELDS = ['run', 'verdict', 'thresholds', 'load', 'categories', 'errors'] as const;

const profileSchema = z.record(
  z.string(),
  z.object({
    value: z.number(),
    below: z.number(),
    above: z.number(),
    pulls: z.array(z.number()).length(PROFILE_BLOCKS),
    curve: z.array(z.number().nullable()).length(PROFILE_BLOCKS),
  }),
);

const tagsSchema = z.record(z.string(), z.string());
const serversSchema = z.array(
  z.object({
    metric: z.string(),
    tags: tagsSchema,
    labels: tagsSchema.optional(),
    unit: metricUnitSchema,
    kind: z.enum(SERVER_KINDS),
    mean: z.number(),
    max: z.number(),
    curve: z.array(z.number().nullable()).length(PROFILE_BLOCKS).optional(),
    samples: z.number().positive().optional(),
    resolution: z.number().optional(),
    gap: z.string().optional(),
  }),
);

/** Returns undefined if the data is damaged. The servers are then not compared, and a budget on them is never met. */
export const storedServersOf = (summary: Summary, stored?: unknown): ComparedRun['servers'] =>
  orNull(() => serversSchema.parse(stored ?? serverSeriesOf(summary))) ?? undefined;

export function parseRun(bytes: Uint8Array, label: string): Result<ComparedRun> {
  const decoded = decodeText(bytes, { file: label });
  if (!decoded.ok) return decoded;
  let parsed: (Partial<Summary> & Pick<ComparedRun, 'onTime'> & { readonly profile?: unknown; readonly servers?: unknown }) | null = null;
  try {
    parsed = JSON.parse(decoded.value);
  } catch {
    return fail({ code: 'QUILT_BAD_SUMMARY', message: `${label} is not JSON` });
  }
  const { profile, onTime, servers, ...summary } = parsed ?? {};
  const isComplete = REQUIRED_FIELDS.every((part) => typeof summary[part] === 'object' && summary[part] !== null);
  if (summary.summaryVersion !== SUMMARY_VERSION || !isComplete) {
    return fail({
      code: 'QUILT_BAD_SUMMARY',
      message: `${label} is not a summary of version ${SUMMARY_VERSION}`,
      hint: 'create one from a run folder with quilt-swarm report --json',
    });
  }
  const ofRun = withoutCommandResult(summary as Summary);
  const invalidField = findInvalidSummaryField(ofRun) ?? findInvalidSummaryField(comparedSummary(ofRun, onTime));
  if (invalidField !== null)
    return fail({
      code: 'QUILT_BAD_SUMMARY',
      message: `${label} is corrupt at ${invalidField}`,
      hint: 'regenerate it from its run folder',
    });
  const measured = { profile: profileSchema.safeParse(profile).data ?? null, servers: storedServersOf(ofRun, servers) };
  return ok({ label, summary: upgradeSummary(ofRun), ...measured, ...(onTime && { onTime }) });
}

/**
 * Serializes a baseline for version control: one line per field, without data that grows with the swarm or quotes the
 * target's responses.
 */
export function baselineText({ summary, profile, onTime, servers }: ComparedRun): string {
  const { summaryVersion, run, verdict, thresholds, load, categories, requests, delivery, warmUp, integrity, spending, tls } = summary;
  const errors = { ...summary.errors, causes: [] };
  const kept = { summaryVersion, run, verdict, thresholds, load, categories, requests, delivery, warmUp, errors, integrity, spending };
  const parts = Object.entries({
    ...kept,
    tls,
    nodes: [],
    places: [],
    events: [],
    files: [],
    profile,
    onTime,
    ...(servers?.length && { servers }),
  });
  return `{\n${parts.flatMap(([name, part]) => (part === undefined ? [] : `"${name}": ${JSON.stringify(part)}`)).join(',\n')}\n}\n`;
}

/** A run as it is stored, without the readings of monitoring sources. */
type StoredRun = ComparedRun & { readonly scouts?: ScoutTracks | undefined };

async function rebuildFromWindows(location: string, flags: OpenFlags): Promise<Result<StoredRun>> {
  const types = [...(await loadEndpointTypes()).values()];
  const watcher: WindowWatcher<Profiler['state']> = {
    name: 'profile for comparisons',
    watch(kept, rules) {
      const { state, add } = createProfiler(types, kept);
      return { state, onWindow: (_node, window) => void (isAfterWarmUp(rules, window) && add(window)) };
    },
  };
  const opened = await openRun(location, flags, { watchers: [watcher] });
  if (!opened.ok) return opened;
  const { aggregate, t0SwarmMs, watched } = opened.value;
  const summary = withoutCommandResult(opened.value.summary);
  // Other windows than the summary covers would give confidence intervals that do not match the values shown.
  if (windowCountOf(aggregate) !== summary.integrity.windows)
    return ok({ label: location, summary, profile: null, servers: storedServersOf(summary) });
  const profiler = createProfiler(types, watched.get(watcher.name) as Profiler['state']);
  const measured = summary.warmUp && partAfterWarmUp(aggregate, summary.warmUp.durationMs, summary.run.durationMs);
  const profile = profiler.finish(summary, t0SwarmMs);
  const onTimePart = onTimePartOf(profiler.state.samples, summary, aggregate, opened.value.types);
  const scouts = aggregate.hosts === null ? undefined : { tracks: aggregate.hosts, t0SwarmMs };
  return ok({ label: location, summary, aggregate: measured?.aggregate ?? aggregate, profile, scouts, ...onTimePart });
}

const isFolderAt = (location: string): boolean => existsSync(location) && statSync(location).isDirectory();

async function readStoredRun(location: string, flags: OpenFlags): Promise<Result<StoredRun>> {
  if (isStoreAddress(location)) return rebuildFromWindows(location, flags);
  const isFolder = isFolderAt(location);
  const path = isFolder ? join(location, RUN_FILES.summary) : location;
  if (!existsSync(path)) {
    return fail({
      code: 'QUILT_NO_SUMMARY',
      message: `${path} does not exist`,
      hint: 'specify a run folder, a summary.json or a baseline; quilt-swarm baseline save NAME creates baselines/NAME.json',
    });
  }
  const parsed = parseRun(readFileSync(noteInput(path)), path);
  if (!parsed.ok || !isFolder) return parsed;
  const { summary } = parsed.value;
  const rebuilt = await rebuildFromWindows(location, flags);
  if (rebuilt.ok && hasSameMeasurements(rebuilt.value.summary, summary)) return rebuilt;
  return ok({ label: location, summary, profile: null, servers: parsed.value.servers });
}

/** A run folder keeps the readings of monitoring sources. `sources` are queried in addition, and their readings are kept too. */
export async function readRun(location: string, flags: OpenFlags, sources?: Sources): Promise<Result<ComparedRun>> {
  const stored = await readStoredRun(location, flags);
  if (!stored.ok) return stored;
  const { scouts, ...run } = stored.value;
  const { summary } = run;
  const folder = isFolderAt(location) ? location : null;
  const readings =
    (await sources?.pull({ folder, summary, t0SwarmMs: 0 })) ?? (folder === null ? [] : mergeWithSaved(folder, summary.run.runId, []));
  // A file has its own series, and only a run that was rebuilt from its windows has an aggregate.
  const own = run.aggregate === undefined ? (run.servers ?? []) : serverSeriesOf(summary, scouts);
  const pulled = sourceSeriesOf(readings, measuredSpanOf(summary));
  const isReplaced = ({ tags }: ServerSeries): boolean => pulled.some((series) => series.tags.source === tags.source);
  return ok({ ...run, servers: [...own.filter((series) => !isReplaced(series)), ...pulled] });
}

export async function readBaseline(baselines: BaselineStore, name: string): Promise<Result<ComparedRun>> {
  const bytes = baselines.names.includes(name) ? await baselines.read(name) : noSuchBaseline(baselines, name);
  return bytes.ok ? parseRun(bytes.value, `baseline ${name}`) : bytes;
}
