// Builds a run's summary from the aggregate and the run's metadata. It only selects and computes: verdict.ts decides
// the verdict, and the Scoreboard does the layout. The result is deterministic for the same windows and metadata, so
// `report` can rebuild it from a run folder.

import type { NodeId } from '../core/messages.ts';
import { BUILTIN_METRICS, HOOK_ABORTED, HOOK_THREW, METRIC, UNANSWERED } from '../stats/metrics/builtin-metrics.ts';
import { SCRIPT_ERROR } from '../stats/metrics/journey-metrics.ts';
import type { ErrorCount, MetricDeclaration } from '../stats/stats-types.ts';
import { troubleSentences } from '../stats/trouble-sentences.ts';
import { backendNotes, summarizeBackends } from './explain/errors/backends.ts';
import { commonFactorsOf, commonFactorText, isNodeTrouble, withoutMeetingErrors } from './explain/errors/common-factors.ts';
import { diagnosisText, generatorErrorText, likelyJoinError } from './explain/errors/diagnosis.ts';
import { errorsSummary, sortedErrors } from './explain/errors/errors.ts';
import { analyzeIncidents } from './explain/findings.ts';
import { failsDespiteLateness, type JudgedTarget, judgeTarget } from './judge/account/findings.ts';
import { isOversized } from './judge/account/generator-limits.ts';
import { toleratedFailuresSummary } from './judge/account/tolerated-failures.ts';
import { noteMetAtEnd } from './judge/breaches.ts';
import { deliverySummary } from './judge/delivery.ts';
import type { GroupVerdictFacts, RunVerdictFacts, VerdictFacts } from './judge/facts.ts';
import { attributeOutage, faultReasons, plannedLossesOf } from './judge/fault-reasons.ts';
import { taintCauseOfRun, wasOnlyBrieflyLate } from './judge/lateness.ts';
import { VERDICT_LIMITS } from './judge/limits.ts';
import { hasDiedUnderLoad, hasGapsOnSurvivors, missingLoad, returnedNodesOf } from './judge/missing-load.ts';
import { listenerNotes } from './judge/notes/listener-notes.ts';
import { lookupNotes } from './judge/notes/lookup-notes.ts';
import { restartWorkOf, restartWorkText } from './judge/notes/restart-work.ts';
import { runNotesOf } from './judge/notes/run-notes.ts';
import { scaleCommandsText } from './judge/notes/scale-command-text.ts';
import { isScriptError, scriptErrorsText, unmeasuredScriptsText } from './judge/notes/script-notes.ts';
import { guessedScaleNotes, idleStopConditionNotes } from './judge/notes/threshold-notes.ts';
import { exhaustedPoolsText } from './judge/pool-queue.ts';
import { judgeStoredTarget } from './judge/released-rules/declarations.ts';
import { evaluateThresholds, observedValue } from './judge/threshold-eval.ts';
import { computeVerdict } from './judge/verdict.ts';
import type { Aggregate } from './measure/aggregate.ts';
import { abortReasonOf, counterSum, gapsOf, selectMetric, taintedRatio, type WindowGap } from './measure/aggregate-query.ts';
import { measureInjections } from './measure/impact/measure.ts';
import { faultsSummary } from './measure/impact/summary-faults.ts';
import { incidentEvents } from './measure/incidents.ts';
import { withErrorTroubles } from './measure/node-errors.ts';
import { outagesOf } from './measure/outages.ts';
import { conversationSummary } from './measure/sections/conversation.ts';
import { hostsSummary, proxyErrorsText } from './measure/sections/hosts.ts';
import { journeysSummary } from './measure/sections/journeys.ts';
import { locationsSummary } from './measure/sections/locations.ts';
import { categoriesOf } from './measure/sections/metrics.ts';
import { picturesSummary } from './measure/sections/pictures.ts';
import { summarizeRequests } from './measure/sections/request-rows.ts';
import { stagesSummary } from './measure/sections/stages.ts';
import { tlsNotes, tlsSummary } from './measure/sections/tls.ts';
import { warmUpNotes } from './measure/sections/warm-up.ts';
import { browserNotes, webrtcSummary } from './measure/sections/webrtc.ts';
import { spendingOf } from './measure/spending.ts';
import type { GroupFacts, NodeFacts, SummaryFacts } from './measure/summary-facts.ts';
import { countUncertainSamples } from './measure/uncertainty.ts';
import { partAfterWarmUp } from './measure/warm-up.ts';
import { REVISION, revisionOf } from './schemas/revision.ts';
import {
  type EventSummary,
  type GroupSummary,
  type IntegritySummary,
  type LoadSummary,
  type NodeSummary,
  SUMMARY_VERSION,
  type Summary,
  type ThresholdResult,
} from './schemas/summary-types.ts';

/** Number of samples in the small load chart. */
const CURVE_SAMPLES = 60;

const durationOf = ({ t0SwarmMs, endSwarmMs }: SummaryFacts): number =>
  t0SwarmMs === null || endSwarmMs === null ? 0 : Math.max(0, endSwarmMs - t0SwarmMs);

const metricsOf = ({ types }: SummaryFacts): MetricDeclaration[] => [...types.flatMap(({ metrics }) => metrics), ...BUILTIN_METRICS];

function peak(aggregate: Aggregate, metric: string, group?: string): number {
  const selected = selectMetric(aggregate, metric, group === undefined ? {} : { group });
  return selected?.kind === 'gauge' ? selected.max : 0;
}

function groupSummary(aggregate: Aggregate, { group, type, sessionsDue, activePeakPlanned }: GroupFacts): GroupSummary {
  const counted = aggregate.groups.get(group) ?? { started: 0, finished: 0, failed: 0 };
  return {
    group,
    type,
    livesDue: sessionsDue,
    activePeakPlanned,
    started: counted.started,
    finished: counted.finished,
    failed: counted.failed,
    ownedPeak: peak(aggregate, METRIC.planned, group),
    activePeak: peak(aggregate, METRIC.active, group),
  };
}

function loadSummary(aggregate: Aggregate, facts: SummaryFacts): LoadSummary {
  const groups = facts.groups.map((group) => ({ ...groupSummary(aggregate, group), ...restartWorkOf(aggregate, group) }));
  const sum = (field: 'livesDue' | 'started' | 'finished' | 'failed'): number => groups.reduce((total, group) => total + group[field], 0);
  // As for the groups, only the plan up to the end counts, so a run that stopped early is not compared with load that
  // it never reached.
  const { total: curve, stepMs } = facts.plannedCurve;
  const planned = facts.t0SwarmMs === null || stepMs === 0 ? [] : curve.slice(0, Math.floor(durationOf(facts) / stepMs) + 1);
  const peaks = groups.map(({ activePeakPlanned }) => activePeakPlanned);
  const plannedPeak = planned.length > 0 ? Math.max(...planned, ...peaks) : peaks.reduce((total, peak) => total + peak, 0);
  return {
    groups,
    total: {
      group: 'all',
      type: '',
      livesDue: sum('livesDue'),
      started: sum('started'),
      finished: sum('finished'),
      failed: sum('failed'),
      activePeakPlanned: plannedPeak,
      ownedPeak: peak(aggregate, METRIC.planned),
      activePeak: peak(aggregate, METRIC.active),
    },
    curve: loadCurve(aggregate, facts),
    meetingsPlanned: facts.meetingsPlanned,
    meetingsProvisioned: facts.meetingsProvisioned,
  };
}

/** Samples the planned and the delivered load at the same times over the run's planned duration. */
function loadCurve(aggregate: Aggregate, facts: SummaryFacts): LoadSummary['curve'] {
  const { timeline } = aggregate;
  const lengthMs = Math.max(durationOf(facts), facts.plannedDurationMs);
  if (facts.t0SwarmMs === null || lengthMs === 0) return { stepMs: 0, planned: [], active: [] };
  const stepMs = lengthMs / CURVE_SAMPLES;
  const active: number[] = [];
  const planned: number[] = [];
  for (let sample = 0; sample < CURVE_SAMPLES; sample++) {
    const atMs = (sample + 0.5) * stepMs;
    const point = timeline.points.get(Math.floor((facts.t0SwarmMs + atMs) / (1000 * timeline.stepS)));
    let activeMs = 0;
    for (const load of point?.load.values() ?? []) activeMs += load.activeMs;
    active.push(Math.round(activeMs / (1000 * timeline.stepS)));
    const { total, stepMs: plannedStepMs } = facts.plannedCurve;
    planned.push(total[Math.min(total.length - 1, Math.round(atMs / Math.max(1, plannedStepMs)))] ?? 0);
  }
  return { stepMs, planned, active };
}

function nodeSummary(aggregate: Aggregate, facts: NodeFacts, isPartial = false): NodeSummary {
  const totals = aggregate.nodes.get(facts.node);
  const { windowLast, lostAtSwarmMs: _lostAtSwarmMs, isPresumedLost: _isPresumedLost, ...publicFacts } = facts;
  // A node announces its last window when it finishes.
  const isRunning = isPartial && facts.state === 'finished' && windowLast === 0;
  return {
    ...publicFacts,
    state: isRunning ? 'running' : facts.state,
    windows: totals?.windows ?? 0,
    windowsTainted: totals?.taintedWindows ?? 0,
    started: totals?.started ?? null,
    cpuCoresMean: totals === undefined || totals.windows === 0 ? 0 : totals.cpuMillicoresSum / 1000 / totals.windows,
    cpuCoresMax: totals?.worst.cpuCores ?? 0,
    memoryMbMax: totals?.worst.memoryMb ?? 0,
    loopDelayMsMax: totals?.worst.loopDelayMs ?? 0,
    latenessMsP99Max: totals?.worst.latenessMs ?? 0,
    socketDrops: totals?.worst.socketDrops ?? 0,
  };
}

function integritySummary(aggregate: Aggregate, facts: SummaryFacts, gaps: readonly WindowGap[]): IntegritySummary {
  const names = new Map(facts.nodes.map(({ node, name }) => [node, name]));
  const counter = (metric: string): number => counterSum(aggregate, metric, {});
  const generatorDelayMsP99 = observedValue(selectMetric(aggregate, METRIC.generatorDelay, {}), { name: 'p', percentile: 99 }, 0);
  const uncertainSamples = countUncertainSamples(aggregate);
  let windows = 0;
  for (const totals of aggregate.nodes.values()) if (!totals.isScout) windows += totals.windows;
  return {
    windows,
    duplicates: aggregate.duplicates,
    windowsTainted: aggregate.taintedCount,
    taintedShare: taintedRatio(aggregate),
    taintedReasons: Object.fromEntries([...aggregate.taintedReasons].sort(([left], [right]) => (left < right ? -1 : 1))),
    gaps: gaps.map((gap) => ({ ...gap, name: names.get(gap.node) ?? gap.node })),
    discardedWindows: aggregate.discarded.windows,
    discardedStarted: aggregate.discarded.started,
    overflow: {
      series: counter(METRIC.seriesOverflow) + aggregate.seriesOverflowed,
      errors: counter(METRIC.errorOverflow),
      outOfRange: counter(METRIC.outOfRange),
      timeline: aggregate.timeline.rollupsRefused + (aggregate.hosts?.refused ?? 0),
    },
    startSkewMsP99: facts.startSkewMsP99,
    ...(generatorDelayMsP99 !== null && { generatorDelayMsP99 }),
    ...(uncertainSamples > 0 && { uncertainSamples }),
  };
}

function eventsOf(aggregate: Aggregate, facts: SummaryFacts, thresholds: readonly ThresholdResult[]): EventSummary[] {
  const origin = facts.t0SwarmMs ?? facts.events[0]?.atSwarmMs ?? 0;
  const endSwarmMs = facts.endSwarmMs ?? origin;
  const underLoad = aggregate.mishaps.filter(({ atMs }) => atMs > origin && atMs <= endSwarmMs);
  const names = new Map(facts.nodes.map(({ node, name }) => [node, name]));
  const met = noteMetAtEnd(facts.events, thresholds).map((note) => ({ ...note, atSwarmMs: endSwarmMs }));
  return [...facts.events, ...incidentEvents(underLoad, names), ...met]
    .sort((left, right) => left.atSwarmMs - right.atSwarmMs)
    .map(({ atSwarmMs, level, text, kind, spans }) => ({
      atMs: Math.round(atSwarmMs - origin),
      level,
      text,
      ...(kind === undefined ? {} : { kind }),
      ...(spans === undefined ? {} : { spans }),
    }));
}

interface GroupGaps extends Pick<GroupVerdictFacts, 'missing' | 'outages'> {
  readonly sessionsUnseen: number;
  readonly sessionsLostOnPurpose: number;
  /** Includes the load that faults removed deliberately. */
  readonly missingShare: number;
}

function groupVerdictFacts(
  aggregate: Aggregate,
  group: GroupSummary,
  { sessionsUnseen, sessionsLostOnPurpose, missing, outages, missingShare }: GroupGaps,
): GroupVerdictFacts {
  const errors = [...aggregate.errors.values()].filter((error) => error.group === group.group);
  const worst = likelyJoinError(errors, group.failed);
  const total = errors.reduce((sum, { count }) => sum + count, 0);
  const targetErrors = errors.reduce((sum, { side, count }) => sum + (side === 'target' ? count : 0), 0);
  return {
    group: group.group,
    type: group.type,
    sessionsDue: group.livesDue,
    sessionsStarted: Math.min(group.started, group.livesDue - sessionsUnseen),
    sessionsFailed: group.failed,
    ...(targetErrors < total ? { targetErrors } : {}),
    activePeakPlanned: group.activePeakPlanned,
    missing,
    lostOnPurposeShare: Math.max(missingShare - (missing?.share ?? 0), sessionsLostOnPurpose / Math.max(1, group.livesDue)),
    outages,
    unanswered: errors.find(({ cause }) => cause === UNANSWERED)?.count ?? 0,
    errorSummary: worst === null ? '' : diagnosisText(worst, total),
  };
}

/** Counts the seconds missing from surviving nodes (a broken guarantee) and from lost nodes or workers (a reported gap). */
function countMissingSeconds(
  gaps: readonly WindowGap[],
  lost: ReadonlySet<NodeId>,
): { windowsMissing: number; lostSeconds: number | null } {
  let windowsMissing = 0;
  let lostSeconds: number | null = 0;
  for (const { node, seconds, isPart } of gaps) {
    if (!lost.has(node) && !isPart) windowsMissing += seconds ?? 0;
    else lostSeconds = lostSeconds === null || seconds === null ? null : lostSeconds + seconds;
  }
  return { windowsMissing, lostSeconds };
}

function loadGaps(aggregate: Aggregate, facts: SummaryFacts): WindowGap[] {
  const windowLast = Object.fromEntries(facts.nodes.map(({ node, windowLast }) => [node, windowLast]));
  // A lost node sent nothing after its `down`, or at the latest after the end of the run.
  const lostAtSwarmMs = new Map<NodeId, number>();
  for (const { node, state, lostAtSwarmMs: atMs } of facts.nodes) {
    const latestMs = atMs ?? facts.endSwarmMs;
    if (state === 'lost' && latestMs !== null) lostAtSwarmMs.set(node, latestMs);
  }
  const roles = new Map(facts.nodes.map(({ node, role }) => [node, role]));
  const reported = new Set(facts.missing.map(({ node }) => node));
  // Only nodes with load record measurements. The coordinator does not wait for a node that joined too late to get any.
  const hasLoad = (node: NodeId): boolean => {
    const totals = aggregate.nodes.get(node);
    if (totals?.isScout === true) return false;
    return roles.has(node) ? roles.get(node) !== 'witness' : reported.has(node) || (totals?.loadWindows ?? 0) > 0;
  };
  return gapsOf(aggregate, { windowLast, missing: facts.missing, lostAtSwarmMs, t0SwarmMs: facts.t0SwarmMs }).filter(({ node }) =>
    hasLoad(node),
  );
}

function protocolSections(
  aggregate: Aggregate,
  { groups, nodes }: SummaryFacts,
  webrtc: ReturnType<typeof webrtcSummary>,
): Pick<Summary, 'webrtc' | 'conversation' | 'pictures' | 'tls'> {
  const tls = tlsSummary(aggregate, nodes);
  const conversation = conversationSummary(aggregate, groups);
  const pictures = picturesSummary(aggregate, groups);
  return {
    ...(webrtc === null ? {} : { webrtc }),
    ...(conversation === null ? {} : { conversation }),
    ...(pictures.length === 0 ? {} : { pictures }),
    ...(tls.length === 0 ? {} : { tls }),
  };
}

function runSummary(facts: SummaryFacts): Summary['run'] {
  return {
    runId: facts.runId,
    scenario: facts.scenario,
    ...(facts.targets === undefined ? {} : { targets: facts.targets }),
    version: facts.version,
    ...(facts.revision === undefined ? {} : { revision: facts.revision }),
    planHash: facts.planHash,
    tags: facts.tags,
    startedWallMs: facts.startedWallMs,
    durationMs: durationOf(facts),
    plannedDurationMs: facts.plannedDurationMs,
    end: facts.end,
    endMessage: facts.endMessage,
    ...(facts.stopCondition === undefined ? {} : { stopCondition: facts.stopCondition }),
    ...(facts.soleReporter === undefined ? {} : { madeAloneBy: facts.soleReporter }),
  };
}

/** One failed login can make every later iteration throw, and k6 does not say which virtual user an exception belongs to. */
function ambiguousExceptionsOf(aggregate: Aggregate, facts: SummaryFacts): ErrorCount[] {
  if (revisionOf(facts) < REVISION.declarations) return [];
  const errors = sortedErrors(aggregate);
  const failingGroups = new Set(errors.filter(({ side }) => side === 'target').map(({ group }) => group));
  const k6Groups = new Set(facts.groups.filter(({ type }) => type === 'k6').map(({ group }) => group));
  return errors.filter(({ cause, group }) => cause === SCRIPT_ERROR && k6Groups.has(group) && failingGroups.has(group));
}

function errorFacts(
  aggregate: Aggregate,
  facts: SummaryFacts,
  limitedGroups: readonly string[] = [],
): Pick<VerdictFacts, 'hookFailure' | 'scriptErrors' | 'ambiguousExceptions' | 'generatorErrors' | 'generatorErrorSummary'> {
  const errors = sortedErrors(aggregate).filter(({ side }) => side === 'generator');
  const ambiguousExceptions = ambiguousExceptionsOf(aggregate, facts);
  const isTolerated = (error: ErrorCount): boolean => isOversized(error) && !limitedGroups.includes(error.group);
  const others = errors.filter((error) => !isScriptError(error) && !ambiguousExceptions.includes(error) && !isTolerated(error));
  return {
    ambiguousExceptions,
    hookFailure: sortedErrors(aggregate).find(({ cause }) => cause === HOOK_THREW || cause === HOOK_ABORTED)?.cause,
    scriptErrors: scriptErrorsText(errors.filter(isScriptError)) || unmeasuredScriptsText(aggregate, facts.groups),
    generatorErrors: others.reduce((sum, { count }) => sum + count, 0),
    generatorErrorSummary: others.slice(0, 3).map(generatorErrorText).join('; '),
  };
}

function warmUpSummary(whole: Aggregate, facts: SummaryFacts): Pick<Summary, 'warmUp'> {
  if (facts.warmUpMs === undefined) return {};
  const part = partAfterWarmUp(whole, facts.warmUpMs, durationOf(facts));
  if (part === null) return { warmUp: { durationMs: facts.warmUpMs } };
  const { aggregate, elapsedMs } = part;
  const { groups, total } = loadSummary(aggregate, facts);
  const { targetTotal, generatorTotal } = errorsSummary(aggregate, facts);
  const requests = summarizeRequests(aggregate, facts.types, elapsedMs);
  const delivery = deliverySummary(aggregate, facts.groups);
  const after = {
    durationMs: elapsedMs,
    groups,
    total,
    targetErrors: targetTotal,
    generatorErrors: generatorTotal,
    categories: categoriesOf(aggregate, facts.types, elapsedMs),
    ...(requests === null ? {} : { requests }),
    ...(delivery.length === 0 ? {} : { delivery }),
  };
  return { warmUp: { durationMs: facts.warmUpMs, after } };
}

const periodSections = (aggregate: Aggregate, facts: SummaryFacts): Pick<Summary, 'stages' | 'warmUp'> => ({
  ...stagesSummary(aggregate, facts, durationOf(facts)),
  ...warmUpSummary(aggregate, facts),
});

const withDisclosures = (aggregate: Aggregate, facts: SummaryFacts, summary: Summary): Summary => ({
  ...summary,
  ...journeysSummary(aggregate, facts),
  ...toleratedFailuresSummary(aggregate, facts, summary),
});

function departureFacts(
  aggregate: Aggregate,
  facts: SummaryFacts,
): Pick<VerdictFacts, 'onNodeLoss' | 'nodesLoad' | 'nodesLost' | 'nodesLostUnderLoad' | 'hasNodeLeft' | 'hasNodeDied' | 'returnedNodes'> {
  const losses = plannedLossesOf(facts);
  const lostLoadNodes = facts.nodes.filter(
    ({ node, role, state }) => role === 'load' && state === 'lost' && !losses.some((loss) => loss.node === node),
  );
  return {
    onNodeLoss: facts.onNodeLoss,
    nodesLoad: facts.nodes.filter(({ role }) => role === 'load').length,
    nodesLost: lostLoadNodes.length,
    nodesLostUnderLoad: lostLoadNodes.filter(({ lostAtSwarmMs: atMs }) => (atMs ?? facts.endSwarmMs ?? 0) < (facts.endSwarmMs ?? 0)).length,
    hasNodeLeft: facts.nodes.some(({ role, state }) => role === 'load' && state === 'left'),
    hasNodeDied: hasDiedUnderLoad(aggregate, lostLoadNodes, facts.endSwarmMs),
    returnedNodes: returnedNodesOf(facts, losses),
  };
}

const teardownFacts = ({ teardownFailures, teardownProblem, meetingsLeft }: SummaryFacts) => ({
  teardownFailures,
  teardownProblem,
  meetingsLeft,
});

const loadChangeFacts = (facts: SummaryFacts, { groups }: LoadSummary): Pick<VerdictFacts, 'orders' | 'restartWork'> => ({
  orders: scaleCommandsText(facts.orders ?? [], durationOf(facts)),
  restartWork: restartWorkText(groups),
});

const notesOf = (aggregate: Aggregate, facts: SummaryFacts, webrtc: ReturnType<typeof webrtcSummary>): string[] => [
  ...warmUpNotes(facts.warmUpMs),
  ...browserNotes(webrtc),
  ...listenerNotes(aggregate),
  ...lookupNotes(aggregate),
  ...tlsNotes(tlsSummary(aggregate, facts.nodes)),
  ...runNotesOf(aggregate, facts.groups, facts.types, facts.thresholds),
];

const nodesOf = (aggregate: Aggregate, facts: SummaryFacts): readonly NodeFacts[] =>
  revisionOf(facts) < REVISION.declarations
    ? facts.nodes
    : withErrorTroubles(facts.nodes, withoutMeetingErrors(aggregate, commonFactorsOf(aggregate, facts.nodes)));

/** A partial summary has no `node-trouble` note. */
function commonFactorNotes({ commonFactors = [] }: Summary['errors'], aggregate: Aggregate, facts: SummaryFacts): string[] {
  if (facts.isPartial === true) return commonFactors.map(commonFactorText);
  const nodeErrors = withoutMeetingErrors(aggregate, commonFactors);
  return commonFactors.filter((factor) => !isNodeTrouble(factor, nodeErrors, facts.nodes)).map(commonFactorText);
}

/** A stored run keeps the rules of its revision. */
function verdictOf(aggregate: Aggregate, facts: SummaryFacts, found: VerdictFacts): Summary['verdict'] {
  if (facts.isPartial === true) return computeVerdict({ ...found, isPartial: true });
  if (revisionOf(facts) < REVISION.declarations) return computeVerdict(found);
  const metrics = metricsOf(facts);
  const thresholdWarnings = [
    ...(facts.end === 'completed' ? idleStopConditionNotes(aggregate, facts.stopConditions ?? [], metrics) : []),
    ...guessedScaleNotes(facts.thresholds, found.thresholds, metrics),
  ];
  const nodeTroubles = troubleSentences(nodesOf(aggregate, facts)).filter((sentence) => !facts.endMessage.includes(sentence));
  const declared = { ...found, ...certainFailureFacts(aggregate, facts, found), thresholdWarnings, nodeTroubles };
  const verdict = computeVerdict(declared);
  // A queue only makes results worse, so it casts no doubt on a pass.
  const hasFailed = verdict.reasons.some(({ level }) => level === 'fail');
  return hasFailed ? computeVerdict({ ...declared, exhaustedPools: exhaustedPoolsText(aggregate, declared, metrics) }) : verdict;
}

/** Outages and the impact of faults disregard late seconds, so the run is judged once more as if it had none. */
function isLatenessExcused(aggregate: Aggregate, facts: SummaryFacts, taintedShare: number): boolean {
  if (taintedShare <= VERDICT_LIMITS.taintedFractionMax || aggregate.tainted.length === 0) return false;
  if (!wasOnlyBrieflyLate(aggregate, facts)) return false;
  const { reasons } = summarize({ ...aggregate, tainted: [] }, facts).verdict;
  return reasons.every(({ level }) => level !== 'fail');
}

/** Brief lateness does not void a failure that it cannot explain. */
function certainFailureFacts(
  aggregate: Aggregate,
  facts: SummaryFacts,
  found: RunVerdictFacts,
): Pick<RunVerdictFacts, 'isBrieflyLate' | 'isFailureCertain'> {
  if (revisionOf(facts) < REVISION.defaultThresholds || found.taintedShare <= VERDICT_LIMITS.taintedFractionMax) return {};
  const isCertain = wasOnlyBrieflyLate(aggregate, facts) && failsDespiteLateness(aggregate, facts, found);
  return isCertain ? { isBrieflyLate: true, isFailureCertain: true } : {};
}

/** `hasClockProblems` means that some windows were found to have invalid times. */
export function summarize(aggregate: Aggregate, facts: SummaryFacts, hasClockProblems = false): Summary {
  const durationMs = durationOf(facts);
  const metrics = metricsOf(facts);
  const measured = measureInjections(aggregate, facts);
  const faults = faultsSummary(facts, measured, aggregate.timeline.stepS * 1000);
  const { warmUpMs } = facts;
  const thresholds = evaluateThresholds(aggregate, facts.thresholds, { elapsedMs: durationMs, metrics, measured, warmUpMs });
  const load = loadSummary(aggregate, facts);
  const gaps = loadGaps(aggregate, facts);
  const integrity = integritySummary(aggregate, facts, gaps);
  const errors = errorsSummary(aggregate, facts);
  const backends = summarizeBackends(aggregate, errors);
  const losses = plannedLossesOf(facts);
  const missing = missingLoad(aggregate, facts, losses);
  const allMissing = losses.length === 0 ? missing : missingLoad(aggregate, facts);
  const outages = outagesOf(aggregate, facts);
  const lost = new Set(facts.nodes.filter(({ state }) => state === 'lost').map(({ node }) => node));
  const webrtc = webrtcSummary(aggregate, facts.groups);
  const requests = summarizeRequests(aggregate, facts.types, durationMs, facts.groups);
  const delivery = deliverySummary(aggregate, facts.groups);
  const found: RunVerdictFacts = {
    end: facts.end,
    endMessage: facts.endMessage,
    endCause: facts.endCause,
    abortReason: abortReasonOf(aggregate),
    stopCondition: facts.stopCondition,
    soleReporter: facts.soleReporter,
    piecedFrom: facts.piecedFrom,
    thresholds,
    groups: load.groups.map((group, index) =>
      groupVerdictFacts(aggregate, group, {
        sessionsUnseen: facts.groups[index]?.sessionsUnseen ?? 0,
        sessionsLostOnPurpose: facts.groups[index]?.sessionsLostOnPurpose ?? 0,
        missing: missing.get(group.group) ?? null,
        missingShare: allMissing.get(group.group)?.share ?? 0,
        outages: outages.get(group.group)?.map((outage) => attributeOutage(outage, faults)) ?? [],
      }),
    ),
    ...departureFacts(aggregate, facts),
    windows: integrity.windows,
    taintedShare: integrity.taintedShare,
    isBrieflyLate: isLatenessExcused(aggregate, facts, integrity.taintedShare),
    taintCause: taintCauseOfRun(aggregate, facts),
    ...countMissingSeconds(gaps, lost),
    hasInseparableClaims: aggregate.discarded.merged !== undefined || facts.hasMisjudgedClaims === true,
    isLoadUnknown: hasClockProblems || hasGapsOnSurvivors(gaps, facts.nodes),
    contractBreaks: facts.contractBreaks,
    ...errorFacts(aggregate, facts),
    ...teardownFacts(facts),
    faultsNotReverted: facts.faultsNotReverted,
    faults: faultReasons(facts, faults),
    proxyErrors: proxyErrorsText(aggregate),
    hasSteady: faults?.plays.some(({ settled }) => settled !== null) ?? false,
    ...loadChangeFacts(facts, load),
    remarks: [...commonFactorNotes(errors, aggregate, facts), ...backendNotes(backends), ...notesOf(aggregate, facts, webrtc)],
  };
  const { findings, limitedGroups, defaultThresholds }: JudgedTarget =
    revisionOf(facts) < REVISION.defaultThresholds
      ? { findings: judgeStoredTarget(aggregate, facts, found, { delivery, requests }) }
      : judgeTarget(aggregate, facts, found, faults);
  const summary: Summary = {
    summaryVersion: SUMMARY_VERSION,
    run: runSummary(facts),
    verdict: verdictOf(aggregate, facts, { ...found, ...errorFacts(aggregate, facts, limitedGroups), target: findings }),
    thresholds,
    ...(defaultThresholds && { defaultThresholds }),
    load,
    categories: categoriesOf(aggregate, facts.types, durationMs),
    errors,
    nodes: nodesOf(aggregate, facts).map((node) => nodeSummary(aggregate, node, facts.isPartial)),
    places: locationsSummary(aggregate.places, facts.nodes, facts.types, durationMs),
    events: eventsOf(aggregate, facts, thresholds),
    integrity,
    spending: spendingOf(aggregate, facts.costUsdMax ?? null),
    files: facts.files,
    ...(requests === null ? {} : { requests }),
    ...(delivery.length === 0 ? {} : { delivery }),
    ...(backends.length === 0 ? {} : { backends }),
    ...periodSections(aggregate, facts),
    ...protocolSections(aggregate, facts, webrtc),
    ...(faults === null ? {} : { faults }),
    ...(aggregate.hosts === null ? {} : { hosts: hostsSummary(aggregate.hosts, facts) }),
  };
  return { ...withDisclosures(aggregate, facts, summary), ...analyzeIncidents(aggregate, facts, { backends, injections: measured }) };
}
