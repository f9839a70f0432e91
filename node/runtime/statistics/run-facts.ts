// Collects the run metadata that the summary and the live dashboard need in addition to statistics, from the node's
// log, the plan and the scenario. Evaluation and rendering are in node/results.

import type { MissingWindows } from '../../core/events.ts';
import { missingEnrolledHosts } from '../../core/forming.ts';
import { hasLeft } from '../../core/leader.ts';
import type { EndReason, NodeId, Phase } from '../../core/messages.ts';
import { provisionedMeetings } from '../../core/provisioning.ts';
import { redundancyWarning } from '../../core/reachability/warning.ts';
import { type NodeState, operatorCommandsOf, swarmNow } from '../../core/state.ts';
import { troublesOf } from '../../core/trouble/trouble-facts.ts';
import { areDispensable, isObserverNode, nodeName } from '../../core/view.ts';
import { faultStateOf } from '../../faults/scheduler/fault-state.ts';
import { formatActiveFaults } from '../../faults/scheduler/injection-events.ts';
import { injectionsOf } from '../../faults/scheduler/injections.ts';
import type { MonitoredRun } from '../../faults/scheduler/stop-conditions.ts';
import { forEachSession } from '../../plan/endpoint-sessions.ts';
import { stagesOfGroups } from '../../plan/named-stages.ts';
import { occupiedMeetings } from '../../plan/plan.ts';
import type { Plan, ScaleCommand } from '../../plan/plan-types.ts';
import { plannedActive, plannedCurve } from '../../plan/planned-load.ts';
import { commandSettingsOf } from '../../plan/run-settings.ts';
import type { ValidGroup } from '../../plan/scenario-types.ts';
import { peakConcurrency, timesOfSessions } from '../../plan/session-times.ts';
import { plannedLossesOf } from '../../results/judge/fault-reasons.ts';
import type { Aggregate } from '../../results/measure/aggregate.ts';
import { selectMetric } from '../../results/measure/aggregate-query.ts';
import { targetAddresses } from '../../results/measure/sections/target-addresses.ts';
import type { PlannedAt } from '../../results/measure/sections/timeline-report.ts';
import { WIND_DOWN_MS } from '../../results/measure/spending.ts';
import type { GroupFacts, NodeFacts, SummaryFacts } from '../../results/measure/summary-facts.ts';
import { TIMELINE_LIMITS } from '../../results/measure/timeline.ts';
import type { DashboardFacts } from '../../results/present/live/dashboard-view.ts';
import { peakLevelOf, plannedLoadText, runTitle, shapeLengthMs } from '../../results/present/view/load-text.ts';
import { CURRENT_REVISION } from '../../results/schemas/revision.ts';
import type { FileSummary, ThresholdResult } from '../../results/schemas/summary-types.ts';
import { valueAtPercentile } from '../../stats/histogram.ts';
import { METRIC } from '../../stats/metrics/builtin-metrics.ts';
import { sumOf } from '../../stats/numbers.ts';
import type { EventNote } from '../event-notes.ts';
import { type LoadedRun, runMetricsOf } from '../load-run.ts';
import { faultReachOf, impairmentFactsOf } from './fault-reach.ts';
import { lostLoadOf, sessionsLostOnPurpose } from './lost-load.ts';

/** Returns the number of samples of the planned curve: one per second, up to the number of points that a timeline keeps. */
const curveSamples = ({ durationMs }: Plan): number => 1 + Math.min(TIMELINE_LIMITS.pointsMax, Math.max(1, Math.ceil(durationMs / 1000)));

export interface RunFactsInit {
  readonly state: NodeState;
  readonly run: LoadedRun;
  readonly aggregate: Aggregate;
  readonly version: string;
  readonly wallMs: number;
  readonly end: EndReason;
  readonly endMessage: string;
  readonly missing: readonly MissingWindows[];
  readonly notes: readonly EventNote[];
  /** When this node learned of each lost node. Local time, because swarm time may be unknown at that point. */
  readonly lostAtMs: ReadonlyMap<NodeId, number>;
  /** The result of `silentVotersOf`, which needs state that the statistics thread lacks. */
  readonly silentVoters?: readonly NodeId[] | undefined;
  readonly files: readonly FileSummary[];
}

/** Returns the swarm time of the change to `phase`, or null if it has not happened. */
function phaseAtMs(state: NodeState, phase: string): number | null {
  const entry = state.chain.decisions.find((decision) => decision.kind === 'phase' && decision.body.phase === phase);
  return entry?.kind === 'phase' ? entry.body.atSwarmMs : null;
}

const scalesOf = (state: NodeState): ScaleCommand[] => operatorCommandsOf(state, state.chain.manifest?.runId ?? '').scales;

export const monitoredRunOf = (state: NodeState, run: LoadedRun): MonitoredRun => ({
  groups: run.scenario.groups,
  types: run.types,
  metrics: runMetricsOf(run),
  t0SwarmMs: () => state.chain.t0SwarmMs,
  scales: () => scalesOf(state),
});

/** Returns the shards that appear in windows. Shards that never ran are not among them. */
const shardsSeen = ({ claimsJudged }: Aggregate): ReadonlySet<number> =>
  new Set(claimsJudged.values().flatMap(({ claimId, isWinner }) => (isWinner ? [Number.parseInt(claimId, 10)] : [])));

/** Counts the sessions due before `endMs` from T0, and their planned peak concurrency. */
function groupFacts(
  { scenario, plan }: LoadedRun,
  group: ValidGroup,
  seen: ReadonlySet<number>,
  scales: readonly ScaleCommand[],
  endMs: number,
): GroupFacts {
  const due = timesOfSessions(scenario, group, scales, endMs);
  const sessionsDue = due.starts.length;
  const activePeakPlanned = peakConcurrency(due);
  let sessionsUnseen = 0;
  for (const shard of plan.shards) {
    if (shard.kind !== 'endpoints' || shard.groupIndex !== group.index || seen.has(shard.id)) continue;
    forEachSession(scenario, group, scales, shard, (_slot, _session, startMs) => {
      if (startMs < endMs) sessionsUnseen += 1;
    });
  }
  const redacted = new Map(scenario.secrets.tagValues);
  const requestNames = group.requestNames?.flatMap((name) => redacted.get(name) ?? []);
  const meetings = occupiedMeetings(scenario, group, activePeakPlanned);
  const optional = { ...(meetings > 0 && { meetings }), ...(requestNames && { requestNames }) };
  return { group: group.name, type: group.type, sessionsDue, sessionsUnseen, activePeakPlanned, ...optional };
}

/** A live node delivers a window every second until it is done. */
const SILENT_MS_MAX = 5000;

type NodeFactsInit = Pick<RunFactsInit, 'state' | 'aggregate' | 'lostAtMs' | 'silentVoters'>;

/** Returns the voters that do not acknowledge this coordinator's heartbeats. A seed has no windows, so this is its only sign of life. */
export function silentVotersOf({ chain, config, leader, nowMs }: NodeState): NodeId[] {
  if (leader === null || leader.resigned || chain.phase === 'sealed') return [];
  return [...chain.voters].filter((node) => {
    const ackedMs = leader.ackedMs.get(node);
    const isSilent = ackedMs === undefined ? nowMs - leader.sinceMs > config.timing.heartbeatMs : nowMs - ackedMs > SILENT_MS_MAX;
    return isSilent && node !== config.self;
  });
}

/** A run can end before a dead node is declared down, or without a coordinator that could declare it. */
function hasVanished({ state, aggregate, silentVoters = [] }: NodeFactsInit, node: NodeId): boolean {
  if (node === state.config.self || state.facts.done.has(node)) return false;
  if (node === state.coordinator?.node) return state.chain.phase !== 'sealed' && state.nowMs - state.orphanSinceMs > SILENT_MS_MAX;
  const totals = aggregate.nodes.get(node);
  return totals === undefined ? silentVoters.includes(node) : swarmNow(state) - totals.newestStartMs > SILENT_MS_MAX;
}

export function nodeFacts(init: NodeFactsInit): NodeFacts[] {
  const { state, lostAtMs } = init;
  const { chain, facts, config, coordinator, clock } = state;
  return [...chain.roster.values()].map(({ node, role, capabilities }): NodeFacts => {
    // A node that is not yet declared down may have run its load until now, whether or not it was lost before.
    const isSilent = !chain.down.has(node) && hasVanished(init, node);
    const lostMs = isSilent ? state.nowMs : lostAtMs.get(node);
    const troubles = troublesOf(facts, node);
    const isAbsentObserver = isObserverNode(state, node) && chain.down.has(node);
    const hasDeparted =
      isAbsentObserver || facts.leaving.has(node) || (facts.byes.has(node) && node !== config.self && !facts.done.has(node));
    return {
      node,
      name: nodeName(state, node),
      // Version 1 of the summary has no scout role, so every node without load is a witness.
      role: role === 'load' ? role : 'witness',
      ...(role === 'scout' ? { isScout: true } : {}),
      state: hasDeparted ? 'left' : chain.down.has(node) || isSilent ? 'lost' : 'finished',
      ...(isSilent && !hasDeparted && { isPresumedLost: true }),
      isCoordinator: coordinator?.node === node,
      ...(chain.voters.has(node) ? { isVoter: true } : {}),
      labels: capabilities.labels,
      cores: capabilities.cores,
      ...(troubles.length > 0 && { troubles }),
      windowLast: facts.done.get(node)?.windowLast ?? 0,
      lostAtSwarmMs: lostMs === undefined ? null : lostMs + clock.offsetMs,
    };
  });
}

/** Error causes that mean a user's program violated its contract. Late built-in endpoints do not count. */
const CONTRACT_CAUSES = /^(contract-broken|simulator-)/;

function countContractViolations(aggregate: Aggregate): number {
  const violations = [...aggregate.errors.values()].filter(({ side, cause }) => side === 'generator' && CONTRACT_CAUSES.test(cause));
  return sumOf(violations, ({ count }) => count);
}

/** Returns the start skew between nodes, as the p99 of all nodes' start lateness against swarm time. */
function startSkewMs(aggregate: Aggregate): number | null {
  const found = selectMetric(aggregate, METRIC.startLateness, {});
  return found?.kind === 'trend' && found.histogram.count > 0 ? valueAtPercentile(found.histogram, 99) : null;
}

/** Returns the planned load with scale commands applied. It is 0 after the load was ended. */
export function createPlannedAt(state: NodeState, { scenario }: LoadedRun): PlannedAt {
  const scales = scalesOf(state);
  const { t0SwarmMs } = state.chain;
  const drainedMs = phaseAtMs(state, 'draining');
  const endMs = t0SwarmMs === null || drainedMs === null ? Number.POSITIVE_INFINITY : drainedMs - t0SwarmMs;
  return (group, atMs) => (atMs < 0 || atMs >= endMs ? 0 : plannedActive(scenario, group, atMs, scales));
}

const displayedTargets = ({ manifest, scenario }: LoadedRun): string[] => targetAddresses(manifest.targets, scenario.secrets.values);

/** Without a coordinator no node decides to drain, and the load ends with the last leases. */
export function loadEndMs(state: NodeState): number {
  const leasesEndMs = state.orphanSinceMs + state.config.timing.ownerLeaseMs + state.clock.offsetMs;
  return phaseAtMs(state, 'draining') ?? Math.min(swarmNow(state), leasesEndMs);
}

/** Whether this node is leaving a run that nothing has cut short, and that the other voters can finish. */
function leavesRunBehind({ state, end, run }: RunFactsInit): boolean {
  const { chain, config } = state;
  const isCutShort = (chain.endReason ?? 'completed') !== 'completed' || operatorCommandsOf(state, run.manifest.runId).stop !== 'no';
  return end === 'stopped' && !isCutShort && config.isLedBySeed !== true && areDispensable(state, [config.self]);
}

function absentHostsOf({ chain }: NodeState, { manifest }: LoadedRun): Pick<SummaryFacts, 'absentHosts'> {
  const neverJoined = chain.roster.size === 0 ? [] : missingEnrolledHosts(manifest, [...chain.roster.values()]);
  const absentHosts = [...(manifest.enrolledHosts?.absent ?? []), ...neverJoined];
  return absentHosts.length === 0 ? {} : { absentHosts };
}

export function summaryFacts(init: RunFactsInit): SummaryFacts {
  const { state, run, aggregate } = init;
  const { scenario, plan, manifest } = run;
  const { t0SwarmMs } = state.chain;
  const endSwarmMs = t0SwarmMs === null ? null : Math.max(t0SwarmMs, loadEndMs(state));
  const isComplete = init.end === 'completed' || t0SwarmMs === null || endSwarmMs === null;
  const endMs = isComplete ? Number.POSITIVE_INFINITY : endSwarmMs - t0SwarmMs;
  const scales = scalesOf(state);
  const seen = shardsSeen(aggregate);
  const { breach, injections: records } = faultStateOf(state);
  const injections = injectionsOf(state, true).map((each) => ({ ...each, reach: faultReachOf(records.get(each.id)!.fault, scenario) }));
  const isPartial = leavesRunBehind(init);
  const nodes = nodeFacts(init).map(
    (each): NodeFacts => (isPartial && each.node === state.config.self ? { ...each, state: 'left' } : each),
  );
  const { claims } = state.facts;
  const losses = plannedLossesOf({ injections }).map(({ node, fromMs, toMs }) => {
    const downMs = nodes.find((each) => each.node === node)?.lostAtSwarmMs ?? toMs;
    return { node, fromMs: fromMs - (t0SwarmMs ?? 0), toMs: Math.min(toMs, downMs) - (t0SwarmMs ?? 0) };
  });
  const lostNodes = nodes.filter((each) => each.state === 'lost' && !losses.some(({ node }) => node === each.node));
  let teardownFailures = 0;
  // Any ticket holder can write to the log, so only members of the run count.
  for (const [node, done] of state.facts.done) if (state.chain.roster.has(node)) teardownFailures += done.teardownFailures;
  return {
    runId: manifest.runId,
    scenario: scenario.name,
    targets: displayedTargets(run),
    version: init.version,
    revision: CURRENT_REVISION,
    ...(/\.[cm]?[jt]s$/i.test(run.bundle.scenarioFile) && { isScript: true }),
    ...commandSettingsOf(run.bundle),
    ...(scenario.examples !== false && { keepsExamples: true }),
    planHash: plan.hash,
    tags: { ...scenario.tags, ...run.bundle.tags },
    startedWallMs: t0SwarmMs === null ? null : Math.round(init.wallMs - (swarmNow(state) - t0SwarmMs)),
    t0SwarmMs,
    endSwarmMs,
    plannedDurationMs: plan.durationMs,
    end: init.end,
    endMessage: init.endMessage,
    ...(isPartial && { isPartial }),
    ...(init.end === 'unplaceable' && { endCause: 'constraints' as const }),
    ...(breach !== null && { stopCondition: breach }),
    onNodeLoss: manifest.onNodeLoss,
    groups: scenario.groups.map((group) => ({
      ...groupFacts(run, group, seen, scales, t0SwarmMs === null ? 0 : endMs),
      ...lostLoadOf({ state, run, aggregate, scales, lostNodes, endSwarmMs }, group),
      ...(group.pacing && { pacing: group.pacing }),
      ...(group.streams && { streams: group.streams }),
      ...impairmentFactsOf(group),
      ...(losses.length > 0 && { sessionsLostOnPurpose: sessionsLostOnPurpose({ scenario, plan, scales, claims, losses }, group) }),
    })),
    stages: stagesOfGroups(scenario.groups),
    meetingsPlanned: plan.meetingCount,
    meetingsProvisioned: provisionedMeetings(state).facts.size,
    plannedCurve: plannedCurve(scenario, plan.durationMs, curveSamples(plan), scales),
    types: run.types,
    thresholds: scenario.thresholds,
    ...(scenario.defaultThresholds && { defaultThresholds: scenario.defaultThresholds }),
    ...(scenario.faultSchedule?.stop && { stopConditions: scenario.faultSchedule.stop.thresholds }),
    ...(scenario.warmUpMs === undefined ? {} : { warmUpMs: scenario.warmUpMs }),
    nodes,
    ...absentHostsOf(state, run),
    missing: init.missing,
    events: init.notes,
    contractBreaks: countContractViolations(aggregate),
    teardownFailures,
    faultsNotReverted: injections.filter(({ hosts }) => hosts.some((host) => host.state === 'stuck')).length,
    ...(injections.length === 0 ? {} : { injections }),
    startSkewMsP99: startSkewMs(aggregate),
    orders: scales,
    costUsdMax: manifest.costUsdMax ?? null,
    files: init.files,
  };
}

function targetsAndLoadOf(run: LoadedRun): Pick<DashboardFacts, 'targets' | 'load'> {
  const { scenario, plan, bundle } = run;
  const groups = scenario.groups.map((group) => {
    const { type, pacing, isSegmented } = group;
    const { unit, stages = [] } = group.load;
    const peak = peakLevelOf(stages);
    const meetings = occupiedMeetings(scenario, group, Math.ceil(peak));
    return { type, pacing, isUrl: bundle.isUrl, unit, stages: isSegmented ? [] : stages, peak, meetings };
  });
  const targets = displayedTargets(run);
  const title = runTitle({ scenario: scenario.name, targets, source: bundle.isUrl ? 'url' : undefined });
  const load = plannedLoadText(groups, shapeLengthMs(groups, plan.durationMs), { totalPeak: plan.activeMax });
  return { targets, load: `${title}: ${load}` };
}

function scaleNote(scales: readonly ScaleCommand[]): string | null {
  const last = scales.at(-1);
  return last === undefined ? null : `${last.group === '*' ? 'load' : last.group} scaled to ${Math.round(last.factor * 100)} %`;
}

/** The plan is compared with the newest windows, so it is evaluated at their midpoint. Otherwise a ramp would look like a shortfall. */
const WINDOW_AGE_MS = 500;
/** How far the newest windows of other nodes may lag. */
const WINDOW_LAG_MS_MAX = 2000;

export function dashboardFacts(
  state: NodeState,
  run: LoadedRun | null,
  aggregate: Aggregate,
  thresholds: readonly ThresholdResult[],
  nowMs: number,
): DashboardFacts {
  const { chain, facts, coordinator, config } = state;
  const scales = scalesOf(state);
  const swarmMs = nowMs + state.clock.offsetMs;
  const t0Ms = chain.t0SwarmMs;
  const sinceT0Ms = t0Ms === null ? -1 : swarmMs - t0Ms;
  const displayedMs = t0Ms === null || !Number.isFinite(aggregate.newestStartMs) ? -1 : aggregate.newestStartMs + WINDOW_AGE_MS - t0Ms;
  const members = [...chain.roster.values()].filter(({ role }) => role === 'load');
  const hellos = [...facts.hellos.values()].filter(({ author, body }) => body.role === 'load' && !facts.byes.has(author));
  const live = members.filter(({ node }) => !chain.down.has(node) && !facts.byes.has(node));
  const injections = injectionsOf(state);
  const lost = members.map(({ node }) => node).filter((node) => chain.down.has(node) && !hasLeft(state, node));
  const plannedLosses = plannedLossesOf({ injections });
  const recentLosses = plannedLosses.filter(({ fromMs, toMs }) => fromMs <= swarmMs && swarmMs < toMs);
  const isPlanned = (node: NodeId): boolean => plannedLosses.some((loss) => loss.node === node);
  const stoppedNames = lost.filter(isPlanned).map((node) => nodeName(state, node));
  const notes = [
    chain.phase === 'claiming' ? state.startBlocker : null,
    formatActiveFaults(injections, swarmMs, chain.phase === 'draining'),
    scaleNote(scales),
    plannedLossNote(stoppedNames),
  ];
  const isOver = chain.phase === 'draining' || chain.phase === 'sealed';
  return {
    scenario: run?.scenario.name ?? chain.manifest?.scenarioName ?? '',
    ...(run === null ? {} : targetsAndLoadOf(run)),
    phase: chain.phase,
    elapsedMs: t0Ms === null ? nowMs - state.bootedMs : Math.max(0, sinceT0Ms),
    t0SwarmMs: t0Ms,
    totalMs: run?.plan.durationMs ?? null,
    endpointsPeak: run?.plan.activeMax ?? 0,
    nodesLive: chain.roster.size === 0 ? hellos.length : live.length,
    nodesExpected: Math.max(config.expectNodes, members.length),
    coordinator: coordinator === null ? null : nodeName(state, coordinator.node),
    term: coordinator?.term ?? 0,
    voters: [...chain.voters].map((node) => ({ name: nodeName(state, node), isLive: !chain.down.has(node) && !facts.byes.has(node) })),
    redundancyWarning: redundancyWarning(state),
    groups: (run?.scenario.groups ?? []).map(({ name, type }) => {
      const plannedAt = (atMs: number): number =>
        run === null || isOver || atMs < 0 ? 0 : plannedActive(run.scenario, name, atMs, scales);
      const planned = plannedAt(displayedMs);
      return {
        group: name,
        type,
        planned,
        plannedRecentMin: Math.min(planned, plannedAt(displayedMs - WINDOW_LAG_MS_MAX)),
        peak: peakOf(run!, name),
      };
    }),
    types: run?.types ?? [],
    nodesLost: lost.filter((node) => !isPlanned(node)).map((node) => nodeName(state, node)),
    isTakeoverPlanned: recentLosses.length > 0 && lost.every(isPlanned),
    nodeTroubles: new Map([...facts.troubles.keys()].map((node) => [node, troublesOf(facts, node)])),
    nodeNames: new Map<NodeId, string>([...facts.hellos.keys()].map((node) => [node, nodeName(state, node)])),
    thresholds,
    note: notes.filter((note) => note !== null).join('; ') || null,
    leftMs: run === null ? null : remainingMs(chain.phase, run.plan, sinceT0Ms),
  };
}

function plannedLossNote(names: readonly string[]): string | null {
  if (names.length === 0) return null;
  return `${names.length === 1 ? names[0] : `${names.length} nodes`} stopped as planned`;
}

/** Returns the time until the instances are shut down. Pausing the load does not extend it. */
function remainingMs(phase: Phase, { durationMs, gracefulStopMs }: Plan, sinceT0Ms: number): number | null {
  if (phase === 'sealed') return null;
  const planRemainingMs = phase === 'draining' ? 0 : Math.max(0, durationMs - Math.max(0, sinceT0Ms));
  return planRemainingMs + gracefulStopMs + WIND_DOWN_MS;
}

/** Returns an upper bound on a group's planned peak: the sum of its shards' peaks. */
function peakOf({ plan, scenario }: LoadedRun, name: string): number {
  const index = scenario.groups.findIndex((group) => group.name === name);
  return plan.shards.reduce((sum, shard) => sum + (shard.groupIndex === index ? shard.activeMax : 0), 0);
}
