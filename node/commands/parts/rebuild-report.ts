// The summary of a run folder, made again from its windows and facts (P6), never copied from summary.json. Of a run
// whose coordinator was lost before it could judge there are windows but no facts: then what the windows tell is made
// into a summary, and said to be partial.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fail, ok, type Result } from '../../base/errors.ts';
import type { Manifest } from '../../core/messages.ts';
import type { Play } from '../../goblin/types.ts';
import { plannedFromCurve } from '../../plan/planned.ts';
import { type Aggregate, absorb, claimKey, createAggregate } from '../../report/aggregate.ts';
import { type PlaceRules, placeMetrics } from '../../report/places.ts';
import { summarize } from '../../report/summary.ts';
import { withArtifacts } from '../../report/summary-artifacts.ts';
import type { NodeFacts, SavedFacts, SummaryFacts } from '../../report/summary-facts.ts';
import type { Summary } from '../../report/summary-types.ts';
import type { PlannedAt } from '../../report/timeline-report.ts';
import { decodeWindow } from '../../report/window-codec.ts';
import { loadEndpointTypes } from '../../runtime/registry.ts';
import { RUN_FILES, readWindows } from '../../runtime/run-folder.ts';

export interface RebuiltReport {
  readonly summary: Summary;
  readonly aggregate: Aggregate;
  /** False when facts.json is missing. */
  readonly isWhole: boolean;
  readonly unreadableWindows: number;
  readonly t0SwarmMs: number;
  /** From the curve that was kept; null where none was. */
  readonly plannedAt: PlannedAt | null;
}

function readJson<T>(path: string): T | null {
  if (!existsSync(path)) return null;
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as T;
  } catch {
    return null;
  }
}

function placesOf({ nodes, types }: SummaryFacts): PlaceRules {
  const labels = new Map(nodes.map((node) => [node.node, node.labels]));
  const kept = new Set(placeMetrics(types));
  return { labelsOf: (node) => labels.get(node) ?? {}, isKept: (metric) => kept.has(metric) };
}

/** When there was load, by the windows (swarm time). */
interface LoadSpan {
  fromMs: number;
  toMs: number;
}

interface Folded {
  readonly aggregate: Aggregate;
  readonly unreadable: number;
  /** Null when there never was any. */
  readonly loaded: LoadSpan | null;
}

function foldWindows(folder: string, known: SavedFacts | null): Folded {
  const lost = new Set(known?.claimsLost ?? []);
  const isWinner = (claimId: string, node: string): boolean => !lost.has(claimKey(claimId, node));
  const scouts = new Set(known?.facts.nodes.flatMap(({ node, isScout }) => (isScout ? node : [])));
  const isScout = (node: string): boolean => scouts.has(node);
  const aggregate = createAggregate({ isWinner, isScout, ...(known === null ? {} : { places: placesOf(known.facts) }) });
  let unreadable = 0;
  let loaded: LoadSpan | null = null;
  for (const { node, frame } of readWindows(folder)) {
    const window = decodeWindow(frame.payload);
    if (!window.ok) {
      unreadable += 1;
      continue;
    }
    absorb(aggregate, node, { ...window.value, number: frame.number });
    const { startMs, durationMs, load } = window.value;
    if (load.every(({ active, started }) => active + started === 0)) continue;
    loaded ??= { fromMs: startMs, toMs: startMs };
    loaded.fromMs = Math.min(loaded.fromMs, startMs);
    loaded.toMs = Math.max(loaded.toMs, startMs + durationMs);
  }
  return { aggregate, unreadable, loaded };
}

/** When its load began, as its last coordinator had decided; null = it had not, or the folder does not tell. */
function decidedStart(folder: string): number | null {
  const path = join(folder, RUN_FILES.entries);
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n') : [];
  const decision = lines.findLast((line) => line.includes('"phase":"running"'));
  try {
    return (JSON.parse(decision ?? 'null') as { body: { atSwarmMs: number } } | null)?.body.atSwarmMs ?? null;
  } catch {
    // Cut off where its writer was killed.
    return null;
  }
}

/** Why little can be said of a run whose coordinator was lost before it could judge. */
export const UNJUDGED = 'nobody judged this run: thresholds and planned load are unknown here';

/** Only who had a part in a fault is known by name. */
function partialNodes({ nodes }: Aggregate, plays: readonly Play[]): NodeFacts[] {
  const hosts = new Map(plays.flatMap((play) => play.hosts.map((host) => [host.node, host])));
  return [...nodes.keys()].sort().map((node) => ({
    node,
    name: hosts.get(node)?.name ?? node.slice(-8),
    ...(nodes.get(node)?.isScout ? { role: 'witness', isScout: true } : { role: 'load' }),
    state: 'finished',
    isCoordinator: false,
    labels: hosts.get(node)?.labels ?? {},
    cores: 0,
    windowLast: 0,
  }));
}

/** What can be said of a run that nobody judged. */
async function partialFacts(folder: string, { aggregate, loaded }: Folded): Promise<SummaryFacts> {
  const manifest = readJson<Manifest>(join(folder, RUN_FILES.manifest));
  const plays = readJson<Play[]>(join(folder, RUN_FILES.plays)) ?? [];
  const types = [...(await loadEndpointTypes()).values()].map(({ type, metrics }) => ({ type, metrics }));
  const { oldestStartMs, newestStartMs } = aggregate;
  const all = Number.isFinite(oldestStartMs) ? { fromMs: oldestStartMs, toMs: newestStartMs + 1000 } : null;
  // Windows from before the load, while the swarm was forming, are no time of the run.
  const span = loaded === null ? all : { ...loaded, fromMs: decidedStart(folder) ?? loaded.fromMs };
  return {
    runId: manifest?.runId ?? 'unknown',
    scenario: manifest?.scenarioName ?? folder,
    version: '',
    planHash: manifest?.planHash ?? '',
    tags: {},
    startedWallMs: manifest?.submittedWallMs ?? null,
    t0SwarmMs: span?.fromMs ?? null,
    endSwarmMs: span?.toMs ?? null,
    plannedDurationMs: 0,
    end: 'coordinator-lost',
    endMessage: UNJUDGED,
    onNodeLoss: manifest?.onNodeLoss ?? { kind: 'reassign' },
    groups: [...aggregate.groups.keys()].sort().map((group) => ({ group, type: '', livesDue: 0, activePeakPlanned: 0 })),
    meetingsPlanned: 0,
    meetingsProvisioned: 0,
    plannedCurve: { stepMs: 0, total: [] },
    types,
    thresholds: [],
    nodes: partialNodes(aggregate, plays),
    missing: [],
    events: [],
    contractBreaks: 0,
    teardownFailures: 0,
    faultsNotReverted: 0,
    ...(plays.length === 0 ? {} : { plays }),
    startSkewMsP99: null,
    files: [{ what: 'run folder', path: folder }],
  };
}

function stretchOf({ t0SwarmMs, endSwarmMs, plannedCurve }: SummaryFacts): Pick<RebuiltReport, 't0SwarmMs' | 'plannedAt'> {
  const endMs = t0SwarmMs === null || endSwarmMs === null ? Number.POSITIVE_INFINITY : endSwarmMs - t0SwarmMs;
  return { t0SwarmMs: t0SwarmMs ?? 0, plannedAt: plannedFromCurve(plannedCurve, endMs) };
}

/** The summary of a run folder, from its windows. */
export async function rebuildReport(folder: string): Promise<Result<RebuiltReport>> {
  if (!existsSync(join(folder, RUN_FILES.windows))) {
    return fail({
      code: 'QUILT_NO_WINDOWS',
      message: `${folder} holds no windows of a run`,
      hint: `name a run folder: it has a ${RUN_FILES.windows}`,
    });
  }
  const saved = readJson<SavedFacts>(join(folder, RUN_FILES.facts));
  const known = saved?.factsVersion === 1 ? saved : null;
  const folded = foldWindows(folder, known);
  const { aggregate, unreadable } = folded;
  const facts = known?.facts ?? (await partialFacts(folder, folded));
  const summarized = summarize(aggregate, facts);
  const summary = known?.artifacts === undefined ? summarized : withArtifacts(summarized, known.artifacts);
  return ok({ summary, aggregate, isWhole: known !== null, unreadableWindows: unreadable, ...stretchOf(facts) });
}
