// Loads one side of a comparison from a run folder, a run in an artifact store, a summary.json or a baseline file. A
// baseline is a summary with extra fields, the profile and the latencies on time, so any reader of summaries can read it.

import { existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import * as z from 'zod';
import { noteInput } from '../../adapters/whole-file.ts';
import { decodeText } from '../../base/decode-text.ts';
import { fail, ok, type Result } from '../../base/errors.ts';
import { isAfterWarmUp } from '../../results/aggregate/aggregate.ts';
import { partAfterWarmUp } from '../../results/aggregate/warm-up.ts';
import type { WindowWatcher } from '../../results/analysis/run-aggregation.ts';
import { comparedSummary, onTimePartOf } from '../../results/compare/on-time.ts';
import { createProfiler, PROFILE_BLOCKS, type Profiler } from '../../results/compare/profile.ts';
import type { ComparedRun } from '../../results/compare/runs.ts';
import { SUMMARY_VERSION, type Summary } from '../../results/schemas/summary-types.ts';
import { summarizeRequests } from '../../results/summary/request-rows.ts';
import { loadEndpointTypes } from '../../runtime/registry/endpoint-registry.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { withoutCommandResult } from '../report/command-result.ts';
import { type OpenFlags, openRun } from '../report/open-run.ts';
import { isStoreAddress } from '../report/stored-report.ts';
import { hasSameMeasurements } from '../report/stored-verdict.ts';
import { findInvalidSummaryField } from '../report/summary-validation.ts';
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

export function parseRun(bytes: Uint8Array, label: string): Result<ComparedRun> {
  const decoded = decodeText(bytes);
  let parsed: (Partial<Summary> & Pick<ComparedRun, 'onTime'> & { readonly profile?: unknown }) | null = null;
  try {
    parsed = JSON.parse(decoded.ok ? decoded.value.text : '');
  } catch {
    return fail({ code: 'QUILT_BAD_SUMMARY', message: `${label} is not JSON` });
  }
  const { profile, onTime, ...summary } = parsed ?? {};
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
  return ok({ label, summary: ofRun, profile: profileSchema.safeParse(profile).data ?? null, ...(onTime && { onTime }) });
}

/**
 * Serializes a baseline for version control: one line per field, without data that grows with the swarm or quotes the
 * target's responses.
 */
export function baselineText({ summary, profile, onTime }: ComparedRun): string {
  const { summaryVersion, run, verdict, thresholds, load, categories, requests, delivery, warmUp, integrity, spending, tls } = summary;
  const errors = { ...summary.errors, causes: [] };
  const kept = { summaryVersion, run, verdict, thresholds, load, categories, requests, delivery, warmUp, errors, integrity, spending };
  const parts = Object.entries({ ...kept, tls, nodes: [], places: [], events: [], files: [], profile, onTime });
  return `{\n${parts.flatMap(([name, part]) => (part === undefined ? [] : `"${name}": ${JSON.stringify(part)}`)).join(',\n')}\n}\n`;
}

async function rebuildFromWindows(location: string, flags: OpenFlags): Promise<Result<ComparedRun>> {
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
  const reported = withoutCommandResult(opened.value.summary);
  // Runs of the first release have no per-request table, but it can be rebuilt from their windows.
  const typesOfRun = types.filter(({ type }) => opened.value.types.some((used) => used.type === type));
  const requests = reported.requests ?? summarizeRequests(aggregate, typesOfRun, reported.run.durationMs);
  const summary = requests === null ? reported : { ...reported, requests };
  const profiler = createProfiler(types, watched.get(watcher.name) as Profiler['state']);
  const measured = summary.warmUp && partAfterWarmUp(aggregate, summary.warmUp.durationMs, summary.run.durationMs);
  const profile = profiler.finish(summary, t0SwarmMs);
  const onTimePart = onTimePartOf(profiler.state.samples, summary, aggregate, opened.value.types);
  return ok({ label: location, summary, aggregate: measured?.aggregate ?? aggregate, profile, ...onTimePart });
}

export async function readRun(location: string, flags: OpenFlags): Promise<Result<ComparedRun>> {
  if (isStoreAddress(location)) return rebuildFromWindows(location, flags);
  const isFolder = existsSync(location) && statSync(location).isDirectory();
  const path = isFolder ? join(location, RUN_FILES.summary) : location;
  if (!existsSync(path)) {
    return fail({
      code: 'QUILT_NO_SUMMARY',
      message: `${path} does not exist`,
      hint: 'specify a run folder or a summary.json; quilt-swarm report --json creates one',
    });
  }
  const parsed = parseRun(readFileSync(noteInput(path)), path);
  if (!parsed.ok || !isFolder) return parsed;
  const { summary } = parsed.value;
  const rebuilt = await rebuildFromWindows(location, flags);
  // Truncated windows, or those of another run, would give confidence intervals that do not match the values shown.
  if (!rebuilt.ok || !hasSameMeasurements(rebuilt.value.summary, summary)) return ok({ label: location, summary, profile: null });
  const { requests } = rebuilt.value.summary;
  return ok({ ...rebuilt.value, summary: requests === undefined ? summary : { requests, ...summary } });
}

export async function readBaseline(baselines: BaselineStore, name: string): Promise<Result<ComparedRun>> {
  const bytes = baselines.names.includes(name) ? await baselines.read(name) : noSuchBaseline(baselines, name);
  return bytes.ok ? parseRun(bytes.value, `baseline ${name}`) : bytes;
}
