// Opens a run folder with its windows and metadata (P6). A summary that the run stored stands (stored-result.ts), and any other
// run is evaluated by today's rules. run-metadata.ts selects a substitute for missing metadata. Without any, the summary is
// built from the windows alone and marked as partial.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fail, ok, type Result } from '../../base/errors.ts';
import { orNull } from '../../base/results.ts';
import type { Injection } from '../../core/fault-injection.ts';
import type { Manifest } from '../../core/messages.ts';
import type { Plan } from '../../plan/plan-types.ts';
import { plannedFromCurve } from '../../plan/planned-load.ts';
import type { AggregationFacts } from '../../results/explain/analysis/aggregate-preconditions.ts';
import type { AnalyzedRun } from '../../results/explain/analysis/analyze.ts';
import { CLOCK_SLACK_MS, hasClockProblems } from '../../results/explain/analysis/missing.ts';
import { ANY_TIME, type RunAggregation } from '../../results/explain/analysis/run-aggregation.ts';
import { withServerLogs } from '../../results/explain/server-logs.ts';
import { WINDOWS_ABSENT_HINT } from '../../results/measure/absent-windows.ts';
import { type Aggregate, type AggregateInit, claimOwnerKey, hasWindow } from '../../results/measure/aggregate.ts';
import { type LocationRules, labelSelectors, locationMetrics } from '../../results/measure/locations.ts';
import { withArtifacts } from '../../results/measure/sections/artifacts.ts';
import { targetAddresses } from '../../results/measure/sections/target-addresses.ts';
import { NOT_EVALUATED_MESSAGE, type NodeFacts, type SavedFacts, type SummaryFacts } from '../../results/measure/summary-facts.ts';
import type { Summary } from '../../results/schemas/summary-types.ts';
import { summarize } from '../../results/summarize.ts';
import { loadEndpointTypes } from '../../runtime/registry/endpoint-registry.ts';
import { RUN_FILES } from '../../runtime/run-folder.ts';
import { serverLogIndexIn } from '../../runtime/server-logs/log-index.ts';
import type { StoredExamples } from '../../stats/examples/example-file.ts';
import { operatorFolderOf, reportLocationLines } from '../control/report-location.ts';
import { type AggregateRunOptions, aggregateRun } from './aggregate-run.ts';
import { type LoggedMember, loggedMembersOf } from './logged-members.ts';
import { reproductionOf, secretsOf } from './reproduction.ts';
import { type RunMetadata, readJson, selectRunMetadata } from './run-metadata.ts';
import { readStartRecord } from './start-record.ts';
import { storedResultOr, summaryFlawOf } from './stored-result.ts';
import { examplesOf } from './stored-run.ts';
import { loggedProgramOf, upgradeFacts, upgradeSummary, windowUpgradeOf } from './upgrade.ts';

export interface RebuiltReport extends AnalyzedRun, Pick<RunAggregation, 'details' | 'watched' | 'windowsResumed'> {
  readonly examples: StoredExamples;
}

/** Upper limit on the time that an endpoint takes to leave, beyond the plan's graceful stop. */
const LEAVING_MS_MAX = 60_000;

function regionRulesOf({ nodes, types, thresholds }: SummaryFacts): LocationRules {
  const labels = new Map(nodes.map((node) => [node.node, node.labels]));
  const kept = new Set(locationMetrics(types));
  const selectors = labelSelectors(thresholds, types);
  return { labelsOf: (node) => labels.get(node) ?? {}, isKept: (metric) => kept.has(metric), selectors: () => selectors };
}

function rulesOf(known: SavedFacts | null, types: SummaryFacts['types']): AggregateInit {
  const metrics = types.flatMap((type) => type.metrics);
  const lost = new Set(known?.claimsLost ?? []);
  const isWinner = (claimId: string, node: string): boolean => !lost.has(claimOwnerKey(claimId, node));
  const scouts = new Set(known?.facts.nodes.flatMap(({ node, isScout }) => (isScout ? node : [])));
  const isScout = (node: string): boolean => scouts.has(node);
  const { t0SwarmMs = null, warmUpMs, stages } = known?.facts ?? {};
  const warmUpEndMs = (): number | null => (t0SwarmMs === null || warmUpMs === undefined ? null : t0SwarmMs + warmUpMs);
  return {
    isWinner,
    isScout,
    metrics: () => metrics,
    types: () => types,
    stages: () => (t0SwarmMs === null || stages === undefined ? undefined : { t0SwarmMs, groups: stages }),
    warmUpEndMs,
    ...(known === null ? {} : { selectors: () => known.facts.thresholds, places: regionRulesOf(known.facts) }),
  };
}

function entryLines(folder: string): string[] {
  const path = join(folder, RUN_FILES.entries);
  return existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [];
}

/** Returns the run's members and time range, from its metadata or else from its log. */
function membersAndTimeOf(
  folder: string,
  facts: SummaryFacts | undefined,
  manifest: Manifest | null,
): Pick<AggregationFacts, 'members' | 'possible'> {
  const authors = (): string[] => entryLines(folder).flatMap((line) => /"author":"([^"]+)"/.exec(line)?.[1] ?? []);
  const members = new Map(facts?.nodes.map(({ node, windowLast }) => [node, windowLast]) ?? authors().map((node) => [node, 0]));
  const t0Ms = facts?.t0SwarmMs ?? readLoadStartMs(folder);
  if (t0Ms === null) return { members, possible: ANY_TIME };
  const endMs = facts?.endSwarmMs ?? t0Ms + (manifest?.wallMsMax ?? Number.POSITIVE_INFINITY);
  const stopMs = readJson<Plan>(join(folder, RUN_FILES.plan))?.gracefulStopMs ?? 0;
  return { members, possible: { fromMs: t0Ms - CLOCK_SLACK_MS, toMs: endMs + stopMs + LEAVING_MS_MAX } };
}

/** Returns the load's start time as decided by the last coordinator, or null if none was decided or recorded. */
function readLoadStartMs(folder: string): number | null {
  const decision = entryLines(folder).findLast((line) => line.includes('"phase":"running"'));
  // The line may have been truncated when its writer was killed.
  return orNull(() => (JSON.parse(decision ?? '') as { body: { atSwarmMs?: number } }).body.atSwarmMs) ?? null;
}

function partialNodes({ nodes }: Aggregate, injections: readonly Injection[], members: ReadonlyMap<string, LoggedMember>): NodeFacts[] {
  const hosts = new Map(injections.flatMap((injection) => injection.hosts.map((host) => [host.node, host])));
  return [...nodes.keys()].sort().map((node) => ({
    node,
    name: hosts.get(node)?.name ?? members.get(node)?.name ?? node.slice(-8),
    ...(nodes.get(node)?.isScout ? { role: 'witness', isScout: true } : { role: 'load' }),
    state: members.get(node)?.departure ?? 'finished',
    // The log records no time for a loss.
    ...(members.get(node)?.departure === 'lost' && { lostAtSwarmMs: (nodes.get(node)?.newestStartMs ?? 0) + 1000 }),
    isCoordinator: false,
    labels: hosts.get(node)?.labels ?? {},
    cores: 0,
    windowLast: 0,
  }));
}

const installedTypes = async (): Promise<SummaryFacts['types']> =>
  [...(await loadEndpointTypes()).values()].map(({ type, metrics }) => ({ type, metrics }));

/** Builds partial metadata for a run that was never evaluated. */
async function partialFacts(folder: string, manifest: Manifest | null, { aggregate, loaded }: RunAggregation): Promise<SummaryFacts> {
  const injections = readJson<Injection[]>(join(folder, RUN_FILES.injections)) ?? [];
  const types = await installedTypes();
  const lines = entryLines(folder);
  const { oldestStartMs, newestStartMs } = aggregate;
  const fullSpan = Number.isFinite(oldestStartMs) ? { fromMs: oldestStartMs, toMs: newestStartMs + 1000 } : null;
  // Windows from before the load, while the swarm was forming, do not count toward the run's duration.
  const span = loaded === null ? fullSpan : { ...loaded, fromMs: readLoadStartMs(folder) ?? loaded.fromMs };
  const hasReportElsewhere = readStartRecord(folder)?.verb !== 'run' && reportLocationLines(operatorFolderOf(folder)).length > 0;
  return {
    runId: manifest?.runId ?? 'unknown',
    scenario: manifest?.scenarioName ?? folder,
    ...loggedProgramOf(lines),
    planHash: manifest?.planHash ?? '',
    tags: {},
    startedWallMs: manifest?.submittedWallMs ?? null,
    t0SwarmMs: span?.fromMs ?? null,
    endSwarmMs: span?.toMs ?? null,
    plannedDurationMs: 0,
    end: 'coordinator-lost',
    endMessage: NOT_EVALUATED_MESSAGE,
    ...(hasReportElsewhere && { isPartial: true }),
    onNodeLoss: manifest?.onNodeLoss ?? { kind: 'reassign' },
    groups: [...aggregate.groups.keys()].sort().map((group) => ({ group, type: '', sessionsDue: 0, activePeakPlanned: 0 })),
    meetingsPlanned: 0,
    meetingsProvisioned: 0,
    plannedCurve: { stepMs: 0, total: [] },
    types,
    thresholds: [],
    nodes: partialNodes(aggregate, injections, loggedMembersOf(lines)),
    missing: [],
    events: [],
    contractBreaks: 0,
    teardownFailures: 0,
    faultsNotReverted: 0,
    ...(injections.length === 0 ? {} : { injections }),
    startSkewMsP99: null,
    files: [],
  };
}

/** Updates the metadata of a node that evaluated the run alone, once windows that it lacked have been read. */
function withRecoveredNodes(facts: SummaryFacts, aggregate: Aggregate): SummaryFacts {
  const { soleReporter, ...common } = facts;
  if (soleReporter === undefined || !facts.missing.some(({ node, from }) => hasWindow(aggregate, node, from))) return facts;
  const recoveredNodes = facts.nodes.filter(({ node, role }) => role === 'load' && aggregate.nodes.has(node));
  return { ...common, piecedFrom: recoveredNodes.map(({ name }) => name).sort() };
}

export function timesOf(
  facts: SummaryFacts,
  summary: Summary,
  { aggregate, loaded }: RunAggregation,
): Pick<AnalyzedRun, 't0SwarmMs' | 'plannedAt' | 'stretch'> {
  const endMs = facts.t0SwarmMs === null || facts.endSwarmMs === null ? Number.POSITIVE_INFINITY : facts.endSwarmMs - facts.t0SwarmMs;
  const t0SwarmMs = facts.t0SwarmMs ?? 0;
  const lastMs = Math.max(summary.run.durationMs, (loaded?.toMs ?? t0SwarmMs) - t0SwarmMs);
  // The window in which the last endpoint leaves has samples but no load at its end.
  const stretch = { fromMs: 0, untilMs: lastMs + 1000 * (aggregate.timeline.stepS + 1) };
  return { t0SwarmMs, plannedAt: plannedFromCurve(facts.plannedCurve, endMs), stretch };
}

/** Reads a folder's run metadata and manifest. */
export async function readFacts(folder: string): Promise<RunMetadata & { manifest: Manifest | null; terms: AggregationFacts }> {
  const manifest = readJson<Manifest>(join(folder, RUN_FILES.manifest));
  const { known: stored, ...metadata } = selectRunMetadata(folder, manifest?.runId);
  const known = stored && { ...stored, facts: await upgradeFacts(stored.facts, installedTypes) };
  const rules = rulesOf(known, known?.facts.types ?? (await installedTypes()));
  const upgradeWindow = known === null ? undefined : windowUpgradeOf(known.facts);
  return { ...metadata, known, manifest, terms: { rules, upgradeWindow, ...membersAndTimeOf(folder, known?.facts, manifest) } };
}

/** Returns the summary of a run folder with the aggregate of its windows. */
export async function rebuildReport(folder: string, options: AggregateRunOptions = {}): Promise<Result<RebuiltReport>> {
  if (existsSync(join(folder, RUN_FILES.fetchedAnalysis)))
    return fail({
      code: 'QUILT_NO_WINDOWS',
      message: `${folder} contains the report of a run, but not its windows`,
      hint: WINDOWS_ABSENT_HINT,
    });
  const { known, factsFolder, written, factsFlaw, copies, manifest, terms } = await readFacts(folder);
  if (known === null && !existsSync(join(folder, RUN_FILES.windows))) {
    return fail({
      code: 'QUILT_NO_WINDOWS',
      message: `${folder} does not contain the metrics of a run`,
      hint: `specify a run folder, which contains ${RUN_FILES.windows}; for a seed, it is report/ in the data folder`,
    });
  }
  const aggregated = await aggregateRun(folder, terms, options, copies);
  const { aggregate, flaws, details, watched, windowsResumed } = aggregated;
  const facts = known === null ? await partialFacts(folder, manifest, aggregated) : withRecoveredNodes(known.facts, aggregate);
  const folders = factsFolder === undefined ? [folder] : [folder, factsFolder];
  const summarized = written ?? storedResultOr(summarize(aggregate, facts, hasClockProblems(flaws)), ...folders);
  const withLogs = withServerLogs(upgradeSummary(summarized), serverLogIndexIn(folder).logs);
  const evaluated = known?.artifacts === undefined ? withLogs : withArtifacts(withLogs, known.artifacts);
  const summary = factsFlaw === null ? evaluated : { ...evaluated, files: [{ what: 'run folder', path: folder }] };
  const secrets = secretsOf(folder);
  return ok({
    summary,
    aggregate,
    flaws,
    details,
    watched,
    windowsResumed,
    factsFlaw: factsFlaw ?? summaryFlawOf(...folders),
    ...timesOf(facts, summary, aggregated),
    facts,
    types: facts.types,
    examples: examplesOf(folder),
    secrets,
    // Without the record of the command, the secrets that a hostname may contain are unknown.
    ...(manifest === null || readStartRecord(folder) === null ? {} : { targets: targetAddresses(manifest.targets, secrets) }),
    reproduction: reproductionOf(folder, manifest?.bundleHash ?? null),
  });
}
